//! Hosts behind routers that masquerade their connections, and admit no others.

use std::fs;

use hivemind_api::model::{Member, MemberState, Members, Problems, Status};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, Namespaces, VirtualNetwork};
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::cluster::{Cluster, VOTERS};

/// A host with the address 192.168.1.2, and its router.
fn host_behind_nat(network: &VirtualNetwork, number: usize) -> (Host, Namespaces) {
    let mut host = Host::in_network(network, number, Family::V4);
    let inside = network.add_host_behind(&host.namespaces);
    let router = std::mem::replace(&mut host.namespaces, inside);
    router.sh("echo 1 > /proc/sys/net/ipv4/ip_forward; nft add table ip nat; nft 'add chain ip nat out { type nat hook postrouting priority 100; }'
         nft add rule ip nat out oifname eth0 masquerade random");
    (host, router)
}

fn join(host: &Host, token: &str, options: &[&str]) -> CommandOutput {
    host.hivemind(
        &[
            &[
                "join",
                token.trim(),
                "--name",
                &host.name,
                "--data-dir",
                &host.data_dir(),
            ],
            options,
        ]
        .concat(),
    )
}

fn member(list: &Members, host: &Host) -> Option<Member> {
    list.members
        .iter()
        .find(|member| member.name == host.name)
        .cloned()
}

fn put(host: &Host, value: &str) {
    let put = || host.hivemind(&["kv", "put", "colour", value]);
    until(
        || {
            format!(
                "{} writes; last output: {:?}\n{}",
                host.name,
                put(),
                host.log()
            )
        },
        || (put().status == 0).then_some(()),
    );
}

/// What `hivemind doctor` does not like, except the disk and the clock of the machine that runs the
/// test.
fn warnings(host: &Host) -> Vec<Value> {
    let report: Value = serde_json::from_str(&host.hivemind(&["doctor", "--json"]).stdout).unwrap();
    let is_warning = |check: &&Value| {
        check["status"] != "ok"
            && !["space", "disk", "clock"].contains(&check["check"].as_str().unwrap())
    };
    report["checks"]
        .as_array()
        .unwrap()
        .iter()
        .filter(is_warning)
        .cloned()
        .collect()
}

#[test]
fn a_host_behind_nat_stays_a_member_until_it_fails() {
    let mut cluster = Cluster::new(VOTERS, Family::V4);
    let token = cluster.hosts[0]
        .hivemind(&[
            "token",
            "create",
            "--uses",
            "3",
            "--grant",
            "write */*",
            "--roles",
            "host,dns_processor",
        ])
        .success();
    let (ship, router) = host_behind_nat(&cluster.network, 4);
    let (lost, _other_router) = host_behind_nat(&cluster.network, 5);
    let refused = join(&ship, &token, &["--behind-nat", "--voter"]);
    assert!(
        refused.status == 2 && refused.stderr.contains("cannot vote"),
        "{refused:?}"
    );
    join(&ship, &token, &["--behind-nat"]).success();
    join(&lost, &token, &["--behind-nat"]).success();
    fs::write(
        ship.path("hosts.d/ship.toml"),
        "[[service]]\nname = \"web\"\nport = 80\n",
    )
    .unwrap();
    let key_file = ship.path("key").display().to_string();
    let key = ship
        .hivemind(&["signing-key", "--signing-key-file", &key_file])
        .success();
    let allow = format!("\n[commands]\nallow = [\"shellcommand={}\"]\n", key.trim());
    fs::write(
        ship.path("node.toml"),
        fs::read_to_string(ship.path("node.toml"))
            .unwrap()
            .replace("\n[commands]\n", &allow),
    )
    .unwrap();
    let ship_daemon = ship.start_daemon();
    let lost_daemon = lost.start_daemon();
    let dns = Host::in_network(&cluster.network, 6, Family::V4);
    dns.set_up(&["join", token.trim(), "--roles", "dns_processor"])
        .success();
    let _dns_daemon = dns.start_daemon();
    let list: Members = ship.poll(&["members"], |list: &Members| list.total == 6);
    let joined = member(&list, &ship).unwrap();
    assert!(
        joined.behind_nat && joined.addresses.is_empty(),
        "{joined:?}"
    );
    assert!(ship.hivemind(&["members"]).success().contains("behind NAT"));
    let refused = cluster.hosts[0].hivemind(&["voters", "add", &ship.name]);
    assert!(
        refused.status == 1 && refused.stderr.contains("behind NAT"),
        "{refused:?}"
    );
    let dig = || {
        dns.namespaces
            .sh("dig @127.0.0.1 -p 5300 +short +tries=1 web.service.hive || true")
    };
    until(
        || format!("an address, not {}", dig()),
        || (dig().trim() == "192.168.1.2").then_some(()),
    );
    put(&ship, "blue");
    assert_eq!(lost.hivemind(&["kv", "get", "colour"]).success(), "blue");

    // One host behind NAT runs a command on the other, and reads its output.
    let output = lost.hivemind(&[
        "run",
        "--signing-key-file",
        &key_file,
        "--on",
        &ship.name,
        "--wait",
        "--",
        "echo",
        "ahoy",
    ]);
    assert_eq!(output.success(), format!("{} | ahoy\n", ship.name));

    // The router gets another address, which ends all its mappings.
    router.sh("ip addr del 10.0.0.4/24 dev eth0; ip addr add 10.0.0.44/24 dev eth0");
    put(&ship, "green");
    let leader = cluster.leader(&[0, 1, 2]);
    cluster.daemons[leader].take().unwrap().kill();
    put(&ship, "red");
    cluster.daemons[leader] = Some(cluster.hosts[leader].start_daemon());
    ship_daemon.kill();
    let _ship_daemon = ship.start_daemon();

    // This takes longer than any other failure, so a false alarm about the other host would come
    // first.
    lost_daemon.kill();
    let list: Members = ship.poll(&["members"], |list: &Members| member(list, &lost).is_none());
    assert_eq!(
        member(&list, &ship).map(|member| member.id),
        Some(joined.id)
    );
    for host in cluster.hosts.iter().chain([&dns, &ship]) {
        host.poll(&["members"], |list: &Members| {
            list.total == 5
                && list
                    .members
                    .iter()
                    .all(|member| member.state == MemberState::Reachable)
        });
        host.poll(&["status"], |status: &Status| {
            status.condition == Default::default()
        });
    }
    cluster.hosts[(leader + 1) % VOTERS]
        .hivemind(&["evict", &lost.name, "--yes"])
        .success();
    ship.poll(&["problems"], |list: &Problems| list.problems.is_empty());
    for host in [&ship, &cluster.hosts[0]] {
        until(
            || format!("no warnings on {}: {:?}", host.name, warnings(host)),
            || warnings(host).is_empty().then_some(()),
        );
    }
    assert_eq!(dig().trim(), "192.168.1.2");
}

#[test]
fn a_host_that_does_not_say_that_it_is_behind_nat_is_a_problem_until_it_does() {
    let cluster = Cluster::new(1, Family::V4);
    let voter = &cluster.hosts[0];
    let (ship, _router) = host_behind_nat(&cluster.network, 2);
    join(&ship, &voter.hivemind(&["token", "create"]).success(), &[]).success();
    let daemon = ship.start_daemon();
    let has_advice = |list: &Problems| {
        list.problems
            .iter()
            .any(|one| one.problem.message.contains("set `behind_nat = true`"))
    };
    voter.poll(&["problems"], has_advice);
    daemon.stop();
    let settings = fs::read_to_string(ship.path("node.toml")).unwrap();
    fs::write(
        ship.path("node.toml"),
        settings.replace("# behind_nat = false", "behind_nat = true"),
    )
    .unwrap();
    let _daemon = ship.start_daemon();
    voter.poll(&["members"], |list: &Members| {
        member(list, &ship)
            .is_some_and(|ship| ship.behind_nat && ship.state == MemberState::Reachable)
    });
    voter.poll(&["problems"], |list: &Problems| {
        list.problems
            .iter()
            .all(|one| !one.problem.message.contains(&ship.name))
    });
}
