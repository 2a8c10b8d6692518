//! Tracks how well the voters and learners follow the leader.
//!
//! SWIM does not notice a voter whose disk hangs: it responds to pings, but not to Raft messages,
//! because these responses wait for writes. Nor does it notice a voter that only the leader cannot
//! reach. The leader therefore tracks when each follower last responded and made progress in the
//! log.

use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_raft::Progress;
use hivemind_types::SmallMap;
use hivemind_types::ids::NodeId;
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::settings::ControlSettings;
use hivemind_types::time::Time;

use crate::context::{Context, Report};
use crate::control::ControlGroup;
use crate::protocol::frame::Channel;
use crate::protocol::message::MembershipMessage;

#[derive(Debug)]
struct Follower {
    since: Time,
    furthest: Progress,
    /// The last time at which it followed the log.
    last_following: Time,
}

#[derive(Debug, Default)]
pub(crate) struct FollowerHealth {
    followers: SmallMap<NodeId, Follower>,
    /// The last entry of the leader's log at the last update.
    last_index: u64,
    /// The time of the last change of the voters and learners.
    changed: Time,
    /// Members that were demoted because they did not follow, with the time. Other members are
    /// preferred as their replacement.
    demoted_at: BTreeMap<NodeId, Time>,
    /// On other voters: the nodes that do not follow according to the leader, and the time of its
    /// message.
    reported: (Vec<NodeId>, Time),
}

impl FollowerHealth {
    /// Checks all voters and learners except the leader. Reports each that stops following.
    pub(crate) fn check(&mut self, group: &ControlGroup, ctx: &mut Context<'_>) {
        if ctx.settings.has_bug(InjectedBug::SilentVoterStays) {
            return;
        }
        let Some(state) = group.state() else {
            return;
        };
        let cluster_state = &state.cluster_state;
        let time = group.log_time(ctx);
        let others = cluster_state
            .raft_members()
            .keys()
            .copied()
            .filter(|node| *node != group.node());
        let limit = ctx.settings.control.voter_degraded_after;
        let before = self.lagging(limit, ctx.now.time);
        self.demoted_at
            .retain(|node, _| cluster_state.is_member(*node));
        let now = ctx.now.time;
        let mut former = std::mem::take(&mut self.followers);
        for node in others {
            let progress = group.progress(node);
            let mut follower = former.remove(&node).unwrap_or(Follower {
                since: now,
                furthest: progress,
                last_following: now,
            });
            let furthest = Progress {
                matched: progress.matched.max(follower.furthest.matched),
                received: progress.received.max(follower.furthest.received),
            };
            // It has all entries that the leader had at the previous check, or is catching up.
            let follows = progress.matched >= self.last_index || furthest != follower.furthest;
            if cluster_state.is_restarting(node, time) || (group.has_answered(node) && follows) {
                follower.last_following = now;
            }
            follower.furthest = furthest;
            self.followers.insert(node, follower);
        }
        let has_new = self.followers.values().any(|one| one.since == now);
        if has_new || !former.is_empty() {
            self.changed = now;
        }
        self.last_index = group.last_index();
        for node in self.lagging(limit, ctx.now.time).difference(&before) {
            ctx.report(Report::NotFollowing { node: *node });
        }
    }

    /// Whether the voters and learners have not changed for at least `limit`.
    pub(crate) fn is_settled(&self, limit: Duration, now: Time) -> bool {
        now.since(self.changed) >= limit
    }

    /// The followers that have not followed the log for at least `limit`.
    fn lagging(&self, limit: Duration, now: Time) -> BTreeSet<NodeId> {
        self.followers
            .iter()
            .filter(|(_, follower)| now.since(follower.last_following) >= limit)
            .map(|(&node, _)| node)
            .collect()
    }

    /// The followers to replace because they do not follow. Never the only holder of the current CA
    /// key.
    pub(crate) fn to_replace(&self, group: &ControlGroup, ctx: &Context<'_>) -> BTreeSet<NodeId> {
        let mut lagging = self.lagging(ctx.settings.control.replace_after, ctx.now.time);
        lagging.retain(|node| {
            group
                .state()
                .is_some_and(|state| !state.cluster_state.is_last_ca_key_holder(*node))
        });
        lagging
    }

    /// Informs the other voters about nodes that do not follow the log.
    pub(crate) fn send_lagging(&self, group: &ControlGroup, ctx: &mut Context<'_>) {
        let lagging = self.lagging(ctx.settings.control.voter_degraded_after, ctx.now.time);
        if lagging.is_empty() {
            return;
        }
        let Some(state) = group.state() else {
            return;
        };
        for voter in state
            .cluster_state
            .voters()
            .filter(|voter| *voter != group.node() && !lagging.contains(voter))
        {
            let nodes = lagging.iter().copied().collect();
            ctx.transmit(
                voter,
                Channel::Ordered,
                MembershipMessage::NotFollowing { nodes },
            );
        }
    }

    /// Handles the leader's list of nodes that do not follow the log.
    pub(crate) fn handle_report(&mut self, nodes: Vec<NodeId>, now: Time) {
        self.reported = (nodes, now);
    }

    /// The current problems of the voters, as far as this node knows.
    pub(crate) fn problems(
        &self,
        group: &ControlGroup,
        now: Time,
        settings: &ControlSettings,
    ) -> Vec<VoterProblem> {
        let limit = settings.voter_degraded_after;
        let is_stuck = group
            .oldest_log_write()
            .is_some_and(|since| now.since(since) >= limit);
        let lagging = match group.is_leader() {
            true => self.lagging(limit, now).into_iter().collect(),
            false if now.since(self.reported.1) <= settings.leader_heartbeat_interval * 3 => {
                self.reported.0.clone()
            }
            false => Vec::new(),
        };
        let lagging = lagging
            .into_iter()
            .map(|node| VoterProblem::NotFollowing { node });
        is_stuck
            .then_some(VoterProblem::DiskHangs)
            .into_iter()
            .chain(lagging)
            .collect()
    }

    /// Records that a member is demoted because it does not follow.
    pub(crate) fn record_demotion(&mut self, node: NodeId, now: Time) {
        self.demoted_at.insert(node, now);
    }

    /// The members that were demoted because they did not follow, with the time.
    pub(crate) fn demoted_at(&self) -> &BTreeMap<NodeId, Time> {
        &self.demoted_at
    }

    pub(crate) fn reset(&mut self, now: Time) {
        *self = FollowerHealth {
            changed: now,
            reported: std::mem::take(&mut self.reported),
            ..FollowerHealth::default()
        };
    }
}

/// A problem of the voters. The cluster may still work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VoterProblem {
    /// A voter or learner does not respond to the leader's Raft messages, or does not catch up with
    /// the log. The leader replaces it if another member is available.
    NotFollowing {
        /// The voter or learner.
        node: NodeId,
    },
    /// A write of the Raft log has been pending for long on this node's disk.
    DiskHangs,
}

impl VoterProblem {
    /// What is wrong, and what to do. `voter` is the name of the voter.
    pub fn describe(self, voter: &str) -> String {
        match self {
            VoterProblem::NotFollowing { .. } => {
                format!(
                    "the voter {voter} does not answer, or is too slow; start it, or check its disk and network. If it is gone for good, let another host vote: \
                 run `hivemind member set NAME --voter`, set `voter = true` in its settings, and restart it"
                )
            }
            VoterProblem::DiskHangs => {
                "the disk does not complete a write of the Raft log; the node stops after 30 s"
                    .to_owned()
            }
        }
    }
}
