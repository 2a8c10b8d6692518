//! The scenario `differing-copies`: the copies of the region come to differ, although all checksums are right.
//!
//! The voters must find that in time, and blame no right copy (S18). Then all copies must get the content of the majority, or that which
//! an operator has chosen. Keys and locks go on meanwhile (L7).

use std::time::Duration;

use memchr::memmem;

use super::ScenarioRun;
use super::sick_disks::FILL_TIME;
use crate::checkers::{Invariant, Violation, content_of, group_by_content};
use crate::incidents::Incident;
use crate::ledger::{Ledger, MarkedPart};
use crate::network::Slot;
use crate::text_change::TextChange;
use crate::world::World;

/// The voters report a difference within this time after the command that caused it, or after the request to compare.
const REPORT_LIMIT: Duration = Duration::from_secs(10);
/// All copies are equal within this time after the report.
const MENDING_LIMIT: Duration = Duration::from_secs(90);
/// A command reaches all voters within this time.
const DELIVERY_TIME: Duration = Duration::from_millis(600);
const CHECK_INTERVAL: Duration = Duration::from_millis(170);

#[derive(Clone, Copy)]
enum Cause {
    /// A command has another effect on a minority of followers.
    EffectOnFollowers,
    /// It has another effect on the leader.
    EffectOnLeader,
    /// It has another effect on each voter, so no majority agrees.
    EffectOnAll,
    /// A voter has stored something wrongly.
    StoredContent,
    /// A majority goes back to an older state, and writes other records. Then the minority returns.
    OtherHistory,
}

/// The rounds take these in turn, and the seed chooses the first.
const CAUSES: [Cause; 5] = [Cause::EffectOnFollowers, Cause::StoredContent, Cause::EffectOnLeader, Cause::EffectOnAll, Cause::OtherHistory];

impl ScenarioRun<'_> {
    pub(super) fn run_differing_copies(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        let voters = self.voters();
        self.ledger = Some(Ledger::new(self.rng.fork()));
        self.run_for(FILL_TIME)?;
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, 1) {
            // A difference must also be found if no command follows.
            let is_busy = self.rng.below(3) > 0;
            self.set_busy(is_busy);
            self.cause_and_mend_difference(&voters, self.in_turn(&CAUSES, rounds))?;
            self.world.expect_changed_copies(&[]);
            rounds += 1;
        }
        self.stop_region_clients();
        Ok(())
    }

    fn set_busy(&mut self, is_busy: bool) {
        self.ledger.as_mut().expect("the scenario has begun").is_busy = is_busy;
        self.sick_voters = None;
        if is_busy {
            self.expect_keys_and_locks();
        }
    }

    fn cause_and_mend_difference(&mut self, voters: &[Slot], cause: Cause) -> Result<(), Violation> {
        let Some(leader) = self.world.region_leader() else { return self.run_for(DELIVERY_TIME) };
        let mut followers = self.rng.sample(voters, voters.len());
        followers.retain(|slot| *slot != leader);
        let wrong_text = match cause {
            Cause::EffectOnFollowers => {
                followers.truncate(voters.len() / 2);
                self.world.expect_changed_copies(&followers);
                let mark = self.change_effect(voters, &followers, b"bb")?;
                with_letter(&mark, 'b')
            }
            Cause::EffectOnLeader => {
                self.world.expect_changed_copies(&[leader]);
                self.change_effect(voters, &followers, b"bbbb")?
            }
            Cause::EffectOnAll => {
                self.world.expect_changed_copies(voters);
                self.change_effect(voters, &followers, b"bcde")?
            }
            Cause::StoredContent => self.change_stored_content(voters)?,
            Cause::OtherHistory => self.fork_history(voters)?,
        };
        self.wait_for_mending(voters)?;
        let region = self.world.observed_region(leader).expect("all copies are whole");
        if memmem::find(&content_of(&region), wrong_text.as_bytes()).is_some() {
            return Err(self.world.context(leader).violation(Invariant::S18, format!("all copies have taken the wrong text {wrong_text}")));
        }
        Ok(())
    }

    fn write_mark(&mut self) -> Result<String, Violation> {
        let part = self.rng.sample(&MarkedPart::ALL, 1)[0];
        self.ledger.as_mut().expect("the scenario has begun").write(part, &mut self.world)
    }

    /// Writes a mark that ends with these letters on these followers, and waits for the report. Returns the mark of the leader.
    fn change_effect(&mut self, voters: &[Slot], followers: &[Slot], letters: &[u8]) -> Result<String, Violation> {
        let mark = self.write_mark()?;
        for (&slot, &letter) in followers.iter().zip(letters) {
            self.world.change_commands(slot, Some(TextChange { text: mark.clone(), letter }));
        }
        self.wait_for_report(voters)?;
        Ok(mark)
    }

    /// Changes the newest mark in the snapshot of a voter, and waits for the report. Returns the wrong text.
    fn change_stored_content(&mut self, voters: &[Slot]) -> Result<String, Violation> {
        let slot = self.draw_minority(voters)[0];
        loop {
            self.write_mark()?;
            self.run_for(CHECK_INTERVAL)?;
            let snapshot = self.world.node(slot).disk.raft_log(hivemind_core::regions::GLOBAL).and_then(|log| log.snapshot.clone());
            let marks = self.ledger.as_ref().expect("the scenario has begun").marks();
            let is_stored =
                |mark: &&String| snapshot.as_ref().is_some_and(|snapshot| memmem::find(&snapshot.bytes, mark.as_bytes()).is_some());
            let Some(mark) = marks.iter().rev().take(3).find(is_stored).cloned() else { continue };
            self.world.kill(slot);
            self.world.change_snapshot(slot, &TextChange { text: mark.clone(), letter: b'b' });
            self.world.expect_changed_copies(&[slot]);
            self.world.start(slot)?;
            self.wait_for_report(voters)?;
            return Ok(with_letter(&mark, 'b'));
        }
    }

    /// Returns a mark that only the history of the minority has.
    fn fork_history(&mut self, voters: &[Slot]) -> Result<String, Violation> {
        let minority = self.draw_minority(voters);
        let majority: Vec<Slot> = voters.iter().copied().filter(|slot| !minority.contains(slot)).collect();
        self.set_busy(true);
        // A majority forgets acknowledged writes, so the answers to clients have no order.
        self.sick_voters = None;
        self.run_for(DELIVERY_TIME)?;
        majority.iter().for_each(|slot| self.world.back_up_disk(*slot));
        let mark = self.write_mark()?;
        self.run_for_millis(600, 2_000)?;
        voters.iter().for_each(|slot| self.world.kill(*slot));
        self.world.forget_region_records();
        self.world.expect_changed_copies(&minority);
        for &slot in &majority {
            self.world.set_region_back(slot);
            self.world.start(slot)?;
        }
        self.wait_until(MENDING_LIMIT, |world| world.region_leader().is_some())?;
        self.run_for_millis(2_500, 8_000)?;
        minority.iter().try_for_each(|slot| self.world.start(*slot))?;
        Ok(mark)
    }

    /// A difference that later commands have removed needs no report.
    fn wait_for_report(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        if self.wait_until(REPORT_LIMIT, World::is_difference_reported)? {
            self.world.count_incidents(Incident::FoundDifference, 1);
            return Ok(());
        }
        self.wait_until(REPORT_LIMIT, |world| group_by_content(world, voters).is_some())?;
        match group_by_content(&self.world, voters) {
            Some(groups) if groups.len() == 1 => Ok(()),
            groups => {
                let details = format!("no voter has reported within {REPORT_LIMIT:?} that the copies differ: {groups:?}");
                Err(self.world.context(voters[0]).violation(Invariant::S18, details))
            }
        }
    }

    fn wait_for_mending(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        let end = self.world.now() + MENDING_LIMIT;
        while group_by_content(&self.world, voters).is_none_or(|groups| groups.len() > 1) {
            if self.world.now() >= end {
                let problem = format!("the copies do not become equal: {:?}", group_by_content(&self.world, voters));
                return Err(Violation { invariant: Invariant::S18, ..self.repair_violation(voters, &problem) });
            }
            self.run_for(CHECK_INTERVAL)?;
        }
        Ok(())
    }
}

fn with_letter(mark: &str, letter: char) -> String {
    format!("{}{letter}", &mark[..mark.len() - 1])
}
