//! Why the daemon failed, and the exit status that follows.

use hivemind_core::machine::{HaltReason, StartError};
use hivemind_core::printable::Printable;
use hivemind_core::wire::command::Refusal;
use hivemind_pki::CertificateFileError;
use hivemind_pki::node_keys::KeyError;
use hivemind_runtime::{NodeStartError, StopReason};
use hivemind_server::{HttpBindError, UnixSocketError};
use hivemind_storage::OpenError;
use thiserror::Error;

use crate::settings_file::SettingsFileError;

/// Why the daemon failed.
#[derive(Debug, Error)]
pub enum DaemonError {
    /// The settings file is unreadable or invalid. Nothing was started.
    #[error(transparent)]
    SettingsFile(#[from] SettingsFileError),
    /// The data directory has no certificate.
    #[error(
        "this host has not joined a cluster; run `hivemind join TOKEN`, or `hivemind init --name NAME` to create one. To wait for a token file, set `token_file`"
    )]
    NotJoined,
    /// The membership has ended.
    #[error(
        "this host left the cluster or was evicted; to add it again, move the content of the \
         data directory aside unless it has queued events, then run `hivemind join TOKEN`"
    )]
    Left,
    /// The node could not start.
    #[error(transparent)]
    Start(Box<NodeStartError>),
    /// The HTTP listener could not start.
    #[error("http.listen: {0}")]
    Http(#[from] HttpBindError),
    /// The Unix socket could not be opened.
    #[error("http.socket: {0}")]
    Socket(#[from] UnixSocketError),
    /// The running node stopped with an error.
    #[error("the node stopped: {}", Printable(.0))]
    Stopped(StopReason),
    /// The operating system refused a resource.
    #[error("cannot create {resource}: {source}")]
    System {
        /// The name of the resource.
        resource: &'static str,
        /// The error of the operating system.
        source: std::io::Error,
    },
}

/// The exit status of a daemon that failed. The statuses 3 and 4 have another meaning for the CLI.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum ExitStatus {
    /// The node cannot start or continue now. A restart helps as soon as the cause is gone, for
    /// example a full disk.
    Failure = 1,
    /// The settings are invalid.
    InvalidSettings = 2,
    /// The host is not a member of a cluster: it has not joined, left, was evicted, or the cluster
    /// refuses it.
    NotAMember = 5,
    /// Another process runs with a copy of the data directory.
    DuplicateIdentity = 6,
    /// The data directory is damaged, or belongs to another node, cluster, user or program.
    UnusableData = 7,
}

impl DaemonError {
    /// Converts the error of the operating system for a resource.
    pub(crate) fn system(resource: &'static str) -> impl Fn(std::io::Error) -> Self {
        move |source| DaemonError::System { resource, source }
    }

    /// The exit status of the process.
    pub fn exit_status(&self) -> ExitStatus {
        match self {
            DaemonError::SettingsFile(_) => ExitStatus::InvalidSettings,
            DaemonError::NotJoined | DaemonError::Left => ExitStatus::NotAMember,
            DaemonError::Start(error) => status_after_start(error),
            DaemonError::Stopped(StopReason::Halted(reason)) => status_after_halt(reason),
            DaemonError::Stopped(_)
            | DaemonError::Http(_)
            | DaemonError::Socket(_)
            | DaemonError::System { .. } => ExitStatus::Failure,
        }
    }
}

impl From<NodeStartError> for DaemonError {
    fn from(error: NodeStartError) -> Self {
        match error {
            NodeStartError::NoCertificate(_) => DaemonError::NotJoined,
            error => DaemonError::Start(Box::new(error)),
        }
    }
}

impl From<StopReason> for DaemonError {
    fn from(reason: StopReason) -> Self {
        match reason {
            StopReason::Halted(HaltReason::Left) => DaemonError::Left,
            reason => DaemonError::Stopped(reason),
        }
    }
}

fn status_after_start(error: &NodeStartError) -> ExitStatus {
    match error {
        NodeStartError::NoCertificate(_) => ExitStatus::NotAMember,
        NodeStartError::Machine(StartError::NoSeeds) => ExitStatus::InvalidSettings,
        NodeStartError::RunsElsewhere { .. } => ExitStatus::DuplicateIdentity,
        NodeStartError::OtherKey(_)
        | NodeStartError::OtherCluster { .. }
        | NodeStartError::NoAuthority
        | NodeStartError::Key(KeyError::Malformed)
        | NodeStartError::AuthorityFolder(CertificateFileError::Damaged { .. })
        | NodeStartError::Machine(StartError::OtherName { .. })
        | NodeStartError::Storage(
            OpenError::NotADirectory { .. }
            | OpenError::NotADataFolder { .. }
            | OpenError::OtherOwner { .. }
            | OpenError::Damaged { .. },
        ) => ExitStatus::UnusableData,
        // Also data of a newer version: after an upgrade, a restart works.
        _ => ExitStatus::Failure,
    }
}

fn status_after_halt(reason: &HaltReason) -> ExitStatus {
    match reason {
        HaltReason::DuplicateIdentity { .. } => ExitStatus::DuplicateIdentity,
        HaltReason::RaftLog(_) => ExitStatus::UnusableData,
        // After an upgrade, a restart works.
        HaltReason::UnknownData(_) | HaltReason::Refused(Refusal::MissingFeatures { .. }) => {
            ExitStatus::Failure
        }
        HaltReason::Left | HaltReason::Refused(_) => ExitStatus::NotAMember,
        HaltReason::Storage(_) => ExitStatus::Failure,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_packaged_service_restarts_only_after_failures_that_may_pass() {
        let unit = include_str!("../../packaging/hivemind.service");
        let line = unit
            .lines()
            .find_map(|line| line.strip_prefix("RestartPreventExitStatus="));
        let lasting = [
            ExitStatus::InvalidSettings,
            ExitStatus::NotAMember,
            ExitStatus::DuplicateIdentity,
            ExitStatus::UnusableData,
        ];
        let expected = lasting.map(|status| (status as u8).to_string()).join(" ");
        assert_eq!(line, Some(expected.as_str()));
    }

    #[test]
    fn an_upgrade_cures_missing_features_and_unknown_data() {
        let status = |reason| DaemonError::from(StopReason::Halted(reason)).exit_status();
        assert_eq!(
            status(HaltReason::Refused(Refusal::MissingFeatures {
                features: Vec::new()
            })),
            ExitStatus::Failure
        );
        assert_eq!(
            status(HaltReason::Refused(Refusal::Revoked)),
            ExitStatus::NotAMember
        );
        assert_eq!(status(HaltReason::Left), ExitStatus::NotAMember);
        assert_eq!(
            status(HaltReason::RaftLog("a gap".to_owned())),
            ExitStatus::UnusableData
        );
    }
}
