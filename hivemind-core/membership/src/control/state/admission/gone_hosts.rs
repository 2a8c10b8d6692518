//! The ephemeral hosts that are gone. Their disks still have a join token, so an operator must be
//! able to evict a stolen one.

use hivemind_types::ids::{Index, NodeName, PublicKey};
use hivemind_types::wire::imbl_serde;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

/// Beyond this number, the host that has been gone for the longest time is forgotten. Its eviction
/// is then refused with the advice to revoke the token.
const MAX_HOSTS: usize = 16_384;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct GoneHost {
    key: PublicKey,
    /// The last event before its departure.
    since: Index,
}

/// The last host of each name and join token, while that token exists. Empty without the feature
/// `v0-1-3`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct GoneHosts(#[serde(with = "imbl_serde::map")] OrdMap<(NodeName, PublicKey), GoneHost>);

impl GoneHosts {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The keys of the hosts with this name, by their join tokens.
    pub fn named(&self, wanted: &NodeName) -> OrdMap<PublicKey, PublicKey> {
        self.0
            .iter()
            .filter(|((name, _), _)| name == wanted)
            .map(|((_, token), host)| (*token, host.key))
            .collect()
    }

    pub(crate) fn name_of(&self, key: &PublicKey) -> Option<&NodeName> {
        self.0
            .iter()
            .find(|(_, host)| host.key == *key)
            .map(|((name, _), _)| name)
    }

    pub(crate) fn insert(
        &mut self,
        name: NodeName,
        token: PublicKey,
        key: PublicKey,
        since: Index,
    ) {
        let id = (name, token);
        if self.0.len() >= MAX_HOSTS
            && !self.0.contains_key(&id)
            && let Some(oldest) = self
                .0
                .iter()
                .min_by_key(|(_, host)| host.since)
                .map(|(id, _)| id.clone())
        {
            self.0.remove(&oldest);
        }
        self.0.insert(id, GoneHost { key, since });
    }

    pub(crate) fn retain_tokens(&mut self, exists: impl Fn(&PublicKey) -> bool) {
        super::retain(&mut self.0, |(_, token), _| exists(token));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_encoding_of_gone_hosts_is_as_released() {
        hivemind_types::testing::Format::new("gone-hosts", 1_u8)
            .with::<super::GoneHosts>("GoneHosts")
            .assert_unchanged();
    }
}
