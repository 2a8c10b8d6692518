//! The task that writes announcements to the registry when the link has returned. The voters check
//! the permissions of their callers.

use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::ApiErrorKind;
use hivemind_base::supervisor::Backoff;
use hivemind_client::internal::{
    NodeSide as _, delete_own_instance, put_own_instance, with_secret,
};
use hivemind_client::{ClientError, Refusal, RegionClient};
use hivemind_core::groups::AccessError;
use hivemind_core::regions::{NewRecord, Revision, Subject};
use hivemind_core::wire::region::RegionName;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::cut_off::is_cut_off;
use super::own_entries::{Outcome, OwnEntry};
use super::uptime_ms;
use crate::NodeHandle;

/// Each commit takes two round trips. One after the other, the last entries would miss each short
/// contact.
const CONCURRENT_COMMITS: usize = 64;
const PAUSE: Duration = Duration::from_millis(250);
const RETRIES: Backoff = Backoff::new(PAUSE, Duration::from_secs(30));

/// Commits each entry that waits, until the future is dropped.
pub(super) async fn commit_announcements(node: &NodeHandle) {
    let mut entries = node.announcements.entries.subscribe();
    let mut retries = RETRIES;
    loop {
        drop(
            entries
                .wait_for(|own| own.all().values().any(OwnEntry::is_waiting))
                .await,
        );
        let has_failures = commit_all(node).await;
        if !has_failures {
            retries = RETRIES;
        }
        sleep(retries.next_delay()).await;
    }
}

/// Returns whether the voters could not take an entry, although they respond.
async fn commit_all(node: &NodeHandle) -> bool {
    let shared = &node.announcements;
    let mut waiting: Vec<(bool, Subject)> = {
        let own = shared.entries.borrow();
        own.all()
            .iter()
            .filter(|(_, entry)| entry.is_waiting())
            .map(|(key, entry)| (entry.has_ended(), key.clone()))
            .collect()
    };
    // A contact can be short, so living instances go first.
    waiting.sort_unstable();
    let mut has_failures = false;
    for batch in waiting.chunks(CONCURRENT_COMMITS) {
        if is_cut_off(node) {
            break;
        }
        let _turn = shared.turns.write().await;
        let mut commits = JoinSet::new();
        for (_, key) in batch {
            // Not supervised: this task waits for it, and retries it after a failure.
            commits.spawn(settle(node.clone(), key.clone()));
        }
        while let Some(has_failed) = commits.join_next().await {
            has_failures |= has_failed.unwrap_or(true);
        }
    }
    has_failures
}

/// Commits one entry, and notes the outcome. Returns whether that is [`Outcome::Failed`].
async fn settle(node: NodeHandle, key: Subject) -> bool {
    let shared = &node.announcements;
    let Some(entry) = shared.change(|own| own.begin_commit(&key)) else {
        return false;
    };
    let outcome = match commit(&node, &key, &entry).await {
        Ok(revision) => Outcome::Committed(revision),
        Err(error) if is_refusal(&error) => {
            tracing::warn!(%key, %error, "the voters have refused an announced instance");
            Outcome::Refused(error.to_string())
        }
        Err(error)
            if matches!(
                error.kind(),
                ApiErrorKind::NoQuorum | ApiErrorKind::OutcomeUnknown | ApiErrorKind::Changed
            ) =>
        {
            return false;
        }
        Err(error) => Outcome::Failed(error.to_string()),
    };
    let has_failed = matches!(outcome, Outcome::Failed(_));
    shared.change(|own| own.finish_commit(&key, &entry, outcome));
    has_failed
}

/// Whether the caller lacks the permission, or the name belongs to another machine.
fn is_refusal(error: &ClientError) -> bool {
    matches!(
        error.kind(),
        ApiErrorKind::Forbidden | ApiErrorKind::Unauthorized
    ) || matches!(error, ClientError::Rejected(_))
}

async fn commit(
    node: &NodeHandle,
    key: &Subject,
    entry: &OwnEntry,
) -> Result<Revision, ClientError> {
    let caller = entry
        .caller
        .as_ref()
        .expect("an entry that waits has a caller");
    let mut client = RegionClient::of_node(
        Arc::new(node.clone()),
        RegionName::GLOBAL,
        Arc::clone(&caller.author),
    );
    if let Some(sealed) = &caller.credential {
        client = with_secret(
            client,
            sealed
                .open(node.identity().keys())
                .ok_or(Refusal::Denied(AccessError::UnknownCredential))?,
        );
    }
    if entry.has_ended() {
        return delete_own_instance(&client, key).await;
    }
    let left_ms = entry.end_ms.saturating_sub(uptime_ms(node)).max(1);
    put_own_instance(
        &client,
        NewRecord::new(key.clone(), entry.body.clone()),
        left_ms,
    )
    .await
}
