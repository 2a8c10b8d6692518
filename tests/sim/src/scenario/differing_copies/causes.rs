//! The ways in which replicas come to differ.

use hivemind_core::regions::GLOBAL;
use memchr::memmem;

use super::{CHECK_INTERVAL, REPAIR_TIMEOUT};
use crate::checkers::{Violation, content_of};
use crate::ledger::MarkedPart;
use crate::network::Slot;
use crate::scenario::ScenarioRun;
use crate::text_change::TextChange;
use crate::world::World;

/// The limits of the streams keep this many marks for some seconds.
const RECENT_MARKS: usize = 8;

#[derive(Clone, Copy)]
pub(super) enum Cause {
    /// A command has another effect on a minority of followers.
    EffectOnFollowers,
    /// A voter has stored something wrongly.
    StoredContent,
    /// A command has another effect on the leader.
    EffectOnLeader,
    /// It has another effect on each voter, so no majority agrees.
    EffectOnAll,
    /// A majority rolls back to an older state, and writes other records. Then the minority
    /// returns.
    OtherHistory,
}

/// The rounds take these in turn, and the seed chooses the first.
pub(super) const CAUSES: [Cause; 5] = [
    Cause::EffectOnFollowers,
    Cause::StoredContent,
    Cause::EffectOnLeader,
    Cause::EffectOnAll,
    Cause::OtherHistory,
];

/// How a difference must end.
pub(super) struct Difference {
    /// Only wrong replicas have this text.
    pub(super) wrong_text: String,
    /// The voters that must set that text aside, because a majority had acknowledged it.
    pub(super) last_holders: Vec<Slot>,
    /// The choice of the operator, if no majority agrees.
    pub(super) trusted: Option<Slot>,
}

impl Difference {
    fn new(wrong_text: String) -> Self {
        Difference {
            wrong_text,
            last_holders: Vec::new(),
            trusted: None,
        }
    }
}

impl ScenarioRun<'_> {
    /// Also waits for the report, if the cause needs a comparison.
    pub(super) fn cause_difference(
        &mut self,
        voters: &[Slot],
        cause: Cause,
    ) -> Result<Difference, Violation> {
        let leader = self.wait_for_region_leader(voters)?;
        let followers = without(&self.rng.sample(voters, voters.len()), &[leader]);
        match cause {
            Cause::EffectOnFollowers => {
                let minority = &followers[..voters.len() / 2];
                self.world.expect_difference(minority);
                let mark = self.change_effect(voters, minority, b"bb")?;
                Ok(Difference::new(
                    TextChange {
                        text: mark,
                        letter: b'b',
                    }
                    .result(),
                ))
            }
            Cause::EffectOnLeader => {
                // No node can tell this from a change on the leader.
                self.world.expect_difference(&[leader]);
                self.change_effect(voters, &followers, b"bbbb")
                    .map(Difference::new)
            }
            Cause::EffectOnAll => self.change_effect_on_all(voters, leader, &followers),
            Cause::StoredContent => self.change_stored_content(voters),
            Cause::OtherHistory => self.fork_history(voters),
        }
    }

    fn wait_for_region_leader(&mut self, voters: &[Slot]) -> Result<Slot, Violation> {
        self.wait_until(REPAIR_TIMEOUT, |world| world.region_leader().is_some())?;
        self.world
            .region_leader()
            .ok_or_else(|| self.repair_violation(voters, "the region has no leader"))
    }

    fn write_mark(&mut self) -> Result<String, Violation> {
        let part = self.rng.sample(&MarkedPart::ALL, 1)[0];
        self.ledger
            .as_mut()
            .expect("the scenario has begun")
            .write(part, &mut self.world)
    }

    /// Writes a mark that ends with these letters on these followers. Returns the mark of the
    /// leader.
    fn change_effect(
        &mut self,
        voters: &[Slot],
        followers: &[Slot],
        letters: &[u8],
    ) -> Result<String, Violation> {
        let mark = self.write_mark()?;
        for (&slot, &letter) in followers.iter().zip(letters) {
            self.world.change_commands(
                slot,
                TextChange {
                    text: mark.clone(),
                    letter,
                },
            );
        }
        self.wait_for_report(voters)?;
        Ok(mark)
    }

    fn change_effect_on_all(
        &mut self,
        voters: &[Slot],
        leader: Slot,
        followers: &[Slot],
    ) -> Result<Difference, Violation> {
        // No replica may be blamed before the operator has chosen.
        self.world.expect_difference(&[]);
        let mark = self.change_effect(voters, followers, b"bcde")?;
        self.run_for_millis(1_000, 3_000)?;
        let trusted = self.rng.sample(voters, 1)[0];
        self.world.expect_difference(&without(voters, &[trusted]));
        let wrong_text = if trusted == leader {
            TextChange {
                text: mark,
                letter: b'b',
            }
            .result()
        } else {
            mark
        };
        Ok(Difference {
            trusted: Some(trusted),
            ..Difference::new(wrong_text)
        })
    }

    /// No command has another effect, so only a comparison of the contents finds this. The start of
    /// the voter asks for one.
    fn change_stored_content(&mut self, voters: &[Slot]) -> Result<Difference, Violation> {
        let slot = self.draw_minority(voters)[0];
        let change = TextChange {
            text: self.write_until_in_snapshot(voters, slot)?,
            letter: b'b',
        };
        self.world.kill(slot);
        self.world.change_snapshot(slot, &change);
        self.world.expect_difference(&[slot]);
        self.world.start(slot)?;
        self.wait_for_report(voters)?;
        Ok(Difference::new(change.result()))
    }

    /// Returns a recent mark that is in the snapshot of a voter.
    fn write_until_in_snapshot(
        &mut self,
        voters: &[Slot],
        slot: Slot,
    ) -> Result<String, Violation> {
        let end = self.world.now() + REPAIR_TIMEOUT;
        let mut marks = Vec::new();
        while self.world.now() < end {
            marks.push(self.write_mark()?);
            self.run_for(CHECK_INTERVAL)?;
            let Some(snapshot) = self
                .world
                .node(slot)
                .disk
                .raft_log(GLOBAL)
                .and_then(|log| log.snapshot.as_ref())
            else {
                continue;
            };
            let mut recent = marks.iter().rev().take(RECENT_MARKS);
            if let Some(mark) =
                recent.find(|mark| memmem::find(&snapshot.bytes, mark.as_bytes()).is_some())
            {
                return Ok(mark.clone());
            }
        }
        Err(self.repair_violation(voters, "a voter takes no snapshot"))
    }

    fn fork_history(&mut self, voters: &[Slot]) -> Result<Difference, Violation> {
        let minority = self.draw_minority(voters);
        let majority = without(voters, &minority);
        self.set_busy(true);
        // L7 needs a healthy majority.
        self.sick_voters = None;
        majority
            .iter()
            .for_each(|slot| self.world.back_up_disk(*slot));
        let mark = self.write_mark()?;
        self.run_for_millis(1_000, 2_000)?;
        let last_holders = minority
            .iter()
            .copied()
            .filter(|slot| has_applied(&self.world, *slot, &mark))
            .collect();

        voters.iter().for_each(|slot| self.world.kill(*slot));
        self.world.forget_region_records();
        self.world.expect_difference(&minority);
        for &slot in &majority {
            self.world.set_region_back(slot);
            self.world.start(slot)?;
        }
        self.wait_for_region_leader(voters)?;
        // The new history is shorter than the former one, or so long that the minority needs a
        // snapshot.
        self.run_for_millis(700, 8_000)?;
        minority
            .iter()
            .try_for_each(|slot| self.world.start(*slot))?;
        Ok(Difference {
            last_holders,
            ..Difference::new(mark)
        })
    }
}

fn without(slots: &[Slot], excluded: &[Slot]) -> Vec<Slot> {
    slots
        .iter()
        .copied()
        .filter(|slot| !excluded.contains(slot))
        .collect()
}

fn has_applied(world: &World, slot: Slot, mark: &str) -> bool {
    world
        .observed_region(slot)
        .is_some_and(|region| memmem::find(&content_of(&region), mark.as_bytes()).is_some())
}
