//! `hivemind members`, `member`, `drain` and `resume`.

use std::collections::{BTreeMap, BTreeSet};

use clap::{Args, Subcommand};
use hivemind_api::model::{
    ActionBody, ActionResult, AdmittedHost, AdmittedHosts, DrainMemberBody, FailedHost, Member,
    MemberState, Members, PermissionsBody, PermissionsResult, Services, SiteBody, SiteResult,
    VotingStatus,
};
use hivemind_core::ids::{NodeName, SectionKind};
use hivemind_core::wire::access::Label;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::site::SiteName;
use hivemind_daemon::UnknownSite;
use serde::Serialize;

use super::access::credentials::{GrantChanges, describe_grants, note_unconfirmed};
use super::access::tokens::{ephemeral_cell, new_site_warning, unknown_role_warnings};
use super::drain_checks::{Lookup, refuse_outage, remaining_drains};
use super::drain_wait::wait_for_clients;
use super::host_versions::HostVersions;
use super::member_lookup::{find_host, name_or_own};
use super::removal::{RemovalArgs, evict};
use super::role_list::{
    EPHEMERAL, REGIONS, SITE, describe_roles, region_of, regions_in, roles_in, table_with_regions,
};
use crate::cluster::fork_warning::warn_of_fork;
use crate::connection::client::ApiClient;
use crate::connection::pagination::{fetch_all, fetch_failed};
use crate::ensure::{EnsureArgs, Plan};
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::Printer;

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum MemberSubcommand {
    /// List the members, and the hosts that have failed
    #[command(after_help = "Example:\n  hivemind member list")]
    List(ListArgs),
    /// Show a member
    #[command(after_help = "Example:\n  hivemind member show web1")]
    Show {
        /// Name of the member
        #[arg(value_parser = NodeName::new)]
        name: NodeName,
    },
    /// Remove a host, member or not, and free its name. Its join token stays valid
    #[command(after_help = "Example:\n  hivemind member delete web1")]
    Delete {
        /// Host to remove
        #[arg(value_parser = NodeName::new)]
        name: NodeName,
        /// The flags that confirm the removal.
        #[command(flatten)]
        args: RemovalArgs,
    },
    /// Change a host's permissions: its roles, its site, whether it may vote, and its access to
    /// records. Its settings decide which of these it uses
    #[command(
        after_help = "Example:\n  hivemind member set web1 --roles host,dns_processor\n  hivemind member set web1 --grant 'write global/orders'"
    )]
    Set(SetArgs),
}

#[derive(Clone, Debug, Args)]
pub(crate) struct SetArgs {
    /// Host to change
    #[arg(value_parser = NodeName::new)]
    name: NodeName,
    /// All roles that it may have, separated by commas. Its regions stay. Default: no change
    #[arg(long, value_name = "ROLE", value_delimiter = ',', value_parser = SectionKind::new)]
    roles: Option<Vec<SectionKind>>,
    /// All regions in which it may take part, separated by commas. Default: no change
    #[arg(long, value_name = "REGION", value_delimiter = ',', value_parser = RegionName::new)]
    regions: Option<Vec<RegionName>>,
    /// Let it take part in no region
    #[arg(long, conflicts_with = "regions")]
    no_regions: bool,
    /// Whether it may become a voter. Default: no change
    #[arg(long, value_name = "true|false", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    voter: Option<bool>,
    /// The only site in which it may be. Default: no change
    #[arg(long, value_name = "NAME", value_parser = SiteName::new)]
    site: Option<SiteName>,
    /// Let its settings choose any site
    #[arg(long, conflicts_with = "site")]
    any_site: bool,
    #[command(flatten)]
    grants: GrantChanges,
    /// With --ensure: remove all its grants
    #[arg(long, requires = "ensure", conflicts_with = "added")]
    no_grants: bool,
    #[command(flatten)]
    ensure: EnsureArgs,
}

impl SetArgs {
    fn changes_roles(&self) -> bool {
        self.roles.is_some() || self.regions().is_some()
    }

    /// The roles for the API, for a host that has `known` now, and warnings for unknown ones.
    async fn merged_roles(
        &self,
        client: &ApiClient,
        known: Vec<String>,
    ) -> Result<(Vec<String>, Vec<String>), CliError> {
        let given: Option<Vec<String>> = self
            .roles
            .as_ref()
            .map(|roles| roles.iter().map(ToString::to_string).collect());
        let named = given.as_deref().unwrap_or_default();
        let warnings = unknown_role_warnings(client, named, "set the roles again").await?;
        Ok((merge_roles(known, given, self.regions()), warnings))
    }

    fn regions(&self) -> Option<&[RegionName]> {
        if self.no_regions {
            Some(&[])
        } else {
            self.regions.as_deref()
        }
    }
}

#[derive(Clone, Debug, Args)]
pub(crate) struct ListArgs {
    /// Also list all other admitted hosts that are not members now, and when they last were
    #[arg(long)]
    pub all: bool,
    /// With --json, add the list `failed`. The table always has these hosts
    #[arg(long)]
    pub failed: bool,
    /// List only the hosts of this site
    #[arg(long, value_name = "NAME", value_parser = SiteName::new)]
    pub site: Option<SiteName>,
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &MemberSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        MemberSubcommand::List(args) => list(client, args, printer).await,
        MemberSubcommand::Show { name } => show(client, name, printer).await,
        MemberSubcommand::Delete { name, args } => evict(client, name, true, *args, printer).await,
        MemberSubcommand::Set(args) if args.ensure.is_on => {
            args.ensure
                .run(client, printer, async || plan(client, args).await)
                .await
        }
        MemberSubcommand::Set(args) => {
            let changes_permissions =
                args.changes_roles() || args.voter.is_some() || !args.grants.is_empty();
            match (changes_permissions, args.site.is_some() || args.any_site) {
                (true, false) => set(client, args, printer).await,
                (false, true) => set_site(client, &args.name, args.site.as_ref(), printer).await,
                // These are two changes, and one could fail after the other.
                (true, true) => Err(CliError::Usage(
                    "change the site in a command of its own".to_owned(),
                )),
                (false, false) => Err(CliError::Usage(
                    "nothing to change: pass --roles, --regions, --voter, --grant, --revoke or --site".to_owned(),
                )),
            }
        }
    }
}

/// The name of a voting status.
pub(crate) fn voting_status_name(voting_status: VotingStatus) -> &'static str {
    match voting_status {
        VotingStatus::None => "none",
        VotingStatus::Learner => "learner",
        VotingStatus::Voter => "voter",
    }
}

/// Says that a host is drained, and why, after its state.
fn drained(is_drained: bool, reason: Option<&str>) -> String {
    match reason {
        Some(reason) => format!(", drained ({reason})"),
        None if is_drained => ", drained".to_owned(),
        None => String::new(),
    }
}

/// The output of `hivemind members --json`.
#[derive(Serialize)]
struct Hosts {
    #[serde(flatten)]
    members: Members,
    /// With `--all`: the admitted hosts that are not members.
    #[serde(skip_serializing_if = "Option::is_none")]
    absent: Option<Vec<AdmittedHost>>,
    /// With `--all`: the ephemeral hosts, members or not.
    #[serde(skip_serializing_if = "Option::is_none")]
    ephemeral: Option<Vec<AdmittedHost>>,
    /// With `--failed`, and for the table.
    #[serde(skip_serializing_if = "Option::is_none")]
    failed: Option<Vec<FailedHost>>,
}

const HEADERS: [&str; 12] = [
    "NAME",
    "ID",
    "STATE",
    SITE,
    "VOTING STATUS",
    "ROLES",
    REGIONS,
    "GRANTS",
    "ADDRESSES",
    "VERSION",
    "LAST SEEN",
    EPHEMERAL,
];

fn member_row(member: &Member, printer: &Printer) -> Vec<String> {
    let state = if member.cut_off {
        printer.cut_off_state()
    } else {
        printer.state(member.state)
    };
    let addresses: Vec<String> = member.addresses.iter().map(ToString::to_string).collect();
    vec![
        member.name.clone(),
        member.id.clone(),
        state + &drained(member.drained, member.drain_reason.as_deref()),
        member.site.clone().unwrap_or_default(),
        voting_status_name(member.voting_status).to_owned(),
        roles_in(&member.roles),
        regions_in(&member.roles),
        member.grants.join(", "),
        if member.behind_nat {
            format!("{} behind NAT", addresses.join(","))
                .trim_start()
                .to_owned()
        } else {
            addresses.join(",")
        },
    ]
}

/// The row of a host that is not a member.
fn other_row(name: &str, state: String, roles: &[String]) -> Vec<String> {
    vec![
        name.to_owned(),
        "-".to_owned(),
        state,
        String::new(),
        "none".to_owned(),
        roles_in(roles),
        regions_in(roles),
        String::new(),
        String::new(),
    ]
}

/// The row of a host that has failed. `admitted` is its row in the list of all hosts.
fn failed_row(host: &FailedHost, admitted: Option<Vec<String>>, printer: &Printer) -> Vec<String> {
    let last = host
        .member
        .as_ref()
        .map(|member| member_row(member, printer));
    let mut row = last
        .or(admitted)
        .unwrap_or_else(|| other_row(&host.name, String::new(), &[]));
    row[1] = "-".to_owned();
    row[2] = printer.failed_state(&format_time(Some(host.failed_ms)));
    row[2].extend(
        host.member
            .as_ref()
            .map(|member| drained(member.drained, member.drain_reason.as_deref())),
    );
    row
}

async fn show(client: &ApiClient, name: &NodeName, printer: &Printer) -> Result<(), CliError> {
    let version = HostVersions::fetch(client, printer).await.of(name.as_str());
    let table = |mut row: Vec<String>| {
        row.push(version);
        table_with_regions(&HEADERS[..10], vec![row])
    };
    let error = match client
        .get::<Member>(&format!("/api/v1/members/{name}"))
        .await
    {
        Ok(member) => return printer.data(&member, |member| table(member_row(member, printer))),
        Err(error) => error,
    };
    // Scripts take the exit status to mean that the host is a member, so this stays an error.
    if matches!(error, CliError::Refused(_))
        && !printer.json
        && let Some(host) = fetch_failed(client)
            .await?
            .iter()
            .find(|host| host.name == name.as_str())
    {
        printer.data(host, |host| table(failed_row(host, None, printer)))?;
    }
    Err(error)
}

pub(crate) async fn list(
    client: &ApiClient,
    args: &ListArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let mut members: Members = fetch_all(client, "/api/v1/members").await?;
    let shows_failed = args.failed || !printer.json;
    let mut failed = if shows_failed || args.site.is_some() {
        fetch_failed(client).await?
    } else {
        Vec::new()
    };
    let mut admitted: Option<Vec<AdmittedHost>> = None;
    if args.all {
        let list: AdmittedHosts = fetch_all(client, "/api/v1/admitted").await?;
        admitted = Some(list.hosts);
    }
    if let Some(site) = &args.site {
        let names = names_in(site, &members, &failed)?;
        members
            .members
            .retain(|member| names.contains(&member.name));
        failed.retain(|host| names.contains(&host.name));
        if let Some(admitted) = &mut admitted {
            admitted.retain(|host| names.contains(&host.name));
        }
    }
    let failed = shows_failed.then_some(failed);
    let ephemeral = admitted.as_ref().map(|hosts| {
        hosts
            .iter()
            .filter(|host| host.ephemeral)
            .cloned()
            .collect()
    });
    let last_seen: BTreeMap<String, u64> = admitted
        .iter()
        .flatten()
        .map(|host| (host.name.clone(), host.last_seen_ms))
        .collect();
    let hosts = Hosts {
        members,
        absent: admitted.map(|hosts| hosts.into_iter().filter(|host| !host.member).collect()),
        ephemeral,
        failed,
    };
    let versions = HostVersions::fetch(client, printer).await;
    printer.data(&hosts, |hosts| {
        let rows = host_rows(hosts, &versions, printer);
        if args.all {
            table_with_last_seen(hosts, rows, &last_seen)
        } else {
            table_with_regions(&HEADERS[..10], rows.into_values().collect())
        }
    })?;
    if !hosts.members.complete {
        printer.note("this node may not know all members, and no voter has answered it");
    }
    Ok(())
}

/// One row for each name. A member replaces a failed host, which replaces an absent one.
fn host_rows<'a>(
    hosts: &'a Hosts,
    versions: &HostVersions,
    printer: &Printer,
) -> BTreeMap<&'a String, Vec<String>> {
    let mut rows = BTreeMap::new();
    rows.extend(hosts.absent.iter().flatten().map(|host| {
        (
            &host.name,
            other_row(&host.name, "absent".to_owned(), &host.roles),
        )
    }));
    for host in hosts.failed.iter().flatten() {
        let admitted = rows.remove(&host.name);
        rows.insert(&host.name, failed_row(host, admitted, printer));
    }
    rows.extend(
        hosts
            .members
            .members
            .iter()
            .map(|member| (&member.name, member_row(member, printer))),
    );
    for (name, row) in &mut rows {
        row.push(versions.of(name));
    }
    rows
}

/// The table of `--all`, which also says when each host was last seen, and whether it is ephemeral.
fn table_with_last_seen(
    hosts: &Hosts,
    rows: BTreeMap<&String, Vec<String>>,
    last_seen: &BTreeMap<String, u64>,
) -> String {
    let reachable = hosts
        .members
        .members
        .iter()
        .filter(|member| member.state == MemberState::Reachable);
    let reachable: BTreeSet<&String> = reachable.map(|member| &member.name).collect();
    let ephemeral: BTreeMap<&String, String> = hosts
        .ephemeral
        .iter()
        .flatten()
        .map(|host| (&host.name, ephemeral_cell(host.forget_after_s)))
        .collect();
    let with_time = |(name, mut row): (&String, Vec<String>)| {
        let time = match last_seen.get(name) {
            _ if reachable.contains(name) => "now".to_owned(),
            Some(last_seen) => format_time(Some(*last_seen)),
            // Without join tokens, the cluster does not remember it.
            None => "unknown".to_owned(),
        };
        row.extend([time, ephemeral.get(name).cloned().unwrap_or_default()]);
        row
    };
    table_with_regions(&HEADERS, rows.into_iter().map(with_time).collect())
}

/// The names of the hosts of a site, which must have some.
fn names_in(
    site: &SiteName,
    members: &Members,
    failed: &[FailedHost],
) -> Result<BTreeSet<String>, CliError> {
    let hosts = members
        .members
        .iter()
        .chain(failed.iter().filter_map(|host| host.member.as_ref()));
    if let Some(others) = UnknownSite::among(
        site.as_str(),
        hosts.clone().filter_map(|host| host.site.as_deref()),
    ) {
        return Err(CliError::Refused(format!(
            "no host of the site {site} is known; {others}"
        )));
    }
    Ok(hosts
        .filter(|host| host.site.as_deref() == Some(site.as_str()))
        .map(|host| host.name.clone())
        .collect())
}

/// Stops sending clients to the services of a host.
pub(crate) async fn drain(
    client: &ApiClient,
    name: Option<&NodeName>,
    reason: Option<&Label>,
    wait: bool,
    allow_outage: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let name = name_or_own(client, name).await?;
    if !allow_outage {
        refuse_outage(client, Some(&name), |_| true, printer).await?;
    }
    let body = DrainMemberBody {
        id: None,
        reason: reason.map(ToString::to_string),
    };
    let advice = format!("`hivemind service drain {name}`");
    let result = act_on_host(client, &name, "drain", &body, &advice).await?;
    let services: Services = fetch_all(client, "/api/v1/services").await?;
    let drained: Vec<&str> = services
        .services
        .iter()
        .filter(|instance| instance.host == name)
        .map(|instance| instance.name.as_str())
        .collect();
    wait_for_clients(client, wait, Some(drained.as_slice()), printer).await?;
    printer.result(&result, |_| {
        format!(
            "{name} is drained: clients do not get its services until `hivemind resume {name}`\n"
        )
    })
}

/// Drains or resumes a host. If only a service has this name, the error names `service_command`.
async fn act_on_host(
    client: &ApiClient,
    name: &str,
    action: &str,
    body: &impl Serialize,
    service_command: &str,
) -> Result<ActionResult, CliError> {
    let path = format!("/api/v1/members/{name}/{action}");
    match client.post(&path, body).await {
        Err(CliError::Refused(reason)) if is_only_service(client, name).await => {
            Err(CliError::Refused(format!(
                "{reason}. {name} is a service: run {service_command} on its host"
            )))
        }
        result => result,
    }
}

async fn is_only_service(client: &ApiClient, name: &str) -> bool {
    if !matches!(find_host(client, name, "local").await, Ok(None)) {
        return false;
    }
    let services: Result<Services, _> = fetch_all(client, "/api/v1/services").await;
    services.is_ok_and(|all| all.services.iter().any(|listed| listed.name == name))
}

/// Sends clients to the services of a drained host again.
pub(crate) async fn resume(
    client: &ApiClient,
    name: Option<&NodeName>,
    printer: &Printer,
) -> Result<(), CliError> {
    let name = name_or_own(client, name).await?;
    let before = Lookup::run(find_host(client, &name, "linearizable")).await;
    let advice = format!("`hivemind service resume {name}`");
    let result = act_on_host(client, &name, "resume", &ActionBody::default(), &advice).await?;
    let before = before.or_note("whether the host was drained", printer);
    let remaining = remaining_drains(client, &name, printer).await;
    printer.result(&result, |_| match before.flatten() {
        None => format!("the host {name} is not drained now\n"),
        Some(host) if !host.drained => format!("the host {name} was not drained; nothing was changed\n"),
        Some(_) => match remaining.as_deref() {
            Some([]) => format!("{name} is resumed: clients get its services again, unless their health checks fail\n"),
            Some(_) => format!("{name} is resumed, but not all of its services are\n"),
            None => format!("{name} is resumed; a service that was drained separately stays drained\n"),
        },
    })?;
    for line in remaining.iter().flatten() {
        printer.note(line);
    }
    Ok(())
}

async fn plan(client: &ApiClient, args: &SetArgs) -> Result<Plan, CliError> {
    let name = &args.name;
    if !args.grants.removed.is_empty() {
        return Err(CliError::Usage(
            "with --ensure, the given grants replace all others; omit --revoke".to_owned(),
        ));
    }
    let mut plan = Plan::new("member", name);
    let admitted: AdmittedHosts =
        fetch_all(client, "/api/v1/admitted?consistency=linearizable").await?;
    let Some(host) = admitted
        .hosts
        .into_iter()
        .find(|host| host.name == name.as_str())
    else {
        return Err(plan.refusal("it has not joined. `hivemind members --all` lists all hosts"));
    };
    let (roles, mut warnings) = args.merged_roles(client, host.roles.clone()).await?;
    let grants: Vec<String> = args.grants.added.iter().map(ToString::to_string).collect();
    let grants = (args.no_grants || !grants.is_empty()).then_some(grants);

    // The same roles again would lift the limits that a join token has set for them.
    let has_other_roles = plan.compare_lists("roles", &host.roles, Some(&roles));
    plan.compare("voter", Some(host.voter), args.voter, ToString::to_string);
    plan.compare_lists("grants", &host.grants, grants.as_deref());
    if plan.has_changes() {
        if host.token.is_none() {
            return Err(plan.refusal(
                "it created the cluster and may do everything. Change its settings instead",
            ));
        }
        let body = PermissionsBody {
            roles: has_other_roles.then_some(roles),
            voter: args.voter,
            grants,
        };
        plan.post(format!("/api/v1/members/{name}/permissions"), &body);
    }
    let site = args.site.as_ref().map(ToString::to_string);
    let wanted = (site.is_some() || args.any_site).then_some(site.as_deref());
    if plan.compare("site", Some(host.site.as_deref()), wanted, |site| {
        site.unwrap_or("any").to_owned()
    }) {
        warnings.extend(new_site_warning(client, args.site.as_ref(), "set the site again").await?);
        plan.post(format!("/api/v1/members/{name}/site"), &SiteBody { site });
    }
    for warning in warnings {
        plan.warn(warning);
    }
    Ok(plan)
}

/// Changes what a host may do.
async fn set(client: &ApiClient, args: &SetArgs, printer: &Printer) -> Result<(), CliError> {
    let name = &args.name;
    let mut host = None;
    if args.changes_roles() || !args.grants.is_empty() {
        let admitted: AdmittedHosts = fetch_all(client, "/api/v1/admitted").await?;
        host = admitted
            .hosts
            .into_iter()
            .find(|host| host.name == name.as_str());
    }
    let (roles, grants) = host
        .map(|host| (host.roles, host.grants))
        .unwrap_or_default();
    let grants = args.grants.apply(&grants, name.as_str())?;
    let (roles, warnings) = args.merged_roles(client, roles).await?;
    let body = PermissionsBody {
        roles: args.changes_roles().then_some(roles),
        voter: args.voter,
        grants,
    };
    let result: PermissionsResult = client
        .post(&format!("/api/v1/members/{name}/permissions"), &body)
        .await?;
    printer.result(&result, |result| {
        let roles = describe_roles(&result.roles);
        let rest = match result.voter {
            true => "may become a voter, and may do everything with records".to_owned(),
            false => format!("has {}", describe_grants(&result.grants)),
        };
        format!("{name} may have {roles}, and {rest}\n")
    })?;
    note_unconfirmed(&result.unconfirmed, printer);
    warn_of_fork(client, printer).await;
    for warning in &warnings {
        printer.note(warning);
    }
    if !args.changes_roles() && args.voter.is_none() {
        return Ok(());
    }
    printer.note(&format!(
        "{name} uses this within some seconds, as far as its settings say so. If you changed them after its last start, restart its daemon"
    ));
    Ok(())
}

async fn set_site(
    client: &ApiClient,
    name: &NodeName,
    site: Option<&SiteName>,
    printer: &Printer,
) -> Result<(), CliError> {
    let warning = new_site_warning(client, site, "set the site again").await?;
    let result: SiteResult = client
        .post(
            &format!("/api/v1/members/{name}/site"),
            &SiteBody {
                site: site.map(ToString::to_string),
            },
        )
        .await?;
    printer.result(&result, |result| match &result.site {
        Some(site) => format!("{name} is admitted only for the site {site}\n"),
        None => format!("{name} may be in any site\n"),
    })?;
    if let Some(site) = site {
        printer.note(&format!(
            "unless it has that setting, set `site = \"{site}\"` on {name}, and restart its daemon"
        ));
    }
    if let Some(warning) = &warning {
        printer.note(warning);
    }
    Ok(())
}

/// The list of roles for the API, which contains the regions too. What is not given stays as it is
/// in `known`.
fn merge_roles(
    known: Vec<String>,
    given: Option<Vec<String>>,
    regions: Option<&[RegionName]>,
) -> Vec<String> {
    let split = |list: Vec<String>| -> (Vec<String>, Vec<String>) {
        list.into_iter().partition(|role| region_of(role).is_none())
    };
    let (known_roles, known_regions) = split(known);
    let (roles, given_regions) = given.map_or((known_roles, Vec::new()), split);
    let regions = match regions {
        Some(regions) => regions
            .iter()
            .map(|region| region.role().to_string())
            .collect(),
        None if given_regions.is_empty() => known_regions,
        None => given_regions,
    };
    [roles, regions].concat()
}
