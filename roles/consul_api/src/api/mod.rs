//! Finds the function for each request.

mod agent;
mod agent_health;
mod answer_cache;
mod catalog;
mod catalog_writes;
mod fields;
mod filter;
mod input;
mod key_reader;
mod keys;
pub(crate) mod objects;
mod registration;
mod reply;
mod request;
mod routes;
mod scope;
mod sessions;
mod transactions;

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_client::internal::{ApiCall, BoxFuture, RoleApi};
use hivemind_types::wire::region::RegionName;
use hivemind_types::wire::site::HostDatacenter;
use http::request::Parts;
use http::{Method, Response, StatusCode};
use tokio::sync::watch;

use self::answer_cache::AnswerCache;
use self::catalog::{List, Query};
use self::input::Ignored;
use self::key_reader::KeyReader;
use self::reply::{Refusal, Reply, text};
use self::request::Request;
pub use self::routes::{Route, routes};
use crate::directory::Directory;

/// The settings of the role.
pub(crate) struct ApiSettings {
    pub(crate) has_standby: bool,
    pub(crate) listen: Vec<SocketAddr>,
    pub(crate) datacenter: String,
    pub(crate) region: String,
    pub(crate) ignores_unknown_tokens: bool,
}

pub(crate) struct Api {
    settings: ApiSettings,
    directory: watch::Receiver<Arc<Directory>>,
    answers: AnswerCache,
    reader: KeyReader,
}

impl Api {
    pub(crate) fn new(settings: ApiSettings, directory: watch::Receiver<Arc<Directory>>) -> Self {
        Api {
            settings,
            directory,
            answers: AnswerCache::default(),
            reader: KeyReader::new(),
        }
    }

    async fn route(&self, call: ApiCall<'_>) -> Reply {
        let method = &call.head.method;
        let path = percent_encoding::percent_decode_str(call.head.uri.path()).decode_utf8();
        let path = path.map_err(|_| Refusal::bad("the path is not valid UTF-8"))?;
        if path == "/" {
            return Ok(text(
                StatusCode::OK,
                "This is hivemind. It serves a part of Consul's HTTP API below /v1; docs/reference/consul.md lists it.\n",
            ));
        }
        let request = Request::new(call, &self.settings, &self.directory)?;
        let Some((route, argument)) = routes::find(method.as_str(), &path) else {
            let reason = format!(
                "this is hivemind, which does not serve {method} {path:?}; docs/reference/consul.md lists what it serves"
            );
            return Err(Refusal(StatusCode::NOT_IMPLEMENTED, reason));
        };
        if request.text("filter").is_some() && !route.parameters().contains(&"filter") {
            return Err(Refusal::bad("this request cannot have a filter"));
        }
        let ignored = Ignored::of(&route.input, &request)?;
        let reply = (route.handler)(self, &request, argument).await;
        let mut response = reply.unwrap_or_else(Refusal::into_response);
        if let Some(names) = ignored.header() {
            response.headers_mut().insert("hivemind-ignored", names);
        }
        Ok(response)
    }

    /// Responds from the directory. `name` is the node, service or state in the path.
    async fn list(&self, request: &Request<'_>, list: List, name: &str) -> Reply {
        self.answers
            .answer(request, Query::new(list, name, request)?)
            .await
    }
}

impl RoleApi for Api {
    fn addresses(&self) -> (&[SocketAddr], &'static str) {
        (&self.settings.listen, "roles.consul_api.listen")
    }

    fn datacenter(&self) -> Option<HostDatacenter> {
        // Other sites wait for a name.
        let name = if self.settings.datacenter.is_empty() {
            "unnamed"
        } else {
            self.settings.datacenter.as_str()
        };
        HostDatacenter::new(name, RegionName::new(&self.settings.region).ok()?)
    }

    fn has_standby(&self) -> bool {
        self.settings.has_standby
    }

    fn may_wait(&self, head: &Parts) -> bool {
        head.method == Method::GET
            && request::parameters(head).any(|(name, _)| name == "index" || name == "hash")
    }

    fn answer<'a>(&'a self, call: ApiCall<'a>) -> BoxFuture<'a, Response<Bytes>> {
        Box::pin(async {
            self.route(call)
                .await
                .unwrap_or_else(Refusal::into_response)
        })
    }

    fn secret(&self, head: &Parts) -> Option<String> {
        request::token(head)
    }

    fn changes_cluster(&self, head: &Parts) -> bool {
        percent_encoding::percent_decode_str(head.uri.path()).eq(*b"/v1/agent/maintenance")
    }

    fn refusal(&self, status: StatusCode, reason: &str) -> Response<Bytes> {
        let Refusal(status, reason) = match status {
            StatusCode::PAYLOAD_TOO_LARGE => Refusal::too_large(reason),
            _ if status.is_server_error() => Refusal::failed(reason),
            _ => Refusal(status, reason.to_owned()),
        };
        text(status, reason)
    }
}
