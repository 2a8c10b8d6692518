//! The records of the stream `runs`: who has sent which command to which hosts, and with which
//! result. Their content is JSON.

use hivemind_types::ids::NodeName;
use serde::Serialize;

use crate::model::{NewRecord, Run, Subject};

/// The maximum number of targets that the record of a run names. Each target also gets a record of
/// its own when it ends.
const MAX_NAMED_TARGETS: usize = 1_000;

#[derive(Serialize)]
struct Sent<'a> {
    run: String,
    key: String,
    arguments: &'a [String],
    user: Option<&'a str>,
    folder: Option<&'a str>,
    /// Only the names, since the values may be secret.
    variables: Vec<&'a str>,
    /// The service of a rollout.
    #[serde(skip_serializing_if = "Option::is_none")]
    rollout: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    release: Option<&'a str>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    replace: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    reboot: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<SentFile<'a>>,
    target_count: u32,
    targets: Vec<&'a str>,
}

#[derive(Serialize)]
struct SentFile<'a> {
    name: &'a str,
    bytes: u64,
    sha256: String,
}

#[derive(Serialize)]
struct Ended<'a> {
    run: String,
    state: &'static str,
    exit_status: Option<i32>,
    reason: &'a str,
    output_bytes: Option<u64>,
    output_sha256: Option<String>,
}

fn record(subject: &str, content: &impl Serialize) -> NewRecord {
    let body = serde_json::to_vec(content).expect("texts and numbers are valid JSON");
    NewRecord::new(
        Subject::new(subject).expect("names of hosts and methods are valid tokens"),
        body.into(),
    )
}

/// The record of a new run. Its subject is `run.METHOD.DOMAIN`.
pub(crate) fn sent(run: &Run) -> NewRecord {
    let summary = run.summary();
    let spec = run.summary().spec();
    let content = Sent {
        run: summary.id.to_string(),
        key: summary.signed.signer.to_string(),
        arguments: &spec.arguments,
        user: spec.user.as_deref(),
        folder: spec.folder.as_deref(),
        variables: spec
            .environment
            .iter()
            .map(|(name, _)| name.as_str())
            .collect(),
        rollout: run.service(),
        release: spec.rollout.as_ref().and_then(|own| own.release.as_deref()),
        replace: run.replaces(),
        reboot: run.reboots(),
        file: spec.file.as_ref().map(|file| SentFile {
            name: file.name(),
            bytes: file.bytes(),
            sha256: file.hash().to_string(),
        }),
        target_count: summary.targets,
        targets: run
            .targets()
            .keys()
            .take(MAX_NAMED_TARGETS)
            .map(NodeName::as_str)
            .collect(),
    };
    record(&format!("run.{}.{}", spec.method, spec.domain), &content)
}

/// The record of a target that has ended. Its subject is that of the command.
pub(crate) fn ended(run: &Run, host: &NodeName) -> Option<NewRecord> {
    let result = run.targets().get(host)?.state.result()?;
    let content = Ended {
        run: run.summary().id.to_string(),
        state: result.end.name(),
        exit_status: result.end.exit_status(),
        reason: &result.reason,
        output_bytes: result.output.as_ref().map(|output| output.bytes),
        output_sha256: result.output.as_ref().map(|output| output.hash.to_string()),
    };
    Some(record(&run.summary().spec().subject(host), &content))
}
