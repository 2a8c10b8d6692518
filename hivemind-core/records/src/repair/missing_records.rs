//! Fetches missing records from the other voters, and finds out if none has them.
//!
//! A replica cannot apply an entry that needs a record which it cannot read: its result could
//! differ from that of the others. It *stalls* until the record is back. If no voter has the
//! record, all would stall for ever, so the leader marks it as lost with a command in the log.
//!
//! | state of a record | meaning | next |
//! |---|---|---|
//! | missing | this node cannot read it; each [`Round`] asks all voters for it | whole, or nowhere |
//! | nowhere | a whole round has asked in vain | lost after a wait, or missing if a voter returns |
//! | lost | the leader has marked it, so reads fail alike on all voters | whole, or given up by an operator |
//!
//! This is safe for three reasons:
//!
//! - A revision names the same record on all voters, and a response only fills places that are
//!   missing.
//! - A voter that is behind may still have removed records. The indexes of this node must confirm
//!   its records.
//! - A voter that is ahead may have removed needed records. What it lacks counts only when this
//!   node has reached its position.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use super::pages::{FIRST_PAGE_BYTES, Trust, has_flush_backlog, take_page};
use super::round::{MissingRevisions, OpenRequest, RepairRequest, Round};
use crate::file_jobs::BlockReason;
use crate::handlers::repair_requests::{Answer, Answered, MAX_PAGE_BYTES, Question};
use crate::model::{RevisionSet, RevisionSetExt as _, StreamName};
use crate::region::state::RegionState;
use crate::request::{Operation, wire};
use crate::stream::Stream;
use crate::stream::map::StreamMap;

/// The time between two rounds.
const PAUSE: Duration = Duration::from_millis(250);
/// Pages grow while they arrive within this time.
const FAST_PAGE: Duration = Duration::from_millis(500);
/// Records count as lost if no voter has had them for this time.
const LOST_AFTER: Duration = Duration::from_secs(2);
/// The same, if some voters are silent.
const LOST_DESPITE_SILENCE_AFTER: Duration = Duration::from_secs(10);
/// The same, if a disk has only reported errors.
const LOST_DESPITE_ERRORS_AFTER: Duration = Duration::from_secs(30);
/// After this time, a record with an outdated end of its TTL is better than none.
const OUTDATED_END_AFTER: Duration = Duration::from_secs(15);

/// The maximum size of the command that marks records as lost: about 100,000 ranges. Voters could
/// not decode many more.
const MAX_LOSS_BYTES: usize = 200 << 10;

/// Where a replica stands.
#[derive(Clone, Copy, Debug)]
pub struct Situation {
    position: u64,
    is_stalled: bool,
    now: Time,
}

impl Situation {
    /// The replica has applied its log up to `position`. If it `is_stalled`, the next entry needs
    /// data that it cannot read.
    pub fn new(position: u64, is_stalled: bool, now: Time) -> Self {
        Situation {
            position,
            is_stalled,
            now,
        }
    }
}

/// What another voter has last said about itself.
#[derive(Clone, Copy)]
struct VoterCondition {
    position: u64,
    is_whole: bool,
}

/// The last damage that this node has found.
struct KnownDamage {
    /// What was missing at the start of the last round. Any other revision is new damage.
    missing: MissingRevisions,
    found: Situation,
}

/// Revisions without a record, according to other voters. That holds here too when this replica
/// reaches their position.
#[derive(Default)]
struct Absence {
    position: u64,
    revisions: RevisionSet,
}

/// The repair of one replica. It has no state that must survive a restart.
#[derive(Default)]
pub struct Repair {
    /// `None` while the replica is whole.
    known: Option<KnownDamage>,
    round: Option<Round>,
    round_ended_at: Option<Time>,
    /// What a whole round has asked for in vain.
    nowhere: Option<MissingRevisions>,
    /// Whether the last round has brought no record.
    is_exhausted: bool,
    /// The voters that have responded to their last request.
    conditions: BTreeMap<NodeId, VoterCondition>,
    /// All other voters, as of the last poll.
    silent: BTreeSet<NodeId>,
    absent_later: BTreeMap<StreamName, Absence>,
    page_bytes: u64,
    fetched_bytes: u64,
}

impl Repair {
    /// The next request, and its receiver. Call this at each tick, and after each response.
    /// `voters` are the other voters and learners.
    pub fn poll(
        &mut self,
        region: &mut RegionState,
        voters: &BTreeSet<NodeId>,
        situation: Situation,
    ) -> Option<(NodeId, Question)> {
        let streams = region.data.streams.uncounted_mut();
        if let Some(jobs) = &mut region.jobs {
            jobs.is_fault_lasting = self.has_waited(LOST_DESPITE_ERRORS_AFTER, situation.now);
        }
        if !situation.is_stalled && !streams.is_damaged() {
            *self = Repair::default();
            return None;
        }

        self.rule_out_absent(streams, situation.position);
        let missing = MissingRevisions::of(streams);
        self.conditions.retain(|voter, _| voters.contains(voter));
        self.silent = voters
            .iter()
            .filter(|voter| !self.conditions.contains_key(voter))
            .copied()
            .collect();
        if let Some(jobs) = &mut region.jobs {
            let is_all_nowhere = self
                .nowhere
                .as_ref()
                .is_some_and(|nowhere| missing.is_subset(nowhere));
            jobs.is_loss_confirmed = self.silent.is_empty() && is_all_nowhere;
        }

        if self.round.is_none() {
            self.begin_round(&missing, voters, situation);
        }
        // The disk sets the pace.
        let must_wait = !missing.is_empty() && has_flush_backlog(streams, region.jobs.as_deref());
        let question = if must_wait {
            None
        } else {
            self.next_request(missing, situation.now)
        };
        self.debug_assert_invariants(voters, situation);
        question
    }

    /// Asserts what holds after each poll of a damaged replica, whatever the responses of the other
    /// voters were.
    fn debug_assert_invariants(&self, voters: &BTreeSet<NodeId>, situation: Situation) {
        debug_assert!(
            voters
                .iter()
                .all(|voter| self.conditions.contains_key(voter) != self.silent.contains(voter)),
            "each voter has either answered or is silent"
        );
        debug_assert!(
            self.round.as_ref().is_none_or(|round| self
                .known
                .as_ref()
                .is_some_and(|known| known.missing == round.missing)),
            "a round asks for the damage by whose position its answers are judged"
        );
        debug_assert!(
            self.round_ended_at.is_some() || (self.nowhere.is_none() && !self.is_exhausted),
            "only a whole round shows that no voter has a record"
        );
        debug_assert!(
            self.absent_later
                .values()
                .all(|absence| absence.position > situation.position),
            "only the answers of voters that are ahead wait"
        );
    }

    /// Whether the last damage was found at least this long ago.
    fn has_waited(&self, wait: Duration, now: Time) -> bool {
        self.known
            .as_ref()
            .is_some_and(|known| now.since(known.found.now) >= wait)
    }

    /// Stops looking for the revisions that had no record at a position that this replica has
    /// reached.
    fn rule_out_absent(&mut self, streams: &mut StreamMap, position: u64) {
        for (name, absence) in self
            .absent_later
            .extract_if(.., |_, absence| absence.position <= position)
        {
            if let Some(stream) = streams.get_mut(&name) {
                stream.records.missing.rule_out(&absence.revisions);
            }
        }
    }

    /// Begins a round at once for new damage, and after a pause for known damage.
    fn begin_round(
        &mut self,
        missing: &MissingRevisions,
        voters: &BTreeSet<NodeId>,
        situation: Situation,
    ) {
        let was_whole = self.known.is_none();
        match &mut self.known {
            Some(known) if missing.is_subset(&known.missing) => {
                if self
                    .round_ended_at
                    .is_some_and(|ended_at| situation.now.since(ended_at) < PAUSE)
                {
                    return;
                }
                // A record that is back may change, so it is new damage if it goes missing again.
                known.missing.clone_from(missing);
            }
            _ => {
                self.known = Some(KnownDamage {
                    missing: missing.clone(),
                    found: situation,
                });
                self.is_exhausted = false;
            }
        }
        // Each silent voter may cost a timeout.
        let silent_last = voters.difference(&self.silent).chain(&self.silent).copied();
        self.round = Some(Round::new(missing.clone(), silent_last, was_whole));
    }

    fn next_request(&mut self, missing: MissingRevisions, now: Time) -> Option<(NodeId, Question)> {
        let round = self.round.as_mut()?;
        if let Some(voter) = round.skip_silent_voter(now) {
            self.conditions.remove(&voter);
            self.silent.insert(voter);
            self.page_bytes = FIRST_PAGE_BYTES;
        }
        if round.open.is_some() {
            return None;
        }
        let question =
            round.open_next_request(&missing, self.page_bytes.max(FIRST_PAGE_BYTES), now);
        if question.is_none() {
            self.end_round(missing, now);
        }
        question
    }

    fn end_round(&mut self, missing: MissingRevisions, now: Time) {
        let round = self.round.take().expect("a round is running");
        self.round_ended_at = Some(now);
        self.is_exhausted = !missing.is_empty() && round.missing == missing;
        let has_asked_for_all = missing.is_subset(&round.missing);
        let are_answers_final = !round.is_uncertain && self.absent_later.is_empty();
        self.nowhere = (has_asked_for_all && are_answers_final).then_some(missing);
    }

    /// Takes the response to the last request. Its sender had applied the log up to `position`.
    pub fn take(&mut self, region: &mut RegionState, answer: Answer, position: u64, now: Time) {
        let trust = self.trust_in(position, now);
        let Some(round) = &mut self.round else { return };
        let Some(OpenRequest {
            voter,
            request,
            sent_at,
        }) = round.open.take()
        else {
            return;
        };
        self.fetched_bytes += answer.record_bytes();
        match (request, answer.0) {
            (RepairRequest::Condition, answer) => {
                let is_whole = answer == Answered::Condition { is_whole: true };
                let former = self
                    .conditions
                    .insert(voter, VoterCondition { position, is_whole });
                // A voter that has returned may have the records.
                if former.is_none() {
                    self.nowhere = None;
                }
            }
            (RepairRequest::Records { stream: name, from }, Answered::Records(page)) => {
                round.continue_after(voter, name.clone(), page.through.max(from));
                if now.since(sent_at) < FAST_PAGE {
                    self.page_bytes = (2 * self.page_bytes).clamp(FIRST_PAGE_BYTES, MAX_PAGE_BYTES);
                }

                let Some(stream) = region.data.streams.uncounted_mut().get_mut(&name) else {
                    return;
                };
                let taken = take_page(stream, page, trust);
                round.is_uncertain |= taken.is_uncertain;
                self.note_absent(name, &taken.absent, position);
                if let Some(jobs) = &mut region.jobs {
                    jobs.is_outdated |= taken.has_restored;
                }
            }
            // The voter does not have the stream.
            (RepairRequest::Records { .. }, _) => {}
        }
    }

    fn trust_in(&self, position: u64, now: Time) -> Trust {
        if self
            .known
            .as_ref()
            .is_some_and(|known| position >= known.found.position)
        {
            Trust::All
        } else if self.has_waited(OUTDATED_END_AFTER, now) {
            Trust::Indexed
        } else {
            Trust::IndexedAndFinal
        }
    }

    fn note_absent(&mut self, stream: StreamName, revisions: &RevisionSet, position: u64) {
        if revisions.is_empty() {
            return;
        }
        let absence = self.absent_later.entry(stream).or_default();
        // The position must not run away from a replica that follows at a distance.
        if !revisions.is_subset(&absence.revisions) {
            absence.position = absence.position.max(position);
            absence.revisions.add(revisions);
        }
    }

    /// The size of the records that have arrived since the replica was whole, in bytes.
    pub fn fetched_bytes(&self) -> u64 {
        self.fetched_bytes
    }

    /// The voters that do not respond, after a round has brought nothing.
    pub fn silent(&self) -> impl Iterator<Item = NodeId> {
        self.is_exhausted
            .then_some(&self.silent)
            .into_iter()
            .flatten()
            .copied()
    }

    /// The voters that can go on where this replica cannot. One of them should lead.
    pub fn voters_ahead(
        &self,
        region: &RegionState,
        situation: Situation,
    ) -> impl Iterator<Item = NodeId> {
        let is_beyond_repair = !self.conditions.is_empty() && is_beyond_repair(region);
        let is_ahead = move |voter: &VoterCondition| {
            (situation.is_stalled && voter.position > situation.position)
                || (is_beyond_repair && voter.is_whole)
        };
        self.conditions
            .iter()
            .filter(move |(_, condition)| is_ahead(condition))
            .map(|(voter, _)| *voter)
    }

    /// Whether this replica must skip to the state of the leader. The others may have removed the
    /// very record that it needs.
    pub fn needs_state_of(
        &self,
        leader: NodeId,
        region: &RegionState,
        situation: Situation,
    ) -> bool {
        // A later entry may delete what this node cannot store.
        let is_full = region
            .jobs
            .as_ref()
            .is_some_and(|jobs| jobs.check_memory().is_err());
        self.voters_ahead(region, situation)
            .any(|voter| voter == leader)
            && (self.is_exhausted || is_full || is_beyond_repair(region))
    }

    /// The command that the leader must propose, because records are on no voter, or are back.
    ///
    /// If the leader is stalled, all voters must apply the command before the entry that needs the
    /// records. So none may have passed that.
    pub fn loss_command(&self, region: &RegionState, situation: Situation) -> Option<Vec<u8>> {
        let may_be_passed = !self.silent.is_empty()
            || self
                .conditions
                .values()
                .any(|voter| voter.position > situation.position);
        if situation.is_stalled && (may_be_passed || !self.is_only_loss_left(region)) {
            return None;
        }

        let mut changes = Vec::new();
        for (name, stream) in region.data.streams.iter() {
            let missing = &stream.records.missing.revisions;
            let marked = &stream.records.lost;
            // A record that has come back is no longer lost.
            let mut lost = if situation.is_stalled {
                marked.clone()
            } else {
                marked.intersection(missing)
            };
            if self.is_on_no_voter(name, missing, situation.now) && !awaits_disk(region, stream) {
                lost.add(missing);
            }
            if lost != *marked && !stream.has_suspect_records() {
                debug_assert!(
                    lost.without(marked).is_subset(missing),
                    "only a missing record becomes lost"
                );
                debug_assert!(
                    !situation.is_stalled || marked.is_subset(&lost),
                    "a command that passes a stalled one only adds marks"
                );
                changes.push((name.clone(), lost));
            }
        }
        if changes.is_empty() {
            return None;
        }
        let command = wire::encode_operation(&Operation::MarkLost { streams: changes });
        (command.len() <= MAX_LOSS_BYTES).then_some(command)
    }

    /// Whether the rounds have asked for exactly these revisions in vain, and for long enough.
    fn is_on_no_voter(&self, stream: &StreamName, missing: &RevisionSet, now: Time) -> bool {
        let Some(nowhere) = &self.nowhere else {
            return false;
        };
        let wait = if self.silent.is_empty() {
            LOST_AFTER
        } else {
            LOST_DESPITE_SILENCE_AFTER
        };
        nowhere.get(stream) == Some(missing) && self.has_waited(wait, now)
    }

    /// Whether a stall can have no other cause than records that are on no voter. Otherwise,
    /// another voter may still pass the entry.
    fn is_only_loss_left(&self, region: &RegionState) -> bool {
        let is_in_repair = |stream: &Stream| {
            stream.has_suspect_records()
                || awaits_disk(region, stream)
                || (stream.is_damaged() && stream.records.missing.count == 0)
        };
        self.is_exhausted
            && self.nowhere == Some(MissingRevisions::of(&region.data.streams))
            && !region.data.streams.values().any(is_in_repair)
    }
}

/// Whether only the whole state of another voter can help: an index is damaged that does not follow
/// from the records.
fn is_beyond_repair(region: &RegionState) -> bool {
    let is_underivable = |name| {
        region.jobs.as_ref().is_some_and(|jobs| {
            jobs.local_repair.block_reason(name) == Some(&BlockReason::NotDerivable)
        })
    };
    region
        .data
        .streams
        .iter()
        .any(|(name, stream)| stream.records.missing.count == 0 && is_underivable(name))
}

fn awaits_disk(region: &RegionState, stream: &Stream) -> bool {
    region
        .jobs
        .as_ref()
        .is_some_and(|jobs| jobs.awaits_disk(stream))
}
