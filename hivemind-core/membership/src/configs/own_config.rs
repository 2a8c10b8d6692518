//! The config that this node publishes, and the nodes that hold it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_types::ids::{NodeId, SectionKind, Seq};
use hivemind_types::time::Time;
use hivemind_types::wire::host_config::{Section, SignedConfig};

use crate::context::links::Links;

#[derive(Debug, Default)]
pub(super) struct OwnConfig {
    /// The sections to publish.
    sections: BTreeMap<SectionKind, Bytes>,
    /// The latest version.
    pub(super) signed: Option<Arc<SignedConfig>>,
    /// The highest seq that was used, or seen at another node.
    pub(super) seq: Seq,
    /// The nodes that this version was offered to and that have not responded, with the time of the
    /// offer.
    pub(super) pending_offers: BTreeMap<NodeId, Time>,
    /// The nodes that held an earlier version. They are preferred.
    pub(super) former_holders: BTreeSet<NodeId>,
    /// The nodes that did not respond to an offer. Others are preferred.
    pub(super) failed_offers: BTreeSet<NodeId>,
    /// The nodes that hold this version.
    pub(super) holders: BTreeSet<NodeId>,
    /// Whether this version is on disk. It must not be offered before.
    pub(super) is_durable: bool,
}

impl OwnConfig {
    /// Continues from the config and the reserved seqs on disk.
    pub(super) fn from_disk(config: Option<SignedConfig>, reserved: Seq) -> Self {
        let last = config.as_ref().map_or(Seq(0), |signed| signed.config.seq);
        let sections = config
            .iter()
            .flat_map(|signed| &signed.config.sections)
            .map(|section| (section.kind.clone(), section.body.clone()));
        OwnConfig {
            sections: sections.collect(),
            // A later version may have left this node without being on disk, so continue above all
            // reserved seqs. Versions from before the first join have no reserved block.
            seq: reserved.max(last),
            signed: config.map(Arc::new),
            is_durable: true,
            ..OwnConfig::default()
        }
    }

    pub(super) fn has_content(&self) -> bool {
        !self.sections.is_empty() || self.signed.is_some()
    }

    /// Clears the holders, because there is a new version.
    pub(super) fn forget_holders(&mut self) {
        self.pending_offers.clear();
        self.former_holders
            .extend(std::mem::take(&mut self.holders));
    }

    /// Gives up offers that got no response for `timeout`.
    pub(super) fn expire_offers(&mut self, now: Time, timeout: Duration, links: &Links) {
        let late =
            |node: &NodeId, since: &mut Time| now >= links.get(*node).overdue_at(*since, timeout);
        for (node, _) in self.pending_offers.extract_if(.., late) {
            self.former_holders.remove(&node);
            self.failed_offers.insert(node);
        }
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.pending_offers.remove(&node);
        self.former_holders.remove(&node);
        self.failed_offers.remove(&node);
        self.holders.remove(&node);
    }

    /// Whether `node` holds this version, or was offered it.
    pub(super) fn is_offered_to(&self, node: NodeId) -> bool {
        self.holders.contains(&node) || self.pending_offers.contains_key(&node)
    }

    /// The sections after `changes`. An empty body removes the section.
    pub(super) fn with_changes(&self, changes: &[Section]) -> BTreeMap<SectionKind, Bytes> {
        let mut sections = self.sections.clone();
        for section in changes {
            if section.body.is_empty() {
                sections.remove(&section.kind);
            } else {
                sections.insert(section.kind.clone(), section.body.clone());
            }
        }
        sections
    }

    pub(super) fn kinds(&self) -> impl Iterator<Item = &SectionKind> {
        self.sections.keys()
    }

    pub(super) fn set_sections(&mut self, sections: BTreeMap<SectionKind, Bytes>) {
        self.sections = sections;
    }

    pub(super) fn sections(&self) -> Vec<Section> {
        self.sections
            .iter()
            .map(|(kind, body)| Section {
                kind: kind.clone(),
                body: body.clone(),
            })
            .collect()
    }

    /// Whether `node` has already published these sections.
    pub(super) fn is_current(&self, node: NodeId, sections: &BTreeMap<SectionKind, Bytes>) -> bool {
        self.signed
            .as_ref()
            .is_some_and(|signed| signed.config.node == node)
            && *sections == self.sections
    }
}
