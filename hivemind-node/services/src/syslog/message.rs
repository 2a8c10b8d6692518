//! Syslog messages: reads them in both common formats (RFC 5424 and RFC 3164), and writes RFC 5424.

use data_encoding::BASE64;
use hivemind_core::time::Timestamp;
use serde::{Deserialize, Serialize};
use time::format_description::well_known::Rfc3339;
use time::{OffsetDateTime, UtcOffset};

use super::bsd_format::{self, BsdMessage, is_time};
use super::structured_data::{self, Elements};

/// The names of the facilities, by number (RFC 5424, section 6.2.1).
const FACILITIES: [&str; 24] = [
    "kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv",
    "ftp", "ntp", "audit", "alert", "clock", "local0", "local1", "local2", "local3", "local4",
    "local5", "local6", "local7",
];
/// The names of the severities, by number.
pub const SEVERITIES: [&str; 8] = [
    "emerg", "alert", "crit", "err", "warning", "notice", "info", "debug",
];
/// `user.notice`, for messages without a priority.
const DEFAULT_PRIORITY: (usize, usize) = (1, 5);
/// A message with a longer header counts as text. With the longest text, its JSON then fits into a
/// record.
const MAX_HEADER_BYTES: usize = 32 << 10;

/// A syslog message, as the stream has it. Fields that the message does not have are omitted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyslogMessage {
    /// When the host received it, in UTC.
    pub time: String,
    /// The time that the message names, in the format of RFC 3339.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sent: Option<String>,
    /// The kind of program, such as `daemon`.
    pub facility: String,
    /// One of [`SEVERITIES`].
    pub severity: String,
    /// The host that the message names. It can be another one than the host that received it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// The name of the sender.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
    /// The process id of the sender.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pid: Option<String>,
    /// The kind of message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Structured data.
    #[serde(default, skip_serializing_if = "Elements::is_empty")]
    pub data: Elements,
    /// The structured data as it was sent, if `data` lacks its order or its repeated parameters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_text: Option<String>,
    /// The exact bytes before the text of a message in the format of RFC 5424, if they are not
    /// UTF-8 or end with a byte order mark.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub header_base64: Option<String>,
    /// The text. Bytes that are not UTF-8 are replaced.
    pub message: String,
    /// The exact bytes of the text, if they are not UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
}

impl SyslogMessage {
    /// Reads any datagram. What is not a syslog message becomes the text of one.
    pub fn parse(datagram: &[u8], received: Timestamp) -> Self {
        let datagram = &datagram[..datagram
            .iter()
            .rposition(|byte| !matches!(byte, 0 | b'\n' | b'\r'))
            .map_or(0, |last| last + 1)];
        let text = String::from_utf8_lossy(datagram);
        let ((facility, severity), rest) = split_priority(&text)
            .map_or((DEFAULT_PRIORITY, None), |(priority, rest)| {
                (priority, Some(rest))
            });
        let facility = FACILITIES[facility].to_owned();
        let severity = SEVERITIES[severity].to_owned();
        let base = SyslogMessage {
            time: utc(received),
            facility,
            severity,
            ..SyslogMessage::default()
        };
        let parsed = rest.map(|rest| {
            base.with_rfc5424_header(rest, received)
                .unwrap_or_else(|| base.with_bsd_header(rest, received))
        });
        let (header, message) = parsed
            .filter(|(_, message)| text.len() - message.len() <= MAX_HEADER_BYTES)
            .unwrap_or((base, &text));
        let (before, exact) =
            datagram.split_at(source_length(datagram, text.len() - message.len()));
        let is_inexact = str::from_utf8(before).map_or(true, |before| before.ends_with('\u{feff}'));
        let header_base64 = (is_inexact && is_rfc5424(before)).then(|| BASE64.encode(before));
        let base64 = str::from_utf8(exact).is_err().then(|| BASE64.encode(exact));
        SyslogMessage {
            message: message.to_owned(),
            base64,
            header_base64,
            ..header
        }
    }

    /// Reads `1 TIME HOST PROGRAM PID ID DATA`, and returns the rest. If the structured data is
    /// damaged or missing, it is part of the rest.
    fn with_rfc5424_header<'a>(
        &self,
        text: &'a str,
        received: Timestamp,
    ) -> Option<(Self, &'a str)> {
        let mut parts = text.strip_prefix("1 ")?.splitn(6, ' ');
        let mut field = || {
            let part = parts.next()?;
            Some((!matches!(part, "-" | "")).then(|| part.to_owned()))
        };
        let [sent, host, program, pid, id] = [field()?, field()?, field()?, field()?, field()?];
        let rest = parts.next().unwrap_or_default();
        let sent = match sent {
            Some(sent) => Some(completed_time(&sent, received)?),
            None => None,
        };
        let is_at_end = |(_, after): &(Elements, &str)| after.is_empty() || after.starts_with(' ');
        let none = rest
            .strip_prefix('-')
            .map(|after| (Elements::new(), after))
            .filter(is_at_end);
        let (data, after) = none
            .or_else(|| structured_data::split(rest))
            .unwrap_or((Elements::new(), rest));
        let data_text = Some(&rest[..rest.len() - after.len()])
            .filter(|text| !data.is_empty() && *text != structured_data::format(&data));
        let message = after.strip_prefix(' ').unwrap_or(after);
        let header = SyslogMessage {
            sent,
            host,
            program,
            pid,
            id,
            data,
            data_text: data_text.map(str::to_owned),
            ..self.clone()
        };
        Some((header, message.strip_prefix('\u{feff}').unwrap_or(message)))
    }

    fn with_bsd_header<'a>(&self, text: &'a str, received: Timestamp) -> (Self, &'a str) {
        let BsdMessage {
            time,
            host,
            program,
            pid,
            text,
        } = bsd_format::parse(text, date_time(received));
        let [host, program, pid] = [host, program, pid].map(|part| part.map(str::to_owned));
        (
            SyslogMessage {
                sent: time,
                host,
                program,
                pid,
                ..self.clone()
            },
            text,
        )
    }

    /// A message of hivemind itself.
    pub(super) fn own(message: String, now: Timestamp) -> Self {
        SyslogMessage {
            time: utc(now),
            facility: "daemon".to_owned(),
            severity: "warning".to_owned(),
            program: Some("hivemind".to_owned()),
            message,
            ..SyslogMessage::default()
        }
    }

    /// The bytes of the text, as they were sent.
    pub fn exact_text(&self) -> Vec<u8> {
        self.base64
            .as_ref()
            .and_then(|text| BASE64.decode(text.as_bytes()).ok())
            .unwrap_or_else(|| self.message.clone().into_bytes())
    }

    /// The structured data in the format of RFC 5424. Empty if there is none.
    pub fn structured_data(&self) -> String {
        let as_sent = self
            .data_text
            .clone()
            .filter(|text| structured_data::split(text).is_some_and(|(_, rest)| rest.is_empty()));
        as_sent.unwrap_or_else(|| structured_data::format(&self.data))
    }

    /// The message in the format of RFC 5424. `host` received it. Any client can write a record, so
    /// no field is trusted to be valid.
    pub fn to_rfc5424(&self, host: &str) -> Vec<u8> {
        if let Some(header) = self
            .header_base64
            .as_ref()
            .and_then(|text| BASE64.decode(text.as_bytes()).ok())
            .filter(|header| is_rfc5424(header))
        {
            return [header, self.exact_text()].concat();
        }
        let number = |names: &[&str], name: &str, default| {
            names
                .iter()
                .position(|known| *known == name)
                .unwrap_or(default)
        };
        let priority = number(&FACILITIES, &self.facility, DEFAULT_PRIORITY.0) * 8
            + number(&SEVERITIES, &self.severity, DEFAULT_PRIORITY.1);
        let time = self
            .sent
            .iter()
            .chain([&self.time])
            .map(String::as_str)
            .find(|time| is_time(time));
        let fields = [
            time,
            self.host.as_deref().or(Some(host)),
            self.program.as_deref(),
            self.pid.as_deref(),
            self.id.as_deref(),
        ];
        let field = |text: Option<&str>| {
            text.filter(|text| !text.is_empty())
                .unwrap_or("-")
                .replace(|c: char| c == ' ' || c.is_control(), "_")
        };
        let data = self.structured_data();
        let header = format!(
            "<{priority}>1 {} {} ",
            fields.map(field).join(" "),
            if data.is_empty() { "-" } else { &data }
        );
        [header.into_bytes(), self.exact_text()].concat()
    }
}

/// Reads `<165>`. Returns the facility and the severity, and the rest.
fn split_priority(text: &str) -> Option<((usize, usize), &str)> {
    let (number, rest) = text.strip_prefix('<')?.split_once('>')?;
    let priority = number
        .parse::<usize>()
        .ok()
        .filter(|priority| priority / 8 < FACILITIES.len())?;
    Some(((priority / 8, priority % 8), rest))
}

/// The number of bytes that became the first `length` bytes of their text, in which invalid ones
/// are replaced.
fn source_length(bytes: &[u8], mut length: usize) -> usize {
    let mut source = 0;
    for chunk in bytes.utf8_chunks() {
        let valid = chunk.valid().len();
        if length <= valid {
            break;
        }
        source += valid + chunk.invalid().len();
        length -= valid + char::REPLACEMENT_CHARACTER.len_utf8();
    }
    source + length
}

/// Whether a message begins with a priority, the version and a valid time.
fn is_rfc5424(start: &[u8]) -> bool {
    let text = String::from_utf8_lossy(start);
    split_priority(&text)
        .and_then(|(_, rest)| rest.strip_prefix("1 ")?.split_once(' '))
        .is_some_and(|(time, _)| time == "-" || is_time(time))
}

/// A time in the format of RFC 3339. Some senders omit the colon in its offset, or the offset of
/// their own zone.
fn completed_time(text: &str, received: Timestamp) -> Option<String> {
    let with_colon = || {
        text.split_at_checked(text.len().checked_sub(2)?)
            .map(|(hours, minutes)| format!("{hours}:{minutes}"))
    };
    let in_own_zone = || {
        let zone = UtcOffset::local_offset_at(date_time(received)).unwrap_or(UtcOffset::UTC);
        OffsetDateTime::parse(&format!("{text}Z"), &Rfc3339)
            .ok()?
            .replace_offset(zone)
            .format(&Rfc3339)
            .ok()
    };
    let valid = |time: Option<String>| time.filter(|time| is_time(time));
    valid(Some(text.to_owned()))
        .or_else(|| valid(with_colon()))
        .or_else(|| valid(in_own_zone()))
}

fn date_time(time: Timestamp) -> OffsetDateTime {
    OffsetDateTime::from_unix_timestamp_nanos(i128::from(time.0) * 1_000_000)
        .unwrap_or(OffsetDateTime::UNIX_EPOCH)
}

fn utc(time: Timestamp) -> String {
    date_time(time).format(&Rfc3339).unwrap_or_default()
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
            (
                "<13>Dec 24 16:40:01 backup[4711]: done\n",
                "user.notice -/backup/4711 done",
            ),
            (
                "<13>Dec  4 16:40:01 backup: done",
                "user.notice -/backup/- done",
            ),
            (
                "<190>Dec 24 16:40:01 web1 nginx: GET / 200",
                "local7.info web1/nginx/- GET / 200",
            ),
            (
                "<13>Dec 24 16:40:01 admin: unix backup finished",
                "user.notice -/admin/- unix backup finished",
            ),
            (
                "<11>could not open file\0",
                "user.err -/-/- could not open file",
            ),
            (
                "<11>backup[4711]: no time",
                "user.err -/backup/4711 no time",
            ),
            (
                "<30>2026-12-24T16:40:01.003+01:00 web1 cron[7]: started",
                "daemon.info web1/cron/7 started",
            ),
            (
                "<165>1 2026-12-24T16:40:01.003Z web1 app 8710 ID47 [a@1 k=\"x \\\"y\\\"\"] \u{feff}started",
                "local4.notice web1/app/8710 started",
            ),
            (
                "<13>backup finished: all is well",
                "user.notice -/-/- backup finished: all is well",
            ),
            (
                "<86>Dec 26 08:00:00 db1 (sd-pam)[812]: session closed",
                "authpriv.info db1/(sd-pam)/812 session closed",
            ),
            (
                "<13>Dec 26 08:00:00 g++: internal error",
                "user.notice -/g++/- internal error",
            ),
            (
                "<13>Dec 26 08:00:00 db1 last message repeated",
                "user.notice db1/-/- last message repeated",
            ),
            (
                "<13>Dec 26 08:00:00 db1 : no tag",
                "user.notice db1/-/- no tag",
            ),
            (
                "<13>Dec 26 08:00:00.5 fd00::1 app[007] no colon",
                "user.notice fd00::1/app/007 no colon",
            ),
            (
                "<13>Dec 26 08:00:00 db1 app:no space",
                "user.notice db1/app/- no space",
            ),
            ("<13>{\"a\": 1}", "user.notice -/-/- {\"a\": 1}"),
            (
                "<13>1 2026-12-24T16:40:01+0100 db1 app 7 - - no colon",
                "user.notice db1/app/7 no colon",
            ),
            (
                "<13>1 2026-12-24T16:40:01.5 db1 app 7 - - no zone",
                "user.notice db1/app/7 no zone",
            ),
            (
                "<30>2026-12-24x16:40:01Z web1 no time",
                "daemon.info -/-/- 2026-12-24x16:40:01Z web1 no time",
            ),
            (
                "<13>1 - db1 app - - [damaged text",
                "user.notice db1/app/- [damaged text",
            ),
            ("<999>x: y", "user.notice -/-/- <999>x: y"),
            ("no syslog at all", "user.notice -/-/- no syslog at all"),
            ("", "user.notice -/-/- "),
        ] {
            let found = parse(text);
            let field = |value: &Option<String>| value.clone().unwrap_or_else(|| "-".to_owned());
            let host = field(&found.host);
            let program = field(&found.program);
            let pid = field(&found.pid);
            assert_eq!(
                format!(
                    "{}.{} {host}/{program}/{pid} {}",
                    found.facility, found.severity, found.message
                ),
                expected
            );
        }
        // It was received at the end of December 2025, in any time zone.
        assert!(
            parse("<13>Jan  2 16:40:01.25 a: b")
                .sent
                .unwrap()
                .starts_with("2026-01-02T16:40:01.25")
        );
        assert!(
            parse("<13>Dec 20 16:40:01 a: b")
                .sent
                .unwrap()
                .starts_with("2025-12-20T16:40:01")
        );
    }

    #[test]
    fn a_message_is_forwarded_as_it_was_sent() {
        let header = "<165>1 2026-12-24T16:40:01.003+01:00 router1 a=\"b] 007 ID47";
        for rest in [
            &br#"[a@1 k="x \"\]y\\"][b@1 n="1"] all is [well]"#[..],
            br#"[origin ip="192.0.2.1" ip="192.0.2.2" a="C:\temp" b=""][meta] repeated"#,
            b"- \x1b[31mred\x1b[0m\r\n\0 caf\xe9",
            b"-  two spaces ",
            b"[a@1 k=\"caf\xe9\"] x",
            b"- \xef\xbb\xbfmarked as UTF-8",
        ] {
            let sent = [header.as_bytes(), b" ", rest].concat();
            let stored = serde_json::to_string(&SyslogMessage::parse(&sent, Timestamp(0))).unwrap();
            assert_eq!(
                serde_json::from_str::<SyslogMessage>(&stored)
                    .unwrap()
                    .to_rfc5424("web1"),
                sent,
                "{stored}"
            );
        }
        assert_eq!(
            parse(r#"<1>1 - - - - - [a k="C:\temp\]"]"#).data["a"]["k"],
            r"C:\temp]"
        );
        let own = SyslogMessage {
            program: Some("two words\n".to_owned()),
            ..SyslogMessage::own("x".to_owned(), Timestamp(0))
        };
        assert_eq!(
            own.to_rfc5424("web1"),
            b"<28>1 1970-01-01T00:00:00Z web1 two_words_ - - - x"
        );
    }
}
