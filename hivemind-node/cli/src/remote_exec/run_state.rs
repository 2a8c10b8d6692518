//! Reads a run with the states of its targets, and describes them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_api::model::{ReplacedTurn, Run, RunDetail, RunTarget, RunTargetState};
use hivemind_client::internal::{RetryPolicy, percent_encoded};
use serde::Serialize;

use super::run_file::progress_text;
use crate::connection::client::ApiClient;
use crate::error::CliError;

/// How long to go on trying while the node does not respond.
const NODE_RETRIES: RetryPolicy = RetryPolicy::lasting(Duration::from_secs(60)).waiting_for_node();
/// The same during a reboot, which may include the machine of that node.
const REBOOT_RETRIES: RetryPolicy =
    RetryPolicy::lasting(Duration::from_mins(15)).waiting_for_node();
/// The number of names in a list for people.
const MAX_NAMES: usize = 10;

/// What is known about a run. With `--json`, this is printed.
#[derive(Serialize)]
pub(crate) struct RunState {
    pub(crate) run: Run,
    #[serde(serialize_with = "values")]
    pub(crate) targets: BTreeMap<String, RunTarget>,
    /// `None` if no voter could tell.
    pub(crate) unreachable: Option<BTreeSet<String>>,
    /// The bytes of the file that the open targets have reported.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    received: BTreeMap<String, u64>,
    /// The turns of earlier rollouts that this one has replaced, as of the first response.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) replaced: Vec<ReplacedTurn>,
    #[serde(skip)]
    version: u64,
}

fn values<S: serde::Serializer>(
    targets: &BTreeMap<String, RunTarget>,
    to: S,
) -> Result<S::Ok, S::Error> {
    to.collect_seq(targets.values())
}

impl RunState {
    pub(crate) async fn load(client: &ApiClient, id: &str) -> Result<Self, CliError> {
        let first: RunDetail = client
            .get(&format!("/api/v1/runs/{}", percent_encoded(id)))
            .await?;
        let mut state = RunState {
            run: first.run.clone(),
            targets: BTreeMap::new(),
            unreachable: None,
            received: BTreeMap::new(),
            replaced: first.replaced.clone(),
            version: 0,
        };
        if state.add(first) {
            state.update(client, Duration::ZERO).await?;
        }
        Ok(state)
    }

    /// Returns whether there are further changes.
    fn add(&mut self, detail: RunDetail) -> bool {
        self.run = detail.run;
        self.version = detail.next;
        self.received = detail.received;
        self.unreachable = detail
            .unreachable
            .map(BTreeSet::from_iter)
            .or(self.unreachable.take());
        self.targets.extend(
            detail
                .targets
                .into_iter()
                .map(|target| (target.host.clone(), target)),
        );
        // A response has only the changed targets, so it cannot have this count.
        if !detail.more {
            let untouched = self.targets.values().filter(|one| one.is_untouched());
            self.run.untouched = Some(untouched.count() as u32);
        }
        detail.more
    }

    /// Reads the changes, and waits for one up to this time. Goes on while the node restarts.
    pub(crate) async fn update(
        &mut self,
        client: &ApiClient,
        wait: Duration,
    ) -> Result<(), CliError> {
        loop {
            let id = &self.run.id;
            let path = format!(
                "/api/v1/runs/{id}?after={}&wait={}ms",
                self.version,
                wait.as_millis()
            );
            let retries = if self.run.reboot {
                REBOOT_RETRIES
            } else {
                NODE_RETRIES
            };
            match retries.run(|| client.get(&path)).await {
                Err(CliError::NoAnswer(error)) => {
                    return Err(CliError::ResultUnknown(format!(
                        "{error}; the run goes on: `hivemind runs show {id}` works on every node"
                    )));
                }
                Err(error) => return Err(error),
                Ok(detail) => {
                    if !self.add(detail) {
                        return Ok(());
                    }
                }
            }
        }
    }

    pub(crate) fn is_unreachable(&self, host: &str) -> bool {
        self.unreachable
            .as_ref()
            .is_some_and(|hosts| hosts.contains(host))
    }

    /// How much of the file a waiting target has.
    pub(crate) fn file_progress(&self, target: &RunTarget) -> Option<String> {
        let size = self.run.file.as_ref()?.bytes;
        let received = self.received.get(&target.host).copied().unwrap_or(0);
        (target.state == RunTargetState::Waiting)
            .then(|| format!("has {}", progress_text(received, size)))
    }

    /// Whether the voters should have the end of a target's output.
    pub(crate) fn is_output_kept(&self, target: &RunTarget) -> bool {
        self.run.keeps_output && has_ended(target)
    }

    /// Whether hosts that are not reachable have all slots of `--at-once`.
    pub(super) fn is_stalled(&self) -> bool {
        let is_active = |host: &&String| {
            self.targets.get(*host).is_some_and(|target| {
                matches!(
                    target.state,
                    RunTargetState::Taken | RunTargetState::Running
                )
            })
        };
        let absent = self.unreachable.iter().flatten().filter(is_active).count();
        self.run.at_once > 0 && absent >= self.run.at_once as usize
    }
}

pub(crate) fn has_ended(target: &RunTarget) -> bool {
    !matches!(
        target.state,
        RunTargetState::Waiting | RunTargetState::Taken | RunTargetState::Running
    )
}

/// The state of a target with its exit status.
pub(crate) fn state_text(target: &RunTarget) -> String {
    let name = format!("{:?}", target.state).to_lowercase();
    target.exit_status.map_or_else(
        || name.clone(),
        |status| format!("{name}, exit status {status}"),
    )
}

/// The numbers of the targets that have ended without success, with their names for people.
pub(super) fn unsuccessful_counts(run: &Run) -> Vec<(u32, &'static str)> {
    let all = run.failed;
    match run.untouched {
        Some(untouched) => vec![
            (all.saturating_sub(untouched), "failed"),
            (untouched, "untouched"),
        ],
        None => vec![(all, "without success")],
    }
}

/// The counts that are not 0, with commas between them.
pub(super) fn count_list(counts: Vec<(u32, &str)>) -> String {
    let counts = counts.into_iter().filter(|(count, _)| *count > 0);
    let texts: Vec<String> = counts
        .map(|(count, name)| format!("{count} {name}"))
        .collect();
    texts.join(", ")
}

/// The first names, and the number of the others.
pub(crate) fn name_list<'a>(names: impl ExactSizeIterator<Item = &'a str>) -> String {
    let others = names
        .len()
        .checked_sub(MAX_NAMES)
        .filter(|others| *others > 0)
        .map(|others| format!(" and {others} more"));
    names.take(MAX_NAMES).collect::<Vec<_>>().join(", ") + &others.unwrap_or_default()
}
