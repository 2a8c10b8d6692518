//! `hivemind routes`: the HTTP routes, and what each proxy does with them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use clap::Subcommand;
use hivemind_api::model::{HttpRouteList, ListedRoute, ReleaseRouteBody, ReleaseRouteResult};
use hivemind_api::text_table::table;
use hivemind_core::host_list;
use hivemind_sections::{Url, describe_target, is_server_name_of};

use super::configs::note_if_incomplete;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::system_clock::format_time;
use crate::terminal::printer::Printer;

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum RoutesSubcommand {
    /// Open a path whose include has lost its last publisher
    ///
    /// Until then, the path gets the status 503. Afterwards, the other routes of the name serve it, without that include.
    #[command(after_help = "Example:\n  hivemind routes release www.example.org/admin/")]
    Release {
        /// Server name and path. Only a server name ends a certificate that has lost its last publisher
        route: String,
    },
}

pub(crate) async fn run(
    client: &ApiClient,
    name: Option<&str>,
    subcommand: Option<&RoutesSubcommand>,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        None => list(client, name, printer).await,
        Some(RoutesSubcommand::Release { route }) => release(client, route, printer).await,
    }
}

async fn release(client: &ApiClient, route: &str, printer: &Printer) -> Result<(), CliError> {
    let body = ReleaseRouteBody {
        route: route.to_owned(),
    };
    let result: ReleaseRouteResult = client.post("/api/v1/proxy/release", &body).await?;
    printer.result(&result, |ReleaseRouteResult { guard, .. }| {
        let kind = match guard.path {
            Some(_) => "include",
            None => "certificate",
        };
        format!("{route} is now served without the {kind} {}\n", guard.name)
    })?;
    if !result.unreached_proxies.is_empty() {
        let proxies = host_list(result.unreached_proxies.iter().map(String::as_str));
        printer.note(&format!(
            "no response from {proxies}; if `hivemind problems` lists the route again later, repeat this command"
        ));
    }
    Ok(())
}

async fn list(client: &ApiClient, name: Option<&str>, printer: &Printer) -> Result<(), CliError> {
    let mut list: HttpRouteList = client.get("/api/v1/http-routes").await?;
    if let Some(name) = name {
        // People paste the address from their browser.
        let name = Url::split(name).host().to_ascii_lowercase();
        list.routes
            .retain(|route| is_server_name_of(&route.server_name, &name));
        if list.routes.is_empty() && list.complete {
            return Err(CliError::Refused(format!(
                "no host publishes a route for `{name}`; `hivemind routes` lists all"
            )));
        }
    }
    printer.data(&list, |list| routes_table(list) + &reasons(list))?;
    if list.complete && list.routes.is_empty() {
        printer.note("no host publishes a route; add `[[http]]` to a host file");
    } else if list.complete && list.proxies.is_empty() {
        printer.note("no host has the role nginx, so no proxy serves these routes");
    }
    note_if_incomplete(printer, list.complete, "routes");
    Ok(())
}

fn routes_table(list: &HttpRouteList) -> String {
    let row = |route: &ListedRoute| {
        let healthy = match route.service {
            Some(_) => format!("{} of {}", route.healthy, route.instances),
            None => String::new(),
        };
        let serving = route.proxies.iter().filter(|one| one.served == Some(true));
        vec![
            format!("{}{}", route.server_name, route.path),
            target(route),
            healthy,
            host_list(route.publishers.iter().map(String::as_str)),
            certificate(route),
            format!("{} of {}", serving.count(), route.proxies.len()),
        ]
    };
    table(
        &[
            "ROUTE",
            "TARGET",
            "HEALTHY",
            "PUBLISHERS",
            "CERTIFICATE",
            "PROXIES",
        ],
        list.routes.iter().map(row),
    )
}

fn target(route: &ListedRoute) -> String {
    describe_target(
        route.service.as_deref(),
        route.include.as_deref(),
        route.redirect.as_deref(),
    )
}

/// The name of the certificate, with the earliest expiry on any proxy.
fn certificate(route: &ListedRoute) -> String {
    let Some(name) = &route.certificate else {
        return String::new();
    };
    let expiries = route.proxies.iter();
    let Some(expiry) = expiries.filter_map(|one| one.certificate_expires_ms).min() else {
        return name.clone();
    };
    let renewals = route.proxies.iter();
    match renewals.filter_map(|one| one.certificate_renewal_ms).min() {
        Some(renewal) => format!("{name}, expires {}, renews {}", date(expiry), date(renewal)),
        None => format!("{name}, expires {}", date(expiry)),
    }
}

fn date(unix_ms: u64) -> String {
    let time = format_time(Some(unix_ms));
    time.split('T').next().unwrap_or(&time).to_owned()
}

/// Why proxies do not serve routes. A proxy that says nothing about any route gets only one line.
fn reasons(list: &HttpRouteList) -> String {
    let mut text = String::new();
    let mut unknown = BTreeMap::new();
    for route in &list.routes {
        let mut by_reason: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for one in &route.proxies {
            match (one.served, &one.reason) {
                (None, Some(reason)) => drop(unknown.insert(&one.proxy, reason)),
                (Some(_), Some(reason)) => by_reason.entry(reason).or_default().push(&one.proxy),
                (_, None) => {}
            }
        }
        for (reason, proxies) in by_reason {
            let _ = writeln!(
                text,
                "{}{} to {} is not served by {}: {reason}",
                route.server_name,
                route.path,
                target(route),
                host_list(proxies.into_iter())
            );
        }
    }
    // For a route that is not served, its reason has the same.
    let serving = list.routes.iter().flat_map(|route| &route.proxies);
    let errors = serving.filter(|one| one.served == Some(true));
    for error in BTreeSet::from_iter(errors.filter_map(|one| one.certificate_error.as_ref())) {
        let _ = writeln!(text, "{error}");
    }
    for (proxy, reason) in unknown {
        let _ = writeln!(text, "the routes of {proxy} are unknown: {reason}");
    }
    if text.is_empty() {
        text
    } else {
        format!("\n{text}")
    }
}
