//! Finds the DNS servers and proxies of the cluster, and the addresses at which this machine
//! reaches them.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use hivemind_api::model::{HostListeners, Listeners, Member, MemberState};
use hivemind_base::net::{is_local_address, source_address};
use hivemind_daemon::roles::DNS_ROLE;

use super::step::{Observation, Outcome, Probes};
use crate::connection::client::ApiClient;
use crate::connection::pagination::{fetch_failed, fetch_members};
use crate::error::CliError;

/// The number of hosts that one step names.
const MAX_NAMED: usize = 3;

pub(crate) struct Servers {
    /// With the hosts that are down.
    members: Vec<Member>,
    knows_all_members: bool,
    pub(super) listeners: Vec<HostListeners>,
    /// The host of this machine, if its daemon was asked.
    own_host: Option<String>,
}

impl Servers {
    pub(crate) async fn fetch(
        client: &ApiClient,
        own_host: Option<String>,
    ) -> Result<Self, CliError> {
        let listed = fetch_members(client).await?;
        let mut members = listed.members;
        for down in fetch_failed(client)
            .await?
            .into_iter()
            .filter_map(|host| host.member)
        {
            members.retain(|member| member.name != down.name);
            members.push(Member {
                state: MemberState::Unreachable,
                ..down
            });
        }
        let listeners: Listeners = client.get("/api/v1/listeners").await?;
        Ok(Servers {
            members,
            knows_all_members: listed.complete,
            listeners: listeners.hosts,
            own_host,
        })
    }

    pub(crate) fn nearest_dns_server(&self) -> Option<&HostListeners> {
        self.listeners.iter().find(|host| !host.zones.is_empty())
    }

    /// The cluster's own zone, as the nearest DNS server has it.
    pub(crate) fn zone(&self) -> Option<&str> {
        self.nearest_dns_server()?.zones.first().map(String::as_str)
    }

    pub(super) fn member(&self, host: &str) -> Option<&Member> {
        self.members.iter().find(|member| member.name == host)
    }

    pub(super) fn with_role<'a>(&'a self, role: &'a str) -> impl Iterator<Item = &'a Member> {
        self.members
            .iter()
            .filter(move |member| member.roles.iter().any(|own| own == role))
    }

    /// Whether a host runs on this machine, so that its loopback addresses lead to it.
    pub(super) fn is_here(&self, host: &str) -> bool {
        // Another ship can have the same private address.
        let has_own_address = |member: &Member| {
            !member.behind_nat
                && member
                    .addresses
                    .iter()
                    .any(|address| is_local_address(address.ip()))
        };
        self.own_host.as_deref() == Some(host) || self.member(host).is_some_and(has_own_address)
    }

    /// The hosts with a role that have said where they listen. Notes why the others are not tried.
    /// `what` is a server of that role.
    pub(super) fn to_try(
        &self,
        role: &str,
        what: &str,
        probes: &mut Probes,
    ) -> Vec<&HostListeners> {
        let mut answering = Vec::new();
        let mut down = Vec::new();
        let mut others = Vec::new();
        for member in self.with_role(role) {
            match self
                .listeners
                .iter()
                .find(|listeners| listeners.host == member.name)
            {
                Some(listeners) => answering.push(listeners),
                None if matches!(
                    member.state,
                    MemberState::Unreachable | MemberState::Restarting
                ) =>
                {
                    down.push(member.name.as_str())
                }
                None => others.push(member.name.as_str()),
            }
        }
        if !others.is_empty() {
            let reason = format!(
                "the address of this {what} is unknown: it is far away, or does not answer"
            );
            probes.note(&named(&others), Outcome::NotTried, reason);
        }
        let has_none = answering.is_empty() && others.is_empty();
        let outcome = if has_none && self.knows_all_members {
            Outcome::Fail
        } else {
            Outcome::NotTried
        };
        if !down.is_empty() {
            // A DNS server is a part of its daemon, but nginx goes on without it.
            let outcome = if role == DNS_ROLE {
                outcome
            } else {
                Outcome::NotTried
            };
            probes.note(
                &named(&down),
                outcome,
                format!(
                    "the daemon of this {what} is stopped or unreachable; see `hivemind problems`"
                ),
            );
        } else if has_none {
            probes.note(
                "-",
                outcome,
                format!("no {what} is known; add the role {role} to a host"),
            );
        }
        answering
    }

    /// The address at which this machine reaches a server of `host` that listens on these.
    pub(super) fn address_of(
        &self,
        host: &str,
        listen: &[SocketAddr],
    ) -> Result<SocketAddr, Observation> {
        let Some(first) = listen.first() else {
            return Err((
                Outcome::Fail,
                "its role has not started, or is on standby; see `hivemind problems`".to_owned(),
            ));
        };
        let of_member = self
            .member(host)
            .into_iter()
            .flat_map(|member| &member.addresses)
            .map(SocketAddr::ip);
        let of_host: Vec<IpAddr> = of_member
            .chain([
                IpAddr::V4(Ipv4Addr::LOCALHOST),
                IpAddr::V6(Ipv6Addr::LOCALHOST),
            ])
            .collect();
        let mut addresses = Vec::new();
        for address in listen {
            if address.ip().is_unspecified() {
                let of_family = of_host
                    .iter()
                    .filter(|ip| ip.is_ipv4() == address.is_ipv4());
                addresses.extend(of_family.map(|ip| SocketAddr::new(*ip, address.port())));
            } else {
                addresses.push(*address);
            }
        }
        if !self.is_here(host) {
            addresses.retain(|address| !address.ip().is_loopback());
        }
        let best = addresses.into_iter().min_by_key(|address| {
            (
                source_address(*address).is_none(),
                address.ip().is_loopback(),
            )
        });
        best.ok_or_else(|| {
            (
                Outcome::NotTried,
                format!(
                    "it listens on {first}, which this machine cannot reach; run this on {host}"
                ),
            )
        })
    }
}

fn named(hosts: &[&str]) -> String {
    match hosts.split_at_checked(MAX_NAMED) {
        Some((first, rest)) if !rest.is_empty() => {
            format!("{} and {} more", first.join(", "), rest.len())
        }
        _ => hosts.join(", "),
    }
}
