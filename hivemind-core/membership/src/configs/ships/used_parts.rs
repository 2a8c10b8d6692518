//! The parts of configs that ships use. Both ends of a link compare their *digests*, so a change of
//! any other part costs nothing.

use std::collections::BTreeMap;
use std::sync::Arc;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::wire::codec;
use hivemind_types::wire::host_config::{ConfigVersion, HostConfig, SignedConfig};
use hivemind_types::wire::member_info::MemberInfo;
use hivemind_types::{ShipInterest, UsedPart, keys};

use crate::configs::store::ConfigStore;

/// The maximum number of buckets in a comparison.
pub(crate) const MAX_BUCKETS: usize = 64;

#[derive(Debug)]
struct KnownDigest {
    version: ConfigVersion,
    is_aboard: bool,
    digest: Option<u64>,
}

#[derive(Debug)]
pub(crate) struct UsedParts {
    rule: UsedPart,
    /// The rule decodes sections, and many ships have the same interest.
    known: BTreeMap<ShipInterest, BTreeMap<NodeId, KnownDigest>>,
}

impl Default for UsedParts {
    fn default() -> Self {
        UsedParts::new(|_, _, config| Some(config.sections.clone()))
    }
}

impl UsedParts {
    pub(crate) fn new(rule: UsedPart) -> Self {
        UsedParts {
            rule,
            known: BTreeMap::new(),
        }
    }

    /// A config without its unused parts. Its signature covers the whole config, so it must not
    /// leave this node.
    pub(crate) fn reduce(
        &self,
        interest: &ShipInterest,
        host: &MemberInfo,
        signed: &SignedConfig,
    ) -> Option<Arc<SignedConfig>> {
        let sections = (self.rule)(interest, host, &signed.config)?;
        Some(Arc::new(SignedConfig {
            config: HostConfig {
                sections,
                ..signed.config
            },
            signature: signed.signature,
        }))
    }

    /// The digest of the stored config of `host`, for a ship in another site. `None` if that ship
    /// does not use it.
    pub(crate) fn digest(
        &mut self,
        interest: &ShipInterest,
        host: &MemberInfo,
        store: &ConfigStore,
    ) -> Option<u64> {
        let version = *store.version(host.node)?;
        let is_aboard = host.is_aboard();
        if let Some(known) = self
            .known
            .get(interest)
            .and_then(|hosts| hosts.get(&host.node))
            && known.version == version
            && known.is_aboard == is_aboard
        {
            return known.digest;
        }
        let sections = (self.rule)(interest, host, &store.entry(host.node)?.config.config);
        // Readers distrust the checks in a config of a former id, so the id counts too.
        let digest = sections
            .map(|sections| keys::hash(&[&codec::encode(&(version.node, sections))]).prefix());
        self.known.entry(interest.clone()).or_default().insert(
            host.node,
            KnownDigest {
                version,
                is_aboard,
                digest,
            },
        );
        digest
    }

    /// The last result of [`digest`](Self::digest), which may belong to a former version.
    pub(crate) fn last_digest(&self, interest: &ShipInterest, host: NodeId) -> Option<u64> {
        self.known.get(interest)?.get(&host)?.digest
    }

    /// The digests that a subscriber aboard and its peer compare. The shore needs the whole configs
    /// of that ship.
    pub(crate) fn digests(
        &mut self,
        interest: &ShipInterest,
        follower: &MemberInfo,
        peer: &MemberInfo,
        store: &ConfigStore,
        state: &ClusterState,
    ) -> BTreeMap<NodeId, u64> {
        let mut digests = BTreeMap::new();
        for host in state
            .hosts()
            .filter(|host| follower.subscribes_to(host) && peer.subscribes_to(host))
        {
            let digest = if host.site() == follower.site() {
                store
                    .version(host.node)
                    .map(|version| version.hash.prefix())
            } else {
                self.digest(interest, host, store)
            };
            if let Some(digest) = digest {
                digests.insert(host.node, digest);
            }
        }
        if let Some(hosts) = self.known.get_mut(interest) {
            hosts.retain(|host, _| store.version(*host).is_some());
        }
        digests
    }

    pub(crate) fn retain(&mut self, is_current: impl Fn(&ShipInterest) -> bool) {
        self.known.retain(|interest, _| is_current(interest));
    }
}

pub(crate) fn bucket_of(host: NodeId, buckets: usize) -> usize {
    (host.counter() % buckets as u64) as usize
}

pub(crate) fn bucket_sums(digests: &BTreeMap<NodeId, u64>, buckets: usize) -> Vec<u64> {
    let mut sums = vec![0_u64; buckets];
    for (host, digest) in digests {
        let sum = &mut sums[bucket_of(*host, buckets)];
        *sum = sum.wrapping_add(*digest);
    }
    sums
}
