//! The table of all routes. A request reaches a function only through it.

use hivemind_client::internal::BoxFuture;
use hivemind_sections::HealthStatus;
use hivemind_sections::catalog::{Change, Target};

use super::catalog::List;
use super::input::{self, Body, Expected};
use super::reply::Reply;
use super::request::Request;
use super::{Api, agent, agent_health, catalog_writes, keys, registration, sessions, transactions};

/// Responds to a request. The text is the parameter in its path, or empty.
type Handler = for<'a> fn(&'a Api, &'a Request<'a>, &'a str) -> BoxFuture<'a, Reply>;

/// A method and a path that the role serves.
#[derive(Clone, Copy, Debug)]
pub struct Route {
    method: &'static str,
    path: &'static str,
    pub(super) input: Expected,
    pub(super) handler: Handler,
}

impl Route {
    /// `GET`, `PUT` or `DELETE`.
    pub fn method(&self) -> &'static str {
        self.method
    }

    /// The path. It can end with a parameter: `{id}` is one part, and `{*key}` can contain slashes.
    pub fn path(&self) -> &'static str {
        self.path
    }

    /// The parameters of the query, besides those of all routes, such as `dc` and `token`. A
    /// blocking query has `index`.
    pub fn parameters(&self) -> &'static [&'static str] {
        self.input.parameters
    }

    const fn with_body(mut self, body: Body) -> Self {
        self.input.body = body;
        self
    }

    /// Refuses unknown input. With a misspelled `ServiceID`, for example, a write to the catalog
    /// would concern the whole node.
    const fn strict(mut self) -> Self {
        self.input.is_strict = true;
        self
    }

    /// The value of the parameter in `path`. `None` if that is the path of another route.
    fn argument<'a>(&self, path: &'a str) -> Option<&'a str> {
        let Some((start, parameter)) = self.path.split_once("/{") else {
            return (path == self.path).then_some("");
        };
        let rest = path.strip_prefix(start)?;
        let takes_all = parameter.starts_with('*');
        // Clients list all keys with `/v1/kv?keys`.
        if takes_all && rest.is_empty() {
            return Some(rest);
        }
        rest.strip_prefix('/')
            .filter(|argument| takes_all || !argument.contains('/'))
    }
}

/// All routes below `/v1`.
pub fn routes() -> &'static [Route] {
    ROUTES
}

/// The route of a request, and the value of the parameter in its path.
pub(super) fn find<'a>(method: &str, path: &'a str) -> Option<(&'static Route, &'a str)> {
    ROUTES
        .iter()
        .filter(|route| route.method == method)
        .find_map(|route| Some((route, route.argument(path)?)))
}

const fn get(path: &'static str, parameters: &'static [&'static str], handler: Handler) -> Route {
    Route {
        method: "GET",
        path,
        input: Expected {
            parameters,
            body: Body::None,
            is_strict: false,
        },
        handler,
    }
}

const fn put(path: &'static str, parameters: &'static [&'static str], handler: Handler) -> Route {
    Route {
        method: "PUT",
        ..get(path, parameters, handler)
    }
}

const fn delete(
    path: &'static str,
    parameters: &'static [&'static str],
    handler: Handler,
) -> Route {
    Route {
        method: "DELETE",
        ..get(path, parameters, handler)
    }
}

const BLOCKING: &[&str] = &["index", "wait"];
const KEYS: &[&str] = &["index", "wait", "recurse", "keys", "raw", "separator"];
const LIST: &[&str] = &["index", "wait", "filter", "node-meta"];
const OF_NODE: &[&str] = &["index", "wait", "filter"];
const TAGGED: &[&str] = &["index", "wait", "filter", "node-meta", "tag"];
const HEALTHY: &[&str] = &["index", "wait", "filter", "node-meta", "tag", "passing"];
const MAINTENANCE: &[&str] = &["enable", "reason"];

const ROUTES: &[Route] = &[
    get("/v1/kv/{*key}", KEYS, |api, request, key| {
        Box::pin(keys::get(request, &api.reader, key))
    }),
    put(
        "/v1/kv/{*key}",
        &["flags", "cas", "acquire", "release"],
        |_, request, key| Box::pin(keys::put(request, key)),
    )
    .with_body(Body::Value),
    delete("/v1/kv/{*key}", &["cas", "recurse"], |_, request, key| {
        Box::pin(keys::delete(request, key))
    }),
    put("/v1/txn", &[], |_, request, _| {
        Box::pin(transactions::run(request))
    })
    .with_body(Body::Json(&input::OPERATION)),
    put("/v1/session/create", &[], |_, request, _| {
        Box::pin(sessions::create(request))
    })
    .with_body(Body::Json(&input::SESSION)),
    put("/v1/session/renew/{session}", &[], |_, request, id| {
        Box::pin(sessions::renew(request, id))
    }),
    put("/v1/session/destroy/{session}", &[], |_, request, id| {
        Box::pin(sessions::destroy(request, id))
    }),
    get("/v1/session/list", BLOCKING, |api, request, _| {
        Box::pin(sessions::list(request, &api.reader, None, None))
    }),
    get(
        "/v1/session/info/{session}",
        BLOCKING,
        |api, request, id| Box::pin(sessions::list(request, &api.reader, Some(id), None)),
    ),
    get("/v1/session/node/{node}", BLOCKING, |api, request, node| {
        Box::pin(sessions::list(request, &api.reader, None, Some(node)))
    }),
    get("/v1/catalog/datacenters", &[], |_, request, _| {
        Box::pin(async { agent::datacenters(request) })
    }),
    get("/v1/catalog/services", LIST, |api, request, _| {
        Box::pin(api.list(request, List::Names, ""))
    }),
    get("/v1/catalog/nodes", LIST, |api, request, _| {
        Box::pin(api.list(request, List::Nodes, ""))
    }),
    get("/v1/catalog/node/{node}", OF_NODE, |api, request, node| {
        Box::pin(api.list(request, List::ServicesOfNode, node))
    }),
    get(
        "/v1/catalog/node-services/{node}",
        OF_NODE,
        |api, request, node| Box::pin(api.list(request, List::ServiceListOfNode, node)),
    ),
    put("/v1/catalog/register", &[], |_, request, _| {
        Box::pin(catalog_writes::register(request))
    })
    .with_body(Body::Json(&input::CATALOG_REGISTRATION))
    .strict(),
    put("/v1/catalog/deregister", &[], |_, request, _| {
        Box::pin(catalog_writes::deregister(request))
    })
    .with_body(Body::Json(&input::CATALOG_DEREGISTRATION))
    .strict(),
    get(
        "/v1/catalog/service/{*service}",
        TAGGED,
        |api, request, name| Box::pin(api.list(request, List::Instances, name)),
    ),
    get("/v1/health/node/{node}", OF_NODE, |api, request, node| {
        Box::pin(api.list(request, List::ChecksOfNode, node))
    }),
    get(
        "/v1/health/service/{*service}",
        HEALTHY,
        |api, request, name| Box::pin(api.list(request, List::InstancesWithChecks, name)),
    ),
    get(
        "/v1/health/checks/{*service}",
        TAGGED,
        |api, request, name| Box::pin(api.list(request, List::ChecksOfService, name)),
    ),
    get("/v1/health/state/{state}", LIST, |api, request, state| {
        Box::pin(api.list(request, List::ChecksInState, state))
    }),
    get("/v1/status/leader", &[], |_, request, _| {
        Box::pin(async { agent::leader(request) })
    }),
    get("/v1/status/peers", &[], |_, request, _| {
        Box::pin(async { agent::peers(request) })
    }),
    get("/v1/agent/self", &[], |_, request, _| {
        Box::pin(async { agent::describe(request) })
    }),
    get("/v1/agent/members", &["wan"], |_, request, _| {
        Box::pin(agent::members(request))
    }),
    get("/v1/agent/services", &["filter"], |_, request, _| {
        Box::pin(agent::services(request))
    }),
    get("/v1/agent/checks", &["filter"], |_, request, _| {
        Box::pin(agent::checks(request))
    }),
    get(
        "/v1/agent/service/{*instance}",
        &["hash", "wait"],
        |_, request, id| Box::pin(agent::service(request, id)),
    ),
    get(
        "/v1/agent/health/service/id/{*instance}",
        &["format"],
        |_, request, id| Box::pin(agent_health::by_id(request, id)),
    ),
    get(
        "/v1/agent/health/service/name/{*service}",
        &["format"],
        |_, request, name| Box::pin(agent_health::by_name(request, name)),
    ),
    put("/v1/agent/maintenance", MAINTENANCE, |_, request, _| {
        Box::pin(registration::drain_host(request))
    }),
    put(
        "/v1/agent/service/register",
        &["replace-existing-checks"],
        |_, request, _| Box::pin(registration::add_service(request)),
    )
    .with_body(Body::Json(&input::SERVICE)),
    put(
        "/v1/agent/service/deregister/{*instance}",
        &[],
        |_, request, id| {
            Box::pin(registration::remove(
                request,
                Change::Remove(Target::Id(id.to_owned())),
            ))
        },
    ),
    put(
        "/v1/agent/service/maintenance/{*instance}",
        MAINTENANCE,
        |_, request, id| Box::pin(registration::drain_service(request, id)),
    ),
    put("/v1/agent/check/register", &[], |_, request, _| {
        Box::pin(registration::add_check(request))
    })
    .with_body(Body::Json(&input::CHECK)),
    put(
        "/v1/agent/check/deregister/{*check}",
        &[],
        |_, request, id| Box::pin(registration::remove_check(request, id)),
    ),
    put(
        "/v1/agent/check/pass/{*check}",
        &["note"],
        |_, request, id| Box::pin(registration::set_status(request, id, HealthStatus::Passing)),
    ),
    put(
        "/v1/agent/check/warn/{*check}",
        &["note"],
        |_, request, id| Box::pin(registration::set_status(request, id, HealthStatus::Warning)),
    ),
    put(
        "/v1/agent/check/fail/{*check}",
        &["note"],
        |_, request, id| Box::pin(registration::set_status(request, id, HealthStatus::Failing)),
    ),
    put("/v1/agent/check/update/{*check}", &[], |_, request, id| {
        Box::pin(registration::update(request, id))
    })
    .with_body(Body::Json(&input::CHECK_UPDATE)),
];
