//! Simulated clients whose sessions compete for two keys. A holder works until its session may have
//! ended, and then for the lock delay.
//!
//! No two may work at the same time, and a transaction must always find both keys in the same
//! state.

use std::time::Duration;

use hivemind_core::regions::{DEFAULT_TABLE, HeldLease, Revision, StreamName};
use hivemind_core::rng::Rng;
use hivemind_core::time::Time;
use hivemind_records::{
    Failure, MemberTie, Operation, Reply, Session, SessionCommand, SessionId, Step, Transaction,
    Value,
};

use crate::checkers::{Invariant, RegionReply, RegionRequest, Violation};
use crate::region_clients::Connection;
use crate::world::World;

const KEYS: [&str; 2] = ["held/first", "held/second"];
const LIFETIME_MS: u64 = 800;
const DELAY_MS: u64 = 400;
const MAX_PAUSE: Duration = Duration::from_millis(100);

/// Makes the region seem to break a rule, to show that the checks find it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    /// Sessions have no lock delay.
    NoDelay,
    /// Some transactions acquire only one key.
    HalfTransaction,
}

#[derive(Debug, Default)]
struct Holder {
    connection: Connection,
    pending: Option<(Operation, Time)>,
    /// Its session, and for how long that surely lasts after a renewal. With a tie, it can end at
    /// any time.
    session: Option<(SessionId, u64)>,
    has_keys: bool,
    works_until: Option<Time>,
}

/// All clients. Call [`SessionHolders::act`] regularly.
#[derive(Debug)]
pub struct SessionHolders {
    rng: Rng,
    flaw: Option<Flaw>,
    holders: [Holder; 3],
    /// How often a session has acquired the keys.
    pub changes: u64,
}

/// The earliest end of the lock delay, with the margin for clocks that a lease has.
fn end_of_delay(asked_at: Time, lifetime_ms: u64) -> Option<Time> {
    Some(
        HeldLease::new(
            Revision(0),
            Duration::from_millis(lifetime_ms + DELAY_MS),
            asked_at,
        )
        .valid_until(),
    )
}

impl Holder {
    /// Returns whether it has acquired the keys.
    fn handle(
        &mut self,
        (command, asked_at): (Operation, Time),
        reply: RegionReply,
    ) -> Result<bool, String> {
        match (command, reply) {
            (
                Operation::Session {
                    command: SessionCommand::Create(id, _, tie),
                    ..
                },
                RegionReply::Accepted(Reply::Done),
            ) => {
                self.session = Some((id, if tie.is_some() { 0 } else { LIFETIME_MS }));
                self.has_keys = false;
            }
            (
                Operation::Session {
                    command: SessionCommand::Renew(_),
                    ..
                },
                RegionReply::Accepted(Reply::Done),
            ) if self.has_keys => {
                self.works_until = self
                    .session
                    .and_then(|(_, lifetime_ms)| end_of_delay(asked_at, lifetime_ms));
            }
            (_, RegionReply::Refused(_)) => self.session = None,
            (_, RegionReply::Accepted(Reply::Transacted { outcome, .. })) => {
                match outcome.failures[..] {
                    [] => {
                        self.has_keys = true;
                        self.works_until = end_of_delay(asked_at, 0);
                        return Ok(true);
                    }
                    [(_, first), (_, second)] if first == second => {
                        if first == Failure::NoSession {
                            self.session = None;
                        }
                    }
                    _ => {
                        return Err(format!(
                            "a transaction finds the keys in different states: {outcome:?}"
                        ));
                    }
                }
            }
            _ => {}
        }
        Ok(false)
    }

    fn next_command(&mut self, world: &World, rng: &mut Rng, flaw: Option<Flaw>) -> Operation {
        let command = match (self.session, self.has_keys, rng.below(12)) {
            (Some((id, _)), false, choice @ 3..) => {
                let keys = if flaw == Some(Flaw::HalfTransaction) && choice < 6 {
                    [KEYS[0]; 2]
                } else {
                    KEYS
                };
                let steps = keys
                    .map(|key| (key.to_owned(), Step::Acquire(Value::default(), id)))
                    .to_vec();
                return Operation::Transact {
                    transaction: Transaction {
                        table: StreamName::new(DEFAULT_TABLE).expect("a valid name"),
                        steps,
                        returns_keys: true,
                    },
                    author: "simulated".into(),
                };
            }
            (Some((id, _)), true, 0) => {
                (self.session, self.works_until) =
                    (None, self.works_until.min(end_of_delay(world.now(), 0)));
                SessionCommand::End(vec![id])
            }
            // A former session expires.
            (None, ..) | (_, true, 1) => {
                let id = SessionId(u128::from(rng.next()).to_be_bytes());
                let tie = match world.node(world.last_active()).view() {
                    Some(view) if rng.below(3) == 0 => {
                        Some(MemberTie::new(view.node, &view.cluster_state))
                    }
                    _ => None,
                };
                let session = Session {
                    name: id.to_string(),
                    lifetime_ms: Some(LIFETIME_MS),
                    lock_delay_ms: if flaw == Some(Flaw::NoDelay) {
                        0
                    } else {
                        DELAY_MS
                    },
                    deletes_keys: rng.below(2) == 0,
                    ..Session::default()
                };
                SessionCommand::Create(id, session, tie)
            }
            (Some((id, _)), ..) => SessionCommand::Renew(id),
        };
        Operation::Session {
            command,
            author: "simulated".into(),
            owner: None,
        }
    }
}

impl SessionHolders {
    /// Creates clients that draw their requests from `rng`.
    pub fn new(rng: Rng, flaw: Option<Flaw>) -> Self {
        SessionHolders {
            rng,
            flaw,
            holders: Default::default(),
            changes: 0,
        }
    }

    /// Takes replies that have arrived, sends new requests, and checks the rules.
    ///
    /// # Errors
    /// A violation of S9, or one that another checker found.
    pub fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        let violation = |world: &World, details| {
            world
                .context(world.last_active())
                .violation(Invariant::S9, format!("the region: {details}"))
        };
        for holder in &mut self.holders {
            if let Some(reply) = holder.connection.take_reply(world, &mut self.rng)
                && let Some(pending) = holder.pending.take()
            {
                self.changes += u64::from(
                    holder
                        .handle(pending, reply)
                        .map_err(|details| violation(world, details))?,
                );
                holder.connection.next_request_at =
                    world.now() + self.rng.duration_below(MAX_PAUSE);
            }
            if holder.connection.is_free(world) {
                let command = holder.next_command(world, &mut self.rng, self.flaw);
                holder.pending = Some((command.clone(), world.now()));
                holder
                    .connection
                    .send(RegionRequest::Change(command), world, &mut self.rng)?;
            }
        }
        let working: Vec<_> = self
            .holders
            .iter()
            .filter(|holder| holder.works_until > Some(world.now()))
            .collect();
        if working.len() > 1 {
            Err(violation(
                world,
                format!("several sessions work with the keys: {working:?}"),
            ))
        } else {
            Ok(())
        }
    }
}
