//! What a replica does before its node stops.
//!
//! An application stores its state: the next binary may have other rules, so it must find no
//! command to replay. A region of records only flushes the entries that its leader has deferred.

use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_raft::{Flush, RaftGroup, StateMachine as _};

use super::ReplicaInput;
use super::leader_moves;
use crate::groups::ReplicatedData;
use crate::groups::state::replicated_state::ReplicatedState;
use crate::injected_bug::InjectedBug;
use crate::time::Time;

/// The longest wait for other voters. They may be stopping too.
const MAX_SETTLING_TIME: Duration = Duration::from_millis(500);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum OrderlyStop {
    #[default]
    Running,
    /// The replica hands its leadership over, and waits to apply its log up to `through`. The
    /// leader may have acknowledged all of that.
    Settling {
        through: u64,
        until: Time,
    },
    /// It takes no further entries, applies the committed ones, and writes a snapshot.
    Saving,
    Ready,
    /// A region of records has only this step and the next one. It keeps working in both.
    Flushing {
        flush: Flush,
        until: Time,
    },
    Flushed,
}

impl OrderlyStop {
    /// A second call does nothing.
    pub(super) fn begin<D: ReplicatedData>(
        &mut self,
        group: &mut RaftGroup<ReplicatedState<D>>,
        ctx: &mut Context<'_>,
    ) {
        if *self != OrderlyStop::Running {
            return;
        }
        let until = ctx.now.time + MAX_SETTLING_TIME;
        if !D::RUNS_PROGRAM {
            *self = OrderlyStop::Flushing {
                flush: group.begin_flush(ctx),
                until,
            };
            return;
        }
        *self = OrderlyStop::Settling {
            through: group.last_index(),
            until,
        };
        // Only the first voter that can take over gets the leadership.
        for voter in group
            .state()
            .map(|state| state.configuration().incoming)
            .unwrap_or_default()
        {
            leader_moves::transfer(group, voter, ctx);
        }
    }

    /// Call this after each input.
    pub(super) fn advance<D: ReplicatedData>(
        &mut self,
        group: &mut RaftGroup<ReplicatedState<D>>,
        ctx: &Context<'_>,
    ) {
        if let OrderlyStop::Settling { through, until } = *self
            && (ctx.now.time >= until
                || (group.applied_index() >= through && !group.is_transferring_leadership()))
        {
            *self = OrderlyStop::Saving;
        }
        if *self != OrderlyStop::Saving {
            return;
        }
        // If a replay has changed results, the former binary can still get them back from the log.
        let is_worth_saving = group
            .state()
            .is_some_and(|state| !state.contradicts(group.node()));
        let can_save = !group.is_stalled()
            && group.snapshots().snapshot_failure().is_none()
            && !ctx.settings.has_bug(InjectedBug::StopLeavesLog);
        if !is_worth_saving || !can_save || group.has_nothing_to_replay() {
            *self = OrderlyStop::Ready;
        } else if group.has_applied_all() {
            group.snapshots_mut().request_snapshot();
        }
    }

    /// Call this when the group has processed an input.
    pub(super) fn notice_flush<D: ReplicatedData>(
        &mut self,
        group: &RaftGroup<ReplicatedState<D>>,
        ctx: &Context<'_>,
    ) {
        if let OrderlyStop::Flushing { flush, until } = *self
            && (ctx.now.time >= until || group.is_flushed(flush, ctx))
        {
            *self = OrderlyStop::Flushed;
        }
    }

    pub(super) fn is_complete(self) -> bool {
        matches!(self, OrderlyStop::Ready | OrderlyStop::Flushed)
    }

    /// Whether other voters must respond to the requests.
    pub(super) fn is_closed(self) -> bool {
        matches!(self, OrderlyStop::Saving | OrderlyStop::Ready)
    }

    /// Whether the replica must treat an input as if the node had stopped. Under load, the log
    /// would otherwise outrun each snapshot.
    pub(super) fn ignores(self, input: &ReplicaInput) -> bool {
        match self {
            OrderlyStop::Running
            | OrderlyStop::Settling { .. }
            | OrderlyStop::Flushing { .. }
            | OrderlyStop::Flushed => false,
            OrderlyStop::Saving => matches!(
                input,
                ReplicaInput::Message { .. }
                    | ReplicaInput::Peer { .. }
                    | ReplicaInput::Comparison { .. }
                    | ReplicaInput::Propose(_)
                    | ReplicaInput::Query { .. }
            ),
            OrderlyStop::Ready => true,
        }
    }
}
