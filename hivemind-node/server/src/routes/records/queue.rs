//! The queue of this host, and the lengths of all queues.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{
    DropEventsBody, EventCount, HostQueue, HostQueues, OwnQueue, RecordBatch, RetryEventsBody,
};
use hivemind_client::Consistency;
use hivemind_client::internal::{QueueReport, Requests as _, idempotency_key, requests};
use hivemind_core::regions::{NewRecord, StreamName, Subject};
use hivemind_core::view::View;
use hivemind_core::wire::access::{CredentialId, Right};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::{Disposal, EventQueue, SetAsideSelection};
use tokio::time::timeout;

use super::streams::{STREAM, SUBJECT, new_record, stream_name};
use super::{RegionAccess, api_error, bad_path};
use crate::api_error::ApiError;
use crate::conversions::credential_json;
use crate::operation::handler::WithQuery;
use crate::operation::{Method, Operation, PARTIAL_LIST_PROBLEMS, RequestBody, Route};
use crate::query::parameter::{QUEUE_IDEMPOTENCY_KEY, REGION};
use crate::query::route_query;
use crate::request::context::{RequestContext, bad_body};

/// A host can also leave while the region with the reports does not respond.
const REPORTS_TIMEOUT: Duration = Duration::from_secs(1);

/// An operation on the events that are set aside. Each credential may use it for its own.
const fn disposal(path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    Operation::write_records::<EventCount>(Method::Post, path, id, summary)
        .right(Right::Admin)
        .parameters(&[])
}

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<HostQueues>(
        "/api/v1/queues",
        "listQueues",
        "The length that each host has last reported for its queue",
    )
    .problems(PARTIAL_LIST_PROBLEMS)
    .handled(&WithQuery(|request, query| {
        Box::pin(queues(request, query))
    })),
    Operation::read_records::<OwnQueue>(
        "/api/v1/host/queue",
        "getQueue",
        "This host's queue, and the events that it has set aside. Each credential gets its own",
    )
    .right(Right::Admin)
    .parameters(&[])
    .handled(&WithQuery(|request, query| {
        Box::pin(own_queue(request, query))
    })),
    Operation::write_records::<EventCount>(
        Method::Post,
        "/api/v1/host/queue/{stream}",
        "queueEvents",
        "Queue events for a log on this host",
    )
    .path_parameters(&[STREAM])
    .parameters(&[REGION, QUEUE_IDEMPOTENCY_KEY])
    .batch_json::<RecordBatch>()
    .handled_by(|request| Box::pin(queue_batch(request))),
    Operation::write_records::<EventCount>(
        Method::Post,
        "/api/v1/host/queue/{stream}/{*subject}",
        "queueEvent",
        "Queue one event",
    )
    .path_parameters(&[STREAM, SUBJECT])
    .parameters(&[REGION, QUEUE_IDEMPOTENCY_KEY])
    .body(RequestBody::Content)
    .handled_by(|request| Box::pin(queue_event(request))),
    disposal(
        "/api/v1/host/set-aside/retry",
        "retryEvents",
        "Queue events again that are set aside. Each credential may retry its own",
    )
    .optional_json::<RetryEventsBody>()
    .handled_by(|request| Box::pin(retry(request))),
    disposal(
        "/api/v1/host/set-aside/drop",
        "dropEvents",
        "Delete events that are set aside. Each credential may delete its own",
    )
    .optional_json::<DropEventsBody>()
    .handled_by(|request| Box::pin(drop_events(request))),
];

/// Whether the host of a report may return. A node that knows only some members cannot tell.
pub(crate) fn is_of_known_host(report: &QueueReport, view: &View) -> bool {
    !view.cluster_state.is_full()
        || view.member_by_name(&report.host).is_some()
        || view.cluster_state.absent_hosts().contains_key(&report.host)
}

fn event_count(report: &QueueReport) -> u64 {
    report
        .length
        .waiting
        .saturating_add(report.length.set_aside)
}

/// Refuses to let a member leave with events that only it has.
pub(crate) async fn require_empty_queue(
    request: &RequestContext,
    view: &View,
    member: &MemberInfo,
) -> Result<(), ApiError> {
    let node = &request.app.handle;
    let name = &member.name;
    // A host queues events above all while it cannot report them.
    if member.node != view.node && view.cluster_state.may_run_in_its_site(member.node) {
        let detail = format!(
            "`{name}` is partitioned, and may have queued events that would be lost; nothing was \
             changed. Wait for its link. To give them up, run on a voter: hivemind member delete \
             {name}"
        );
        return Err(ApiError::conflict(detail));
    }
    let client = node.region(RegionName::GLOBAL);
    let count = if member.node == view.node {
        EventQueue::of(node).flush().await
    } else if let Ok(Ok(reports)) = timeout(
        REPORTS_TIMEOUT,
        client.read(requests::Queues {}, Consistency::Stale),
    )
    .await
    {
        reports
            .iter()
            .find(|report| report.host == *name)
            .map_or(0, event_count)
    } else {
        0
    };
    if count == 0 {
        return Ok(());
    }
    let detail = format!(
        "`{name}` still has queued events ({count}), which would be lost; nothing was changed. Leave on that host when \
         `hivemind queue show` has none: wait for their delivery, and retry or drop the refused ones. To give them up, run on a \
         voter: hivemind member delete {name}"
    );
    Err(ApiError::conflict(detail))
}

route_query! {
    struct QueuesQuery {
        host: String = HOST,
    }
}

async fn queues(request: &RequestContext, query: &QueuesQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let node = &request.app.handle;
    let client = node.region(RegionName::GLOBAL);
    let consistency = if request.options.linearizable {
        Consistency::Latest
    } else {
        Consistency::Stale
    };
    let region = RegionAccess::new(request);
    let reports = region
        .read_in_time(client.read(requests::Queues {}, consistency))
        .await?;
    let credentials = if !reports.is_empty() && request.right(&view) == Some(Right::Admin) {
        region
            .read_in_time(client.read(requests::QueueCredentials {}, consistency))
            .await?
    } else {
        BTreeMap::new()
    };
    let to_json = |report: &QueueReport| {
        let mut json = HostQueue::new(
            report.host.to_string(),
            report.length.waiting,
            report.length.set_aside,
            report.time.0,
        );
        let unrevoked = credentials
            .get(&report.host)
            .into_iter()
            .flatten()
            .filter_map(|id| view.cluster_state.credential_table().get(*id));
        json.credentials = unrevoked
            .map(|known| credential_json(known.id, known.credential))
            .collect();
        json
    };
    let listed = reports.iter().filter(|report| match query.host.as_str() {
        "" => event_count(report) > 0 || is_of_known_host(report, &view),
        // The host may have been evicted.
        host => report.host.as_str() == host,
    });
    request.respond(
        &view,
        &HostQueues {
            queues: listed.map(to_json).collect(),
        },
    )
}

route_query! {
    struct QueueQuery {
        after: u64 = AFTER_NUMBER,
    }
}

async fn own_queue(request: &RequestContext, query: &QueueQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let queue = EventQueue::of(&request.app.handle);
    let events = queue
        .set_aside(&selection(request, None, None)?, query.after)
        .await
        .map_err(api_error)?;
    let length = queue.length();
    let next = Some(query.after.saturating_add(events.len() as u64))
        .filter(|next| !events.is_empty() && *next < length.set_aside);
    request.respond(
        &view,
        &OwnQueue {
            waiting: length.waiting,
            set_aside: length.set_aside,
            events,
            next,
        },
    )
}

async fn queue_batch(request: &RequestContext) -> Result<Response, ApiError> {
    let RecordBatch { records } = request.body()?;
    queue(
        request,
        records
            .into_iter()
            .map(new_record)
            .collect::<Result<_, _>>()?,
    )
    .await
}

async fn queue_event(request: &RequestContext) -> Result<Response, ApiError> {
    let subject = Subject::new(request.path_parameter(1)).map_err(bad_path)?;
    queue(
        request,
        vec![NewRecord::new(subject, request.body.clone().into())],
    )
    .await
}

async fn queue(request: &RequestContext, events: Vec<NewRecord>) -> Result<Response, ApiError> {
    let view = request.view()?;
    let stream = stream_name(request)?;
    let client = RegionAccess::new(request).client;
    let count = events.len() as u64;
    let queued = match idempotency_key(&request.headers)
        .map_err(|error| ApiError::bad_request(error.to_string()))?
    {
        Some(key) => client.queue_once(&stream, events, key).await,
        None => client.queue(&stream, events).await,
    };
    queued.map_err(api_error)?;
    request.respond(&view, &EventCount { count })
}

async fn retry(request: &RequestContext) -> Result<Response, ApiError> {
    let RetryEventsBody {
        id, stream, adopt, ..
    } = request.body()?;
    let client = RegionAccess::new(request).client;
    dispose(
        request,
        &selection(request, id, stream)?,
        if adopt {
            Disposal::Adopt(&client)
        } else {
            Disposal::Retry
        },
    )
    .await
}

async fn drop_events(request: &RequestContext) -> Result<Response, ApiError> {
    let DropEventsBody { id, stream, .. } = request.body()?;
    dispose(request, &selection(request, id, stream)?, Disposal::Drop).await
}

async fn dispose(
    request: &RequestContext,
    selection: &SetAsideSelection,
    disposal: Disposal<'_>,
) -> Result<Response, ApiError> {
    let view = request.view()?;
    let count = EventQueue::of(&request.app.handle)
        .dispose(selection, disposal)
        .await
        .map_err(api_error)?;
    if count == 0 && selection.id.is_some() {
        return Err(ApiError::not_found(
            "no such event is set aside on this host; `hivemind queue show` lists them",
        ));
    }
    request.respond(&view, &EventCount { count })
}

/// Without a credential, only the Unix socket reaches these routes.
fn selection(
    request: &RequestContext,
    id: Option<String>,
    stream: Option<String>,
) -> Result<SetAsideSelection, ApiError> {
    let view = request.view()?;
    let is_admin = |id: &CredentialId| {
        view.cluster_state
            .credentials()
            .get(id)
            .is_some_and(|credential| credential.right == Some(Right::Admin))
    };
    let parse_id = |text: String| {
        let id = u128::from_str_radix(&text, 16)
            .ok()
            .filter(|id| format!("{id:032x}") == text);
        id.ok_or_else(|| bad_body("the id of an event has 32 hexadecimal digits"))
    };
    Ok(SetAsideSelection {
        id: id.map(parse_id).transpose()?,
        stream: stream
            .as_deref()
            .map(StreamName::new)
            .transpose()
            .map_err(bad_body)?,
        credential: request
            .credential
            .as_ref()
            .map(|credential| credential.id)
            .filter(|id| !is_admin(id)),
    })
}
