//! The orderly reboot of a drained host is only a notice, unless it costs something or takes too
//! long.

use hivemind_core::ProblemSeverity::{Critical, Notice, Warning};
use hivemind_core::machine::MachineInput;
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::{ExpectedDuring, QUORUM_PROBLEM, Symptom};

use super::network::{Network, NodeKind, keys_of, seconds};
use super::problems::{assert_causes, causes, cluster, lose_services};

fn commit(net: &mut Network, at: &str, operation: ControlOperation) {
    let request = net.nodes[at].replies.len() as u64;
    net.propose(at, request, operation);
    net.run(seconds(2));
}

fn set_drained(net: &mut Network, host: &str, is_drained: bool) {
    let key = keys_of(host).0;
    commit(
        net,
        "v2",
        ControlOperation::SetDrained {
            key,
            is_drained,
            reason: None,
        },
    );
}

fn stop(net: &mut Network, host: &str) {
    let node = net.node(host);
    commit(
        net,
        host,
        ControlOperation::AnnounceRestart {
            node,
            grace: seconds(10),
        },
    );
    net.kill(host);
}

fn drain_and_stop(net: &mut Network, host: &str) {
    set_drained(net, host, true);
    stop(net, host);
}

fn fail_applications(net: &mut Network, host: &str) {
    let named = |name| Symptom::new(ProblemKind::Role, name, name);
    let symptoms = vec![
        named("check").expected(ExpectedDuring::Drain),
        named("nginx")
            .expected(ExpectedDuring::Reboot)
            .with_severity(Critical),
    ];
    net.handle(host, MachineInput::DriverSymptoms { symptoms });
}

/// The ids of the problems that are not notices.
fn alarms(net: &mut Network, at: &str) -> Vec<String> {
    let faults = causes(net, at)
        .into_iter()
        .filter(|cause| cause.severity > Notice);
    faults.map(|cause| cause.id).collect()
}

#[track_caller]
fn run_without_alarm(net: &mut Network, count: u64) {
    for _ in 0..count / 2 {
        net.run(seconds(2));
        assert_eq!(alarms(net, "h2"), [""; 0]);
    }
}

#[test]
fn a_rolling_reboot_of_drained_hosts_causes_only_notices() {
    let mut net = cluster();
    net.start_in_site("b1", NodeKind::Host, &["v1"], "b", false);
    net.run(seconds(10));
    for host in ["v1", "v2", "v3", "h1", "b1"] {
        set_drained(&mut net, host, true);
        fail_applications(&mut net, host);
        run_without_alarm(&mut net, 4);
        stop(&mut net, host);
        run_without_alarm(&mut net, 40);
        assert_causes(&mut net, "h2", &[(&format!("host/{host}/down"), Notice)]);

        net.restart(host);
        fail_applications(&mut net, host);
        run_without_alarm(&mut net, 10);
        net.handle(host, MachineInput::DriverSymptoms { symptoms: vec![] });
        set_drained(&mut net, host, false);
        assert_causes(&mut net, "h2", &[]);
    }
}

#[test]
fn each_notice_of_a_reboot_becomes_an_alarm_if_it_lasts() {
    let mut net = cluster();
    drain_and_stop(&mut net, "v3");
    drain_and_stop(&mut net, "h1");
    net.restart("h1");
    fail_applications(&mut net, "h1");
    // This proxy fails without a reboot.
    set_drained(&mut net, "h2", true);
    fail_applications(&mut net, "h2");
    net.run(seconds(100));
    assert_eq!(alarms(&mut net, "v1"), ["host/h2/nginx"]);

    net.kill("v1");
    net.restart("v1");
    net.run(seconds(780));
    assert_eq!(alarms(&mut net, "v1"), ["host/h2/nginx"]);
    net.run(seconds(30));
    let mut overdue = alarms(&mut net, "v1");
    overdue.sort();
    assert_eq!(
        overdue,
        [
            "host/h1/check",
            "host/h1/nginx",
            "host/h2/check",
            "host/h2/nginx",
            "host/v3/down"
        ]
    );
}

#[test]
fn a_drain_hides_no_earlier_problem() {
    let mut net = cluster();
    fail_applications(&mut net, "h1");
    set_drained(&mut net, "h1", true);
    net.run(seconds(3));
    assert_causes(
        &mut net,
        "v1",
        &[("host/h1/check", Warning), ("host/h1/nginx", Critical)],
    );
}

#[test]
fn a_stop_is_an_alarm_unless_it_is_drained_orderly_and_harmless() {
    type Story = fn(&mut Network);
    let stories: [(&str, Story); 9] = [
        ("host/v3/down", |net| stop(net, "v3")),
        ("host/v3/down", |net| {
            set_drained(net, "v3", true);
            net.kill("v3");
        }),
        ("host/v3/down", |net| {
            stop(net, "v3");
            set_drained(net, "v3", true);
        }),
        ("host/v3/down", |net| {
            drain_and_stop(net, "v3");
            set_drained(net, "v3", false);
        }),
        ("host/v3/down", |net| {
            drain_and_stop(net, "v3");
            net.restart("v3");
            net.run(seconds(5));
            net.kill("v3");
        }),
        ("host/v3/down", |net| {
            drain_and_stop(net, "v3");
            lose_services(net, "v2", "v3", 1);
        }),
        ("host/dns/down", |net| {
            net.start("dns", NodeKind::Subscriber, &["v1"]);
            net.run(seconds(5));
            drain_and_stop(net, "dns");
        }),
        ("host/h1/down", |net| {
            drain_and_stop(net, "v3");
            net.kill("h1");
        }),
        (QUORUM_PROBLEM, |net| {
            set_drained(net, "v1", true);
            drain_and_stop(net, "v3");
            stop(net, "v1");
        }),
    ];
    for (number, (expected, story)) in stories.into_iter().enumerate() {
        let mut net = cluster();
        story(&mut net);
        net.run(seconds(45));
        assert_eq!(alarms(&mut net, "v2"), [expected], "story {number}");
    }
}
