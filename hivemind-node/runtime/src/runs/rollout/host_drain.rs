//! The drain of a reboot. All errors are for people.
//!
//! It is the same drain as that of `hivemind drain`, so `hivemind resume` ends it from any machine.
//! The host saves the reason that it has given. If the cluster has another one, an operator has
//! drained the host, and a reboot never changes that.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::atomic_file;
use hivemind_client::Consistency;
use hivemind_client::internal::{Requests as _, requests};
use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use hivemind_core::wire::access::Label;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::run::RunId;
use hivemind_types::DrainOwner;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::driver::read_json;
use crate::NodeHandle;

/// The file with the [`DrainRecord`], in the data directory.
const FILE: &str = "reboot-drain-1";
/// How long a drain waits for a quorum. The executor waits twice as long.
const QUORUM_TIMEOUT: Duration = Duration::from_mins(1);
const RETRY_DELAY: Duration = Duration::from_millis(500);
/// While a reboot has drained this host, it asks this often whether its turn has ended.
const WATCH_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Serialize, Deserialize)]
struct DrainRecord {
    reason: Label,
    /// The last reboot that has made the drain, or taken it over.
    run: RunId,
}

pub(super) struct HostDrain<'a> {
    node: &'a NodeHandle,
    file: Option<PathBuf>,
    record: watch::Sender<Option<DrainRecord>>,
}

impl<'a> HostDrain<'a> {
    /// If the file is damaged, the drain counts as an operator's drain.
    pub(super) fn load(node: &'a NodeHandle, directory: Option<&Path>) -> Self {
        let file = directory.map(|directory| directory.join(FILE));
        let record = file
            .as_deref()
            .map_or(Ok(None), read_json)
            .unwrap_or_else(|error| {
                tracing::debug!(%error, "cannot read the drain of the last reboot");
                None
            });
        HostDrain {
            node,
            file,
            record: watch::Sender::new(record),
        }
    }

    /// The reboot that has drained this host. `None` if it is not drained, or by an operator.
    pub(super) fn run_of(&self, own: &MemberInfo) -> Option<RunId> {
        let record = self.record.borrow();
        let record = record.as_ref()?;
        (own.drain_reason.as_ref() == Some(&record.reason)).then_some(record.run)
    }

    /// Drains the host for a run, or ends the drain of any reboot.
    pub(super) async fn set(&self, run: Option<RunId>) -> Result<(), String> {
        let deadline = Instant::now() + QUORUM_TIMEOUT;
        while let Err(cause) = self.try_set(run).await {
            if Instant::now() >= deadline {
                return Err(format!("cannot change the drain of the host: {cause}"));
            }
            sleep(RETRY_DELAY).await;
        }
        Ok(())
    }

    async fn try_set(&self, run: Option<RunId>) -> Result<(), String> {
        let node = self.node;
        // An older view may lack the drain of an operator.
        node.read().await.map_err(|error| error.to_string())?;
        let own = own_member(node).await?;
        if own.is_drained && self.run_of(&own).is_none() {
            return Ok(());
        }
        let mut reason = None;
        if let Some(run) = run {
            let new = Label::new(&DrainOwner::encode_reboot(run)).expect("a short text");
            let given = own.drain_reason.clone().unwrap_or(new);
            reason = Some(given.clone());
            self.save(DrainRecord { reason: given, run }).await?;
        }
        let is_drained = run.is_some();
        if own.is_drained == is_drained {
            return Ok(());
        }
        let operation = ControlOperation::SetDrained {
            key: own.key,
            is_drained,
            reason,
        };
        match node.propose(operation).await {
            Outcome::Committed { .. } => node
                .read()
                .await
                .map(drop)
                .map_err(|error| error.to_string()),
            Outcome::Refused(refusal) => Err(refusal.to_string()),
            Outcome::OutcomeUnknown => Err("the voters do not respond".to_owned()),
        }
    }

    async fn save(&self, record: DrainRecord) -> Result<(), String> {
        let file = self.file.clone().ok_or("this node has no data directory")?;
        let json = serde_json::to_vec(&record).expect("texts and numbers are valid JSON");
        spawn_blocking(move || atomic_file::replace(&file, &json))
            .await
            .map_err(|error| error.to_string())?
            .map_err(|error| format!("cannot write {FILE}: {error}"))?;
        self.record.send_replace(Some(record));
        Ok(())
    }

    /// Reports a problem while the drain outlasts its turn. Returns when the node stops.
    pub(super) async fn report_if_left(&self) {
        let node = self.node;
        let run_in = |view: &View| self.run_of(view.cluster_state.host(view.node)?);
        while let Some(view) = node.wait_for_view(|view| run_in(view).is_some()).await {
            let mut record = self.record.subscribe();
            let Some(id) = run_in(&view) else { continue };
            tokio::select! {
                () = Box::pin(report_after_turn(node, id)) => {}
                _ = record.changed() => {}
                changed = node.wait_for_view(|view| run_in(view).is_none()) => if changed.is_none() {
                    return;
                },
            }
            node.set_problems_of("reboot", ProblemKind::Role, None);
        }
    }
}

/// Never returns.
async fn report_after_turn(node: &NodeHandle, id: RunId) {
    let host = node.status().machine.name;
    let region = node.region(RegionName::GLOBAL);
    loop {
        sleep(WATCH_INTERVAL).await;
        let query = requests::IsRunOpen {
            id,
            hosts: vec![host.clone()],
        };
        if matches!(region.read(query, Consistency::Latest).await, Ok(false)) {
            break;
        }
    }
    let problem = format!(
        "a reboot has left {host} drained; see `hivemind runs show {id}`. Repair the host, and \
         run `hivemind resume {host}`"
    );
    node.set_problems_of("reboot", ProblemKind::Role, Some(problem));
    std::future::pending().await
}

/// Waits for the node to join, if it has just started.
pub(super) async fn own_member(node: &NodeHandle) -> Result<Arc<MemberInfo>, String> {
    let find = |view: &View| view.cluster_state.host(view.node).cloned();
    let view = node.wait_for_view(|view| find(view).is_some()).await;
    view.and_then(|view| find(&view))
        .ok_or_else(|| "the daemon has stopped".to_owned())
}
