//! The region `eu` with either content, so that one test covers records and state machines.

use std::collections::BTreeSet;

use bytes::Bytes;
use hivemind_core::groups::{Access, InstalledGroup, ReplicatedData, SnapshotError};
use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::message::GroupOutcome;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;
use hivemind_core::wire::control_operation::ControlOperation;

use crate::network::{Network, seconds};
use crate::regions::{cluster_of, commit, eu};

/// Declares a module with one test for each [`Content`], for each of these functions.
macro_rules! for_each_content {
    ($($body:ident),+ $(,)?) => {$(
        mod $body {
            #[test]
            fn records() {
                super::$body($crate::content::Content::Records);
            }

            #[test]
            fn state_machine() {
                super::$body($crate::content::Content::StateMachine);
            }
        }
    )+};
}
pub(crate) use for_each_content;

const MAX_BYTES: usize = 16 << 20;

/// What the region `eu` has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Content {
    Records,
    /// The hosts of the region install [`KeySet`].
    StateMachine,
}

impl Content {
    pub(crate) fn network(self) -> Network {
        let mut net = Network::new();
        net.content = self;
        net
    }

    /// The operation that creates the region.
    pub(crate) fn creation(self, voters: u8) -> ControlOperation {
        match self {
            Content::Records => ControlOperation::CreateRegion { name: eu(), voters },
            Content::StateMachine => ControlOperation::CreateStateMachine { name: eu(), voters },
        }
    }

    /// Three voters of the control plane, and `hosts` that take part in the region, which has three
    /// voters.
    pub(crate) fn cluster(self, hosts: &[&str]) -> Network {
        let mut net = cluster_of(self.network(), hosts);
        commit(&mut net, "v1", self.creation(3));
        net.run(seconds(5));
        net
    }
}

/// A state machine whose commands are keys. What follows a space only makes the state larger.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeySet {
    keys: BTreeSet<String>,
    pub(crate) revision: u64,
}

impl KeySet {
    /// The id with which drivers address it.
    pub(crate) fn group() -> GroupId {
        GroupId::of_state_machine("eu")
    }

    pub(crate) fn installed() -> InstalledGroup {
        InstalledGroup::state_machine(eu(), KeySet::default())
    }

    /// Returns whether the key was confirmed.
    pub(crate) fn put(net: &mut Network, at: &str, group: GroupId, key: &str) -> bool {
        let request = RequestId(net.nodes[at].replies.len() as u64 + 20_000);
        net.handle(
            at,
            MachineInput::ProposeToGroup {
                request,
                group,
                command: key.as_bytes().to_vec().into(),
            },
        );
        net.run(seconds(7));
        matches!(
            net.nodes[at].replies[&request],
            Reply::GroupOutcome(GroupOutcome::Applied { .. })
        )
    }

    /// `None` without a response.
    pub(crate) fn keys(
        net: &mut Network,
        at: &str,
        group: GroupId,
        is_linearizable: bool,
    ) -> Option<Vec<String>> {
        let request = RequestId(net.nodes[at].replies.len() as u64 + 30_000);
        let query = codec::encode(&Bytes::from_static(b"keys")).into();
        net.handle(
            at,
            MachineInput::QueryGroup {
                request,
                group,
                query,
                is_linearizable,
            },
        );
        net.run(seconds(7));
        let Some(Reply::GroupAnswer(answer)) = net.nodes[at].replies.get(&request) else {
            panic!("no reply")
        };
        Some(codec::decode::<_, MAX_BYTES>(answer.as_ref()?).expect("answers decode"))
    }
}

impl ReplicatedData for KeySet {
    const KIND: &'static str = "the state machine";
    const RUNS_PROGRAM: bool = true;

    type Query = Bytes;
    type Topic = ();
    type EncodeProgress = ();

    fn apply(&mut self, command: &[u8], _time: Timestamp) -> Vec<u8> {
        self.keys
            .insert(String::from_utf8_lossy(command).into_owned());
        self.revision += 1;
        Vec::new()
    }

    fn answer(&self, _query: &mut Bytes, _may_wait: bool, _access: &Access<'_>) -> Option<Vec<u8>> {
        let keys: Vec<&str> = self
            .keys
            .iter()
            .filter_map(|key| key.split(' ').next())
            .collect();
        Some(codec::encode(&keys))
    }

    fn continue_above(&mut self, revision: u64) {
        self.revision = self.revision.max(revision);
    }

    fn encode_part(&self, _progress: &mut (), _budget: usize, bytes: &mut Vec<u8>) -> bool {
        codec::encode_into(&(&self.keys, self.revision), bytes);
        true
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        let (keys, revision) =
            codec::decode::<_, MAX_BYTES>(bytes).map_err(SnapshotError::Malformed)?;
        Ok(KeySet { keys, revision })
    }
}
