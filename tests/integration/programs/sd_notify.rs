//! Notifications to the service manager, by the protocol of sd_notify(3).

use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use hivemind_test_support::host::{Host, wait_for_notification};
use hivemind_test_support::wait::TIMEOUT;
use rustix::process::Signal;
use rustix::time::{ClockId, clock_gettime};

/// A watchdog timeout of 100 ms.
const SHORT_WATCHDOG: (&str, &str) = ("WATCHDOG_USEC", "100000");

fn monotonic_microseconds() -> i64 {
    let now = clock_gettime(ClockId::Monotonic);
    now.tv_sec * 1_000_000 + now.tv_nsec / 1_000
}

#[test]
fn a_daemon_is_ready_and_sends_keep_alives_although_no_voter_is_up() {
    let (voter, voter_daemon) = Host::first_voter();
    let token = voter.create_token(&[]);
    let host = Host::new();
    host.join(&[&token], "web1").success();
    drop(voter_daemon);
    let mut daemon = host.spawn_daemon(&[SHORT_WATCHDOG]);
    host.wait_for_notification("WATCHDOG=1");
    assert!(
        host.wait_for_notification("READY=1")
            .contains(&"STATUS=Waiting for the cluster.".to_owned())
    );
    daemon.signal(Signal::HUP);
    daemon.wait_for_log("hivemind_daemon::settings_reload");
    assert!(
        host.wait_for_notification("READY=1")
            .contains(&"RELOADING=1".to_owned())
    );
    let _voter_daemon = voter.start_daemon();
    assert!(
        host.wait_for_notification("READY=1")
            .contains(&"STATUS=Member of the cluster.".to_owned())
    );
    host.wait_for_notification("WATCHDOG=1");
    daemon.stop();
    host.wait_for_notification("STOPPING=1");
}

#[test]
fn a_reload_is_reported_with_its_start_time_and_its_end() {
    let (voter, daemon) = Host::first_voter();
    let before = monotonic_microseconds();
    daemon.signal(Signal::HUP);
    let lines = voter.wait_for_notification("READY=1");
    assert_eq!(lines.len(), 3, "{lines:?}");
    assert_eq!(lines[0], "RELOADING=1");
    let start: i64 = lines[1]
        .strip_prefix("MONOTONIC_USEC=")
        .unwrap()
        .parse()
        .unwrap();
    assert!(
        (before..=monotonic_microseconds()).contains(&start),
        "{lines:?}"
    );
}

#[test]
fn a_watchdog_that_is_invalid_or_for_another_process_gets_no_keep_alives() {
    let (voter, daemon) = Host::first_voter();
    daemon.stop();
    voter.wait_for_notification("STOPPING=1");
    for environment in [
        [SHORT_WATCHDOG, ("WATCHDOG_PID", "1")],
        [("WATCHDOG_USEC", "0"), ("WATCHDOG_PID", "")],
        [("WATCHDOG_USEC", "soon"), ("A", "b")],
    ] {
        let daemon = voter.spawn_daemon(&environment);
        voter.wait_until_member();
        daemon.stop();
        assert_eq!(
            voter.wait_for_notification("STOPPING=1"),
            ["STOPPING=1"],
            "{environment:?}"
        );
    }
}

#[test]
fn the_notify_socket_may_be_abstract_or_missing() {
    let (voter, daemon) = Host::first_voter();
    drop(daemon);
    let name = format!("hivemind-test-{}", std::process::id());
    let service_manager =
        UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name).unwrap()).unwrap();
    service_manager.set_read_timeout(Some(TIMEOUT)).unwrap();
    let daemon = voter.spawn_daemon(&[("NOTIFY_SOCKET", &format!("@{name}"))]);
    wait_for_notification(&service_manager, "READY=1", || voter.log());
    drop(daemon);
    for path in ["", "relative", "/nowhere/notify"] {
        let daemon = voter.spawn_daemon(&[("NOTIFY_SOCKET", path)]);
        assert!(
            (0..2_000).any(|_| voter.hivemind(&["status"]).status == 0),
            "the daemon runs with NOTIFY_SOCKET={path:?}"
        );
        daemon.stop();
    }
}
