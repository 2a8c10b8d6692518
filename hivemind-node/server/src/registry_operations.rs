//! The operations of the registry, `/app` and `/srv`.

use std::collections::BTreeMap;

use hivemind_api::model;
use schemars::{JsonSchema, Schema, SchemaGenerator};

use super::operations::{Handler, Method, Operation, RequestBody, json, read};
use super::query_parameters::Parameter;
use super::record_operations::{RECORD_PROBLEMS, write};

/// The function in `routes/registry/` that handles an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RegistryHandler {
    Applications,
    CreateApplication,
    Application,
    PutApplication,
    DeleteApplication,
    RegisteredServices,
    RegisteredService,
    CreateHost,
    DeleteRegisteredService,
    Host,
    PutHost,
    DeleteHost,
    Leader,
    Lead,
    Resign,
    WebHooks(RegistryTree, WebHookHandler),
}

/// What has web-hooks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RegistryTree {
    Applications,
    Services,
}

impl RegistryTree {
    /// The first part of the path.
    pub(super) fn name(self) -> &'static str {
        match self {
            RegistryTree::Applications => "app",
            RegistryTree::Services => "srv",
        }
    }
}

/// The function in `routes/registry/web_hooks.rs` that handles an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WebHookHandler {
    List,
    Create,
    Get,
    Put,
    Delete,
}

const APPLICATION_PATH: &str = "/app/{application}";
const SERVICE_PATH: &str = "/srv/{registered}";
const LEADER_PATH: &str = "/srv/{registered}/leader";
const HOST_PATH: &str = "/srv/{registered}/{instance}";
const APPLICATION_HOOKS: &str = "/app/{application}/web-hooks";
const APPLICATION_HOOK: &str = "/app/{application}/web-hooks/{hook}";
const SERVICE_HOOKS: &str = "/srv/{registered}/web-hooks";
const SERVICE_HOOK: &str = "/srv/{registered}/web-hooks/{hook}";

/// Parameters of a request for entries of the registry.
const REGISTRY_READ: &[Parameter] = &[Parameter::AfterRevision, Parameter::Wait, Parameter::RecordConsistency, Parameter::KnownRevision];

/// A request for entries of the registry.
const fn registry_read(
    path: &'static str,
    id: &'static str,
    summary: &'static str,
    handler: RegistryHandler,
    response: fn(&mut SchemaGenerator) -> Schema,
) -> Operation {
    Operation { parameters: REGISTRY_READ, problems: RECORD_PROBLEMS, ..read(path, id, summary, Handler::Registry(handler), response) }
}

/// An operation that writes an entry of the registry.
const fn registry_write<T: JsonSchema>(
    method: Method,
    path: &'static str,
    id: &'static str,
    summary: &'static str,
    handler: RegistryHandler,
) -> Operation {
    Operation {
        method,
        parameters: &[Parameter::Ttl, Parameter::IfMatch, Parameter::IfNoneMatch, Parameter::IdempotencyKey],
        body: Some(RequestBody::Entry { schema: json::<T> }),
        creates: true,
        ..write(path, id, summary, Handler::Registry(handler), json::<T>)
    }
}

const fn registry_delete(path: &'static str, id: &'static str, summary: &'static str, handler: RegistryHandler) -> Operation {
    Operation {
        method: Method::Delete,
        parameters: &[Parameter::IfMatch, Parameter::IdempotencyKey],
        ..write(path, id, summary, Handler::Registry(handler), json::<model::Written>)
    }
}

/// An operation that registers a web-hook or changes it.
const fn write_hook(method: Method, path: &'static str, id: &'static str, summary: &'static str, handler: RegistryHandler) -> Operation {
    Operation {
        parameters: &[Parameter::IfMatch, Parameter::IfNoneMatch, Parameter::IdempotencyKey],
        ..registry_write::<model::WebHook>(method, path, id, summary, handler)
    }
}

/// All operations of the registry.
pub(super) const REGISTRY_OPERATIONS: &[Operation] = &[
    registry_read(
        "/app",
        "listApplications",
        "The configurations of all applications, by their names",
        RegistryHandler::Applications,
        json::<BTreeMap<String, model::Application>>,
    ),
    registry_write::<model::Application>(
        Method::Post,
        "/app",
        "createApplication",
        "Set the configuration of the application that the body names",
        RegistryHandler::CreateApplication,
    ),
    registry_read(
        APPLICATION_PATH,
        "getApplication",
        "The configuration of an application. The header `ETag` has its revision, and `Link` the URL of its web-hooks",
        RegistryHandler::Application,
        json::<model::Application>,
    ),
    registry_write::<model::Application>(
        Method::Put,
        APPLICATION_PATH,
        "putApplication",
        "Set the configuration of an application",
        RegistryHandler::PutApplication,
    ),
    registry_delete(
        APPLICATION_PATH,
        "deleteApplication",
        "Delete the configuration of an application",
        RegistryHandler::DeleteApplication,
    ),
    registry_read(
        "/srv",
        "listRegisteredServices",
        "The names of the hosts of all registered services",
        RegistryHandler::RegisteredServices,
        json::<BTreeMap<String, model::RegisteredService>>,
    ),
    Operation {
        parameters: &[
            Parameter::AfterRevision,
            Parameter::Wait,
            Parameter::RecordConsistency,
            Parameter::KnownRevision,
            Parameter::Passwords,
        ],
        ..registry_read(
            SERVICE_PATH,
            "getRegisteredService",
            "The hosts of a service, by their names. The header `Link` has the URL of its web-hooks",
            RegistryHandler::RegisteredService,
            json::<BTreeMap<String, model::RegisteredHost>>,
        )
    },
    registry_write::<model::RegisteredHost>(
        Method::Post,
        SERVICE_PATH,
        "createHost",
        "Register the host that the body names",
        RegistryHandler::CreateHost,
    ),
    registry_delete(SERVICE_PATH, "deleteRegisteredService", "Remove all hosts of a service", RegistryHandler::DeleteRegisteredService),
    registry_read(HOST_PATH, "getHost", "One host of a service", RegistryHandler::Host, json::<model::RegisteredHost>),
    registry_write::<model::RegisteredHost>(Method::Put, HOST_PATH, "putHost", "Register a host of a service", RegistryHandler::PutHost),
    registry_delete(HOST_PATH, "deleteHost", "Remove a host of a service", RegistryHandler::DeleteHost),
    registry_read(LEADER_PATH, "getLeader", "The host that leads a service, and its lease", RegistryHandler::Leader, json::<model::Lease>),
    Operation {
        method: Method::Post,
        parameters: &[Parameter::Ttl, Parameter::IdempotencyKey],
        body: Some(RequestBody::Entry { schema: json::<model::LeaseBody> }),
        ..write(
            LEADER_PATH,
            "leadService",
            "Acquire or renew the lease of the leader",
            Handler::Registry(RegistryHandler::Lead),
            json::<model::Lease>,
        )
    },
    registry_delete(LEADER_PATH, "resignLeader", "End the lease whose token is in the header `If-Match`", RegistryHandler::Resign),
    registry_read(
        APPLICATION_HOOKS,
        "listApplicationWebHooks",
        "The web-hooks of an application, by their ids",
        RegistryHandler::WebHooks(RegistryTree::Applications, WebHookHandler::List),
        json::<BTreeMap<String, model::WebHook>>,
    ),
    write_hook(
        Method::Post,
        APPLICATION_HOOKS,
        "createApplicationWebHook",
        "Send an HTTP request to a URL after each change of an application",
        RegistryHandler::WebHooks(RegistryTree::Applications, WebHookHandler::Create),
    ),
    registry_read(
        APPLICATION_HOOK,
        "getApplicationWebHook",
        "One web-hook of an application",
        RegistryHandler::WebHooks(RegistryTree::Applications, WebHookHandler::Get),
        json::<model::WebHook>,
    ),
    write_hook(
        Method::Put,
        APPLICATION_HOOK,
        "putApplicationWebHook",
        "Change a web-hook of an application. A parked one continues",
        RegistryHandler::WebHooks(RegistryTree::Applications, WebHookHandler::Put),
    ),
    registry_delete(
        APPLICATION_HOOK,
        "deleteApplicationWebHook",
        "Delete a web-hook of an application",
        RegistryHandler::WebHooks(RegistryTree::Applications, WebHookHandler::Delete),
    ),
    registry_read(
        SERVICE_HOOKS,
        "listServiceWebHooks",
        "The web-hooks of a service, by their ids",
        RegistryHandler::WebHooks(RegistryTree::Services, WebHookHandler::List),
        json::<BTreeMap<String, model::WebHook>>,
    ),
    write_hook(
        Method::Post,
        SERVICE_HOOKS,
        "createServiceWebHook",
        "Send an HTTP request to a URL after each change of a service and its hosts",
        RegistryHandler::WebHooks(RegistryTree::Services, WebHookHandler::Create),
    ),
    registry_read(
        SERVICE_HOOK,
        "getServiceWebHook",
        "One web-hook of a service",
        RegistryHandler::WebHooks(RegistryTree::Services, WebHookHandler::Get),
        json::<model::WebHook>,
    ),
    write_hook(
        Method::Put,
        SERVICE_HOOK,
        "putServiceWebHook",
        "Change a web-hook of a service. A parked one continues",
        RegistryHandler::WebHooks(RegistryTree::Services, WebHookHandler::Put),
    ),
    registry_delete(
        SERVICE_HOOK,
        "deleteServiceWebHook",
        "Delete a web-hook of a service",
        RegistryHandler::WebHooks(RegistryTree::Services, WebHookHandler::Delete),
    ),
];
