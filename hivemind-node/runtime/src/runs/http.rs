//! The requests about runs over HTTP, with the types that a node returns.

use std::collections::BTreeMap;
use std::time::Duration;

use data_encoding::{BASE64, HEXLOWER};
use hivemind_api::model::{self, RunTargetState};
use hivemind_client::internal::routes;
use hivemind_client::{ClientError, HttpClient};
use hivemind_core::ids::{ClusterId, Digest256, NodeName};
use hivemind_core::regions::RunCommand;
use hivemind_core::wire::codec;
use hivemind_core::wire::host_selector::HostSelector;
use hivemind_core::wire::run::{End, OutputSummary, RunId, TargetResult};
use hivemind_core::wire::run_order::{OutputChunk, RunQuestion, RunResponse};
use hivemind_records::Piece;

/// How long a node may wait for a change of a run.
const WAIT: Duration = Duration::from_secs(30);
const RETRY_DELAY: Duration = Duration::from_millis(250);

pub(super) async fn ask(
    http: &HttpClient,
    question: RunQuestion,
) -> Result<RunResponse, ClientError> {
    match question {
        RunQuestion::Targets(selector) => {
            let selected = select(http, selector).await?;
            Ok(RunResponse::Targets {
                names: names(&selected.targets)?,
                admitted: selected.admitted,
            })
        }
        RunQuestion::Unreachable(id) => {
            let detail: model::RunDetail = http.call(&routes::run(id).get()).await?;
            names(&detail.unreachable.ok_or(ClientError::Unavailable)?)
                .map(RunResponse::Unreachable)
        }
        RunQuestion::Output { id, host, offset } => {
            let output: model::RunOutput = http
                .call(&routes::run_output(id, host).with("after", offset).get())
                .await?;
            let bytes = BASE64
                .decode(output.base64.as_bytes())
                .map_err(|_| ClientError::Unsupported)?;
            Ok(RunResponse::Output(OutputChunk {
                bytes: bytes.into(),
                total: output.total,
            }))
        }
        _ => Err(ClientError::NeedsNode),
    }
}

async fn select(
    http: &HttpClient,
    selector: HostSelector,
) -> Result<model::SelectedTargets, ClientError> {
    let HostSelector {
        names,
        roles,
        services,
        labels,
    } = selector;
    match http
        .call(&routes::select_targets().post().json(&model::SelectorBody {
            names,
            roles,
            services,
            labels,
        }))
        .await
    {
        // The request changes nothing.
        Err(ClientError::OutcomeUnknown) => Err(ClientError::Unavailable),
        selected => selected,
    }
}

/// The id of the cluster, which is part of what a sender signs.
pub(super) async fn cluster_of(
    http: &HttpClient,
    targets: &[NodeName],
) -> Result<ClusterId, ClientError> {
    let selected = select(
        http,
        HostSelector::named(targets.first().map(NodeName::as_str)),
    )
    .await?;
    u64::from_str_radix(&selected.cluster, 16)
        .map(ClusterId)
        .map_err(|_| ClientError::Unsupported)
}

pub(super) async fn change(http: &HttpClient, command: &RunCommand) -> Result<RunId, ClientError> {
    let request = match command {
        RunCommand::Send { run, targets, .. } => {
            let targets = targets.iter().map(ToString::to_string).collect();
            routes::runs().post().json(&model::RunBody {
                signed: BASE64.encode(&codec::encode(run)),
                targets,
            })
        }
        RunCommand::Cancel { id, is_forced, .. } => routes::cancel_run(id)
            .post()
            .json(&model::CancelBody { force: *is_forced }),
        _ => return Err(ClientError::NeedsNode),
    };
    http.call::<model::RunRef>(&request)
        .await?
        .id
        .parse()
        .map_err(|_| ClientError::OutcomeUnknown)
}

pub(super) async fn put_chunk(
    http: &HttpClient,
    upload: u128,
    chunk: Piece,
) -> Result<u64, ClientError> {
    let body = model::UploadPiece {
        size: chunk.size,
        offset: chunk.offset,
        base64: BASE64.encode(&chunk.bytes),
    };
    Ok(http
        .call::<model::UploadProgress>(&routes::upload(upload).post().json(&body))
        .await?
        .received)
}

pub(super) async fn wait(
    http: &HttpClient,
    id: RunId,
) -> Result<BTreeMap<NodeName, TargetResult>, ClientError> {
    let mut results = BTreeMap::new();
    let mut version = 0;
    loop {
        let detail: model::RunDetail = match http
            .call(&routes::run(id).with("after", version).waiting(WAIT).get())
            .await
        {
            Err(error) if error.is_temporary() => {
                tokio::time::sleep(RETRY_DELAY).await;
                continue;
            }
            detail => detail?,
        };
        version = detail.next;
        for target in detail.targets {
            let host = NodeName::new(&target.host).map_err(|_| ClientError::Unsupported)?;
            results.extend(result_of(target)?.map(|result| (host, result)));
        }
        if results.len() == detail.run.targets as usize {
            return Ok(results);
        }
    }
}

/// `None` until the target has ended.
fn result_of(target: model::RunTarget) -> Result<Option<TargetResult>, ClientError> {
    let end = match target.state {
        RunTargetState::Waiting | RunTargetState::Taken | RunTargetState::Running => {
            return Ok(None);
        }
        RunTargetState::Done => End::Done(target.exit_status.ok_or(ClientError::Unsupported)?),
        RunTargetState::Refused => End::Refused,
        RunTargetState::Cancelled => End::Cancelled,
        RunTargetState::Expired => End::Expired,
        RunTargetState::Interrupted => End::Interrupted,
    };
    let output = target.output.map(summary_of).transpose()?;
    Ok(Some(TargetResult {
        end,
        reason: target.reason.unwrap_or_default(),
        output,
    }))
}

fn summary_of(output: model::RunOutputSummary) -> Result<OutputSummary, ClientError> {
    let hash = HEXLOWER
        .decode(output.sha256.as_bytes())
        .ok()
        .and_then(|bytes| bytes.try_into().ok());
    Ok(OutputSummary {
        bytes: output.bytes,
        hash: Digest256(hash.ok_or(ClientError::Unsupported)?),
        excerpt: output.excerpt.into(),
    })
}

fn names(texts: &[String]) -> Result<Vec<NodeName>, ClientError> {
    texts
        .iter()
        .map(|text| NodeName::new(text).map_err(|_| ClientError::Unsupported))
        .collect()
}
