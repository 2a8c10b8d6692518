//! What `hivemind watch` can follow, and how the HTTP API sends each of them.

use std::collections::BTreeMap;
use std::str::FromStr;

use hivemind_api::key_escape::{refusal_if_missing, stored_key, stored_prefix};
use hivemind_api::model::{ListedInstance, Member, Record, RegisteredHost};
use hivemind_api::registry::{EntryName, JsonObject};
use hivemind_client::internal::{ServerSentEvent, percent_encoded};
use hivemind_sections::catalog::names;
use serde::Serialize;
use serde::de::Error as _;
use serde_json::value::{RawValue, to_raw_value};

use crate::connection::client::ApiClient;
use crate::connection::json::parse_entries;
use crate::data::kv::restore_key;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The directory with the marks of the protected paths.
const MARKS: &str = ".protected/";

/// A list or object of the HTTP API that changes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    /// The instances of services.
    Services,
    /// The instances of the service with this label.
    Service(String),
    /// The members of the cluster.
    Members,
    /// The configuration of an application in the registry.
    Application(EntryName),
    /// The hosts of a service in the registry.
    Hosts(EntryName),
    /// The keys with this prefix.
    Keys(String),
    /// The key with exactly this name.
    Key(String),
    /// The host of the node. Only templates read it.
    OwnHost,
}

/// An item as its JSON text, so that numbers keep their digits.
#[derive(Clone, Serialize)]
pub(super) struct Item(pub(super) Box<RawValue>);

impl PartialEq for Item {
    fn eq(&self, other: &Self) -> bool {
        self.0.get() == other.0.get()
    }
}

impl Item {
    pub(super) fn of(item: &impl Serialize) -> Self {
        Item(to_raw_value(item).expect("the types of the API have string keys"))
    }
}

/// An instance or a member. The API leaves out empty labels, but in a template a missing field is
/// an error.
#[derive(Serialize)]
struct Labeled<'a, T> {
    #[serde(flatten)]
    item: &'a T,
    labels: BTreeMap<String, String>,
}

/// The items of a source, by a key that identifies and sorts them. An object is one item, or none
/// if it does not exist.
pub(super) type Items = BTreeMap<String, Item>;

/// What an event says about an item.
pub(super) struct Change {
    pub(super) key: String,
    pub(super) item: Item,
    /// Whether the item is in the list unless the user asks for all.
    pub(super) is_listed: bool,
}

impl FromStr for Source {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let name = |name: &str| EntryName::new(name).map_err(|error| error.to_string());
        match text.split_once('/') {
            None if text == "services" => Ok(Source::Services),
            None if text == "members" => Ok(Source::Members),
            Some(("services", service)) if !service.is_empty() => {
                Ok(Source::Service(names::label(service)))
            }
            Some(("app", application)) => name(application).map(Source::Application),
            Some(("srv", service)) => name(service).map(Source::Hosts),
            Some(("kv", prefix)) => Ok(Source::Keys(prefix.to_owned())),
            _ => Err(
                "it must be services, services/NAME, members, kv/PREFIX, app/NAME or srv/NAME"
                    .to_owned(),
            ),
        }
    }
}

impl Source {
    /// The marks of the protected paths.
    pub(super) fn marks() -> Self {
        Source::Keys(MARKS.to_owned())
    }

    /// Whether the node omits the items for which a reader has no grant.
    pub(super) fn can_be_partial(&self) -> bool {
        match self {
            Source::Keys(prefix) => !prefix.starts_with(MARKS),
            Source::Hosts(_) => true,
            _ => false,
        }
    }

    pub(super) fn path(&self, shows_passwords: bool) -> String {
        match self {
            Source::Services => "/api/v1/services".to_owned(),
            Source::Service(label) => format!("/api/v1/services?service={label}"),
            Source::Members => "/api/v1/members".to_owned(),
            Source::OwnHost => "/api/v1/status".to_owned(),
            Source::Application(name) => format!("/app/{name}"),
            Source::Hosts(service) => format!(
                "/srv/{service}?passwords={}",
                if shows_passwords { "shown" } else { "hidden" }
            ),
            // With a filter, a key that the reader may not see is refused, and does not seem to be
            // missing.
            Source::Key(key) => format!("/api/v1/kv?filter={}", percent_encoded(&stored_key(key))),
            Source::Keys(prefix) => format!(
                "/api/v1/kv?prefix={}",
                percent_encoded(&stored_prefix(prefix))
            ),
        }
    }

    /// Whether the node sends changes as events. Otherwise, a request waits for the next revision.
    pub(super) fn has_events(&self) -> bool {
        !matches!(self, Source::Application(_) | Source::Hosts(_))
    }

    /// The name of one item, and of the event that contains it.
    pub(super) fn item_name(&self) -> &'static str {
        match self {
            Source::Services | Source::Service(_) => "service",
            Source::Members => "member",
            Source::Application(_) => "application",
            Source::Hosts(_) | Source::OwnHost => "host",
            Source::Keys(_) | Source::Key(_) => "record",
        }
    }

    /// The item in an event. `None` if it belongs to another source.
    pub(super) fn parse_event(
        &self,
        client: &ApiClient,
        event: &ServerSentEvent,
    ) -> Result<Option<Change>, CliError> {
        Ok(match self {
            Source::Services | Source::Service(_) => {
                let mut listed: ListedInstance = client.parse_event(event)?;
                if matches!(self, Source::Service(label) if *label != listed.name) {
                    return Ok(None);
                }
                listed.reason = None;
                let labels = std::mem::take(&mut listed.labels);
                let id = &listed.id;
                let key = format!("{}/{}/{:05}{id}", listed.name, listed.host, listed.port);
                Some(Change {
                    key,
                    item: Item::of(&Labeled {
                        item: &listed,
                        labels,
                    }),
                    is_listed: listed.served,
                })
            }
            Source::Members => {
                let mut member: Member = client.parse_event(event)?;
                let labels = std::mem::take(&mut member.labels);
                Some(Change {
                    item: Item::of(&Labeled {
                        item: &member,
                        labels,
                    }),
                    key: member.name,
                    is_listed: true,
                })
            }
            // A value keeps its line breaks.
            Source::Keys(_) | Source::Key(_) => {
                let invalid =
                    |error| CliError::NoAnswer(format!("{client}: invalid event: {error}"));
                let mut record: Record =
                    serde_json::from_slice(event.data.as_bytes()).map_err(invalid)?;
                let is_other =
                    matches!(self, Source::Key(key) if stored_key(key) != record.subject);
                restore_key(&mut record);
                (!is_other).then(|| Change {
                    item: Item::of(&record),
                    key: record.subject,
                    is_listed: true,
                })
            }
            Source::Application(_) | Source::Hosts(_) | Source::OwnHost => None,
        })
    }

    /// Parses the response to a request that has waited.
    pub(super) fn parse_state(&self, state: &[u8]) -> serde_json::Result<Items> {
        if let Source::Application(_) = self {
            let one_line = JsonObject::parse(state)
                .map_err(serde_json::Error::custom)?
                .to_string();
            return Ok(Items::from([(
                String::new(),
                Item(RawValue::from_string(one_line)?),
            )]));
        }
        let hosts: BTreeMap<String, RegisteredHost> =
            parse_entries(state, true).map_err(serde_json::Error::custom)?;
        Ok(hosts
            .into_iter()
            .map(|(name, host)| (name, Item::of(&host)))
            .collect())
    }

    /// The data of templates and commands: `{"services": […]}`, or the application itself.
    pub(super) fn data(&self, items: &Items) -> Box<RawValue> {
        let name = match self {
            Source::Application(_) => return Item::of(&items.values().next()).0,
            Source::Services | Source::Service(_) => "services",
            Source::Members => "members",
            Source::Hosts(_) | Source::OwnHost => "hosts",
            Source::Keys(_) | Source::Key(_) => "records",
        };
        Item::of(&BTreeMap::from([(
            name,
            items.values().collect::<Vec<_>>(),
        )]))
        .0
    }

    /// Reports a name that is probably a mistake, after its first list was empty. An empty list is
    /// a valid result only for a prefix.
    pub(super) fn check_empty(&self, printer: &Printer) -> Result<(), CliError> {
        let (Source::Key(written) | Source::Keys(written)) = self else {
            return Ok(());
        };
        let Some(advice) = refusal_if_missing(written) else {
            return Ok(());
        };
        if matches!(self, Source::Key(_)) {
            return Err(CliError::Refused(advice));
        }
        printer.note(&format!("warning: {advice}"));
        Ok(())
    }

    /// The message for a source that has not arrived in time. Only a response of the node shows that
    /// a key does not exist. For a missing application, the long poll just continues.
    pub(super) fn missing(&self, has_response: bool) -> String {
        match self {
            Source::Application(name) => {
                format!(
                    "the node has not sent the application {name}; if it does not exist yet, create it with `hivemind app set`"
                )
            }
            Source::Key(key) if !has_response => {
                format!("cannot read the key {key}: no response from the node yet")
            }
            Source::Key(key) => {
                format!(
                    "the key {key} does not exist; set it, or give key() a default as its second argument"
                )
            }
            Source::OwnHost => "the node is not a member yet; see `hivemind status`".to_owned(),
            _ => format!(
                "the node does not know all {}s yet; see `hivemind status`",
                self.item_name()
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_only_called_missing_after_a_response() {
        let key = Source::Key("a".to_owned());
        assert!(key.missing(true).contains("does not exist"));
        assert!(!key.missing(false).contains("does not exist"));
    }
}
