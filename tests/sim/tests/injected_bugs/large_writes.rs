//! A voter of the region misses many large writes, and then catches up. No frame may exceed the
//! limit of its channel.

use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::injected_bug::InjectedBug;
use hivemind_core::regions::{DEFAULT_TABLE, NewRecord, StreamName, Subject};
use hivemind_core::settings::Settings;
use hivemind_records::Operation;
use hivemind_sim::checkers::{Invariant, RegionReply, RegionRequest, Violation};
use hivemind_sim::fault_profile::FaultProfile;
use hivemind_sim::network::Slot;
use hivemind_sim::node::NodeKind;
use hivemind_sim::world::{CutDirection, World, WorldOptions};

const VOTERS: u32 = 3;
/// Together, the writes are too small for a snapshot, and too large for one frame.
const WRITES: u8 = 14;
const WRITE_BYTES: usize = 500 << 10;

fn run(injected_bug: Option<InjectedBug>) -> Result<(), Violation> {
    let settings = Settings {
        injected_bug,
        ..Settings::default()
    };
    let mut world = World::new(
        WorldOptions {
            seed: 1,
            profile: FaultProfile::default(),
            settings,
        },
        VOTERS,
    );
    let voters: Vec<Slot> = (1..=VOTERS)
        .map(|number| {
            world.add(
                NodeName::new(&format!("voter{number}")).expect("valid"),
                NodeKind::Voter,
                Vec::new(),
            )
        })
        .collect();
    for &voter in &voters {
        world.start(voter)?;
        world.run_for(Duration::from_secs(3))?;
    }
    let leader = world.region_leader().expect("the region has a leader");
    let late = *voters
        .iter()
        .find(|voter| **voter != leader)
        .expect("there are followers");
    world.cut_links(&[leader], &[late], CutDirection::OneWay);
    let mut requests = Vec::new();
    for number in 0..WRITES {
        let record = NewRecord::new(
            Subject::new(&format!("key{number}")).expect("valid"),
            vec![number; WRITE_BYTES].into(),
        );
        let stream = StreamName::new(DEFAULT_TABLE).expect("valid");
        let command = Operation::Write {
            stream,
            records: [record].into(),
            author: "test".into(),
            batch: None,
        };
        requests.extend(world.send_region_request(leader, RegionRequest::Change(command))?);
    }
    world.run_for(Duration::from_millis(300))?;
    world.heal();
    world.run_for(Duration::from_secs(2))?;
    let replies = requests
        .into_iter()
        .filter_map(|request| world.take_reply(request));
    let written = replies.filter(|reply| RegionReply::of_change(reply).is_written());
    assert_eq!(written.count(), usize::from(WRITES));
    assert!(world.has_latest_region(world.node(late)));
    Ok(())
}

#[test]
fn a_voter_catches_up_with_large_writes_in_frames_that_fit() {
    run(None).unwrap_or_else(|violation| panic!("{violation}"));
}

#[test]
fn a_frame_that_the_transport_would_drop_is_found() {
    let violation = run(Some(InjectedBug::UnboundedAppends)).expect_err("the bug is found");
    assert!(
        violation.invariant == Invariant::Sound && violation.details.starts_with("a frame of"),
        "{violation}"
    );
}
