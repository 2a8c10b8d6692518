//! What the executor asks the daemon during a rollout. A request may be lost, and does no harm if
//! it arrives twice.
//!
//! The root service can be older than the daemon, so the released messages cannot grow. A request
//! has its [`Scope`] beside it, and a reply its [`Details`] or its [`Observation`].

use std::collections::BTreeSet;

use hivemind_core::wire::run::RunId;
use hivemind_records::RolloutProgress;
use hivemind_sections::RequestCount;
use hivemind_types::{Standing, Substitutes};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Action {
    Read,
    /// Also asks the readers, and counts the connections.
    Survey,
    Drain,
    /// Discards the results of the checks.
    Recheck,
    Resume,
    /// Leaves the instances drained unless clients need them, and reports that as a problem.
    Abandon,
    /// Only for a reboot: fails if the host has the last healthy instance of a service or tag.
    CheckServices,
    /// Only for a reboot: fails if a Raft group needs the vote of the host.
    CheckVotes,
    /// Only for a reboot: fails if a replica on the host is behind.
    CheckCaughtUp,
    /// A survey that also finds the substitutes, and asks the region about the other turns.
    Guard,
    /// Ends the drain of instances that the command has not changed.
    Undrain,
    /// A read for the verdict on a release.
    Verify,
    /// A read. Only a turn that version 0.1.5 has begun sends it, like `DrainFaulty`.
    Watch,
    DrainFaulty,
    /// Lets another host have the slot of this turn.
    Pause,
    /// Takes the slot back, if it is free.
    Continue,
    Observe(WatchRequest),
    /// Records that the instances have the release with this name.
    SetRelease(String),
    /// Like `Abandon`, but only if clients get a healthy instance instead. Otherwise it does nothing.
    DrainIfReplaced,
    /// Tells the region that the release has failed after the success of its turn, with the reason.
    Fail(String),
}

/// What a turn wants to know about its release.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WatchRequest {
    /// The daemon watches all instances but these. `None`: it watches none.
    pub(crate) unchanged: Option<BTreeSet<String>>,
    /// Whether their checks run often for another moment.
    pub(crate) hurries_checks: bool,
    pub(crate) counts_requests: bool,
    pub(crate) asks_region: bool,
}

/// The reply to a [`WatchRequest`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Observation {
    /// What has failed since the last request.
    pub(crate) fault: Option<Fault>,
    pub(crate) traffic: Option<Vec<Series>>,
    pub(crate) progress: Option<RolloutProgress>,
}

/// A failure of changed instances after their resume.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Fault {
    /// For people.
    pub(crate) reason: String,
    /// The ids of the watched instances that have not failed.
    pub(crate) unaffected: BTreeSet<String>,
    /// Whether other instances have done better, which rules out a cause that is common to all.
    pub(crate) is_compared: bool,
}

/// The requests that one proxy has sent to an instance of this host, or to several on other hosts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Series {
    /// `None` for other hosts.
    pub(crate) id: Option<String>,
    /// Whether this rollout has changed them.
    pub(crate) is_changed: bool,
    /// Whether they are in rotation.
    pub(crate) is_served: bool,
    /// The seconds in which requests began, each with its age.
    pub(crate) seconds: Vec<(u32, RequestCount)>,
}

/// The instances of the service that a request is not about, by their ids. Any new instance belongs
/// to the current step, because a release can register under another id.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Scope {
    pub(crate) others: BTreeSet<String>,
    /// Those of `others` that the turn has not changed yet.
    pub(crate) pending: BTreeSet<String>,
}

/// The instance for which a command runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Instance {
    pub(crate) id: String,
    /// 0 if it has none.
    pub(crate) port: u16,
}

/// What a [`ServiceState`] says since version 0.1.5.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Details {
    pub(crate) standing: Standing,
    /// Whether all instances are workers, which have no clients.
    pub(crate) is_worker: bool,
    /// The instance that a turn should change first: one that serves no clients, if there is any.
    pub(crate) first_instance: Option<Instance>,
    /// After a guard: what clients get without the instances.
    pub(crate) substitutes: Substitutes,
    /// After a guard: a service or tag without a healthy substitute, for people.
    pub(crate) last_instance_of: Option<String>,
    /// After a guard or a resume, if the region has responded.
    pub(crate) progress: Option<RolloutProgress>,
    /// After a survey in a reboot: what has failed since the resume, for people.
    pub(crate) fault: Option<String>,
    /// After a pause or its end: whether the region has agreed.
    pub(crate) is_accepted: bool,
}

impl Details {
    /// Why a turn cannot go on without a healthy substitute, for people.
    pub(crate) fn refusal(&self, advice: &str) -> String {
        match &self.last_instance_of {
            Some(name) => format!(
                "this host has the last healthy instance of {name}; {advice}, or pass --allow-outage"
            ),
            None => {
                "no DNS server, proxy or observer can tell whether another instance is healthy; \
                     start a node with the role observer, or pass --allow-outage"
                    .to_owned()
            }
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RolloutRequest {
    pub(crate) nonce: u128,
    /// Counts the requests of a turn.
    pub(crate) number: u64,
    pub(crate) run: RunId,
    pub(crate) service: String,
    pub(crate) action: Action,
    /// It travels beside the request.
    #[serde(skip)]
    pub(crate) scope: Scope,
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

/// The instances in the [`Scope`] of a request, without those in the registry. For a reboot, those
/// of all services.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ServiceState {
    pub(crate) instances: Vec<InstanceState>,
    /// A drain that only waits for the next turn counts only in the reply to [`Action::Resume`].
    /// So if that turn halts, it resumes the service instead of abandoning it.
    pub(crate) has_rollout_drain: bool,
    /// After a survey: the readers that have responded.
    pub(crate) readers: Vec<ReaderState>,
    /// After a survey: the names of the other readers that were asked.
    pub(crate) silent_readers: Vec<String>,
    /// After a survey: the number of open TCP connections to the instances, or
    /// [`UNKNOWN_CONNECTIONS`].
    pub(crate) connections: usize,
    #[serde(skip)]
    pub(crate) details: Details,
    #[serde(skip)]
    pub(crate) observation: Option<Observation>,
}

/// The daemon cannot count the connections. This is a number, so that an executor of an older
/// version decodes it, and waits too.
pub(crate) const UNKNOWN_CONNECTIONS: usize = usize::MAX;

/// For a reboot, the host's own nginx is an instance with this id while it accepts connections. So
/// it must return like a service.
pub(crate) const PROXY_INSTANCE: &str = "@nginx";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct InstanceState {
    /// For a reboot, it is always `SERVICE:PORT`, or `SERVICE` for a worker.
    pub(crate) id: String,
    /// For any reason, also together with its host.
    pub(crate) is_drained: bool,
    pub(crate) check: CheckResult,
    pub(crate) output: String,
}

impl InstanceState {
    /// Why it is not known to work, for people.
    pub(crate) fn fault(&self) -> Option<String> {
        let id = &self.id;
        let output = &self.output[..self.output.floor_char_boundary(MAX_QUOTED_OUTPUT)];
        match self.check {
            CheckResult::Passing => None,
            CheckResult::Unchecked => Some(format!("{id} has no check any more")),
            CheckResult::Pending => Some(format!("the check of {id} has no new result")),
            CheckResult::Warning => Some(format!("the check of {id} has a warning: {output}")),
            CheckResult::Failing => Some(format!("the check of {id} fails: {output}")),
        }
    }
}

/// The length of a result is limited, and the [`advice`] at its end must fit.
const MAX_QUOTED_OUTPUT: usize = 140;

/// The next step after a failed turn, for people.
pub(crate) fn advice(service: &str, is_drained: bool) -> String {
    if is_drained {
        format!(
            "{service} stays drained here. Run `hivemind rollback {service}`, or repair the release and retry: \
             either starts with this host"
        )
    } else {
        format!("run `hivemind rollback {service}`, or repair the release and retry")
    }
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
    /// Whether its clients get another instance, even a failing one. For a reboot: whether any
    /// service has a healthy one. It stays in the daemon.
    #[serde(skip)]
    pub(crate) serves_other: bool,
}
