//! Syslog messages: reads them in both common formats (RFC 5424 and RFC 3164), and writes RFC 5424.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use hivemind_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use syslog_loose::{Variant, parse_message_with_year_exact};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// The names of the facilities, by number (RFC 5424, section 6.2.1).
const FACILITIES: [&str; 24] = [
    "kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv", "ftp", "ntp", "audit", "alert", "clock",
    "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7",
];
/// The names of the severities, by number.
const SEVERITIES: [&str; 8] = ["emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"];
/// `user.notice`, for messages without a priority.
const DEFAULT_PRIORITY: (usize, usize) = (1, 5);

/// A syslog message, as the stream has it. Fields that the message does not have are omitted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SyslogMessage {
    /// When the host received it, in UTC.
    pub(super) time: String,
    pub(super) facility: String,
    pub(super) severity: String,
    /// The host that the message names. It can be another one than the host that received it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) host: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) program: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) pid: Option<String>,
    /// The kind of message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) id: Option<String>,
    /// Structured data.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) data: BTreeMap<String, BTreeMap<String, String>>,
    pub(super) message: String,
}

impl SyslogMessage {
    /// Reads any datagram. What is not a syslog message becomes the text of one.
    pub(super) fn parse(datagram: &[u8], received: Timestamp) -> Self {
        let text = String::from_utf8_lossy(datagram);
        let text = text.trim_end_matches(['\0', '\n', '\r']);
        // As JSON, control characters would be six times as large.
        let text = text.replace(|c: char| c.is_control() && !matches!(c, '\n' | '\t'), "\u{fffd}");
        let mut message = SyslogMessage {
            time: utc(received),
            facility: FACILITIES[DEFAULT_PRIORITY.0].to_owned(),
            severity: SEVERITIES[DEFAULT_PRIORITY.1].to_owned(),
            host: None,
            program: None,
            pid: None,
            id: None,
            data: BTreeMap::new(),
            message: text.clone(),
        };
        let priority = text.strip_prefix('<').and_then(|rest| rest.split_once('>'));
        let Some((priority, rest)) = priority.and_then(|(number, rest)| Some((number.parse::<usize>().ok()?, rest))) else {
            return message;
        };
        let (Some(facility), severity) = (FACILITIES.get(priority / 8), SEVERITIES[priority % 8]) else { return message };
        (message.facility, message.severity) = ((*facility).to_owned(), severity.to_owned());
        match parse_message_with_year_exact(&text, |_| 1970, Variant::RFC5424) {
            Ok(parsed) => {
                let data = parsed
                    .structured_data
                    .iter()
                    .map(|element| (element.id.to_owned(), element.params().map(|(name, value)| ((*name).to_owned(), value)).collect()));
                message.data = data.collect();
                message.host = parsed.hostname.map(str::to_owned);
                message.program = parsed.appname.map(str::to_owned);
                message.pid = parsed.procid.map(|id| id.to_string());
                message.id = parsed.msgid.map(str::to_owned);
                message.message = parsed.msg.trim_start_matches('\u{feff}').to_owned();
            }
            Err(_) => message.read_bsd(rest),
        }
        message
    }

    /// Reads a message after its priority as programs send it in the older format (RFC 3164): `[TIME [HOST]] PROGRAM[PID]: TEXT`. Each part can be
    /// missing.
    fn read_bsd(&mut self, text: &str) {
        let (has_time, text) = match without_time(text) {
            Some(rest) => (true, rest),
            None => (false, text),
        };
        let words =
            |text: &str| text.split_once(' ').map_or((text.to_owned(), String::new()), |(word, rest)| (word.to_owned(), rest.to_owned()));
        let (first, rest) = words(text);
        let (second, rest_of_second) = words(&rest);
        let (host, tag, rest) = match (tag(&first), tag(&second)) {
            (Some(tag), _) => (None, Some(tag), rest),
            (None, Some(tag)) if has_time => (Some(first), Some(tag), rest_of_second),
            _ => (None, None, text.to_owned()),
        };
        (self.host, self.message) = (host, rest);
        (self.program, self.pid) = tag.map_or((None, None), |(program, pid)| (Some(program), pid));
    }

    /// A message of hivemind itself.
    pub(super) fn own(message: String, now: Timestamp) -> Self {
        let program = Some("hivemind".to_owned());
        let (facility, severity) = ("daemon".to_owned(), "warning".to_owned());
        SyslogMessage { time: utc(now), facility, severity, host: None, program, pid: None, id: None, data: BTreeMap::new(), message }
    }

    /// The message in the format of RFC 5424. `host` received it.
    pub(super) fn to_rfc5424(&self, host: &str) -> String {
        let number = |names: &[&str], name: &str, default| names.iter().position(|known| *known == name).unwrap_or(default);
        let facility = number(&FACILITIES, &self.facility, DEFAULT_PRIORITY.0);
        let severity = number(&SEVERITIES, &self.severity, DEFAULT_PRIORITY.1);
        let field = |value: &Option<String>, limit| name(value.as_deref().unwrap_or_default(), limit);
        let mut text = format!(
            "<{}>1 {} {} {} {} {} ",
            facility * 8 + severity,
            name(&self.time, 32),
            name(self.host.as_deref().unwrap_or(host), 255),
            field(&self.program, 48),
            field(&self.pid, 128),
            field(&self.id, 32)
        );
        for (id, values) in &self.data {
            let _ = write!(text, "[{}", name(id, 32));
            for (key, value) in values {
                let value = value.replace('\\', "\\\\").replace('"', "\\\"").replace(']', "\\]");
                let _ = write!(text, " {}=\"{value}\"", name(key, 32));
            }
            text.push(']');
        }
        text.push_str(if self.data.is_empty() { "- " } else { " " });
        text.push_str(&self.message);
        text
    }
}

/// The text after a time in one of the common formats. `None` if it does not start with one.
fn without_time(text: &str) -> Option<&str> {
    if let Some((time, rest)) = text.split_once(' ')
        && OffsetDateTime::parse(time, &Rfc3339).is_ok()
    {
        return Some(rest);
    }
    // `Dec 24 16:40:01 `
    let (time, rest) = text.split_at_checked(16)?;
    let is_valid = |(index, byte): (usize, u8)| match index {
        0..3 => byte.is_ascii_alphabetic(),
        3 | 6 | 15 => byte == b' ',
        9 | 12 => byte == b':',
        4 => byte.is_ascii_digit() || byte == b' ',
        _ => byte.is_ascii_digit(),
    };
    time.bytes().enumerate().all(is_valid).then_some(rest)
}

/// The program and its process id in a word like `backup[4711]:`.
fn tag(word: &str) -> Option<(String, Option<String>)> {
    let tag = word.strip_suffix(':')?;
    let (program, pid) = match tag.strip_suffix(']').and_then(|tag| tag.split_once('[')) {
        Some((program, pid)) => (program, Some(pid.to_owned())),
        None => (tag, None),
    };
    let is_name = !program.is_empty() && program.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.' | '/' | '@'));
    is_name.then(|| (program.to_owned(), pid))
}

/// A field of a header: printable ASCII without spaces, and without the characters that end names in structured data. `-` if there is none.
fn name(text: &str, limit: usize) -> String {
    let is_valid = |c: char| c.is_ascii_graphic() && !matches!(c, '=' | ']' | '"');
    let valid: String = text.chars().take(limit).map(|c| if is_valid(c) { c } else { '_' }).collect();
    if valid.is_empty() { "-".to_owned() } else { valid }
}

fn utc(time: Timestamp) -> String {
    let time = OffsetDateTime::from_unix_timestamp_nanos(i128::from(time.0) * 1_000_000).ok();
    time.and_then(|time| time.format(&Rfc3339).ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> SyslogMessage {
        SyslogMessage::parse(text.as_bytes(), Timestamp(1_766_500_000_123))
    }

    #[test]
    fn messages_of_common_programs_are_understood() {
        for (text, expected) in [
            // glibc with and without a process id, nginx, util-linux, Python, and rsyslog.
            ("<13>Dec 24 16:40:01 backup[4711]: done\n", "user.notice -/backup/4711 done"),
            ("<13>Dec  4 16:40:01 backup: done", "user.notice -/backup/- done"),
            ("<190>Dec 24 16:40:01 web1 nginx: GET / 200", "local7.info web1/nginx/- GET / 200"),
            ("<13>Dec 24 16:40:01 admin: unix backup finished", "user.notice -/admin/- unix backup finished"),
            ("<11>could not open file\0", "user.err -/-/- could not open file"),
            ("<11>backup[4711]: no time", "user.err -/backup/4711 no time"),
            ("<30>2026-12-24T16:40:01.003+01:00 web1 cron[7]: started", "daemon.info web1/cron/7 started"),
            (
                "<165>1 2026-12-24T16:40:01.003Z web1 app 8710 ID47 [a@1 k=\"x \\\"y\\\"\"] \u{feff}started",
                "local4.notice web1/app/8710 started",
            ),
            ("<13>backup finished: all is well", "user.notice -/-/- backup finished: all is well"),
            ("<999>x: y", "user.notice -/-/- <999>x: y"),
            ("no syslog at all", "user.notice -/-/- no syslog at all"),
            ("", "user.notice -/-/- "),
        ] {
            let found = parse(text);
            let field = |value: &Option<String>| value.clone().unwrap_or_else(|| "-".to_owned());
            let (host, program, pid) = (field(&found.host), field(&found.program), field(&found.pid));
            assert_eq!(format!("{}.{} {host}/{program}/{pid} {}", found.facility, found.severity, found.message), expected);
        }
        assert_eq!(SyslogMessage::parse(&[0xff, 1, b'a', 0, b'\n'], Timestamp(0)).message, "\u{fffd}\u{fffd}a");
    }

    #[test]
    fn a_forwarded_message_has_the_same_content() {
        let text = "<165>1 2026-12-24T16:40:01.003Z router1 app 8710 ID47 [a@1 k=\"x \\\"\\]y\\\\\"][b@1 n=\"1\"] all is [well]";
        let forwarded = parse(text).to_rfc5424("web1");
        assert_eq!(SyslogMessage { time: String::new(), ..parse(&forwarded) }, SyslogMessage { time: String::new(), ..parse(text) });
        assert!(forwarded.starts_with("<165>1 2025-12-23T14:26:40.123Z router1 app 8710 ID47 [a@1 "), "{forwarded}");
        let own = SyslogMessage { program: Some("two words\n".to_owned()), ..SyslogMessage::own("x".to_owned(), Timestamp(0)) };
        assert_eq!(own.to_rfc5424("web1"), "<28>1 1970-01-01T00:00:00Z web1 two_words_ - - - x");
    }
}
