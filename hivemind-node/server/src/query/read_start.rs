//! Where a reader starts: at a revision, or at a time.

use std::time::Duration;

use hivemind_core::duration_text;
use hivemind_core::regions::{ReadStart, Revision};
use hivemind_core::time::Timestamp;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// The maximum number of digits of a number in an age.
const MAX_AGE_DIGITS: usize = 11;

/// The forms of a [`Start`], for errors.
pub(crate) const START_FORMS: &str = "`start`, `new`, a revision, an age such as 10min, or a time such as 2026-12-24 or 2026-12-24T18:00:00Z";

/// The value of `from`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    Position(ReadStart),
    /// With the first record that was written at this time or later.
    Time(Timestamp),
    /// The same, this long before now.
    Ago(Duration),
}

impl Start {
    /// The time in milliseconds since 1970, if the value is about times. A plain number is such a
    /// time then.
    pub(crate) fn time_ms(self, now: Timestamp) -> u64 {
        match self {
            Start::Position(ReadStart::Oldest) => 0,
            Start::Position(ReadStart::Newest) => now.0,
            Start::Position(ReadStart::After(Revision(time))) | Start::Time(Timestamp(time)) => {
                time
            }
            Start::Ago(age) => now
                .0
                .saturating_sub(age.as_millis().try_into().unwrap_or(u64::MAX)),
        }
    }

    pub(crate) fn parse(text: &str) -> Result<Start, String> {
        let position = match text {
            "start" => Some(ReadStart::Oldest),
            "new" => Some(ReadStart::Newest),
            _ => parse_revision(text).map(ReadStart::After),
        };
        let ago = || {
            if longest_number(text) > MAX_AGE_DIGITS {
                return None;
            }
            duration_text::parse(text).ok().map(Start::Ago)
        };
        position
            .map(Start::Position)
            .or_else(ago)
            .or_else(|| parse_time(text).map(Start::Time))
            .ok_or_else(|| format!("`from` must be {START_FORMS}"))
    }
}

/// The largest number of digits in a row.
pub(crate) fn longest_number(text: &str) -> usize {
    text.split(|c: char| !c.is_ascii_digit())
        .map(str::len)
        .max()
        .unwrap_or(0)
}

pub(crate) fn parse_revision(text: &str) -> Option<Revision> {
    let is_number =
        (1..=19).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
    if is_number {
        text.parse().ok().map(Revision)
    } else {
        None
    }
}

/// Parses RFC 3339. The time of the day, its seconds and its offset may be missing. Without an
/// offset, it is UTC, as the CLI prints it.
fn parse_time(text: &str) -> Option<Timestamp> {
    if text.len() > 40 {
        return None;
    }
    let (date, rest) = text.split_at_checked("2026-12-24".len())?;
    let rest = if rest.is_empty() {
        "00:00"
    } else {
        rest.strip_prefix(['T', 't', ' '])?
    };
    let (time, offset) = rest.split_at(rest.find(['Z', 'z', '+', '-', ' ']).unwrap_or(rest.len()));
    let seconds = if time.len() == "18:00".len() {
        ":00"
    } else {
        ""
    };
    // In a query, a plus sign that is not encoded arrives as a space.
    let offset = if offset.is_empty() {
        "Z".to_owned()
    } else {
        offset.replace(' ', "+")
    };
    let parsed =
        OffsetDateTime::parse(&format!("{date}T{time}{seconds}{offset}"), &Rfc3339).ok()?;
    Some(Timestamp(
        u64::try_from(parsed.unix_timestamp_nanos() / 1_000_000).unwrap_or(0),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_is_a_revision_an_age_or_a_time_as_people_write_it() {
        assert_eq!(
            Start::parse("10"),
            Ok(Start::Position(ReadStart::After(Revision(10))))
        );
        assert_eq!(
            Start::parse("10min"),
            Ok(Start::Ago(Duration::from_mins(10)))
        );
        for text in [
            "1970-01-02",
            "1970-01-02 00:00",
            "1970-01-02T00:00:00Z",
            "1970-01-02T01:00+01:00",
            "1970-01-02T01:00:00.000 01:00",
        ] {
            assert_eq!(
                Start::parse(text),
                Ok(Start::Time(Timestamp(86_400_000))),
                "{text}"
            );
        }
        assert_eq!(Start::parse("1900-01-01"), Ok(Start::Time(Timestamp(0))));
        for text in [
            "",
            "-5min",
            "2026-02-30",
            "2026-12-24T25:00",
            "2026-12-24x",
            "2026-12-2é",
            "24.12.2026",
            "yesterday",
        ] {
            assert!(Start::parse(text).is_err(), "{text}");
        }
    }
}
