//! The leader of a service: a host that holds a lease. It has to renew the lease before its lifetime ends.

use std::time::Duration;

use axum::response::Response;
use hivemind_api::internal::LockName;
use hivemind_api::model::{ApiErrorKind, Lease, LeaseBody, Written};
use hivemind_api::registry::{EntryName, JsonObject};
use hivemind_client::internal::{Query, requests};
use hivemind_client::{ClientError, routes};
use hivemind_core::regions::{NewRecord, Record, Revision, SubjectFilter};

use super::{RegistryAccess, delete_entry, holder, not_written, read_entry, respond, updated_at};
use crate::api_error::ApiError;
use crate::handler::WithQuery;
use crate::operation::{Method, Operation, Route};
use crate::parameter::{AFTER_REVISION, IDEMPOTENCY_KEY, IF_MATCH, KNOWN_REVISION, Parameter, RECORD_CONSISTENCY, REGION, Rule, WAIT};
use crate::query::route_query;
use crate::request_context::{RequestContext, bad_body};
use crate::response;
use crate::routes::records::{Waiting, api_error, bad_path};

/// The shortest lifetime of a lease. Shorter ones count as this one, which is safe for the holder.
const MIN_LIFETIME: Duration = Duration::from_secs(1);
/// The longest one. A holder that crashes blocks all others for this time.
const MAX_LIFETIME: Duration = Duration::from_hours(365 * 24);

/// Up to 128 characters without control characters and unusual spaces.
const LOCK_PATTERN: &str = r"^[^\x00-\x1f\x7f-\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]{1,128}$";
const LOCK: Parameter = Parameter::in_path(
    "registered",
    "The name of a registered service, or of a lock. Write a slash as `%2F`.",
    &[Rule::Pattern(LOCK_PATTERN)],
);

pub(crate) const ROUTES: &[Route] = &[
    read_entry::<Lease>("/srv/{registered}/leader", "getLeader", "The host that leads a service, and its lease")
        .path_parameters(&[LOCK])
        .parameters(&[REGION, AFTER_REVISION, WAIT, RECORD_CONSISTENCY, KNOWN_REVISION])
        .handled_by(|request| Box::pin(leader(request))),
    Operation::write_records::<Lease>(Method::Post, "/srv/{registered}/leader", "leadService", "Acquire or renew the lease of the leader")
        .path_parameters(&[LOCK])
        .parameters(&[REGION, WAIT])
        .entry_json::<LeaseBody>()
        .answers_from_results()
        .handled(&WithQuery(|request, query| Box::pin(lead(request, query)))),
    delete_entry("/srv/{registered}/leader", "resignLeader", "End the lease whose token is in the header `If-Match`")
        .path_parameters(&[LOCK])
        .parameters(&[REGION, IF_MATCH])
        .handled_by(|request| Box::pin(resign(request))),
];

fn lock_name(request: &RequestContext) -> Result<LockName, ApiError> {
    LockName::new(request.path_parameter(0)).map_err(bad_path)
}

/// The object of a lease, as clients get it.
fn answer(lease: &Record) -> JsonObject {
    let mut answer = JsonObject::default();
    // A lease that a salvage has given up lasts until its end, without a known holder.
    answer.insert("name", holder(lease).unwrap_or_default());
    answer.insert("token", lease.revision.0);
    answer.insert("updated_at", updated_at(lease.time));
    if let Some(expires) = lease.expires {
        answer.insert("expires_at", updated_at(expires));
    }
    answer
}

/// The leases in the region of the request. A misspelt region must not look like one without a lease.
fn leases(request: &RequestContext) -> Result<RegistryAccess<'_>, ApiError> {
    let region = &request.options.region;
    if !region.is_global() && request.view()?.cluster_state.region(region).is_none() {
        return Err(api_error(ClientError::NoSuchRegion { region: region.as_str().into() }));
    }
    Ok(RegistryAccess::new(request))
}

async fn leader(request: &RequestContext) -> Result<Response, ApiError> {
    let service = lock_name(request)?;
    let lease = leases(request)?.record(&service.lease_key()).await?;
    let lease = lease.ok_or_else(|| ApiError::new(ApiErrorKind::NotFound, format!("no host leads the service {service}")))?;
    Ok(respond(&answer(&lease), lease.revision))
}

route_query! {
    struct LeaseQuery {
        lifetime: Duration = LEASE_TTL,
    }
}

/// Acquires or renews the lease.
async fn lead(request: &RequestContext, query: &LeaseQuery) -> Result<Response, ApiError> {
    let registry = leases(request)?;
    let service = lock_name(request)?;
    let LeaseBody { name: host, token } = serde_json::from_slice(&request.body).map_err(bad_body)?;
    let host = EntryName::new(&host).map_err(bad_body)?;
    let lifetime = query.lifetime.max(MIN_LIFETIME);
    if lifetime > MAX_LIFETIME {
        return Err(ApiError::new(ApiErrorKind::BadQuery, "the `ttl` of a lease is at most 365 d; choose a shorter one, and renew it"));
    }
    let lifetime_ms = u64::try_from(lifetime.as_millis()).unwrap_or(u64::MAX);
    let token = match token {
        Some(token) => {
            let other = registry.record_at(Revision(token)).await.and_then(|lease| super::holder(&lease));
            if let Some(other) = other.filter(|other| other != host.as_str()) {
                return Err(ApiError::new(ApiErrorKind::Changed, format!("the lease {token} belongs to {other}, not to {host}")));
            }
            registry.renew(&service, Revision(token), lifetime_ms).await?;
            Revision(token)
        }
        None => {
            if let Some(registered) = service.service() {
                registry.prepare_lease(&registered).await?;
            }
            let token = registry.acquire_when_free(&service, &host, lifetime_ms).await?;
            // The request may be repeated, and the lease of the first attempt may have ended since.
            if request.headers.contains_key(IDEMPOTENCY_KEY.name) {
                registry.renew(&service, token, lifetime_ms).await?;
            }
            token
        }
    };
    // The lease is valid, even if this read fails.
    let answer = registry.record_at(token).await.map_or_else(
        || {
            let mut answer = JsonObject::default();
            answer.insert("name", host.as_str());
            answer.insert("token", token.0);
            answer
        },
        |lease| answer(&lease),
    );
    Ok(respond(&answer, token))
}

impl RegistryAccess<'_> {
    /// Like [`RegistryAccess::acquire`], again after each change of the lease while the client waits.
    async fn acquire_when_free(&self, service: &LockName, host: &EntryName, lifetime_ms: u64) -> Result<Revision, ApiError> {
        let waiting = Waiting::start(self.request, async { true }).await?;
        let filter = SubjectFilter::new(service.lease_key().as_str()).map_err(bad_path)?;
        loop {
            let refusal = match self.acquire(service, host, lifetime_ms).await {
                Err(refusal) if refusal.revision.is_some() && !self.request.options.wait.is_zero() => refusal,
                result => return result,
            };
            // The table may have dropped the changes since an old lease, so the wait begins at the present.
            let query = Query::Newest { stream: self.table.clone(), filter: filter.clone(), prefix: String::new(), after: None, limit: 1 };
            let now = self.region.records(&query).await?;
            let is_same = now.records.first().map(|lease| lease.revision.0) == refusal.revision;
            let continues = match is_same {
                true => waiting.until_changed(&self.region, &self.table, &filter, now.through).await,
                false => waiting.wait_for(self.request, async {}).await.is_some(),
            };
            if !continues {
                return Err(refusal);
            }
        }
    }

    /// Writes a lease if there is none. Returns its token.
    async fn acquire(&self, service: &LockName, host: &EntryName, lifetime_ms: u64) -> Result<Revision, ApiError> {
        let body = serde_json::to_vec(&serde_json::json!({ "name": host.as_str() })).expect("a string");
        let record =
            NewRecord { expected: Some(Revision(0)), lifetime_ms: Some(lifetime_ms), ..NewRecord::new(service.lease_key(), body.into()) };
        match self.write(vec![record]).await {
            Ok(written) => written.ok_or_else(not_written),
            Err(error) if error.kind == ApiErrorKind::Changed => {
                let leader = self.leader(&service.lease_key()).await.ok().flatten().unwrap_or_else(|| "another host".to_owned());
                let region = &self.request.options.region;
                let region = if region.is_global() { String::new() } else { format!("&region={region}") };
                let path: &str = &routes::lease(service);
                let detail = format!(
                    "{leader} leads the service {service}; wait for a change with GET {path}?after=TOKEN&wait=1m{region}, or \
                     send the token to renew your own lease"
                );
                Err(ApiError { kind: ApiErrorKind::Conflict, detail, ..error })
            }
            Err(error) => Err(error),
        }
    }

    async fn renew(&self, service: &LockName, token: Revision, lifetime_ms: u64) -> Result<(), ApiError> {
        let command = requests::Renew { stream: self.table.clone(), subject: service.lease_key(), revision: token, lifetime_ms };
        match self.region.propose(command).await {
            Err(error) if matches!(error.kind, ApiErrorKind::Changed | ApiErrorKind::NotFound) => {
                let detail = format!("the lease {token} of the service {service} has ended; stop the work that needs it");
                Err(ApiError { kind: ApiErrorKind::Changed, detail, ..error })
            }
            result => result.map(drop),
        }
    }
}

/// Ends the lease early.
async fn resign(request: &RequestContext) -> Result<Response, ApiError> {
    let service = lock_name(request)?;
    let token = request.expected.filter(|token| *token > Revision(0) && *token != Revision::ANY);
    let token = token.ok_or_else(|| {
        ApiError::new(ApiErrorKind::Changed, "only the holder can end a lease: send its token in the header `If-Match`, such as \"17\"")
    })?;
    let deletion = NewRecord { expected: Some(token), ..NewRecord::deletion(service.lease_key()) };
    let revision = leases(request)?.write(vec![deletion]).await?.unwrap_or(token);
    Ok(response::json(&Written { revision: revision.0, count: 1 }))
}
