//! Sends runs, and reads their states and output.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hivemind_api::model::{self, ApiErrorKind, RunTargetState};
use hivemind_client::ClientError;
use hivemind_client::internal::{Piece, requests};
use hivemind_core::ids::NodeName;
use hivemind_core::regions::{
    RUNS_STREAM, RunChanges, RunSummary, StreamName, SubjectFilter, Target,
};
use hivemind_core::wire::access::Right;
use hivemind_core::wire::codec;
use hivemind_core::wire::host_selector::{
    BUILT_IN_LABEL, DNS_ZONE_LABEL, HostSelector, VERSION_LABEL,
};
use hivemind_core::wire::run::{
    End, MAX_REQUEST_BYTES, RunFile, RunFileError, RunId, SignedRun, TargetState,
};
use hivemind_core::wire::run_order::{KnownHost, MAX_CHUNK_BYTES, QuestionError};
use hivemind_runtime::runs::input::chosen_folder;
use hivemind_runtime::runs::{RunClient, RunClientError};
use tokio::time::timeout;

use super::members::MEMBER_NAME;
use super::records::{RegionAccess, Waiting, api_error};
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{Method, Operation, Route};
use crate::query::parameter::{Parameter, Rule, WAIT};
use crate::query::route_query;
use crate::request::context::{RequestContext, bad_body};
use crate::request::timeouts;

/// A response waits this long for the list of unreachable targets.
const REACHABILITY_TIMEOUT: Duration = Duration::from_secs(1);

const RUN: Parameter = Parameter::in_path(
    "run",
    "The id of a run: `1.4711`.",
    &[Rule::Pattern(r"^[1-9][0-9]{0,8}\.[0-9]{1,9}$")],
);
const UPLOAD: Parameter = Parameter::in_path(
    "upload",
    "32 random hexadecimal digits that the sender chooses.",
    &[Rule::Pattern("^[0-9a-f]{32}$")],
);

pub(super) const ROUTES: &[Route] = &[
    Operation::read_records::<model::PossibleTargets>(
        "/api/v1/targets",
        "listTargets",
        "All admitted hosts, with their versions, labels and methods",
    )
    .parameters(&[])
    .handled(&WithQuery(|request, query| {
        Box::pin(targets(request, query))
    })),
    Operation::read_records::<model::SelectedTargets>(
        "/api/v1/targets/select",
        "selectTargets",
        "The admitted hosts that match; nothing is changed",
    )
    .method(Method::Post)
    .parameters(&[])
    .batch_json::<model::SelectorBody>()
    .handled_by(|request| Box::pin(select(request))),
    Operation::read_records::<model::Runs>(
        "/api/v1/runs",
        "listRuns",
        "The runs, the newest first",
    )
    .parameters(&[])
    .handled(&WithQuery(|request, query| Box::pin(list(request, query)))),
    Operation::write_records::<model::RunRef>(
        Method::Post,
        "/api/v1/runs",
        "sendRun",
        "Send a signed run; a retry has no effect",
    )
    .parameters(&[])
    .batch_json::<model::RunBody>()
    .handled_by(|request| Box::pin(send(request))),
    Operation::read_records::<model::RunDetail>(
        "/api/v1/runs/{run}",
        "getRun",
        "A run with the states of its targets",
    )
    .path_parameters(&[RUN])
    .parameters(&[WAIT])
    .handled(&WithQuery(|request, query| Box::pin(show(request, query)))),
    Operation::read_records::<model::SignedRequest>(
        "/api/v1/runs/{run}/request",
        "getRunRequest",
        "A run as its sender has signed it",
    )
    .right(Right::Write)
    .path_parameters(&[RUN])
    .parameters(&[])
    .handled_by(|request| Box::pin(signed_request(request))),
    Operation::write_records::<model::RunRef>(
        Method::Post,
        "/api/v1/runs/{run}/cancel",
        "cancelRun",
        "Let no further target start, and stop the commands that run",
    )
    .path_parameters(&[RUN])
    .parameters(&[])
    .optional_json::<model::CancelBody>()
    .handled_by(|request| Box::pin(cancel(request))),
    Operation::read_records::<model::RunOutput>(
        "/api/v1/runs/{run}/output/{name}",
        "getRunOutput",
        "A part of the output of one target",
    )
    .right(Right::Write)
    .path_parameters(&[RUN, MEMBER_NAME])
    .parameters(&[])
    .handled(&WithQuery(|request, query| {
        Box::pin(output(request, query))
    })),
    Operation::read_records::<model::SentFilePart>(
        "/api/v1/runs/{run}/file",
        "getRunFile",
        "A part of the file of a run that has not ended",
    )
    .right(Right::Write)
    .path_parameters(&[RUN])
    .parameters(&[])
    .handled(&WithQuery(|request, query| Box::pin(file(request, query)))),
    Operation::write_records::<model::UploadProgress>(
        Method::Post,
        "/api/v1/uploads/{upload}",
        "uploadPiece",
        "Add a piece to the file for a run",
    )
    .path_parameters(&[UPLOAD])
    .parameters(&[])
    .batch_json::<model::UploadPiece>()
    .handled_by(|request| Box::pin(upload(request))),
    Operation::write_records::<model::UploadProgress>(
        Method::Delete,
        "/api/v1/uploads/{upload}",
        "discardUpload",
        "Delete an upload, unless an open run has it",
    )
    .path_parameters(&[UPLOAD])
    .parameters(&[])
    .handled_by(|request| Box::pin(discard(request))),
];

fn run_client(request: &RequestContext) -> RunClient {
    RunClient::new(
        request.app.handle.clone(),
        RegionAccess::new(request).client,
    )
}

route_query! {
    struct TargetsQuery {
        after: Option<String> = AFTER_NAME,
    }
}

async fn targets(request: &RequestContext, query: &TargetsQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let client = run_client(request);
    let after = query.after.as_deref().map(NodeName::new).transpose();
    let after = after.map_err(|error| {
        ApiError::not_found(format!("`after` is not the name of a host: {error}"))
    })?;
    let hosts = in_time(request, client.hosts(after)).await?;
    let hosts = hosts.into_iter().map(|host| host_json(request, host));
    let body = model::PossibleTargets {
        hosts: hosts.collect(),
    };
    request.respond(&view, &body)
}

async fn select(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let client = run_client(request);
    let model::SelectorBody {
        names,
        roles,
        services,
        labels,
    } = request.body()?;
    let selection = in_time(
        request,
        client.select(HostSelector {
            names,
            roles,
            services,
            labels,
        }),
    )
    .await?;
    let cluster = view.cluster_state.cluster().to_string();
    let targets = names_of(&selection.names);
    request.respond(
        &view,
        &model::SelectedTargets {
            cluster,
            targets,
            admitted: selection.admitted,
        },
    )
}

route_query! {
    struct RunsQuery {
        filter: SubjectFilter = FILTER,
        after: u64 = AFTER_NUMBER,
        limit: usize = LIMIT,
    }
}

async fn list(request: &RequestContext, query: &RunsQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let client = run_client(request);
    let after = (query.after > 0).then_some(RunId(query.after));
    let runs = in_time(
        request,
        client.list(query.filter.clone(), after, query.limit as u32),
    )
    .await?;
    let mut page = model::Runs::default();
    let mut untouched = BTreeMap::new();
    let unsuccessful = runs.iter().filter(|run| run.failed > 0);
    let ids: Vec<RunId> = unsuccessful.map(|run| run.id).collect();
    if !ids.is_empty() {
        let query = requests::UntouchedTargets { ids };
        for count in RegionAccess::new(request).read(query).await? {
            // Further targets may have ended between the two reads.
            untouched.insert((count.id, count.failed), count.untouched);
        }
    }
    for run in &runs {
        let mut described = run_json(run);
        described.untouched = match run.failed {
            0 => Some(0),
            failed => untouched.get(&(run.id, failed)).copied(),
        };
        page.runs.push(described);
    }
    page.next = runs.last().map(|oldest| oldest.id.0);
    request.respond(&view, &page)
}

async fn send(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let client = run_client(request);
    let model::RunBody { signed, targets } = request.body()?;
    let run = STANDARD
        .decode(signed)
        .ok()
        .and_then(|bytes| codec::decode::<SignedRun, { 16 * MAX_REQUEST_BYTES }>(&bytes).ok());
    let run = run.ok_or_else(|| {
        bad_body("`signed` is not a signed run of this version; use `hivemind run`")
    })?;
    let targets = targets
        .iter()
        .map(|name| NodeName::new(name))
        .collect::<Result<_, _>>()
        .map_err(bad_body)?;
    let id = change(request, client.send(run, targets)).await?;
    request.respond(&view, &model::RunRef { id: id.to_string() })
}

async fn cancel(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let client = run_client(request);
    let id = run_id(request)?;
    change(
        request,
        client.cancel(id, request.body::<model::CancelBody>()?.force),
    )
    .await?;
    request.respond(&view, &model::RunRef { id: id.to_string() })
}

route_query! {
    struct OutputQuery {
        known_bytes: u64 = AFTER_NUMBER,
    }
}

async fn output(request: &RequestContext, query: &OutputQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let client = run_client(request);
    let host = NodeName::new(request.path_parameter(1));
    let host =
        host.map_err(|error| ApiError::not_found(format!("not a valid name of a host: {error}")))?;
    let chunk = in_time(
        request,
        client.output(run_id(request)?, host, query.known_bytes),
    )
    .await?;
    request.respond(
        &view,
        &model::RunOutput {
            base64: STANDARD.encode(&chunk.bytes),
            total: chunk.total,
        },
    )
}

async fn file(request: &RequestContext, query: &OutputQuery) -> Result<Response, ApiError> {
    let access = RegionAccess::new(request);
    // A target may read the file without a grant, but its clients may not.
    access
        .require_write(StreamName::new(RUNS_STREAM).expect("a valid name"))
        .await?;
    let read = requests::ReadRunFile {
        id: run_id(request)?,
        offset: query.known_bytes,
        max: MAX_CHUNK_BYTES as u64,
    };
    let part = model::SentFilePart {
        base64: STANDARD.encode(access.read(read).await?),
    };
    request.respond(&*request.view()?, &part)
}

async fn upload(request: &RequestContext) -> Result<Response, ApiError> {
    let model::UploadPiece {
        size,
        offset,
        base64,
        ..
    } = request.body()?;
    if size > RunFile::MAX_BYTES {
        return Err(ApiError::new(
            ApiErrorKind::TooLarge,
            format!("cannot take the file: {}", RunFileError::TooLarge(size)),
        ));
    }
    let piece = Piece {
        size,
        offset,
        bytes: STANDARD.decode(base64).map_err(bad_body)?.into(),
    };
    if !piece.is_valid(RunFile::MAX_BYTES) {
        return Err(bad_body(
            "a piece has 1 to 512 KiB, and ends within `size`; only the last one can be smaller",
        ));
    }
    let progress = model::UploadProgress {
        received: RegionAccess::new(request)
            .propose(requests::UploadRunFile {
                upload: upload_id(request)?,
                piece,
            })
            .await?,
    };
    request.respond(&*request.view()?, &progress)
}

async fn discard(request: &RequestContext) -> Result<Response, ApiError> {
    RegionAccess::new(request)
        .propose(requests::DiscardRunFile {
            upload: upload_id(request)?,
        })
        .await?;
    request.respond(&*request.view()?, &model::UploadProgress::default())
}

fn upload_id(request: &RequestContext) -> Result<u128, ApiError> {
    let text = request.path_parameter(0);
    let id = u128::from_str_radix(text, 16)
        .ok()
        .filter(|id| format!("{id:032x}") == text);
    id.ok_or_else(|| ApiError::not_found("the id of an upload has 32 characters of 0-9 and a-f"))
}

/// It has the variables and the input of the command.
async fn signed_request(request: &RequestContext) -> Result<Response, ApiError> {
    RegionAccess::new(request)
        .require_write(StreamName::new(RUNS_STREAM).expect("a valid name"))
        .await?;
    let view = request.view()?;
    let client = run_client(request);
    let mut answer = model::SignedRequest::default();
    let changes = in_time(request, client.changes(run_id(request)?, u64::MAX, false)).await?;
    answer.signed = STANDARD.encode(codec::encode(&changes.summary.signed));
    request.respond(&view, &answer)
}

route_query! {
    struct RunDetailQuery {
        known_version: u64 = AFTER_NUMBER,
    }
}

async fn show(request: &RequestContext, query: &RunDetailQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let client = run_client(request);
    let after = query.known_version;
    let id = run_id(request)?;
    // Some target has the highest version of the run. The next read reports an error.
    let is_known = async {
        after == 0
            || !client
                .changes(id, after - 1, false)
                .await
                .is_ok_and(|since| since.targets.is_empty())
    };
    let waiting = Waiting::start(request, is_known).await?;
    let after = if waiting.has_unknown_position {
        0
    } else {
        after
    };
    let is_new = |changes: &RunChanges| !changes.targets.is_empty() || changes.summary.has_ended();
    let mut changes = in_time(request, client.changes(id, after, false)).await?;
    while !is_new(&changes)
        && let Some(later) = waiting
            .wait_for(request, client.changes(id, after, true))
            .await
    {
        changes = later.map_err(run_error)?;
    }
    let unreachable = timeout(REACHABILITY_TIMEOUT, client.unreachable(id))
        .await
        .ok()
        .and_then(Result::ok);
    let RunChanges {
        summary,
        targets,
        through,
        has_more,
    } = changes;
    let mut detail = model::RunDetail::from(run_json(&summary));
    detail.targets = targets
        .into_iter()
        .map(|(host, target, blocker)| target_json(&summary, &host, &target, blocker))
        .collect();
    if after == 0 && !has_more {
        let untouched = detail.targets.iter().filter(|one| one.is_untouched());
        detail.run.untouched = Some(untouched.count() as u32);
    }
    detail.unreachable = unreachable.as_deref().map(names_of);
    if summary.spec().file.is_some() && !summary.has_ended() {
        let received = RegionAccess::new(request)
            .read(requests::ReceivedBytes { id })
            .await?;
        detail.received = received
            .into_iter()
            .map(|(host, bytes)| (host.to_string(), bytes))
            .collect();
    }
    if detail.run.replace && after == 0 {
        for turn in RegionAccess::new(request)
            .read(requests::ReplacedTurns { id })
            .await?
        {
            let replaced = model::ReplacedTurn {
                run: turn.run.to_string(),
                host: turn.host.to_string(),
                active: turn.is_active,
            };
            detail.replaced.push(replaced);
        }
    }
    detail.next = through;
    detail.more = has_more;
    request.respond(&view, &detail)
}

fn run_id(request: &RequestContext) -> Result<RunId, ApiError> {
    request
        .path_parameter(0)
        .parse()
        .map_err(|error| ApiError::not_found(format!("{error}")))
}

async fn in_time<T>(
    request: &RequestContext,
    call: impl Future<Output = Result<T, RunClientError>>,
) -> Result<T, ApiError> {
    timeouts::wait_for(&request.app, call)
        .await
        .unwrap_or(Err(QuestionError::NoAnswer.into()))
        .map_err(run_error)
}

async fn change<T>(
    request: &RequestContext,
    call: impl Future<Output = Result<T, RunClientError>>,
) -> Result<T, ApiError> {
    timeouts::wait_for(&request.app, call)
        .await
        .unwrap_or(Err(ClientError::OutcomeUnknown.into()))
        .map_err(run_error)
}

fn run_error(error: RunClientError) -> ApiError {
    let kind = match error {
        RunClientError::Region(ClientError::OutcomeUnknown) => {
            let detail = "the voters did not answer in time, so the request may have an effect or not; check with `hivemind runs`";
            return ApiError::outcome_unknown(detail);
        }
        RunClientError::Region(error) => return api_error(error),
        RunClientError::Question(QuestionError::Denied(_)) => ApiErrorKind::Forbidden,
        RunClientError::Question(
            QuestionError::Selector(_) | QuestionError::NoSuchTarget | QuestionError::NoOutput,
        ) => ApiErrorKind::NotFound,
        RunClientError::Spec(_) | RunClientError::Signature => ApiErrorKind::BadBody,
        RunClientError::Clock { .. } => ApiErrorKind::Conflict,
        _ => ApiErrorKind::Unavailable,
    };
    ApiError::new(kind, error.to_string())
}

fn names_of(hosts: &[NodeName]) -> Vec<String> {
    hosts.iter().map(ToString::to_string).collect()
}

fn host_json(
    request: &RequestContext,
    KnownHost {
        name,
        is_reachable,
        description,
    }: KnownHost,
) -> model::PossibleTarget {
    let label = |name| description.label_value(name).map(str::to_owned);
    let version = label(VERSION_LABEL);
    let dns_zone = label(DNS_ZONE_LABEL);
    let last_contact_ms = if is_reachable {
        None
    } else {
        request.app.history.lost_at(name.as_str())
    };
    let methods = description
        .methods
        .into_iter()
        .map(|(name, method)| model::HostMethod {
            name,
            summary: method.summary,
            keys: method.keys.iter().map(ToString::to_string).collect(),
        });
    model::PossibleTarget {
        name: name.to_string(),
        reachable: is_reachable,
        roles: description.roles.into_iter().collect(),
        services: description.services.into_iter().collect(),
        labels: description
            .labels
            .into_iter()
            .filter(|label| !label.starts_with(BUILT_IN_LABEL))
            .collect(),
        methods: methods.collect(),
        version,
        dns_zone,
        last_contact_ms,
    }
}

fn file_json(file: &RunFile) -> model::SentFile {
    model::SentFile {
        name: file.name().to_owned(),
        bytes: file.bytes(),
        sha256: file.hash().to_string(),
    }
}

fn run_json(run: &RunSummary) -> model::Run {
    let spec = run.spec();
    let rollout = spec.rollout.as_ref().filter(|rollout| !rollout.reboots);
    model::Run {
        id: run.id.to_string(),
        author: run.author.to_string(),
        key: run.signed.signer.to_string(),
        time_ms: run.time.0,
        expires_ms: run.expires.0,
        method: spec.method.to_string(),
        domain: spec.domain.to_string(),
        arguments: spec.arguments.clone(),
        user: spec.user.clone(),
        folder: chosen_folder(spec).map(str::to_owned),
        variables: spec
            .environment
            .iter()
            .map(|(name, _)| name.clone())
            .collect(),
        targets: run.targets,
        at_once: spec.at_once,
        active: run.active,
        succeeded: run.succeeded,
        failed: run.failed,
        cancelled: run
            .cancellation
            .as_ref()
            .map(|cancellation| cancellation.reason.clone()),
        rollout: rollout.map(|rollout| rollout.service.clone()),
        release: rollout.and_then(|rollout| rollout.release.clone()),
        replace: rollout.is_some_and(|rollout| rollout.replaces),
        reboot: spec.rollout.as_ref().is_some_and(|rollout| rollout.reboots),
        file: spec.file.as_ref().map(file_json),
        keeps_output: spec.keeps_output,
        untouched: None,
    }
}

fn target_json(
    run: &RunSummary,
    host: &NodeName,
    target: &Target,
    blocker: Option<RunId>,
) -> model::RunTarget {
    let result = target.state.result();
    let state = match &target.state {
        TargetState::Waiting => RunTargetState::Waiting,
        TargetState::Taken { .. } => RunTargetState::Taken,
        TargetState::Running => RunTargetState::Running,
        TargetState::Ended(result) => match result.end {
            End::Done(_) => RunTargetState::Done,
            End::Refused => RunTargetState::Refused,
            End::Cancelled => RunTargetState::Cancelled,
            End::Expired => RunTargetState::Expired,
            End::Interrupted => RunTargetState::Interrupted,
        },
    };
    model::RunTarget {
        host: host.to_string(),
        subject: run.spec().subject(host),
        state,
        since_ms: target.since.0,
        waits_for: blocker.map(|id| id.to_string()),
        exit_status: result.and_then(|result| result.end.exit_status()),
        reason: result
            .map(|result| result.reason.clone())
            .filter(|reason| !reason.is_empty()),
        output: result
            .and_then(|result| result.output.as_ref())
            .map(|output| model::RunOutputSummary {
                bytes: output.bytes,
                sha256: output.hash.to_string(),
                excerpt: String::from_utf8_lossy(&output.excerpt).into_owned(),
            }),
    }
}
