//! The replicas of regions: `hivemind region copies`, `recover` and `delete-copy`, and the regions
//! in the plan of a recovery.

use std::path::PathBuf;

use clap::Args;
use hivemind_api::model::{
    Region, RegionCopies, RegionCopy, RegionCopyReport, RegionPlan, RegionRecoveryBody,
};
use hivemind_api::text_table::table;
use hivemind_client::internal::ApiRequest;
use hivemind_core::wire::region::RegionName;
use http::Method;

use super::backup::encryption::DecryptionArgs;
use super::region_upload::RegionUpload;
use crate::cluster::member_lookup::member_name;
use crate::cluster::raft_groups::copy_progress::follow_new_voters;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::input::{confirm, confirm_effect};
use crate::terminal::printer::Printer;
use crate::value_parsers::parse_copy_id;

const PATH: &str = "/api/v1/copies";

pub(crate) async fn list(
    client: &ApiClient,
    name: Option<&RegionName>,
    printer: &Printer,
) -> Result<(), CliError> {
    let mut found: RegionCopies = client.get(PATH).await?;
    found.copies.retain(|report| {
        name.is_none_or(|name| report.copy.region.as_deref() == Some(name.as_str()))
    });
    printer.data(&found, |found| {
        let row = |report: &RegionCopyReport| {
            let RegionCopy {
                id,
                region,
                host,
                set_aside,
                revision,
                time,
            } = report.copy.clone();
            let mut state = if set_aside { "set aside" } else { "in use" }.to_owned();
            if report.outvoted {
                state += ", outvoted";
            }
            let mut region = region.unwrap_or("?".into());
            if report.state_machine {
                region += " (state machine)";
            }
            vec![
                region,
                host,
                state,
                revision.map_or("-".into(), |revision| revision.to_string()),
                time,
                id,
            ]
        };
        table(
            &["REGION", "HOST", "STATE", "REVISION", "LAST ACTIVE", "ID"],
            found.copies.iter().map(row),
        )
    })?;
    if !found.silent_hosts.is_empty() {
        printer.note(&format!(
            "no answer from {}, which may have further copies",
            found.silent_hosts.join(", ")
        ));
    }
    let is_set_aside = |is_global| {
        found.copies.iter().any(|RegionCopyReport { copy, .. }| {
            copy.set_aside && is_global == (copy.region.as_deref() == Some("global"))
        })
    };
    let uses = [
        is_set_aside(false)
            .then_some("\n  hivemind region recover NAME --copy ID  # continues a region without a majority with it"),
        is_set_aside(true).then_some("\n  hivemind backup --copy ID FILE          # saves a copy of global, to restore it"),
    ];
    if uses.iter().any(Option::is_some) {
        let uses: String = uses.into_iter().flatten().collect();
        printer.note(&format!(
            "on the host of a copy that is set aside:{uses}\n  hivemind region delete-copy ID          # deletes it"
        ));
    }
    Ok(())
}

pub(crate) async fn delete(
    client: &ApiClient,
    id: &str,
    is_confirmed: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let effect = format!(
        "this deletes the copy {id} on this host, which may have records that no other host has"
    );
    confirm_effect(is_confirmed, &effect, printer)?;
    let deleted: RegionCopy = client
        .write_once(ApiRequest::new(Method::DELETE, format!("{PATH}/{id}")))
        .await?;
    printer.result(&deleted, |copy| {
        format!("deleted the copy {} on {}\n", copy.id, copy.host)
    })
}

#[derive(Clone, Debug, Args)]
pub(crate) struct RecoverArgs {
    /// Region
    #[arg(value_parser = RegionName::new)]
    name: RegionName,
    /// Use this copy, as `hivemind region copies` shows it, even if another one is newer. Default:
    /// the newest
    #[arg(long, value_name = "ID", value_parser = parse_copy_id)]
    copy: Option<String>,
    /// Use this backup of the region or of the cluster. The rest of the cluster stays as it is
    #[arg(long, value_name = "BACKUP", conflicts_with = "copy")]
    from: Option<PathBuf>,
    #[command(flatten)]
    keys: DecryptionArgs,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn recover(
    client: &ApiClient,
    args: &RecoverArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let name = &args.name;
    let upload = args
        .from
        .as_deref()
        .map(|path| RegionUpload::read(path, name, &args.keys, printer))
        .transpose()?;
    if !args.yes && upload.is_none() {
        printer.note(&format!(
            "{name} continues with a copy of this host, without the changes that only other hosts have. These set their copies aside"
        ));
    }
    confirm(args.yes, printer)?;
    let region: Region = match upload {
        Some(upload) => upload.restore(client).await?,
        None => {
            client
                .post(
                    &format!("/api/v1/regions/{name}/recover"),
                    &RegionRecoveryBody {
                        copy: args.copy.clone(),
                    },
                )
                .await?
        }
    };
    printer.result(&region, |region| {
        let name = &region.name;
        match region.hosts.iter().find(|host| host.voter) {
            Some(voter) => format!(
                "the region {name} continues with the copy of {}\n",
                member_name(&voter.member)
            ),
            None => format!(
                "the state machine {name} continues with the copy of this host, when a host with \
                 its program joins\n"
            ),
        }
    })?;
    follow_new_voters(client, name, printer).await;
    Ok(())
}

/// What becomes of each region, for the plan of `recover` and `restore`. `without_copy` says what
/// to do with a region that no host has.
pub(crate) fn describe_plans(
    plans: &[RegionPlan],
    without_copy: impl Fn(&str) -> String,
) -> String {
    let describe = |plan: &RegionPlan| {
        let name = plan.name.as_deref();
        let title = name.map_or(
            "A region that was created after the backup".to_owned(),
            |name| format!("The region {name}"),
        );
        let name = name.unwrap_or("NAME");
        match &plan.newest_copy {
            Some(_) if !plan.continues_on.is_empty() => {
                format!(
                    "\n{title} continues on {}, with all its records.",
                    plan.continues_on.join(", ")
                )
            }
            Some(RegionCopy { host, time, .. }) => {
                format!(
                    "\n\
                     {title} cannot recover automatically. {host} has its newest copy, of \
                     {time}: afterwards, run `hivemind region recover {name}` there."
                )
            }
            None => format!(
                "\n{title} is on no host that answers: {}.",
                without_copy(name)
            ),
        }
    };
    plans.iter().map(describe).collect()
}
