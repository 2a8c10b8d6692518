//! `hivemind voters` and `hivemind leader`.

use hivemind_node::http::model::{ActionResult, Event, LoggedEvent, Status, Voters, VotingStatus};
use hivemind_test_support::host::{Host, add_second_voter};

fn leader(voters: &Voters) -> Option<&str> {
    voters.leader.as_ref()?.name.as_deref()
}

#[test]
fn status_warns_about_too_few_voters() {
    let (first, _daemon) = Host::first_voter();
    let before: Status = first.hivemind(&["status", "--json"]).json();
    assert!(before.problems.is_empty(), "{before:?}");
    let (_second, _second_daemon) = add_second_voter(&first);
    first.poll(&["status", "--json"], |status: &Status| status.problems.iter().any(|problem| problem.kind == "few_voters"));
}

#[test]
fn an_operator_adds_and_removes_voters_and_transfers_leadership() {
    let (first, daemon) = Host::first_voter();
    let (second, _second_daemon) = add_second_voter(&first);
    assert_eq!(first.hivemind(&["leader", "transfer", "eu1"]).status, 1, "it is the leader");
    first.hivemind(&["leader", "transfer", "eu2"]).success();
    first.poll(&["voters", "--json"], |voters: &Voters| leader(voters) == Some("eu2"));
    assert_eq!(first.hivemind(&["voters", "remove", "unknown"]).status, 1);
    assert_eq!(first.hivemind(&["voters", "remove", ".."]).status, 2);

    first.hivemind(&["voters", "remove", "eu2"]).success();
    assert_eq!(first.hivemind(&["voters", "remove", "eu1"]).status, 1, "the last voter");
    first.hivemind(&["voters", "add", "eu2"]).success();
    first.poll(&["voters", "--json"], |voters: &Voters| leader(voters) == Some("eu1"));

    daemon.stop();
    second.poll(&["voters", "--json"], |voters: &Voters| leader(voters) == Some("eu2"));
}

#[test]
fn the_result_has_the_position_of_the_voter_event() {
    let (first, _daemon) = Host::first_voter();
    let (_second, _second_daemon) = add_second_voter(&first);
    for (action, expected) in [("remove", VotingStatus::None), ("add", VotingStatus::Voter)] {
        let result: ActionResult = first.hivemind(&["voters", action, "eu2", "--json"]).json();
        let events = first.hivemind(&["events", "--json"]).success();
        let mut events = events.lines().map(|line| serde_json::from_str::<LoggedEvent>(line).unwrap());
        let is_expected = |event: &Event| matches!(event, Event::VotingStatusChanged { member, voting_status } if member.id == result.member.id && *voting_status == expected);
        let event = events.rfind(|logged| is_expected(&logged.event)).unwrap();
        assert_eq!(result.position, event.position, "{action}");
    }
}
