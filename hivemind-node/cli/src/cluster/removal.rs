//! `hivemind leave`, `evict` and `member delete`. Each says what the cluster loses with the host,
//! and needs a confirmation.

use std::collections::BTreeSet;

use clap::Args;
use hivemind_api::model::{
    ActionBody, ActionResult, EvictedToken, HostQueues, HttpRouteList, MemberState,
};
use hivemind_client::internal::routes;
use hivemind_core::ids::NodeName;

use super::access::id_prefix::short_id;
use super::drain_checks::{Lookup, Outage};
use super::fork_warning::warn_of_fork;
use super::member_lookup::{find_host, member_name, name_or_own};
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::input::confirm;
use crate::terminal::printer::{Printer, counted};

// The options of all commands that remove a host.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct RemovalArgs {
    /// Do not ask for confirmation
    #[arg(long)]
    pub yes: bool,
    /// Also remove the last host that publishes a path with an include. That path then gets the status 503
    #[arg(long)]
    pub allow_outage: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Removal {
    Leave,
    Evict { keep_token: bool },
}

impl Removal {
    fn effect(self, name: &str) -> String {
        match self {
            Removal::Leave => format!(
                "this makes {name} leave the cluster. To return, it needs a new join token and an empty data \
                 directory"
            ),
            Removal::Evict { keep_token: true } => {
                format!("this removes {name} from the cluster, and revokes its key for good")
            }
            Removal::Evict { keep_token: false } => format!(
                "this removes {name} from the cluster, and revokes its key and the join token that \
                 admitted it for good"
            ),
        }
    }

    async fn run(
        self,
        client: &ApiClient,
        name: &str,
        args: RemovalArgs,
        printer: &Printer,
    ) -> Result<ActionResult, CliError> {
        let mut body = ActionBody {
            allow_outage: args.allow_outage,
            ..ActionBody::default()
        };
        let path = match self {
            Removal::Leave => format!("/api/v1/members/{name}/leave"),
            Removal::Evict { keep_token } => {
                body.keep_token = keep_token;
                format!("/api/v1/members/{name}/evict")
            }
        };
        let show_progress = || printer.progress(format!("removing {name}"));
        let progress = show_progress();
        let mut warnings = Vec::new();
        let lookup = Lookup::run(self.add_warnings(client, name, &mut warnings)).await;
        let warn = || {
            for warning in &warnings {
                printer.note(&format!("warning: {warning}"));
            }
            lookup.or_note("what the cluster loses with the host", printer);
        };
        if args.yes {
            let result = client.post(&path, &body).await?;
            drop(progress);
            warn();
            return Ok(result);
        }
        // The user is not asked to confirm what the voters would refuse.
        let dry_run = format!("{path}?dry_run=true");
        client.query::<ActionResult>(&dry_run, &body).await?;
        drop(progress);
        printer.note(&self.effect(name));
        warn();
        confirm(false, printer)?;
        let _progress = show_progress();
        client.post(&path, &body).await
    }

    /// Adds the consequences that the user may not expect. Those found before an error stay.
    async fn add_warnings(
        self,
        client: &ApiClient,
        name: &str,
        warnings: &mut Vec<String>,
    ) -> Result<(), CliError> {
        let is_eviction = self != Removal::Leave;
        if let Some(host) = find_host(client, name, "local").await? {
            if is_eviction && host.state == MemberState::Reachable {
                warnings.push(format!(
                    "{name} is still running. The removal stops its daemon, but not its applications"
                ));
            }
            warnings.extend(host.roles.iter().filter_map(|role| frozen_file(role, name)));
            // A host without roles publishes nothing.
            if !host.roles.is_empty() {
                warnings.extend(freed_server_names(client, name).await?);
                let outage = Outage::find(client, Some(name), |_| true).await?;
                if !outage.names.is_empty() {
                    warnings.push(outage.to_string());
                }
            }
        }
        // The voters refuse to let a host leave with queued events.
        if is_eviction {
            let found: HostQueues = client.get(&routes::queues().with("host", name)).await?;
            let queues = found.queues.iter();
            let events: u64 = queues.map(|queue| queue.waiting + queue.set_aside).sum();
            if events > 0 {
                let events = counted(events, "queued event");
                warnings.push(format!("{name} can no longer deliver its {events}"));
            }
        }
        Ok(())
    }
}

/// The file that a role of a removed host has written stays in use, but is not updated.
fn frozen_file(role: &str, host: &str) -> Option<String> {
    match role {
        "nginx" => Some(format!(
            "nginx on {host} keeps serving a frozen list of instances, and ignores drains and failures; send its clients to \
             another proxy, then delete its hivemind.conf (by default in /etc/nginx/conf.d) and reload nginx"
        )),
        "hosts_file" => Some(format!(
            "the hosts file of {host} keeps a frozen list of addresses; delete hivemind's lines from it"
        )),
        _ => None,
    }
}

/// A server name belongs to the hosts that serve it, so it is free when the last one is gone.
async fn freed_server_names(client: &ApiClient, host: &str) -> Result<Option<String>, CliError> {
    let list: HttpRouteList = client.get("/api/v1/http-routes").await?;
    let mut own = BTreeSet::new();
    let mut of_others = BTreeSet::new();
    for route in &list.routes {
        for publisher in &route.publishers {
            let names = if publisher == host {
                &mut own
            } else {
                &mut of_others
            };
            names.insert(route.server_name.as_str());
        }
    }
    let freed = Vec::from_iter(own.difference(&of_others).copied()).join(", ");
    Ok((!freed.is_empty()).then(|| {
        format!(
            "{host} is the only host of {freed}. Without it, any host can take such a server name \
             and keep it, unless `roles.nginx.publishers` reserves it"
        )
    }))
}

pub(crate) async fn leave(
    client: &ApiClient,
    name: Option<&NodeName>,
    args: RemovalArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let name = name_or_own(client, name).await?;
    let result = Removal::Leave.run(client, &name, args, printer).await?;
    printer.result(&result, |result| {
        format!("{} has left the cluster\n", member_name(&result.member))
    })
}

/// Names the credentials that a thief finds in the queue of a host.
async fn note_queued_secrets(client: &ApiClient, name: &NodeName, printer: &Printer) {
    let found: Result<HostQueues, CliError> =
        client.get(&routes::queues().with("host", name)).await;
    let queues = match found {
        Ok(found) => found.queues,
        Err(error) => {
            printer.note(&format!(
                "the credentials in the queue of {name} are unknown: {}",
                error.message().unwrap_or_default()
            ));
            Vec::new()
        }
    };
    for credential in queues.iter().flat_map(|queue| &queue.credentials) {
        printer.note(&format!(
            "the queue of {name} may hold the secret of the credential {}; after a theft, run `hivemind credential rotate {} --overlap 0s`",
            credential.label, credential.id
        ));
    }
}

pub(crate) async fn evict(
    client: &ApiClient,
    name: &NodeName,
    keep_token: bool,
    args: RemovalArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let removal = Removal::Evict { keep_token };
    let result = removal.run(client, name.as_str(), args, printer).await?;
    printer.result(&result, |result| {
        format!(
            "evicted {} and revoked its key\n",
            member_name(&result.member)
        )
    })?;
    warn_of_fork(client, printer).await;
    note_queued_secrets(client, name, printer).await;
    if !keep_token {
        printer.note(&format!(
            "if {name} was stolen, replace all credentials of its programs; without a link, it could not report them"
        ));
    }
    let Some(EvictedToken {
        id,
        usable,
        other_hosts,
    }) = &result.token
    else {
        return Ok(());
    };
    let id = short_id(id);
    if *usable {
        let advice = if keep_token {
            String::new()
        } else {
            format!("; to revoke it, run `hivemind token delete {id}`")
        };
        printer.note(&format!(
            "the join token {id}, which admitted {name}, can still be used{advice}"
        ));
    } else {
        printer.note(&format!(
            "the join token {id}, which admitted {name}, cannot be used any more"
        ));
    }
    if !other_hosts.is_empty() {
        printer.note(&format!(
            "the same token admitted {}; check them if {name} was stolen",
            other_hosts.join(", ")
        ));
    }
    Ok(())
}
