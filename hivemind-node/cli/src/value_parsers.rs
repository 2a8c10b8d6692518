//! Parses the values of options that several commands have.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use hivemind_core::duration_text::{self, DurationError};
use hivemind_daemon::settings_file::parse_address;
use hivemind_runtime::DEFAULT_PORT;

pub(crate) fn parse_peer_address(text: &str) -> Result<SocketAddr, String> {
    parse_address(text, DEFAULT_PORT)
}

/// Whether the name of a file to write stands for standard output.
pub(crate) fn is_standard_output(path: &Path) -> bool {
    ["-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"]
        .iter()
        .any(|name| path.as_os_str() == *name)
}

pub(crate) fn parse_copy_id(text: &str) -> Result<String, String> {
    let is_id =
        text.split('-').count() == 3 && text.split('-').all(|number| number.parse::<u64>().is_ok());
    is_id.then(|| text.to_owned()).ok_or_else(|| {
        "expected three numbers such as 65537-3-120; see `hivemind region copies`".to_owned()
    })
}

/// Parses a duration for an interface that counts in seconds. A number without a unit is seconds.
pub(crate) fn parse_seconds(text: &str) -> Result<u32, DurationError> {
    let duration = text
        .parse()
        .map(Duration::from_secs)
        .or_else(|_| duration_text::parse(text))?;
    Ok(u32::try_from(duration_text::whole_seconds(duration)).unwrap_or(u32::MAX))
}

/// A number of hosts, or a percentage of the selected ones.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Share {
    /// At least 1.
    Count(u32),
    /// Above 0, and at most 100.
    Percent(f64),
}

impl Share {
    pub(crate) fn parse(text: &str) -> Result<Share, String> {
        let share = match text.strip_suffix('%') {
            Some(percent) => percent
                .trim()
                .parse()
                .ok()
                .filter(|percent| *percent > 0.0 && *percent <= 100.0)
                .map(Share::Percent),
            None => text
                .parse()
                .ok()
                .filter(|count| *count > 0)
                .map(Share::Count),
        };
        share.ok_or_else(|| "write a number of at least 1, or a percentage such as 25%".to_owned())
    }

    /// Rounded down, but at least 1.
    pub(crate) fn of(self, hosts: usize) -> u32 {
        match self {
            Share::Count(count) => count,
            Share::Percent(percent) => ((hosts as f64 * percent / 100.0) as u32).max(1),
        }
    }
}

/// Parses an entry of the metadata of a service.
pub(crate) fn parse_meta(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=')
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .ok_or("write a name and a value: version=2")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentage_of_hosts_is_rounded_down_but_never_to_none() {
        for (text, hosts, expected) in [
            ("3", 10, 3),
            ("25%", 10, 2),
            ("25 %", 3, 1),
            ("100%", 7, 7),
            ("0.5%", 1000, 5),
            ("29%", 100, 29),
        ] {
            assert_eq!(Share::parse(text).unwrap().of(hosts), expected, "{text}");
        }
        for text in ["0", "0%", "101%", "-1", "%", "NaN%", "1.5"] {
            assert!(Share::parse(text).is_err(), "{text}");
        }
    }
}
