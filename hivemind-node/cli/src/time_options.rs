//! Options that take a time. A time without an offset is in UTC, like all times that the CLI
//! prints.

use hivemind_core::duration_text;

use crate::system_clock::{format_time, wall_time};
use crate::terminal::printer::Printer;

const DAY_MS: i64 = 86_400_000;
/// The length of `2026-12-24`.
const DATE_LENGTH: usize = 10;
/// The names of the time zone UTC, and its rule in a zone file.
const UTC_NAMES: [&str; 8] = [
    "",
    "UTC",
    "UTC0",
    "Etc/UTC",
    "GMT",
    "GMT0",
    "Etc/GMT",
    "Universal",
];

/// Also takes `10 min ago`, `-10min`, `today`, `yesterday` and `12:00`, as journalctl does, but in
/// UTC. The node checks a date.
pub(crate) fn parse_since(text: &str) -> Result<String, String> {
    let since = text.trim_start_matches('-').trim_end_matches(" ago");
    let has_at = |position, separator| {
        since.starts_with(|c: char| c.is_ascii_digit())
            && since.as_bytes().get(position) == Some(&separator)
    };
    match since {
        "today" => Ok(date_after(0)),
        "yesterday" => Ok(date_after(-DAY_MS)),
        // Around midnight, today is another day in that zone.
        _ if has_at(2, b':') => Ok(format!(
            "{}T{since}",
            date_after(offset_ms(since).unwrap_or(0))
        )),
        _ if has_at(4, b'-') || duration_text::parse(since).is_ok() => Ok(since.to_owned()),
        _ => Err("write an age such as 10min, or a time in UTC such as 18:00, yesterday or 2026-12-24T18:00".to_owned()),
    }
}

/// The date in UTC at this many milliseconds from now.
fn date_after(milliseconds: i64) -> String {
    format_time(Some(wall_time().0.saturating_add_signed(milliseconds)))
        .chars()
        .take(DATE_LENGTH)
        .collect()
}

/// The offset of a time of the day, such as `18:00+02:00`.
fn offset_ms(time: &str) -> Option<i64> {
    let start = time.find(['+', '-'])?;
    let (hours, minutes) = time[start + 1..].split_once(':')?;
    let minutes =
        i64::from(hours.parse::<u8>().ok()?) * 60 + i64::from(minutes.parse::<u8>().ok()?);
    Some(
        if time[start..].starts_with('-') {
            -minutes
        } else {
            minutes
        } * 60_000,
    )
}

/// Says that a time without an offset is in UTC, if the clock of this user shows another time.
/// Other values, such as ages, get no note.
pub(crate) fn note_utc(option: &str, value: Option<&str>, printer: &Printer) {
    let Some((date, time)) = value.and_then(|value| value.split_at_checked(DATE_LENGTH)) else {
        return;
    };
    let is_date = date.as_bytes()[4] == b'-';
    if is_date && !time.contains(['Z', 'z', '+', '-']) && !is_local_time_utc() {
        let time = if time.is_empty() { "T00:00" } else { time };
        let now = format_time(Some(wall_time().0));
        printer.note(&format!(
            "{option} {date}{time} is in UTC, not in the time zone of this machine; it is {now} now. For local time, add its offset: \
             \"{date}{time}$(date +%:z)\""
        ));
    }
}

fn is_local_time_utc() -> bool {
    if let Some(zone) = std::env::var_os("TZ").filter(|zone| zone != ":/etc/localtime") {
        return UTC_NAMES.contains(&zone.to_string_lossy().trim_start_matches(':'));
    }
    // The last line of a zone file has the rule for the present (RFC 8536, section 3.3). Without a
    // file, the C library uses UTC.
    let file = std::fs::read("/etc/localtime").unwrap_or_default();
    let rule = file
        .trim_ascii_end()
        .rsplit(|byte| *byte == b'\n')
        .next()
        .unwrap_or_default();
    UTC_NAMES.iter().any(|name| name.as_bytes() == rule)
}
