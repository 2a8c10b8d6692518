//! Says what to do after a failed validation, from what the probe has found.

use std::net::IpAddr;

use instant_acme::Problem;

use crate::acme::fault::{Fault, FaultKind, problem_type, quoted, with_detail};
use crate::acme::probe::{Obstacle, Probe};
use crate::acme::proxies::KnownProxy;

const PASS_ON: &str = "let it pass /.well-known/acme-challenge/ to the proxies";

/// The fault of an invalid order. `prober` is the proxy that has run the probe.
pub(crate) fn failed_validation(
    problem: &Problem,
    probe: &Probe,
    prober: &str,
    proxies: &[KnownProxy],
) -> Fault {
    // If the probe passes, only what differs for the CA can be the cause.
    let (words, difference) = match problem_type(problem) {
        "dns" => (
            "the CA cannot resolve the name",
            "check its records in public DNS, and DNSSEC",
        ),
        "connection" | "tls" => (
            "the CA cannot reach the name on port 80",
            "check that the firewall lets all countries in, and that public DNS has the same addresses",
        ),
        "unauthorized" | "incorrectResponse" => (
            "the CA got a wrong response",
            "check that public DNS has the same addresses, and that no CDN blocks the CA as a bot",
        ),
        _ => return Fault::refused(Fault::of_problem(problem).reason),
    };
    let mut obstacles: Vec<_> = (probe.0.iter())
        .filter_map(|(address, result)| Some((*address, result.as_ref().err()?)))
        .collect();
    // A dead proxy explains more than a stranger's address.
    obstacles.sort_by_cached_key(|(address, _)| proxy_at(*address, proxies).is_none());
    let advice = match obstacles.first() {
        Some((address, obstacle)) => about_obstacle(*address, obstacle, proxies),
        None if probe.0.is_empty() => {
            format!("{prober} finds no address for it in DNS; let it point to the proxies")
        }
        None => {
            let addresses: Vec<String> = probe.0.keys().map(ToString::to_string).collect();
            let addresses = addresses.join(", ");
            format!("{prober} gets the challenge through {addresses}, so {difference}")
        }
    };
    Fault {
        kind: FaultKind::NotValidated(probe.reach()),
        ..Fault::refused(with_detail(&format!("{words}; {advice}"), problem))
    }
}

fn proxy_at(address: IpAddr, proxies: &[KnownProxy]) -> Option<&KnownProxy> {
    proxies.iter().find(|one| one.addresses.contains(&address))
}

fn about_obstacle(address: IpAddr, obstacle: &Obstacle, proxies: &[KnownProxy]) -> String {
    match (obstacle, proxy_at(address, proxies)) {
        (
            _,
            Some(KnownProxy {
                name,
                is_running: false,
                ..
            }),
        ) => format!(
            "its address {address} is the proxy {name}, which is down; start that, or remove the address from DNS"
        ),
        (Obstacle::Silent(reason), Some(KnownProxy { name, .. })) => format!(
            "its address {address} is the proxy {name}, which does not respond on port 80 ({reason}); check nginx and the firewall there"
        ),
        (Obstacle::Response { status, .. }, Some(KnownProxy { name, .. })) => format!(
            "its address {address} is the proxy {name}, which responds to the challenge with {status}; see `hivemind problems`"
        ),
        (Obstacle::Silent(reason), None) => {
            let mut advice = format!(
                "its address {address} does not respond on port 80 ({reason}); open the firewall, or remove the address from DNS"
            );
            if let Some(down) = proxies.iter().find(|proxy| !proxy.is_running) {
                advice += &format!(". It may belong to the proxy {}, which is down", down.name);
            }
            advice
        }
        (Obstacle::Response { status, server }, None) => {
            let server = server.as_ref().map(|name| format!(" ({})", quoted(name)));
            format!(
                "another server{} responds at {address} with {status}; let the name point to the proxies, or if that is a CDN, {PASS_ON}",
                server.unwrap_or_default()
            )
        }
        (Obstacle::Redirect(url), _) => {
            // The token differs in each probe.
            let url = quoted(url.split("hivemind-probe-").next().unwrap_or(url));
            format!(
                "the server at {address} redirects the challenge to {url}, which lacks it; {PASS_ON} without a redirect"
            )
        }
        (Obstacle::RedirectLoop, _) => {
            format!("the server at {address} redirects the challenge in a loop; {PASS_ON}")
        }
    }
}
