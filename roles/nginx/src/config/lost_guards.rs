//! Keeps the [guards](crate::guards) of a server name in force if no winning route has them, and gives
//! its certificate to all its paths.

use hivemind_sections::Guard;
use hivemind_types::ProblemSeverity;

use super::ownership::RouteChooser;
use super::sites::Sites;
use crate::claim::Claim;
use crate::data::NearRoutes;
use crate::route_faults::{Findings, of_all_proxies};

/// The route for each server name and path, sorted by both.
pub(super) fn guarded_routes<'a>(
    sites: &Sites<'a>,
    near: &'a NearRoutes,
    chooser: &mut RouteChooser<'a>,
    findings: &mut Findings,
) -> Vec<Claim<'a>> {
    let mut routes = Vec::new();
    for (name, site) in &sites.0 {
        let guards = near.guards.get(*name).map_or(&[][..], Vec::as_slice);
        let mut winners = chooser.winners(site, guards, findings);
        enforce(&mut winners, guards, findings);
        routes.extend(winners);
    }
    // Such a name gets a copy of the routes of its wildcard, so that its path can be closed.
    let without_routes = near
        .guards
        .iter()
        .filter(|(name, _)| !sites.0.contains_key(name.as_str()));
    for (name, guards) in without_routes {
        let Some(wildcard) = guards.iter().find_map(|guard| sites.wildcard_behind(guard)) else {
            continue;
        };
        let of_wildcard = routes.iter().filter(|route| route.name == wildcard);
        let mut copies = Vec::from_iter(of_wildcard.map(|route| Claim {
            name,
            ..route.clone()
        }));
        enforce(&mut copies, guards, findings);
        let position = routes.partition_point(|route| route.name < name.as_str());
        routes.splice(position..position, copies);
    }
    routes
}

/// `routes` are the winners of one server name. There is at least one.
fn enforce<'a>(routes: &mut Vec<Claim<'a>>, guards: &'a [Guard], findings: &mut Findings) {
    let secure = routes.iter().filter(|route| route.certificate.is_some());
    let mut certificate = secure
        .min_by_key(|route| route.published())
        .and_then(|route| route.certificate);
    for guard in guards {
        if routes.iter().any(|route| provides(route, guard)) {
            continue;
        }
        let mut symptom = of_all_proxies(&format!("guard/{}", guard.key()), problem(guard));
        match guard.path {
            Some(_) => {
                close(routes, guard);
                symptom = symptom.with_severity(ProblemSeverity::Critical);
            }
            None => certificate = Some(&guard.name),
        }
        findings.add(symptom);
    }
    for route in routes {
        route.certificate = route.certificate.or(certificate);
        if route.asks_for_automatic_certificate() {
            findings.automatic_names.insert(route.name.to_owned());
        }
    }
}

/// Whether a route gives the protection of a guard. Any certificate replaces another one.
pub(crate) fn provides(route: &Claim<'_>, guard: &Guard) -> bool {
    match guard.decoded_path() {
        Some(path) => route.path == path && route.content.include == Some(&guard.name),
        None => route.certificate.is_some(),
    }
}

/// The paths below keep the include, like those below any other.
fn close<'a>(routes: &mut Vec<Claim<'a>>, guard: &'a Guard) {
    let path = guard.decoded_path().expect("the guard is a valid include");
    let position = routes.partition_point(|route| route.path < path);
    if routes.get(position).is_none_or(|route| route.path != path) {
        let route = Claim {
            path,
            certificate: None,
            ..routes[0].clone()
        };
        routes.insert(position, route);
    }
    routes[position].content.include = Some(&guard.name);
    routes[position].lost_guard = Some(guard);
}

/// What clients get while no route has a guard, and what to do.
pub(crate) fn problem(guard: &Guard) -> String {
    let Guard { name, seen_in, .. } = guard;
    let host = &seen_in.host;
    let route = guard.key();
    let is_plain = |char: char| char.is_ascii_alphanumeric() || "-._/".contains(char);
    let argument = if route.chars().all(is_plain) {
        route.clone()
    } else {
        format!("'{}'", route.replace('\'', r"'\''"))
    };
    match guard.path {
        Some(_) => format!(
            "clients get the status 503 for `{route}`, because its include `{name}` is gone with the route of {host}; publish that \
             route on a host of the name, or open the path with `hivemind routes release {argument}`"
        ),
        None => format!(
            "`{route}` keeps the certificate `{name}`, although only a former route of {host} has named it; add it to a route of \
             the name, or return to plain HTTP with `hivemind routes release {argument}`"
        ),
    }
}
