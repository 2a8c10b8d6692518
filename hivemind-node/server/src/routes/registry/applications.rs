//! The configurations of applications.

use std::collections::BTreeMap;

use axum::response::Response;
use hivemind_api::model::Application;
use hivemind_api::registry::{EntryName, EntryPath, JsonObject};

use super::master::Master;
use super::{
    APPLICATION, RegistryAccess, answer, complete_answer, delete_entry, name, not_found,
    read_entry, respond, sent_entry, with_subscriptions, write_entry,
};
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Method, Route};
use crate::request::context::{RequestContext, bad_body};
use crate::routes::records::queries::{LifetimeQuery, PartialQuery};

pub(crate) const ROUTES: &[Route] = &[
    read_entry::<BTreeMap<String, Application>>(
        "/app",
        "listApplications",
        "The configurations of all applications, by their names",
    )
    .handled(&WithQuery(|request, query| {
        Box::pin(applications(request, query))
    })),
    write_entry::<Application>(
        Method::Post,
        "/app",
        "createApplication",
        "Set the configuration of the application that the body names",
    )
    .handled(&WithQuery(|request, query| {
        Box::pin(create_application(request, query))
    })),
    read_entry::<Application>(
        "/app/{application}",
        "getApplication",
        "The configuration of an application. The header `ETag` has its revision, and `Link` the \
         URL of its webhooks",
    )
    .path_parameters(&[APPLICATION])
    .handled_by(|request| Box::pin(application(request))),
    write_entry::<Application>(
        Method::Put,
        "/app/{application}",
        "putApplication",
        "Set the configuration of an application",
    )
    .path_parameters(&[APPLICATION])
    .handled(&WithQuery(|request, query| {
        Box::pin(put_application(request, query))
    })),
    delete_entry(
        "/app/{application}",
        "deleteApplication",
        "Delete the configuration of an application",
    )
    .path_parameters(&[APPLICATION])
    .handled_by(|request| Box::pin(delete_application(request))),
];

fn path(request: &RequestContext) -> Result<EntryPath, ApiError> {
    name(request, 0).map(EntryPath::Application)
}

async fn applications(
    request: &RequestContext,
    query: &PartialQuery,
) -> Result<Response, ApiError> {
    let registry = RegistryAccess::new(request).allow_partial(query.allows_partial);
    let list = registry.list("app/*").await?;
    let mut applications = JsonObject::default();
    for record in &list.records {
        let Some(path) = EntryPath::of(&record.subject) else {
            continue;
        };
        if let Some(application) = complete_answer(&registry, record, &path, &Master::AsSent, false)
        {
            applications.insert_object(path.name().as_str(), &application);
        }
    }
    Ok(request.unless_known(respond(&applications, list.through)))
}

/// The body has the name.
async fn create_application(
    request: &RequestContext,
    query: &LifetimeQuery,
) -> Result<Response, ApiError> {
    let entry = sent_entry(request)?;
    let path =
        EntryPath::Application(EntryName::new(&entry.name().map_err(bad_body)?).map_err(bad_body)?);
    RegistryAccess::new(request)
        .put(&path, entry, query.lifetime_ms)
        .await
}

async fn application(request: &RequestContext) -> Result<Response, ApiError> {
    let path = path(request)?;
    let record = RegistryAccess::new(request)
        .record(&path.subject())
        .await?
        .ok_or_else(|| not_found(&path))?;
    let object = answer(&record, &path, &Master::AsSent).ok_or_else(|| not_found(&path))?;
    Ok(request.unless_known(with_subscriptions(
        request,
        &path.to_string(),
        respond(&object, record.revision),
    )))
}

async fn put_application(
    request: &RequestContext,
    query: &LifetimeQuery,
) -> Result<Response, ApiError> {
    RegistryAccess::new(request)
        .put(&path(request)?, sent_entry(request)?, query.lifetime_ms)
        .await
}

async fn delete_application(request: &RequestContext) -> Result<Response, ApiError> {
    RegistryAccess::new(request).delete(&path(request)?).await
}
