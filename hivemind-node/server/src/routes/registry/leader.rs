//! The leader of a service: a host that holds a lease. It has to renew the lease before its TTL
//! expires.

use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, Lease, LeaseBody};
use hivemind_api::registry::{EntryName, JsonObject};
use hivemind_api::{LockName, LockTurn};
use hivemind_client::ClientError;
use hivemind_client::internal::{Ticket, Waiter, Wanted, has_wait_queues, requests};
use hivemind_core::regions::{NewRecord, Record, Revision};
use hivemind_core::wire::access::Right;

use super::contender::Contender;
use super::{RegistryAccess, delete_entry, deleted, holder, read_entry, respond, updated_at};
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Method, Operation, Route};
use crate::query::parameter::{
    AFTER_REVISION, IDEMPOTENCY_KEY, IF_MATCH, KNOWN_REVISION, Parameter, RECORD_CONSISTENCY,
    REGION, Rule, WAIT,
};
use crate::query::route_query;
use crate::request::context::{RequestContext, bad_body};
use crate::request::response;
use crate::routes::records::{Waiting, api_error, bad_path};

/// The shortest TTL of a lease. Shorter ones count as this one, which is safe for the holder.
const MIN_LIFETIME: Duration = Duration::from_secs(1);
/// The longest one. A holder that crashes blocks all others for this time.
const MAX_LIFETIME: Duration = Duration::from_hours(365 * 24);

/// Up to 128 characters without control characters and unusual spaces.
const LOCK_PATTERN: &str =
    r"^[^\x00-\x1f\x7f-\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]{1,128}$";
const LOCK: Parameter = Parameter::in_path(
    "registered",
    "The name of a registered service, or of a lock. Write a slash as `%2F`.",
    &[Rule::Pattern(LOCK_PATTERN)],
);

pub(crate) const ROUTES: &[Route] = &[
    read_entry::<Lease>(
        "/srv/{registered}/leader",
        "getLeader",
        "The host that leads a service, and its lease",
    )
    .path_parameters(&[LOCK])
    .parameters(&[
        REGION,
        AFTER_REVISION,
        WAIT,
        RECORD_CONSISTENCY,
        KNOWN_REVISION,
    ])
    .handled_by(|request| Box::pin(leader(request))),
    Operation::write_records::<Lease>(
        Method::Post,
        "/srv/{registered}/leader",
        "leadService",
        "Acquire or renew the lease of the leader",
    )
    .path_parameters(&[LOCK])
    .parameters(&[REGION, WAIT])
    .entry_json::<LeaseBody>()
    .answers_from_results()
    .handled(&WithQuery(|request, query| Box::pin(lead(request, query)))),
    delete_entry(
        "/srv/{registered}/leader",
        "resignLeader",
        "End the lease whose token is in the header `If-Match`",
    )
    .path_parameters(&[LOCK])
    .parameters(&[REGION, IF_MATCH])
    .handled_by(|request| Box::pin(resign(request))),
    // A waiter delays the others, so it needs the permission of a holder.
    Operation::read_records::<LockTurn>(
        "/srv/{registered}/leader/turn",
        "awaitTurn",
        "Stand in the line for the lease, without acquiring it",
    )
    .right(Right::Write)
    .path_parameters(&[LOCK])
    .parameters(&[REGION, WAIT])
    .handled(&WithQuery(|request, query| Box::pin(turn(request, query)))),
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

/// The leases in the region of the request. A misspelt region must not look like one without a
/// lease.
fn leases(request: &RequestContext) -> Result<RegistryAccess<'_>, ApiError> {
    let region = &request.options.region;
    if !region.is_global() && request.view()?.cluster_state.region(region).is_none() {
        return Err(api_error(ClientError::NoSuchRegion {
            region: region.as_str().into(),
        }));
    }
    Ok(RegistryAccess::new(request))
}

async fn leader(request: &RequestContext) -> Result<Response, ApiError> {
    let service = lock_name(request)?;
    let lease = leases(request)?.record(&service.lease_key()).await?;
    let lease =
        lease.ok_or_else(|| ApiError::not_found(format!("no host leads the service {service}")))?;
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
    let LeaseBody { name: host, token } = request.body()?;
    let host = EntryName::new(&host).map_err(bad_body)?;
    let lifetime = query.lifetime.max(MIN_LIFETIME);
    if lifetime > MAX_LIFETIME {
        return Err(ApiError::new(
            ApiErrorKind::BadQuery,
            "the `ttl` of a lease is at most 365 d; choose a shorter one, and renew it",
        ));
    }
    let lifetime_ms = u64::try_from(lifetime.as_millis()).unwrap_or(u64::MAX);
    let token = match token {
        Some(token) => {
            let other = registry
                .record_at(Revision(token))
                .await
                .and_then(|lease| super::holder(&lease));
            if let Some(other) = other.filter(|other| other != host.as_str()) {
                return Err(ApiError::new(
                    ApiErrorKind::Changed,
                    format!("the lease {token} belongs to {other}, not to {host}"),
                ));
            }
            registry
                .renew(&service, Revision(token), lifetime_ms)
                .await?;
            Revision(token)
        }
        None => {
            if let Some(registered) = service.service() {
                registry.prepare_lease(&registered).await?;
            }
            let contender = Contender {
                registry: &registry,
                service: &service,
                host: &host,
                lifetime_ms,
            };
            let token = contender.acquire().await?;
            // The request may be retried, and the lease of the first attempt may have ended since.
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
    async fn renew(
        &self,
        service: &LockName,
        token: Revision,
        lifetime_ms: u64,
    ) -> Result<(), ApiError> {
        let command = requests::Renew {
            stream: self.table.clone(),
            subject: service.lease_key(),
            revision: token,
            lifetime_ms,
        };
        match self.region.propose(command).await {
            Err(error) if matches!(error.kind, ApiErrorKind::Changed | ApiErrorKind::NotFound) => {
                let detail = format!(
                    "the lease {token} of the service {service} has ended; stop the work that needs it"
                );
                Err(ApiError {
                    kind: ApiErrorKind::Changed,
                    detail,
                    ..error
                })
            }
            result => result.map(drop),
        }
    }
}

route_query! {
    struct TurnQuery {
        waiter: Option<String> = WAITER,
        ticket: Option<u64> = TICKET,
    }
}

/// Waits until the client should acquire the lease. It takes nothing, so the client can abandon it.
async fn turn(request: &RequestContext, query: &TurnQuery) -> Result<Response, ApiError> {
    let registry = leases(request)?;
    let region = &registry.region;
    let service = lock_name(request)?;
    let wanted = Wanted::Key {
        table: registry.table.clone(),
        key: service.lease_key(),
    };
    // A node that is not a member yet cannot know whether there are lines.
    request.view()?;
    if !has_wait_queues(&region.client) {
        let detail = "lines do not work from a ship to a region ashore; acquire the lease with the parameter `wait`";
        return Err(ApiError::conflict(detail));
    }
    let mut waiter = match &query.waiter {
        Some(name) => Waiter::resume(
            &region.client,
            wanted,
            region.waiter_id(name),
            query.ticket.map(Ticket),
        ),
        None => Waiter::new(&region.client, wanted),
    };
    let waiting = Waiting::start(request, async { true }).await?;
    let has_come = region.join_wait_queue(&mut waiter).await?
        || waiting.until_turn(request, &mut waiter).await?;
    if !has_come && !request.options.wait.is_zero() {
        // A voter that is partitioned has no news either. There, this read fails, and the client
        // goes to another node.
        registry.current_lease(&service).await?;
    }
    let Ticket(ticket) = waiter.ticket().expect("each answer has a ticket");
    // Without a name, no later request can continue the wait.
    if query.waiter.is_some() {
        waiter.detach();
    }
    Ok(response::json(&LockTurn { has_come, ticket }))
}

/// Ends the lease early.
async fn resign(request: &RequestContext) -> Result<Response, ApiError> {
    let service = lock_name(request)?;
    let token = request
        .expected
        .filter(|token| *token > Revision(0) && *token != Revision::ANY);
    let token = token.ok_or_else(|| {
        ApiError::new(
            ApiErrorKind::Changed,
            "only the holder can end a lease: send its token in the header `If-Match`, such as \"17\"",
        )
    })?;
    let deletion = NewRecord {
        expected: Some(token),
        ..NewRecord::deletion(service.lease_key())
    };
    let revision = leases(request)?
        .write(vec![deletion])
        .await?
        .unwrap_or(token);
    Ok(deleted(revision))
}
