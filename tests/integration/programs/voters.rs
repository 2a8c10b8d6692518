//! `hivemind voters` and `hivemind leader`.

use hivemind_api::model::{ActionResult, Event, LoggedEvent, Status, Voters, VotingStatus};
use hivemind_test_support::host::{Host, add_second_voter};
use hivemind_test_support::wait::until;

fn leader(voters: &Voters) -> Option<&str> {
    voters.leader.as_ref()?.name.as_deref()
}

#[test]
fn status_warns_about_too_few_voters() {
    let (first, _daemon) = Host::first_voter();
    let before: Status = first.hivemind(&["status", "--json"]).json();
    assert!(before.problems.is_empty(), "{before:?}");
    let (_second, _second_daemon) = add_second_voter(&first);
    first.poll(&["status"], |status: &Status| {
        status
            .problems
            .iter()
            .any(|problem| problem.kind == "few_voters")
    });
}

#[test]
fn an_operator_adds_and_removes_voters_and_transfers_leadership() {
    let (first, daemon) = Host::first_voter();
    let (second, _second_daemon) = add_second_voter(&first);
    assert_eq!(
        first.hivemind(&["leader", "transfer", "eu1"]).status,
        1,
        "it is the leader"
    );
    first.hivemind(&["leader", "transfer", "eu2"]).success();
    first.poll(&["voters"], |voters: &Voters| leader(voters) == Some("eu2"));
    assert_eq!(first.hivemind(&["voters", "remove", "unknown"]).status, 1);
    assert_eq!(first.hivemind(&["voters", "remove", ".."]).status, 2);

    first.hivemind(&["voters", "remove", "eu2"]).success();
    assert_eq!(
        first.hivemind(&["voters", "remove", "eu1"]).status,
        1,
        "the last voter"
    );
    first.hivemind(&["voters", "add", "eu2"]).success();
    first.poll(&["voters"], |voters: &Voters| leader(voters) == Some("eu1"));

    // Without a majority, eu2 soon stops leading, so only the log shows the transfer.
    let log = daemon.stop();
    assert!(
        log.contains("transferred leadership to another voter"),
        "{log}\n{}",
        second.log()
    );
}

#[test]
fn the_result_has_the_position_of_the_voter_event() {
    let (first, _daemon) = Host::first_voter();
    let (_second, _second_daemon) = add_second_voter(&first);
    for (action, expected) in [("remove", VotingStatus::None), ("add", VotingStatus::Voter)] {
        let result: ActionResult = first.hivemind(&["voters", action, "eu2", "--json"]).json();
        let events = first.hivemind(&["events", "--json"]).success();
        let mut events = events
            .lines()
            .map(|line| serde_json::from_str::<LoggedEvent>(line).unwrap());
        let is_expected = |event: &Event| matches!(event, Event::VotingStatusChanged { member, voting_status } if member.id == result.member.id && *voting_status == expected);
        let event = events.rfind(|logged| is_expected(&logged.event)).unwrap();
        assert_eq!(result.position, event.position, "{action}");
    }
}

#[test]
fn a_learner_continues_the_cluster_without_its_records_only_on_request() {
    let (first, daemon) = Host::first_voter();
    let second = Host::new();
    second
        .join(&[&first.create_token(&["--voter"]), "--voter"], "eu2")
        .success();
    let _second_daemon = second.start_daemon();
    second.poll(&["voters"], |voters: &Voters| {
        voters
            .voters
            .iter()
            .any(|voter| voter.voting_status == VotingStatus::Learner)
    });
    first.hivemind(&["kv", "put", "old", "1"]).success();
    daemon.stop();
    let recover = ["recover", "--without-key", "--yes", "--empty-global"];
    let refused = until(
        || "the plan is refused".to_owned(),
        || Some(second.hivemind(&recover[..3])).filter(|run| run.stderr.contains("--empty-global")),
    );
    assert_eq!(refused.status, 1);
    second.hivemind(&recover).success();
    second.hivemind(&["kv", "put", "new", "2"]).success();
    assert_eq!(second.hivemind(&["kv", "get", "old"]).status, 1);
}
