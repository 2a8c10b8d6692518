//! Registers instances of services, and finds them.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use hivemind_api::PREFER_COMPLETE;
use hivemind_api::model::{ApiErrorKind, ListedInstance, Services};
use hivemind_api::registry::{Endpoint, Entry, EntryPath};
use hivemind_sections::catalog::names;
use hivemind_sections::{Section as _, ServiceInstances, ServiceSection};
use hivemind_types::wire::region::RegionName;
use http::{HeaderName, HeaderValue};
use serde_json::json;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::own_instances::{mark_if_private, put_own_instance};
use crate::registry_names::{entry_name, registry};
use crate::renewals::DEFAULT_TTL;
use crate::sending::Requests as _;
use crate::sharers::Share;
use crate::{
    ClientError, HttpClient, NewRecord, RETRY_DELAY, RegionClient, Revision, WRITE_REPETITION,
    milliseconds, routes,
};

/// An instance of a service that clients should use.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Instance {
    /// Where it listens.
    pub address: SocketAddr,
    /// Its share of requests, relative to the other instances.
    pub weight: u16,
    /// Its tags, as they were written.
    pub tags: Vec<String>,
    /// Any names and values.
    pub meta: BTreeMap<String, String>,
    /// The site of its host.
    pub site: Option<String>,
}

impl RegionClient {
    /// Registers an instance of a service for as long as the result lives. If the application
    /// fails, the instance disappears after 15 s.
    ///
    /// The endpoint is a URL, or an address with a port. Services are in no region, and this needs
    /// the grant `write global/registry`. Over HTTP, an endpoint on `localhost` is registered only
    /// at the client's first node, which must run on this machine. An instance on the host of that
    /// node can also be registered while its site is partitioned.
    ///
    /// The processes of a machine or container can register the same instance and endpoint. The
    /// last one to end removes it.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// let registration = region.register("shop", "shop-1", "http://10.0.0.7:8080").await?;
    /// // … serve requests …
    /// registration.end().await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn register(
        &self,
        service: &str,
        instance: &str,
        endpoint: &str,
    ) -> Result<Registration, ClientError> {
        let entry = OwnEntry {
            client: RegionClient {
                region: RegionName::GLOBAL.into(),
                ..self.clone()
            },
            path: EntryPath::Host {
                service: entry_name(service)?,
                host: entry_name(instance)?,
            },
            json: json!({ "name": instance, "endpoints": { "main": endpoint } }).to_string(),
            is_local: Endpoint::parse(endpoint).is_some_and(|endpoint| endpoint.is_local()),
        };
        let register = Box::pin(entry.put(&entry.client));
        let (share, revision) = Share::join(service, instance, endpoint, register).await?;
        let (errors, error) = watch::channel(None);
        let (stop, stopped) = oneshot::channel();
        // Not supervised: without it, the entry ends after its TTL.
        let task = tokio::spawn(entry.keep(share, revision, errors, stopped));
        Ok(Registration { error, stop, task })
    }

    /// The instances of a service that DNS would return, sorted by address. This needs no quorum.
    ///
    /// An embedded node needs a role that reads services, such as `Services`. Over HTTP, a
    /// credential needs the `read` permission.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// for instance in region.instances("shop").await? {
    ///     println!("{}", instance.address);
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`ClientError`], also if the node does not know all hosts.
    pub async fn instances(&self, service: &str) -> Result<Vec<Instance>, ClientError> {
        let mut instances = match self.http() {
            Some(http) => Box::pin(instances_over_http(http, &names::label(service))).await?,
            None => self.instances_in_view(service)?,
        };
        instances.sort_by_cached_key(|instance| instance.address);
        Ok(instances)
    }

    fn instances_in_view(&self, service: &str) -> Result<Vec<Instance>, ClientError> {
        let view = self.node()?.view().ok_or_else(incomplete)?;
        // A node that has stopped still has its last view.
        if !self.access.is_running() {
            return Err(incomplete());
        }
        let own = view.member(view.node).ok_or_else(incomplete)?;
        if !own
            .roles
            .iter()
            .any(|role| role.subscribes.contains(&ServiceSection::kind()))
        {
            return Err(ClientError::invalid(
                "this node does not receive the services of other hosts; start it with the role `Services`",
            ));
        }
        if view.condition.incomplete {
            return Err(incomplete());
        }
        let all = ServiceInstances::new(&view);
        let served = all.served_among(service, |_| true).into_iter().cloned();
        Ok(served
            .map(|one| Instance {
                address: one.address,
                weight: one.weight,
                tags: one.all_tags,
                meta: one.meta,
                site: one.site,
            })
            .collect())
    }
}

fn incomplete() -> ClientError {
    let detail = "the node does not have the services of all hosts now; try again, or ask a node with the role `observer`";
    ClientError::rejected(ApiErrorKind::Unavailable, detail.to_owned())
}

async fn instances_over_http(http: &HttpClient, label: &str) -> Result<Vec<Instance>, ClientError> {
    // The list is sorted by a text that begins like this.
    let start = format!("{label}/");
    let mut next = Some(start.clone());
    let mut instances = Vec::new();
    while let Some(after) = next.filter(|after| after.starts_with(&start)) {
        let request = routes::services()
            .with("service", label)
            .with("after", after)
            .get();
        let request = request.header(
            HeaderName::from_static(PREFER_COMPLETE.0),
            HeaderValue::from_static(PREFER_COMPLETE.1),
        );
        let page: Services = http.call(&request).await?;
        if !page.complete {
            return Err(incomplete());
        }
        instances.extend(
            page.services
                .iter()
                .filter(|listed| listed.name == label)
                .filter_map(served),
        );
        next = page.next;
    }
    Ok(instances)
}

fn served(listed: &ListedInstance) -> Option<Instance> {
    if !listed.served || listed.port == 0 {
        return None;
    }
    Some(Instance {
        address: listed.address?,
        weight: listed.weight,
        tags: listed.all_tags.clone(),
        meta: listed.meta.clone(),
        site: listed.site.clone(),
    })
}

/// A registered instance. A task renews it, registers it again after an outage, and removes it when
/// this is dropped.
#[derive(Debug)]
#[must_use = "dropping it removes the instance"]
pub struct Registration {
    error: watch::Receiver<Option<ClientError>>,
    stop: oneshot::Sender<()>,
    task: JoinHandle<Result<(), ClientError>>,
}

impl Registration {
    /// Why the last renewal has failed. The task continues to try.
    pub fn error(&self) -> Option<ClientError> {
        self.error.borrow().clone()
    }

    /// Removes the instance unless another process has registered it too, and waits for that.
    ///
    /// # Errors
    /// [`ClientError`]. The instance then disappears after its TTL.
    pub async fn end(self) -> Result<(), ClientError> {
        drop(self.stop);
        self.task.await.unwrap_or(Err(ClientError::OutcomeUnknown))
    }
}

struct OwnEntry {
    client: RegionClient,
    path: EntryPath,
    json: String,
    /// Whether the endpoint is on `localhost`. Each node would take that to be its own machine.
    is_local: bool,
}

impl OwnEntry {
    async fn keep(
        self,
        share: Share,
        mut revision: Revision,
        errors: watch::Sender<Option<ClientError>>,
        mut stopped: oneshot::Receiver<()>,
    ) -> Result<(), ClientError> {
        let renewer = self.client.without_restart_wait();
        loop {
            let pause = if errors
                .borrow()
                .as_ref()
                .is_some_and(ClientError::is_temporary)
            {
                RETRY_DELAY
            } else {
                DEFAULT_TTL / 3
            };
            tokio::select! {
                _ = &mut stopped => break,
                () = sleep(pause) => {}
            }
            // It is not cancelled, because it could then overtake the deletion.
            let renewed = self.put(&renewer).await;
            revision = *renewed.as_ref().unwrap_or(&revision);
            errors.send_replace(renewed.err());
        }
        match share.leave(Box::pin(self.delete(revision))).await {
            // It has expired, or a successor has replaced it.
            Err(error) if error.kind() == ApiErrorKind::Changed => Ok(()),
            result => result,
        }
    }

    /// Writes or renews the entry. Returns its revision.
    async fn put(&self, client: &RegionClient) -> Result<Revision, ClientError> {
        let Some(http) = client.http() else {
            return self.put_through_node().await;
        };
        let request = routes::registry_entry(&self.path)
            .with_ttl(DEFAULT_TTL)
            .put()
            .content("application/json", self.json.clone().into());
        let response = if self.is_local {
            WRITE_REPETITION
                .run(|| http.send_to_first(&request))
                .await?
        } else {
            http.send_until_decided(&request).await?
        };
        let revision = response
            .headers
            .get(http::header::ETAG)
            .and_then(|tag| tag.to_str().ok()?.trim_matches('"').parse().ok());
        revision.map(Revision).ok_or(ClientError::OutcomeUnknown)
    }

    async fn put_through_node(&self) -> Result<Revision, ClientError> {
        let view = self.client.node()?.view().ok_or(ClientError::Unavailable)?;
        let own = &view.member(view.node).ok_or(ClientError::Unavailable)?.name;
        let mut entry = Entry::parse(self.json.as_bytes()).map_err(ClientError::invalid)?;
        entry
            .check(&self.path, Some(own))
            .map_err(|error| ClientError::rejected(ApiErrorKind::BadBody, error.to_string()))?;
        mark_if_private(&mut entry, &view);
        let record = NewRecord::new(self.path.subject(), entry.into_body(Some(own)));
        let lifetime_ms = milliseconds(DEFAULT_TTL);
        let record = NewRecord {
            lifetime_ms: Some(lifetime_ms),
            ..record
        };
        let (client, link) = self.client.sender();
        link.change_instance(
            client,
            &record,
            Box::pin(put_own_instance(client, record.clone(), lifetime_ms)),
        )
        .await
    }

    /// Deletes the entry if it still has this revision, or this tag of an announcement.
    async fn delete(&self, revision: Revision) -> Result<(), ClientError> {
        if let Some(http) = self.client.http() {
            let request = routes::registry_entry(&self.path)
                .delete()
                .if_revision(Some(revision.0));
            return http.send_until_decided(&request).await.map(drop);
        }
        let (client, link) = self.client.sender();
        let deletion = NewRecord {
            expected: Some(revision),
            ..NewRecord::deletion(self.path.subject())
        };
        let with_quorum = async {
            client
                .write(&registry(), vec![deletion.clone()])
                .await
                .map(|written| written.first)
        };
        link.change_instance(client, &deletion, Box::pin(with_quorum))
            .await
            .map(drop)
    }
}
