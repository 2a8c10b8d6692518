//! Describes the problems that only clusters with sites have.

use std::collections::BTreeMap;

use crate::cluster_state::ClusterState;
use crate::ids::NodeId;
use crate::settings::Settings;
use crate::wire::feature::SITES;

/// The maximum number of sites that are listed one by one.
const MAX_SITES: usize = 8;

/// The sites with hosts that are cut off.
pub(super) fn cut_off_sites(state: &ClusterState) -> Vec<String> {
    let mut sites: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for member in state.failed().filter(|node| state.is_cut_off(*node)).filter_map(|node| state.member(node)) {
        sites.entry(member.site().unwrap_or_default()).or_default().push(member.name.as_str());
        if sites.len() > MAX_SITES {
            return vec![format!("the voters have no contact with hosts of more than {MAX_SITES} sites; see `hivemind members --all`")];
        }
    }
    let describe = |(site, hosts): (&str, Vec<&str>)| {
        let hosts = if let [only] = hosts[..] { only } else { "several hosts" };
        format!(
            "the voters have no contact with {hosts} of the site {site}; check its link and its daemons. The site may work by itself. If a host is \
             gone for good, run `hivemind member delete NAME`"
        )
    };
    sites.into_iter().map(describe).collect()
}

/// What a member with a site should check if it hears no leader.
pub(super) fn without_leader(own: NodeId, state: &ClusterState) -> Option<String> {
    let site = state.site_of(own).filter(|site| state.voters().any(|voter| state.site_of(voter) != Some(site)))?;
    Some(format!(
        "the site {site} reaches no majority of the voters, so it works by itself: no host can join or leave, and no records of the region global \
         can be written. Check its link first, because the other sites may work without it. If the voters are lost for good, see \
         `hivemind recover --help`"
    ))
}

/// The setting `site` has no effect yet.
pub(super) fn disabled_feature(settings: &Settings, state: &ClusterState) -> Option<String> {
    let site = settings.location().filter(|_| !state.has_feature(SITES))?.site;
    Some(format!("this host is not in the site {site} yet, because the feature sites is not enabled; see `hivemind features`"))
}
