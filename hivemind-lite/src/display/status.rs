//! The text of `status`: the health of the cluster, its DNS servers and its problems.

use std::fmt::Write as _;
use std::sync::Arc;

use hivemind_core::problem::{Finding, ProblemKind};
use hivemind_core::settings::odd_voters;
use hivemind_core::view::View;

use super::{NodeOverview, NodeState, NodeType, Overview, count, short_list};
use crate::output::escape_control_characters;

/// The beginning of the problems that a node has for the errors of host files.
pub const INVALID_HOST_FILE: &str = "a host file is invalid: ";

/// Whether the cluster can change its members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterHealth {
    /// A quorum of voters has a leader.
    Ok,
    /// There is no quorum or no leader.
    Degraded,
}

impl ClusterHealth {
    /// The health according to the running voters.
    pub fn of(overview: &Overview) -> Self {
        let is_counted = |node: &&NodeOverview| {
            node.node_type == NodeType::Voter
                && !matches!(node.state, NodeState::Left | NodeState::Removed)
        };
        let voters: Vec<&NodeOverview> = overview.nodes.iter().filter(is_counted).collect();
        // Members that do not run in this process vote too.
        let quorum =
            odd_voters(voters.len()).max(overview.best_view().map_or(0, voter_count)) / 2 + 1;
        let is_healthy = |voter: &&&NodeOverview| {
            let status = voter.status.as_ref();
            voter.is_running()
                && !voter.sees_no_quorum()
                && voter.is_member()
                && status.is_some_and(|status| status.leader.is_some())
        };
        if voters.iter().filter(is_healthy).count() >= quorum {
            ClusterHealth::Ok
        } else {
            ClusterHealth::Degraded
        }
    }
}

/// Formats the status. `health` is the name of the health, possibly with colour codes.
pub fn status(overview: &Overview, health: &str) -> String {
    let mut text = String::new();
    let mut line = |label: &str, value: &str| {
        // Writing to a String does not fail.
        let _ = writeln!(text, "{label:<10} {value}");
    };
    line(
        "cluster",
        &format!("{health}{}", nodes_without_quorum(overview)),
    );
    line("leader", &leader(overview));
    if let Some(view) = overview.best_view() {
        line("position", &view.cluster_state.position().to_string());
        let note = match ClusterHealth::of(overview) {
            ClusterHealth::Ok => "",
            ClusterHealth::Degraded => ", last known; no quorum, so no node can join or leave",
        };
        line(
            "members",
            &format!(
                "{} ({}){note}",
                view.cluster_state.members().len(),
                count(voter_count(view), "voter")
            ),
        );
    }
    let is_host =
        |node: &&NodeOverview| node.node_type == NodeType::Host && node.state != NodeState::Removed;
    let hosts: Vec<&NodeOverview> = overview.nodes.iter().filter(is_host).collect();
    line(
        "hosts",
        &format!(
            "{} of {} running",
            hosts.iter().filter(|host| host.is_running()).count(),
            hosts.len()
        ),
    );
    for server in overview
        .nodes
        .iter()
        .filter(|node| node.node_type == NodeType::Dns)
    {
        if server.dns_responses.is_empty() {
            line(server.name.as_str(), "does not answer queries");
        }
        for (address, responses) in &server.dns_responses {
            let noun = if *responses == 1 { "query" } else { "queries" };
            line(
                server.name.as_str(),
                &format!("{address}, {responses} {noun} answered"),
            );
        }
    }
    let problems = problems(overview);
    if problems.is_empty() {
        line("problems", "none");
    }
    for problem in &problems {
        line("problem", &escape_control_characters(problem));
    }
    text
}

/// The number of members that vote.
fn voter_count(view: &Arc<View>) -> usize {
    view.cluster_state.voters().count()
}

/// The leader of the highest term. The term is 0 if only nodes that do not vote know the leader.
fn leader(overview: &Overview) -> String {
    let known = overview
        .nodes
        .iter()
        .filter_map(|node| node.status.as_ref())
        .filter_map(|status| Some((status.term, status.leader?)));
    match known.max_by_key(|(term, _)| *term) {
        Some((0, leader)) => format!("{}, term unknown", overview.name_of(leader)),
        Some((term, leader)) => format!("{}, term {term}", overview.name_of(leader)),
        None => "unknown".to_owned(),
    }
}

/// How many nodes see no quorum, in brackets. Empty if none does.
fn nodes_without_quorum(overview: &Overview) -> String {
    let running: Vec<&NodeOverview> = overview
        .nodes
        .iter()
        .filter(|node| node.is_running())
        .collect();
    let without_quorum =
        |nodes: &[&NodeOverview]| nodes.iter().filter(|node| node.sees_no_quorum()).count();
    if without_quorum(&running) == 0 {
        return String::new();
    }
    format!(
        " (no connection to a majority of the voters: {} of {})",
        without_quorum(&running),
        count(running.len(), "running node")
    )
}

fn problems(overview: &Overview) -> Vec<String> {
    let mut problems = Vec::new();
    for node in &overview.nodes {
        let name = &node.name;
        match &node.state {
            NodeState::Failed(reason) => problems.push(format!(
                "{name} is not running: {reason}. `start {name}` tries again"
            )),
            NodeState::Killed => {
                problems.push(format!("{name} was killed; `start {name}` starts it again"))
            }
            NodeState::Starting | NodeState::Running | NodeState::Left | NodeState::Removed => {}
        }
        if node.is_isolated {
            problems.push(format!("{name} is isolated; `heal` connects it again"));
        }
    }
    let is_joining = |node: &&NodeOverview| node.state == NodeState::Running && !node.is_member();
    let joining: Vec<String> = overview
        .nodes
        .iter()
        .filter(is_joining)
        .map(|node| node.name.to_string())
        .collect();
    if !joining.is_empty() {
        let nodes = count(overview.nodes.len(), "node");
        problems.push(format!(
            "{} of {nodes} have not joined the cluster yet: {}",
            joining.len(),
            short_list(&joining)
        ));
    }
    // The lines above list the others.
    for node in overview
        .nodes
        .iter()
        .filter(|node| node.is_member() && !node.is_isolated)
    {
        for problem in node
            .status
            .iter()
            .flat_map(|status| &status.problems)
            .filter_map(|problem| describe(overview, node, &problem.finding))
        {
            // Several voters report the same problem.
            if !problems.contains(&problem) {
                problems.push(problem);
            }
        }
    }
    problems.extend(overview.file_errors.iter().cloned());
    problems
}

/// A problem that a node reports, with advice for the console instead of that for the daemon.
/// `None` if another line has its cause.
fn describe(overview: &Overview, node: &NodeOverview, finding: &Finding) -> Option<String> {
    // The advice follows the first sentence or a semicolon.
    let fact = finding.message.split("; ").next()?.split(". ").next()?;
    let is_down = |node: &NodeOverview| {
        node.is_isolated || matches!(node.state, NodeState::Killed | NodeState::Failed(_))
    };
    let stopped_voters = overview
        .nodes
        .iter()
        .filter(|node| node.node_type == NodeType::Voter && !node.is_running());
    let mut commands: Vec<String> = stopped_voters
        .map(|voter| format!("`start {}`", voter.name))
        .collect();
    commands.extend(
        overview
            .nodes
            .iter()
            .any(|node| node.node_type == NodeType::Voter && node.is_isolated)
            .then(|| "`heal`".to_owned()),
    );
    match finding.kind {
        ProblemKind::Unreachable | ProblemKind::AbsentHost | ProblemKind::VoterNotFollowing
            if overview.nodes.iter().any(is_down) =>
        {
            None
        }
        // Every voter reports these.
        ProblemKind::AbsentHost | ProblemKind::VoterNotFollowing => Some(fact.to_owned()),
        ProblemKind::NoQuorum | ProblemKind::FewVoters | ProblemKind::EvenVoters
            if commands.is_empty() =>
        {
            Some(fact.to_owned())
        }
        ProblemKind::NoQuorum | ProblemKind::FewVoters | ProblemKind::EvenVoters => {
            Some(format!("{fact}; type {}", commands.join(" and ")))
        }
        ProblemKind::Role if finding.message.starts_with(INVALID_HOST_FILE) => None,
        _ => Some(format!("{}: {}", node.name, finding.message)),
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::machine::Phase;
    use hivemind_core::problem::Problem;

    use super::*;
    use crate::display::test_cluster;

    /// The value of a line of the status.
    fn value<'a>(text: &'a str, label: &str) -> &'a str {
        text.lines()
            .find_map(|line| line.strip_prefix(label))
            .unwrap_or_else(|| panic!("no {label} in\n{text}"))
            .trim_start()
    }

    #[test]
    fn a_healthy_cluster_has_no_problems() {
        let overview = test_cluster::overview();
        assert_eq!(ClusterHealth::of(&overview), ClusterHealth::Ok);
        assert_eq!(
            status(&overview, "ok"),
            "cluster    ok\n\
             leader     voter1, term 2\n\
             position   1.0-2\n\
             members    3 (1 voter)\n\
             hosts      1 of 1 running\n\
             dns1       127.0.0.1:5300, 7 queries answered\n\
             problems   none\n"
        );
    }

    #[test]
    fn the_cluster_is_degraded_without_its_only_voter_and_all_problems_are_listed() {
        let mut overview = test_cluster::overview();
        overview.nodes[0].state = NodeState::Killed;
        overview.nodes[0].status = None;
        overview.nodes[1].is_isolated = true;
        overview
            .file_errors
            .push("web2.toml:1: x: unknown key `x`".to_owned());
        if let Some(status) = &mut overview.nodes[2].status {
            status.condition.degraded = true;
            let finding = Finding {
                kind: ProblemKind::Role,
                message: "the role host reports: it panicked".to_owned(),
            };
            status.problems.push(Problem {
                since: Default::default(),
                finding,
            });
        }
        assert_eq!(ClusterHealth::of(&overview), ClusterHealth::Degraded);
        let text = status(&overview, "degraded");
        assert!(value(&text, "cluster").contains("1 of 2 "), "{text}");
        let problems: Vec<&str> = text
            .lines()
            .filter_map(|line| line.strip_prefix("problem    "))
            .collect();
        assert_eq!(problems.len(), 4);
        for (problem, part) in problems.iter().zip([
            "`start voter1`",
            "`heal`",
            "web1: the role host",
            "web2.toml:1",
        ]) {
            assert!(problem.contains(part), "{part} in {problem}");
        }
    }

    #[test]
    fn a_running_node_that_has_not_joined_is_a_problem() {
        let mut overview = test_cluster::overview();
        if let Some(status) = &mut overview.nodes[2].status {
            status.phase = Phase::Joining;
        }
        let text = status(&overview, "ok");
        assert!(
            value(&text, "problem").contains("1 of 3 nodes") && text.contains("web1"),
            "{text}"
        );
    }

    #[test]
    fn the_cluster_is_degraded_without_a_leader() {
        let mut overview = test_cluster::overview();
        if let Some(status) = &mut overview.nodes[0].status {
            status.leader = None;
        }
        assert_eq!(ClusterHealth::of(&overview), ClusterHealth::Degraded);
        assert_eq!(value(&status(&overview, "degraded"), "leader"), "unknown");
    }

    #[test]
    fn term_0_is_shown_as_unknown() {
        let mut overview = test_cluster::overview();
        if let Some(status) = &mut overview.nodes[0].status {
            status.term = 0;
        }
        assert_eq!(
            value(&status(&overview, "ok"), "leader"),
            "voter1, term unknown"
        );
    }

    #[test]
    fn one_node_without_quorum_does_not_degrade_the_cluster() {
        let mut overview = test_cluster::overview();
        if let Some(status) = &mut overview.nodes[2].status {
            status.condition.degraded = true;
        }
        assert_eq!(ClusterHealth::of(&overview), ClusterHealth::Ok);
        assert!(value(&status(&overview, "ok"), "cluster").starts_with("ok ("));
    }
}
