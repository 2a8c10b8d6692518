//! Selects the instances in the registry. Wildcards cannot do that: a lock has a key of the same
//! shape, `srv/NAME/leader`.

use std::collections::BTreeSet;

use super::names::SubjectFilter;
use super::record::Record;

/// The keys of all instances and locks.
const CANDIDATES: &str = "srv/*/*";

/// A filter whose first part is [`InstanceFilter::START`] and a list with commas:
/// `srv/*/*//web,@ship1 app/dm`.
///
/// | item | selects |
/// |---|---|
/// | `*` | all instances |
/// | `web` | the instances that can belong to the service with this label |
/// | `@ship1` | those whose entries name this host |
/// | `!aurora` | none of them if it is [private](InstanceFilter::PRIVATE_TO) to another ship |
///
/// Only reads of the registry take it. Its empty token makes it invalid in all other requests, and
/// for voters of version 0.1.2.
#[derive(Clone, Debug)]
pub struct InstanceFilter {
    services: BTreeSet<String>,
    hosts: BTreeSet<Vec<u8>>,
    ship: Option<String>,
    other_parts: Option<SubjectFilter>,
    candidates: SubjectFilter,
}

impl InstanceFilter {
    /// The text before the list.
    pub const START: &str = "srv/*/*//";
    /// The field of an entry that has only private addresses of one ship. It has the name of that
    /// ship.
    pub const PRIVATE_TO: &str = "@private_to";

    /// `None` for an ordinary filter.
    pub fn of(filter: &SubjectFilter) -> Option<Self> {
        let text = filter.as_str().strip_prefix(Self::START)?;
        let (list, rest) = text.split_at(text.find(' ').unwrap_or(text.len()));
        let labels = list
            .split_terminator(',')
            .filter(|item| !item.starts_with(['@', '!']));
        // The service `web-admin` can be the further endpoint `admin` of `web`.
        let services = labels.flat_map(|label| {
            label
                .match_indices('-')
                .map(move |(end, _)| &label[..end])
                .chain([label])
        });
        Some(InstanceFilter {
            services: services.map(str::to_owned).collect(),
            hosts: list
                .split(',')
                .filter_map(|item| item.strip_prefix('@'))
                .map(Vec::from)
                .collect(),
            ship: list
                .split(',')
                .find_map(|item| item.strip_prefix('!'))
                .map(str::to_owned),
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
        if self
            .other_parts
            .as_ref()
            .is_some_and(|parts| parts.matches(&record.subject, '/'))
        {
            return Some(true);
        }
        match service_of(record) {
            None => Some(false),
            Some(service) if self.has_service(service) => self.ship.is_none().then_some(true),
            Some(_) => self.hosts.is_empty().then_some(false),
        }
    }

    /// Whether a cache with this filter takes the record. If not, it removes the key.
    pub fn selects(&self, record: &Record) -> bool {
        if let Some(is_selected) = self.selects_key(record) {
            return is_selected;
        }
        if record.is_deletion || self.is_private_to_other_ship(&record.body) {
            return false;
        }
        let mut words = record
            .body
            .split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'-');
        service_of(record).is_some_and(|service| self.has_service(service))
            || words.any(|word| self.hosts.contains(&word.to_ascii_lowercase()))
    }

    fn has_service(&self, service: &str) -> bool {
        self.services.contains("*")
            || self.services.contains(
                service
                    .to_ascii_lowercase()
                    .replace(['_', '.'], "-")
                    .trim_matches('-'),
            )
    }

    /// A node writes the field without spaces or escapes, so this needs no parser of JSON.
    fn is_private_to_other_ship(&self, body: &[u8]) -> bool {
        let Some(own) = &self.ship else { return false };
        let field = format!("\"{}\":\"", Self::PRIVATE_TO);
        let value = str::from_utf8(body)
            .ok()
            .and_then(|text| text.split_once(&field)?.1.split('"').next());
        value.is_some_and(|ship| ship != own)
    }
}

/// `None` if the record is not an instance.
fn service_of(record: &Record) -> Option<&str> {
    let (service, instance) = record
        .subject
        .as_str()
        .strip_prefix("srv/")?
        .split_once('/')?;
    (instance != "leader" && !instance.contains('/')).then_some(service)
}
