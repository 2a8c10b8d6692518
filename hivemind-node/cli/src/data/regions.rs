//! `hivemind region`: the groups of hosts that keep records, or the state machine of an
//! application.

use std::time::Duration;

use clap::Subcommand;
use hivemind_api::model::{
    Region, RegionBody, RegionDetail, RegionHost, RegionSize, Regions, Streams,
};
use hivemind_api::text_table::table;
use hivemind_client::internal::routes;
use hivemind_core::printable::join_or;
use hivemind_core::wire::region::{RegionName, is_valid_size};
use tokio::time::{Instant, sleep};

use crate::cluster::group_title::title_of;
use crate::cluster::member_lookup::member_name;
use crate::cluster::raft_groups::comparison::{self, VerifyArgs, describe_comparison};
use crate::cluster::raft_groups::copy_progress::describe_progress;
use crate::cluster::raft_groups::voters::describe_groups;
use crate::connection::client::ApiClient;

use crate::ensure::{EnsureArgs, Plan};
use crate::error::CliError;
use crate::recovery::confirm_date::{self, ConfirmDateArgs};
use crate::recovery::region_copies::{self, RecoverArgs};
use crate::recovery::salvage::{self, SalvageArgs};
use crate::terminal::input::confirm;
use crate::terminal::printer::Printer;
use crate::value_parsers::parse_copy_id;

/// How long to wait until a new region has voters.
const READY_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a script waits for a region that has enough hosts.
const START_TIMEOUT: Duration = Duration::from_mins(1);
/// The time between two requests about a new region.
const READY_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum RegionSubcommand {
    /// Create a region. Hosts take part in it if `regions` in their settings has its name
    #[command(
        after_help = "Example:\n  hivemind region create eu\n  hivemind region create ledger --state-machine"
    )]
    Create {
        /// Name: a-z, 0-9, - and _
        #[arg(value_parser = RegionName::new)]
        name: RegionName,
        /// Number of voters, which keep its records: 1, 3, 5 or 7. Default: 3
        #[arg(long, value_name = "N", value_parser = parse_region_size)]
        voters: Option<u8>,
        /// Keep the state machine with this name instead of records. Only hosts that run its
        /// application take part
        #[arg(long)]
        state_machine: bool,
        #[command(flatten)]
        ensure: EnsureArgs,
    },
    /// List the regions and state machines, and their hosts
    #[command(after_help = "Example:\n  hivemind region list")]
    List,
    /// Show the hosts of a region or state machine, and the progress of their transfers and repairs
    #[command(after_help = "Example:\n  hivemind region show eu")]
    Show {
        /// Region
        #[arg(value_parser = RegionName::new)]
        name: RegionName,
    },
    /// Compare the voters' replicas now. Exit status 1 if they differ, and 3 if one could not be
    /// compared
    #[command(
        after_help = "Example:\n  hivemind region verify global\n  hivemind region verify --control-plane"
    )]
    Verify(VerifyArgs),
    /// Delete a region or state machine with all its data
    #[command(after_help = "Example:\n  hivemind region delete eu")]
    Delete {
        /// Region
        #[arg(value_parser = RegionName::new)]
        name: RegionName,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// List the copies of regions on all hosts: active replicas, and those set aside
    #[command(after_help = "Example:\n  hivemind region copies")]
    Copies {
        /// Region. Default: all
        #[arg(value_parser = RegionName::new)]
        name: Option<RegionName>,
    },
    /// Delete a copy that this host has set aside
    #[command(after_help = "Example:\n  hivemind region delete-copy 65537-3-120")]
    DeleteCopy {
        /// Id of the copy, as `hivemind region copies` shows it
        #[arg(value_parser = parse_copy_id)]
        id: String,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Recover a region from permanent quorum loss, using a copy on this host or a backup
    #[command(
        after_help = "Example:\n  hivemind region recover eu\n  hivemind region recover eu --from eu.backup"
    )]
    Recover(RecoverArgs),
    /// List the records that no voter can read. Restore them from a backup, or accept their loss
    #[command(
        after_help = "Example:\n  hivemind region salvage global\n  hivemind region salvage global --from cluster.backup"
    )]
    Salvage(SalvageArgs),
    /// Confirm the date after a clock jump, so that old records expire again
    #[command(after_help = "Example:\n  hivemind region confirm-date global")]
    ConfirmDate(ConfirmDateArgs),
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &RegionSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        RegionSubcommand::Create {
            name,
            voters,
            state_machine,
            ensure,
        } => {
            let options = RegionBody {
                voters: *voters,
                state_machine: *state_machine,
            };
            if ensure.is_on {
                ensure_region(client, name, &options, *ensure, printer).await
            } else {
                create(client, name, &options, printer).await
            }
        }
        RegionSubcommand::List => list(client, printer).await,
        RegionSubcommand::Show { name } => show(client, name, printer).await,
        RegionSubcommand::Verify(args) => comparison::verify(client, args, printer).await,
        RegionSubcommand::Delete { name, yes } => delete(client, name, *yes, printer).await,
        RegionSubcommand::Recover(args) => region_copies::recover(client, args, printer).await,
        RegionSubcommand::ConfirmDate(args) => confirm_date::run(client, args, printer).await,
        RegionSubcommand::Salvage(args) => salvage::run(client, args, printer).await,
        RegionSubcommand::Copies { name } => {
            region_copies::list(client, name.as_ref(), printer).await
        }
        RegionSubcommand::DeleteCopy { id, yes } => {
            region_copies::delete(client, id, *yes, printer).await
        }
    }
}

/// The names of the voters, or of the other hosts that take part.
fn names(region: &Region, is_voter: bool) -> String {
    let names: Vec<String> = region
        .hosts
        .iter()
        .filter(|host| host.voter == is_voter)
        .map(|host| member_name(&host.member))
        .collect();
    join_or(&names, ", ", "-")
}

async fn list(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let list: Regions = client.get(&routes::regions()).await?;
    printer.data(&list, |list| {
        let table_of = |kind: &str, reports: &[Region]| {
            let row = |region: &Region| {
                vec![
                    region.name.clone(),
                    region.size.to_string(),
                    names(region, true),
                    names(region, false),
                ]
            };
            table(
                &[kind, "SIZE", "VOTERS", "OTHER HOSTS"],
                reports.iter().map(row),
            )
        };
        let regions = table_of("REGION", &list.regions);
        if list.state_machines.is_empty() {
            regions
        } else {
            format!(
                "{regions}\n{}",
                table_of("STATE MACHINE", &list.state_machines)
            )
        }
    })
}

async fn show(client: &ApiClient, name: &RegionName, printer: &Printer) -> Result<(), CliError> {
    let found: RegionDetail = client.get(&routes::region(name)).await?;
    printer.data(
        &found,
        |RegionDetail {
             region,
             progress,
             placements,
             comparisons,
             state_machines,
         }| {
            let row = |host: &RegionHost| {
                let voter = if host.voter { "yes" } else { "no" };
                vec![
                    member_name(&host.member),
                    voter.to_owned(),
                    printer.state(host.state),
                ]
            };
            let has_several_copies = region
                .group
                .as_ref()
                .is_some_and(|group| group.copies.len() > 1);
            let mut group = format!(
                "\n{}",
                describe_groups(region.group.as_slice(), placements, state_machines)
            );
            if has_several_copies
                || comparisons
                    .iter()
                    .any(|comparison| !comparison.rewritten.is_empty())
            {
                group.extend(
                    comparisons
                        .iter()
                        .map(|comparison| describe_comparison(comparison, state_machines)),
                );
            }
            table(&["HOST", "VOTER", "STATE"], region.hosts.iter().map(row))
                + &group
                + &describe_progress(progress, state_machines)
        },
    )?;
    note_missing_hosts(&found, printer);
    Ok(())
}

async fn ensure_region(
    client: &ApiClient,
    name: &RegionName,
    options: &RegionBody,
    ensure: EnsureArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    ensure
        .run(client, printer, async || plan(client, name, options).await)
        .await?;
    // The next line of a script uses the region, also if another run has just created it.
    if !ensure.dry_run && !name.is_global() {
        note_missing_hosts(
            &wait_for_voters(client, name, START_TIMEOUT, printer).await?,
            printer,
        );
    }
    Ok(())
}

async fn plan(
    client: &ApiClient,
    name: &RegionName,
    options: &RegionBody,
) -> Result<Plan, CliError> {
    let mut plan = Plan::new("region", name);
    let Some(found) = client
        .find_latest::<RegionDetail>(&routes::region(name))
        .await?
    else {
        plan.create(routes::region(name).put().json(options));
        return Ok(plan);
    };
    if options.state_machine && found.state_machines.is_empty() {
        return Err(plan
            .refusal("it keeps records, and cannot become a state machine. Choose another name"));
    }
    let region = found.region;
    let Some(voters) = options.voters else {
        return Ok(plan);
    };
    let wanted = u64::from(voters);
    if plan.compare(
        "voters",
        Some(region.size),
        Some(wanted),
        ToString::to_string,
    ) {
        if name.is_global() {
            return Err(plan.refusal("it has the voters of the cluster. Omit --voters"));
        }

        let copies = region.hosts.iter().filter(|host| host.voter).count() as u64;
        if wanted < copies {
            plan.deletes(format!(
                "--voters deletes {} of its {copies} copies",
                copies - wanted
            ));
        }
        plan.send(
            routes::region_size(name)
                .post()
                .json(&RegionSize { voters }),
        );
    }
    Ok(plan)
}

/// Waits some seconds until a region has all its voters, and up to `start_timeout` while it is
/// about to start.
async fn wait_for_voters(
    client: &ApiClient,
    name: &RegionName,
    start_timeout: Duration,
    printer: &Printer,
) -> Result<RegionDetail, CliError> {
    let _progress = printer.progress(format!("waiting for the voters of {name}"));
    let began = Instant::now();
    let route = routes::region(name).with("consistency", "linearizable");
    let is_complete = |region: &Region| {
        region.ready && region.hosts.iter().filter(|host| host.voter).count() as u64 >= region.size
    };
    loop {
        sleep(READY_INTERVAL).await;
        let found: RegionDetail = client
            .get(&route)
            .await
            .map_err(|error| error.after(&format!("{name} was created")))?;
        let region = &found.region;
        let is_starting = !region.ready && region.hosts.len() as u64 >= region.size;
        let timeout = if is_starting {
            start_timeout
        } else {
            READY_TIMEOUT
        };
        if is_complete(region) || began.elapsed() >= timeout {
            return Ok(found);
        }
    }
}

async fn create(
    client: &ApiClient,
    name: &RegionName,
    options: &RegionBody,
    printer: &Printer,
) -> Result<(), CliError> {
    client
        .write_once::<Region>(routes::region(name).put().json(options))
        .await?;
    let found = wait_for_voters(client, name, READY_TIMEOUT, printer).await?;
    let title = title_of(Some(name.as_str()), &found.state_machines);
    let created = Region {
        group: None,
        ..found.region.clone()
    };
    printer.result(&created, |region| match region.ready {
        true => format!("created {title}; its voters: {}\n", names(region, true)),
        false => format!("created {title}, which is not ready yet\n"),
    })?;
    note_missing_hosts(&found, printer);
    Ok(())
}

/// Says what to do if too few hosts take part in a region or state machine.
fn note_missing_hosts(found: &RegionDetail, printer: &Printer) {
    let Region {
        name,
        size,
        ready,
        hosts,
        group,
    } = &found.region;
    if hosts.len() as u64 >= *size {
        return;
    }
    let (kind, advice) = match found.state_machines.is_empty() {
        true => (
            "region",
            format!("set `regions = [\"{name}\"]` in node.toml, and restart it"),
        ),
        false => (
            "state machine",
            format!(
                "run its program with the region {name}, and a token from `hivemind token create --regions {name}`"
            ),
        ),
    };
    // After a recovery or restore, it has data before it is ready, and one host is enough.
    let has_voters = group.as_ref().is_some_and(|group| !group.copies.is_empty());
    let is_new = !ready
        && !has_voters
        && found
            .state_machines
            .iter()
            .all(|machine| machine.stored_on.is_empty());
    let first = if is_new {
        format!("the {kind} starts when enough hosts take part in it. ")
    } else {
        String::new()
    };
    printer.note(&format!(
        "{first}{} of {size} hosts take part. On another one, {advice}",
        hosts.len()
    ));
    if is_new {
        printer.note(&format!(
            "if it will never have so many hosts, delete the {kind}, and create it again with --voters 1"
        ));
    }
}

/// The kind and the name of a region or state machine. The request that follows reports any error.
async fn fetch_title(client: &ApiClient, name: &RegionName) -> String {
    let found: Option<RegionDetail> = client.get(&routes::region(name)).await.ok();
    title_of(
        Some(name.as_str()),
        &found.map(|found| found.state_machines).unwrap_or_default(),
    )
}

async fn delete(
    client: &ApiClient,
    name: &RegionName,
    is_confirmed: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let title = fetch_title(client, name).await;
    if !is_confirmed {
        // A region without a majority does not respond, but can be deleted. A state machine has no
        // streams.
        let streams: Option<Streams> = client
            .get(&routes::streams().in_region(name.as_str()))
            .await
            .ok();
        let records = streams.map(|streams| {
            format!(
                "{} records",
                streams
                    .streams
                    .iter()
                    .map(|stream| stream.records)
                    .sum::<u64>()
            )
        });
        printer.note(&format!(
            "this deletes {title} with {}, and its copies that are set aside",
            records.as_deref().unwrap_or("all its data")
        ));
    }
    confirm(is_confirmed, printer)?;
    let deleted: Region = client
        .write_once(routes::region(name).delete().json(&RegionBody::default()))
        .await?;
    printer.result(&deleted, |_| format!("deleted {title}\n"))
}

fn parse_region_size(text: &str) -> Result<u8, String> {
    text.parse()
        .ok()
        .filter(|size| is_valid_size(*size))
        .ok_or_else(|| "choose 1, 3, 5 or 7".to_owned())
}
