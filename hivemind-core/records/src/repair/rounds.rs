//! Asks the other voters for missing records, one voter after the other, until all records are back.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use super::pages::{FIRST_PAGE_BYTES, has_flush_backlog, wanted_records};
use crate::file_jobs::Obstacle;
use crate::handlers::voters::{Answer, Answered, Asked, MAX_PAGE_BYTES, Question};
use crate::model::{Revision, RevisionSet, StreamName};
use crate::region::state::RegionState;
use crate::request::later::{self, LaterCommand};
use crate::stream::{RecordPage, Stream};

/// The time between two rounds.
const PAUSE: Duration = Duration::from_millis(250);
/// A voter that does not say how it is within this time is silent.
const CONDITION_TIMEOUT: Duration = Duration::from_secs(2);
/// A page may have a large record, and cross a slow link.
const PAGE_TIMEOUT: Duration = Duration::from_secs(15);
/// Pages grow while they arrive within this time.
const FAST_PAGE: Duration = Duration::from_millis(500);
/// Records count as lost if no voter has had them for this time.
const LOST_AFTER: Duration = Duration::from_secs(2);
/// The same, if some voters are silent.
const LOST_DESPITE_SILENCE_AFTER: Duration = Duration::from_secs(10);
/// The same, if a disk has only reported errors.
const LOST_DESPITE_ERRORS_AFTER: Duration = Duration::from_secs(30);
/// After this time, a record with an outdated end of its lifetime is better than none.
const OUTDATED_END_AFTER: Duration = Duration::from_secs(15);

/// The maximum size of the command that marks records as lost: about 100,000 ranges. Voters could not decode many more.
const MAX_LOSS_BYTES: usize = 200 << 10;

type MissingRevisions = BTreeMap<StreamName, RevisionSet>;

fn covers(all: &MissingRevisions, some: &MissingRevisions) -> bool {
    some.iter().all(|(name, some)| all.get(name).is_some_and(|all| some.is_subset(all)))
}

/// Where a replica stands.
#[derive(Clone, Copy, Debug)]
pub struct Situation {
    position: u64,
    is_stalled: bool,
    now: Time,
}

impl Situation {
    /// The replica has applied its log up to `position`. If it `is_stalled`, the next entry needs data that it cannot read.
    pub fn new(position: u64, is_stalled: bool, now: Time) -> Self {
        Situation { position, is_stalled, now }
    }
}

/// One pass over all other voters.
struct Round {
    /// What was missing at its start.
    missing: MissingRevisions,
    /// The remaining questions: for the condition of a voter, or for its records of a stream from a revision on.
    questions: VecDeque<(NodeId, Option<(StreamName, Revision)>)>,
    /// When the first of them was sent.
    asked_at: Option<Time>,
    is_damage_new: bool,
    is_uncertain: bool,
}

#[derive(Clone, Copy)]
struct Condition {
    position: u64,
    is_whole: bool,
}

/// The repair of one replica. It has no state that must survive a restart.
#[derive(Default)]
pub struct Repair {
    /// What was missing when the last damage was found, and the situation then. `None` while the copy is whole.
    known: Option<(MissingRevisions, Situation)>,
    round: Option<Round>,
    round_ended_at: Option<Time>,
    /// What a whole round has asked for in vain.
    nowhere: Option<MissingRevisions>,
    /// Whether the last round has brought no record.
    is_exhausted: bool,
    /// The voters that have answered their last question.
    conditions: BTreeMap<NodeId, Condition>,
    silent: BTreeSet<NodeId>,
    /// Revisions without a record, according to a voter that is ahead. That holds here too when this replica reaches its position.
    absent_later: BTreeMap<StreamName, (u64, RevisionSet)>,
    page_bytes: u64,
    fetched_bytes: u64,
}

impl Repair {
    /// The next question, and its receiver. Call this at each tick, and after each answer. `voters` are the other voters and learners.
    pub fn poll(&mut self, region: &mut RegionState, voters: &BTreeSet<NodeId>, situation: Situation) -> Option<(NodeId, Question)> {
        if let Some(jobs) = &mut region.jobs {
            jobs.is_fault_lasting = self.has_waited(LOST_DESPITE_ERRORS_AFTER, situation.now);
        }
        if !situation.is_stalled && !region.is_damaged() {
            *self = Repair::default();
            return None;
        }
        for (name, (_, absent)) in self.absent_later.extract_if(.., |_, (position, _)| *position <= situation.position) {
            if let Some(stream) = region.data.streams.uncounted_mut().get_mut(&name) {
                stream.records.missing.rule_out(&absent);
            }
        }
        let missing = missing_revisions(region);
        self.conditions.retain(|voter, _| voters.contains(voter));
        self.silent = voters.iter().filter(|voter| !self.conditions.contains_key(voter)).copied().collect();
        if let Some(jobs) = &mut region.jobs {
            jobs.is_loss_confirmed = self.silent.is_empty() && self.nowhere.as_ref().is_some_and(|nowhere| covers(nowhere, &missing));
        }
        if self.round.is_none() {
            self.begin_round(&missing, voters, situation);
        }
        // The disk sets the pace.
        if !missing.is_empty() && has_flush_backlog(&region.data.streams, region.jobs.as_deref()) {
            return None;
        }
        self.next_question(missing, situation.now)
    }

    /// Whether the last damage was found at least this long ago.
    fn has_waited(&self, wait: Duration, now: Time) -> bool {
        self.known.as_ref().is_some_and(|(_, found)| now.since(found.now) >= wait)
    }

    fn begin_round(&mut self, missing: &MissingRevisions, voters: &BTreeSet<NodeId>, situation: Situation) {
        let is_damage_new = self.known.is_none();
        if !self.known.as_ref().is_some_and(|(known, _)| covers(known, missing)) {
            self.known = Some((missing.clone(), situation));
            self.is_exhausted = false;
        } else if self.round_ended_at.is_some_and(|ended_at| situation.now.since(ended_at) < PAUSE) {
            return;
        }
        // A record that is back may change, so it is new damage if it goes missing again.
        if let Some((known, _)) = &mut self.known {
            known.clone_from(missing);
        }
        let mut questions = VecDeque::new();
        for voter in voters.difference(&self.silent).chain(&self.silent) {
            questions.push_back((*voter, None));
            questions.extend(missing.keys().map(|name| (*voter, Some((name.clone(), Revision(0))))));
        }
        self.round = Some(Round { missing: missing.clone(), questions, asked_at: None, is_damage_new, is_uncertain: false });
    }

    fn next_question(&mut self, missing: MissingRevisions, now: Time) -> Option<(NodeId, Question)> {
        let round = self.round.as_mut()?;
        while let Some((voter, records)) = round.questions.front().cloned() {
            if let Some(asked_at) = round.asked_at {
                if now.since(asked_at) < if records.is_some() { PAGE_TIMEOUT } else { CONDITION_TIMEOUT } {
                    return None;
                }
                round.asked_at = None;
                round.questions.retain(|(other, _)| *other != voter);
                self.conditions.remove(&voter);
                self.silent.insert(voter);
                self.page_bytes = FIRST_PAGE_BYTES;
                continue;
            }
            let asked = match records {
                None => Asked::Condition { is_damage_new: round.is_damage_new },
                Some((stream, first)) => {
                    // Later damage waits for the next round, because answers are judged by the position at which this one began.
                    let at_start = round.missing[&stream].within(first..=Revision::MAX);
                    let wanted = missing.get(&stream).map(|still| still.without(&still.without(&at_start))).unwrap_or_default();
                    if wanted.is_empty() {
                        round.questions.pop_front();
                        continue;
                    }
                    Asked::Page { stream, content: wanted_records(&wanted), max_bytes: self.page_bytes.max(FIRST_PAGE_BYTES) }
                }
            };
            round.asked_at = Some(now);
            return Some((voter, Question(asked)));
        }
        self.is_exhausted = !missing.is_empty() && round.missing == missing;
        self.nowhere = (covers(&round.missing, &missing) && !round.is_uncertain && self.absent_later.is_empty()).then_some(missing);
        self.round = None;
        self.round_ended_at = Some(now);
        None
    }

    /// Takes the answer to the last question. Its sender had applied the log up to `position`.
    pub fn take(&mut self, region: &mut RegionState, answer: Answer, position: u64, now: Time) {
        let takes_outdated = self.has_waited(OUTDATED_END_AFTER, now);
        let Some(round) = &mut self.round else { return };
        let Some(asked_at) = round.asked_at.take() else { return };
        let Some((voter, records)) = round.questions.pop_front() else { return };
        self.fetched_bytes += answer.record_bytes();
        match (records, answer.0) {
            (None, answer) => {
                let is_whole = answer == Answered::Condition { is_whole: true };
                // A voter that has returned may have the records.
                if self.conditions.insert(voter, Condition { position, is_whole }).is_none() {
                    self.nowhere = None;
                }
            }
            (Some((name, first)), Answered::Records(page)) => {
                round.questions.push_front((voter, Some((name.clone(), page.through.max(first).next()))));
                if now.since(asked_at) < FAST_PAGE {
                    self.page_bytes = (2 * self.page_bytes).clamp(FIRST_PAGE_BYTES, MAX_PAGE_BYTES);
                }
                let Some(stream) = region.data.streams.uncounted_mut().get_mut(&name) else { return };
                let is_current = self.known.as_ref().is_some_and(|(_, found)| position >= found.position);
                let before = stream.records.missing.count;
                let (absent, is_uncertain) = take_page(stream, page, is_current, takes_outdated);
                round.is_uncertain |= is_uncertain;
                if !absent.is_empty() {
                    let (known_at, all) = self.absent_later.entry(name).or_default();
                    // The position must not run away from a replica that follows at a distance.
                    if !absent.is_subset(all) {
                        *known_at = position.max(*known_at);
                        all.add(&absent);
                    }
                }
                if let Some(jobs) = &mut region.jobs {
                    jobs.is_outdated |= stream.records.missing.count < before;
                }
            }
            (Some(_), _) => {}
        }
    }

    /// The size of the records that have arrived since the copy was whole, in bytes.
    pub fn fetched_bytes(&self) -> u64 {
        self.fetched_bytes
    }

    /// The voters that do not answer, after a round has brought nothing.
    pub fn silent(&self) -> impl Iterator<Item = NodeId> {
        self.silent.iter().copied().filter(|_| self.is_exhausted)
    }

    /// The voters that can go on where this replica cannot. One of them should lead.
    pub fn voters_ahead(&self, region: &RegionState, situation: Situation) -> impl Iterator<Item = NodeId> {
        let is_beyond_repair = !self.conditions.is_empty() && is_beyond_repair(region);
        let is_ahead =
            move |voter: &Condition| (situation.is_stalled && voter.position > situation.position) || (is_beyond_repair && voter.is_whole);
        self.conditions.iter().filter(move |(_, condition)| is_ahead(condition)).map(|(voter, _)| *voter)
    }

    /// Whether this replica must skip to the state of the leader. The others may have removed the very record that it needs.
    pub fn needs_state_of(&self, leader: NodeId, region: &RegionState, situation: Situation) -> bool {
        self.voters_ahead(region, situation).any(|voter| voter == leader) && (self.is_exhausted || is_beyond_repair(region))
    }

    /// The command that the leader must propose, because records are on no voter, or are back.
    ///
    /// If the leader is stalled, all voters must apply the command before the entry that needs the records. So none may have passed that.
    pub fn loss_command(&self, region: &RegionState, situation: Situation) -> Option<Vec<u8>> {
        let wait = if self.silent.is_empty() { LOST_AFTER } else { LOST_DESPITE_SILENCE_AFTER };
        let has_waited = self.has_waited(wait, situation.now);
        let may_be_passed = !self.silent.is_empty() || self.conditions.values().any(|voter| voter.position > situation.position);
        if situation.is_stalled && (may_be_passed || !self.is_only_loss_left(region)) {
            return None;
        }
        let mut changes = Vec::new();
        for (name, stream) in region.data.streams.iter() {
            let missing = &stream.records.missing.revisions;
            let mut lost = stream.records.lost.clone();
            if !situation.is_stalled {
                lost = lost.without(&lost.without(missing));
            }
            if has_waited && !awaits_disk(region, stream) && self.nowhere.as_ref().and_then(|nowhere| nowhere.get(name)) == Some(missing) {
                lost.add(missing);
            }
            if lost != stream.records.lost && !stream.has_suspect_records() {
                changes.push((name.clone(), lost));
            }
        }
        (!changes.is_empty()).then(|| later::encode(&LaterCommand::MarkLost(changes))).filter(|command| command.len() <= MAX_LOSS_BYTES)
    }

    /// Whether a stall can have no other cause than records that are on no voter. Otherwise, another voter may still pass the entry.
    fn is_only_loss_left(&self, region: &RegionState) -> bool {
        let is_in_repair = |stream: &Stream| {
            stream.has_suspect_records() || awaits_disk(region, stream) || (stream.is_damaged() && stream.records.missing.count == 0)
        };
        self.is_exhausted && self.nowhere == Some(missing_revisions(region)) && !region.data.streams.values().any(is_in_repair)
    }
}

/// Returns the revisions that have no record on the sender, and whether the page leaves something open.
///
/// A sender that is behind may have records that this replica has removed. One that `is_current` has passed the position at which the
/// damage was found, and no missing record was removed since.
fn take_page(stream: &mut Stream, page: RecordPage, is_current: bool, takes_outdated: bool) -> (RevisionSet, bool) {
    let mut offered = RevisionSet::default();
    let mut wanted = Vec::new();
    for (record, attributes) in page.records {
        let is_kept = if is_current { Ok(true) } else { stream.has_kept(&record) };
        if is_kept != Ok(false) {
            offered.insert(record.revision..=record.revision);
        }
        // A record gets the last end of its lifetime when it is replaced, which the sender may not have seen.
        let may_be_outdated =
            !is_current && record.expires.is_some() && stream.newest_revision(&record.subject) != Ok(Some(record.revision));
        if is_kept == Ok(true) && (takes_outdated || !may_be_outdated) {
            wanted.push((record, attributes));
        }
    }
    stream.refill(wanted);
    let is_open = offered.ranges().any(|range| stream.records.missing.revisions.overlaps(range));
    (page.covered.without(&offered), page.is_uncertain || is_open)
}

fn missing_revisions(region: &RegionState) -> MissingRevisions {
    let damaged = region.data.streams.iter().filter(|(_, stream)| !stream.records.missing.revisions.is_empty());
    damaged.map(|(name, stream)| (name.clone(), stream.records.missing.revisions.clone())).collect()
}

/// Whether only the whole state of another voter can help: an index is damaged that does not follow from the records.
fn is_beyond_repair(region: &RegionState) -> bool {
    let is_underivable = |name| region.jobs.as_ref().is_some_and(|jobs| jobs.mender.obstacle(name) == Some(&Obstacle::NotDerivable));
    region.data.streams.iter().any(|(name, stream)| stream.records.missing.count == 0 && is_underivable(name))
}

fn awaits_disk(region: &RegionState, stream: &Stream) -> bool {
    region.jobs.as_ref().is_some_and(|jobs| jobs.awaits_disk(stream))
}
