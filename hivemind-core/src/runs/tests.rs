//! Tests of the executor against voters that lie, and of the rules of the region. The simulator
//! tests both together under faults.

use std::sync::Arc;

use hivemind_membership::fixture::FakeKeys;
use hivemind_records::wire::encode_operation;
use hivemind_records::{Operation, Rollouts, TurnOutlook};
use hivemind_types::is_continuation;

use super::journal::MAX_ENTRIES;
use super::*;
use crate::groups::{Access, ReplicatedData as _};
use crate::ids::{ClusterId, NodeName};
use crate::keys::Keys as _;
use crate::regions::{RegionState, RunCommand, RunError};
use crate::settings::Settings;
use crate::time::Timestamp;
use crate::wire::host_selector::{HostDescription, MAX_DESCRIPTION_BYTES};
use crate::wire::run::{
    End, Progress, Rollout, RunId, RunReport, RunRequest, RunSpec, SignedRun, TargetResult,
    TargetState,
};
use crate::wire::run_order::{Order, Step};
use crate::wire::target_tree::TargetTree;

const NOW: Timestamp = Timestamp(1_000_000);

fn name(text: &str) -> NodeName {
    NodeName::new(text).unwrap()
}

fn hosts() -> Vec<NodeName> {
    ["web1", "web2", "web3"].map(name).into()
}

fn sign(nonce: u128, spec: RunSpec) -> SignedRun {
    let created = Timestamp(NOW.0 + nonce as u64);
    let targets = TargetTree::new(hosts()).root();
    RunRequest {
        cluster: ClusterId(1),
        nonce,
        created,
        targets,
        spec,
    }
    .sign(&FakeKeys::of(1))
}

fn offer(run: SignedRun) -> Order {
    let proof = TargetTree::new(hosts()).proof(&name("web1")).unwrap();
    Order {
        id: RunId(run.request.nonce as u64),
        run: Arc::new(run),
        proof,
        step: Step::Offer,
    }
}

/// An executor whose disk completes each write at once.
struct TestHost {
    name: NodeName,
    executor: Executor,
    disk: Result<Journal, String>,
    boots: u64,
    now: Timestamp,
    starts: usize,
    /// What the key of the sender may do.
    rule: &'static str,
}

impl TestHost {
    fn new(host: &str) -> Self {
        let executor = Executor::new(
            name(host),
            Journal::default(),
            Arc::new(FakeKeys::of(9)),
            Settings::default(),
            0,
        );
        TestHost {
            name: name(host),
            executor,
            disk: Ok(Journal::default()),
            boots: 0,
            now: NOW,
            starts: 0,
            rule: "shellcommand",
        }
    }

    fn crash(&mut self) {
        self.boots += 1;
        self.executor = Executor::new(
            self.name.clone(),
            self.disk.clone().unwrap(),
            Arc::new(FakeKeys::of(9)),
            Settings::default(),
            self.boots,
        );
    }

    /// Returns the last report.
    fn handle(&mut self, order: &Order, step: Step) -> Option<Progress> {
        let rules = [format!("{}={}", self.rule, FakeKeys::of(1).public())
            .parse()
            .unwrap()];
        self.executor.handle_order(
            Order {
                step,
                ..order.clone()
            },
            &rules,
            self.now,
        );
        let mut last = None;
        while let Some(output) = self.executor.poll_output() {
            match output {
                ExecutorOutput::Report(report) => last = Some(report.progress),
                ExecutorOutput::Save(bytes) => {
                    let saved = self
                        .disk
                        .as_mut()
                        .map(|disk| *disk = Journal::decode(&bytes).unwrap());
                    self.executor
                        .handle_saved(saved.map_err(|error| error.clone()));
                }
                ExecutorOutput::Start(order) => {
                    assert!(
                        self.disk
                            .as_ref()
                            .unwrap()
                            .get(order.run.request.nonce)
                            .is_some(),
                        "the journal is on disk first"
                    );
                    self.starts += usize::from(!is_continuation(&order));
                }
                ExecutorOutput::Stop(_) => {}
            }
        }
        last
    }

    /// Offers a run, and starts it if the host takes it. Returns the name of the state that
    /// follows.
    fn run(&mut self, order: &Order) -> &'static str {
        let mut progress = self.handle(order, Step::Offer);
        if let Some(Progress::Reached(TargetState::Taken { token })) = progress {
            progress = self.handle(order, Step::Start { token });
        }
        state_of(progress)
    }
}

fn state_of(progress: Option<Progress>) -> &'static str {
    match progress.unwrap() {
        Progress::Reached(state) => state.name(),
        Progress::Declined(_) => "declined",
    }
}

#[test]
fn a_stolen_voter_can_neither_start_change_redirect_nor_repeat_a_run() {
    let mut host = TestHost::new("web1");
    let signed = sign(1, RunSpec::program(["true"]));
    let own = signed.request.clone().sign(&FakeKeys::of(2));
    let mut changed = signed.clone();
    changed.request.spec.retries = 9;
    let other_method = sign(
        2,
        RunSpec::new(
            crate::wire::run::MethodName::new("backup").unwrap(),
            ["all"],
        ),
    );
    for forged in [own, changed, other_method].map(offer) {
        assert_eq!(host.run(&forged), "declined");
        host.handle(&forged, Step::Start { token: 1 });
    }
    let order = offer(signed);
    let mut other = TestHost::new("db1");
    assert_eq!(
        (other.run(&order), other.starts, host.starts),
        ("declined", 0, 0)
    );
    assert_eq!(host.run(&order), "running");
    host.crash();
    assert_eq!(
        host.run(&Order {
            id: RunId(77),
            ..order.clone()
        }),
        "declined"
    );
    assert_eq!((host.run(&order), host.starts), ("interrupted", 1));
}

#[test]
fn a_forgotten_run_is_refused_whatever_the_clock_says() {
    let mut host = TestHost::new("web1");
    let orders: Vec<Order> = (1..=MAX_ENTRIES as u128 + 2)
        .map(|nonce| offer(sign(nonce, RunSpec::program(["true"]))))
        .collect();
    for order in &orders {
        assert_eq!(host.run(order), "running");
        host.executor
            .handle_end(order.run.request.nonce, TargetResult::new(End::Done(0), ""));
    }
    host.crash();
    host.now = Timestamp(0);
    assert_eq!(
        (host.run(&orders[0]), host.starts),
        ("declined", orders.len())
    );
    let mut patient = RunSpec::program(["true"]);
    patient.expires_ms *= 2;
    assert_eq!(
        host.run(&offer(sign(0, patient))),
        "running",
        "an older run that expires later is not mistaken for one"
    );
}

#[test]
fn an_interrupted_command_starts_again_only_as_often_as_its_run_asks() {
    let mut spec = RunSpec::program(["true"]);
    spec.retries = 1;
    let mut host = TestHost::new("web1");
    let order = offer(sign(1, spec));
    assert_eq!(host.run(&order), "running");
    for expected in ["running", "interrupted", "interrupted"] {
        host.crash();
        assert_eq!(
            (
                state_of(host.handle(&order, Step::Start { token: 0 })),
                host.starts
            ),
            (expected, 2)
        );
    }
}

#[test]
fn nothing_starts_with_an_old_journal_a_full_disk_or_a_clock_after_the_expiry() {
    let mut host = TestHost::new("web1");
    let order = offer(sign(1, RunSpec::program(["true"])));
    let Some(Progress::Reached(TargetState::Taken { token })) = host.handle(&order, Step::Offer)
    else {
        panic!("not taken")
    };
    host.crash();
    assert_eq!(
        state_of(host.handle(&order, Step::Start { token })),
        "interrupted"
    );
    host.disk = Err("full".to_owned());
    assert_eq!(
        host.run(&offer(sign(2, RunSpec::program(["true"])))),
        "refused"
    );
    host.now = Timestamp(u64::MAX);
    assert_eq!(
        (
            host.run(&offer(sign(3, RunSpec::program(["true"])))),
            host.starts
        ),
        ("declined", 0)
    );
}

#[test]
fn a_host_tells_a_restored_cluster_whether_it_has_started_a_command() {
    let mut host = TestHost::new("web1");
    let [ended, crashed, running, unknown] =
        [1, 2, 3, 4].map(|nonce| offer(sign(nonce, RunSpec::program(["true"]))));
    host.run(&ended);
    host.executor
        .handle_end(1, TargetResult::new(End::Done(0), ""));
    host.run(&crashed);
    host.crash();
    host.run(&running);
    for (order, state) in [
        (ended, "done"),
        (crashed, "interrupted"),
        (running, "running"),
        (unknown, "cancelled"),
    ] {
        assert_eq!(
            state_of(host.handle(&order, super::executor::STOP_WAITING)),
            state
        );
        assert_eq!(host.run(&order), state, "a late offer changes nothing");
    }
    assert_eq!(host.starts, 3);
}

struct TestRegion(RegionState, Timestamp);

impl TestRegion {
    fn apply(
        &mut self,
        command: Operation,
    ) -> Result<hivemind_records::Reply, hivemind_records::Refusal> {
        hivemind_records::wire::decode_result(&self.0.apply(&encode_operation(&command), self.1))
            .unwrap()
    }

    fn send(&mut self, nonce: u128, spec: RunSpec) -> RunId {
        self.send_to(nonce, spec, hosts())
    }

    fn outlook(&self, id: RunId, host: &str) -> TurnOutlook {
        Rollouts(self.0.runs()).outlook(id, "web", &name(host))
    }

    fn send_to(&mut self, nonce: u128, spec: RunSpec, targets: Vec<NodeName>) -> RunId {
        let command = RunCommand::Send {
            run: Arc::new(sign(nonce, spec)),
            targets,
            author: "ops".into(),
            credential: None,
        };
        let Ok(hivemind_records::Reply::Written(written)) = self.apply(Operation::Runs { command })
        else {
            panic!("refused")
        };
        RunId(written.first.0)
    }

    fn report(&mut self, id: RunId, host: &str, state: TargetState) {
        let nonce = self
            .0
            .runs()
            .run(id)
            .unwrap()
            .summary()
            .signed
            .request
            .nonce;
        let reports = vec![(
            name(host),
            RunReport {
                id,
                nonce,
                progress: Progress::Reached(state),
            },
        )];
        self.apply(Operation::Runs {
            command: RunCommand::Update {
                reports,
                revoked: Vec::new(),
            },
        })
        .unwrap();
    }

    fn states(&self, id: RunId) -> Vec<&'static str> {
        self.0
            .runs()
            .run(id)
            .unwrap()
            .targets()
            .values()
            .map(|target| target.state.name())
            .collect()
    }

    fn wait(&mut self, ms: u64) {
        self.1.0 += ms;
        if let Some(command) = self.0.due_command(self.1) {
            self.0.apply(&command, self.1);
        }
        assert_eq!(self.0.due_command(self.1), None);
    }
}

const TAKEN: TargetState = TargetState::Taken { token: 1 };

fn done(status: i32) -> TargetState {
    TargetState::Ended(Box::new(TargetResult::new(End::Done(status), "")))
}

#[test]
fn hosts_take_turns_and_a_failure_stops_the_run() {
    let mut region = TestRegion(RegionState::new(), NOW);
    let mut spec = RunSpec::program(["true"]);
    spec.at_once = 2;
    spec.stop_after = 1;
    let id = region.send(1, spec.clone());
    assert_eq!(region.send(1, spec), id, "a repeated request adds no run");
    ["web1", "web2", "web3"]
        .into_iter()
        .for_each(|host| region.report(id, host, TAKEN));
    assert_eq!(region.states(id), ["taken", "taken", "waiting"]);
    region.report(id, "web1", done(3));
    ["web1", "web3"]
        .into_iter()
        .for_each(|host| region.report(id, host, TAKEN));
    assert_eq!(region.states(id), ["done", "taken", "cancelled"]);
}

#[test]
fn a_host_takes_the_runs_of_one_subject_in_order_until_they_expire() {
    let mut region = TestRegion(RegionState::new(), NOW);
    let mut spec = RunSpec::program(["true"]);
    spec.timeout_ms = 3_600_000;
    let first = region.send(1, spec.clone());
    let second = region.send(2, spec.clone());
    region.report(first, "web1", done(0));
    ["web1", "web2"]
        .into_iter()
        .for_each(|host| region.report(second, host, TAKEN));
    assert_eq!(region.states(second), ["taken", "waiting", "waiting"]);
    let mut snapshot = Vec::new();
    assert!(region.0.encode_part(&mut None, usize::MAX, &mut snapshot));
    region.0 = RegionState::decode(&snapshot).unwrap();
    region.wait(spec.expires_ms);
    assert_eq!(region.states(second), ["taken", "expired", "expired"]);
    region.wait(2 * spec.timeout_ms);
    assert_eq!(region.states(second), ["interrupted", "expired", "expired"]);
    let audit = region
        .0
        .streams()
        .find(|stream| stream.name.as_str() == "runs")
        .unwrap();
    assert_eq!(
        audit.records,
        2 + 6,
        "one record for each run and each result"
    );
}

#[test]
fn two_rollouts_of_one_service_never_work_at_the_same_time() {
    let mut region = TestRegion(RegionState::new(), NOW);
    let spec = RunSpec::program(["true"]).with_rollout(Rollout::new("web"));
    let first = region.send(1, spec.clone());
    let second = region.send(2, spec);
    region.report(first, "web1", done(0));
    region.report(first, "web2", TAKEN);
    region.report(second, "web1", TAKEN);
    assert_eq!(region.states(second), ["waiting"; 3]);
    region.report(first, "web2", done(0));
    region.report(second, "web1", TAKEN);
    region.report(first, "web3", TAKEN);
    assert_eq!(region.states(first), ["done", "done", "waiting"]);
    assert_eq!(region.states(second), ["taken", "waiting", "waiting"]);
}

#[test]
fn the_signature_covers_the_rollout() {
    let mut host = TestHost::new("web1");
    let signed = sign(
        1,
        RunSpec::program(["true"]).with_rollout(Rollout::new("web")),
    );
    for rollout in [None, Some(Rollout::new("db"))] {
        let mut changed = signed.clone();
        changed.request.spec.rollout = rollout;
        assert_eq!(host.run(&offer(changed)), "declined");
    }
    assert_eq!(host.run(&offer(signed)), "running");
}

#[test]
fn only_the_cluster_writes_the_records_about_runs() {
    let stream = crate::regions::StreamName::new("runs").unwrap();
    let subject = crate::regions::Subject::new("web1.command.a.b").unwrap();
    let records = vec![crate::regions::NewRecord::new(subject, "{}".into())];
    let command = Operation::Write {
        stream,
        records: records.into(),
        author: "web1".into(),
        batch: None,
    };
    let mut region = TestRegion(RegionState::new(), NOW);
    assert_eq!(
        region
            .0
            .check(&encode_operation(&command), u64::MAX, &Access::FULL),
        Ok(())
    );
    assert_eq!(
        region.apply(command),
        Err(hivemind_records::Refusal::Run(RunError::ReservedStream))
    );
}

#[test]
fn a_host_obeys_one_cluster_and_runs_a_limited_number_of_commands_at_once() {
    let mut host = TestHost::new("web1");
    let orders: Vec<Order> = (1..=40)
        .map(|nonce| offer(sign(nonce, RunSpec::program(["true"]))))
        .collect();
    let tokens: Vec<_> = orders
        .iter()
        .map(|order| host.handle(order, Step::Offer))
        .collect();
    for (order, taken) in orders.iter().zip(tokens) {
        let Some(Progress::Reached(TargetState::Taken { token })) = taken else {
            panic!("not taken")
        };
        host.handle(order, Step::Start { token });
    }
    assert_eq!(host.starts, super::executor::MAX_ACTIVE);
    host.crash();
    let foreign = RunRequest {
        cluster: ClusterId(2),
        ..sign(50, RunSpec::program(["true"])).request
    };
    assert_eq!(host.run(&offer(foreign.sign(&FakeKeys::of(1)))), "declined");
}

#[test]
fn the_times_of_one_key_do_not_affect_the_runs_of_another() {
    let mut journal = Journal::default();
    let spec = RunSpec::program(["true"]);
    for nonce in 0..=MAX_ENTRIES as u128 {
        let hostile = RunRequest {
            created: Timestamp(u64::MAX),
            ..sign(nonce, spec.clone()).request
        }
        .sign(&FakeKeys::of(2));
        journal.entry(RunId(nonce as u64), &hostile, |_| false);
    }
    assert!(!journal.may_be_forgotten(&sign(1_000, spec)));
}

#[test]
fn a_cancelled_run_cannot_be_sent_again_after_it_was_removed() {
    let mut region = TestRegion(RegionState::new(), NOW);
    let spec = RunSpec::program(["x".repeat(60_000)]);
    let ids: Vec<RunId> = (1..600)
        .map(|nonce| {
            let id = region.send(nonce, spec.clone());
            region
                .apply(Operation::Runs {
                    command: RunCommand::Cancel {
                        id,
                        author: "ops".into(),
                        is_forced: false,
                    },
                })
                .unwrap();
            id
        })
        .collect();
    assert!(region.0.runs().run(ids[0]).is_none());
    assert_eq!(
        (region.send(1, spec), region.0.runs().open_runs().count()),
        (ids[0], 0)
    );
}

#[test]
fn a_clock_that_jumps_ahead_expires_no_run() {
    let mut region = TestRegion(RegionState::new(), NOW);
    let id = region.send(1, RunSpec::program(["true"]));
    region.1.0 += 1 << 40;
    region.apply(Operation::BeginTerm {}).unwrap();
    region.wait(1);
    assert_eq!(region.states(id), ["waiting"; 3]);
}

#[test]
fn a_description_of_a_host_has_a_size_limit() {
    let description = HostDescription {
        labels: ["x".repeat(MAX_DESCRIPTION_BYTES)].into(),
        ..HostDescription::default()
    };
    let result = TestRegion(RegionState::new(), NOW).apply(Operation::Runs {
        command: RunCommand::Describe {
            host: name("web1"),
            description,
        },
    });
    assert_eq!(result, Err(RunError::TooLong.into()));
}

fn rollout() -> RunSpec {
    RunSpec::program(["true"]).with_rollout(Rollout::new("web"))
}

fn replacement() -> RunSpec {
    let mut spec = rollout();
    spec.rollout.as_mut().unwrap().replaces = true;
    spec
}

fn reboot() -> RunSpec {
    RunSpec::program([""; 0]).with_rollout(Rollout::reboot())
}

fn ended(end: End) -> TargetState {
    TargetState::Ended(Box::new(TargetResult::new(end, "")))
}

#[test]
fn a_replacement_cancels_only_the_turns_of_its_service_and_hosts() {
    let mut region = TestRegion(RegionState::new(), NOW);
    let bad = region.send(1, rollout());
    let other = region.send(2, rollout().with_rollout(Rollout::new("db")));
    region.report(bad, "web1", TAKEN);
    let good = region.send_to(3, replacement(), vec![name("web1"), name("web2")]);
    assert_eq!(region.states(bad), ["taken", "cancelled", "waiting"]);
    assert_eq!(region.states(other), ["waiting"; 3]);
    let turns = Rollouts(region.0.runs()).replaced_turns(good);
    let turns: Vec<_> = turns
        .iter()
        .map(|turn| (turn.run, turn.host.as_str(), turn.is_active))
        .collect();
    assert_eq!(turns, [(bad, "web1", true), (bad, "web2", false)]);
    assert_eq!(region.outlook(bad, "web1").replaced_by, Some(good));
    assert_eq!(region.outlook(bad, "web3").replaced_by, None);

    region.report(bad, "web1", ended(End::Refused));
    region.report(bad, "web3", TAKEN);
    assert_eq!(region.states(bad), ["cancelled", "cancelled", "taken"]);
    let summary = region.0.runs().run(bad).unwrap().summary();
    assert_eq!(
        summary.cancellation, None,
        "replaced turns are not failures"
    );
}

#[test]
fn a_turn_is_overdue_only_while_its_rollout_goes_on_without_the_host() {
    let mut region = TestRegion(RegionState::new(), NOW);
    let first = region.send(1, rollout());
    let second = region.send(2, rollout());
    region.report(first, "web1", done(0));
    region.report(first, "web2", done(0));
    assert!(!region.outlook(first, "web3").has_overdue_turn);
    region.report(second, "web1", done(0));
    assert!(region.outlook(first, "web3").has_overdue_turn);
    assert!(!region.outlook(second, "web3").has_overdue_turn);
    region.wait(rollout().expires_ms);
    assert!(!region.outlook(first, "web3").has_overdue_turn);
}

#[test]
fn a_reboot_overlaps_no_other_turn_and_lets_only_a_replacement_pass() {
    let mut region = TestRegion(RegionState::new(), NOW);
    let mut unlimited = reboot();
    unlimited.at_once = 0;
    let id = region.send(1, unlimited);
    region.report(id, "web1", TAKEN);
    region.report(id, "web2", TAKEN);
    assert_eq!(region.states(id), ["taken", "waiting", "waiting"]);
    let rollback = region.send(2, replacement());
    for (nonce, spec) in [(3, reboot()), (4, rollout())] {
        let other = region.send_to(nonce, spec, vec![name(&format!("db{nonce}"))]);
        region.report(other, &format!("db{nonce}"), TAKEN);
        assert_eq!(region.states(other), ["waiting"]);
    }
    region.report(rollback, "web2", TAKEN);
    assert_eq!(region.states(rollback), ["waiting"; 3]);
    region.report(id, "web1", done(0));
    region.report(rollback, "web2", TAKEN);
    region.report(id, "web3", TAKEN);
    assert_eq!(region.states(rollback), ["waiting", "taken", "waiting"]);
    assert_eq!(region.states(id), ["done", "waiting", "waiting"]);
}

#[test]
fn a_reboot_skips_an_absent_host_and_stops_at_a_failure() {
    let mut region = TestRegion(RegionState::new(), NOW);
    let id = region.send(1, reboot());
    region.report(id, "web1", ended(End::Expired));
    region.report(id, "web2", TAKEN);
    assert_eq!(region.states(id), ["expired", "taken", "waiting"]);
    region.report(id, "web2", done(124));
    assert_eq!(region.states(id), ["expired", "done", "cancelled"]);
}

#[test]
fn a_reboot_continues_after_each_boot_but_never_starts_again() {
    let mut spec = reboot();
    spec.retries = 5;
    let order = offer(sign(1, spec));
    let mut host = TestHost::new("web1");
    assert_eq!(host.run(&order), "running");
    host.now = Timestamp(u64::MAX);
    for step in [
        Step::Start { token: 0 },
        Step::Start { token: 7 },
        Step::Offer,
    ] {
        host.crash();
        assert_eq!(state_of(host.handle(&order, step)), "running");
    }
    assert_eq!(host.starts, 1);
    let mut without_journal = TestHost::new("web1");
    let progress = without_journal.handle(&order, Step::Start { token: 0 });
    assert_eq!(state_of(progress), "interrupted");
}

#[test]
fn a_reboot_needs_its_own_rule_or_any_command() {
    let with_command = RunSpec::program(["true"]).with_rollout(Rollout::reboot());
    let cases = [
        ("shellcommand", reboot(), "running"),
        ("rolling-reboot", reboot(), "running"),
        ("rolling-reboot", with_command, "declined"),
        ("rollout", reboot(), "declined"),
        ("reboot", reboot(), "declined"),
    ];
    for (rule, spec, state) in cases {
        let mut host = TestHost::new("web1");
        host.rule = rule;
        assert_eq!(host.run(&offer(sign(1, spec))), state, "{rule}");
    }
    let mut changed = sign(1, rollout());
    changed.request.spec.rollout.as_mut().unwrap().reboots = true;
    assert_eq!(TestHost::new("web1").run(&offer(changed)), "declined");
}

#[test]
fn a_replacement_passes_other_services_but_never_runs_beside_them_on_a_host() {
    let mut region = TestRegion(RegionState::new(), NOW);
    let other = region.send(1, rollout().with_rollout(Rollout::new("db")));
    region.report(other, "web1", TAKEN);
    let rollback = region.send(2, replacement());
    region.report(rollback, "web1", TAKEN);
    region.report(rollback, "web2", TAKEN);
    assert_eq!(region.states(rollback), ["waiting", "taken", "waiting"]);
    region.report(other, "web1", done(0));
    region.report(other, "web2", TAKEN);
    assert_eq!(region.states(other), ["done", "waiting", "waiting"]);
}
