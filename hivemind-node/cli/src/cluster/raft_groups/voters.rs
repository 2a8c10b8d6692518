//! `hivemind voters`.

use std::time::Duration;

use clap::Subcommand;
use hivemind_api::model::{
    ActionBody, ActionResult, CanStop, MemberRef, Placement, StateMachineReport, Voter,
    VoterCopyState, VoterGroup, VoterOverride, Voters, VotingStatus,
};
use hivemind_core::ids::NodeName;
use hivemind_core::wire::region::RegionName;
use tokio::time::{Instant, sleep};

use super::copy_progress::describe_progress;
use crate::cluster::group_title::title_of;
use crate::cluster::member_lookup::member_name;
use crate::cluster::members::voting_status_name;
use crate::cluster::role_list::{SITE, table_with_regions};
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// How long to wait until the region `global` has followed a change of the voters, and the time
/// between two requests about that.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(5);
const CHANGE_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum VotersSubcommand {
    /// List the voters, and the members that an operator added or removed
    #[command(after_help = "Example:\n  hivemind voters list")]
    List,
    /// Make a member a permanent voter
    #[command(after_help = "Example:\n  hivemind voters add eu4")]
    Add {
        /// Member. Its settings must have `voter = true`
        #[arg(value_parser = NodeName::new)]
        name: NodeName,
    },
    /// Remove a member from the voters until you add it again
    #[command(after_help = "Example:\n  hivemind voters remove eu2")]
    Remove {
        /// Voter to remove
        #[arg(value_parser = NodeName::new)]
        name: NodeName,
    },
}

pub(crate) async fn list(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let report: Voters = client.get("/api/v1/voters").await?;
    printer.data(&report, |report| describe_voters(report, printer))
}

fn describe_voters(report: &Voters, printer: &Printer) -> String {
    let leader = report.leader.as_ref();
    let row = |voter: &Voter| {
        let is_leader = leader.is_some_and(|leader| leader.id == voter.member.id);
        let voter_override = match voter.voter_override {
            None => "",
            Some(VoterOverride::Always) => "added",
            Some(VoterOverride::Never) => "removed",
        };
        vec![
            member_name(&voter.member),
            voter.member.id.clone(),
            site_of(&voter.member, &report.placements),
            voting_status_name(voter.voting_status).to_owned(),
            printer.state(voter.state),
            if is_leader { "yes" } else { "" }.to_owned(),
            voter_override.to_owned(),
        ]
    };
    let headers = [
        "NAME",
        "ID",
        SITE,
        "VOTING STATUS",
        "STATE",
        "LEADER",
        "OVERRIDE",
    ];
    let table = table_with_regions(&headers, report.voters.iter().map(row).collect());
    let groups = describe_groups(&report.groups, &report.placements, &report.state_machines);
    let progress = describe_progress(&report.progress, &report.state_machines);
    format!("{table}\n{groups}{progress}")
}

/// The site of a voter. Empty for other members.
fn site_of(member: &MemberRef, placements: &[Placement]) -> String {
    let mut sites = placements.iter().flat_map(|placement| &placement.sites);
    sites
        .find(|site| site.voters.contains(member))
        .and_then(|site| site.site.clone())
        .unwrap_or_default()
}

/// A line for each group, for its leader, and for the version of each state machine.
pub(crate) fn describe_groups(
    groups: &[VoterGroup],
    placements: &[Placement],
    machines: &[StateMachineReport],
) -> String {
    let placement_of = |group: &VoterGroup| {
        placements
            .iter()
            .find(|placement| placement.region == group.region)
    };
    let lines = groups
        .iter()
        .map(|group| describe_group(group, placement_of(group), machines));
    let leaders = placements
        .iter()
        .filter_map(|placement| describe_leader(placement, machines));
    lines
        .chain(leaders)
        .chain(machines.iter().filter_map(describe_state_machine))
        .collect()
}

fn describe_state_machine(machine: &StateMachineReport) -> Option<String> {
    if !machine.stored_on.is_empty() {
        return Some(format!(
            "the data of the state machine {} is on {}, until a host with its program takes it\n",
            machine.name,
            machine.stored_on.join(", ")
        ));
    }
    let mut line = format!(
        "the state machine {} has version {}",
        machine.name, machine.version?
    );
    if !machine.held_back_by.is_empty() {
        line += &format!(
            "; version {} waits for a newer program on {}",
            machine.newest_version?,
            machine.held_back_by.join(", ")
        );
    }
    Some(line + "\n")
}

fn describe_leader(placement: &Placement, machines: &[StateMachineReport]) -> Option<String> {
    let title = title_of(placement.region.as_deref(), machines);
    let region = placement.region.as_ref()?;
    if let Some(ship) = &placement.ship {
        return Some(format!(
            "{title} is on the ship {ship}; for its state, run `hivemind region show {region}` there\n"
        ));
    }
    let leader = placement.leader.as_ref().map(member_name);
    Some(match &placement.leader_site {
        Some(site) => format!(
            "{} leads {title}, which prefers the site {site}\n",
            leader.as_deref().unwrap_or("no voter")
        ),
        None => format!("{} leads {title}\n", leader?),
    })
}

/// Says which site's loss would stop a group.
fn describe_site_loss(placement: &Placement) -> String {
    let needed = placement.sites.iter().filter(|site| site.needed);
    let names: Vec<&str> = needed
        .map(|site| site.site.as_deref().unwrap_or("the hosts without a site"))
        .collect();
    if names.is_empty() {
        ", or the loss of any one site".to_owned()
    } else {
        format!("; the loss of {} would stop it", names.join(" or "))
    }
}

/// A line that says which failures a group survives, and which voters do not count.
fn describe_group(
    group: &VoterGroup,
    placement: Option<&Placement>,
    machines: &[StateMachineReport],
) -> String {
    let mut line = title_of(group.region.as_deref(), machines);
    line += &match group.tolerated_failures {
        _ if group.copies.is_empty() => " has not started".to_owned(),
        _ if !group.has_quorum => " has no majority".to_owned(),
        1 => " survives 1 more failure".to_owned(),
        failures => format!(" survives {failures} more failures"),
    };
    if let Some(placement) =
        placement.filter(|placement| group.has_quorum && !placement.sites.is_empty())
    {
        line += &describe_site_loss(placement);
    }
    if group.changing && !group.copies.is_empty() {
        line += "; it is changing its voters";
    }
    for copy in &group.copies {
        let state = match copy.state {
            VoterCopyState::Current => continue,
            VoterCopyState::Behind if group.has_quorum => "has not caught up",
            VoterCopyState::Behind => "hears no leader",
            VoterCopyState::Missing => "has no copy that works",
            VoterCopyState::NoAnswer => "does not answer",
        };
        line += &format!("; {} {state}", member_name(&copy.member));
    }
    line + "\n"
}

pub(crate) async fn can_stop(
    client: &ApiClient,
    name: &NodeName,
    printer: &Printer,
) -> Result<(), CliError> {
    let answer: CanStop = client
        .get(&format!("/api/v1/voters/{name}/can-stop"))
        .await?;
    printer.data(&answer, |answer| match answer.can_stop {
        true => format!("{name} can stop\n"),
        false => format!(
            "{name} must not stop now:\n  {}\n",
            answer.reasons.join("\n  ")
        ),
    })?;
    if answer.can_stop {
        Ok(())
    } else {
        Err(CliError::AlreadyReported)
    }
}

pub(crate) async fn add(
    client: &ApiClient,
    name: &NodeName,
    printer: &Printer,
) -> Result<(), CliError> {
    let progress = printer.progress(format!("waiting for {name} to catch up with the log"));
    let result: ActionResult = client
        .post(
            &format!("/api/v1/voters/{name}/add"),
            &ActionBody::default(),
        )
        .await?;
    drop(progress);
    printer.result(&result, |result| {
        format!(
            "{} is a voter as of position {}\n",
            member_name(&result.member),
            result.position
        )
    })?;
    print_fault_tolerance(client, printer).await;
    Ok(())
}

pub(crate) async fn remove(
    client: &ApiClient,
    name: &NodeName,
    printer: &Printer,
) -> Result<(), CliError> {
    let progress = printer.progress(format!("removing {name} from the voters"));
    let result: ActionResult = client
        .post(
            &format!("/api/v1/voters/{name}/remove"),
            &ActionBody::default(),
        )
        .await?;
    drop(progress);
    printer.result(&result, |result| {
        format!("{} is no longer a voter\n", member_name(&result.member))
    })?;
    print_fault_tolerance(client, printer).await;
    Ok(())
}

/// Prints how many voters may fail. An error is only a note, because the change was already made.
async fn print_fault_tolerance(client: &ApiClient, printer: &Printer) {
    let until = Instant::now() + CHANGE_TIMEOUT;
    let follows_cluster = |group: &VoterGroup| {
        group
            .region
            .as_deref()
            .is_none_or(|name| name == RegionName::GLOBAL)
    };
    let report = loop {
        match client.get::<Voters>("/api/v1/voters").await {
            Ok(report)
                if Instant::now() < until
                    && report
                        .groups
                        .iter()
                        .any(|group| follows_cluster(group) && group.changing) =>
            {
                sleep(CHANGE_INTERVAL).await;
            }
            Ok(report) => break report,
            Err(error) => {
                let reason = error.message().unwrap_or_default();
                return printer.note(&format!(
                    "{reason}; list the voters with `hivemind voters list`"
                ));
            }
        }
    };
    let count = report
        .voters
        .iter()
        .filter(|voter| voter.voting_status == VotingStatus::Voter)
        .count();
    let tolerated = report
        .groups
        .iter()
        .filter(|group| follows_cluster(group))
        .map(|group| group.tolerated_failures)
        .min();
    let tolerated = tolerated.unwrap_or(count.saturating_sub(1) as u64 / 2);
    let hint = if count.is_multiple_of(2) {
        "; add one more voter to tolerate one more failure"
    } else {
        ""
    };
    printer.note(&format!(
        "voters: {count}, tolerated failures: {tolerated}{hint}"
    ));
}
