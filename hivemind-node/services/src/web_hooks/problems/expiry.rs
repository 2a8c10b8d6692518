//! What a hook reports when a credential expires.

use hivemind_api::rfc3339;
use hivemind_core::problem::ProblemKind;
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::{ProblemSeverity, ProblemSubject};

use super::ledger::{Entry, Ledger, State};
use crate::web_hooks::hook::WebHook;

/// A warning about a secret also ends when that secret expires, which solves nothing. In that case,
/// this returns the message that replaces the warning.
pub(super) fn expiry_message(
    id: &str,
    entry: &Entry,
    view: &View,
    now: Timestamp,
) -> Option<String> {
    let ProblemSubject::Credential(subject) = &entry.subject else {
        return None;
    };
    if entry.is_open() || entry.kind != ProblemKind::Certificate.name() {
        return None;
    }
    let mut credentials = view.cluster_state.credential_table().iter();
    let known = credentials.find(|known| known.id.to_string() == *subject)?;
    let label = known.credential.label.as_str();
    if known.has_expired(now) {
        return Some(format!(
            "the credential {label:?} has expired, and its clients are rejected; if they still need \
             it, run `hivemind credential rotate {subject}`"
        ));
    }
    let mut former_secrets = known.terms.former_secrets.iter();
    let has_overlap_ended =
        former_secrets.any(|former| (entry.since..=now).contains(&former.overlap.end));
    if id.ends_with("/former-secret") && has_overlap_ended {
        return Some(format!(
            "a former secret of the credential {label:?} has expired; clients that still use it \
             are rejected, and need the new one"
        ));
    }
    None
}

/// The notice that a hook stops, because the credential that created it has expired. It reveals no
/// other problem. `None` if the ledger shows that it was delivered, or if it is not due.
pub(super) fn final_notice(hook: &WebHook, ledger: &Ledger, view: &View) -> Option<Ledger> {
    let expiry = hook.credential_expiry(view)?;
    let subject = ProblemSubject::Hook(hook.id().to_owned());
    let id = format!("{subject}/parked");
    let is_delivered = ledger.get(&id).is_some_and(|entry| entry.since == expiry);
    if is_delivered {
        return None;
    }
    let message = format!(
        "problems are no longer reported here; the credential that created this webhook expired at \
         {}. On a voter, run `hivemind hook resume problems {}`",
        rfc3339(expiry),
        hook.id()
    );
    let entry = Entry {
        state: State::Began,
        kind: ProblemKind::WebHook.name().to_owned(),
        subject,
        // The receiver now misses critical problems too, so this must pass each filter.
        severity: ProblemSeverity::Critical,
        message,
        since: expiry,
        affects: Default::default(),
    };
    // The problems that the receiver knows still count as open.
    let mut notice = ledger.clone();
    notice.retain(|_, entry| matches!(entry.state, State::Reported | State::Missing(_)));
    notice.insert(id, entry);
    Some(notice)
}
