//! A request with its parameters, and the permissions of its client.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_api::ConsulSwitch;
use hivemind_client::internal::{
    ANONYMOUS, ANONYMOUS_TOKEN_LABEL, ApiCall, ApiNode, KeyClient, NodeSide as _, Retry, Sender,
    idempotency_key,
};
use hivemind_client::{Consistency, RegionClient};
use hivemind_sections::{Datacenter, Datacenters};
use hivemind_types::ids::{NodeId, Seq};
use hivemind_types::view::View;
use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::grants::{Grants, Right};
use hivemind_types::wire::region::RegionName;
use http::header::ACCEPT;
use http::request::Parts;
use http::{HeaderValue, Response, StatusCode};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::fields::parse_duration;
use super::reply::Refusal;
use super::{ApiSettings, scope};
use crate::directory::Directory;

/// The default and the maximum of `wait`.
const WAIT: (Duration, Duration) = (Duration::from_mins(5), Duration::from_mins(10));

/// A request waits this long for a node that starts, or for a new leader.
pub(super) const READY_TIMEOUT: Duration = Duration::from_secs(5);

/// In Consul, this token is the same as none.
const ANONYMOUS_TOKEN: &str = "anonymous";

pub(super) struct Request<'a> {
    pub(super) head: &'a Parts,
    pub(super) node: &'a dyn ApiNode,
    pub(super) body: Bytes,
    /// The name in the settings of this host.
    pub(super) datacenter: &'a str,
    /// The datacenter in the query, unless this host is in it.
    pub(super) other_datacenter: Option<Datacenter>,
    region: &'a str,
    pub(super) directory: &'a watch::Receiver<Arc<Directory>>,
    parameters: Vec<(Cow<'a, str>, Cow<'a, str>)>,
    /// The secret of a credential that exists.
    token: Option<String>,
    anonymous: Option<Right>,
    retry: Option<Arc<Retry>>,
    arrived_at: Instant,
}

pub(super) fn parameters(head: &Parts) -> form_urlencoded::Parse<'_> {
    form_urlencoded::parse(head.uri.query().unwrap_or_default().as_bytes())
}

/// The secret in the query or in a header.
pub(super) fn token(head: &Parts) -> Option<String> {
    let header = |name| {
        head.headers
            .get(name)
            .map(|value| value.to_str().unwrap_or("invalid"))
            .filter(|text| !text.is_empty())
    };
    let bearer = || {
        header("authorization")?
            .split_once(' ')
            .filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"))
            .map(|(_, token)| token)
    };
    let in_query = parameters(head)
        .find(|(name, _)| name == "token")
        .map(|(_, token)| token)
        .filter(|token| !token.is_empty());
    let token = in_query
        .as_deref()
        .or_else(|| header("x-consul-token"))
        .or_else(bearer)?
        .trim();
    (token != ANONYMOUS_TOKEN).then(|| token.to_owned())
}

impl<'a> Request<'a> {
    pub(super) fn new(
        call: ApiCall<'a>,
        settings: &'a ApiSettings,
        directory: &'a watch::Receiver<Arc<Directory>>,
    ) -> Result<Self, Refusal> {
        let ApiCall {
            node,
            head,
            body,
            anonymous,
        } = call;
        let mut request = Request {
            head,
            node,
            body,
            datacenter: &settings.datacenter,
            other_datacenter: None,
            region: &settings.region,
            directory,
            parameters: parameters(head).collect(),
            token: token(head),
            anonymous,
            retry: None,
            arrived_at: head
                .extensions
                .get()
                .copied()
                .map_or_else(Instant::now, Instant::from_std),
        };
        // Without a view, the node knows no credential yet.
        if settings.ignores_unknown_tokens && node.view().is_some() {
            request
                .token
                .take_if(|token| node.right_of(token).is_none());
        }
        request.right()?;
        request.other_datacenter =
            request.find_datacenter(scope::datacenter(|name| request.text(name)))?;
        scope::check_tenancy(|name| request.text(name), &request.head.headers)?;
        if request.has("stale") && request.has("consistent") {
            return Err(Refusal::bad("Cannot specify ?stale with ?consistent"));
        }
        if !head.method.is_safe() && matches!(idempotency_key(&head.headers), Ok(Some(_))) {
            request.retry = request.identify(head)?.map(Arc::new);
        }
        Ok(request)
    }

    pub(super) fn datacenters(&self) -> Datacenters {
        let directory = self.directory.borrow();
        if directory.is_complete {
            return directory.datacenters.clone();
        }
        drop(directory);
        self.node
            .view()
            .map(|view| Datacenters::of(&view))
            .unwrap_or_default()
    }

    /// The datacenter that a client names. `None` if this host is in it.
    pub(super) fn find_datacenter(
        &self,
        wanted: Option<&str>,
    ) -> Result<Option<Datacenter>, Refusal> {
        let own = self.datacenter;
        let Some(name) = wanted.filter(|name| *name != own) else {
            return Ok(None);
        };
        let all = self.datacenters();
        match all.find(name) {
            Some(found) if all.own() == Some(found.name.as_str()) => Ok(None),
            Some(found) => Ok(Some(found.clone())),
            None => Err(Refusal::failed(format!(
                "No path to datacenter: this is {own}; roles.consul_api.datacenter sets the name"
            ))),
        }
    }

    /// The region with the keys of the datacenter in the request.
    fn key_region(&self) -> Result<&str, Refusal> {
        let Some(Datacenter { name, region }) = &self.other_datacenter else {
            return Ok(self.region);
        };
        if region.is_empty() {
            return Err(Refusal::failed(format!(
                "the datacenter {name} has no keys, because none of its hosts has the role consul_api"
            )));
        }
        // Its applications still use Consul, so a lock here would be a second one.
        if let Some(switch) = self.head.extensions.get::<Arc<ConsulSwitch>>()
            && self
                .datacenters()
                .sites()
                .any(|(site, datacenter)| datacenter.name == *name && !switch.includes(site))
        {
            return Err(Refusal::failed(format!(
                "No path to datacenter: Consul still has the keys of {name}; see `hivemind consul status`"
            )));
        }
        Ok(region)
    }

    pub(super) fn accepts_only_text(&self) -> bool {
        self.head
            .headers
            .get(ACCEPT)
            .is_some_and(|accepted| accepted.as_bytes().starts_with(b"text/plain"))
    }

    fn identify(&self, head: &Parts) -> Result<Option<Retry>, Refusal> {
        let view = self.view()?;
        let sender = match self
            .token
            .as_deref()
            .and_then(|token| self.node.right_of(token))
        {
            Some((id, _)) => Sender::Credential(id),
            None => Sender::Host(
                view.member(view.node)
                    .ok_or_else(Refusal::no_leader)?
                    .name
                    .clone(),
            ),
        };
        Retry::of(sender, "", head, &self.body).map_err(Refusal::bad)
    }

    pub(super) fn all(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.parameters
            .iter()
            .filter(move |(found, _)| found == name)
            .map(|(_, value)| &**value)
    }

    pub(super) fn has(&self, name: &'static str) -> bool {
        self.all(name).next().is_some()
    }

    /// A parameter that is not empty.
    pub(super) fn text(&self, name: &'static str) -> Option<&str> {
        self.all(name).next().filter(|text| !text.is_empty())
    }

    pub(super) fn number(&self, name: &'static str) -> Result<Option<u64>, Refusal> {
        self.all(name)
            .next()
            .map(str::parse)
            .transpose()
            .map_err(|_| {
                Refusal::bad(format!(
                    "Invalid {name}: it must be a number from 0 to 2^64-1"
                ))
            })
    }

    pub(super) fn boolean(&self, name: &'static str) -> Result<Option<bool>, Refusal> {
        let parse = |text: &str| match text.to_ascii_lowercase().as_str() {
            "" | "1" | "t" | "true" => Ok(true),
            "0" | "f" | "false" => Ok(false),
            _ => Err(Refusal::bad(format!(
                "Invalid value for {name}: write true or false"
            ))),
        };
        self.all(name).next().map(parse).transpose()
    }

    /// When a blocking query gets a response in any case.
    pub(super) fn deadline(&self) -> Result<Instant, Refusal> {
        let wait = self
            .text("wait")
            .map(|text| {
                parse_duration(text)
                    .ok_or_else(|| Refusal::bad("Invalid wait time: write it like 30s"))
            })
            .transpose()?;
        Ok(self.arrived_at
            + wait
                .filter(|wait| !wait.is_zero())
                .unwrap_or(WAIT.0)
                .min(WAIT.1))
    }

    /// For a blocking query: the index that the client knows, and its deadline.
    pub(super) fn blocking(&self) -> Result<Option<(u64, Instant)>, Refusal> {
        let deadline = self.deadline()?;
        let index = self
            .text("index")
            .map_or(Ok(None), |_| self.number("index"))?
            .filter(|index| *index > 0);
        Ok(index.map(|index| (index, deadline)))
    }

    pub(super) fn consistency(&self) -> Consistency {
        if self.has("stale") {
            Consistency::Stale
        } else {
            Consistency::Latest
        }
    }

    pub(super) fn view(&self) -> Result<Arc<View>, Refusal> {
        self.node.view().ok_or_else(Refusal::no_leader)
    }

    fn right(&self) -> Result<Option<Right>, Refusal> {
        let Some(token) = &self.token else {
            return Ok(self.anonymous);
        };
        let unknown = || {
            Refusal(
                StatusCode::FORBIDDEN,
                "ACL not found: the token is not a credential, or has expired; `hivemind credential list` shows all. If your Consul had no \
                 ACLs, set roles.consul_api.ignore_unknown_tokens = true".to_owned(),
            )
        };
        self.view()
            .and_then(|_| self.node.right_of(token).ok_or_else(unknown))
            .map(|(_, right)| right.max(self.anonymous))
    }

    /// The view, if the client may read members and services.
    pub(super) fn readable_view(&self) -> Result<Arc<View>, Refusal> {
        self.right()?
            .ok_or_else(|| {
                Refusal::denied("send a credential with the read permission as the token")
            })
            .and_then(|_| self.view())
    }

    /// The view for a route that Consul serves without a token. An import opens these.
    pub(super) fn status_view(&self) -> Result<Arc<View>, Refusal> {
        let is_open = |view: &Arc<View>| {
            view.cluster_state
                .credentials()
                .values()
                .any(|known| known.label.as_str() == ANONYMOUS_TOKEN_LABEL)
        };
        self.readable_view()
            .or_else(|refusal| self.node.view().filter(is_open).ok_or(refusal))
    }

    /// The view for a route about this host, which `grant` opens too.
    pub(super) fn agent_view(&self, grant: &str) -> Result<Arc<View>, Refusal> {
        self.readable_view().or_else(|refusal| {
            let grants = self
                .token
                .as_deref()
                .and_then(|token| self.node.registration_grants(token))
                .unwrap_or_default();
            if grants.names().iter().any(|own| own == grant) {
                self.view()
            } else {
                Err(refusal)
            }
        })
    }

    /// Waits until the directory has the registrations that this host has confirmed.
    async fn wait_for_own_services(&self) {
        let Some(registry) = self.node.services() else {
            return;
        };
        registry
            .publish_deferred(|seq| self.wait_for_own_config(seq))
            .await;
        // Another reader may have had them published just now. The directory follows only complete
        // views.
        let Some(view) = self
            .node
            .view()
            .filter(|view| !view.condition.incomplete && view.cluster_state.is_full())
        else {
            return;
        };
        if let Some(own) = view.configs.get(&view.node) {
            self.wait_for_own_config(own.config.seq).await;
        }
    }

    pub(super) async fn wait_for_own_config(&self, seq: Seq) {
        let mut directory = self.directory.clone();
        drop(
            directory
                .wait_for(|directory| !directory.is_complete || directory.own_seq >= seq)
                .await,
        );
    }

    /// The directory, as soon as it has all hosts.
    pub(super) async fn complete_directory(
        &self,
    ) -> Result<watch::Receiver<Arc<Directory>>, Refusal> {
        // If the disk of this host hangs, it must still list the services of the others.
        let _ = timeout(READY_TIMEOUT, self.wait_for_own_services()).await;
        let mut directory = self.directory.clone();
        let is_complete = matches!(
            timeout(
                READY_TIMEOUT,
                directory.wait_for(|directory| directory.is_complete)
            )
            .await,
            Ok(Ok(_))
        );
        is_complete.then_some(directory).ok_or_else(|| {
            Refusal::failed("this node does not know all services yet; see `hivemind status`")
        })
    }

    /// The grants of a token decide later. Without one, the client needs this permission.
    fn admit(&self, right: Right) -> Result<Option<&str>, Refusal> {
        let denied = || {
            Refusal::denied(format!(
                "send a credential as the token; for clients on this host, http.anonymous = \"{right}\" works too"
            ))
        };
        (self.token.is_some() || self.anonymous >= Some(right))
            .then_some(self.token.as_deref())
            .ok_or_else(denied)
    }

    /// A client of a region with the permissions of this request.
    fn region_client(&self, name: &str, right: Right) -> Result<RegionClient, Refusal> {
        let region = self
            .node
            .region(name)
            .without_copies()
            .with_retry(self.retry.clone());
        Ok(if let Some(token) = self.admit(right)? {
            region.with_credential(token)
        } else {
            region.with_author(ANONYMOUS).for_anonymous()
        })
    }

    pub(super) fn keys(&self, right: Right) -> Result<KeyClient<'a>, Refusal> {
        Ok(KeyClient {
            node: self.node,
            region: self.region_client(self.key_region()?, right)?,
        })
    }

    /// The client that writes to the registry.
    pub(super) fn registry(&self) -> Result<RegionClient, Refusal> {
        self.region_client(RegionName::GLOBAL, Right::Write)
    }

    /// `None` if the client may register all services.
    pub(super) fn registration_grants(&self) -> Result<Option<Grants>, Refusal> {
        Ok(self
            .admit(Right::Write)?
            .and_then(|token| self.node.registration_grants(token)))
    }

    pub(super) fn credential_id(&self) -> Option<CredentialId> {
        self.node.right_of(self.token.as_deref()?).map(|(id, _)| id)
    }

    /// A voter of the region, if that is in the site of this node, and a majority seems to run. The
    /// site then works like a datacenter of Consul with servers of its own, also while it is
    /// partitioned.
    pub(super) fn local_voter(&self, view: &View) -> Option<NodeId> {
        let voters = &view
            .cluster_state
            .local_region(self.key_region().ok()?, view.node)?
            .voters;
        let running = || {
            voters
                .iter()
                .copied()
                .filter(|voter| view.is_reachable(*voter))
        };
        let has_majority = 2 * running().count() > voters.len();
        if has_majority { running().next() } else { None }
    }

    /// Adds the headers of a read.
    pub(super) fn with_index(&self, index: u64, mut response: Response<Bytes>) -> Response<Bytes> {
        let is_current = |view: &View| !view.condition.degraded && !view.condition.stale;
        let has_leader = self
            .node
            .view()
            .is_some_and(|view| is_current(&view) || self.local_voter(&view).is_some());
        // A host hears from the leader only every few seconds. Clients would take that for the age
        // of the data.
        let age = if has_leader {
            Duration::ZERO
        } else {
            self.node.leader_silence()
        };
        let headers = response.headers_mut();
        headers.insert("x-consul-index", index.into());
        headers.insert(
            "x-consul-knownleader",
            HeaderValue::from_static(if has_leader { "true" } else { "false" }),
        );
        headers.insert("x-consul-lastcontact", (age.as_millis() as u64).into());
        response
    }
}
