#![doc = include_str!("../README.md")]

// This crate only chooses what is public. The code is in the crates beside it.
pub mod client;
pub mod errors;
pub mod http;
#[cfg(feature = "http")]
mod http_server;
#[cfg(feature = "commands")]
pub mod runs;
pub mod settings;

#[doc(inline)]
pub use hivemind_base::config_file::{ConfigFile, InstallError, Installed, ShellCommand};
#[doc(inline)]
pub use hivemind_base::supervisor::{ProblemSources, Supervisor};
#[doc(inline)]
pub use hivemind_core::{
    groups::CommandContext,
    ids::{
        ClusterId, Digest256, Epoch, GroupId, Index, NeighborhoodId, NodeId, NodeName, Position,
        PublicKey, SectionKind, Seq,
    },
    machine::{HaltReason, Phase, Status},
    problem::{Finding, Problem, ProblemKind},
    role::{
        AnyApply, AnyDesiredState, Apply, BoxError, Check, CheckStatus, InstalledRole, Metric,
        MetricsReader, ProblemReporter, PublishSectionsError, Publisher, Role, RoleContext,
        RoleDescriptor, RoleEvent, RoleHandle, RoleRequests, RoleSettings, RoleSpec, RoleStatus,
        Setting, SettingError, SettingValue,
    },
    settings::Settings,
    time::Timestamp,
    view::{Availability, Condition, View, ViewChanges},
    wire::{
        access::{
            AdmissionChange, Credential, CredentialChange, CredentialId, Label, NodePermissions,
            Right, RolePermissions,
        },
        certificate_authority::{CaChange, CertificateBytes, NextCa},
        command::Outcome,
        event::{Event, LeaveReason, VotingStatus},
        feature::FeatureName,
        grants::{Grant, Grants},
        host_config::{ConfigVersion, HostConfig, Section as EncodedSection},
        member_info::MemberInfo,
        region::{RegionInfo, RegionName, RegionNameError},
        site::{Location, SiteName, SiteNameError},
        timing::Timing,
    },
};
#[doc(inline)]
pub use hivemind_pki::{Fingerprint, Validity};
#[doc(inline)]
pub use hivemind_runtime::enroll::{JoinToken, OtherSiteError, TokenError, TokenFileError};
#[cfg(feature = "testing")]
#[doc(inline)]
pub use hivemind_runtime::testing;
#[doc(inline)]
pub use hivemind_runtime::{
    AppliedEvent, ApplyStatus, ClusterProblems, CredentialSecret, DEFAULT_PORT,
    DEFAULT_RESTART_GRACE, Error, Feed, FeedItem, JoinError, JoinTokenRequest, MaybeStaleOutput,
    Member, MemberEvent, MemberWatch, MembershipError, NewCredential, Node, NodeBuilder,
    NodeHandle, NodePublishError, NodeStartError, NodeStatus, ReadError, Replicated, RoleReport,
    SecretCreationError, Seed, SeedError, ServeError, Services, StateMachine, StateMachineError,
    StateMachineVersion, StateWatch, StopReason,
};
#[doc(inline)]
pub use hivemind_sections::{
    CheckState, Health, HealthStatus, HostSection, IntoSections, Section, SectionError, Service,
    ServiceInstance, ServiceInstances, ServiceSection, WhenAllFail, catalog::Distance,
};
#[doc(inline)]
pub use hivemind_transport::{
    ConnectionRefusal, DiscardReason, FrameTraffic, TrafficByChannel, TransportStats,
};

/// The manual for applications that embed a node. Its examples are compiled and run as doctests.
#[cfg(all(doctest, feature = "testing"))]
#[doc = include_str!("../../docs/guides/embedding.md")]
mod embedding {}

/// The example of the project's README is compiled as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../../README.md")]
mod project_readme {}

/// The manual for roles. Its program is compiled as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../../docs/guides/roles.md")]
mod roles_manual {}

/// The manual for the clients. Its Rust examples are compiled as doctests.
#[cfg(doctest)]
#[doc = include_str!("../../docs/guides/programs.md")]
mod programs_manual {}
