//! Nothing that nodes store or send changes without a new format number. Private types have such a
//! test in their own module.

use hivemind_membership::control::ReplicatedState;
use hivemind_membership::fixture::cluster_state;
use hivemind_membership::protocol::frame::{self, Header};
use hivemind_membership::protocol::message::{ClusterSnapshot, GroupOutcome};
use hivemind_membership::storage;
use hivemind_records::fixture::{RegionAnswer, RegionCommand, RegionQuery, RegionResult};
use hivemind_types::testing::{Format, Sampler};
use serde::{Deserialize, Serialize};

use crate::cluster_state::ClusterState;
use crate::ids::NodeId;
use crate::keys::Purpose;
use crate::node_message::{NodeFrame, NodeMessage};
use crate::wire::command::{Outcome, Proposal};
use crate::wire::control_operation::ControlOperation;
use crate::wire::event::{Checkpoint, Event, LogEvent};
use crate::wire::host_config::{HeldConfig, HostConfig};
use crate::wire::run::RunRequest;

fn first_sample<T: serde::de::DeserializeOwned>() -> T {
    Sampler::new(&cluster_state()).samples::<T>().remove(0).1
}

#[test]
fn the_encoding_of_frames_is_as_released() {
    Format::with_cluster_state("frames", frame::VERSION, &cluster_state())
        .with::<Header>("Header")
        .with::<NodeMessage>("Message")
        .with_added_variant("Command::CreateStateMachine", crate::wire::feature::V0_1_3)
        .with_added_variant(
            "Command::DeclareStateMachines",
            crate::wire::feature::V0_1_3,
        )
        .with_added_variant("Command::AdoptStateMachine", crate::wire::feature::V0_1_3)
        .with_added_variant("Command::SetTimeAway", crate::wire::feature::V0_1_3)
        .with_added_variant("Command::DeclareDatacenter", crate::wire::feature::V0_1_3)
        .with_added_variant(
            "Command::IssueUniqueCredential",
            crate::wire::feature::V0_1_3,
        )
        .with_added_variant("Command::ResizeRegion", crate::wire::feature::V0_1_3)
        .with_added_variant("Message::Comparison", crate::wire::feature::V0_1_3)
        .with_added_variant("Message::Clock", "it needs the feature v0-1-3")
        .with_added_variant("Message::Handover", crate::wire::feature::V0_1_3)
        .with_added_variant("Message::Backup", crate::wire::feature::V0_1_3)
        .with_added_variant("Message::Interest", crate::wire::feature::V0_1_3)
        .with_added_variant("Message::Ship", crate::wire::feature::V0_1_3)
        .with_added_variant("Message::Symptoms", crate::wire::feature::V0_1_3)
        .with_added_variant("Message::Suspects", crate::wire::feature::V0_1_4)
        .with_added_variant("Message::Fork", crate::wire::feature::V0_1_4)
        .with::<GroupOutcome>("GroupOutcome")
        .with::<ClusterSnapshot>("ClusterSnapshot")
        .with::<RegionQuery>("RegionQuery")
        .with::<RegionAnswer>("RegionAnswer")
        .with_bytes(
            "frame",
            NodeFrame {
                header: first_sample(),
                message: first_sample(),
            }
            .encode(),
        )
        .assert_unchanged();
}

/// Entries have no number of their own: voters send them as they store them.
#[test]
fn the_encoding_of_log_entries_is_as_released() {
    Format::with_cluster_state("log-entries", frame::VERSION, &cluster_state())
        .with::<Proposal<ControlOperation>>("Proposal")
        .with_added_variant("Command::CreateStateMachine", crate::wire::feature::V0_1_3)
        .with_added_variant(
            "Command::DeclareStateMachines",
            crate::wire::feature::V0_1_3,
        )
        .with_added_variant("Command::AdoptStateMachine", crate::wire::feature::V0_1_3)
        .with_added_variant("Command::SetTimeAway", crate::wire::feature::V0_1_3)
        .with_added_variant("Command::DeclareDatacenter", crate::wire::feature::V0_1_3)
        .with_added_variant(
            "Command::IssueUniqueCredential",
            crate::wire::feature::V0_1_3,
        )
        .with_added_variant("Command::ResizeRegion", crate::wire::feature::V0_1_3)
        .with::<Outcome>("Outcome")
        .with::<Event>("Event")
        .with::<Proposal<bytes::Bytes>>("GroupProposal")
        .with::<RegionCommand>("RegionCommand")
        .with::<RegionResult>("RegionResult")
        .assert_unchanged();
}

#[test]
fn the_encoding_of_signed_content_is_as_released() {
    use Purpose::{
        Addresses, Checkpoint, Config, Enrollment, Join, Recovery, Run, RunReport, RunStep,
    };
    let purposes = [
        Checkpoint, Config, Join, Addresses, Enrollment, Recovery, Run, RunStep, RunReport,
    ];
    let format = Format::new("signatures", frame::VERSION)
        .with_bytes("config", first_sample::<HostConfig>().content_hash().0)
        .with_bytes("run", first_sample::<RunRequest>().digest().0);
    purposes
        .iter()
        .fold(format, |format, purpose| {
            format.with_bytes(&format!("{purpose:?}"), purpose.digest(b"a").0)
        })
        .assert_unchanged();
}

#[test]
fn the_encoding_of_control_plane_snapshots_is_as_released() {
    // Version 6 is written until the feature credentials-2 is enabled.
    Format::with_cluster_state("control-snapshot", 6_u8, &cluster_state())
        .with::<ReplicatedState>("State")
        .assert_unchanged();
    // Version 8 only adds a part to the cluster state, which has a test of its own.
    Format::with_cluster_state("control-snapshot-with-terms", 7_u8, &cluster_state())
        .with::<ReplicatedState>("State")
        .assert_unchanged();
}

/// An entry that does not decode is ignored, so a new format needs a new key.
#[test]
fn the_encoding_of_cache_entries_is_as_released() {
    let keys = [
        storage::config_key(NodeId::from_u64(7)),
        storage::event_key(7),
        storage::operator_change_key(7),
    ];
    Format::with_cluster_state("cache-entries", 1_u8, &cluster_state())
        .with::<HeldConfig>("HeldConfig")
        .with::<LogEvent>("LogEvent")
        .with::<Checkpoint>("Checkpoint")
        .with::<ClusterState>("ClusterState")
        .with_bytes(
            "keys",
            [
                keys.concat(),
                storage::CLUSTER_STATE_KEY.into(),
                storage::CHECKPOINT_KEY.into(),
            ]
            .concat(),
        )
        .assert_unchanged();
}

#[test]
fn the_comparison_of_encodings_finds_each_kind_of_change() {
    /// The format of an enum with these variants.
    macro_rules! format_of {
        ($($variants:tt)*) => {{
            #[derive(Serialize, Deserialize)]
            enum Order { $($variants)* }
            Format::new("orders", 1_u8).with::<Order>("Order")
        }};
    }
    let released = format_of!(
        Open,
        Paid {
            cash: bool,
            late: bool,
            sum: u32
        }
    )
    .with_bytes("magic", "a")
    .text();
    let differences =
        |format: Format<'_>| format.with_bytes("magic", "a").differences(&released).len();
    assert_eq!(
        differences(format_of!(
            Open,
            Paid {
                cash: bool,
                late: bool,
                sum: u32
            }
        )),
        0
    );
    assert_ne!(
        differences(format_of!(
            Open,
            Paid {
                late: bool,
                cash: bool,
                sum: u32
            }
        )),
        0,
        "two fields changed places"
    );
    assert_ne!(
        differences(format_of!(
            Open,
            Paid {
                cash: bool,
                late: bool,
                sum: u16
            }
        )),
        0,
        "another type"
    );
    assert_ne!(
        differences(format_of!(
            Open,
            Paid {
                cash: bool,
                late: bool,
                sum: u32,
                tip: u8
            }
        )),
        0,
        "a new field"
    );
    assert_ne!(
        differences(format_of!(
            Paid {
                cash: bool,
                late: bool,
                sum: u32
            },
            Open
        )),
        0,
        "two variants changed places"
    );
    assert_ne!(differences(format_of!(Open)), 0, "a variant is missing");
    let longer = || {
        format_of!(
            Open,
            Paid {
                cash: bool,
                late: bool,
                sum: u32
            },
            Lost
        )
    };
    assert_ne!(differences(longer()), 0, "a new variant");
    assert_eq!(
        differences(longer().with_added_variant("Order::Lost", "a feature")),
        0
    );
    assert_eq!(
        format_of!(
            Open,
            Paid {
                cash: bool,
                late: bool,
                sum: u32
            }
        )
        .with_bytes("magic", "b")
        .differences(&released)
        .len(),
        1
    );
}
