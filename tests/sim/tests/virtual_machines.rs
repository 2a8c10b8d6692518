//! The faults of virtual machines: a host is reverted with its memory, all voters are reverted to
//! older disks, or all disks are slow. Each story also runs with a bug that it must find.

use std::time::Duration;

use hivemind_core::ids::{NodeName, RequestId};
use hivemind_core::injected_bug::InjectedBug;
use hivemind_core::machine::Reply;
use hivemind_core::regions::{DEFAULT_TABLE, GLOBAL, NewRecord, Revision, StreamName, Subject};
use hivemind_core::settings::Settings;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_records::Operation;
use hivemind_sim::checkers::{Invariant, RegionReply, RegionRequest, Violation};
use hivemind_sim::fault_profile::FaultProfile;
use hivemind_sim::network::Slot;
use hivemind_sim::node::NodeKind;
use hivemind_sim::world::{World, WorldOptions};
use hivemind_types::testing::seeds::seeds;

const VOTERS: [Slot; 3] = [Slot(0), Slot(1), Slot(2)];
const HOST: Slot = Slot(3);
const OTHER_HOST: Slot = Slot(4);

type Story = fn(u64, Option<InjectedBug>) -> Result<(), Violation>;

fn assert_holds_only_without(bug: InjectedBug, story: Story, invariant: Invariant) {
    for seed in (0..8).chain(seeds(32)) {
        story(seed, None).unwrap_or_else(|violation| panic!("seed {seed}: {violation}"));
    }
    let violation = story(0, Some(bug)).expect_err("the bug is found");
    assert_eq!(violation.invariant, invariant, "{violation}");
}

fn cluster(seed: u64, injected_bug: Option<InjectedBug>) -> Result<World, Violation> {
    let options = WorldOptions {
        seed,
        profile: FaultProfile::default(),
        settings: Settings {
            injected_bug,
            ..Settings::default()
        },
    };
    let mut world = World::new(options, 3);
    for name in ["voter1", "voter2", "voter3", "host1", "host2"] {
        let kind = if name.starts_with("voter") {
            NodeKind::Voter
        } else {
            NodeKind::Host
        };
        let slot = world.add(NodeName::new(name).expect("valid"), kind, Vec::new());
        world.start(slot)?;
        world.run_for(Duration::from_secs(2))?;
    }
    Ok(world)
}

fn table() -> StreamName {
    StreamName::new(DEFAULT_TABLE).expect("valid")
}

fn start_put(world: &mut World, slot: Slot, key: &str) -> Result<RequestId, Violation> {
    let command = Operation::Write {
        stream: table(),
        records: [NewRecord::new(
            Subject::new(key).expect("valid"),
            key.to_owned().into(),
        )]
        .into(),
        author: "test".into(),
        batch: None,
    };
    let request = world.send_unchecked_request(slot, RegionRequest::Change(command))?;
    Ok(request.expect("the node runs"))
}

/// Waits in uneven steps, because real callers do not come at round nanoseconds either.
fn reply_to(world: &mut World, request: RequestId) -> Result<Reply, Violation> {
    for _ in 0..10_000 {
        world.run_for(Duration::from_nanos(5_000_000 + world.steps()))?;
        if let Some(reply) = world.take_reply(request) {
            return Ok(reply);
        }
    }
    panic!("the request has no reply");
}

fn is_written(reply: &Reply) -> bool {
    RegionReply::of_change(reply).is_written()
}

/// Returns whether the write is acknowledged.
fn put(world: &mut World, slot: Slot, key: &str) -> Result<bool, Violation> {
    let request = start_put(world, slot, key)?;
    Ok(is_written(&reply_to(world, request)?))
}

fn times_stored(world: &World, key: &str) -> usize {
    let records = (1..100).filter_map(|revision| {
        world
            .region_records()
            .record_at(&table(), Revision(revision))
    });
    records
        .filter(|record| record.subject.as_str() == key)
        .count()
}

fn add_event(world: &mut World, slot: Slot) -> Result<(), Violation> {
    // After a fork, a restarted node gets no view. The other host still has one.
    let state = &world
        .node(OTHER_HOST)
        .view()
        .expect("it runs")
        .cluster_state;
    let member = state
        .member_by_name(&world.node(slot).name)
        .expect("it has joined");
    let command = ControlOperation::UpdateAddresses {
        node: member.node,
        seq: member.address_seq + 1,
        addresses: member.addresses.clone(),
    };
    world.propose(slot, command)?.expect("the node runs");
    world.run_for(Duration::from_secs(1))
}

fn reverted_host(seed: u64, bug: Option<InjectedBug>) -> Result<(), Violation> {
    let until_snapshot = || -> Result<(World, RequestId), Violation> {
        let mut world = cluster(seed, bug)?;
        assert!(put(&mut world, HOST, "first")?);
        let in_flight = start_put(&mut world, HOST, "in-flight")?;
        Ok((world, in_flight))
    };
    let (snapshot, _) = until_snapshot()?;
    let (mut world, in_flight) = until_snapshot()?;
    assert!(is_written(&reply_to(&mut world, in_flight)?));
    for number in 0..=seed % 4 {
        assert!(put(&mut world, HOST, &format!("before{number}"))?);
        // The reverted clock needs this long to reach the numbers that the voters know.
        world.run_for(Duration::from_secs(seed % 4 * 10))?;
    }
    world.revert_with_memory(HOST, snapshot)?;
    world.run_for(Duration::from_micros(seed + 1))?;

    for number in 0..6 {
        let key = format!("after{number}");
        let is_acknowledged = put(&mut world, HOST, &key)?;
        if is_acknowledged && times_stored(&world, &key) != 1 {
            let details = format!("{key} has got the outcome of another write");
            return Err(world.context(HOST).violation(Invariant::S7, details));
        }
        assert!(
            is_acknowledged || number == 0,
            "seed {seed}: {key} has failed"
        );
    }
    assert_eq!(times_stored(&world, "in-flight"), 1);
    let before = world.last_committed();
    let request = world.renew_own_addresses(HOST)?.expect("the node runs");
    let reply = reply_to(&mut world, request)?;
    assert!(
        matches!(reply, Reply::Proposed(Outcome::Committed { position }) if position.index > before)
    );
    Ok(())
}

#[test]
fn a_reverted_host_writes_again_and_never_gets_the_outcome_of_another_write() {
    assert_holds_only_without(InjectedBug::CountedRequests, reverted_host, Invariant::S7);
}

fn reverted_voters(seed: u64, bug: Option<InjectedBug>) -> Result<(), Violation> {
    let mut world = cluster(seed, bug)?;
    for voter in VOTERS {
        world.back_up_disk(voter);
    }
    add_event(&mut world, HOST)?;
    // The hosts then drop all frames of the reverted voters, as those of an earlier start.
    if seed & 1 != 0 {
        for voter in VOTERS.into_iter().chain(VOTERS) {
            world.kill(voter);
            world.start(voter)?;
            world.run_for(Duration::from_secs(4))?;
        }
    }
    // The host then has the lost event only from its cache.
    if seed & 2 != 0 {
        world.write_back_caches();
        world.kill_with_intact_spare(HOST);
    }
    world.revert_voters(&VOTERS)?;
    world.start(HOST)?;
    // The hosts are then not ahead, but have other events.
    if seed & 4 != 0 {
        world.run_for(Duration::from_secs(1))?;
        for voter in VOTERS {
            add_event(&mut world, voter)?;
        }
    }
    world.run_for(Duration::from_secs(30))?;
    world.check_fork_is_reported(world.leader().expect("the voters agree"))?;
    // A host that ignores the voters cannot ask them for problems, so it must know by itself.
    if seed & 3 == 1 {
        world.check_fork_is_reported(HOST)?;
    }
    Ok(())
}

#[test]
fn voters_and_hosts_report_the_fork_after_a_revert_of_the_voters() {
    assert_holds_only_without(InjectedBug::ForkIgnored, reverted_voters, Invariant::S22);
}

fn term(world: &World) -> Option<u64> {
    let process = world.node(VOTERS[0]).process.as_ref()?;
    process.machine.group_term(GLOBAL)
}

fn slow_disks(seed: u64, bug: Option<InjectedBug>) -> Result<(), Violation> {
    let mut world = cluster(seed, bug)?;
    let before = term(&world).expect("the voter has the region");
    for voter in VOTERS {
        world.slow_disk(voter, Duration::from_millis(1_200), Duration::from_mins(10));
    }
    for number in 0..15 {
        let slot = Slot(number % 5);
        if !put(&mut world, slot, &format!("key{number}"))? || term(&world) != Some(before) {
            let details = "equally slow disks have cost a write or an election";
            return Err(world.context(slot).violation(Invariant::L3, details));
        }
        world.run_for(Duration::from_millis(seed % 8 * 150))?;
    }
    Ok(())
}

#[test]
fn equally_slow_disks_cost_no_write_and_no_election() {
    assert_holds_only_without(InjectedBug::SlowLeaderStepsDown, slow_disks, Invariant::L3);
}

fn write_with_many_syncs(seed: u64, bug: Option<InjectedBug>) -> Result<(), Violation> {
    const SYNC: Duration = Duration::from_millis(300);
    let mut world = cluster(seed, bug)?;
    let before = term(&world).expect("the voter has the region");
    for voter in VOTERS {
        world.slow_disk(voter, SYNC, Duration::from_mins(10));
    }
    // The leader begins a log file, as under a bulk load.
    let leader = world.region_leader().expect("the region has a leader");
    world.hang_disk(leader, SYNC * 12);
    let is_written = put(&mut world, leader, "key")?;
    // With slow disks, the next term begins seconds after a leader has stepped down.
    world.run_for(Duration::from_secs(5))?;
    if !is_written || term(&world) != Some(before) {
        let details = "a write with many slow syncs has cost the leadership";
        return Err(world.context(leader).violation(Invariant::L3, details));
    }
    Ok(())
}

#[test]
fn a_write_with_many_syncs_costs_no_election_if_all_disks_are_slow() {
    assert_holds_only_without(
        InjectedBug::SlowLeaderStepsDown,
        write_with_many_syncs,
        Invariant::L3,
    );
}

fn stall_that_only_the_followers_leave(
    seed: u64,
    bug: Option<InjectedBug>,
) -> Result<(), Violation> {
    let mut world = cluster(seed, bug)?;
    let leader = world.region_leader().expect("the region has a leader");
    let stall = Duration::from_secs(6 + seed % 8 * 3);
    for voter in VOTERS {
        world.hang_disk(voter, stall);
    }
    world.hang_disk(leader, Duration::from_mins(10));
    start_put(&mut world, HOST, "stalled")?;
    world.run_for(stall + world.bounds().takeover())?;
    if world.region_leader() == Some(leader) || !put(&mut world, HOST, "later")? {
        let details = "a leader whose disk still hangs blocks the writes";
        return Err(world.context(leader).violation(Invariant::L3, details));
    }
    Ok(())
}

#[test]
fn a_hung_leader_is_replaced_in_time_however_long_the_other_disks_have_stalled() {
    assert_holds_only_without(
        InjectedBug::StuckDiskLeads,
        stall_that_only_the_followers_leave,
        Invariant::L3,
    );
}
