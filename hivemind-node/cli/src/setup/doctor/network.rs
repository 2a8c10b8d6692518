//! Checks the ports of this host, and the connections to seeds.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;

use hivemind_api::Anonymous;
use hivemind_api::model::Status;
use hivemind_base::net::{listen as listen_http, listen_early};
use hivemind_core::keys::Keys as _;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_daemon::roles::is_own_address;
use hivemind_daemon::settings_file::NodeSettings;
use hivemind_pki::NodeIdentity;
use hivemind_runtime::Seed;
use hivemind_runtime::enroll::{EnrollError, check_reachable, own_addresses, renew_certificate};
use hivemind_storage::read_last_members;
use hivemind_transport::{has_small_mtu, open_udp_socket};
use tokio::task::JoinSet;

use super::{CheckResult, CheckStatus, fail, ok, warn};

/// Checks that the node's ports are free, or used by the daemon. `daemon` is its status, if it is
/// running.
pub(super) fn check_ports(settings: &NodeSettings, daemon: Option<&Status>) -> Vec<CheckResult> {
    let is_running = daemon.is_some();
    let mut checks = vec![
        port_result(
            "peers",
            settings.listen,
            "listen",
            is_running,
            open_udp_socket(settings.listen).err(),
        ),
        port_result(
            "http",
            settings.http.listen,
            "http.listen",
            is_running,
            listen_http(settings.http.listen).err(),
        ),
    ];
    for &address in &settings.http.plaintext {
        checks.push(port_result(
            "http",
            address,
            "http.plaintext",
            is_running,
            listen_early(address).err(),
        ));
        let access = match settings.http.plaintext_anonymous {
            Anonymous::None => continue,
            Anonymous::Read => "read the state of the cluster and its records",
            Anonymous::Write => {
                "read the state of the cluster, and change its records and the registry"
            }
        };
        let advice = "if that is not only containers or a trusted network, limit it with a firewall, or remove it from http.plaintext";
        checks.push(warn(
            "http",
            format!("everybody who reaches {address} can {access}; {advice}"),
        ));
    }
    checks
}

/// Warns about addresses in the settings that this machine does not have, for example after a move.
pub(super) fn check_addresses(settings: &NodeSettings) -> impl Iterator<Item = CheckResult> {
    let foreign = settings
        .addresses
        .iter()
        .map(SocketAddr::ip)
        .filter(|ip| !settings.behind_nat && !is_own_address(*ip));
    foreign.map(|ip| {
        warn(
            "addresses",
            format!("this machine does not have the address {ip}; unless other nodes reach it there by NAT, change `addresses`"),
        )
    })
}

/// The check result for an attempt to bind a port.
fn port_result(
    check: &'static str,
    address: SocketAddr,
    setting: &str,
    is_running: bool,
    error: Option<io::Error>,
) -> CheckResult {
    let Some(error) = error else {
        return if is_running && address.port() != 0 {
            warn(
                check,
                format!("the running daemon does not use {address}: restart it to apply {setting}"),
            )
        } else {
            ok(check, format!("{address} is free"))
        };
    };
    match error.kind() {
        io::ErrorKind::AddrInUse if is_running => {
            ok(check, format!("{address} is used by the daemon"))
        }
        io::ErrorKind::AddrInUse => fail(
            check,
            format!(
                "{address} is used by another program, or by a daemon that does not answer; stop it, or change {setting}"
            ),
        ),
        io::ErrorKind::PermissionDenied => fail(
            check,
            format!(
                "no permission to use {address}: run the daemon with CAP_NET_BIND_SERVICE, like the systemd unit, or set {setting} to a port above 1023"
            ),
        ),
        io::ErrorKind::AddrNotAvailable => fail(
            check,
            format!("{address} is not an address of this host; change {setting}"),
        ),
        _ => fail(check, format!("{address}: {error}; change {setting}")),
    }
}

/// At most this many known members are asked if the seeds do not respond.
const MAX_ASKED_MEMBERS: usize = 5;

/// The members that this node knew last, except those on other ships. Their addresses may belong to
/// any machine here.
fn known_members(settings: &NodeSettings) -> Vec<MemberInfo> {
    let mut members = read_last_members(&settings.data_dir);
    let site = members
        .iter()
        .find(|member| member.name == settings.name)
        .and_then(MemberInfo::site)
        .map(str::to_owned);
    members.retain(|member| !member.is_aboard() || member.site() == site.as_deref());
    members
}

/// The addresses of the few members to ask, preferably possible voters.
fn addresses_to_ask(mut members: Vec<MemberInfo>) -> impl Iterator<Item = SocketAddr> {
    members.sort_by_cached_key(|member| !member.voter_eligible);
    members
        .into_iter()
        .filter_map(|member| member.addresses.first().copied())
        .take(MAX_ASKED_MEMBERS)
}

/// Names the seeds and known members that only small packets reach.
pub(super) async fn check_mtu(settings: &NodeSettings) -> Option<CheckResult> {
    let mut members = known_members(settings);
    members.retain(|member| member.name != settings.name);
    let addresses: BTreeSet<SocketAddr> = addresses_to_ask(members)
        .chain(settings.seeds.iter().filter_map(Seed::address))
        .collect();
    let check = |address| async move { has_small_mtu(address).await.then_some(address) };
    let checks: JoinSet<_> = addresses.into_iter().map(check).collect();
    let mut affected: Vec<String> = checks
        .join_all()
        .await
        .iter()
        .flatten()
        .map(SocketAddr::to_string)
        .collect();
    if affected.is_empty() {
        return None;
    }
    affected.sort_unstable();
    let advice = "raise the MTU of the interfaces and tunnels on the way to at least 1280";
    Some(fail(
        "mtu",
        format!(
            "small packets reach {}, but those with 1200 bytes of data do not; {advice}",
            affected.join(", ")
        ),
    ))
}

/// Resolves the names of the seeds. With an identity, also connects to the seeds and checks the
/// membership. Pass it only if the daemon is not running: the daemon connects to the seeds itself.
pub(super) async fn check_seeds(
    settings: &NodeSettings,
    identity: Option<&NodeIdentity>,
) -> Vec<CheckResult> {
    let mut checks = Vec::new();
    let mut reachable = Vec::new();
    for seed in &settings.seeds {
        let addresses = match seed.resolve().await {
            Ok(addresses) => addresses,
            Err(error) => {
                checks.push(warn(
                    "seed",
                    format!("cannot resolve {seed}: {error}; check the spelling and the DNS resolver of this host"),
                ));
                continue;
            }
        };
        for address in addresses {
            let shown = if seed.address().is_some() {
                seed.to_string()
            } else {
                format!("{seed} ({address})")
            };
            let Some(identity) = identity else { continue };
            checks.push(match check_reachable(identity, address).await {
                Ok(_) => {
                    reachable.push(address);
                    ok("seed", format!("{shown} answers"))
                }
                Err(error) => warn(
                    "seed",
                    format!("{shown} {error}: check that the node is running, and that firewalls allow this UDP port"),
                ),
            });
        }
    }
    let Some(identity) = identity else {
        return checks;
    };
    let mut result: Option<CheckResult> = None;
    if !reachable.is_empty() {
        result = Some(check_membership(settings, identity, &reachable).await);
    }
    // The seeds may have left the cluster, or were evicted like this node.
    if result
        .as_ref()
        .is_none_or(|result| result.status == CheckStatus::Warn)
    {
        result = ask_known_members(settings, identity).await.or(result);
    }
    checks.extend(result);
    checks
}

/// Looks for a process on another machine that runs with this node's key. While it runs, the daemon
/// of this machine does not start.
pub(super) async fn check_other_instance(
    settings: &NodeSettings,
    identity: &NodeIdentity,
) -> Option<CheckResult> {
    let key = identity.keys().public();
    let (own, others): (Vec<_>, Vec<_>) = known_members(settings)
        .into_iter()
        .partition(|member| member.key == key);
    let asked = addresses_to_ask(others)
        .chain(settings.seeds.iter().filter_map(Seed::address))
        .collect();
    let mut addresses: Vec<SocketAddr> = own
        .into_iter()
        .flat_map(|member| member.addresses)
        .collect();
    addresses.extend(own_addresses(identity, asked).await);
    addresses.retain(|address| !is_own_address(address.ip()));
    addresses.sort_unstable();
    addresses.dedup();
    for address in addresses {
        if check_reachable(identity, address).await == Ok(Some(key)) {
            let name = &settings.name;
            let folder = settings.data_dir.display();
            let message = format!(
                "the machine at {} runs with the key of {name}, so the daemon does not start \
                 here: one of the two has a copy of the other's data directory. If this machine \
                 is not {name}, delete {folder} and node.toml, and join under another name",
                address.ip()
            );
            return Some(fail("identity", message));
        }
    }
    None
}

/// Has members that this node knew last check its membership. `None` if none of them responds.
async fn ask_known_members(
    settings: &NodeSettings,
    identity: &NodeIdentity,
) -> Option<CheckResult> {
    let mut members = known_members(settings);
    members.retain(|member| member.name != settings.name);
    let mut result = None;
    for address in addresses_to_ask(members) {
        if check_reachable(identity, address).await.is_ok() {
            let answer = check_membership(settings, identity, &[address]).await;
            let is_final = answer.status != CheckStatus::Warn;
            result = Some(answer);
            if is_final {
                break;
            }
        }
    }
    result
}

/// Checks that the cluster still accepts this node's key, by requesting a certificate. The
/// certificate is discarded.
async fn check_membership(
    settings: &NodeSettings,
    identity: &NodeIdentity,
    reachable: &[SocketAddr],
) -> CheckResult {
    match renew_certificate(identity, &settings.name, reachable).await {
        Ok(_) => ok("membership", "the cluster accepts the node's key"),
        Err(EnrollError::Refused(reason)) => {
            let message = format!(
                "{reason}. The data directory is {}",
                settings.data_dir.display()
            );
            fail("membership", message)
        }
        Err(error) => warn(
            "membership",
            format!("cannot check whether the cluster accepts the node's key: {error}"),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_may_only_be_used_by_the_running_daemon() {
        let address: SocketAddr = "127.0.0.1:6550".parse().unwrap();
        let status = |is_running, error: Option<io::ErrorKind>| {
            port_result(
                "peers",
                address,
                "listen",
                is_running,
                error.map(io::Error::from),
            )
            .status
        };
        assert_eq!(status(false, None), CheckStatus::Ok);
        assert_eq!(status(true, None), CheckStatus::Warn);
        assert_eq!(
            status(true, Some(io::ErrorKind::AddrInUse)),
            CheckStatus::Ok
        );
        assert_eq!(
            status(false, Some(io::ErrorKind::AddrInUse)),
            CheckStatus::Fail
        );
        assert_eq!(
            status(false, Some(io::ErrorKind::PermissionDenied)),
            CheckStatus::Fail
        );
    }
}
