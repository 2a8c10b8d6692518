//! Simulated clients that retry each transaction until they have two responses, from any nodes.
//!
//! Each client is the only writer of its key, and expects the revision of its last write. So a
//! second effect, or none, makes a step fail.

use std::time::Duration;

use hivemind_core::regions::{DEFAULT_TABLE, Revision, StreamName};
use hivemind_core::rng::Rng;
use hivemind_records::{
    Condition, Operation, Outcome, Reply, RequestKey, Sender, Step, Transaction, Value, wire,
};

use crate::checkers::{Invariant, RegionReply, RegionRequest, Violation};
use crate::region_clients::Connection;
use crate::world::World;

const MAX_PAUSE: Duration = Duration::from_millis(200);

#[derive(Debug, Default)]
struct Client {
    connection: Connection,
    /// The number of its finished transactions.
    finished: u64,
    /// The revision of its key before the present transaction.
    revision: Revision,
    first_answer: Option<Outcome>,
}

/// All clients. Call [`RepeatingClients::act`] regularly.
#[derive(Debug)]
pub struct RepeatingClients {
    rng: Rng,
    /// Makes the region seem to forget its idempotency records, to show that the check finds it.
    changes_keys: bool,
    clients: [Client; 3],
}

impl Client {
    fn handle(&mut self, outcome: Outcome) -> Result<(), String> {
        let has_values = outcome
            .returned
            .iter()
            .all(|returned| returned.entry.is_some());
        let written = match outcome.returned.last() {
            Some(written) if has_values => written,
            _ => {
                return Err(format!(
                    "a repeated transaction has failed, or lacks values: {outcome:?}"
                ));
            }
        };
        match self.first_answer.take() {
            None => self.first_answer = Some(outcome),
            Some(first) if first != outcome => {
                return Err(format!(
                    "a repeated transaction got {outcome:?} after {first:?}"
                ));
            }
            Some(_) => {
                self.revision = written.revision;
                self.finished += 1;
            }
        }
        Ok(())
    }

    fn command(&self, key: String, salt: u64) -> Operation {
        let value = Value {
            body: format!("{key} {}", self.finished).into(),
            flags: 0,
        };
        let steps = vec![
            (key.clone(), Step::List),
            (
                key,
                Step::Set(value, Some(Condition::Revision(self.revision))),
            ),
        ];
        let table = StreamName::new(DEFAULT_TABLE).expect("a valid name");
        let transact = Operation::Transact {
            transaction: Transaction {
                table,
                steps,
                returns_keys: true,
            },
            author: "simulated".into(),
        };
        let encoded = wire::encode_operation(&transact);
        let step = RequestKey::new(Sender::Anyone, &[&encoded, &salt.to_be_bytes()])
            .first_step(wire::kind_of(&encoded));
        Operation::Once {
            step,
            answer: None,
            operation: Box::new(transact),
        }
    }
}

impl RepeatingClients {
    /// Creates clients that draw their pauses from `rng`. With `changes_keys`, each retry has
    /// another key.
    pub fn new(rng: Rng, changes_keys: bool) -> Self {
        RepeatingClients {
            rng,
            changes_keys,
            clients: Default::default(),
        }
    }

    /// The number of transactions that have got the same response twice.
    pub fn finished(&self) -> u64 {
        self.clients.iter().map(|client| client.finished).sum()
    }

    /// Takes replies that have arrived, and sends new requests.
    ///
    /// # Errors
    /// A violation of S9, or of another invariant.
    pub fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        for (number, client) in self.clients.iter_mut().enumerate() {
            if let Some(RegionReply::Accepted(Reply::Transacted { outcome, .. })) =
                client.connection.take_reply(world, &mut self.rng)
            {
                client.handle(outcome).map_err(|details| {
                    world
                        .context(world.last_active())
                        .violation(Invariant::S9, details)
                })?;
                client.connection.next_request_at =
                    world.now() + self.rng.duration_below(MAX_PAUSE);
            }
            if client.connection.is_free(world) {
                let salt = if self.changes_keys {
                    self.rng.next()
                } else {
                    0
                };
                let command = client.command(format!("repeated/{number}"), salt);
                client
                    .connection
                    .send(RegionRequest::Change(command), world, &mut self.rng)?;
            }
        }
        Ok(())
    }
}
