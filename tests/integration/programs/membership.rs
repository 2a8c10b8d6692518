//! Joining, restarting, leaving and eviction of a host.

use hivemind_api::model::{
    Configs, MemberState, Members, Services, Status, Tokens, Voters, VotingStatus,
};
use hivemind_daemon::ExitStatus;
use hivemind_test_support::host::Host;

/// The exit status of a daemon whose host is not a member.
const NOT_A_MEMBER: i32 = ExitStatus::NotAMember as i32;

fn state_of(members: &Members, name: &str) -> Option<MemberState> {
    members
        .members
        .iter()
        .find(|member| member.name == name)
        .map(|member| member.state)
}

#[test]
fn a_host_joins_publishes_restarts_and_is_evicted() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--roles", "host", "--ttl", "1h", "--uses", "2"]);
    let web = Host::new();
    std::fs::create_dir(web.path("hosts.d")).unwrap();
    std::fs::write(
        web.path("hosts.d/web1.toml"),
        "addresses = [\"10.0.0.1\"]\n\n[[service]]\nname = \"web\"\nport = 80\n",
    )
    .unwrap();
    web.join(&[&token], "web1").success();
    let daemon = web.start_daemon();

    let members: Members = voter.hivemind(&["members", "--json"]).json();
    assert_eq!(
        (state_of(&members, "eu1"), state_of(&members, "web1")),
        (Some(MemberState::Reachable), Some(MemberState::Reachable))
    );
    let tokens: Tokens = voter.hivemind(&["token", "list", "--json"]).json();
    assert_eq!(
        tokens
            .tokens
            .iter()
            .map(|token| token.uses_left)
            .collect::<Vec<_>>(),
        [1]
    );
    let services = voter.poll(&["services"], |services: &Services| {
        !services.services.is_empty()
    });
    assert_eq!(
        (
            services.services[0].name.as_str(),
            services.services[0].port
        ),
        ("web", 80)
    );
    assert_eq!(
        voter
            .hivemind(&["configs", "--json"])
            .json::<Configs>()
            .configs[0]
            .host,
        "web1"
    );
    let status: Status = web.hivemind(&["status", "--json"]).json();
    assert_eq!((status.name.as_str(), status.members), ("web1", 2));
    let voters: Voters = voter.hivemind(&["voters", "--json"]).json();
    assert_eq!(
        voters
            .voters
            .iter()
            .map(|voter| voter.voting_status)
            .collect::<Vec<_>>(),
        [VotingStatus::Voter]
    );

    daemon.stop();
    web.wait_for_notification("STOPPING=1");
    let members: Members = voter.hivemind(&["members", "--json"]).json();
    assert_eq!(state_of(&members, "web1"), Some(MemberState::Restarting));
    let daemon = web.start_daemon();
    voter.poll(&["members"], |members: &Members| {
        state_of(members, "web1") == Some(MemberState::Reachable)
    });

    let evicted = voter.hivemind(&["evict", "web1", "--yes"]);
    assert_eq!(evicted.status, 0, "{evicted:?}");
    assert_eq!(
        Host::new().join(&[&token], "web1").status,
        1,
        "the host cannot return with its token"
    );
    assert_eq!(
        voter.hivemind(&["evict", "web1", "--yes"]).status,
        1,
        "already evicted"
    );
    assert_eq!(
        daemon.wait(),
        Some(NOT_A_MEMBER),
        "the daemon of an evicted member exits"
    );
}

#[test]
fn each_removal_of_a_proxy_warns_that_its_nginx_keeps_serving() {
    let (voter, _daemon) = Host::first_voter();
    for (command, name) in [("leave", "web1"), ("evict", "web2")] {
        let token = voter.create_token(&["--roles", "nginx"]);
        let proxy = Host::new();
        proxy.join(&[&token, "--roles", "nginx"], name).success();
        let _proxy_daemon = proxy.start_daemon();
        let output = voter.hivemind(&[command, name, "--yes"]);
        assert!(
            output.status == 0 && output.stderr.contains(&format!("nginx on {name}")),
            "{output:?}"
        );
    }
}

#[test]
fn a_removal_says_what_the_cluster_loses_and_needs_a_confirmation() {
    let (voter, _daemon) = Host::first_voter();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    let file = "[[service]]\nname = 'shop'\nport = 80\n[[http]]\nnames = ['www.example.org']\nservice = 'shop'\n";
    std::fs::write(web.path("hosts.d/shop.toml"), file).unwrap();
    let _web_daemon = web.start_daemon();
    voter.poll(&["routes"], |list: &serde_json::Value| {
        list["routes"][0]["healthy"] == 1
    });
    for (host, command, status) in [
        (&web, &["leave"][..], 2),
        (&voter, &["evict", "web1"], 2),
        (&voter, &["member", "delete", "web1"], 2),
        (&voter, &["member", "delete", "web1", "--yes"], 0),
    ] {
        let output = host.hivemind(command);
        let says = |text| output.stderr.contains(text);
        assert!(
            output.status == status && says("www.example.org") && says("`shop`"),
            "{command:?}: {output:?}"
        );
        assert_eq!(says("--yes"), status == 2, "{output:?}");
        assert_eq!(says("still running"), command != ["leave"], "{output:?}");
    }
}

#[test]
fn a_host_without_a_credential_can_leave_over_its_socket() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&[]);
    let web = Host::new();
    web.join(&[&token], "web1").success();
    let daemon = web.start_daemon();
    web.hivemind(&["leave", "--yes"]).success();
    assert_eq!(daemon.wait(), Some(NOT_A_MEMBER));
    assert_eq!(
        voter
            .hivemind(&["members", "--json"])
            .json::<Members>()
            .members
            .len(),
        1
    );
}

#[test]
fn doctor_detects_that_the_host_was_evicted_while_it_was_down() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&[]);
    let web = Host::new();
    web.join(&[&token], "web1").success();
    web.start_daemon().stop();
    let before = web.hivemind(&["doctor"]);
    assert!(
        before.status == 0 && before.stdout.contains("ok    membership"),
        "{before:?}"
    );
    voter.hivemind(&["evict", "web1", "--yes"]).success();
    let after = web.hivemind(&["doctor"]);
    assert!(
        after.status == 1 && after.stdout.contains("FAIL  membership"),
        "{after:?}"
    );
}

#[test]
fn history_shows_the_events_of_a_former_member_and_the_log_shows_the_operator() {
    let (voter, voter_daemon) = Host::first_voter();
    let token = voter.create_token(&[]);
    let web = Host::new();
    web.join(&[&token], "web1").success();
    let daemon = web.start_daemon();
    voter.hivemind(&["evict", "web1", "--yes"]).success();
    daemon.wait();
    let history = voter.hivemind(&["history", "web1"]).success();
    let lines: Vec<&str> = history.lines().collect();
    assert!(
        lines[0].contains("joined as host") && lines[0].contains("1.2"),
        "{history}"
    );
    assert!(
        lines
            .iter()
            .any(|line| line.contains("evicted") && line.contains("1.2")),
        "{history}"
    );
    assert!(
        lines.last().is_some_and(|line| line.starts_with("now ")),
        "{history}"
    );
    assert_eq!(
        voter.hivemind(&["why", "web1"]).success(),
        history,
        "another name of the same command"
    );
    assert_eq!(voter.hivemind(&["history", "unknown"]).status, 1);
    assert_eq!(voter.hivemind(&["history", "a/b"]).status, 2);
    let log = voter_daemon.stop();
    let operator = format!("user {}, process ", rustix::process::geteuid().as_raw());
    assert!(
        log.lines()
            .any(|line| line.contains("/members/web1/evict") && line.contains(&operator)),
        "{log}"
    );
}
