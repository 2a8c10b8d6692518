//! What the executor asks the daemon during a rollout. A request may be lost, and does no harm if
//! it arrives twice.

use hivemind_core::wire::run::RunId;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Action {
    Read,
    /// Also asks the readers, and counts the connections.
    Survey,
    Drain,
    /// Discards the results of the checks.
    Recheck,
    Resume,
    /// Leaves the service drained, and reports that as a problem.
    Abandon,
    /// Only for a reboot: fails if the host has the last healthy instance of a service or tag.
    CheckServices,
    /// Only for a reboot: fails if a Raft group needs the vote of the host.
    CheckVotes,
    /// Only for a reboot: fails if a replica on the host is behind.
    CheckCaughtUp,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RolloutRequest {
    pub(crate) nonce: u128,
    /// Counts the requests of a turn.
    pub(crate) number: u64,
    pub(crate) run: RunId,
    pub(crate) service: String,
    pub(crate) action: Action,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct RolloutReply {
    pub(crate) nonce: u128,
    pub(crate) number: u64,
    /// The state after the action. The error is for people.
    pub(crate) state: Result<ServiceState, String>,
}

impl RolloutRequest {
    pub(crate) fn reply(&self, state: Result<ServiceState, String>) -> RolloutReply {
        RolloutReply {
            nonce: self.nonce,
            number: self.number,
            state,
        }
    }
}

/// A service on this host, without its instances in the registry. For a reboot, all services.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ServiceState {
    pub(crate) instances: Vec<InstanceState>,
    /// A drain that only waits for the next turn counts only in the reply to [`Action::Resume`].
    /// So if that turn halts, it resumes the service instead of abandoning it.
    pub(crate) has_rollout_drain: bool,
    /// After a survey: the readers that have answered.
    pub(crate) readers: Vec<ReaderState>,
    /// After a survey: the names of the other readers that were asked.
    pub(crate) silent_readers: Vec<String>,
    /// After a survey: the number of open TCP connections to the instances, or
    /// [`UNKNOWN_CONNECTIONS`].
    pub(crate) connections: usize,
}

/// The daemon cannot count the connections. This is a number, so that an executor of an older
/// version decodes it, and waits too.
pub(crate) const UNKNOWN_CONNECTIONS: usize = usize::MAX;

/// For a reboot, the host's own nginx is an instance with this id while it accepts connections. So
/// it must return like a service.
pub(crate) const PROXY_INSTANCE: &str = "@nginx";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct InstanceState {
    /// For a reboot, it is always `SERVICE:PORT`.
    pub(crate) id: String,
    /// For any reason, also together with its host.
    pub(crate) is_drained: bool,
    pub(crate) check: CheckResult,
    pub(crate) output: String,
}

/// The worst result among the checks of an instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum CheckResult {
    Unchecked,
    Pending,
    Passing,
    Warning,
    Failing,
}

/// What a DNS server, proxy or observer knows about the service.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ReaderState {
    pub(crate) name: String,
    /// It sends clients to an instance on this host.
    pub(crate) serves_host: bool,
    /// An instance on this host is not drained, but the reader does not know it as healthy.
    pub(crate) awaits_host: bool,
    /// Its clients can reach this host, and it has no healthy instance on another one.
    pub(crate) needs_host: bool,
    /// A proxy that accepts clients, but lacks changes of the service: the reader itself, or one
    /// with a silent daemon.
    pub(crate) outdated_proxy: Option<String>,
    /// The DNS servers with which it has no contact.
    #[serde(default)]
    pub(crate) silent_dns_servers: Vec<String>,
    /// A service or tag that it has only on this host, for people. It stays in the daemon.
    #[serde(skip)]
    pub(crate) last_instance_of: Option<String>,
}
