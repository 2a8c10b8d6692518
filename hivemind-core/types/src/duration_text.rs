//! Parses and formats durations such as `5 s`, `250ms` and `1h30m`.

use std::time::Duration;

use thiserror::Error;

use crate::quantity_text::{Quantity, shown};

/// The length of each unit in milliseconds, with its names. The first name is printed.
const UNITS: [(u64, &[&str]); 5] = [
    (1, &["ms"]),
    (1_000, &["s", "sec", "second", "seconds"]),
    (60_000, &["min", "m", "minute", "minutes"]),
    (3_600_000, &["h", "hour", "hours"]),
    (86_400_000, &["d", "day", "days"]),
];
/// A unit that is never printed.
const WEEK: (u64, &[&str]) = (7 * 86_400_000, &["w", "week", "weeks"]);

/// Why a text is not a duration.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum DurationError {
    /// A number without a unit.
    #[error("`{0}` has no unit; add one of ms, s, min, h, d: \"5 s\"")]
    NoUnit(String),
    /// Not numbers that are each followed by a unit.
    #[error(
        "`{0}` is not a duration; write numbers with units (ms, s, min, h, d, w): \"250 ms\", \"1h30m\""
    )]
    Malformed(String),
    /// More than 2^64 milliseconds.
    #[error("`{0}` is too long; write a smaller number")]
    TooLong(String),
}

/// Parses numbers with units, and adds them: `5 s`, `1.5h`, `1h30m`. The result is rounded up to a
/// millisecond.
///
/// # Errors
/// [`DurationError`].
pub fn parse(text: &str) -> Result<Duration, DurationError> {
    let malformed = || DurationError::Malformed(shown(text));
    let mut rest = text.trim();
    let mut milliseconds = 0_u64;
    loop {
        let (quantity, after) = Quantity::split(rest).ok_or_else(malformed)?;
        if quantity.unit.is_empty() && after.is_empty() {
            return Err(DurationError::NoUnit(shown(text)));
        }
        let (factor, _) = UNITS
            .iter()
            .chain([&WEEK])
            .find(|(_, names)| names.contains(&quantity.unit))
            .ok_or_else(malformed)?;
        let sum = quantity
            .times(*factor)
            .and_then(|part| milliseconds.checked_add(part));
        milliseconds = sum.ok_or_else(|| DurationError::TooLong(shown(text)))?;
        rest = after;
        if rest.is_empty() {
            return Ok(Duration::from_millis(milliseconds));
        }
    }
}

/// Formats a duration in the largest unit that needs no fraction: `90 s`, `2 min`.
pub fn format(duration: Duration) -> String {
    let milliseconds = duration.as_millis();
    let fits = |(factor, _): &&(u64, &[&str])| {
        milliseconds.is_multiple_of(u128::from(*factor)) && milliseconds >= u128::from(*factor)
    };
    let (factor, names) = UNITS.iter().rev().find(fits).unwrap_or(&UNITS[1]);
    format!("{} {}", milliseconds / u128::from(*factor), names[0])
}

/// The seconds of a duration, rounded up, for interfaces that have no smaller unit.
pub fn whole_seconds(duration: Duration) -> u64 {
    duration
        .as_secs()
        .saturating_add(u64::from(duration.subsec_nanos() > 0))
}

/// The milliseconds of a duration, rounded down, and at most `u64::MAX`.
pub fn milliseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_needs_a_number_and_a_unit() {
        for (text, milliseconds) in [
            ("5 s", 5_000),
            ("250ms", 250),
            (" 1h ", 3_600_000),
            ("2 d", 172_800_000),
            ("3min", 180_000),
            ("5m", 300_000),
            ("0 s", 0),
        ] {
            assert_eq!(
                parse(text),
                Ok(Duration::from_millis(milliseconds)),
                "{text}"
            );
            assert_eq!(
                parse(&format(Duration::from_millis(milliseconds))),
                Ok(Duration::from_millis(milliseconds))
            );
        }
        for text in [
            "1h30m",
            "1h 30min",
            "1.5h",
            "90 minutes",
            "1 hour 29m60s",
            "0.0625d",
        ] {
            assert_eq!(parse(text), Ok(Duration::from_mins(90)), "{text}");
        }
        assert_eq!(
            (parse("2w"), parse("0.01ms")),
            (
                Ok(Duration::from_hours(14 * 24)),
                Ok(Duration::from_millis(1))
            )
        );
        assert!(matches!(parse("1h30"), Err(DurationError::NoUnit(_))));
        assert!(matches!(parse("5"), Err(DurationError::NoUnit(_))));
        assert!(matches!(
            parse("18446744073709551615 d"),
            Err(DurationError::TooLong(_))
        ));
        for text in [
            "", "s", "-5 s", "5 M", "5 S", "1,5 s", "1. s", "5 s s", "٣ s",
        ] {
            assert!(
                matches!(parse(text), Err(DurationError::Malformed(_))),
                "{text}"
            );
        }
    }
}
