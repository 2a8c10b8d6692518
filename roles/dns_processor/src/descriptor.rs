//! The role `dns_processor` for applications: its settings, and the half that runs the DNS server.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use hivemind_sections::DnsHandle;
use hivemind_types::role::{
    Apply, Check, CheckStatus, InstalledRole, Metric, MetricsReader, RoleContext, RoleDescriptor,
    RoleHandle, RoleSettings, Setting, SettingError, SettingValue,
};
use parking_lot::Mutex;

use crate::last_valid_store::LastValidStore;
use crate::reloaded_publishers::ReloadedPublishers;
use crate::role::{DnsProcessor, spec};
use crate::server::{
    DnsBindError, Server, Statistics, ZoneApplier, check_address, missing_address, usable_addresses,
};
use crate::zone::{LastValidSections, Zone, ZoneSettings};

/// The role `dns_processor`: answers DNS queries.
pub const ROLE: RoleDescriptor = RoleDescriptor {
    summary: "Answer DNS queries",
    spec,
    settings,
    create,
};

/// The port of an address without one.
const DEFAULT_PORT: u16 = 53;
/// The file in the data directory with the last valid sections.
const LAST_VALID_FILE: &str = "dns-last-valid";

fn settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "listen",
            ["127.0.0.1:5300"],
            "Addresses of the DNS server, UDP and TCP. The port is 53 if you omit it. Use specific addresses if another DNS server runs on this machine.",
        ),
        Setting::new(
            "zones",
            ["hive."],
            "DNS zones that this server answers for. The first is the cluster's own zone.",
        ),
        Setting::new(
            "publishers",
            [""; 0],
            "Limits which hosts can publish additional DNS records. Each entry has a DNS name and the hosts that may publish there and below: [\"example.org web* mail1\"]. Other names are open to all hosts.",
        ),
        Setting::new(
            "reflection_limit",
            64,
            "Limit against reflection attacks: how much more than its queries a client network gets over UDP in a second. A size such as \"1M\", or a number of KiB. Above it, responses are truncated and clients retry over TCP. Loopback and private networks have no limit. 0: no limit.",
        ),
    ]
}

/// The addresses at which the role answers with these settings.
///
/// # Errors
/// The setting `listen` is invalid.
pub fn listen_addresses(settings: &RoleSettings) -> Result<Vec<SocketAddr>, SettingError> {
    settings.get("listen", |value| value.addresses(DEFAULT_PORT))
}

fn create(settings: &RoleSettings) -> Result<InstalledRole, SettingError> {
    create_beside_consul(settings, None)
}

/// The role. It leaves the addresses with `standby_port` to Consul's agent, until its [`DnsHandle`]
/// takes them.
///
/// # Errors
/// A setting is invalid.
pub fn create_beside_consul(
    settings: &RoleSettings,
    standby_port: Option<u16>,
) -> Result<InstalledRole, SettingError> {
    let listen = listen_addresses(settings)?;
    if listen.is_empty() {
        return Err(SettingError::new(
            "listen",
            "the list is empty; write the addresses of the DNS server: [\"192.0.2.1:53\"]",
        ));
    }
    let includes = |all: &SocketAddr, one: &SocketAddr| {
        all != one
            && all.ip().is_unspecified()
            && all.port() != 0
            && (all.is_ipv4(), all.port()) == (one.is_ipv4(), one.port())
    };
    if let Some((all, one)) = listen
        .iter()
        .find_map(|all| Some((all, listen.iter().find(|one| includes(all, one))?)))
    {
        return Err(SettingError::new(
            "listen",
            format!("{all} includes {one}; remove one of the two"),
        ));
    }
    let zones = settings.get("zones", SettingValue::texts)?;
    let zones = ZoneSettings::new(&zones).map_err(|error| SettingError::new("zones", error))?;
    let publishers = settings.get("publishers", SettingValue::texts)?;
    let zones = zones
        .with_publishers(&publishers)
        .map_err(|error| SettingError::new("publishers", error))?;
    let reflection_limit =
        settings.get("reflection_limit", |value| value.size(1 << 10, 1 << 30))?;
    let reflection_limit = u32::try_from(reflection_limit).unwrap_or(u32::MAX);
    let role = DnsProcessor::new(zones.clone());
    let last_valid = Arc::clone(&role.last_valid);
    let publishers = Arc::clone(&role.publishers);
    let (addresses, listen) = listen
        .into_iter()
        .partition(|address| Some(address.port()) == standby_port);
    let standby = Arc::new(StandbyServer {
        addresses,
        server: Mutex::default(),
    });
    Ok((
        role,
        DnsServer {
            publishers,
            listen,
            standby,
            zones,
            reflection_limit,
            last_valid,
            running: None,
        },
    )
        .into())
}

/// Answers at the addresses of Consul's agent after the switch.
struct StandbyServer {
    addresses: Vec<SocketAddr>,
    /// `None` unless the role runs.
    server: Mutex<Option<Server>>,
}

impl StandbyServer {
    fn serve(&self, serves: bool) -> Result<(), String> {
        let mut server = self.server.lock();
        let Some(server) = server.as_mut() else {
            return Ok(());
        };
        if !serves {
            *server = server.twin();
        } else if server.addresses().is_empty() {
            server
                .listen_for_later(&self.addresses)
                .map_err(|error| error.to_string())?;
        }
        Ok(())
    }
}

/// Runs the DNS server of a node.
struct DnsServer {
    publishers: Arc<ReloadedPublishers>,
    listen: Vec<SocketAddr>,
    standby: Arc<StandbyServer>,
    zones: ZoneSettings,
    /// In bytes per second.
    reflection_limit: u32,
    /// Passes the stored sections to the pure half before the node starts.
    last_valid: Arc<OnceLock<Vec<LastValidSections>>>,
    running: Option<(Server, ZoneApplier)>,
}

impl Apply<Zone> for DnsServer {
    type Error = DnsBindError;

    async fn start(&mut self, node: RoleContext) -> Result<(), DnsBindError> {
        // The pure half needs the stored sections even if the server can only start later.
        let store = node
            .data_dir
            .map(|folder| LastValidStore::open(folder.join(LAST_VALID_FILE)));
        if let Some(store) = &store {
            self.last_valid
                .get_or_init(|| store.last_valid_sections().to_vec());
        }
        let mut server = Server::without_addresses(Zone::new(self.zones.clone()));
        server.listen_for_later(&self.listen)?;
        server.limit_reflection(self.reflection_limit);
        server.report_problems(node.problems);
        let mut applier = server.applier();
        if let Some(store) = store {
            applier = applier.with_store(store);
        }
        *self.standby.server.lock() = Some(server.twin());
        self.running = Some((server, applier));
        Ok(())
    }

    async fn apply(&mut self, zone: Arc<Zone>) -> Result<(), DnsBindError> {
        let (_, applier) = self
            .running
            .as_mut()
            .expect("the role is started before it gets a state");
        let Ok(()) = applier.apply(zone).await;
        Ok(())
    }

    async fn stop(&mut self) {
        if let Some((server, _)) = self.running.take() {
            server.stop().await;
        }
        let twin = self.standby.server.lock().take();
        if let Some(twin) = twin {
            twin.stop().await;
        }
    }

    fn handle(&self) -> Option<RoleHandle> {
        let publishers = Arc::clone(&self.publishers);
        let standby = Arc::clone(&self.standby);
        let mut zones: Vec<_> = self.zones.zones().collect();
        zones.sort_by_cached_key(|zone| *zone != self.zones.cluster());
        Some(Arc::new(DnsHandle {
            addresses: self
                .running
                .iter()
                .flat_map(|(server, _)| server.addresses())
                .copied()
                .collect(),
            zones: zones
                .iter()
                .map(|zone| zone.to_string().trim_end_matches('.').to_owned())
                .collect(),
            set_publishers: Box::new(move |rules| publishers.set(rules)),
            standby_addresses: standby.addresses.clone(),
            serve_standby_addresses: Box::new(move |serves| standby.serve(serves)),
        }))
    }

    fn metrics(&self) -> MetricsReader {
        let Some((server, _)) = &self.running else {
            return MetricsReader::default();
        };
        let read = server.statistics_reader();
        MetricsReader::new(move || metrics(&read()))
    }

    fn check(&self, is_running: bool) -> Vec<Check> {
        let usable = usable_addresses(&self.listen);
        let results: Vec<_> = usable
            .iter()
            .map(|address| (*address, check_address(*address)))
            .collect();
        let has_any = results
            .iter()
            .any(|(_, result)| !matches!(result, Err(DnsBindError::NotLocal { .. })));
        let unused = self
            .listen
            .iter()
            .filter(|address| !usable.contains(address) && !address.ip().is_unspecified());
        let unused = unused.map(|address| {
            (
                CheckStatus::Warn,
                format!("{address} is not used, because the kernel has no IPv6"),
            )
        });
        let checked = results.into_iter().map(|(address, result)| match result {
            Ok(()) if is_running && address.port() != 0 => (
                CheckStatus::Warn,
                format!("the running daemon does not use {address}: restart it to apply roles.dns_processor.listen"),
            ),
            Ok(()) => (CheckStatus::Ok, format!("{address} is free")),
            Err(DnsBindError::AddressInUse { .. }) if is_running => {
                (CheckStatus::Ok, format!("{address} is used by the daemon"))
            }
            Err(DnsBindError::NotLocal { .. }) if has_any => {
                (CheckStatus::Warn, missing_address(&address))
            }
            Err(error) => (
                CheckStatus::Fail,
                format!("roles.dns_processor.listen: {error}"),
            ),
        });
        checked
            .chain(unused)
            .map(|(status, message)| Check { status, message })
            .collect()
    }
}

fn metrics(statistics: &Statistics) -> Vec<Metric> {
    [
        (
            "hivemind_dns_answers_total",
            "DNS responses with records.",
            statistics.answers,
        ),
        (
            "hivemind_dns_no_data_total",
            "DNS responses for a name without records of the queried type.",
            statistics.no_data,
        ),
        (
            "hivemind_dns_nxdomain_total",
            "DNS responses for a name that does not exist.",
            statistics.nx_domain,
        ),
        (
            "hivemind_dns_servfail_total",
            "DNS responses with SERVFAIL, because the zone is not complete yet, or the host names of a service do not resolve.",
            statistics.serv_fail,
        ),
        (
            "hivemind_dns_refused_total",
            "DNS responses with REFUSED, for a name or type that is not served.",
            statistics.refused,
        ),
        (
            "hivemind_dns_truncated_total",
            "Truncated DNS responses.",
            statistics.truncated,
        ),
        (
            "hivemind_dns_limited_total",
            "DNS responses truncated by the reflection limit.",
            statistics.limited,
        ),
        (
            "hivemind_dns_malformed_total",
            "Packets that are not valid DNS queries.",
            statistics.malformed + statistics.form_err,
        ),
        (
            "hivemind_dns_unsent_total",
            "DNS responses that the operating system did not send.",
            statistics.unsent,
        ),
        (
            "hivemind_dns_connections_displaced_total",
            "TCP connections closed to make room for newer ones.",
            statistics.connections_displaced,
        ),
        (
            "hivemind_dns_connections_dropped_total",
            "TCP connections closed because the client was slow.",
            statistics.connections_dropped,
        ),
    ]
    .map(|(name, help, value)| Metric { name, help, value })
    .to_vec()
}
