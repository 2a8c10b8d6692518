//! Simulated clients that compete for a lease, like `hivemind lock`. No two may hold it at the same
//! time.

use std::time::Duration;

use hivemind_core::regions::{DEFAULT_TABLE, HeldLease, NewRecord, Revision, StreamName, Subject};
use hivemind_core::rng::Rng;
use hivemind_core::time::Time;
use hivemind_records::{Operation, Refusal, Reply, Written};

use crate::checkers::{Invariant, RegionReply, RegionRequest, Violation};
use crate::region_clients::Connection;
use crate::world::World;

const CANDIDATES: usize = 4;
/// The key of the lease.
pub(crate) const KEY: &str = "srv/dm/leader";
/// It is short, so that small delays matter.
const LIFETIME: Duration = Duration::from_secs(1);
/// Longest pause after a refused request.
const MAX_PAUSE: Duration = Duration::from_millis(20);

/// What a pending request does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    Acquire,
    Renew,
    Release,
}

#[derive(Debug, Default)]
struct Candidate {
    connection: Connection,
    pending: Option<(Purpose, Time)>,
    /// The lease, as long as the candidate works.
    lease: Option<HeldLease>,
    /// When it has finished, and ends the lease. `None`: it does not renew the lease, and works
    /// until its end.
    works_until: Option<Time>,
}

/// All candidates. Call [`LeaseCandidates::act`] regularly.
#[derive(Debug)]
pub struct LeaseCandidates {
    rng: Rng,
    candidates: Vec<Candidate>,
    /// Those of all holders so far.
    pub(crate) tokens: Vec<Revision>,
}

impl LeaseCandidates {
    /// Creates clients that draw their requests from `rng`.
    pub fn new(rng: Rng) -> Self {
        LeaseCandidates {
            rng,
            candidates: (0..CANDIDATES).map(|_| Candidate::default()).collect(),
            tokens: Vec::new(),
        }
    }

    /// How often a candidate has got the lease.
    pub fn changes(&self) -> u64 {
        self.tokens.len() as u64
    }

    /// Takes replies that have arrived, sends new requests, and checks that at most one candidate
    /// works.
    ///
    /// # Errors
    /// A violation of S9, or one that another checker found.
    pub fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        for index in 0..self.candidates.len() {
            self.take_reply(index, world);
            self.send_request(index, world)?;
        }
        let now = world.now();
        let holders: Vec<&HeldLease> = self
            .candidates
            .iter()
            .filter_map(|one| one.lease.as_ref())
            .collect();
        match &holders[..] {
            [] | [_] => Ok(()),
            several => {
                let details =
                    format!("the region: several clients hold the lease at {now:?}: {several:?}");
                Err(world
                    .context(world.last_active())
                    .violation(Invariant::S9, details))
            }
        }
    }

    fn take_reply(&mut self, index: usize, world: &mut World) {
        let now = world.now();
        let candidate = &mut self.candidates[index];
        if let Some(reply) = candidate.connection.take_reply(world, &mut self.rng)
            && let Some((purpose, asked_at)) = candidate.pending.take()
        {
            let asked_at = if counts_from_response(world) {
                now
            } else {
                asked_at
            };
            match (purpose, reply) {
                (
                    Purpose::Acquire,
                    RegionReply::Accepted(Reply::Written(Written { first, .. })),
                ) => {
                    candidate.lease = Some(HeldLease::new(first, LIFETIME, asked_at));
                    let finishes = self.rng.below(2) == 0;
                    candidate.works_until =
                        finishes.then(|| now + self.rng.duration_below(LIFETIME * 4));
                    self.tokens.push(first);
                }
                (Purpose::Renew, RegionReply::Accepted(Reply::Done)) => {
                    candidate
                        .lease
                        .iter_mut()
                        .for_each(|lease| lease.renewed(asked_at));
                }
                (Purpose::Renew, RegionReply::Refused(Refusal::Conflict { .. })) => {
                    candidate.lease = None
                }
                _ => {
                    candidate.connection.next_request_at = now + self.rng.duration_below(MAX_PAUSE)
                }
            }
        }
        // The work has ended, or must end.
        candidate.lease.take_if(|lease| lease.valid_until() <= now);
    }

    fn send_request(&mut self, index: usize, world: &mut World) -> Result<(), Violation> {
        let candidate = &mut self.candidates[index];
        let now = world.now();
        if !candidate.connection.is_free(world) {
            return Ok(());
        }
        let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
        let subject = Subject::new(KEY).expect("a valid key");
        let lifetime_ms = u64::try_from(LIFETIME.as_millis()).expect("a second");
        let write = |record| Operation::Write {
            stream: stream.clone(),
            records: [record].into(),
            author: "simulated".into(),
            batch: None,
        };
        let (purpose, command) = match (candidate.lease, candidate.works_until) {
            (None, _) => {
                let expected = Some(Revision(0));
                let lifetime_ms = Some(lifetime_ms);
                let record = NewRecord {
                    expected,
                    lifetime_ms,
                    ..NewRecord::new(
                        subject,
                        format!("candidate {index}: {:016x}", self.rng.next())
                            .into_bytes()
                            .into(),
                    )
                };
                (Purpose::Acquire, write(record))
            }
            (Some(lease), Some(end)) if end <= now => {
                candidate.lease = None;
                (
                    Purpose::Release,
                    write(NewRecord {
                        expected: Some(lease.token()),
                        ..NewRecord::deletion(subject)
                    }),
                )
            }
            (Some(lease), Some(_)) if lease.renew_at() <= now => (
                Purpose::Renew,
                Operation::Renew {
                    stream,
                    subject,
                    revision: lease.token(),
                    lifetime_ms,
                },
            ),
            (Some(_), _) => return Ok(()),
        };
        candidate.pending = Some((purpose, now));
        candidate
            .connection
            .send(RegionRequest::Change(command), world, &mut self.rng)
    }
}

/// Whether candidates have the bug that they count the TTL from the response.
#[cfg(feature = "injected-bugs")]
fn counts_from_response(world: &World) -> bool {
    world
        .settings()
        .has_bug(hivemind_core::injected_bug::InjectedBug::LeaseCountsFromResponse)
}

#[cfg(not(feature = "injected-bugs"))]
fn counts_from_response(_: &World) -> bool {
    false
}
