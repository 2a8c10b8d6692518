//! `hivemind restore --all-hosts-lost`: frees the names of the hosts in the backup, and lets new
//! machines take their places.

use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::view::View;
use hivemind_core::wire::access::{EnrolledKey, Label, NodePermissions, RolePermissions};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::site::SiteName;
use hivemind_daemon::settings_file::NodeSettings;
use hivemind_runtime::{JoinTokenRequest, NodeHandle};
use serde::Serialize;
use tokio::task::JoinSet;

use crate::cluster::access::tokens::join_command;
use crate::error::CliError;
use crate::setup::init::wait_until_leader;
use crate::terminal::printer::Printer;

/// The TTL of the join tokens.
const TOKEN_TTL: Duration = Duration::from_hours(24);
/// The number of evictions that are proposed at once.
const AT_ONCE: usize = 64;

/// Hosts that had the same roles and permissions, and the command that joins each of them.
#[derive(Serialize)]
pub(super) struct Rejoin {
    pub(super) hosts: Vec<NodeName>,
    pub(super) command: String,
}

/// Runs the restored voter until it has evicted all other hosts, and created tokens for their
/// successors.
pub(super) async fn replace_hosts(
    settings: &NodeSettings,
    printer: &Printer,
) -> Result<Vec<Rejoin>, CliError> {
    let _progress = printer.progress("freeing the names of the lost hosts".to_owned());
    let node = hivemind_daemon::node_builder(settings)
        .start()
        .await
        .map_err(CliError::refused)?;
    let result = replace_at(node.handle(), printer).await;
    node.stop().await;
    result
}

async fn replace_at(node: &NodeHandle, printer: &Printer) -> Result<Vec<Rejoin>, CliError> {
    wait_until_leader(node).await?;
    let stopped = || CliError::refused("the node has stopped; try again");
    let (view, mut hosts) = node.view().zip(node.admitted().await).ok_or_else(stopped)?;
    let fixed_sites = node
        .query(|machine| machine.queries().fixed_sites())
        .await
        .map_err(|_| stopped())?
        .unwrap_or_default();
    let ephemeral = node
        .query(|machine| machine.queries().ephemeral_hosts())
        .await
        .map_err(|_| stopped())?
        .unwrap_or_default();
    hosts.retain(|host| {
        view.member(view.node)
            .is_some_and(|own| own.key != host.key)
    });
    hosts.sort_unstable_by(|one, other| one.info.name.cmp(&other.info.name));
    for some in hosts.chunks(AT_ONCE) {
        let evict = |host: &EnrolledKey| {
            let member = view.cluster_state.member_by_key(&host.key);
            let leave = member.map(|member| ControlOperation::Leave {
                node: member.node,
                reason: LeaveReason::Evicted,
            });
            let node = node.clone();
            let name = host.info.name.clone();
            let command = leave.unwrap_or(ControlOperation::RevokeEnrollment { key: host.key });
            async move { (name, node.propose(command).await) }
        };
        let outcomes = some
            .iter()
            .map(evict)
            .collect::<JoinSet<_>>()
            .join_all()
            .await;
        for (name, _) in outcomes
            .iter()
            .filter(|(_, outcome)| !matches!(outcome, Outcome::Committed { .. }))
        {
            printer.note(&format!(
                "the name {name} is not free yet; before the host joins, run `hivemind member delete {name}` here"
            ));
        }
    }
    // The tokens below would make their successors lasting hosts.
    hosts.retain(|host| !ephemeral.contains_key(&host.key));
    if !ephemeral.is_empty() {
        printer.note("ephemeral hosts get no command; give their new machines a token of `hivemind token create --ephemeral`");
    }
    let mut groups: Vec<(NodePermissions, Option<&SiteName>, Rejoin)> = Vec::new();
    for host in &hosts {
        let site = fixed_sites.get(&host.key);
        let (permissions, command) = successor_of(host, site, &view);
        match groups.iter_mut().find(|(same, same_site, rejoin)| {
            *same == permissions && *same_site == site && rejoin.command == command
        }) {
            Some((_, _, rejoin)) => rejoin.hosts.push(host.info.name.clone()),
            None => groups.push((
                permissions,
                site,
                Rejoin {
                    hosts: vec![host.info.name.clone()],
                    command,
                },
            )),
        }
    }
    let mut rejoins = Vec::new();
    for (permissions, site, Rejoin { hosts, command }) in groups {
        let label = Label::new("restore").map_err(CliError::refused)?;
        let uses = u32::try_from(hosts.len()).unwrap_or(u32::MAX);
        let request = JoinTokenRequest {
            label,
            permissions,
            ttl: TOKEN_TTL,
            uses,
        };
        let token = match site {
            Some(site) => {
                node.create_token_for_site(request, site.clone(), None)
                    .await
            }
            None => node.create_token(request).await,
        };
        let token = token.map_err(CliError::refused)?;
        rejoins.push(Rejoin {
            hosts,
            command: command.replace("TOKEN", &token.line()),
        });
    }
    Ok(rejoins)
}

/// What the successor of a host may do, and its command with `TOKEN` in place of the token.
fn successor_of(
    host: &EnrolledKey,
    fixed_site: Option<&SiteName>,
    view: &View,
) -> (NodePermissions, String) {
    let mut permissions = host.info.permissions.clone();
    let member = view.cluster_state.member_by_key(&host.key);
    let roles: Vec<_> = match member {
        Some(member) => member.roles.iter().map(|role| role.name.clone()).collect(),
        None => permissions
            .roles
            .iter()
            .map(|role| role.name.clone())
            .collect(),
    };
    // The host that has created the cluster needed no permissions.
    if host.info.token.is_none() {
        permissions.roles = roles
            .iter()
            .map(|name| RolePermissions {
                name: name.clone(),
                publishes: None,
                subscribes: None,
            })
            .collect();
        permissions.voter = true;
    }
    let is_voter = member.map_or(permissions.voter, |member| member.voter_eligible);
    let mut command = join_command(
        &Vec::from_iter(roles.iter().map(ToString::to_string)),
        is_voter,
    );
    let last_known = member.or_else(|| {
        Some(
            &view
                .cluster_state
                .absent_hosts()
                .get(&host.info.name)?
                .member,
        )
    });
    if let Some(site) = fixed_site
        .map(SiteName::as_str)
        .or_else(|| last_known?.site())
    {
        command = format!("{command} --site {site}");
    }
    if last_known.is_some_and(|member| member.is_behind_nat()) {
        command += " --behind-nat";
    }
    (permissions, command)
}
