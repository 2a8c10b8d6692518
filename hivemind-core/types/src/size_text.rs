//! Parses and formats sizes such as `64 MiB` and `1.5G`.

use thiserror::Error;

use crate::quantity_text::{Quantity, shown};

/// The first letters of the units. Each unit is 1,024 times the one before.
const PREFIXES: [char; 4] = ['K', 'M', 'G', 'T'];

/// A text is not a size.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("`{0}` is not a size; write a number and a unit (B, K, M, G, T): \"64M\"")]
pub struct SizeError(String);

/// Parses a number of bytes: `512`, `64K`, `10 MB`, `1.5GiB`. `K`, `KB` and `KiB` all stand for
/// 1,024 bytes, in any letter case.
///
/// # Errors
/// [`SizeError`].
pub fn parse(text: &str) -> Result<u64, SizeError> {
    let size = Quantity::split(text.trim())
        .filter(|(_, rest)| rest.is_empty())
        .and_then(|(quantity, _)| {
            let unit = quantity.unit.to_ascii_uppercase();
            let is_unit =
                |prefix: &char| matches!(unit.strip_prefix(*prefix), Some("" | "B" | "I" | "IB"));
            let power = if matches!(unit.as_str(), "" | "B" | "BYTES") {
                0
            } else {
                PREFIXES.iter().position(is_unit)? + 1
            };
            quantity.times(1 << (10 * power))
        });
    size.ok_or_else(|| SizeError(shown(text)))
}

/// Formats a size in its largest unit, rounded down to a tenth: `1.5 MiB`.
pub fn format(bytes: u64) -> String {
    let Some(power) = (1..=PREFIXES.len()).rfind(|power| bytes >> (10 * power) > 0) else {
        return format!("{bytes} bytes");
    };
    let tenths = (u128::from(bytes) * 10) >> (10 * power);
    let prefix = PREFIXES[power - 1];
    if tenths % 10 == 0 {
        format!("{} {prefix}iB", tenths / 10)
    } else {
        format!("{}.{} {prefix}iB", tenths / 10, tenths % 10)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_is_written_as_for_systemd_nginx_docker_or_kubernetes() {
        for text in [
            "10485760",
            "10485760B",
            "10M",
            "10m",
            "10MB",
            "10 MiB",
            "10Mi",
            "10240k",
            " 10mb ",
        ] {
            assert_eq!(parse(text), Ok(10 << 20), "{text}");
        }
        assert_eq!(
            (parse("1.5G"), parse("0.0001K"), parse("2T")),
            (Ok(3 << 29), Ok(1), Ok(2 << 40))
        );
        for text in [
            "",
            "M",
            "-1",
            "1,5G",
            "1.G",
            "10X",
            "10 M B",
            "1G1M",
            "16777216T",
        ] {
            assert!(parse(text).is_err(), "{text}");
        }
        assert_eq!(
            [1023, 3 << 19, 1 << 40].map(format),
            ["1023 bytes", "1.5 MiB", "1 TiB"]
        );
    }
}
