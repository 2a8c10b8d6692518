//! The last valid sections of hosts whose published sections are invalid. They must survive a
//! restart: other nodes only have what was published last.

use hivemind_sections::Readiness;
use hivemind_types::ids::{NodeId, NodeName, SectionKind, Seq};
use hivemind_types::wire::host_config;

use super::host_entry::HostEntry;
use super::input::{HostContext, PublishedHost};
use super::settings::ZoneSettings;

/// Sections of a host that stay active because the ones that it published later are invalid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LastValidSections {
    /// The name of the host.
    pub name: NodeName,
    /// The last valid section of each kind that is invalid now.
    pub sections: Vec<host_config::Section>,
}

impl LastValidSections {
    /// A host entry with only these sections, without any that are invalid under the current
    /// settings.
    pub(super) fn to_host_entry(&self, settings: &ZoneSettings) -> HostEntry {
        let sections = self
            .sections
            .iter()
            .map(|section| (section.kind.clone(), section.body.clone()))
            .collect();
        let host = PublishedHost {
            name: self.name.clone(),
            joined: 0,
            seq: Seq(0),
            sections,
            readiness: Readiness::Down,
        };
        HostEntry::new(settings, NodeId::NONE, host, HostContext::default(), None).0
    }
}

impl HostEntry {
    /// The active sections of these kinds.
    pub(super) fn last_valid_sections<'a>(
        &self,
        kinds: impl Iterator<Item = &'a SectionKind>,
    ) -> Option<LastValidSections> {
        let sections: Vec<_> = kinds
            .filter_map(|kind| {
                Some(host_config::Section {
                    kind: kind.clone(),
                    body: self.encoded_section(kind)?,
                })
            })
            .collect();
        (!sections.is_empty()).then(|| LastValidSections {
            name: self.name.clone(),
            sections,
        })
    }
}
