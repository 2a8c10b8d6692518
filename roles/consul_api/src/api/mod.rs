//! Finds the function for each request.

mod agent;
mod answer_cache;
mod catalog;
mod fields;
mod filter;
mod key_reader;
mod keys;
mod objects;
mod registration;
mod reply;
mod request;
mod sessions;
mod transactions;

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_client::BoxFuture;
use hivemind_client::{ApiCall, RoleApi};
use http::request::Parts;
use http::{Method, Response, StatusCode};
use tokio::sync::watch;

use self::answer_cache::AnswerCache;
use self::catalog::{List, Query};
use self::key_reader::KeyReader;
use self::reply::{Refusal, Reply, json, text};
use self::request::Request;
use crate::directory::Directory;

pub(crate) struct Api {
    listen: Vec<SocketAddr>,
    datacenter: String,
    directory: watch::Receiver<Arc<Directory>>,
    answers: AnswerCache,
    reader: KeyReader,
}

impl Api {
    pub(crate) fn new(listen: Vec<SocketAddr>, datacenter: &str, directory: watch::Receiver<Arc<Directory>>) -> Self {
        Api { listen, datacenter: datacenter.to_owned(), directory, answers: AnswerCache::default(), reader: KeyReader::new() }
    }

    async fn route(&self, call: ApiCall<'_>) -> Reply {
        let (method, path) = (&call.head.method, percent_encoding::percent_decode_str(call.head.uri.path()).decode_utf8());
        let path = path.map_err(|_| Refusal::bad("the path is not valid UTF-8"))?;
        if path == "/" {
            return Ok(text(
                StatusCode::OK,
                "This is hivemind. It serves a part of Consul's HTTP API below /v1; docs/consul.md lists it.\n",
            ));
        }
        let (request, reader) = (&Request::new(call, &self.datacenter, &self.directory)?, &self.reader);
        let parts: Vec<&str> = path.strip_prefix("/v1/").unwrap_or_default().split('/').collect();
        // Keys, names and ids can contain slashes.
        let from = |first: usize| parts[first..].join("/");
        if method == Method::GET
            && let Some(list) = List::at(&parts)
        {
            return self.answers.answer(request, Query::new(list, from(2), request)?).await;
        }
        if request.text("filter").is_some() && !matches!(parts[..], ["agent", "services" | "checks"]) {
            return Err(Refusal::bad("this request cannot have a filter"));
        }
        match (method.as_str(), &parts[..]) {
            ("GET", ["kv", ..]) => keys::get(request, reader, &from(1)).await,
            ("PUT", ["kv", ..]) => keys::put(request, &from(1)).await,
            ("DELETE", ["kv", ..]) => keys::delete(request, &from(1)).await,
            ("PUT", ["txn"]) => transactions::run(request).await,
            ("PUT", ["session", "create"]) => sessions::create(request).await,
            ("PUT", ["session", "renew", id]) => sessions::renew(request, id).await,
            ("PUT", ["session", "destroy", id]) => sessions::destroy(request, id).await,
            ("GET", ["session", "list"]) => sessions::list(request, reader, None, None).await,
            ("GET", ["session", "info", id]) => sessions::list(request, reader, Some(id), None).await,
            ("GET", ["session", "node", node]) => sessions::list(request, reader, None, Some(node)).await,
            ("GET", ["catalog", "datacenters"]) => Ok(json(&[&self.datacenter])),
            ("GET", ["status", "leader"]) => agent::leader(request),
            ("GET", ["status", "peers"]) => agent::peers(request),
            ("GET", ["agent", "self"]) => agent::describe(request),
            ("GET", ["agent", "members"]) => agent::members(request).await,
            ("GET", ["agent", "services"]) => agent::services(request).await,
            ("GET", ["agent", "checks"]) => agent::checks(request).await,
            ("GET", ["agent", "service", ..]) => agent::service(request, &from(2)).await,
            ("PUT", ["agent", "maintenance"]) => registration::drain_host(request).await,
            ("PUT", ["agent", "service", "register"]) => registration::add_service(request).await,
            ("PUT", ["agent", "check", "register"]) => registration::add_check(request).await,
            ("PUT", ["agent", kind @ ("service" | "check"), "deregister", ..]) => registration::remove(request, kind, from(3)).await,
            ("PUT", ["agent", "service", "maintenance", ..]) => registration::drain_service(request, from(3)).await,
            ("PUT", ["agent", "check", verb @ ("pass" | "warn" | "fail" | "update"), ..]) => {
                registration::report(request, verb, from(3)).await
            }
            _ => Err(Refusal(
                StatusCode::NOT_IMPLEMENTED,
                format!("this is hivemind, which does not serve {method} {path:?}; docs/consul.md lists what it serves"),
            )),
        }
    }
}

impl RoleApi for Api {
    fn addresses(&self) -> (&[SocketAddr], &'static str) {
        (&self.listen, "roles.consul_api.listen")
    }

    fn may_wait(&self, head: &Parts) -> bool {
        head.method == Method::GET && request::parameters(head).any(|(name, _)| name == "index")
    }

    fn answer<'a>(&'a self, call: ApiCall<'a>) -> BoxFuture<'a, Response<Bytes>> {
        Box::pin(async { self.route(call).await.unwrap_or_else(|Refusal(status, reason)| text(status, reason)) })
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
