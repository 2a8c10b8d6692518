//! Decides when a subscriber may respond from its view. This is the only rule behind
//! [`Condition::incomplete`](crate::view::Condition).
//!
//! The view has several sources. After a start, and after each new snapshot, the node waits for the
//! one in the worst state:
//!
//! | worst state | the view is complete |
//! |---|---|
//! | current | at once |
//! | stored | after a moment, in which the cluster can send newer data |
//! | missing | after a time without progress. `hivemind problems` reports the source meanwhile |
//!
//! A node that knows no other host stays incomplete. Its roles would take the cluster for empty.

use std::time::Duration;

use hivemind_types::SmallMap;

use crate::cluster_state::ClusterState;
use crate::ids::{Index, NodeName};
use crate::machine::interface::source::{Source, SourceState};
use crate::time::Time;

/// The time after which a node uses its caches if it hears no leader.
const OFFLINE_TIMEOUT: Duration = Duration::from_secs(1);
/// The same if it hears one. The daemon reports its start to systemd after 3 s at the latest, and
/// must respond by then.
const STORED_TIMEOUT: Duration = Duration::from_millis(2_500);
/// The time without progress after which a node responds without a missing source.
const MISSING_TIMEOUT: Duration = Duration::from_secs(10);
/// Progress prolongs the wait up to this time.
const LONGEST_WAIT: Duration = Duration::from_secs(60);

/// The cluster state, unless it shows that the host `name` does not get all configs. A new role may
/// not be admitted yet.
pub(crate) fn subscribed_state<'a>(
    state: Option<&'a ClusterState>,
    name: &NodeName,
) -> Option<&'a ClusterState> {
    let state = state?;
    let is_subscriber = state
        .member_by_name(name)
        .is_none_or(|own| own.is_subscriber());
    (is_subscriber && state.is_full()).then_some(state)
}

#[derive(Clone, Copy, Debug)]
struct Wait {
    since: Time,
    progress_at: Time,
}

#[derive(Debug, Default)]
pub(crate) struct Completeness {
    /// The sources that are not current.
    pending: SmallMap<Source, SourceState>,
    /// `None` while the view is complete.
    wait: Option<Wait>,
    /// The missing sources for which the node has waited in vain.
    overdue: Vec<Source>,
    /// The highest number of configs so far.
    most_configs: usize,
    /// The time of the last timer.
    wakes_at: Option<Time>,
    /// The last event of the old state with which the node has resumed. Its first synchronization
    /// covers only the hosts in that state.
    pub(crate) synced_from: Option<Index>,
    /// The cache says that nothing was registered. A table that does not exist has no cache that
    /// could say so.
    pub(crate) was_registry_empty: bool,
}

impl Completeness {
    pub(crate) fn is_complete(&self) -> bool {
        self.wait.is_none()
    }

    /// Makes the view incomplete, because the node starts, or begins to fetch the configs.
    pub(crate) fn begin_wait(&mut self, configs: SourceState, now: Time) {
        let since = match self.wait {
            // A node without a cache gets all the time again: it may have waited long for its join.
            Some(wait) if !self.is_missing(Source::Configs) => wait.since,
            Some(_) | None => now,
        };
        self.wait = Some(Wait {
            since,
            progress_at: now,
        });
        self.overdue.retain(|source| *source != Source::Configs);
        self.set(Source::Configs, configs);
    }

    pub(crate) fn set(&mut self, source: Source, mut state: SourceState) {
        if source == Source::Registry && self.was_registry_empty {
            state = state.max(SourceState::Stored);
        }
        if state != SourceState::Missing {
            self.overdue.retain(|overdue| *overdue != source);
        }
        if state == SourceState::Current {
            self.pending.remove(&source);
        } else {
            self.pending.insert(source, state);
        }
    }

    pub(crate) fn is_missing(&self, source: Source) -> bool {
        self.pending.get(&source) == Some(&SourceState::Missing)
    }

    /// A part of a source has arrived.
    pub(crate) fn record_progress(&mut self, now: Time) {
        if let Some(wait) = &mut self.wait {
            wait.progress_at = now;
        }
    }

    /// Only the configs of further hosts are progress, because new versions never end.
    pub(crate) fn record_config_count(&mut self, count: usize, now: Time) {
        if count > self.most_configs {
            self.most_configs = count;
            self.record_progress(now);
        }
    }

    /// Ends the wait if that is due, and the node `has_answers`. Returns the time of a timer that
    /// the caller must set.
    pub(crate) fn update(&mut self, is_online: bool, has_answers: bool, now: Time) -> Option<Time> {
        let wait = self.wait?;
        let awaited = self
            .pending
            .iter()
            .filter(|(source, _)| !self.overdue.contains(source));
        let end = match awaited.map(|(_, state)| *state).min() {
            None | Some(SourceState::Current) => now,
            Some(SourceState::Stored) if is_online => wait.since + STORED_TIMEOUT,
            Some(SourceState::Stored) => wait.since + OFFLINE_TIMEOUT,
            Some(SourceState::Missing) => {
                (wait.progress_at + MISSING_TIMEOUT).min(wait.since + LONGEST_WAIT)
            }
        };
        if now < end {
            if self.wakes_at.is_some_and(|at| now < at && at <= end) {
                return None;
            }
            self.wakes_at = Some(end);
            return self.wakes_at;
        }
        if has_answers {
            self.overdue = self
                .pending
                .keys()
                .copied()
                .filter(|source| self.is_missing(*source))
                .collect();
            self.wait = None;
        }
        None
    }

    /// Describes what the node has not got in time.
    pub(crate) fn problems(&self, now: Time) -> Vec<String> {
        if self.is_missing(Source::Configs)
            && self
                .wait
                .is_some_and(|wait| now.since(wait.progress_at) > MISSING_TIMEOUT)
        {
            return vec!["the roles of this host give no answers, because it has no data of other hosts; run `hivemind doctor`".to_owned()];
        }
        let describe = |source: &Source| {
            let what = match source {
                Source::Members | Source::Configs | Source::SiteOrder | Source::Ports => {
                    "the services of some hosts"
                }
                Source::OwnConfig | Source::OwnServices => "its own services",
                Source::Registry => "the services in the registry",
            };
            format!(
                "this host answers without {what}, which it could not get since its start; run `hivemind doctor`"
            )
        };
        self.overdue.iter().map(describe).collect()
    }
}
