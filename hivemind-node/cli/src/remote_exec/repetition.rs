//! Signs the command of an earlier run again, for a retry or a rollback.

use std::io::{self, IsTerminal as _};
use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use hivemind_api::command_text::command_text;
use hivemind_api::model::SignedRequest;
use hivemind_core::ids::{NodeName, PublicKey};
use hivemind_core::wire::codec;
use hivemind_core::wire::run::{MAX_REQUEST_BYTES, RunRequest, RunSpec, SignedRun};
use hivemind_core::wire::target_tree::TargetTree;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_runtime::runs::SigningKey;
use hivemind_runtime::runs::input::chosen_folder;

use super::run::{FollowArgs, send};
use super::run_file;
use super::run_state::{RunState, name_list};
use super::signing_key::SigningKeyArgs;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::system_clock::wall_time;
use crate::terminal::input::confirm;
use crate::terminal::printer::Printer;

// The options of a command that repeats a run.
#[derive(Clone, Debug, Args)]
pub(crate) struct RepeatArgs {
    /// Do not ask for confirmation
    #[arg(long)]
    pub yes: bool,
    /// The file of the run again, with the same content
    #[arg(long, value_name = "PATH")]
    pub file: Option<PathBuf>,
    /// How long to follow the new run.
    #[command(flatten)]
    pub follow: FollowArgs,
    /// The signing key.
    #[command(flatten)]
    pub key: SigningKeyArgs,
}

pub(super) struct Repetition<'a> {
    /// The id of the earlier run.
    pub(super) id: &'a str,
    pub(super) request: RunRequest,
    pub(super) hosts: Vec<NodeName>,
    /// The key that has signed it, unless the user trusts that key.
    pub(super) foreign_signer: Option<PublicKey>,
}

impl Repetition<'_> {
    /// Shows the command, asks for confirmation, and sends it.
    pub(super) async fn send(
        self,
        client: ApiClient,
        key: &SigningKey,
        args: &RepeatArgs,
        printer: &Printer,
    ) -> Result<(), CliError> {
        let id = self.id;
        let mut spec = self.request.spec;
        let upload = match (&spec.file, run_file::open(args.file.as_deref()).await?) {
            (Some(file), None) => {
                return Err(CliError::Usage(format!(
                    "nothing was run, because the cluster does not keep the file {} of run {id}; pass it again with --file",
                    file.name()
                )));
            }
            (None, Some(_)) => {
                return Err(CliError::Usage(format!(
                    "run {id} has no file; leave out --file"
                )));
            }
            (_, upload) => upload,
        };
        print_command(&spec, &self.hosts, printer);
        if let Some(signer) = self.foreign_signer {
            printer.note(&format!(
                "another key has signed this command, with its variables, input and options: {signer}"
            ));
        }
        let is_trusted_script = self.foreign_signer.is_none() && !io::stdin().is_terminal();
        confirm(args.yes || is_trusted_script, printer)?;
        if let Some((upload, former)) = upload.zip(spec.file.as_mut()) {
            let sent = run_file::send(&client, upload, printer).await?;
            if sent.hash() != former.hash() {
                run_file::discard(&client, sent.upload()).await;
                return Err(CliError::Refused(format!(
                    "the file was changed since run {id}, so nothing was run; start a new run for it"
                )));
            }
            *former = sent;
        }
        let run = key.sign(spec, &self.hosts, self.request.cluster, wall_time());
        send(client, &run, &self.hosts, &args.follow, printer).await
    }
}

/// Shows the operator what the key is about to sign.
fn print_command(spec: &RunSpec, hosts: &[NodeName], printer: &Printer) {
    let command = command_text(spec.method.as_str(), &spec.arguments);
    printer.note(&format!(
        "this runs again on {}: {command}",
        name_list(hosts.iter().map(NodeName::as_str))
    ));
    let variables = spec
        .environment
        .iter()
        .map(|(name, _)| name.as_str())
        .collect();
    let options: [(_, Vec<&str>); 3] = [
        ("--user", Vec::from_iter(spec.user.as_deref())),
        ("--folder", Vec::from_iter(chosen_folder(spec))),
        ("--env", variables),
    ];
    for (option, values) in options.into_iter().filter(|(_, values)| !values.is_empty()) {
        printer.note(&format!("  with {option} {}", values.join(", ")));
    }
    if let Some(rollout) = &spec.rollout {
        let outage = if rollout.allows_outage {
            " --allow-outage"
        } else {
            ""
        };
        let steps = if rollout.is_per_instance {
            " --per-instance"
        } else {
            ""
        };
        let kind = match &rollout.service {
            _ if rollout.reboots => "--reboot".to_owned(),
            service if rollout.replaces => format!("--rollout {service} --replace"),
            service => format!("--rollout {service}"),
        };
        let release = rollout.release.as_ref();
        let release = release.map_or_else(String::new, |name| format!(" --release {name}"));
        printer.note(&format!("  with {kind}{release}{steps}{outage}"));
    }
}

/// The signed run and its hosts. The node must not get a signature for another command, or for
/// other hosts.
pub(super) async fn verified(
    client: &ApiClient,
    state: &RunState,
) -> Result<(SignedRun, Vec<NodeName>), CliError> {
    let answer: SignedRequest = client
        .get(&format!("/api/v1/runs/{}/request", state.run.id))
        .await?;
    let run = STANDARD
        .decode(answer.signed)
        .ok()
        .and_then(|bytes| codec::decode::<SignedRun, { 16 * MAX_REQUEST_BYTES }>(&bytes).ok());
    let hosts: Option<Vec<NodeName>> = state
        .targets
        .keys()
        .map(|name| NodeName::new(name).ok())
        .collect();
    // Any key can verify.
    let is_valid = |(run, hosts): &(SignedRun, Vec<NodeName>)| {
        run.has_valid_signature(&Ed25519Keys::from_seed(&[0; 32]))
            && TargetTree::new(hosts.iter().cloned()).root() == run.request.targets
    };
    let forged = || {
        CliError::Refused(format!(
            "{client} answered with a run that does not match its signature; do not trust this node"
        ))
    };
    run.zip(hosts).filter(is_valid).ok_or_else(forged)
}
