//! The table of `members`: all nodes of the process, and all other members of the cluster.

use std::collections::BTreeMap;

use hivemind_api::text_table::table;
use hivemind_core::printable::join_or;
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;

use super::{NodeOverview, NodeState, NodeType, Overview, voting_status_name};

/// Formats the table.
pub fn members(overview: &Overview) -> String {
    let view = overview.best_view().map(AsRef::as_ref);
    let mut rows: Vec<Vec<String>> = Vec::new();
    for node in &overview.nodes {
        let member = view.and_then(|view| view.cluster_state.member_by_name(&node.name));
        // A removed host is listed as long as it is a member.
        if node.state != NodeState::Removed || member.is_some() {
            rows.push(node_row(node, view, member.map(AsRef::as_ref)));
        }
    }
    let all_members = view.into_iter().flat_map(|view| {
        view.cluster_state
            .members()
            .values()
            .map(move |member| (view, member))
    });
    for (view, member) in all_members.filter(|(_, member)| overview.node(&member.name).is_none()) {
        let state = if view.is_reachable(member.node) {
            "not run here"
        } else {
            "unreachable"
        };
        let address = member
            .addresses
            .first()
            .map_or_else(|| "-".to_owned(), ToString::to_string);
        rows.push(vec![
            member.name.to_string(),
            member.node.to_string(),
            role_names(member),
            address,
            state.to_owned(),
            voting_status(Some(view), Some(member)),
        ]);
    }
    let hosts = view.into_iter().flat_map(|view| view.cluster_state.hosts());
    let sites: BTreeMap<&str, &str> = hosts
        .filter_map(|host| Some((host.name.as_str(), host.site()?)))
        .collect();
    let mut headers = vec!["NAME", "ID", "ROLES", "ADDRESS", "STATE", "VOTE"];
    if !sites.is_empty() {
        headers.push("SITE");
        for row in &mut rows {
            let site = sites.get(row[0].as_str()).copied().unwrap_or("-");
            row.push(site.to_owned());
        }
    }
    table(&headers, rows)
}

fn node_row(node: &NodeOverview, view: Option<&View>, member: Option<&MemberInfo>) -> Vec<String> {
    let dash = || "-".to_owned();
    let address = node
        .address
        .or_else(|| member.and_then(|member| member.addresses.first().copied()));
    vec![
        node.name.to_string(),
        member.map_or_else(dash, |member| member.node.to_string()),
        member.map_or_else(|| default_roles(node.node_type).to_owned(), role_names),
        address.map_or_else(dash, |address| address.to_string()),
        state_name(node, view, member).to_owned(),
        voting_status(view, member),
    ]
}

fn state_name(
    node: &NodeOverview,
    view: Option<&View>,
    member: Option<&MemberInfo>,
) -> &'static str {
    let is_unreachable = view
        .zip(member)
        .is_some_and(|(view, member)| !view.is_reachable(member.node));
    match (&node.state, node.is_isolated) {
        (NodeState::Failed(_), _) => "failed",
        (NodeState::Killed, _) => "killed",
        (NodeState::Left, _) => "left",
        (NodeState::Removed, _) => "removed",
        (NodeState::Starting, _) => "starting",
        (NodeState::Running, true) => "isolated",
        (NodeState::Running, false) if is_unreachable => "unreachable",
        (NodeState::Running, false) if member.is_some() => "alive",
        (NodeState::Running, false) => "joining",
    }
}

fn voting_status(view: Option<&View>, member: Option<&MemberInfo>) -> String {
    let status = view
        .zip(member)
        .and_then(|(view, member)| view.cluster_state.raft_members().get(&member.node).copied());
    status.map_or("-", voting_status_name).to_owned()
}

fn role_names(member: &MemberInfo) -> String {
    let names: Vec<&str> = member.roles.iter().map(|role| role.name.as_str()).collect();
    join_or(&names, ",", "-")
}

fn default_roles(node_type: NodeType) -> &'static str {
    match node_type {
        NodeType::Voter => "-",
        NodeType::Dns => "dns_processor",
        NodeType::Host => "host",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::display::test_cluster;

    #[test]
    fn each_node_has_a_row_with_its_state() {
        let mut overview = test_cluster::overview();
        overview.nodes[1].is_isolated = true;
        assert_eq!(
            members(&overview),
            "NAME    ID   ROLES          ADDRESS         STATE     VOTE\n\
             voter1  1.1  -              127.0.0.1:4001  alive     voter\n\
             dns1    1.2  dns_processor  127.0.0.1:4002  isolated  -\n\
             web1    1.3  host           127.0.0.1:4003  alive     -\n"
        );
    }

    #[test]
    fn former_members_and_members_of_other_processes_are_listed() {
        let mut overview = test_cluster::overview();
        overview.nodes.remove(2);
        let former = NodeOverview {
            name: test_cluster::name("web7"),
            node_type: NodeType::Host,
            state: NodeState::Left,
            address: None,
            ..overview.nodes[1].clone()
        };
        overview.nodes.push(former);
        let text = members(&overview);
        assert!(
            text.contains("web7    -    host           -               left          -\n"),
            "{text}"
        );
        assert!(
            text.contains("web1    1.3  host           127.0.0.1:4003  not run here  -\n"),
            "{text}"
        );
    }
}
