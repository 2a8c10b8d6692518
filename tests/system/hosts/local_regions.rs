//! Regions whose voters are all in one site, while that site is partitioned.

use std::fs;

use hivemind_api::model::Status;
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, send};
use hivemind_test_support::network::Family;
use hivemind_test_support::wait::until;

use crate::cluster::{Cluster, VOTERS};

const HOLDS_REGION: &str = "--regions aurora --roles host,consul_api --set consul_api.region=aurora --set http.anonymous=write";

fn run(host: &Host, line: &str) -> CommandOutput {
    host.hivemind(&line.split_whitespace().collect::<Vec<_>>())
}

/// Retries a command until it succeeds with an output that meets the condition.
fn poll(host: &Host, line: &str, condition: impl Fn(&str) -> bool) {
    let describe = || {
        format!(
            "{line} on {}: {:?}\n{}",
            host.name,
            run(host, line),
            host.log()
        )
    };
    until(describe, || {
        Some(run(host, line)).filter(|output| output.status == 0 && condition(&output.stdout))
    });
}

fn succeed(host: &Host, line: &str) {
    poll(host, line, |_| true);
}

fn join_site(cluster: &Cluster, number: usize, grant: &str, options: &str) -> Host {
    let token = cluster.hosts[0].create_token(&[
        "--regions",
        "aurora",
        "--roles",
        "host,consul_api",
        "--grant",
        grant,
    ]);
    let host = Host::in_network(&cluster.network, number, Family::V4);
    host.set_up(
        &format!("join {token} --set site=aurora {options}")
            .split_whitespace()
            .collect::<Vec<_>>(),
    )
    .success();
    host
}

/// The voters have the addresses up to 10.0.0.3.
fn drop_from_voters(hosts: &[&Host], condition: &str) {
    for host in hosts {
        host.namespaces.sh(&format!(
            "nft 'flush ruleset; add table ip link; add chain ip link in {{ type filter hook input priority 0; }}
                  add chain ip link out {{ type filter hook output priority 0; }}
                  add rule ip link in ip saddr 10.0.0.0/30 {condition} drop'"
        ));
    }
}

fn cut(hosts: &[&Host]) {
    drop_from_voters(hosts, "");
    for host in hosts {
        host.namespaces
            .sh("nft add rule ip link out ip daddr 10.0.0.0/30 drop");
    }
}

#[test]
fn sessions_in_a_site_end_with_their_hosts_and_not_with_its_link() {
    let cluster = Cluster::new(1, Family::V4);
    let voter = &cluster.hosts[0];
    run(voter, "timing --release-after 8s").success();
    let keeper = join_site(&cluster, 4, "write */*", HOLDS_REGION);
    let reader = join_site(&cluster, 5, "read global/*", "");
    let _keeper_daemon = keeper.start_daemon();
    let daemon = reader.start_daemon();
    run(voter, "region create aurora --voters 1").success();
    succeed(&keeper, "session create lasting --host h4 --region aurora");
    succeed(&keeper, "session create former --host h5 --region aurora");
    succeed(&keeper, "session create remote --host h4");
    send(
        &keeper,
        "PUT",
        "/srv/shop/bound",
        r#"{"name":"bound","endpoints":{},"bound_to_member":true}"#,
    );
    let boots = reader.path("data/region-boots-1");
    until(
        || "h5 knows the region".to_owned(),
        || boots.exists().then_some(()),
    );
    cut(&[&keeper, &reader]);

    // A test cannot change the boot id of the kernel, so the host gets another former one.
    daemon.kill();
    fs::write(&boots, "aurora 0000000000000001\n").unwrap();
    fs::write(reader.path("data/boot-1"), "0000000000000001\n").unwrap();
    let daemon = reader.spawn_daemon(&[]);
    let sessions = "session list --region aurora";
    until(
        || reader.log(),
        || {
            (!fs::read_to_string(&boots)
                .unwrap()
                .contains("0000000000000001"))
            .then_some(())
        },
    );
    poll(&keeper, sessions, |list| !list.contains("former"));

    succeed(&keeper, "session create crashed --host h5 --region aurora");
    daemon.kill();
    poll(&keeper, sessions, |list| !list.contains("crashed"));
    let _daemon = reader.spawn_daemon(&[]);
    until(
        || reader.log(),
        || {
            run(&reader, sessions)
                .stderr
                .contains("lacks the grant")
                .then_some(())
        },
    );
    poll(voter, "session list", |list| !list.contains("remote"));
    succeed(&keeper, "session create later --host h5 --region aurora");

    for host in [&keeper, &reader] {
        host.namespaces.sh("nft flush ruleset");
    }
    until(
        || reader.log(),
        || {
            (!fs::read_to_string(reader.path("data/boot-1"))
                .unwrap()
                .contains("0000000000000001"))
            .then_some(())
        },
    );
    succeed(&keeper, "session create remote --host h4");
    // By the end of this session, the region has checked the ties of the others.
    succeed(&keeper, "session create timer --ttl 3s --region aurora");
    poll(&keeper, sessions, |list| !list.contains("timer"));
    let list = run(&keeper, sessions).success();
    assert!(list.contains("lasting") && list.contains("later"), "{list}");
    assert!(
        run(voter, "srv list shop --json")
            .success()
            .contains("bound")
    );
}

#[test]
fn a_ship_takes_commands_and_has_locks_without_its_link() {
    let cluster = Cluster::new(VOTERS, Family::V4);
    let voter = &cluster.hosts[0];
    let keeper = join_site(
        &cluster,
        4,
        "write */*",
        &format!("--behind-nat {HOLDS_REGION}"),
    );
    let plain = join_site(&cluster, 5, "write */*", "--behind-nat");
    let ship = [&keeper, &plain];
    drop_from_voters(&ship, "ct state new");
    let key_option = format!("--signing-key-file {}", plain.path("key").display());
    let key = run(&plain, &format!("signing-key {key_option}")).success();
    plain.edit_settings(
        "\n[commands]\n",
        &format!("\n[commands]\nallow = [\"shellcommand={}\"]\n", key.trim()),
    );
    let daemons = ship.map(Host::start_daemon);
    run(voter, "region create aurora --voters 1").success();
    succeed(&plain, "kv set --region aurora colour blue");
    // Two of the voters are not the home voter.
    for sender in cluster.hosts.iter().chain([&keeper]) {
        poll(
            sender,
            &format!("run {key_option} --on h5 --wait -- echo ahoy"),
            |output| output == "h5 | ahoy\n",
        );
    }
    check_ashore(voter);
    for asker in &cluster.hosts {
        let file = asker.path("aurora.backup");
        succeed(asker, &format!("backup {} --region aurora", file.display()));
    }

    send(
        &plain,
        "POST",
        "/srv/pump/leader?ttl=1h",
        r#"{"name":"other"}"#,
    );
    succeed(&plain, "lock pump --region aurora --wait 0s -- true");
    assert_eq!(run(&plain, "lock pump --wait 0s -- true").status, 1);
    let misspelt = run(&plain, "lock valve --region auror -- true");
    assert!(
        misspelt.status == 1 && misspelt.stderr.contains("region auror "),
        "{misspelt:?}"
    );

    // The certificates have expired for more than their grace period.
    cut(&ship);
    for (host, daemon) in ship.into_iter().zip(daemons) {
        daemon.kill();
        host.set_clock("+200d");
    }
    let _daemons = ship.map(|host| host.spawn_daemon(&[]));
    succeed(&plain, "lock pump --region aurora -- true");
    assert_ne!(
        run(&plain, "lock valve --wait 0s -- true").status,
        0,
        "no lock falls back to the site"
    );
    succeed(&plain, "session create backup --host h5 --region aurora");
    succeed(&plain, "services");
    for (request, expected) in [
        ("kv/colour?raw", "blue"),
        ("session/create -X PUT", "\"ID\""),
        ("status/leader", "10.0.0.4"),
        ("catalog/nodes", "\"h5\""),
    ] {
        let ask = || {
            keeper.namespaces.sh(&format!(
                "curl -s http://127.0.0.1:8500/v1/{request} || true"
            ))
        };
        until(
            || format!("{request}: {}", ask()),
            || ask().contains(expected).then_some(()),
        );
    }

    drop_from_voters(&ship, "ct state new");
    plain.poll(&["status"], |status: &Status| {
        status.condition == Default::default()
    });
    succeed(&plain, "lock valve -- true");
}

fn check_ashore(voter: &Host) {
    for line in [
        "kv show --region aurora colour",
        "session list --region aurora",
        "lock pump --region aurora -- true",
    ] {
        let refused = run(voter, line);
        assert!(
            refused.status == 1 && refused.stderr.contains("behind NAT"),
            "{line}: {refused:?}"
        );
    }
    poll(voter, "region show aurora", |shown| shown.contains("yes"));
    assert_eq!(run(voter, "voters --can-stop h4").status, 1);
    assert!(!send(voter, "GET", "/metrics", "").contains("region=\"aurora\""));
    let file = voter.path("cluster.backup");
    for command in ["backup", "backup verify"] {
        let output = run(voter, &format!("{command} {}", file.display()));
        assert!(
            output.status == 0 && output.stderr.contains("lacks the regions aurora"),
            "{output:?}"
        );
    }
}
