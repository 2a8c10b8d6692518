//! The header of a syslog message in the older format (RFC 3164), as programs really send it:
//! `[TIME [HOST]] [PROGRAM[PID]:] TEXT`.

use std::net::IpAddr;

use time::format_description::well_known::Rfc3339;
use time::{Date, Month, OffsetDateTime, Time, UtcOffset};

const MONTHS: [&str; 12] = [
    "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
];

/// The parts of a message after its priority.
#[derive(Debug, Default)]
pub(super) struct BsdMessage<'a> {
    /// In the format of RFC 3339.
    pub(super) time: Option<String>,
    pub(super) host: Option<&'a str>,
    pub(super) program: Option<&'a str>,
    pub(super) pid: Option<&'a str>,
    /// The end of the message.
    pub(super) text: &'a str,
}

/// Reads any text. What is not a header stays part of the message.
pub(super) fn parse(text: &str, received: OffsetDateTime) -> BsdMessage<'_> {
    let Some((time, text)) = split_time(text, received) else {
        return with_tag(text, false);
    };
    // A program on this machine names no host.
    let is_host = |word: &str| {
        word.parse::<IpAddr>().is_ok()
            || (!word.is_empty()
                && word
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '.' | '_')))
    };
    let (host, text) = text
        .split_once(' ')
        .filter(|(word, _)| is_host(word))
        .map_or((None, text), |(host, rest)| (Some(host), rest));
    BsdMessage {
        time: Some(time),
        host,
        ..with_tag(text, true)
    }
}

/// Reads a tag such as `backup[4711]:`. Without a header before it, a word counts as a tag only if
/// it ends with a colon and a space.
fn with_tag(text: &str, has_header: bool) -> BsdMessage<'_> {
    let (word, after_word) = text.split_once(' ').unwrap_or((text, ""));
    let tag = match word.split_once(':') {
        _ if word.ends_with(':') => Some((&word[..word.len() - 1], after_word)),
        Some((tag, rest))
            if has_header && !rest.starts_with("//") && tag.contains(char::is_alphabetic) =>
        {
            Some((tag, &text[tag.len() + 1..]))
        }
        None if has_header && word.ends_with(']') && !word.starts_with('[') => {
            Some((word, after_word))
        }
        Some(_) | None => None,
    };
    // JSON is not a tag.
    let Some((tag, rest)) = tag.filter(|(tag, _)| {
        !tag.contains(|c: char| c == '"' || c.is_control() || c.is_whitespace())
    }) else {
        return BsdMessage {
            text,
            ..BsdMessage::default()
        };
    };
    let (program, pid) = tag
        .strip_suffix(']')
        .and_then(|tag| tag.rsplit_once('['))
        .unwrap_or((tag, ""));
    let [program, pid] = [program, pid].map(|part| Some(part).filter(|part| !part.is_empty()));
    BsdMessage {
        program,
        pid,
        text: rest,
        ..BsdMessage::default()
    }
}

/// Whether a text is a time in the format of RFC 3339. The library alone accepts any character in
/// place of the `T`.
pub(super) fn is_time(text: &str) -> bool {
    matches!(text.as_bytes().get("2026-12-24".len()), Some(b'T' | b't'))
        && OffsetDateTime::parse(text, &Rfc3339).is_ok()
}

/// Reads a time in the format of RFC 3339, or one such as `Dec 24 16:40:01`. That has the time zone
/// of this machine, and the nearest year.
fn split_time(text: &str, received: OffsetDateTime) -> Option<(String, &str)> {
    let (first, rest) = text.split_once(' ')?;
    if is_time(first) {
        return Some((first.to_owned(), rest));
    }
    let month = Month::January.nth_next(
        u8::try_from(
            MONTHS
                .iter()
                .position(|name| name.eq_ignore_ascii_case(first))?,
        )
        .ok()?,
    );
    let (day, rest) = rest.trim_start_matches(' ').split_once(' ')?;
    let (clock, rest) = rest.split_once(' ')?;
    let (clock, fraction) = clock.split_once('.').unwrap_or((clock, "0"));
    let [hour, minute, second] = clock
        .split(':')
        .map(|number| number.parse().ok())
        .collect::<Option<Vec<u8>>>()?
        .try_into()
        .ok()?;
    let clock = Time::from_hms_micro(
        hour,
        minute,
        second,
        format!("{fraction:0<6.6}").parse().ok()?,
    )
    .ok()?;
    let day = day.parse().ok()?;
    let zone = UtcOffset::local_offset_at(received).unwrap_or(UtcOffset::UTC);
    let dates = (received.year() - 1..=received.year() + 1)
        .filter_map(|year| Date::from_calendar_date(year, month, day).ok());
    let time = dates
        .map(|date| date.with_time(clock).assume_offset(zone))
        .min_by_key(|time| (*time - received).abs())?;
    Some((time.format(&Rfc3339).ok()?, rest))
}
