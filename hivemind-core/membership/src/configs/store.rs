//! The configs that a node holds. This is the only place that decides whether a config is newer.

use std::collections::BTreeMap;
use std::sync::Arc;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::keys::Keys;
use hivemind_types::wire::host_config::{ConfigVersion, HeldConfig, SignedConfig};
use imbl::OrdMap;

use super::hash_tree::HashTree;
use super::subscribers::Subscribers;

/// The result of [`ConfigStore::insert`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum InsertOutcome {
    /// The config is the current one of this member. `conflict`: it replaced another config with
    /// the same seq and a smaller hash.
    Stored { member: NodeId, conflict: bool },
    /// The current config is as new, or newer. `conflict`: it has the same seq, and a larger hash.
    Outdated { conflict: bool },
    /// The member has not joined yet. The config is kept until then.
    WaitingForJoin,
    /// The signature is wrong, or the config exceeds its limits.
    Invalid(&'static str),
}

/// The maximum size of all configs that wait for the join of their members: 4 MiB.
const MAX_WAITING_BYTES: usize = 4 << 20;

/// The current config of each member, the last one of each host that is down, and a limited number
/// of configs whose members have not joined yet.
#[derive(Debug, Default)]
pub(super) struct ConfigStore {
    configs: OrdMap<NodeId, Arc<SignedConfig>>,
    /// They are stored and compared like the others, so that a new subscriber gets them too.
    of_absent_hosts: OrdMap<NodeId, Arc<SignedConfig>>,
    versions: BTreeMap<NodeId, ConfigVersion>,
    hash_tree: HashTree,
    waiting: BTreeMap<NodeId, HeldConfig>,
    max_waiting: usize,
}

impl ConfigStore {
    pub(super) fn new(max_waiting: usize) -> Self {
        ConfigStore {
            max_waiting,
            ..ConfigStore::default()
        }
    }

    pub(super) fn configs(&self) -> &OrdMap<NodeId, Arc<SignedConfig>> {
        &self.configs
    }

    pub(super) fn of_absent_hosts(&self) -> &OrdMap<NodeId, Arc<SignedConfig>> {
        &self.of_absent_hosts
    }

    /// The hashes of the configs that this node subscribes to.
    pub(super) fn hash_tree(&self) -> &HashTree {
        &self.hash_tree
    }

    /// Rebuilds the hash tree from the hosts that this node subscribes to.
    pub(super) fn rebuild_hash_tree(
        &mut self,
        subscribers: &Subscribers,
        cluster_state: &ClusterState,
    ) {
        self.hash_tree = HashTree::default();
        if subscribers.is_subscriber() {
            for host in cluster_state
                .hosts()
                .filter(|member| subscribers.subscribes_to(member))
            {
                self.hash_tree
                    .add_host(host.node, self.versions.get(&host.node));
            }
        }
    }

    pub(super) fn version(&self, member: NodeId) -> Option<&ConfigVersion> {
        self.versions.get(&member)
    }

    pub(super) fn entry(&self, member: NodeId) -> Option<HeldConfig> {
        let config = self
            .configs
            .get(&member)
            .or_else(|| self.of_absent_hosts.get(&member))?;
        Some(HeldConfig {
            member,
            config: SignedConfig::clone(config),
        })
    }

    /// Stores a config if it is newer than the current one and its signature is valid.
    pub(super) fn insert(
        &mut self,
        incoming: HeldConfig,
        cluster_state: &ClusterState,
        keys: &dyn Keys,
    ) -> InsertOutcome {
        let HeldConfig { member, config } = &incoming;
        if !config.config.is_within_limits() || config.config.node > *member {
            return InsertOutcome::Invalid("a config that exceeds its limits");
        }
        let Some(host) = cluster_state.host(*member) else {
            if is_past_or_out_of_scope(cluster_state, *member) {
                return InsertOutcome::Outdated { conflict: false };
            }
            return self.buffer_until_join(incoming);
        };
        let version = config.config.version();
        let known = self.versions.get(member);
        let same_seq = known.is_some_and(|known| {
            (known.node, known.seq) == (version.node, version.seq) && known.hash != version.hash
        });
        if known.is_some_and(|known| *known >= version) && !same_seq {
            return InsertOutcome::Outdated { conflict: false };
        }
        if !config.is_signed_by(&host.key, keys) {
            return InsertOutcome::Invalid("a config that its host did not sign");
        }
        if known.is_some_and(|known| *known >= version) {
            return InsertOutcome::Outdated { conflict: true };
        }
        self.versions.insert(*member, version);
        self.hash_tree.set_version(*member, &version);
        self.configs.insert(*member, Arc::new(incoming.config));
        self.classify(incoming.member, cluster_state);
        InsertOutcome::Stored {
            member: incoming.member,
            conflict: same_seq,
        }
    }

    /// Moves a config between those of members and those of hosts that are down.
    pub(super) fn classify(&mut self, host: NodeId, cluster_state: &ClusterState) {
        if !cluster_state.is_member(host) {
            self.of_absent_hosts
                .extend(self.configs.remove_with_key(&host));
        } else if self.of_absent_hosts.contains_key(&host) {
            // A recovery of the cluster has discarded its failure.
            self.configs
                .extend(self.of_absent_hosts.remove_with_key(&host));
        }
    }

    /// Keeps a config whose signature cannot be checked yet. If there are too many, the members
    /// that will join last lose theirs.
    fn buffer_until_join(&mut self, incoming: HeldConfig) -> InsertOutcome {
        let newer = self
            .waiting
            .get(&incoming.member)
            .is_none_or(|known| known.config.config.version() < incoming.config.config.version());
        if newer {
            self.waiting.insert(incoming.member, incoming);
        }
        while self.waiting.len() > self.max_waiting
            || self.waiting.values().map(approximate_size).sum::<usize>() > MAX_WAITING_BYTES
        {
            self.waiting.pop_last();
        }
        InsertOutcome::WaitingForJoin
    }

    /// Adds a member, and returns the config that waited for it. If it replaces a former membership
    /// of the same host, that one's config stays until there is a newer one. `is_subscribed`:
    /// whether this node subscribes to its config.
    pub(super) fn member_joined(
        &mut self,
        member: NodeId,
        supersedes: Option<NodeId>,
        is_subscribed: bool,
    ) -> Option<HeldConfig> {
        if let Some(old) = supersedes {
            self.move_config(old, member);
        }
        if is_subscribed {
            self.hash_tree.add_host(member, self.versions.get(&member));
        }
        let waited = self.waiting.remove(&member);
        // Ids are given in ascending order, so no member will join below this one.
        self.waiting = self.waiting.split_off(&member);
        waited
    }

    /// Moves the config of a host to its new membership, unless a newer one is there. Returns
    /// whether it moved.
    pub(super) fn move_config(&mut self, old: NodeId, new: NodeId) -> bool {
        self.hash_tree.remove_host(old);
        let Some(config) = self.configs.remove(&old) else {
            return false;
        };
        let version = self
            .versions
            .remove(&old)
            .expect("each config has a version");
        let moves = self.versions.get(&new).is_none_or(|known| *known < version);
        if moves {
            self.configs.insert(new, config);
            self.versions.insert(new, version);
        }
        moves
    }

    /// Drops the config of a member that left. Returns whether there was one.
    pub(super) fn remove(&mut self, member: NodeId) -> bool {
        self.waiting.remove(&member);
        self.hash_tree.remove_host(member);
        self.configs.remove(&member);
        self.of_absent_hosts.remove(&member);
        self.versions.remove(&member).is_some()
    }

    /// Drops the configs of all members for which `kept` is false, and returns these members.
    pub(super) fn retain(&mut self, kept: impl Fn(&NodeId) -> bool) -> Vec<NodeId> {
        let gone: Vec<NodeId> = self
            .versions
            .keys()
            .copied()
            .filter(|member| !kept(member))
            .collect();
        for member in &gone {
            self.remove(*member);
        }
        gone
    }
}

/// Whether a member that this node knows nothing of has left already, or is out of scope.
fn is_past_or_out_of_scope(cluster_state: &ClusterState, member: NodeId) -> bool {
    // Ids are given in ascending order, so those below the last member's are in use or past.
    cluster_state.is_member(member)
        || cluster_state
            .member_ids()
            .last()
            .is_some_and(|last| member < last)
}

/// The approximate size of a config in memory or in a message, in bytes.
pub(super) fn approximate_size(held: &HeldConfig) -> usize {
    held.config
        .config
        .sections
        .iter()
        .map(|section| section.body.len() + 64)
        .sum::<usize>()
        + 128
}
