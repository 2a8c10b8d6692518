//! Reads the [announcements](crate::announcements) in the configs of this node's site.
//!
//! A notice adds instances only to its own host, whatever its endpoints say.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_api::registry::Entry;
use hivemind_core::ids::{NodeId, NodeName};
use hivemind_core::map_changes::changed_keys;
use hivemind_core::regions::{Record, Revision, Subject, TableCopy};
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::host_config::SignedConfig;
use imbl::OrdMap;

use super::instances::{EntryInstances, Target};
use crate::announcements::section::{self, Notice, Notices};

/// Joins a key and a host to the key of an announcement. Several hosts can announce one name, and
/// no name has this character.
const SEPARATOR: char = '@';

#[derive(Default)]
pub(super) struct Announced {
    /// The site, the configs, and the revision of the cache at the last update.
    site: Option<String>,
    configs: OrdMap<NodeId, Arc<SignedConfig>>,
    through: Revision,
    sections: BTreeMap<NodeId, HostNotices>,
}

struct HostNotices {
    host: NodeName,
    encoded: Bytes,
    notices: Notices,
}

impl HostNotices {
    /// The keys of the records that the notices may hide, and those of their own instances.
    fn keys(&self, is_wanted: impl Fn(&Notice) -> bool) -> Vec<Subject> {
        let wanted = self.notices.iter().filter(|(_, notice)| is_wanted(notice));
        wanted
            .flat_map(|(key, _)| {
                [
                    Some(key.clone()),
                    Subject::new(&format!("{key}{SEPARATOR}{}", self.host)).ok(),
                ]
            })
            .flatten()
            .collect()
    }
}

impl Announced {
    /// Returns the keys for which [`Announced::instances`] may have another result.
    pub(super) fn update(&mut self, view: &View, through: Revision) -> Vec<Subject> {
        let mut changed = Vec::new();
        if view.site().is_none() && self.sections.is_empty() {
            return changed;
        }
        let kind = section::kind();
        for node in self.changed_hosts(view) {
            let host = view
                .cluster_state
                .member(node)
                .filter(|host| host.site().is_some() && host.site() == view.site());
            let section = host
                .and(view.configs.get(&node))
                .and_then(|signed| signed.config.section(&kind));
            if section.map(|section| &section.body)
                == self.sections.get(&node).map(|known| &known.encoded)
            {
                continue;
            }
            changed.extend(
                self.sections
                    .remove(&node)
                    .iter()
                    .flat_map(|former| former.keys(|_| true)),
            );
            if let Some((host, section)) = host.zip(section) {
                // Only a member that lies publishes an invalid section.
                let mut notices: Notices =
                    serde_json::from_slice(&section.body).unwrap_or_default();
                notices.retain(|key, _| section::may_announce(node, key, view));
                let new = HostNotices {
                    host: host.name.clone(),
                    encoded: section.body.clone(),
                    notices,
                };
                changed.extend(new.keys(|_| true));
                self.sections.insert(node, new);
            }
        }
        let before = std::mem::replace(&mut self.through, through);
        if before != through {
            let is_passed =
                |notice: &Notice| notice.is_newer_than(before) != notice.is_newer_than(through);
            changed.extend(
                self.sections
                    .values()
                    .flat_map(|known| known.keys(is_passed)),
            );
        }
        self.site = view.site().map(str::to_owned);
        self.configs = view.configs.clone();
        changed
    }

    fn changed_hosts(&self, view: &View) -> Vec<NodeId> {
        let known = self.sections.keys().copied();
        if self.site.as_deref() != view.site() {
            return known.chain(view.configs.keys().copied()).collect();
        }
        let changed = changed_keys(&self.configs, &view.configs).copied();
        known.chain(changed).collect()
    }

    /// The instances of an announcement, or those of a record that no announcement hides.
    pub(super) fn instances(&self, key: &Subject, copy: &TableCopy) -> Option<EntryInstances> {
        let Some((key, host)) = key.as_str().rsplit_once(SEPARATOR) else {
            let record = copy.get(key)?;
            let hides = |known: &HostNotices| {
                known
                    .notices
                    .get(key)
                    .is_some_and(|notice| notice.hides(record, &known.host))
            };
            return if self.sections.values().any(hides) {
                None
            } else {
                EntryInstances::of(record)
            };
        };
        let known = self
            .sections
            .values()
            .find(|known| known.host.as_str() == host)?;
        let subject = Subject::new(key).ok()?;
        let notice = known
            .notices
            .get(&subject)
            .filter(|notice| notice.is_newer_than(self.through))?;
        let record = Record {
            // If the host has too many endpoints, committed ones go first.
            revision: Revision(u64::MAX),
            subject,
            body: Entry::parse(notice.entry.as_ref()?.as_bytes())
                .ok()?
                .into_body(Some(&known.host)),
            author: notice.author.as_str().into(),
            time: Timestamp::default(),
            expires: None,
            is_deletion: false,
        };
        let mut found = EntryInstances::of(&record)
            .filter(|found| found.outside_node.is_none() && !found.is_bound)?;
        for (target, service) in &mut found.instances {
            if let Target::Address(address) = target {
                service.address = address.to_string();
            }
            *target = Target::Origin(known.host.clone());
        }
        Some(found)
    }
}
