//! L7: a sick voter is never worse than a dead one.
//!
//! While only a minority is sick, a client on a healthy host takes a lock, writes a key, reads it,
//! and releases the lock. It retries each request until that succeeds, which may take as long as
//! after the crash of a leader.

use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::regions::{DEFAULT_TABLE, NewRecord, StreamName, Subject, SubjectFilter};
use hivemind_core::time::Time;
use hivemind_records::{
    Operation, Query, Reply, Session, SessionCommand, SessionId, Step, Transaction, Value,
};

use super::{Invariant, RegionReply, RegionRequest, Violation};
use crate::network::Slot;
use crate::world::World;

const KEY: &str = "guarded";
const AUTHOR: &str = "simulated";
const PAUSE: Duration = Duration::from_millis(100);
/// No session expires while the client needs it.
const SESSION_LIFETIME_MS: u64 = 600_000;

#[derive(Clone, Copy, Debug)]
enum Action {
    CreateSession,
    Lock,
    Put,
    Get,
    EndSession,
}

const CYCLE: [Action; 5] = [
    Action::CreateSession,
    Action::Lock,
    Action::Put,
    Action::Get,
    Action::EndSession,
];

/// The checker of L7. It may exist only while a majority of the voters is healthy and connected.
#[derive(Debug)]
pub struct SickVoterChecker {
    host: Slot,
    session: SessionId,
    pending: Option<RequestId>,
    sent_at: Time,
    successes: usize,
    succeeded_at: Time,
    last_reply: Option<RegionReply>,
}

impl SickVoterChecker {
    /// Creates a checker whose client runs on `host`.
    pub fn new(host: Slot, now: Time) -> Self {
        SickVoterChecker {
            host,
            session: new_session(now),
            pending: None,
            sent_at: now,
            successes: 0,
            succeeded_at: now,
            last_reply: None,
        }
    }

    /// How often the client has released its lock.
    pub fn cycles(&self) -> usize {
        self.successes / CYCLE.len()
    }

    /// Takes the reply, and sends the next request. Call this regularly.
    ///
    /// # Errors
    /// A violation of L7, or one that another checker found.
    pub fn act(&mut self, world: &mut World) -> Result<(), Violation> {
        let now = world.now();
        if let Some(reply) = self.pending.and_then(|request| world.take_reply(request)) {
            self.handle_reply(RegionReply::of(&self.request(), &reply), now);
        }
        let limit = world.bounds().takeover() + world.bounds().response();
        if now.since(self.succeeded_at) > limit {
            let details = format!(
                "{:?} has failed for {limit:?}, although a majority is healthy: {:?}",
                self.action(),
                self.last_reply
            );
            return Err(world.context(self.host).violation(Invariant::L7, details));
        }
        if self.pending.is_none() && now.since(self.sent_at) >= PAUSE {
            self.sent_at = now;
            self.pending = world.send_region_request(self.host, self.request())?;
        }
        Ok(())
    }

    fn action(&self) -> Action {
        CYCLE[self.successes % CYCLE.len()]
    }

    fn handle_reply(&mut self, reply: RegionReply, now: Time) {
        if is_success(&reply) {
            if matches!(self.action(), Action::EndSession) {
                self.session = new_session(now);
            }
            self.successes += 1;
            self.succeeded_at = now;
        }
        self.pending = None;
        self.last_reply = Some(reply);
    }

    fn request(&self) -> RegionRequest {
        let table = StreamName::new(DEFAULT_TABLE).expect("a valid name");
        let about_session = |command| {
            RegionRequest::Change(Operation::Session {
                command,
                author: AUTHOR.into(),
                owner: None,
            })
        };
        match self.action() {
            Action::CreateSession => {
                let name = format!("created at {:?}", self.sent_at);
                let session = Session {
                    name,
                    lifetime_ms: Some(SESSION_LIFETIME_MS),
                    deletes_keys: true,
                    ..Session::default()
                };
                about_session(SessionCommand::Create(self.session, session, None))
            }
            Action::Lock => {
                // The client of an earlier checker may still hold its lock.
                let steps = vec![(
                    format!("locks/{}", self.session),
                    Step::Acquire(Value::default(), self.session),
                )];
                RegionRequest::Change(Operation::Transact {
                    transaction: Transaction {
                        table,
                        steps,
                        returns_keys: false,
                    },
                    author: AUTHOR.into(),
                })
            }
            Action::Put => {
                let body = format!("written at {:?}", self.sent_at);
                let records = vec![NewRecord::new(
                    Subject::new(KEY).expect("a valid key"),
                    body.into(),
                )];
                RegionRequest::Change(Operation::Write {
                    stream: table,
                    records: records.into(),
                    author: AUTHOR.into(),
                    batch: None,
                })
            }
            Action::Get => {
                let filter = SubjectFilter::new(KEY).expect("a valid filter");
                let query = Query::Newest {
                    stream: table,
                    filter,
                    prefix: String::new(),
                    after: None,
                    limit: 1,
                };
                RegionRequest::Ask {
                    query,
                    is_linearizable: true,
                }
            }
            Action::EndSession => about_session(SessionCommand::End(vec![self.session])),
        }
    }
}

fn new_session(now: Time) -> SessionId {
    SessionId(now.since_origin().as_nanos().to_be_bytes())
}

fn is_success(reply: &RegionReply) -> bool {
    match reply {
        RegionReply::Accepted(Reply::Transacted { outcome, .. }) => outcome.failures.is_empty(),
        RegionReply::Accepted(reply) => {
            matches!(reply, Reply::Done | Reply::Written(_) | Reply::Page(_))
        }
        RegionReply::Refused(_) | RegionReply::Failed | RegionReply::Unknown => false,
    }
}
