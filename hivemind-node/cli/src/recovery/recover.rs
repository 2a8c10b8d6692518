//! `hivemind recover`: continues a cluster that lost the majority of its voters.

use std::path::PathBuf;

use clap::Args;
use data_encoding::HEXLOWER;
use hivemind_api::model::{
    MemberRef, RecoveryBody, RecoveryKeyBody, RecoveryKeyResult, RecoveryPlan, RecoveryResult,
};
use hivemind_core::regions::GLOBAL;
use hivemind_runtime::{RecoveryKey, RecoveryStatement};
use serde::Serialize;

use super::region_copies::describe_plans;
use crate::cluster::lock_out;
use crate::cluster::member_lookup::member_name;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::input::{confirm, confirm_effect, read_recovery_key};
use crate::terminal::printer::Printer;

const PATH: &str = "/api/v1/recovery";
const NO_COPY_OF_GLOBAL: &str = "this host has no replica of the region global, so its keys, \
    streams and registry would be empty. Start a former voter, or continue with a backup: see \
    `hivemind restore --help`. To continue without these records, pass --empty-global";
pub(super) const SHIPS_WITHOUT_KEY: &str =
    "without the recovery key, these hosts of ships are locked out until a command runs on each";

#[derive(Clone, Debug, Args)]
pub(crate) struct RecoverArgs {
    /// File with the recovery key, which `hivemind init` printed. Default: ask for it
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
    /// Recover without the key. Then run `hivemind recover --follow` on each other host
    #[arg(long, conflicts_with = "key_file")]
    pub without_key: bool,
    /// Continue although this host has no replica of the region global. Its keys, streams and
    /// registry start empty
    #[arg(long, conflicts_with_all = ["follow", "acknowledge"])]
    pub empty_global: bool,
    /// Continue although the replica on this host has differed from those of the other voters, and
    /// may have wrong data
    #[arg(long, conflicts_with_all = ["follow", "acknowledge"])]
    pub outvoted_copy: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    pub yes: bool,
    /// Follow another voter that continued the cluster. `hivemind recover` on that voter prints
    /// this statement
    #[arg(long, value_name = "STATEMENT", conflicts_with_all = ["key_file", "without_key"])]
    pub follow: Option<RecoveryStatement>,
    /// Follow although this host hears the leader of a working cluster. That cluster may stop, and
    /// its newer changes are discarded
    #[arg(long, requires = "follow", conflicts_with_all = ["key_file", "without_key", "empty_global", "acknowledge"])]
    pub force: bool,
    /// Clear the problems about changes that the last recovery discarded, on all hosts. Run this on
    /// a voter when you have reapplied those changes
    #[arg(long, conflicts_with_all = ["key_file", "without_key", "follow", "yes"])]
    pub acknowledge: bool,
}

pub(crate) async fn recover(
    client: &ApiClient,
    args: &RecoverArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    if let Some(statement) = &args.follow {
        let options = RecoveryBody {
            statement: statement.to_string(),
            force: args.force,
        };
        let result: RecoveryResult = client.post(PATH, &options).await?;
        return printer.result(&result, |result| {
            format!(
                "this node follows generation {} of the cluster\n",
                result.generation
            )
        });
    }
    if args.acknowledge {
        let result: RecoveryKeyResult = client
            .post(&format!("{PATH}/acknowledge"), &serde_json::json!({}))
            .await?;
        return printer.result(&result, |_| {
            "the problems of the kind `recovered` end on all hosts within seconds\n".to_owned()
        });
    }
    become_only_voter(client, args, printer).await
}

/// Shows the plan, and after confirmation starts a new generation with this node as its voter.
async fn become_only_voter(
    client: &ApiClient,
    args: &RecoverArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let plan: RecoveryPlan = client.get(PATH).await?;
    let statement: RecoveryStatement = plan
        .statement
        .parse()
        .map_err(|error| CliError::Refused(format!("unexpected answer: {error}")))?;
    if !statement.0.recovery.kept_until.contains_key(&GLOBAL) && !args.empty_global {
        return Err(CliError::Refused(NO_COPY_OF_GLOBAL.to_owned()));
    }
    print_plan(&plan, &statement, printer);
    if args.without_key {
        lock_out::warn_if_known(
            SHIPS_WITHOUT_KEY,
            lock_out::hosts_aboard(client).await,
            printer,
        );
    }
    confirm(args.yes, printer)?;
    let key = read_recovery_key(args.key_file.as_deref(), args.without_key, printer)?;
    let statement = match &key {
        Some(key) => key.sign(statement),
        None => statement,
    };
    let options = RecoveryBody {
        statement: statement.to_string(),
        force: args.outvoted_copy,
    };
    let result: RecoveryResult = client.post(PATH, &options).await?;
    printer.result(&result, |result| {
        format!(
            "this node is the only voter of generation {} of the cluster\n",
            result.generation
        )
    })?;
    let others = match key {
        Some(_) => {
            "the other members follow within a minute; see `hivemind members`. Other voters are chosen automatically, if hosts are eligible. \
             If a member does not follow, run on it:"
        }
        None => {
            "the other members do not follow automatically; run this on each of them while its \
             daemon runs. If lost voters return, start one at a time, and run it there at once:"
        }
    };
    printer.note(&format!(
        "{others}\n  hivemind recover --follow {statement}"
    ));
    Ok(())
}

fn print_plan(plan: &RecoveryPlan, statement: &RecoveryStatement, printer: &Printer) {
    let names = |voters: &[MemberRef]| {
        voters
            .iter()
            .map(member_name)
            .collect::<Vec<_>>()
            .join(", ")
    };
    if !plan.running_voters.is_empty() {
        printer.note(&format!(
            "{} still runs, and will follow this host",
            names(&plan.running_voters)
        ));
    }
    if !plan.lost_voters.is_empty() {
        printer.note(&format!(
            "no answer from {}. Continue only if these voters are lost for good, and this host becomes the only voter. If they still run, repair the \
             connection instead: they would follow this host as soon as they can reach it, and discard everything that they changed without it.",
            names(&plan.lost_voters)
        ));
    }
    printer.note(&format!(
        "This host knows all changes up to event {}. Later ones are lost, even if the other voters return: these set their records aside.{}",
        plan.position,
        describe_plans(&plan.regions, |_| {
            "it continues when a majority of its voters runs".to_owned()
        })
    ));
    if statement
        .0
        .recovery
        .kept_until
        .keys()
        .any(|group| group.is_state_machine())
    {
        printer.note(
            "Each state machine that this plan does not name continues with the replica on this \
             host.",
        );
    }
}

/// The output of `hivemind recovery-key`.
#[derive(Serialize)]
struct NewRecoveryKey {
    recovery_key: String,
}

pub(crate) async fn replace_key(
    client: &ApiClient,
    yes: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let effect =
        "until these absent hosts have returned, a recovery with the new key locks them out";
    lock_out::warn_if_known(effect, lock_out::absent_hosts(client).await, printer);
    // The name of the command suggests that it only shows the key.
    confirm_effect(
        yes,
        "this creates a new recovery key. Your stored key is then not valid any more",
        printer,
    )?;
    let key = RecoveryKey::generate();
    let public_key = HEXLOWER.encode(&key.public().0);
    let _replaced: RecoveryKeyResult = client
        .post("/api/v1/recovery/key", &RecoveryKeyBody { public_key })
        .await?;
    printer.secret(
        &NewRecoveryKey {
            recovery_key: key.line(),
        },
        |output| format!("{}\n", output.recovery_key),
    )?;
    printer.note("store this key now, because it is shown only once. The former one is not valid any more. Keep it on no host of the cluster.\n\
             Create a new backup now: if no host runs any more, the restore of an older one needs the former key, and makes it valid again");
    Ok(())
}
