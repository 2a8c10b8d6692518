//! `hivemind runs retry`: signs the command of a run again, for the hosts that did not succeed.

use clap::Args;
use hivemind_core::wire::run::SignedRun;

use super::repetition::{RepeatArgs, Repetition, verified};
use super::run_state::{RunState, has_ended, name_list};
use super::signing_key;
use crate::connection::client::ApiClient;
use crate::connection::features::has_newest_feature;
use crate::error::CliError;
use crate::terminal::printer::Printer;

#[derive(Clone, Debug, Args)]
pub(crate) struct RetryArgs {
    /// Id of the run
    pub id: String,
    /// What a repeated command needs.
    #[command(flatten)]
    pub repeat: RepeatArgs,
}

pub(crate) async fn retry(
    client: ApiClient,
    args: &RetryArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let key = signing_key::load(&args.repeat.key)?;
    let state = RunState::load(&client, &args.id).await?;
    let id = &state.run.id;
    let (signed, mut hosts) = verified(&client, &state).await?;
    let SignedRun {
        mut request,
        signer,
        ..
    } = signed;
    let open: Vec<&str> = state
        .targets
        .values()
        .filter(|target| !has_ended(target))
        .map(|target| target.host.as_str())
        .collect();
    if !open.is_empty() {
        printer.note(&format!(
            "run {id} has not ended on {}; these are left out",
            name_list(open.iter().copied())
        ));
    }
    hosts.retain(|host| {
        state
            .targets
            .get(host.as_str())
            .is_some_and(|target| has_ended(target) && target.exit_status != Some(0))
    });
    if hosts.is_empty() {
        printer.note(&format!("no host of run {id} has failed; nothing was run"));
        return if open.is_empty() {
            Ok(())
        } else {
            Err(CliError::AlreadyReported)
        };
    }
    // Otherwise the id of the new run would name another release.
    if let Some(rollout) = request.spec.rollout.as_mut().filter(|own| !own.reboots)
        && has_newest_feature(&client).await? == Some(true)
    {
        rollout.release.get_or_insert_with(|| id.clone());
    }
    let repetition = Repetition {
        id,
        request,
        hosts,
        foreign_signer: (signer.to_string() != key.public()).then_some(signer),
    };
    repetition.send(client, &key, &args.repeat, printer).await
}
