//! Turns that pause, lose their host, or fail after their end. The region is loaded from its
//! snapshot after each step.

use hivemind_types::idle_label;
use hivemind_types::ids::{ClusterId, Digest256, NodeName};
use hivemind_types::testing::Format;
use hivemind_types::testing::fixture::FakeKeys;
use hivemind_types::wire::host_selector::HostDescription;
use hivemind_types::wire::run::{
    End, Progress, Rollout, RunId, RunReport, RunRequest, RunSpec, TargetResult, TargetState,
};

use super::*;
use crate::model::TurnMark;
use crate::request::{Operation, Query, Reply, wire};
use crate::state::run_table::turn_changes::{self, SavedMarks};
use crate::{RolloutProgress, Rollouts, TurnChange};

const HOSTS: [&str; 3] = ["a", "b", "c"];

fn host(name: &str) -> NodeName {
    NodeName::new(name).unwrap()
}

fn replacement() -> Rollout {
    let mut rollout = Rollout::new("web");
    rollout.replaces = true;
    rollout
}

struct Fleet {
    test: TestRegion,
    sent: u128,
}

impl Fleet {
    fn new() -> Self {
        Fleet {
            test: TestRegion::upgraded(),
            sent: 0,
        }
    }

    fn apply(&mut self, operation: &Operation) -> Reply {
        let now = Timestamp(self.test.now);
        let result = self
            .test
            .region
            .apply(&wire::encode_operation(operation), now);
        self.test.reload();
        wire::decode_result(&result).unwrap().unwrap()
    }

    fn send(&mut self, rollout: Rollout) -> RunId {
        self.sent += 1;
        let mut spec = RunSpec::program(["true"]).with_rollout(rollout);
        spec.timeout_ms = 3_600_000;
        let run = RunRequest {
            cluster: ClusterId(7),
            nonce: self.sent,
            created: Timestamp(1),
            targets: Digest256::default(),
            spec,
        };
        let command = RunCommand::Send {
            run: Arc::new(run.sign(&FakeKeys::of(1))),
            targets: HOSTS.map(host).into(),
            author: "ops".into(),
            credential: None,
        };
        let Reply::Written(written) = self.apply(&Operation::Runs { command }) else {
            panic!("a run has an id")
        };
        RunId(written.first.0)
    }

    fn run(&self, id: RunId) -> &crate::Run {
        self.test.region.runs().run(id).unwrap()
    }

    fn report(&mut self, id: RunId, name: &str, state: TargetState) {
        let report = RunReport {
            id,
            nonce: self.run(id).summary().signed.request.nonce,
            progress: Progress::Reached(state),
        };
        let command = RunCommand::Update {
            reports: vec![(host(name), report)],
            revoked: Vec::new(),
        };
        self.apply(&Operation::Runs { command });
    }

    /// Returns whether the region lets the host take its turn.
    fn take(&mut self, id: RunId, name: &str) -> bool {
        self.report(id, name, TargetState::Taken { token: 1 });
        self.run(id).is_active_on(&host(name))
    }

    fn end(&mut self, id: RunId, name: &str, end: End) {
        let result = Box::new(TargetResult::new(end, ""));
        self.report(id, name, TargetState::Ended(result));
    }

    fn change(&mut self, id: RunId, name: &str, change: TurnChange) -> bool {
        let host = host(name);
        let reply = self.apply(&Operation::ChangeTurn { id, host, change });
        reply == Reply::to::<crate::requests::ChangeTurn>(&true)
    }

    fn fail(&mut self, id: RunId, name: &str) -> bool {
        let reason = "crashed".to_owned();
        self.change(id, name, TurnChange::Fail { reason })
    }

    fn ends(&self, id: RunId) -> Vec<Option<End>> {
        let targets = self.run(id).targets().values();
        targets
            .map(|target| Some(target.state.result()?.end))
            .collect()
    }

    fn progress(&self, id: RunId, name: &str, down: &str) -> RolloutProgress {
        let is_up = |other: &NodeName| other.as_str() != down;
        Rollouts(self.test.region.runs()).progress(id, &host(name), is_up)
    }
}

#[test]
fn a_release_that_fails_after_its_turn_counts_as_failed_and_stops_the_run() {
    let mut fleet = Fleet::new();
    let id = fleet.send(Rollout::new("web"));
    assert!(!fleet.fail(id, "a"), "it has changed nothing");
    fleet.take(id, "a");
    fleet.end(id, "a", End::Done(0));
    fleet.take(id, "b");
    assert!(fleet.fail(id, "a"));
    assert!(!fleet.fail(id, "a"), "it counts once");
    assert_eq!(
        fleet.ends(id),
        [Some(End::Done(124)), None, Some(End::Cancelled)]
    );
    let summary = fleet.run(id).summary();
    assert_eq!(
        [summary.succeeded, summary.failed, summary.active],
        [0, 2, 1]
    );
    assert!(fleet.progress(id, "b", "").is_stopped);
}

#[test]
fn the_result_of_a_rollout_that_has_ended_is_final() {
    let mut fleet = Fleet::new();
    let id = fleet.send(Rollout::new("web"));
    for name in HOSTS {
        fleet.end(id, name, End::Done(0));
    }
    assert!(!fleet.fail(id, "a"));
    assert_eq!(fleet.ends(id), [Some(End::Done(0)); 3]);
}

#[test]
fn a_paused_turn_lends_its_slot_and_continues_only_when_no_other_works() {
    for rollout in [Rollout::new("web"), Rollout::reboot()] {
        let mut fleet = Fleet::new();
        let id = fleet.send(rollout);
        assert!(!fleet.change(id, "a", TurnChange::Pause), "it only waits");
        assert!(fleet.take(id, "a") && !fleet.take(id, "b"));
        assert!(fleet.change(id, "a", TurnChange::Pause));
        assert!(fleet.take(id, "b") && !fleet.take(id, "c"));
        assert!(!fleet.change(id, "a", TurnChange::Continue));
        assert!(fleet.change(id, "b", TurnChange::Pause));
        assert!(fleet.change(id, "a", TurnChange::Continue));
        assert!(fleet.change(id, "a", TurnChange::Continue), "a retry");
        assert!(!fleet.change(id, "b", TurnChange::Continue));
        fleet.end(id, "b", End::Done(0));
        assert!(!fleet.take(id, "c"), "the pause has ended with its turn");
    }
}

#[test]
fn only_deploys_pass_the_turn_of_an_absent_host() {
    for (stalled, later, passes) in [
        (Rollout::reboot(), Rollout::new("web"), true),
        (Rollout::reboot(), replacement(), true),
        (Rollout::reboot(), Rollout::reboot(), false),
        (Rollout::new("web"), replacement(), true),
        // The earlier release would overwrite it.
        (Rollout::new("web"), Rollout::new("web"), false),
    ] {
        let mut fleet = Fleet::new();
        let stalled = fleet.send(stalled);
        fleet.take(stalled, "a");
        let later = fleet.send(later);
        assert!(!fleet.take(later, "b"));
        assert!(fleet.change(stalled, "a", TurnChange::MarkAbsent));
        assert!(!fleet.take(stalled, "c"), "the absent host keeps its slot");
        assert!(!fleet.take(later, "a"));
        assert_eq!(fleet.take(later, "b"), passes);
    }
}

#[test]
fn a_host_that_returns_continues_only_after_the_turn_that_has_passed_it() {
    let mut fleet = Fleet::new();
    let reboot = fleet.send(Rollout::reboot());
    fleet.take(reboot, "a");
    fleet.change(reboot, "a", TurnChange::MarkAbsent);
    let deploy = fleet.send(Rollout::new("web"));
    assert!(fleet.take(deploy, "b"));
    assert!(fleet.change(reboot, "a", TurnChange::Pause));
    assert!(!fleet.change(reboot, "a", TurnChange::Continue));
    assert!(fleet.change(deploy, "b", TurnChange::Pause));
    assert!(fleet.change(reboot, "a", TurnChange::Continue));
    assert!(!fleet.change(deploy, "b", TurnChange::Continue));
}

#[test]
fn a_host_that_is_down_is_neither_awaited_nor_repaired() {
    let mut fleet = Fleet::new();
    let id = fleet.send(Rollout::new("web"));
    fleet.end(id, "a", End::Done(0));
    fleet.take(id, "b");
    assert!(!fleet.progress(id, "b", "").is_repair_pending);
    let command = RunCommand::Describe {
        host: host("c"),
        description: HostDescription {
            labels: [idle_label("web")].into(),
            ..HostDescription::default()
        },
    };
    fleet.apply(&Operation::Runs { command });
    for (down, counts) in [("", true), ("c", false)] {
        let progress = fleet.progress(id, "b", down);
        assert_eq!(progress.has_waiting_host, counts);
        assert_eq!(progress.is_repair_pending, counts);
    }
    fleet.end(id, "b", End::Done(0));
    let progress = fleet.progress(id, "a", "c");
    assert!(progress.is_open && !progress.is_under_way);
}

#[test]
fn the_encoding_of_changed_turns_is_as_released() {
    let mut fleet = Fleet::new();
    let id = fleet.send(Rollout::new("web"));
    fleet.take(id, "a");
    let mut marks = Vec::new();
    SavedMarks::encode(fleet.test.region.runs(), &mut marks);
    assert_eq!(marks, [0; 0], "an older version can read the snapshot");
    fleet.change(id, "a", TurnChange::Pause);
    SavedMarks::encode(fleet.test.region.runs(), &mut marks);
    let change = Operation::ChangeTurn {
        id,
        host: host("a"),
        change: TurnChange::Pause,
    };
    let host = host("a");
    Format::new("turn-changes", turn_changes::VERSION)
        .with::<TurnChange>("TurnChange")
        .with::<TurnMark>("TurnMark")
        .with::<RolloutProgress>("RolloutProgress")
        .with_bytes("marks", marks)
        .with_bytes("change", wire::encode_operation(&change))
        .with_bytes(
            "others",
            wire::encode_query(&Query::OtherTurns { id, host }),
        )
        .assert_unchanged();
}
