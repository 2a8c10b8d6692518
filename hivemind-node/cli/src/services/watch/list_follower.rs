//! Keeps a current copy of a list of the HTTP API, across restarts of the node.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use hivemind_api::model::{Member, RegisteredHost, ServiceInstance, SyncCompleted};
use hivemind_api::registry::JsonObject;
use hivemind_supervisor::Backoff;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use tokio::sync::watch;

use crate::connection::client::{ApiClient, with_parameter};
use crate::connection::event_follower::Reconnection;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The delays before a reconnect.
const RECONNECT_DELAYS: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));

/// A request for the next state waits this long. Afterwards, another one follows.
const POLL: Duration = Duration::from_secs(15);

/// An item of a list that can be watched.
pub(super) trait Item: Clone + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static {
    /// The name of one item, and of the event that contains it.
    const NAME: &'static str;
    /// The name of the list.
    const LIST_NAME: &'static str;
    /// Whether the node sends changes as events. Otherwise, a request waits for the next revision.
    const HAS_EVENTS: bool = true;

    /// Identifies the item. The list is sorted by it.
    fn key(&self) -> String;
    /// Whether the item is in the list unless the user asks for all.
    fn is_listed(&self) -> bool {
        true
    }

    /// The data of templates and commands: `{"services": […]}`.
    fn data(items: &Items<Self>) -> serde_json::Result<Box<RawValue>> {
        to_raw_value(&BTreeMap::from([(Self::LIST_NAME, items.values().collect::<Vec<_>>())]))
    }

    /// Parses the whole list, as a GET request returns it.
    fn parse_state(state: &[u8]) -> serde_json::Result<Items<Self>> {
        serde_json::from_slice(state)
    }

    /// Why there is no output yet, if it takes long.
    fn missing() -> String {
        format!("the node does not know all {} yet; see `hivemind status`", Self::LIST_NAME)
    }
}

impl Item for ServiceInstance {
    const NAME: &'static str = "service";
    const LIST_NAME: &'static str = "services";

    fn key(&self) -> String {
        format!("{}/{}/{:05}", self.name, self.host, self.port)
    }

    fn is_listed(&self) -> bool {
        self.served
    }
}

impl Item for Member {
    const NAME: &'static str = "member";
    const LIST_NAME: &'static str = "members";

    fn key(&self) -> String {
        self.name.clone()
    }
}

/// An application as its JSON text, so that numbers keep their digits.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Application(Box<RawValue>);

impl PartialEq for Application {
    fn eq(&self, other: &Self) -> bool {
        self.0.get() == other.0.get()
    }
}

impl Item for Application {
    const NAME: &'static str = "application";
    const LIST_NAME: &'static str = "applications";
    const HAS_EVENTS: bool = false;

    fn key(&self) -> String {
        String::new()
    }

    /// The application itself.
    fn data(items: &Items<Self>) -> serde_json::Result<Box<RawValue>> {
        to_raw_value(&items.values().next())
    }

    fn parse_state(state: &[u8]) -> serde_json::Result<Items<Self>> {
        let one_line = JsonObject::parse(state).map_err(serde_json::Error::custom)?.to_string();
        Ok(Items::from([(String::new(), Application(RawValue::from_string(one_line)?))]))
    }

    fn missing() -> String {
        "the application does not exist yet; create it with `hivemind app put`".to_owned()
    }
}

impl Item for RegisteredHost {
    const NAME: &'static str = "host";
    const LIST_NAME: &'static str = "hosts";
    const HAS_EVENTS: bool = false;

    fn key(&self) -> String {
        self.name.clone()
    }

    fn parse_state(state: &[u8]) -> serde_json::Result<Items<Self>> {
        serde_json::from_slice(state)
    }
}

/// The items by their keys.
pub(super) type Items<T> = BTreeMap<String, T>;

/// Follows a list.
pub(super) struct ListFollower<T> {
    client: ApiClient,
    path: String,
    /// Whether to keep the items that are not listed.
    keeps_all: bool,
    /// `None` until the node has sent a complete list.
    list: watch::Sender<Option<Items<T>>>,
}

impl<T: Item> ListFollower<T> {
    pub(super) fn new(client: ApiClient, path: String, keeps_all: bool) -> (Self, watch::Receiver<Option<Items<T>>>) {
        let (list, received) = watch::channel(None);
        (ListFollower { client, path, keeps_all, list }, received)
    }

    /// Updates the list until the node refuses the request. Reconnects whenever the connection is lost, and keeps the last list meanwhile.
    /// With `once`, returns an error instead if the node does not answer.
    pub(super) async fn run(self, printer: &Printer, once: bool) -> CliError {
        let mut reconnection = Reconnection::new(printer, RECONNECT_DELAYS);
        loop {
            let Err(error) = if T::HAS_EVENTS { self.receive(&mut reconnection).await } else { self.poll(&mut reconnection).await };
            match error {
                CliError::NoAnswer(reason) if !once => reconnection.wait(&reason).await,
                error => return error,
            }
        }
    }

    /// Requests each new state until the node does not answer. If the object does not exist, the last state stays.
    async fn poll(&self, reconnection: &mut Reconnection<'_>) -> Result<Infallible, CliError> {
        let mut revision = 0;
        loop {
            let state =
                self.client.find_content(&with_parameter(&self.path, &format!("after={revision}&wait={}s", POLL.as_secs()))).await?;
            reconnection.connected();
            revision = state.as_ref().map_or(0, |state| state.revision);
            if let Some(state) = state {
                let items = T::parse_state(&state.value);
                self.replace(items.map_err(|error| CliError::NoAnswer(format!("{}: invalid response: {error}", self.client)))?);
            }
        }
    }

    fn replace(&self, items: Items<T>) {
        self.list.send_if_modified(|list| {
            let is_new = list.as_ref() != Some(&items);
            *list = Some(items);
            is_new
        });
    }

    /// Applies the events of one stream until the connection is lost. Its first list replaces the current one as soon as it is complete.
    async fn receive(&self, reconnection: &mut Reconnection<'_>) -> Result<Infallible, CliError> {
        let mut stream = self.client.stream(&self.path, None).await?;
        reconnection.connected();
        let mut incomplete = Some(Items::new());
        while let Some(event) = stream.next().await {
            if event.name == T::NAME || event.name == "removed" {
                let item: T = self.client.parse_event(&event)?;
                let exists = event.name == T::NAME && (self.keeps_all || item.is_listed());
                match &mut incomplete {
                    Some(items) => drop(update(items, item, exists)),
                    None => drop(self.list.send_if_modified(|list| update(list.get_or_insert_default(), item, exists))),
                }
            } else if event.name == "synced"
                && self.client.parse_event::<SyncCompleted>(&event)?.complete
                && let Some(items) = incomplete.take()
            {
                self.replace(items);
            }
        }
        Err(CliError::NoAnswer(format!("{}: connection lost", self.client)))
    }
}

/// Sets or removes an item. Returns whether that changed anything.
fn update<T: Item>(items: &mut Items<T>, item: T, exists: bool) -> bool {
    let key = item.key();
    if !exists {
        return items.remove(&key).is_some();
    }
    let is_new = items.get(&key) != Some(&item);
    items.insert(key, item);
    is_new
}
