//! Parses and formats durations such as `5 s` and `250ms`.

use std::time::Duration;

use thiserror::Error;

/// The units, with their length in milliseconds. Of two units with the same length, the later one is printed.
const UNITS: [(&str, u64); 6] = [("ms", 1), ("s", 1_000), ("m", 60_000), ("min", 60_000), ("h", 3_600_000), ("d", 86_400_000)];

/// Why a text is not a duration.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum DurationError {
    /// A number without a unit.
    #[error("`{0}` has no unit; add one of ms, s, min, h, d: \"5 s\"")]
    NoUnit(String),
    /// Not a whole number followed by a unit.
    #[error("`{0}` is not a duration; write a whole number and a unit (ms, s, min, h, d): \"250 ms\"")]
    Malformed(String),
    /// More than 2^64 milliseconds.
    #[error("`{0}` is too long; write a smaller number")]
    TooLong(String),
}

/// Parses a whole number and a unit: `5 s`, `250ms`, `1h`.
///
/// # Errors
/// [`DurationError`].
pub fn parse(text: &str) -> Result<Duration, DurationError> {
    let shown = || text.chars().take(32).collect::<String>();
    let trimmed = text.trim();
    let digits = trimmed.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = trimmed.split_at(digits);
    if number.is_empty() {
        return Err(DurationError::Malformed(shown()));
    }
    let unit = unit.trim_start();
    if unit.is_empty() {
        return Err(DurationError::NoUnit(shown()));
    }
    let (_, factor) = UNITS.iter().find(|(name, _)| *name == unit).ok_or_else(|| DurationError::Malformed(shown()))?;
    let milliseconds = number.parse::<u64>().ok().and_then(|number| number.checked_mul(*factor));
    milliseconds.map(Duration::from_millis).ok_or_else(|| DurationError::TooLong(shown()))
}

/// Formats a duration in the largest unit that needs no fraction: `90 s`, `2 min`.
pub fn format(duration: Duration) -> String {
    let milliseconds = duration.as_millis();
    let fits = |(_, factor): &&(&str, u64)| milliseconds.is_multiple_of(u128::from(*factor)) && milliseconds >= u128::from(*factor);
    let (unit, factor) = UNITS.iter().rev().find(fits).unwrap_or(&("s", 1_000));
    format!("{} {unit}", milliseconds / u128::from(*factor))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_needs_a_whole_number_and_a_unit() {
        for (text, milliseconds) in
            [("5 s", 5_000), ("250ms", 250), (" 1h ", 3_600_000), ("2 d", 172_800_000), ("3min", 180_000), ("5m", 300_000), ("0 s", 0)]
        {
            assert_eq!(parse(text), Ok(Duration::from_millis(milliseconds)), "{text}");
            assert_eq!(parse(&format(Duration::from_millis(milliseconds))), Ok(Duration::from_millis(milliseconds)));
        }
        assert!(matches!(parse("5"), Err(DurationError::NoUnit(_))));
        assert!(matches!(parse("18446744073709551615 d"), Err(DurationError::TooLong(_))));
        for text in ["", "s", "-5 s", "5 M", "5 S", "1.5 s", "5 s s", "٣ s"] {
            assert!(matches!(parse(text), Err(DurationError::Malformed(_))), "{text}");
        }
    }
}
