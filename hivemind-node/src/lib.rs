#![doc = include_str!("../README.md")]

// This crate only chooses what is public. The code is in the crates beside it. Hidden names were
// public in a released version.
pub mod client;
pub mod http;
#[cfg(feature = "http")]
mod http_server;
pub mod runs;

#[doc(inline)]
pub use hivemind_config_file::{ConfigFile, InstallError, Installed};
#[doc(inline)]
pub use hivemind_core::{
    groups::CommandContext,
    ids::{NodeId, NodeName, Position, SectionKind, Seq},
    machine::{HaltReason, Phase, Status},
    role::{
        Apply, Check, CheckStatus, InstalledRole, Metric, MetricsReader, ProblemReporter,
        PublishSectionsError, Publisher, Role, RoleContext, RoleDescriptor, RoleEvent, RoleHandle,
        RoleRequests, RoleSettings, RoleSpec, RoleStatus, Setting, SettingError, SettingValue,
    },
    settings::Settings,
    time::Timestamp,
    view::{Availability, Condition, View, ViewChanges},
    wire::{
        access::{CredentialId, Label, NodePermissions, Right, RolePermissions},
        event::{Event, LeaveReason},
        grants::{Grant, Grants},
        member_info::MemberInfo,
        region::{RegionName, RegionNameError},
        site::{Location, SiteName, SiteNameError},
        timing::Timing,
    },
};
#[doc(inline)]
pub use hivemind_pki::Validity;
#[doc(inline)]
pub use hivemind_runtime::enroll::{JoinToken, OtherSiteError, TokenError, TokenFileError};
#[cfg(feature = "testing")]
#[doc(inline)]
pub use hivemind_runtime::testing;
#[doc(inline)]
pub use hivemind_runtime::{
    AppliedEvent, ApplyStatus, CredentialSecret, DEFAULT_PORT, DEFAULT_RESTART_GRACE, Error, Feed,
    FeedItem, JoinError, JoinTokenRequest, MembershipError, NewCredential, Node, NodeBuilder,
    NodeHandle, NodePublishError, NodeStartError, NodeStatus, ReadError, Replicated, RoleReport,
    SecretCreationError, Seed, SeedError, ServeError, Services, StateMachine, StateMachineError,
    StateMachineVersion, StateWatch, StopReason,
};
#[doc(hidden)]
pub use hivemind_runtime::{
    CaRotationError, CopyStatus, RecoveryKey, RecoveryStatement, RecoveryTextError,
};
#[doc(inline)]
pub use hivemind_sections::{
    HostSection, IntoSections, Section, SectionError, Service, ServiceInstance, ServiceInstances,
    ServiceSection,
};
#[doc(inline)]
pub use hivemind_supervisor::{ProblemSources, Supervisor};
#[doc(inline)]
pub use hivemind_transport::TransportStats;

/// The command-line tool `hivemind`.
#[cfg(feature = "cli")]
pub mod cli {
    pub use hivemind_cli::{Cli, main};
}

/// The daemon `hivemind-node`.
#[cfg(feature = "cli")]
pub mod daemon {
    pub use hivemind_daemon::{Args, DaemonError, ExitStatus, LogHandle, ROLES, main, run};
}

/// The daemon's `node.toml`.
#[cfg(feature = "cli")]
pub mod settings_file {
    pub use hivemind_daemon::settings_file::{
        CommandsTable, DEFAULT_CONFIG, DEFAULT_CONFIG_DIR, DEFAULT_DATA_DIR, DurationError,
        HttpTable, InvalidSetting, LogFormat, LogLevel, LogTable, NodeSettings, SOCKET_FILE,
        SettingsFileError, SourceAddress, SyslogServer, SyslogSource, SyslogTable, format_duration,
        parse_duration, settings_reference, settings_template,
    };
}

#[doc(hidden)]
pub mod certificates {
    pub use hivemind_pki::{
        CERTIFICATE_GRACE, CERTIFICATE_LIFETIME, CaError, CertificateAuthority,
        CertificateFileError, Fingerprint, NodeIdentity, RequestError, Validity,
        certificate_request, parse_spiffe_cluster,
    };
}

#[doc(hidden)]
pub mod enroll {
    pub use hivemind_runtime::enroll::{
        EnrollError, JoinToken, MAX_TOKEN_ADDRESSES, TokenError, TokenFileError, enroll,
    };
}

#[doc(hidden)]
pub mod node_keys {
    pub use hivemind_pki::node_keys::{Ed25519Keys, KeyError};
}

#[doc(hidden)]
pub mod registry {
    pub use hivemind_api::registry::{
        Endpoint, Entry, EntryError, EntryName, EntryNameError, EntryPath, TABLE, hide_password,
    };
}

#[doc(hidden)]
pub mod storage {
    pub use hivemind_storage::{NodeKey, OpenError, Storage, WriteError, Written};
}

#[doc(hidden)]
pub mod transport {
    pub use hivemind_transport::{
        BindError, ConnectionRefusal, DiscardReason, FrameTraffic, HandshakeLimit, IdentityError,
        Inbox, PartitionFilter, PeerPriority, SendOutcome, TrafficByChannel, Transport,
        TransportEvent, TransportSettings, TransportStats, WireVersions,
    };
}

/// The manual for applications that embed a node. Its examples are compiled and run as doctests.
#[cfg(all(doctest, feature = "testing"))]
#[doc = include_str!("../../docs/guides/embedding.md")]
mod embedding {}

/// The manual for roles. Its program is compiled as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../../docs/guides/roles.md")]
mod roles_manual {}

/// The manual for the clients. Its Rust examples are compiled as doctests.
#[cfg(doctest)]
#[doc = include_str!("../../docs/guides/programs.md")]
mod programs_manual {}
