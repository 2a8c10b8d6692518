//! What an operator sees of a region and of a state machine, on a daemon that has no replica of
//! either.

use std::fs;

use hivemind_api::model::{Problems, Region, Regions, VoterCopyState, VoterGroup};
use hivemind_test_support::content::Content;
use hivemind_test_support::for_each_content;
use hivemind_test_support::host::{Host, send};
use hivemind_test_support::wait::until;

for_each_content!(a_host_can_stop_or_leave_only_while_the_other_copies_work);

fn wait_for_group(voter: &Host, condition: impl Fn(&VoterGroup) -> bool) {
    voter.poll(&["region", "show", "eu"], |report: &Region| {
        report.group.as_ref().is_some_and(&condition)
    });
}

fn wait_for_problem(voter: &Host, text: &str) {
    voter.poll(&["problems"], |list: &Problems| {
        list.problems
            .iter()
            .any(|one| one.problem.message.contains(text))
    });
}

/// Returns all metrics.
fn wait_for_metric(voter: &Host, sample: &str) -> String {
    let read = || send(voter, "GET", "/metrics", "");
    until(read, || Some(read()).filter(|text| text.contains(sample)))
}

fn missing_copies(group: &VoterGroup) -> usize {
    group
        .copies
        .iter()
        .filter(|copy| copy.state == VoterCopyState::Missing)
        .count()
}

fn a_host_can_stop_or_leave_only_while_the_other_copies_work(content: Content) {
    let (title, label) = match content {
        Content::Records => ("the region eu", "records"),
        Content::StateMachine => ("the state machine eu", "state machine"),
    };
    let (voter, _daemon) = Host::first_voter();
    let mut hosts = vec![content.join(&voter, "db1"), content.join(&voter, "db2")];
    content.create(&voter, 3);
    wait_for_problem(&voter, &format!("{title} needs 3 hosts"));
    hosts.push(content.join(&voter, "db3"));
    hosts[0].put("colour");
    wait_for_group(&voter, |group| {
        group.tolerated_failures == 1 && !group.changing
    });
    for command in [
        &["voters"][..],
        &["timeline"],
        &["region", "show", "eu"],
        &["region", "verify", "eu"],
    ] {
        assert!(
            voter.hivemind(command).success().contains(title),
            "{command:?}"
        );
    }
    wait_for_metric(
        &voter,
        &format!(r#"hivemind_group_info{{group="eu",content="{label}"}} 1"#),
    );
    let can_stop = |name: &str| voter.hivemind(&["voters", "--can-stop", name]).status;
    assert_eq!(["db1", "db3"].map(can_stop), [0, 0]);
    voter
        .hivemind(&["leader", "transfer", "--region", "eu"])
        .success();

    hosts[2].kill();
    assert_eq!(["db1", "db3"].map(can_stop), [1, 0]);

    // All hosts run again, but only one has a replica.
    hosts[1].kill();
    for host in &mut hosts[1..] {
        fs::remove_dir_all(host.host.path("data/groups/raft")).unwrap();
        host.start();
    }
    wait_for_group(&voter, |group| {
        !group.has_quorum && missing_copies(group) == 2
    });
    assert_eq!(can_stop("db1"), 1);
    for action in ["leave", "evict"] {
        let refused = voter.hivemind(&[action, "db1", "--yes"]);
        assert!(
            refused.status == 1 && refused.stderr.contains(title),
            "{refused:?}"
        );
    }
    wait_for_metric(&voter, r#"hivemind_group_has_quorum{group="eu"} 0"#);
}

#[test]
fn a_state_machine_disturbs_nothing_about_records_and_its_stop_is_a_failure() {
    let (voter, _daemon) = Host::first_voter();
    let program = Content::StateMachine.join(&voter, "db1");
    Content::StateMachine.create(&voter, 1);
    program.put("colour");
    assert!(
        program
            .host
            .hivemind(&["status"])
            .success()
            .contains("state machine eu")
    );
    assert!(
        voter
            .hivemind(&["region", "list"])
            .success()
            .contains("db1")
    );

    let released: Regions = voter.hivemind(&["region", "list", "--json"]).json();
    assert_eq!(
        released
            .regions
            .iter()
            .map(|region| region.name.as_str())
            .collect::<Vec<_>>(),
        ["global"]
    );
    let run =
        |command: &str| voter.hivemind_with_input(&command.split(' ').collect::<Vec<_>>(), "1\n");
    for command in [
        "stream list",
        "kv export",
        "timeline",
        "region confirm-date --yes",
    ] {
        run(command).success();
    }
    for command in [
        "stream list",
        "kv show a",
        "kv set a 1",
        "session list",
        "stream append orders a --queue",
    ] {
        let refused = run(&format!("{command} --region eu"));
        assert!(
            refused.status == 1 && refused.stderr.contains("state machine"),
            "{command}: {refused:?}"
        );
    }
    let metrics = wait_for_metric(&voter, r#"hivemind_state_machine_version{group="eu"} 1"#);
    assert!(
        !metrics.contains(r#"region="eu""#),
        "its records are not unknown: {metrics}"
    );

    assert!(!program.try_put("panic"));
    wait_for_group(&voter, |group| {
        !group.has_quorum && missing_copies(group) == 1
    });
    wait_for_problem(&voter, "a bug of the program");
    assert!(
        run("region delete eu --yes")
            .success()
            .contains("state machine")
    );
}
