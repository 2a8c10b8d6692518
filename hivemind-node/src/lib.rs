#![doc = include_str!("../README.md")]

// This crate only chooses what is public. The code is in the crates beside it.
pub mod client;
pub mod http;
#[cfg(feature = "http")]
mod http_server;
pub mod runs;

#[doc(inline)]
pub use hivemind_base::config_file::{ConfigFile, InstallError, Installed};
#[doc(inline)]
pub use hivemind_base::supervisor::{ProblemSources, Supervisor};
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
#[doc(inline)]
pub use hivemind_sections::{
    HostSection, IntoSections, Section, SectionError, Service, ServiceInstance, ServiceInstances,
    ServiceSection,
};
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
