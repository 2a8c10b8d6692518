//! The hosts of services.

use std::collections::BTreeMap;

use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, RegisteredHost, RegisteredService};
use hivemind_api::registry::{EntryName, EntryPath, JsonObject};
use hivemind_client::internal::NodeSide as _;
use hivemind_core::regions::{NewRecord, Revision, SubjectFilter};
use serde_json::json;

use super::announcing::Instances;
use super::master::has_claim;
use super::{
    ENTRY_PATTERN, List, RegistryAccess, SERVICE, answer, bad_path, complete_answer, delete_entry,
    deleted, name, not_found, read_entry, respond, sent_entry, with_subscriptions, write_entry,
};
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Method, Route};
use crate::query::parameter::{Parameter, Rule};
use crate::query::route_query;
use crate::request::context::{RequestContext, bad_body};
use crate::routes::records::queries::{LifetimeQuery, PartialQuery};

/// The maximum number of records that a region writes at once.
const MAX_BATCH: usize = 1_000;

const HOST: Parameter = Parameter::in_path(
    "instance",
    "The name of a host or instance.",
    &[Rule::Pattern(ENTRY_PATTERN)],
);

pub(crate) const ROUTES: &[Route] = &[
    read_entry::<BTreeMap<String, RegisteredService>>(
        "/srv",
        "listRegisteredServices",
        "The names of the hosts of all registered services",
    )
    .handled(&WithQuery(|request, query| {
        Box::pin(registered_services(request, query))
    })),
    read_entry::<BTreeMap<String, RegisteredHost>>(
        "/srv/{registered}",
        "getRegisteredService",
        "The hosts of a service, by their names. The header `Link` has the URL of its webhooks",
    )
    .path_parameters(&[SERVICE])
    .handled(&WithQuery(|request, query| {
        Box::pin(service(request, query))
    })),
    write_entry::<RegisteredHost>(
        Method::Post,
        "/srv/{registered}",
        "createHost",
        "Register the host that the body names",
    )
    .announcing()
    .path_parameters(&[SERVICE])
    .handled(&WithQuery(|request, query| {
        Box::pin(create_host(request, query))
    })),
    delete_entry(
        "/srv/{registered}",
        "deleteRegisteredService",
        "Remove all hosts of a service",
    )
    .path_parameters(&[SERVICE])
    .handled_by(|request| Box::pin(delete_service(request))),
    read_entry::<RegisteredHost>(
        "/srv/{registered}/{instance}",
        "getHost",
        "One host of a service",
    )
    .path_parameters(&[SERVICE, HOST])
    .handled_by(|request| Box::pin(host(request))),
    write_entry::<RegisteredHost>(
        Method::Put,
        "/srv/{registered}/{instance}",
        "putHost",
        "Register a host of a service",
    )
    .announcing()
    .path_parameters(&[SERVICE, HOST])
    .handled(&WithQuery(|request, query| {
        Box::pin(put_host(request, query))
    })),
    delete_entry(
        "/srv/{registered}/{instance}",
        "deleteHost",
        "Remove a host of a service",
    )
    .announcing()
    .path_parameters(&[SERVICE, HOST])
    .handled_by(|request| Box::pin(delete_host(request))),
];

fn path(request: &RequestContext) -> Result<EntryPath, ApiError> {
    Ok(EntryPath::Host {
        service: name(request, 0)?,
        host: name(request, 1)?,
    })
}

async fn registered_services(
    request: &RequestContext,
    query: &PartialQuery,
) -> Result<Response, ApiError> {
    let registry = RegistryAccess::new(request).allow_partial(query.allows_partial);
    let Instances { list, is_amended } = registry
        .instances("srv/*/*", Box::pin(registry.list("srv/*/*")))
        .await?;
    let mut services: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for record in &list.records {
        if let Some(EntryPath::Host { service, host }) = EntryPath::of(&record.subject) {
            services
                .entry(service.to_string())
                .or_default()
                .push(host.to_string());
        }
    }
    let mut answer = JsonObject::default();
    for (name, hosts) in services {
        answer.insert(&name, json!({ "hosts": hosts }));
    }
    let response = respond(&answer, list.through);
    Ok(if is_amended {
        response
    } else {
        request.unless_known(response)
    })
}

route_query! {
    struct ServiceQuery {
        shows_passwords: bool = PASSWORDS,
        allows_partial: bool = ALLOW_PARTIAL,
    }
}

async fn service(request: &RequestContext, query: &ServiceQuery) -> Result<Response, ApiError> {
    let service = name(request, 0)?;
    let registry = RegistryAccess::new(request).allow_partial(query.allows_partial);
    let filter = format!("srv/{service}/*");
    let Instances { list, is_amended } = registry
        .instances(&filter, Box::pin(registry.list(&filter)))
        .await?;
    let lease = list
        .records
        .iter()
        .find(|record| record.subject.as_str().ends_with("/leader"));
    let has_claims = list.records.iter().any(|record| has_claim(record));
    let master = registry
        .master(&service, lease.map(AsRef::as_ref), has_claims)
        .await?;
    let mut hosts = JsonObject::default();
    for record in &list.records {
        let Some(path) = EntryPath::of(&record.subject) else {
            continue;
        };
        let name = path.name().as_str();
        if let Some(host) =
            complete_answer(&registry, record, &path, &master, query.shows_passwords)
        {
            hosts.insert_object(name, &host);
        }
    }
    let response = with_subscriptions(
        request,
        &format!("srv/{service}"),
        respond(&hosts, list.through),
    );
    // A client can have a response of the same revision without `master`, because no voter
    // responded at that time.
    Ok(if lease.is_some() || is_amended {
        response
    } else {
        request.unless_known(response)
    })
}

/// The body has the name of the host.
async fn create_host(
    request: &RequestContext,
    query: &LifetimeQuery,
) -> Result<Response, ApiError> {
    let entry = sent_entry(request)?;
    let host = EntryName::new(&entry.name().map_err(bad_body)?).map_err(bad_body)?;
    let path = EntryPath::Host {
        service: name(request, 0)?,
        host,
    };
    RegistryAccess::new(request)
        .put(&path, entry, query.lifetime_ms)
        .await
}

async fn delete_service(request: &RequestContext) -> Result<Response, ApiError> {
    let registry = RegistryAccess::new(request);
    let service = name(request, 0)?;
    let filter = SubjectFilter::new(&format!("srv/{service}/*")).map_err(bad_path)?;
    let list = registry.list(filter.as_str()).await?;
    let expected = request.expected;
    let expected = expected.filter(|expected| *expected != Revision::ANY);
    if let Some(known) = expected
        && !list.records.is_empty()
        && (known > list.through || !registry.is_unchanged(&filter, known).await?)
    {
        let error = ApiError::new(
            ApiErrorKind::Changed,
            format!("/srv/{service} does not have the expected revision; read it again"),
        );
        return deleted_or(
            &registry,
            ApiError {
                revision: Some(list.through.0),
                ..error
            },
        )
        .await;
    }
    let mut hosts: Vec<_> = list
        .records
        .iter()
        .filter(|record| EntryPath::of(&record.subject).is_some())
        .collect();
    let mut last = None;
    while !hosts.is_empty() {
        let count = hosts.len().min(MAX_BATCH);
        let deletions = hosts[..count].iter().map(|host| NewRecord {
            expected: expected.map(|_| host.revision),
            ..NewRecord::deletion(host.subject.clone())
        });
        let written = registry
            .region
            .write_guarded(&registry.table, deletions.collect(), None)
            .await?;
        last = written.last().or(last);
        if registry.region.client.was_repeated() {
            // An earlier attempt has deleted other hosts in this step. Newer hosts stay.
            hosts.retain(|host| host.revision < written.first);
        } else {
            hosts.drain(..count);
        }
    }
    match last {
        Some(revision) => Ok(deleted(revision)),
        None => deleted_or(&registry, not_found(format!("srv/{service}"))).await,
    }
}

/// The response if an earlier attempt of this request has deleted the hosts, or else the refusal.
async fn deleted_or(
    registry: &RegistryAccess<'_>,
    refusal: ApiError,
) -> Result<Response, ApiError> {
    let revision = registry
        .region
        .written_or(&registry.table, None, refusal)
        .await?;
    Ok(deleted(revision))
}

async fn host(request: &RequestContext) -> Result<Response, ApiError> {
    let registry = RegistryAccess::new(request);
    let service = name(request, 0)?;
    let host = name(request, 1)?;
    let path = EntryPath::Host {
        service: service.clone(),
        host,
    };
    let key = path.subject();
    // The read does not say how new its response is, so no committed announcement replaces that.
    let read = async {
        registry.record(&key).await.map(|found| List {
            records: Vec::from_iter(found),
            through: Revision(u64::MAX),
        })
    };
    let record = registry
        .instances(key.as_str(), Box::pin(read))
        .await?
        .list
        .records
        .pop()
        .ok_or_else(|| not_found(&path))?;
    let lease = registry.lease_of(&service).await?;
    let master = registry
        .master(&service, lease.as_deref(), has_claim(&record))
        .await?;
    let object = answer(&record, &path, &master).ok_or_else(|| not_found(&path))?;
    // `master` can change although the revision stays, so the client gets the host in any case.
    Ok(respond(&object, record.revision))
}

async fn put_host(request: &RequestContext, query: &LifetimeQuery) -> Result<Response, ApiError> {
    RegistryAccess::new(request)
        .put(&path(request)?, sent_entry(request)?, query.lifetime_ms)
        .await
}

async fn delete_host(request: &RequestContext) -> Result<Response, ApiError> {
    RegistryAccess::new(request).delete(&path(request)?).await
}
