//! Seeds that are DNS names.

use hivemind_test_support::host::Host;

/// An admitted host that has not started yet, and whose seeds are replaced.
fn admitted_host(voter: &Host, seeds: &str) -> Host {
    let token = voter.create_token(&[]);
    let host = Host::new();
    host.join(&[&token], "web1").success();
    let settings = host.read_settings();
    let old = settings
        .lines()
        .find(|line| line.starts_with("seeds = "))
        .unwrap();
    host.edit_settings(old, &format!("seeds = {seeds}"));
    host
}

/// The port on which other nodes connect to the voter.
fn peer_port(voter: &Host) -> String {
    let settings = voter.read_settings();
    let listen = settings
        .lines()
        .find_map(|line| line.strip_prefix("listen = "))
        .unwrap();
    listen
        .trim_matches('"')
        .rsplit_once(':')
        .unwrap()
        .1
        .to_owned()
}

#[test]
fn a_node_can_join_with_only_a_dns_name_as_its_seed() {
    let (voter, _daemon) = Host::first_voter();
    let seed = format!("localhost:{}", peer_port(&voter));
    let host = admitted_host(&voter, &format!("[\"{seed}\"]"));
    let doctor = host.hivemind(&["doctor"]);
    assert!(
        doctor
            .stdout
            .lines()
            .any(|line| line.starts_with("ok    seed") && line.contains(&seed)),
        "{doctor:?}"
    );
    host.start_daemon().stop();
}

#[test]
fn a_name_that_does_not_resolve_is_reported_once_and_the_other_seeds_are_used() {
    let (voter, voter_daemon) = Host::first_voter();
    let unknown = "nowhere.invalid:7";
    let host = admitted_host(
        &voter,
        &format!("[\"{unknown}\", \"localhost:{}\"]", peer_port(&voter)),
    );
    drop(voter_daemon);
    let has_warning = || {
        let output = host.hivemind(&["doctor"]);
        output
            .stdout
            .lines()
            .any(|line| line.starts_with("warn  seed") && line.contains(unknown))
    };
    assert!(has_warning());
    let mut daemon = host.spawn_daemon(&[]);
    daemon.wait_for_log(unknown);
    assert!(has_warning(), "the daemon is running, but not a member");
    let _voter_daemon = voter.start_daemon();
    host.wait_until_member();
    let log = daemon.stop();
    assert!(!log.contains(unknown), "{log}");
}
