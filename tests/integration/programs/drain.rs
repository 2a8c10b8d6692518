//! Services of hosts that an operator drains, or that stop.

use hivemind_api::model::{LoggedEvent, Members, Status};
use hivemind_test_support::dns::addresses;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait;

fn address_in(line: &str) -> Option<&str> {
    line.split(' ').find(|word| word.starts_with("10.0.0."))
}

fn web(voter: &Host, name: &str, address: &str) -> (Host, Process) {
    let host = Host::new();
    let token = voter.create_token(&[]);
    host.join(&[&token], name).success();
    let file = format!("addresses = [\"{address}\"]\n\n[[service]]\nname = \"shop\"\nport = 80\n");
    let file =
        format!("{file}\n[[dns]]\nname = \"www.hive\"\ntype = \"A\"\ndata = \"{address}\"\n");
    std::fs::write(host.path("hosts.d/shop.toml"), file).unwrap();
    let daemon = host.start_daemon();
    (host, daemon)
}

#[test]
fn a_drained_or_stopped_host_is_not_in_the_answers_while_another_instance_is_up() {
    let port = free_port();
    let voter = Host::new();
    let dns = format!("dns_processor.listen=127.0.0.1:{port}");
    voter
        .init_with(&["--roles", "dns_processor,observer", "--set", &dns])
        .success();
    let _voter_daemon = voter.start_daemon();
    let (web1, daemon1) = web(&voter, "web1", "10.0.0.1");
    let (_web2, _daemon2) = web(&voter, "web2", "10.0.0.2");
    let answers = |expected: &[&str]| {
        wait::until(
            || {
                format!(
                    "{expected:?}, not {:?}",
                    addresses(port, "shop.service.hive")
                )
            },
            || (addresses(port, "shop.service.hive")? == expected).then_some(()),
        );
    };
    // The DNS server and `explain` agree about a name that both hosts publish.
    let shared_name = |expected: &[&str]| {
        let explained = || {
            voter
                .hivemind(&["explain", "--offline", "www.hive"])
                .success()
        };
        let agree = |text: String| {
            text.lines()
                .filter(|line| !line.contains("left out"))
                .filter_map(address_in)
                .eq(expected.iter().copied())
        };
        wait::until(explained, || {
            (addresses(port, "www.hive")? == expected && agree(explained())).then_some(())
        });
    };
    shared_name(&["10.0.0.1", "10.0.0.2"]);
    answers(&["10.0.0.1", "10.0.0.2"]);
    assert_eq!(
        web1.hivemind(&["drain", "web2", "--allow-outage"]).status,
        1,
        "a plain member drains only itself"
    );
    web1.hivemind(&["drain", "--reason", "new disk", "--allow-outage"])
        .success();
    answers(&["10.0.0.2"]);
    shared_name(&["10.0.0.2"]);
    assert_eq!(
        addresses(port, "web1.node.hive").unwrap(),
        ["10.0.0.1"],
        "people can still reach the host"
    );
    let explained = voter
        .hivemind(&["explain", "--offline", "shop.service.hive"])
        .success();
    let line = |host: &str| {
        explained
            .lines()
            .find(|line| line.starts_with(host))
            .unwrap_or_default()
    };
    assert!(
        line("web1").contains("left out: the host is drained (new disk)")
            && line("web2").ends_with("answered"),
        "{explained}"
    );
    assert!(
        voter
            .hivemind(&["members"])
            .success()
            .contains("reachable, drained (new disk)")
    );
    assert!(
        voter
            .hivemind(&["services"])
            .success()
            .contains("maintenance: new disk")
    );
    let status = web1.hivemind(&["status"]).success();
    assert!(status.contains("drained (new disk)"), "{status}");
    voter.hivemind(&["resume", "web1"]).success();
    answers(&["10.0.0.1", "10.0.0.2"]);
    daemon1.stop();
    answers(&["10.0.0.2"]);
    shared_name(&["10.0.0.2"]);
    assert_eq!(
        addresses(port, "web1.node.hive").unwrap(),
        ["10.0.0.1"],
        "only its daemon may restart"
    );
    let members: Members = voter.hivemind(&["members", "--json"]).json();
    assert!(
        members
            .members
            .iter()
            .any(|member| member.name == "web1" && !member.drained)
    );
    let status: Status = voter.hivemind(&["status", "--json"]).json();
    assert!(
        status
            .problems
            .iter()
            .all(|problem| !problem.message.contains("web")),
        "{status:?}"
    );
    let events = voter.hivemind(&["events", "--json"]).success();
    let times = events
        .lines()
        .map(|line| serde_json::from_str::<LoggedEvent>(line).unwrap().time_ms);
    assert!(
        times
            .skip(1)
            .all(|time| time.is_some_and(|time| time > 1_700_000_000_000)),
        "each event has its time: {events}"
    );
    voter.hivemind(&["evict", "web2", "--yes"]).success();
    wait::until(
        || {
            voter
                .hivemind(&["explain", "--offline", "shop.service.hive"])
                .stdout
        },
        || {
            let explained = voter
                .hivemind(&["explain", "--offline", "shop.service.hive"])
                .success();
            explained
                .lines()
                .any(|line| line.starts_with("web2") && line.contains("it left the cluster"))
                .then_some(())
        },
    );
}
