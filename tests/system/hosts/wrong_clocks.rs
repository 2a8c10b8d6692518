//! Hosts with wrong system clocks.

use hivemind_api::model::{LoggedEvent, Status};
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::wait::until;
use rustix::process::Signal;
use serde_json::Value;

use crate::cluster::{Cluster, VOTERS};

/// The clock of a machine without a battery.
const IN_1970: &str = "@1970-01-01 00:01:00";
const MONTH_AHEAD: &str = "+31d";
const MONTH_BEHIND: &str = "-31d";
/// Beyond the grace period of all certificates.
const YEAR_AHEAD: &str = "+400d";

/// Restarts the daemon of a host with another clock.
fn restart_with_clock(cluster: &mut Cluster, index: usize, clock: &'static str) {
    cluster.daemons[index].take().unwrap().stop();
    let host = &cluster.hosts[index];
    let month = host.current_month();
    host.set_clock(clock);
    assert_ne!(
        host.current_month(),
        month,
        "libfaketime is missing: install it"
    );
    cluster.daemons[index] = Some(host.start_daemon());
}

#[test]
fn wrong_clocks_cost_no_membership() {
    let mut cluster = Cluster::new(5, Family::V4);
    let before = cluster.member_ids();
    for (index, clock) in [
        (0, IN_1970),
        (1, MONTH_AHEAD),
        (2, MONTH_BEHIND),
        (3, IN_1970),
        (4, MONTH_AHEAD),
    ] {
        restart_with_clock(&mut cluster, index, clock);
        cluster.commit(index.min(VOTERS - 1), &format!("clock {index}"));
    }
    cluster.wait_until_healthy();
    assert_eq!(cluster.member_ids(), before);
    // The time of the log follows a leader whose clock is ahead. The token must still be valid
    // then.
    let token = cluster.hosts[0]
        .hivemind(&["token", "create", "--ttl", "2000h", "--uses", "2"])
        .success();
    for (number, clock) in [(6, IN_1970), (7, MONTH_BEHIND)] {
        let host = Host::in_network(&cluster.network, number, Family::V4);
        host.set_clock(clock);
        host.set_up(&["join", token.trim()]).success();
        cluster.daemons.push(Some(host.start_daemon()));
        cluster.hosts.push(host);
    }
    cluster.wait_until_healthy();
    let before = cluster.member_ids();
    for index in 0..cluster.hosts.len() {
        restart_with_clock(&mut cluster, index, "+0");
    }
    cluster.wait_until_healthy();
    assert_eq!(
        cluster.member_ids(),
        before,
        "correcting the clocks costs no membership either"
    );
}

#[test]
fn a_clock_that_is_a_year_ahead_locks_out_neither_a_voter_nor_a_host() {
    const WEEK_MS: u64 = 7 * 24 * 60 * 60 * 1000;
    let mut cluster = Cluster::new(VOTERS + 1, Family::V4);
    let before = cluster.member_ids();
    let first_expiry = wait_for_certificates(&cluster, 0);
    for index in [0, VOTERS] {
        let renewals = |host: &Host| host.log().matches("renewed the certificate").count();
        let former = renewals(&cluster.hosts[index]);
        restart_with_clock(&mut cluster, index, YEAR_AHEAD);
        let host = &cluster.hosts[index];
        until(|| host.log(), || (renewals(host) > former).then_some(()));
        let status: Status = host.hivemind(&["status", "--json"]).json();
        assert!(
            status.certificate.unwrap().expires_ms < first_expiry + WEEK_MS,
            "a voter with a correct clock has issued it"
        );
    }
    cluster.wait_until_healthy();
    assert_eq!(cluster.member_ids(), before);
}

/// Stops all daemons at once, and starts them at once with another clock.
fn restart_all_with_clock(cluster: &mut Cluster, signal: Signal, clock: &'static str) {
    cluster
        .running()
        .for_each(|(_, daemon)| daemon.signal(signal));
    for daemon in &mut cluster.daemons {
        let status = daemon.take().unwrap().wait();
        assert!(status == Some(0) || signal == Signal::KILL, "{status:?}");
    }
    for host in &cluster.hosts {
        host.set_clock(clock);
    }
    cluster.daemons = cluster
        .hosts
        .iter()
        .map(|host| Some(host.spawn_daemon(&[])))
        .collect();
    cluster.hosts.iter().for_each(Host::wait_until_member);
    cluster.wait_until_healthy();
}

/// Waits until all hosts have renewed certificates that are valid at least until `min_expiry_ms`.
/// Returns the earliest expiry.
fn wait_for_certificates(cluster: &Cluster, min_expiry_ms: u64) -> u64 {
    let expiries = cluster.hosts.iter().map(|host| {
        let status = host.poll(&["status"], |status: &Status| {
            status.certificate.as_ref().is_some_and(|certificate| {
                !certificate.renewal_overdue && certificate.expires_ms >= min_expiry_ms
            })
        });
        status.certificate.unwrap().expires_ms
    });
    expiries.min().unwrap()
}

#[test]
fn a_cluster_that_was_off_for_months_recovers() {
    const DAY_MS: u64 = 24 * 60 * 60 * 1000;
    let mut cluster = Cluster::new(VOTERS + 2, Family::V4);
    let before = cluster.member_ids();
    let mut expiry = wait_for_certificates(&cluster, 0);
    // Certificates are valid for a day, and are accepted for renewal for 90 more days.
    for (days, clock, signal) in [(30, "+30d", Signal::TERM), (80, "+110d", Signal::KILL)] {
        restart_all_with_clock(&mut cluster, signal, clock);
        // A certificate may have been renewed shortly before the stop.
        expiry = wait_for_certificates(&cluster, expiry + (days - 1) * DAY_MS);
        assert_eq!(cluster.member_ids(), before, "after {days} days");
        (0..VOTERS)
            .for_each(|index| cluster.commit(index, &format!("after {days} days, at {index}")));
    }
    // All hosts lose their clocks, and then all clocks are set.
    for (signal, clock) in [(Signal::KILL, IN_1970), (Signal::TERM, "+110d")] {
        restart_all_with_clock(&mut cluster, signal, clock);
        assert_eq!(cluster.member_ids(), before, "at {clock}");
        (0..VOTERS).for_each(|index| cluster.commit(index, &format!("{clock}, at {index}")));
    }
    wait_for_certificates(&cluster, expiry);
    cluster.wait_until_in_sync();
}

#[test]
fn clocks_that_were_ahead_cause_no_trouble_once_they_are_set() {
    const HOUR_MS: u64 = 60 * 60 * 1000;
    let mut cluster = Cluster::new(VOTERS, Family::V4);
    let expiry = wait_for_certificates(&cluster, 0);
    // After half of their lifetime, certificates are renewed.
    restart_all_with_clock(&mut cluster, Signal::TERM, "+13h");
    wait_for_certificates(&cluster, expiry + 12 * HOUR_MS);
    restart_all_with_clock(&mut cluster, Signal::TERM, "+0");
    for host in &cluster.hosts {
        host.poll(&["status"], |status: &Status| {
            status
                .certificate
                .as_ref()
                .is_some_and(|certificate| certificate.expires_ms < expiry + 6 * HOUR_MS)
        });
    }
    let token = cluster.hosts[0].hivemind(&["token", "create"]).success();
    let host = Host::in_network(&cluster.network, VOTERS + 1, Family::V4);
    host.set_up(&["join", token.trim()]).success();
    cluster.daemons.push(Some(host.start_daemon()));
    cluster.hosts.push(host);
    cluster.wait_until_healthy();
    // New events have the correct time again.
    let first = &cluster.hosts[0];
    let last_event_time = || {
        first.hivemind(&["drain", "--allow-outage"]);
        first.hivemind(&["resume"]);
        let events = first.hivemind(&["events", "--json"]).success();
        serde_json::from_str::<LoggedEvent>(events.lines().last()?)
            .ok()?
            .time_ms
    };
    // The first certificates expire a day after the start of the test.
    until(
        || format!("the log clock returns: {:?}", last_event_time()),
        || last_event_time().filter(|time| *time < expiry - 18 * HOUR_MS),
    );
}

#[test]
fn updated_at_never_goes_back_although_clocks_are_set_back_and_leaders_change() {
    let mut cluster = Cluster::with_prepared_hosts(VOTERS, Family::V4, |host| {
        let month = host.current_month();
        host.jump_clock(MONTH_AHEAD);
        assert_ne!(
            host.current_month(),
            month,
            "libfaketime is missing: install it"
        );
        host.jump_clock("+0");
    });
    let mut times = Vec::new();
    let mut change = |host: &Host| {
        let put = || {
            host.hivemind(&[
                "app",
                "put",
                "dm",
                &format!(r#"{{"number":{}}}"#, times.len()),
            ])
        };
        until(
            || format!("the change is written: {:?}", put()),
            || (put().status == 0).then_some(()),
        );
        let application = host.poll(&["app", "list"], |_: &Value| true).to_string();
        let (_, time) = application.split_once(r#""updated_at":""#).unwrap();
        times.push(time.split('"').next().unwrap().to_owned());
    };
    change(&cluster.hosts[0]);
    // Each voter stops once, so the leader of the region changes.
    for (index, clock) in ["-10m", "-20m", "-30m"].into_iter().enumerate() {
        cluster.hosts.iter().for_each(|host| host.jump_clock(clock));
        change(&cluster.hosts[index]);
        cluster.daemons[index].take().unwrap().stop();
        change(&cluster.hosts[(index + 1) % VOTERS]);
        cluster.daemons[index] = Some(cluster.hosts[index].start_daemon());
        cluster.wait_until_healthy();
    }
    assert!(
        times.is_sorted() && times.first() < times.last(),
        "{times:?}"
    );
}

#[test]
fn init_refuses_an_unset_clock() {
    let network = VirtualNetwork::new();
    let host = Host::in_network(&network, 1, Family::V4);
    host.set_clock(IN_1970);
    assert_eq!(host.set_up(&["init", "--roles", "observer,host"]).status, 1);
    assert!(
        !host.path("data/unfinished").exists() && !host.path("node.toml").exists(),
        "nothing was written"
    );
}
