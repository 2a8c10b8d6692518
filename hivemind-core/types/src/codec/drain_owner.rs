//! The formats of a member and of a published service have no field for the run that has drained
//! them. Its id is in the place of the reason, and only this file knows how.

use crate::wire::member_info::MemberInfo;
use crate::wire::run::RunId;

const ROLLOUT_PREFIX: &str = "rollout ";
const REBOOT_PREFIX: &str = "reboot by run ";

/// The origin of the drain of an instance, or of its host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DrainOwner {
    /// A rollout or a reboot. The drain ends with it.
    Run(RunId),
    /// An operator has asked for it, and must end it.
    Operator,
}

impl DrainOwner {
    /// The stored reason of a host's drain by a reboot.
    pub fn encode_reboot(run: RunId) -> String {
        format!("{REBOOT_PREFIX}{run}")
    }

    /// The stored reason of an instance's drain by a rollout.
    pub fn encode_rollout(run: RunId) -> String {
        format!("{ROLLOUT_PREFIX}{run}")
    }

    /// The owner of an instance's drain with this stored reason.
    pub fn decode_rollout(reason: &str) -> Self {
        Self::decode(reason, ROLLOUT_PREFIX)
    }

    /// `None` if the host is not drained.
    pub fn of_host(host: &MemberInfo) -> Option<Self> {
        let reason = host.drain_reason.as_ref().map(|reason| reason.as_str());
        host.is_drained
            .then(|| Self::decode(reason.unwrap_or_default(), REBOOT_PREFIX))
    }

    fn decode(reason: &str, prefix: &str) -> Self {
        let run = reason.strip_prefix(prefix).and_then(|id| id.parse().ok());
        run.map_or(DrainOwner::Operator, DrainOwner::Run)
    }
}
