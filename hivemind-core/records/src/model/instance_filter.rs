//! Selects the instances in the registry. Wildcards cannot do that: a lock has a key of the same shape, `srv/NAME/leader`.

use std::collections::BTreeSet;

use super::names::SubjectFilter;
use super::record::Record;

/// The keys of all instances and locks.
const CANDIDATES: &str = "srv/*/*";

/// A filter whose first part is [`InstanceFilter::START`] and a list with commas: `srv/*/*//web,@ship1 app/dm`.
///
/// | item | selects |
/// |---|---|
/// | `*` | all instances |
/// | `web` | those that can belong to the service with this label |
/// | `@ship1` | those whose entries name this host |
///
/// Only reads of the registry take it. Its empty token makes it invalid in all other requests, and for voters of version 0.1.2.
#[derive(Clone, Debug)]
pub struct InstanceFilter {
    services: BTreeSet<String>,
    hosts: BTreeSet<Vec<u8>>,
    other_parts: Option<SubjectFilter>,
    candidates: SubjectFilter,
}

impl InstanceFilter {
    /// The text before the list.
    pub const START: &str = "srv/*/*//";

    /// `None` for an ordinary filter.
    pub fn of(filter: &SubjectFilter) -> Option<Self> {
        let text = filter.as_str().strip_prefix(Self::START)?;
        let (list, rest) = text.split_at(text.find(' ').unwrap_or(text.len()));
        let labels = list.split_terminator(',').filter(|item| !item.starts_with('@'));
        // The service `web-admin` can be the further endpoint `admin` of `web`.
        let services = labels.flat_map(|label| label.match_indices('-').map(move |(end, _)| &label[..end]).chain([label]));
        Some(InstanceFilter {
            services: services.map(str::to_owned).collect(),
            hosts: list.split(',').filter_map(|item| item.strip_prefix('@')).map(Vec::from).collect(),
            other_parts: SubjectFilter::new(rest.trim_start()).ok(),
            candidates: SubjectFilter::new(&format!("{CANDIDATES}{rest}")).ok()?,
        })
    }

    /// An ordinary filter that selects at least the same keys.
    pub fn candidates(&self) -> &SubjectFilter {
        &self.candidates
    }

    /// Whether a key is selected. `None` if that depends on its value.
    pub(crate) fn selects_key(&self, record: &Record) -> Option<bool> {
        if self.other_parts.as_ref().is_some_and(|parts| parts.matches(&record.subject, '/')) {
            return Some(true);
        }
        let Some((service, instance)) = record.subject.as_str().strip_prefix("srv/").and_then(|path| path.split_once('/')) else {
            return Some(false);
        };
        if instance == "leader" || instance.contains('/') {
            return Some(false);
        }
        let label = service.to_ascii_lowercase().replace(['_', '.'], "-");
        if self.services.contains("*") || self.services.contains(label.trim_matches('-')) {
            return Some(true);
        }
        self.hosts.is_empty().then_some(false)
    }

    /// Whether a copy with this filter has the record.
    pub fn selects(&self, record: &Record) -> bool {
        self.selects_key(record).unwrap_or_else(|| {
            let mut words = record.body.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'-').filter(|word| !word.is_empty());
            words.any(|word| self.hosts.contains(&word.to_ascii_lowercase()))
        })
    }
}
