//! The data of a region as a Raft group: streams of records that a quorum has acknowledged, and
//! consumers that read them.
//!
//! The crate `hivemind-records` has the rules. [`Operation`](hivemind_records::Operation) lists all changes, and
//! [`Query`](hivemind_records::Query) all queries.

pub(crate) use hivemind_records::SNAPSHOT_VERSION;
pub use hivemind_records::{
    Cancellation, ConsumerConfig, ConsumerScan, ConsumerStatus, DEFAULT_TABLE, Delivery, EVENTS,
    FailedRecord, GLOBAL, HeldLease, MAX_BODY_BYTES, MAX_STREAMS, NewRecord, RUNS_STREAM,
    ReadStart, ReaderSecret, Record, RegionState, RegionTopic, Release, ReleaseResult, Revision,
    Run, RunAnswer, RunChanges, RunCommand, RunError, RunQuery, RunSummary, RunTable, Settlement,
    StreamConfig, StreamName, StreamNameError, StreamStatus, Subject, SubjectError, SubjectFilter,
    TableCopy, Target,
};

use crate::groups::InstalledGroup;
use crate::ids::GroupId;
use crate::wire::region::{RegionInfo, RegionName};

/// The group of the region `global`.
pub fn global_group() -> InstalledGroup {
    new_group(GLOBAL, RegionName::GLOBAL)
}

/// The group of a new region.
pub(crate) fn new_group(group: GroupId, name: &str) -> InstalledGroup {
    InstalledGroup::new(group, RegionState::new()).named(name)
}

/// The group of a region that an operator created.
pub(crate) fn created_group(group: GroupId, region: &RegionInfo) -> InstalledGroup {
    let skipped = if region.follows_deletion {
        RegionState::first_revision(group)
    } else {
        Revision(0)
    };
    InstalledGroup::new(group, RegionState::after(skipped)).named(region.name.as_str())
}

#[cfg(test)]
mod tests {
    use hivemind_membership::fixture::{apply, bootstrap};

    use crate::cluster_state::ClusterState;
    use crate::groups::{AccessError, AccessRules};
    use crate::wire::access::{
        Credential, CredentialChange, CredentialId, Label, PresentedSecret, Right,
    };
    use crate::wire::codec;
    use crate::wire::event::Event;
    use crate::wire::grants::Grants;

    #[test]
    fn while_grants_are_off_only_unknown_credentials_are_refused() {
        let mut state = bootstrap();
        let known = PresentedSecret::from("known");
        let unknown = PresentedSecret::from("unknown");
        let created = CredentialChange::Created {
            id: CredentialId(4),
            credential: Credential {
                label: Label::new("ci").unwrap(),
                hash: known.hash(),
                right: None,
                grants: Grants::default(),
            },
        };
        apply(&mut state, &Event::CredentialsChanged(created));
        for are_on in [false, true] {
            apply(&mut state, &Event::GrantsSwitched { are_on });
            let mut bytes = Vec::new();
            let mut cursor = Some(Default::default());
            while let Some(at) = cursor {
                cursor = state.encode_chunk(at, 1, &mut bytes);
            }
            let decoded = codec::decode::<ClusterState, 100_000>(&bytes).unwrap();
            let node = decoded.voters().next().unwrap();
            let slice = decoded.slice_for(node).unwrap();
            let rules = AccessRules::of(&slice).for_region("eu");
            let check = |secret| {
                rules
                    .access(node, Some(secret))
                    .unwrap()
                    .check(Right::Admin, "orders")
            };
            assert_eq!(check(&known).is_ok(), !are_on);
            assert_eq!(check(&unknown), Err(AccessError::UnknownCredential));
        }
    }
}
