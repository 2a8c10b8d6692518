//! The configurations of applications.

use axum::response::Response;
use hivemind_api::registry::{EntryName, EntryPath, JsonObject};

use super::{RegistryAccess, answer, complete_answer, name, not_found, respond, sent_entry, with_subscriptions};
use crate::api_error::ApiError;
use crate::request_context::{RequestContext, bad_body};

fn path(request: &RequestContext) -> Result<EntryPath, ApiError> {
    name(request, 0).map(EntryPath::Application)
}

/// `GET /app`.
pub(super) async fn applications(request: &RequestContext) -> Result<Response, ApiError> {
    let registry = RegistryAccess::new(request);
    let list = registry.list("app/*").await?;
    let mut applications = JsonObject::default();
    for record in &list.records {
        let Some(path) = EntryPath::of(&record.subject) else { continue };
        if let Some(application) = complete_answer(&registry, record, &path, false) {
            applications.insert_object(path.name().as_str(), &application);
        }
    }
    Ok(request.unless_known(respond(&applications, list.through)))
}

/// `POST /app`. The body has the name.
pub(super) async fn create_application(request: &RequestContext) -> Result<Response, ApiError> {
    let entry = sent_entry(request)?;
    let path = EntryPath::Application(EntryName::new(&entry.name().map_err(bad_body)?).map_err(bad_body)?);
    RegistryAccess::new(request).put(&path, entry).await
}

/// `GET /app/{application}`.
pub(super) async fn application(request: &RequestContext) -> Result<Response, ApiError> {
    let path = path(request)?;
    let record = RegistryAccess::new(request).record(&path.subject()).await?.ok_or_else(|| not_found(&path))?;
    let object = answer(&record, false).ok_or_else(|| not_found(&path))?;
    Ok(request.unless_known(with_subscriptions(request, &path.to_string(), respond(&object, record.revision))))
}

/// `PUT /app/{application}`.
pub(super) async fn put_application(request: &RequestContext) -> Result<Response, ApiError> {
    RegistryAccess::new(request).put(&path(request)?, sent_entry(request)?).await
}

/// `DELETE /app/{application}`.
pub(super) async fn delete_application(request: &RequestContext) -> Result<Response, ApiError> {
    RegistryAccess::new(request).delete(&path(request)?).await
}
