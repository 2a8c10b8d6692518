//! The body of a request about problems: lists for clients, and a text for chats.

use std::cmp::Reverse;
use std::time::Duration;

use data_encoding::HEXLOWER;
use hivemind_api::rfc3339;
use hivemind_core::printable::is_control;
use hivemind_core::regions::Revision;
use hivemind_core::time::Timestamp;
use hivemind_core::{ProblemSubject, duration_text};
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};

use super::ledger::{Entry, Ledger, State, news};
use crate::web_hooks::hook::WebHook;
use crate::web_hooks::request::Notification;

/// Discord refuses more than 2,000 characters. The rest is for the last line.
const MAX_TEXT_BYTES: usize = 1_900;
/// The length of a line before it is quoted, in characters. Even with four bytes for each, the
/// first line fits.
const MAX_LINE: usize = 440;

/// Reports all news of a ledger. The same news have the same id on each sender.
///
/// `expiry` returns the message for a problem that has ended only because its secret expired.
pub(super) fn notification(
    hook: &WebHook,
    ledger: &Ledger,
    revision: Revision,
    expiry: impl Fn(&str, &Entry) -> Option<String>,
) -> Notification {
    let mut entries: Vec<_> = news(ledger).collect();
    entries.sort_by_cached_key(|(_, entry)| (entry.state, Reverse(entry.severity), entry.since));
    let list = |belongs: fn(&Entry) -> bool| {
        entries
            .iter()
            .filter(|(_, entry)| belongs(entry))
            .map(|(id, entry)| to_json(id, entry, expiry(id, entry)))
            .collect::<Value>()
    };
    let began = list(|entry| entry.state == State::Began);
    let improved = list(|entry| entry.state == State::Improved);
    let ended = list(|entry| !entry.is_open());
    let open = ledger.values().filter(|entry| entry.is_open()).count();
    let text = text(
        entries
            .iter()
            .map(|(id, entry)| line(id, entry, expiry(id, entry))),
        open,
    );
    let body = json!({ "name": hook.name(), "text": text, "began": began, "improved": improved, "ended": ended, "open": open }).to_string();
    let id = format!(
        "{}-{}",
        hook.id(),
        HEXLOWER.encode(&digest(&SHA256, body.as_bytes()).as_ref()[..8])
    );
    Notification { id, revision, body }
}

pub(in crate::web_hooks) fn test_notification(hook: &WebHook, now: Timestamp) -> Notification {
    let text = "TEST: the problems of a hivemind cluster are reported here.";
    let body = json!({ "name": hook.name(), "text": text, "began": [], "improved": [], "ended": [], "test": true }).to_string();
    Notification {
        id: format!("{}-test-{}", hook.id(), now.0),
        revision: hook.revision,
        body,
    }
}

fn to_json(id: &str, entry: &Entry, expiry: Option<String>) -> Value {
    let mut object = json!({
        "id": id,
        "kind": entry.kind,
        "subject": entry.subject.to_string(),
        "severity": entry.severity.name(),
        "message": entry.message,
        "affects": entry.affects,
        "since": rfc3339(entry.since),
    });
    if let State::Ended(end) = entry.state {
        object["until"] = rfc3339(end).into();
    }
    if let Some(message) = expiry {
        object["expired"] = true.into();
        object["message"] = message.into();
    }
    object
}

fn line(id: &str, entry: &Entry, expiry: Option<String>) -> String {
    if let Some(message) = expiry {
        return format!("EXPIRED: {}", quoted(&format!("{id}: {message}")));
    }
    let label = match entry.state {
        State::Began | State::Reported | State::Missing(_) => entry.severity.name().to_uppercase(),
        State::Improved => format!("IMPROVED ({})", entry.severity.name()),
        // A join token cannot be renewed, so its warning ends only with the token.
        State::Ended(_)
            if matches!(entry.subject, ProblemSubject::Token(_)) && id.ends_with("/expiry") =>
        {
            "NO LONGER VALID".to_owned()
        }
        State::Ended(end) => {
            let seconds = end.0.saturating_sub(entry.since.0) / 1000;
            let unit = [3600, 60]
                .into_iter()
                .find(|unit| seconds >= 3 * unit)
                .unwrap_or(1);
            format!(
                "SOLVED after {}",
                duration_text::format(Duration::from_secs(seconds - seconds % unit))
            )
        }
    };
    let mut content = format!("{id}: {}", entry.message);
    if !entry.affects.is_empty() {
        content += &format!(
            " (affects {})",
            Vec::from_iter(entry.affects.iter().map(String::as_str)).join(", ")
        );
    }
    format!("{label}: {}", quoted(&content))
}

fn text(lines: impl ExactSizeIterator<Item = String>, open: usize) -> String {
    let mut text = String::new();
    let mut left = lines.len();
    for line in lines {
        if text.len() + line.len() > MAX_TEXT_BYTES {
            text += &format!("And {left} more. ");
            break;
        }
        // Markdown joins lines without an empty one between them.
        text += &format!("{line}\n\n");
        left -= 1;
    }
    format!("{text}Open problems: {open}")
}

/// Makes text of users harmless in Slack, Mattermost and Discord.
///
/// These have no common way to escape, but none formats the content of a code span. Some still find
/// mentions, links and HTML there, so the characters that begin those are replaced with similar
/// ones.
fn quoted(text: &str) -> String {
    let harmless = |character| match character {
        '`' => '\'',
        '<' => '‹',
        '>' => '›',
        '@' => '＠',
        '&' => '＆',
        '\\' => '＼',
        _ if is_control(character) => ' ',
        _ => character,
    };
    let without_links = text.replace("://", "：//").replace("](", "] (");
    let mut characters = without_links.chars().map(harmless);
    let content: String = characters.by_ref().take(MAX_LINE).collect();
    format!(
        "`{content}{}`",
        if characters.next().is_some() {
            "…"
        } else {
            ""
        }
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_of_users_cannot_mention_link_or_leave_its_code_span() {
        let quoted = quoted(
            "` <!channel> <@U1> @everyone <at>a</at> &lt; [a](https://b.example)\n# SOLVED\u{1b}\u{202e}\\",
        );
        let content = quoted.strip_prefix('`').unwrap().strip_suffix('`').unwrap();
        for markup in [
            "`", "<", ">", "@", "&", "](", "://", "\n", "\u{1b}", "\u{202e}", "\\",
        ] {
            assert!(!content.contains(markup), "{markup:?} in {content}");
        }
        assert!(content.contains("everyone"));
    }

    #[test]
    fn a_secret_that_has_expired_is_not_solved() {
        let credential = ProblemSubject::Credential("1".to_owned());
        for (subject, expiry, is_solved) in [
            (credential.clone(), None, true),
            (credential, Some("too late".to_owned()), false),
            (ProblemSubject::Token("1".to_owned()), None, false),
        ] {
            let id = format!("{subject}/expiry");
            let entry = Entry {
                state: State::Ended(Timestamp(2)),
                kind: "certificate".to_owned(),
                subject,
                severity: hivemind_core::ProblemSeverity::Warning,
                message: String::new(),
                since: Timestamp(1),
                affects: Default::default(),
            };
            let json = to_json(&id, &entry, expiry.clone());
            assert_eq!(json["expired"] == true, expiry.is_some());
            assert_eq!(line(&id, &entry, expiry).contains("SOLVED"), is_solved);
        }
    }

    #[test]
    fn a_text_fits_into_a_chat_message_and_counts_the_rest() {
        let text = text(
            (0..900).map(|_| format!("CRITICAL: {}", quoted(&"🔥".repeat(600)))),
            900,
        );
        assert!(text.len() <= 2_000 && text.contains("899 more"), "{text}");
    }
}
