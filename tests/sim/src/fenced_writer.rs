//! A simulated client that writes with the tokens of current and former holders of a lease. No
//! write may follow the next holder's lease.

use std::time::Duration;

use hivemind_core::regions::{DEFAULT_TABLE, Revision, StreamName, Subject};
use hivemind_core::rng::Rng;
use hivemind_records::{Fence, Operation, Reply, Step, Transaction, Value};

use crate::checkers::{Invariant, RegionReply, RegionRequest, Violation};
use crate::lease_candidates::{KEY, LeaseCandidates};
use crate::region_clients::Connection;
use crate::world::World;

/// The longest pause between two writes.
const MAX_PAUSE: Duration = Duration::from_millis(200);

/// The writer, and the candidates whose tokens it uses. Call [`FencedWriter::act`] regularly.
#[derive(Debug)]
pub struct FencedWriter {
    rng: Rng,
    candidates: LeaseCandidates,
    connection: Connection,
    /// The flaw that the checker must find.
    omits_fence: bool,
    /// The token of the last request.
    token: Revision,
    /// The number of writes that the region has accepted.
    pub accepted: u64,
}

impl FencedWriter {
    /// Creates clients that draw their requests from `rng`.
    pub fn new(mut rng: Rng, omits_fence: bool) -> Self {
        let candidates = LeaseCandidates::new(Rng::new(rng.next()));
        FencedWriter {
            rng,
            candidates,
            connection: Connection::default(),
            omits_fence,
            token: Revision(0),
            accepted: 0,
        }
    }

    /// Checks the reply that has arrived, and sends the next write.
    ///
    /// # Errors
    /// A violation of S9, or one that another checker found.
    pub fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        self.candidates.act(world)?;
        if let Some(reply) = self.connection.take_reply(world, &mut self.rng) {
            self.connection.next_request_at = world.now() + self.rng.duration_below(MAX_PAUSE);
            if let RegionReply::Accepted(Reply::Transacted { outcome, .. }) = reply {
                self.check_write(outcome.returned[0].revision, world)?;
            }
        }
        if !self.connection.is_free(world) {
            return Ok(());
        }
        let Some(&token) = self
            .candidates
            .tokens
            .iter()
            .nth_back(self.rng.below(2) as usize)
        else {
            return Ok(());
        };
        self.token = token;
        let write = self.write();
        self.connection
            .send(RegionRequest::Change(write), world, &mut self.rng)
    }

    fn write(&mut self) -> Operation {
        let table = StreamName::new(DEFAULT_TABLE).expect("a valid name");
        let fence = Fence {
            table: table.clone(),
            key: Subject::new(KEY).expect("a valid key"),
            token: self.token,
        };
        let value = Value {
            body: format!("fenced: {:016x}", self.rng.next()).into(),
            flags: 0,
        };
        Operation::TransactFenced {
            fences: if self.omits_fence {
                Vec::new()
            } else {
                vec![fence]
            },
            transaction: Transaction {
                table,
                steps: vec![("fenced".to_owned(), Step::Set(value, None))],
                returns_keys: true,
            },
            author: "simulated".into(),
        }
    }

    fn check_write(&mut self, written: Revision, world: &World) -> Result<(), Violation> {
        self.accepted += 1;
        let token = self.token;
        let Some(next) = self
            .candidates
            .tokens
            .iter()
            .find(|next| token < **next && **next < written)
        else {
            return Ok(());
        };
        let details = format!(
            "the region: the former holder {token} has written {written}, after the lease {next}"
        );
        Err(world
            .context(world.last_active())
            .violation(Invariant::S9, details))
    }
}
