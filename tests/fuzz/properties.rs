//! What must hold for any input of our own parsers. `./test` checks it with seeded inputs, and
//! `tests/fuzz/run` with a fuzzer.
//!
//! Each function returns whether the parser has accepted the input. The files in `examples` have
//! one valid input in each line.

use std::time::Duration;

use hivemind_core::regions::{Subject, SubjectFilter};
use hivemind_core::time::Timestamp;
use hivemind_core::{duration_text, size_text};
use hivemind_services::syslog::SyslogMessage;
use hivemind_services::web_hooks::ReceiverUrl;

/// The text ends the datagram, and a server that gets the stored message reads the same in it.
pub(crate) fn syslog(datagram: &[u8]) -> bool {
    let now = Timestamp(1_766_500_000_000);
    let message = SyslogMessage::parse(datagram, now);
    let end = datagram
        .iter()
        .rposition(|byte| !matches!(byte, 0 | b'\n' | b'\r'))
        .map_or(0, |last| last + 1);
    assert!(
        datagram[..end].ends_with(&message.exact_text()),
        "{message:?}"
    );
    assert_eq!(
        serde_json::from_str::<SyslogMessage>(&serde_json::to_string(&message).unwrap()).unwrap(),
        message
    );
    let forwarded = SyslogMessage::parse(&message.to_rfc5424("web1"), now);
    let essence = |message: &SyslogMessage| {
        (
            message.facility.clone(),
            message.severity.clone(),
            message.data.clone(),
        )
    };
    assert_eq!(essence(&forwarded), essence(&message));
    assert!(
        message.sent.is_none() || forwarded.sent == message.sent,
        "{message:?}"
    );
    // In RFC 5424, a first byte order mark only says that the text is UTF-8.
    let text = message.exact_text();
    let unmarked = match text.strip_prefix("\u{feff}".as_bytes()) {
        Some(rest) if message.header_base64.is_none() => rest,
        _ => &text[..],
    };
    assert_eq!(forwarded.exact_text(), unmarked, "{message:?}");
    message.program.is_some()
}

/// A URL that is accepted gives a valid request, whose `Host` has no credentials.
pub(crate) fn hook_url(input: &[u8]) -> bool {
    let Some(url) = str::from_utf8(input)
        .ok()
        .and_then(|text| ReceiverUrl::parse(text).ok())
    else {
        return false;
    };
    let request = url.post().body(()).unwrap();
    assert!(
        request.uri().authority().is_none() && request.uri().path().starts_with('/'),
        "{request:?}"
    );
    let host = request.headers()["host"].to_str().unwrap();
    assert!(
        !host.is_empty() && !host.contains(['@', '/', ' ']),
        "{request:?}"
    );
    true
}

/// Durations and sizes are read as they are printed, and durations add up.
pub(crate) fn quantity(input: &[u8]) -> bool {
    let text = String::from_utf8_lossy(input);
    let is_zero = !text.contains(|c| matches!(c, '1'..='9'));
    let duration = duration_text::parse(&text).ok();
    let size = size_text::parse(&text).ok();
    if let Some(duration) = duration {
        assert_eq!(
            duration_text::parse(&duration_text::format(duration)),
            Ok(duration)
        );
        assert_eq!(duration.is_zero(), is_zero);
        let sum = Some(duration * 2).filter(|sum| *sum <= Duration::from_millis(u64::MAX));
        assert_eq!(duration_text::parse(&format!("{text} {text}")).ok(), sum);
    }
    if let Some(size) = size {
        let printed = size_text::parse(&size_text::format(size)).unwrap();
        assert!(
            printed <= size && printed >= size - size / 10,
            "{size} is printed as {printed}"
        );
        assert_eq!(size == 0, is_zero);
    }
    duration.is_some() || size.is_some()
}

/// The input is a subject, `|`, and a filter. The filter selects what a plain definition does,
/// within its prefix.
pub(crate) fn subject(input: &[u8]) -> bool {
    fn selects(filter: &[&str], subject: &[&str]) -> bool {
        match (filter, subject) {
            ([">", ..], [_, ..]) | ([], []) => true,
            ([wanted, filter @ ..], [token, subject @ ..]) => {
                (*wanted == "*" || wanted == token) && selects(filter, subject)
            }
            _ => false,
        }
    }
    let text = String::from_utf8_lossy(input);
    let (subject, filter) = text.split_once('|').unwrap_or((&text, &text));
    let (Ok(subject), Ok(filter)) = (Subject::new(subject), SubjectFilter::new(filter)) else {
        return false;
    };
    for separator in ['.', '/'] {
        let tokens: Vec<&str> = subject.as_str().split(separator).collect();
        let expected = filter
            .as_str()
            .split(' ')
            .any(|one| selects(&one.split(separator).collect::<Vec<_>>(), &tokens));
        assert_eq!(filter.matches(&subject, separator), expected);
        let prefix = filter.prefix(separator);
        assert!(
            !expected || subject.as_str().starts_with(prefix),
            "{prefix}"
        );
    }
    if let Ok(key) = Subject::key(subject.as_str()) {
        assert_eq!(
            SubjectFilter::new(key.as_str()).unwrap().prefix('/'),
            key.as_str(),
            "a key has no wildcard"
        );
    }
    true
}
