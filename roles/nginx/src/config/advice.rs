//! Says why the route of a host is left out, and what makes a proxy use it.

use std::collections::{BTreeSet, HashMap};

use hivemind_sections::dns_names::is_in_zone;
use hivemind_sections::is_server_name_of;
use hivemind_types::host_list;

use crate::claim::{Claim, Standing};
use crate::data::ProxyData;
use crate::settings::Exclusions;

/// The longest rule that a message quotes, in bytes. A longer message would be truncated, and a part
/// of the rule would lock hosts out.
const MAX_RULE: usize = 200;

/// The DNS name that `publishers` has for a server name.
pub(super) fn absolute(server_name: &str) -> String {
    format!("{}.", server_name.trim_start_matches("*."))
}

/// The advice for hosts that add a path to the server name of others.
pub(super) struct SharingAdvice<'a> {
    data: &'a ProxyData,
    by_name: HashMap<&'a str, String>,
}

impl<'a> SharingAdvice<'a> {
    pub(super) fn new(data: &'a ProxyData) -> Self {
        SharingAdvice {
            data,
            by_name: HashMap::new(),
        }
    }

    /// `site` has all claims at the name.
    pub(super) fn foreign_name(&mut self, site: &[Claim<'a>]) -> &str {
        let name = site[0].name;
        self.by_name.entry(name).or_insert_with(|| {
            let owners = site
                .iter()
                .filter(|claim| claim.standing != Standing::Stranger);
            let owners = BTreeSet::from_iter(owners.map(|claim| claim.host.host.as_str()));
            let owners = host_list(owners.into_iter());
            let rule = rule_for(self.data, name);
            let share = if rule.len() <= MAX_RULE {
                format!("add \"{rule}\"")
            } else {
                "add a rule with patterns for all hosts that `hivemind routes` lists".to_owned()
            };
            format!(
                "the server name belongs to {owners}; publish the route there too, or {share} to \
                 `roles.nginx.publishers`. {}",
                how_to_free(&owners)
            )
        })
    }
}

/// A rule of `publishers` that shares a server name, and takes no route from any host. It also
/// applies to the names below, and to the wildcards above.
fn rule_for(data: &ProxyData, name: &str) -> String {
    let zone = absolute(name);
    let is_affected =
        |other: &String| is_in_zone(&absolute(other), &zone) || is_server_name_of(other, &zone);
    let mut hosts = BTreeSet::new();
    for host in &data.hosts {
        let routes = &host.section.routes;
        if routes.iter().flat_map(|one| &one.names).any(is_affected) {
            hosts.insert(host.host.as_str());
        }
    }
    let hosts = Vec::from_iter(hosts).join(" ");
    format!("{} {hosts}", zone.trim_end_matches('.'))
}

/// Several hosts have different routes for one path.
pub(super) struct Conflict<'c, 'a> {
    winner: &'c Claim<'a>,
    /// The hosts that publish the winning route.
    hosts: String,
}

impl<'c, 'a> Conflict<'c, 'a> {
    pub(super) fn new(winner: &'c Claim<'a>, claims: &[Claim<'_>]) -> Self {
        let equal = claims.iter().filter(|claim| claim.has_same_route(winner));
        let hosts = host_list(equal.map(|claim| claim.host.host.as_str()));
        Conflict { winner, hosts }
    }

    /// Why `claim` has lost. `is_replaced` says whether a newer route has been in use.
    pub(super) fn reason(
        &self,
        claim: &Claim<'_>,
        is_replaced: bool,
        exclusions: &Exclusions,
    ) -> String {
        let Conflict { winner, hosts } = self;
        if let Some(certificate) = claim.certificate
            && claim.content.service == winner.content.service
            && let Some((_, Err(reason))) = exclusions.certificate_of(claim)
        {
            return format!(
                "the route of {hosts} is used, because the certificate `{certificate}` is not usable: {reason}"
            );
        }
        if let Some(include) = winner.content.include
            && claim.content.include != Some(include)
        {
            return format!(
                "the route of {hosts} is used, because it has the include `{include}`; make the routes equal. {}",
                how_to_free(hosts)
            );
        }
        if is_replaced {
            return format!(
                "the newer route of {hosts} has replaced it; update the host file on {}",
                claim.host.host
            );
        }
        format!(
            "there are different routes for `{}`, and the route of {hosts} has priority; make them equal. {}",
            claim.key(),
            how_to_free(hosts)
        )
    }
}

/// How the routes of these hosts end.
pub(super) fn how_to_free(hosts: &str) -> String {
    let (subject, name) = if hosts.contains(',') {
        ("a host", "NAME")
    } else {
        ("that host", hosts)
    };
    format!(
        "To free the name, remove the route on {hosts}, or if {subject} is gone, run `hivemind member delete {name}`"
    )
}
