//! Queries that wait until the state of an application changes. They run none of its code.
//!
//! A reader gets the [`StateMark`] first, then reads the state, and then waits for a later mark. So
//! it notices each command that its read has not seen.

use std::collections::VecDeque;

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_membership::protocol::message::GroupRequest;
use hivemind_records::query_queue::{Asker, QUERY_WAIT};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{Outputs, sender_of};
use crate::groups::AccessRules;
use crate::groups::replica::ReplicaOutput;
use crate::ids::Index;
use crate::time::{Time, Timestamp};
use crate::wire::access::Right;
use crate::wire::codec;

/// The stream that a grant for a state machine must cover. Its region is the name of the state
/// machine.
pub const GRANTED_STREAM: &str = "state";
/// The first bytes of a wait and of its response. They are not JSON, so a voter of version 0.1.2
/// responds with an error.
const PREFIX: &[u8] = b"\0mark";
/// The maximum size of a wait, in bytes.
const MAX_BYTES: usize = 64;

/// Identifies the last command that a state has applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StateMark {
    pub(super) position: Index,
    /// After a restore, another command can have the same position.
    pub(super) time: Timestamp,
    /// The sum of its results. It changes if an operator replaces a copy that differs.
    pub(super) effects: Option<u64>,
}

impl StateMark {
    /// A query for the mark of a voter. The response comes when that is later than `seen`, or after
    /// [`QUERY_WAIT`].
    pub fn query(seen: Option<StateMark>) -> Vec<u8> {
        codec::encode(&with_prefix(&seen))
    }

    /// The time of that command, by the clock of its leader.
    pub fn time(&self) -> Timestamp {
        self.time
    }

    /// `None` if the reader lacks the permission, or the voter knows no such query.
    pub fn of_answer(answer: &[u8]) -> Option<StateMark> {
        without_prefix(answer)
    }
}

fn with_prefix(value: &impl Serialize) -> Bytes {
    let mut bytes = PREFIX.to_vec();
    codec::encode_into(value, &mut bytes);
    bytes.into()
}

fn without_prefix<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    codec::decode::<T, MAX_BYTES>(bytes.strip_prefix(PREFIX)?).ok()
}

struct Wait {
    requester: Asker,
    query: GroupRequest,
    seen: Option<StateMark>,
    deadline: Time,
}

#[derive(Default)]
pub(super) struct ChangeWaits {
    /// The waits that were not compared with `mark` yet.
    new: Vec<Wait>,
    /// The others, in the order of their deadlines.
    waiting: VecDeque<Wait>,
    mark: Option<StateMark>,
}

impl ChangeWaits {
    pub(super) fn len(&self) -> usize {
        self.new.len() + self.waiting.len()
    }

    /// Keeps a query if it is a wait. Returns whether it is.
    pub(super) fn add(&mut self, requester: Asker, query: &GroupRequest, now: Time) -> bool {
        let content = codec::decode::<Bytes, MAX_BYTES>(&query.body).ok();
        let Some(seen) = content.and_then(|content| without_prefix(&content)) else {
            return false;
        };
        self.new.push(Wait {
            requester,
            query: query.clone(),
            seen,
            deadline: now + QUERY_WAIT,
        });
        true
    }

    /// Responds to those for which `mark` is new, or whose time is over.
    pub(super) fn answer(
        &mut self,
        mark: StateMark,
        rules: &AccessRules,
        outputs: &mut Outputs,
        ctx: &Context<'_>,
    ) {
        let mut answer = |Wait {
                              requester, query, ..
                          }: Wait| {
            let access = rules.access(sender_of(requester, ctx.node), query.credential.as_ref());
            let answer = access.map(|access| {
                if access.check(Right::Read, GRANTED_STREAM).is_ok() {
                    with_prefix(&mark)
                } else {
                    Bytes::new()
                }
            });
            outputs.push_back(ReplicaOutput::Answer { requester, answer });
        };
        let earlier = if self.mark == Some(mark) {
            VecDeque::new()
        } else {
            std::mem::take(&mut self.waiting)
        };
        self.mark = Some(mark);
        for wait in earlier.into_iter().chain(self.new.drain(..)) {
            if wait.seen < Some(mark) {
                answer(wait);
            } else {
                self.waiting.push_back(wait);
            }
        }
        while let Some(wait) = self
            .waiting
            .pop_front_if(|wait| wait.deadline <= ctx.now.time)
        {
            answer(wait);
        }
    }

    pub(super) fn drain(&mut self) -> impl Iterator<Item = (Asker, GroupRequest)> {
        self.waiting
            .drain(..)
            .chain(self.new.drain(..))
            .map(|wait| (wait.requester, wait.query))
    }
}
