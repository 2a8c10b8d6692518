//! What operators can ask a node about the cluster, besides its view.

use std::net::SocketAddr;
use std::time::Duration;

use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;
use hivemind_membership::storage::Identity;
use imbl::OrdMap;

use crate::cluster_state::ClusterState;
use crate::ids::{NodeId, NodeName, PublicKey};
use crate::wire::access::{EnrolledKey, TokenInfo};
use crate::wire::command::VoterOverride;
use crate::wire::event::LogEvent;
use crate::wire::member_info::MemberInfo;
use crate::wire::site::SiteName;

/// Responds to requests from the state of one node, without asking others.
#[derive(Clone, Copy)]
pub struct Queries<'a> {
    /// `None` unless this node is a voter or learner.
    pub(crate) control: Option<&'a ControlPlane>,
    pub(crate) event_log: Option<&'a EventLog>,
    pub(crate) identity: Option<&'a Identity>,
}

impl Queries<'_> {
    /// The join tokens. `None` unless this node is a voter.
    pub fn tokens(&self) -> Option<Vec<TokenInfo>> {
        let tokens = self.control?.tokens()?;
        Some(
            tokens
                .iter()
                .map(|(&id, token)| TokenInfo {
                    id,
                    token: token.clone(),
                })
                .collect(),
        )
    }

    /// All hosts that are admitted, members or not, by key. `None` unless this node is a voter.
    pub fn enrolled_keys(&self) -> Option<Vec<EnrolledKey>> {
        Some(self.control?.enrolled_keys()?.collect())
    }

    /// The ephemeral join tokens by id, each with the time after which its hosts are forgotten.
    /// `None` unless this node is a voter.
    pub fn ephemeral_tokens(&self) -> Option<OrdMap<PublicKey, Duration>> {
        Some(self.control?.state()?.admission.ephemeral.tokens.clone())
    }

    /// The ephemeral hosts by key, each with the time after which it is forgotten. `None` unless
    /// this node is a voter.
    pub fn ephemeral_hosts(&self) -> Option<OrdMap<PublicKey, Duration>> {
        Some(self.control?.state()?.admission.ephemeral.hosts.clone())
    }

    /// The keys of the gone ephemeral hosts with this name, by their join tokens. `None` unless
    /// this node is a voter.
    pub fn gone_hosts(&self, name: &NodeName) -> Option<OrdMap<PublicKey, PublicKey>> {
        Some(self.control?.state()?.admission.gone_hosts.named(name))
    }

    /// The sites that join tokens fix, by the id of the token. `None` unless this node is a voter.
    pub fn token_sites(&self) -> Option<OrdMap<PublicKey, SiteName>> {
        Some(self.control?.state()?.admission.fixed_sites.tokens.clone())
    }

    /// The fixed sites of hosts, by key. `None` unless this node is a voter.
    pub fn fixed_sites(&self) -> Option<OrdMap<PublicKey, SiteName>> {
        Some(self.control?.state()?.admission.fixed_sites.hosts.clone())
    }

    /// The operators' decisions on which members vote. `None` unless this node is a voter.
    pub fn voter_overrides(&self) -> Option<Vec<(NodeId, VoterOverride)>> {
        self.control?.voter_overrides()
    }

    /// The name for which a key is enrolled or a member, as far as this node knows.
    pub fn admitted_name(&self, key: &PublicKey) -> Option<NodeName> {
        let enrolled = self
            .control
            .and_then(|control| control.enrollment(key))
            .map(|enrolled| enrolled.name.clone());
        enrolled.or_else(|| {
            self.event_log?
                .cluster_state()
                .member_by_key(key)
                .map(|member| member.name.clone())
        })
    }

    /// The addresses of the member with this key, as far as this node knows.
    pub fn addresses_of(&self, key: &PublicKey) -> Vec<SocketAddr> {
        self.member_with(key)
            .map(|member| member.addresses.clone())
            .unwrap_or_default()
    }

    /// The member with this key, as far as this node knows.
    pub fn member_with(&self, key: &PublicKey) -> Option<&MemberInfo> {
        Some(self.event_log?.cluster_state().member_by_key(key)?)
    }

    /// The addresses of the voters, as far as this node knows, without the member with this key.
    pub fn voters_other_than(&self, key: &PublicKey) -> Vec<SocketAddr> {
        let state = self.event_log.map(|log| log.cluster_state());
        let voters = state.into_iter().flat_map(voter_addresses);
        let others = voters.filter(|(voter, _)| voter != key);
        others.map(|(_, address)| address).collect()
    }

    /// The address of the voter that began the generation which this node follows. The view may not
    /// contain that voter yet.
    pub fn recovered_voter(&self) -> Option<SocketAddr> {
        self.identity?.recovered_by.as_ref()?.address
    }

    /// The recent events that this node keeps, oldest first.
    pub fn history(&self) -> Vec<LogEvent> {
        let applied = self.control.map(ControlPlane::tail).unwrap_or_default();
        let recent: Vec<LogEvent> = self
            .event_log
            .into_iter()
            .flat_map(EventLog::recent_events)
            .collect();
        // The control plane of a voter that just restarted may be behind the event log.
        let is_current =
            applied.last().map(|last| last.index) >= self.event_log.map(|log| log.position().index);
        if is_current && applied.len() > recent.len() {
            applied
        } else {
            recent
        }
    }
}

/// The key and the first address of each voter.
pub(crate) fn voter_addresses(
    state: &ClusterState,
) -> impl Iterator<Item = (PublicKey, SocketAddr)> {
    let voters = state.voters().filter_map(|voter| state.member(voter));
    voters.filter_map(|voter| Some((voter.key, *voter.addresses.first()?)))
}
