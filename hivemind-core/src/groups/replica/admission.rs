//! What the leader does with the batches of other nodes: it checks their commands, and tells how
//! far they are.

use std::cell::LazyCell;

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_membership::protocol::message::GroupOutcome;
use hivemind_raft::{NotApplied, RaftGroup, StateMachine as _};

use crate::groups::channel::{
    Batch, BatchInquiry, BatchOutcome, ChannelMessage as _, Form, Item, ItemWriter,
    MAX_REQUEST_TIME, Outcomes, Request, Response, Seen, Status,
};
use crate::groups::state::history::split_required_version;
use crate::groups::state::replicated_state::ReplicatedState;
use crate::groups::{Access, AccessRules, ReplicatedData};
use crate::ids::{GroupId, Index, NodeId, ProposalId};
use crate::wire::command::Proposal;

/// The leader is busy if the batches that wait for its log have this many bytes.
const MAX_HELD_BYTES: usize = 32 << 20;

/// What the check of a command depends on, besides the data.
#[derive(Default)]
pub(crate) struct Admission {
    pub(crate) rules: AccessRules,
    pub(crate) is_disk_full: bool,
    /// Whether a voter with more free space is about to lead. A command for which this node lacks
    /// the free space waits for that.
    pub(crate) awaits_successor: bool,
    /// See [`Versions::delays_commands`](super::versions::Versions::delays_commands).
    pub(crate) awaits_version: bool,
}

/// Why the commands of a batch were not checked.
enum Unchecked {
    NeedsData,
    Refused(NotApplied),
}

impl Admission {
    /// Appends a batch with the commands that pass. Returns it if the check needs the data, and
    /// `may_use_data` is not set.
    pub(crate) fn admit<D: ReplicatedData>(
        &self,
        group: &mut RaftGroup<ReplicatedState<D>>,
        proposal: Proposal<Batch>,
        may_use_data: bool,
        ctx: &mut Context<'_>,
    ) -> Option<Proposal<Batch>> {
        let admitted = match self.refusals(group, &proposal, may_use_data, ctx) {
            Ok(refusals) => without_refused(proposal.command, refusals),
            Err(Unchecked::NeedsData) => return Some(proposal),
            Err(Unchecked::Refused(reason)) => Err(reason.into()),
        };
        match admitted {
            // The sender decides how long it waits. Until then, the leader must recognize the
            // batch.
            Ok(batch) => group.append_with_next_write(
                Proposal {
                    command: batch.without_credentials(),
                    ..proposal
                },
                ctx.now.time + MAX_REQUEST_TIME,
            ),
            Err(outcome) => group.send_outcome(proposal.id, outcome, ctx),
        }
        None
    }

    /// The indices of the refused commands, with the reasons.
    fn refusals<D: ReplicatedData>(
        &self,
        group: &RaftGroup<ReplicatedState<D>>,
        proposal: &Proposal<Batch>,
        may_use_data: bool,
        ctx: &Context<'_>,
    ) -> Result<Vec<(usize, GroupOutcome)>, Unchecked> {
        // Its sender retries it, perhaps to the next leader.
        const LATER: Unchecked = Unchecked::Refused(NotApplied::NoLeader);
        let state = group.state().ok_or(LATER)?;
        if group.is_stalled() || self.awaits_version {
            return Err(LATER);
        }
        if group
            .held()
            .map(|batch| batch.commands.len())
            .sum::<usize>()
            > MAX_HELD_BYTES
        {
            return Err(Unchecked::Refused(NotApplied::Busy));
        }
        // The check runs the application's parser.
        if D::RUNS_PROGRAM && !may_use_data {
            return Err(Unchecked::NeedsData);
        }
        let may_be_in_log = LazyCell::new(|| may_repeat_entry(group, proposal));
        let coming_state = LazyCell::new(|| group.state_after_proposals(ctx.keys));
        let mut refusals = Vec::new();
        let mut known_access = None;
        for (index, item) in proposal.command.items().enumerate() {
            let Item::Body(mut command) = item else {
                continue;
            };
            let credential = proposal.command.credential(index);
            let access = match known_access {
                Some((known, access)) if known == credential => access,
                // A member that joined just now tries again.
                _ => self
                    .rules
                    .access(proposal.id.node, credential)
                    .ok_or(LATER)?
                    .with_keys(ctx.keys),
            };
            known_access = Some((credential, access));
            if D::RUNS_PROGRAM {
                let (required, body) = split_required_version(&command);
                if required > state.version() {
                    // The rise may be in the log already, and the sender may have seen it.
                    if required <= D::VERSION
                        && !(group.is_established() && group.has_applied_all())
                    {
                        return Err(LATER);
                    }
                    refusals.push((index, version_refusal(required, state.version())));
                    continue;
                }
                command = body;
            }
            let checked = match self.check(&state.data, &command, &access, ctx) {
                Err(GroupOutcome::Full { .. } | GroupOutcome::NoDiskSpace)
                    if self.awaits_successor =>
                {
                    return Err(LATER);
                }
                Err(GroupOutcome::Full { .. } | GroupOutcome::NoDiskSpace) if !may_use_data => {
                    return Err(Unchecked::NeedsData);
                }
                // The coming state of an application would cost a clone, and its check does not
                // depend on it.
                Err(refusal @ (GroupOutcome::Full { .. } | GroupOutcome::NoDiskSpace))
                    if D::RUNS_PROGRAM =>
                {
                    if *may_be_in_log {
                        return Err(Unchecked::Refused(NotApplied::Unknown));
                    }
                    Err(refusal)
                }
                // The command, or the whole batch, may repeat an entry that is not applied yet.
                Err(GroupOutcome::Full { .. } | GroupOutcome::NoDiskSpace) => {
                    let coming = coming_state.as_ref().ok_or(LATER)?;
                    if coming
                        .known_outcome(proposal.id, Some(&proposal.command))
                        .is_some()
                    {
                        return Err(Unchecked::Refused(NotApplied::Unknown));
                    }
                    self.check(&coming.data, &command, &access, ctx)
                }
                checked => checked,
            };
            refusals.extend(checked.err().map(|reason| (index, reason)));
        }
        Ok(refusals)
    }

    fn check<D: ReplicatedData>(
        &self,
        data: &D,
        command: &Bytes,
        access: &Access<'_>,
        ctx: &Context<'_>,
    ) -> Result<(), GroupOutcome> {
        data.check_shared(command, ctx.settings.regions.max_bytes, access)?;
        if self.is_disk_full && data.check_shared(command, 0, &Access::FULL).is_err() {
            Err(GroupOutcome::NoDiskSpace)
        } else {
            Ok(())
        }
    }
}

/// Whether an entry that is not applied has the number of this batch. Its sender may have had
/// another id then.
fn may_repeat_entry<D: ReplicatedData>(
    group: &RaftGroup<ReplicatedState<D>>,
    proposal: &Proposal<Batch>,
) -> bool {
    group
        .log_tail()
        .proposals()
        .iter()
        .any(|entry| entry.id.counter == proposal.id.counter)
}

fn version_refusal(required: u32, current: u32) -> GroupOutcome {
    let text = format!(
        "the command needs version {required} of the state machine, which has version {current}; first run the new program on all its voters"
    );
    GroupOutcome::Denied {
        result: text.into(),
    }
}

/// Replaces the refused commands by their reasons, so that a retry gets the same outcomes. If no
/// command remains, the log gets nothing.
fn without_refused(
    batch: Batch,
    mut refusals: Vec<(usize, GroupOutcome)>,
) -> Result<Batch, BatchOutcome> {
    if refusals.is_empty() {
        return Ok(batch);
    }
    if !matches!(batch.form, Form::Many(_)) {
        return Err(BatchOutcome::Whole(refusals.remove(0).1));
    }
    if refusals.len() == batch.len() {
        let mut results = ItemWriter::default();
        for (_, reason) in refusals {
            results.push(&Item::Refusal(reason));
        }
        return Err(BatchOutcome::Each(Outcomes {
            first: 0,
            position: Index(0),
            results: results.finish(),
        }));
    }
    let mut refusals = refusals.into_iter().peekable();
    Ok(batch.map_commands(|index, command| {
        match refusals.next_if(|(refused, _)| *refused == index) {
            Some((_, reason)) => Item::Refusal(reason),
            None => Item::Body(command),
        }
    }))
}

/// A status request about the batch `id`. It has come from its sender, or through the voter `from`.
pub(crate) struct StatusRequest {
    pub(crate) from: NodeId,
    pub(crate) id: ProposalId,
    pub(crate) content: BatchInquiry,
}

impl StatusRequest {
    /// Responds as the leader, or passes it on. Returns the status if this node has asked itself.
    pub(crate) fn answer<D: ReplicatedData>(
        &self,
        id: GroupId,
        group: &mut RaftGroup<ReplicatedState<D>>,
        ctx: &mut Context<'_>,
    ) -> Option<Status> {
        let BatchInquiry {
            number,
            sender,
            lane,
            outcomes_from,
        } = self.content;
        if !group.is_leader() {
            let leader = group
                .leader()
                .filter(|leader| self.from == self.id.node && self.from != *leader)?;
            // This node asks all other voters itself.
            if self.from != ctx.node {
                Request::AboutBatch(self.content).send(id, self.id, leader, ctx);
            }
            return None;
        }
        let state = group.state()?;
        // A stalled replica may not have applied the batch, although it is committed.
        if group.is_stalled() {
            return None;
        }
        let status = match (state.batches().find(sender, number), outcomes_from) {
            (Seen::Applied(outcomes), Some(index)) => {
                let mut outcomes = outcomes.clone();
                outcomes.skip_to(index);
                group.record_forwarder(self.id.node, self.from);
                group.send_outcome(self.id, BatchOutcome::Each(outcomes), ctx);
                return None;
            }
            (Seen::Applied(_), None) => Status::Applied,
            (Seen::Never, _) if group.is_pending(self.id) => Status::Working {
                idle: group.idle_time(ctx),
            },
            (Seen::Never | Seen::Closed, _) => Status::Missing,
        };
        if self.from == ctx.node {
            return Some(status);
        }
        Response::BatchStatus {
            number,
            status,
            lane,
        }
        .send(id, self.id, self.from, ctx);
        None
    }
}
