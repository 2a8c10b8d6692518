//! Keeps current caches of sources, across restarts of the node.

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::SyncCompleted;
use hivemind_base::supervisor::Backoff;
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};

use super::args::WatchArgs;
use super::own_host::OwnHost;
use super::source::{Change, Item, Items, Source};
use crate::connection::client::{ApiClient, with_parameter};
use crate::connection::event_follower::{LostEvent, Reconnection, connection_lost};
use crate::data::kv::KeyStream;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The delays before a reconnect.
const RECONNECT_DELAYS: Backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));
/// A request for the next state waits this long. Afterwards, another one follows.
const POLL: Duration = Duration::from_secs(15);
/// The time between two requests for the own host.
const OWN_HOST_INTERVAL: Duration = Duration::from_secs(2);
/// A secret may be revoked a little before its file is replaced. After this time, the refusal ends
/// the command.
const NEW_SECRET_TIMEOUT: Duration = Duration::from_mins(1);
/// The time between two looks at that file.
const NEW_SECRET_INTERVAL: Duration = Duration::from_millis(250);

/// The sources of which the node has sent a complete list.
pub(super) type Lists = BTreeMap<Source, Arc<Items>>;

/// What the followers of all sources share.
struct Shared {
    client: ApiClient,
    args: WatchArgs,
    lists: watch::Sender<Lists>,
}

/// A task for each source that the output needs.
pub(super) struct Followers {
    shared: Arc<Shared>,
    tasks: JoinSet<(Source, CliError)>,
    running: BTreeMap<Source, AbortHandle>,
    /// The sources that a rendering has asked for. Errors of the others do not count.
    needed: BTreeSet<Source>,
}

impl Followers {
    pub(super) fn new(client: ApiClient, args: &WatchArgs) -> (Self, watch::Receiver<Lists>) {
        let (lists, received) = watch::channel(Lists::new());
        (
            Followers {
                shared: Arc::new(Shared {
                    client,
                    args: args.clone(),
                    lists,
                }),
                tasks: JoinSet::new(),
                running: BTreeMap::new(),
                needed: BTreeSet::new(),
            },
            received,
        )
    }

    /// Follows a source that the output needs.
    pub(super) fn add(&mut self, source: &Source) {
        self.needed.insert(source.clone());
        self.prefetch(source);
    }

    /// Starts to follow a source, unless that has happened.
    pub(super) fn prefetch(&mut self, source: &Source) {
        if self.running.contains_key(source) {
            return;
        }
        let follower = Follower {
            shared: Arc::clone(&self.shared),
            source: source.clone(),
        };
        let task = self.tasks.spawn(async move {
            let error = follower.run().await;
            (follower.source, error)
        });
        self.running.insert(source.clone(), task);
    }

    /// Forgets all other sources.
    pub(super) fn retain(&mut self, sources: &BTreeSet<Source>) {
        for (_, task) in self
            .running
            .extract_if(.., |source, _| !sources.contains(source))
        {
            task.abort();
        }
        self.needed.retain(|source| sources.contains(source));
        // The output needs no update for that.
        self.shared.lists.send_if_modified(|lists| {
            lists.retain(|source, _| sources.contains(source));
            false
        });
    }

    /// Waits until the node refuses a source that the output needs. Cancel safe.
    pub(super) async fn failed(&mut self) -> CliError {
        loop {
            match self.tasks.join_next().await {
                Some(Ok((source, error))) if self.needed.contains(&source) => return error,
                Some(Ok((source, _))) => {
                    self.running.remove(&source);
                    // A rendering must not use a list that no task keeps current.
                    self.shared
                        .lists
                        .send_if_modified(|lists| lists.remove(&source).is_some());
                }
                Some(Err(error)) if error.is_panic() => return CliError::refused(error),
                Some(Err(_aborted)) => {}
                None => return pending().await,
            }
        }
    }
}

/// The node has ended an event stream, or the connection is lost.
struct StreamEnd;

struct Follower {
    shared: Arc<Shared>,
    source: Source,
}

impl Follower {
    /// Updates the list until the node refuses the request. Reconnects whenever the connection is
    /// lost, and keeps the last list meanwhile. With `--once`, returns an error instead if the node
    /// does not respond.
    async fn run(&self) -> CliError {
        let args = &self.shared.args;
        let printer = Printer::new(false);
        // Templates and commands need the passwords. The printed list may end up in a log.
        let path = self
            .source
            .path(!args.templates.is_empty() || args.exec.is_some());
        let partial = self.source.can_be_partial().then_some(args.partial);
        let path = match partial {
            Some(partial) => partial.path(path),
            None => path,
        };
        let client = &self.shared.client;
        let mut reconnection = Reconnection::new(client, &printer, RECONNECT_DELAYS);
        let mut keys = KeyStream::new(client, &path, partial);
        let mut may_reopen = true;
        loop {
            let secret = client.secret();
            let ended = match &self.source {
                Source::OwnHost => self.poll_own_host(&mut reconnection).await,
                source if source.has_events() => {
                    self.receive(&path, &mut keys, &mut reconnection).await
                }
                _ => self.poll(&path, &mut reconnection).await,
            };
            let waited = match ended {
                // Only the next request shows whether a missing permission has ended the stream.
                Ok(StreamEnd) if !args.once || std::mem::take(&mut may_reopen) => {
                    reconnection.wait_after_end().await
                }
                Ok(StreamEnd) => Err(CliError::NoAnswer(connection_lost(client))),
                Err(CliError::NoAnswer(reason)) if !args.once => reconnection.wait(&reason).await,
                Err(error) => client.check_socket_permission().await.and(Err(error)),
            };
            let Err(error) = waited else { continue };
            let has_worked = self.shared.lists.borrow().contains_key(&self.source);
            match error {
                CliError::Refused(reason) | CliError::Denied(reason)
                    if has_worked && secret.is_some() && !args.once =>
                {
                    printer.note(&format!(
                        "{reason}; waiting for a new secret in the credential file"
                    ));
                    if timeout(NEW_SECRET_TIMEOUT, self.wait_for_other_secret(secret))
                        .await
                        .is_err()
                    {
                        return CliError::Refused(reason);
                    }
                }
                error => return error,
            }
        }
    }

    async fn wait_for_other_secret(&self, refused: Option<String>) {
        while self.shared.client.secret() == refused {
            sleep(NEW_SECRET_INTERVAL).await;
        }
    }

    /// Asks for the own host again and again, until the node does not respond.
    async fn poll_own_host(
        &self,
        reconnection: &mut Reconnection<'_>,
    ) -> Result<StreamEnd, CliError> {
        loop {
            if let Some(host) = OwnHost::fetch(&self.shared.client).await? {
                self.replace(Items::from([(String::new(), Item::of(&host))]));
            }
            reconnection.connected();
            sleep(OWN_HOST_INTERVAL).await;
        }
    }

    /// Requests each new state until the node does not respond. If the object does not exist, the
    /// last state stays.
    async fn poll(
        &self,
        path: &str,
        reconnection: &mut Reconnection<'_>,
    ) -> Result<StreamEnd, CliError> {
        let client = &self.shared.client;
        let mut revision = 0;
        loop {
            let state = client
                .find_content(&with_parameter(
                    path,
                    &format!("after={revision}&wait={}s", POLL.as_secs()),
                ))
                .await?;
            reconnection.connected();
            revision = state.as_ref().map_or(0, |state| state.revision);
            if let Some(state) = state {
                let items = self.source.parse_state(&state.value);
                self.replace(items.map_err(|error| {
                    CliError::NoAnswer(format!("{client}: invalid response: {error}"))
                })?);
            }
        }
    }

    fn replace(&self, items: Items) {
        let items = Arc::new(items);
        self.shared.lists.send_if_modified(|lists| {
            lists.insert(self.source.clone(), Arc::clone(&items)) != Some(items)
        });
    }

    /// Applies the events of one stream until it ends. Its first list replaces the
    /// current one as soon as it is complete.
    async fn receive(
        &self,
        path: &str,
        keys: &mut KeyStream<'_>,
        reconnection: &mut Reconnection<'_>,
    ) -> Result<StreamEnd, CliError> {
        let client = &self.shared.client;
        let mut stream = match self.source {
            Source::Keys(_) | Source::Key(_) => keys.open(None, &Printer::new(false)).await?,
            _ => client.stream(path, None).await?,
        };
        let mut incomplete = Some(Items::new());
        while let Some(event) = stream.next().await {
            if event.name == self.source.item_name() || event.name == "removed" {
                let Some(change) = self.source.parse_event(client, &event)? else {
                    continue;
                };
                let exists = event.name != "removed" && (self.shared.args.all || change.is_listed);
                match &mut incomplete {
                    Some(items) => drop(update(items, change, exists)),
                    None => drop(self.shared.lists.send_if_modified(|lists| {
                        lists
                            .get_mut(&self.source)
                            .is_some_and(|items| update(Arc::make_mut(items), change, exists))
                    })),
                }
            } else if event.name == "lost" {
                let LostEvent { reason } = client.parse_event(&event)?;
                if self.shared.args.once {
                    return Err(CliError::NoAnswer(reason));
                }
                Printer::new(false).note(&reason);
            } else if event.name == "gap" {
                // The whole list follows again.
                incomplete = Some(Items::new());
            } else if event.name == "synced"
                && client.parse_event::<SyncCompleted>(&event)?.complete
                && let Some(items) = incomplete.take()
            {
                let is_first = !self.shared.lists.borrow().contains_key(&self.source);
                if is_first && items.is_empty() {
                    self.source.check_empty(&Printer::new(false))?;
                }
                self.replace(items);
                reconnection.connected();
            }
        }
        Ok(StreamEnd)
    }
}

/// Sets or removes an item. Returns whether that changed anything.
fn update(items: &mut Items, Change { key, item, .. }: Change, exists: bool) -> bool {
    if !exists {
        return items.remove(&key).is_some();
    }
    let is_new = items.get(&key) != Some(&item);
    items.insert(key, item);
    is_new
}
