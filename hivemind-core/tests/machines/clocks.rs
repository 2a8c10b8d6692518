//! Wall clocks that are wrong for some time.

use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::control_operation::ControlOperation;

use crate::network::{Network, keys_of, seconds};
use crate::problems::listed;
use crate::recovery::{MEMBERS, cluster, create_token};

/// The offset of a correct clock.
const CORRECT: Duration = Duration::from_secs(50 * 365 * 24 * 3600);
const ERROR: Duration = Duration::from_secs(5 * 3600);

fn set_clocks(net: &mut Network, names: &[&str], offset: Duration) {
    for name in names {
        net.nodes.get_mut(*name).expect("a node").clock_offset = offset;
    }
}

fn cluster_with_correct_clocks() -> Network {
    let mut net = cluster();
    set_clocks(&mut net, &MEMBERS, CORRECT);
    net.run(seconds(35));
    net
}

/// Commits an event, and returns how far its time is from that of the host `h2`, in seconds.
fn log_clock_error(net: &mut Network, request: u64) -> u64 {
    let is_drained = !net
        .machine("v2")
        .view()
        .and_then(|view| view.cluster_state.member(net.node("h2")))
        .expect("a member")
        .is_drained;
    net.propose(
        "v2",
        request,
        ControlOperation::SetDrained {
            key: keys_of("h2").0,
            is_drained,
            reason: None,
        },
    );
    net.run(seconds(1));
    let events = net.machine("v2").queries().history();
    events
        .last()
        .expect("an event")
        .time()
        .0
        .abs_diff(net.wall("h2").wall.0)
        / 1000
}

/// The remaining TTL of a join token by the clock of the host `h2`, in seconds.
fn remaining_lifetime(net: &Network, label: &str) -> Option<u64> {
    let tokens = net.machine("v2").queries().tokens().expect("a voter");
    let token = tokens
        .into_iter()
        .find(|token| token.id == keys_of(label).0)?;
    Some(token.token.expires.0.saturating_sub(net.wall("h2").wall.0) / 1000)
}

#[test]
fn a_wrong_clock_is_a_problem_of_its_host_and_does_not_reach_the_log() {
    let mut net = cluster_with_correct_clocks();
    assert_eq!(net.machine("v2").status().leader, Some(net.node("v1")));
    set_clocks(&mut net, &["v1"], CORRECT + ERROR);
    set_clocks(&mut net, &["h1"], CORRECT - ERROR);
    assert!(log_clock_error(&mut net, 1) < 5);
    net.run(seconds(20));
    let (mut problems, _) = listed(&mut net, "d1", 2);
    problems.sort();
    assert_eq!(
        problems,
        [
            ("h1".to_owned(), ProblemKind::Clock),
            ("v1".to_owned(), ProblemKind::Clock)
        ]
    );
    assert!(log_clock_error(&mut net, 3) < 5);
    set_clocks(&mut net, &MEMBERS, CORRECT);
    net.run(seconds(2));
    assert_eq!(listed(&mut net, "d1", 4), (vec![], true));
}

#[test]
fn the_log_clock_returns_when_all_clocks_were_ahead() {
    let mut net = cluster_with_correct_clocks();
    create_token(&mut net, "v2", 1, "expired");
    set_clocks(&mut net, &MEMBERS, CORRECT + ERROR);
    net.run(seconds(35));
    create_token(&mut net, "v2", 2, "new");
    assert!(
        log_clock_error(&mut net, 3) < 5,
        "the log follows clocks that agree"
    );
    set_clocks(&mut net, &MEMBERS, CORRECT);
    // Commands that follow the correction closely must not undo it.
    for request in 1000..6000 {
        net.propose(
            "v1",
            request,
            ControlOperation::RevokeToken {
                id: keys_of("unknown").0,
            },
        );
        net.run(Duration::from_millis(2));
    }
    assert!(log_clock_error(&mut net, 4) < 5);
    assert_eq!(remaining_lifetime(&net, "expired"), None);
    assert!(
        remaining_lifetime(&net, "new").is_some_and(|left| (8900..9000).contains(&left)),
        "{:?}",
        remaining_lifetime(&net, "new")
    );
    // The other voters have set their clocks back too, and so does one that applies its log again.
    net.kill("v1");
    net.kill("v3");
    net.restart("v3");
    net.run(seconds(10));
    assert!(log_clock_error(&mut net, 5) < 5);
    assert!(remaining_lifetime(&net, "new").is_some_and(|left| left > 8800));
}

#[test]
fn neither_a_slow_leader_nor_unset_clocks_set_the_log_clock_back() {
    for (names, offset) in [
        (&["v1"][..], CORRECT - ERROR),
        (&["v1", "v2", "v3", "h1", "d1"], Duration::ZERO),
    ] {
        let mut net = cluster_with_correct_clocks();
        assert!(log_clock_error(&mut net, 1) < 5);
        set_clocks(&mut net, names, offset);
        net.run(seconds(35));
        assert!(log_clock_error(&mut net, 2) < 5, "{names:?}");
    }
}
