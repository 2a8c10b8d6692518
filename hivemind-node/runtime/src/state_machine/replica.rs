//! Makes a [`StateMachine`] the data of a Raft group.

use bytes::Bytes;
use hivemind_core::groups::{
    Access, CommandContext, InstalledGroup, ReplicatedData, SnapshotError,
};
use hivemind_core::ids::GroupId;
use hivemind_core::message::GroupOutcome;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::access::Right;
use hivemind_core::wire::region::RegionName;
use hivemind_core::{GRANTED_STREAM, dropped_values, json_hash};
use hivemind_types::caught_panic::catch_panic;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::cell::StateCell;
use super::{StateMachine, json};

pub(super) const MAX_QUERY_BYTES: usize = 32 << 10;
/// Voters remember this much of the result of a command.
const MAX_RESULT_BYTES: usize = 4 << 10;
const MAX_ANSWER_BYTES: usize = (1 << 20) + 16;

/// The machine passes the requests for this id to the group that the state machine has now.
pub(super) fn group_of(name: &str) -> GroupId {
    GroupId::of_state_machine(name)
}

/// A state machine for a node that has not started yet.
pub(crate) struct Installation {
    name: &'static str,
    /// `None` if the name is invalid.
    group: Option<InstalledGroup>,
}

impl Installation {
    pub(crate) fn new<M: StateMachine>(initial: M) -> Self {
        let region = RegionName::new(M::NAME)
            .ok()
            .filter(|name| !name.is_global());
        Installation {
            name: M::NAME,
            group: region.map(|region| {
                InstalledGroup::state_machine(region, Replica(StateCell::new(initial)))
            }),
        }
    }

    /// The groups, or the name that cannot be used.
    pub(crate) fn into_groups(all: Vec<Installation>) -> Result<Vec<InstalledGroup>, &'static str> {
        for (index, Installation { name, group }) in all.iter().enumerate() {
            if group.is_none()
                || all[..index]
                    .iter()
                    .any(|earlier| group_of(earlier.name) == group_of(name))
            {
                return Err(name);
            }
        }
        Ok(all
            .into_iter()
            .filter_map(|installation| installation.group)
            .collect())
    }
}

/// The result of a command or query, as the node that has sent it gets it.
#[derive(Serialize, Deserialize)]
pub(super) enum Reply<T> {
    Output(T),
    Error(String),
}

fn encode_output(output: impl Serialize) -> Result<Vec<u8>, String> {
    let encoded = json::encode(&Reply::Output(&output));
    let _result_is_complete = catch_panic(|| drop(output));
    encoded
}

/// An encoded [`Reply`], or one with the reason why that cannot be sent.
fn limit_reply(encoded: Result<Vec<u8>, String>, limit: usize) -> Vec<u8> {
    let error = match encoded {
        Ok(json) if json.len() <= limit => return json,
        Ok(json) => format!(
            "the result has {} bytes, and the limit is {limit}",
            json.len()
        ),
        Err(error) => format!("the result has no form in JSON: {error}"),
    };
    serde_json::to_vec(&Reply::<()>::Error(error)).expect("a text has a form in JSON")
}

impl<T: DeserializeOwned> Reply<T> {
    pub(super) fn parse(encoded: &[u8]) -> Result<T, String> {
        match json::decode(encoded) {
            Ok(Reply::Output(output)) => Ok(output),
            Ok(Reply::Error(error)) => Err(error),
            Err(error) => Err(format!("this program cannot parse the result: {error}")),
        }
    }
}

#[derive(Clone)]
struct Replica<M: StateMachine>(StateCell<M>);

impl<M: StateMachine> Replica<M> {
    fn run_query(&self, query: &[u8], access: &Access<'_>) -> Result<M::Output, String> {
        access
            .check(Right::Read, GRANTED_STREAM)
            .map_err(|denial| denial.to_string())?;
        let query = json::decode(query)
            .map_err(|error| format!("a voter cannot parse the query: {error}"))?;
        catch_panic(|| self.0.read(|state| state.query(query)))
            .map_err(|message| format!("the query panicked: {message}"))
    }
}

impl<M: StateMachine> ReplicatedData for Replica<M> {
    const KIND: &'static str = "the state machine";
    const RUNS_PROGRAM: bool = true;
    const VERSION: u32 = {
        assert!(M::VERSION >= 1, "the first VERSION of a state machine is 1");
        M::VERSION
    };

    type Query = Bytes;
    type Topic = ();
    type EncodeProgress = ();

    fn check(
        &self,
        command: &[u8],
        max_bytes: u64,
        access: &Access<'_>,
    ) -> Result<(), GroupOutcome> {
        access
            .check(Right::Write, GRANTED_STREAM)
            .map_err(|error| GroupOutcome::Denied {
                result: error.to_string().into(),
            })?;
        // That is how a leader asks whose disk is almost full.
        if max_bytes == 0 {
            return Err(GroupOutcome::NoDiskSpace);
        }
        // In the log, a command whose parser panics would stop each voter.
        match catch_panic(|| serde_json::from_slice::<M::Command>(command).map(drop)) {
            Ok(parsed) => parsed.map_err(|_| GroupOutcome::Invalid),
            Err(message) => {
                // The refusal can become part of an entry, so it must be short.
                Err(GroupOutcome::Denied {
                    result: format!(
                        "the leader panicked while it parsed the command: {message:.200}"
                    )
                    .into(),
                })
            }
        }
    }

    fn apply(&mut self, _command: &[u8], _time: Timestamp) -> Vec<u8> {
        unreachable!("a group calls `apply_with` for the data of a program")
    }

    fn apply_with(&mut self, sent: &[u8], context: CommandContext) -> (Vec<u8>, u64) {
        // Skipping it would give this voter another state than the others. The panic stops only
        // this group, and `hivemind problems` reports it.
        let command: M::Command = serde_json::from_slice(sent)
            .expect("this version of the program must know each command that the leader knows");
        // A voter that ignores a field can get another state, although its result is the same.
        let dropped = json::encode(&command).map_or(0, |parsed| dropped_values(sent, &parsed));
        let result = encode_output(self.0.change(|state| state.apply_with(command, context)));
        // The text of an error can depend on the order of a map.
        let hash = result.as_deref().map_or(0, json_hash);
        (
            limit_reply(result, MAX_RESULT_BYTES),
            hash.wrapping_add(dropped),
        )
    }

    fn begin_version(&mut self, version: u32) {
        self.0.change(|state| state.begin_version(version));
    }

    fn answer(&self, query: &mut Bytes, _may_wait: bool, access: &Access<'_>) -> Option<Vec<u8>> {
        // An error is a response too. Without one, the sender would take the query to the next
        // voter.
        let encoded = match self.run_query(query, access) {
            Ok(output) => encode_output(output),
            Err(error) => json::encode(&Reply::<()>::Error(error)),
        };
        Some(limit_reply(encoded, MAX_ANSWER_BYTES))
    }

    fn encode_part(&self, _progress: &mut (), _budget: usize, bytes: &mut Vec<u8>) -> bool {
        self.0.append_snapshot(bytes);
        true
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        Ok(Replica(StateCell::of_snapshot(bytes)))
    }

    fn preparation(&self) -> Option<Box<dyn FnOnce() -> Result<(), String> + Send>> {
        self.0.preparation()
    }
}
