//! The table of `configs`: what each host publishes, and which DNS servers use it.

use std::sync::Arc;

use hivemind_api::text_table::table;
use hivemind_core::ids::NodeName;
use hivemind_core::printable::join_or;
use hivemind_core::wire::host_config::SignedConfig;

use super::{NodeOverview, NodeType, Overview, format_duration};

/// A DNS server with its copy of a config.
type ConfigCopy<'a> = (&'a NodeOverview, &'a Arc<SignedConfig>);

/// Formats the table. It has a row for each host that a DNS server knows or that runs in this
/// process.
pub fn configs(overview: &Overview) -> String {
    let mut names: Vec<NodeName> = dns_servers(overview)
        .flat_map(|server| server.view.iter())
        .flat_map(|view| view.hosts().map(|(member, _)| member.name.clone()))
        .collect();
    names.extend(
        overview
            .nodes
            .iter()
            .filter(|node| node.published.is_some() && node.is_running())
            .map(|node| node.name.clone()),
    );
    names.sort_unstable();
    names.dedup();
    table(
        &["HOST", "MEMBER", "VERSION", "AGE", "SECTIONS", "USED BY"],
        names.iter().map(|name| row(overview, name)),
    )
}

fn dns_servers(overview: &Overview) -> impl Iterator<Item = &NodeOverview> {
    overview
        .nodes
        .iter()
        .filter(|node| node.node_type == NodeType::Dns && node.is_running())
}

fn row(overview: &Overview, name: &NodeName) -> Vec<String> {
    let copies: Vec<ConfigCopy<'_>> = dns_servers(overview)
        .filter_map(|server| {
            server
                .view
                .as_ref()
                .and_then(|view| view.config_of(name))
                .map(|config| (server, config))
        })
        .collect();
    let newest = copies
        .iter()
        .map(|(_, config)| *config)
        .max_by_key(|config| (config.config.node, config.config.seq));
    let dash = || "-".to_owned();
    let published = overview.node(name).and_then(|node| node.published);
    // The age is unknown if the host has published a newer version, as after a new join.
    let age = published
        .filter(|(seq, _)| newest.is_none_or(|newest| newest.config.seq >= *seq))
        .map(|(_, age)| format_duration(age));
    let seq = newest
        .map(|newest| newest.config.seq)
        .or(published.map(|(seq, _)| seq));
    vec![
        name.to_string(),
        newest.map_or_else(dash, |newest| newest.config.node.to_string()),
        seq.map_or_else(dash, |seq| seq.to_string()),
        age.unwrap_or_else(dash),
        newest.map_or_else(dash, |newest| sections(newest)),
        used_by(&copies, newest),
    ]
}

fn sections(config: &SignedConfig) -> String {
    let sections = config
        .config
        .sections
        .iter()
        .map(|section| format!("{} ({} B)", section.kind, section.body.len()));
    join_or(&Vec::from_iter(sections), ", ", "none")
}

/// The DNS servers that have the config. Those with an older version are listed with that version.
fn used_by(copies: &[ConfigCopy<'_>], newest: Option<&Arc<SignedConfig>>) -> String {
    let servers = copies.iter().map(|(server, config)| match newest {
        Some(newest)
            if newest.config.seq == config.config.seq
                && newest.config.node == config.config.node =>
        {
            server.name.to_string()
        }
        Some(_) | None => format!("{} (version {})", server.name, config.config.seq),
    });
    join_or(&Vec::from_iter(servers), ", ", "none")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::display::test_cluster;

    #[test]
    fn a_config_has_its_member_version_sections_and_dns_servers() {
        let overview = test_cluster::overview();
        assert_eq!(
            configs(&overview),
            "HOST  MEMBER  VERSION  AGE    SECTIONS                   USED BY\n\
             web1  1.3     4        1 min  host (3 B), service (5 B)  dns1\n"
        );
    }

    #[test]
    fn a_config_that_no_dns_server_has_is_listed_with_its_version() {
        let mut overview = test_cluster::overview();
        overview.nodes.remove(1);
        assert!(
            configs(&overview).contains("web1  -       4        1 min  -         none\n"),
            "{}",
            configs(&overview)
        );
    }
}
