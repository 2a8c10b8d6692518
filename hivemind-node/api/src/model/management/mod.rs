//! The bodies with which operators inspect and change a cluster. An embedded node needs none.

mod access;
mod acme;
mod actions;
mod backup;
mod ca;
mod comparison;
mod credentials;
mod daemon_settings;
mod date;
mod events;
mod fault_tolerance;
mod features;
mod grants;
mod http_routes;
mod listeners;
mod member_history;
mod members;
mod placement;
mod problems;
mod prometheus;
mod queue;
mod recovery;
mod region_copies;
mod regions;
mod releases;
mod requests;
mod runs;
mod salvage;
mod status;
mod stuck_template;
mod timeline;
mod times_away;
mod timing;
mod tokens;

pub use access::OwnAccess;
pub use acme::{AcmeChange, AcmeDisableBody, AcmeEnableBody, AcmeName, AcmeRetryBody, AcmeStatus};
pub use actions::{
    Action, ActionBody, ActionOutcome, ActionResult, DrainMemberBody, EvictedToken,
    LeaderTransferResult, PermissionsBody, PermissionsResult, TransferBody,
};
pub use backup::BackupOptions;
pub use ca::{CaCertificate, CaStatus, RetireAuthorityResult, RetireBody, RotateAuthorityResult};
pub use comparison::{CompareBody, ComparisonReport, ComparisonResult, CopyComparison};
pub use credentials::{
    AdoptedSecret, ChangedCredential, Credential, CredentialBody, CredentialDetail,
    CredentialRights, CredentialUse, Credentials, FormerSecretEnd, LifetimeBody, NewCredential,
    RotationBody,
};
pub use daemon_settings::{DaemonSetting, DaemonSettings, Reloaded, SettingChange};
pub use date::ConfirmedDate;
pub use events::{Event, EventPage, LeaveReason, LoggedEvent};
pub use fault_tolerance::{CanStop, CopyProgress, VoterCopy, VoterCopyState, VoterGroup};
pub use features::{Feature, FeatureResult, Features};
pub use grants::{GrantsSetting, SwitchedGrants};
pub use http_routes::{
    HttpRouteList, ListedRoute, ProxyGuard, ProxyRoute, ProxyRouteState, ProxyRouteStates,
    ProxyRoutes, ReleaseRouteBody, ReleaseRouteResult, RouteOnProxy,
};
pub use listeners::{HostListeners, Listeners, OutdatedProxy};
pub use member_history::{HistoryEntry, HistoryEntryKind, MemberHistory};
pub use members::{
    FailedHost, FailedHosts, Member, Members, Neighborhood, Neighborhoods, Voter, VoterOverride,
    Voters, VotingStatus,
};
pub use placement::{Placement, SiteBody, SiteResult, SiteVoters};
pub use problems::{MemberProblem, Problem, ProblemCause, ProblemEffect, Problems};
pub use prometheus::PrometheusTargets;
pub use queue::{DropEventsBody, EventCount, HostQueue, HostQueues, OwnQueue, RetryEventsBody};
pub use recovery::{
    RecoveryBody, RecoveryKeyBody, RecoveryKeyResult, RecoveryPlan, RecoveryResult,
};
pub use region_copies::{
    PurgedKey, RegionCopies, RegionCopy, RegionCopyReport, RegionPlan, RegionRecoveryBody,
};
pub use regions::{
    Region, RegionBody, RegionDetail, RegionHost, RegionSize, Regions, StateMachineReport,
};
pub use releases::{Release, ReleaseResult, Releases};
pub use requests::{InstanceRequests, RequestStep, ServiceRequests};
pub use runs::{
    CancelBody, HostMethod, PossibleTarget, PossibleTargets, ReplacedTurn, Run, RunBody, RunDetail,
    RunOutput, RunOutputSummary, RunRef, RunTarget, RunTargetState, Runs, SelectedTargets,
    SelectorBody, SentFile, SentFilePart, SignedRequest, UploadPiece, UploadProgress,
};
pub use salvage::{GiveUpBody, Losses, RevisionRange, SalvageBody, Salvaged, StreamLoss};
pub use status::{Certificate, Condition, Phase, Readiness, Role, Status, TableCopy};
pub use stuck_template::StuckTemplate;
pub use timeline::{Histogram, Timeline, TimelineEntry};
pub use times_away::{ChangedTimeAway, TimeAway, TimeAwayList};
pub use timing::{ChangedTiming, ClusterTiming, TimingBody};
pub use tokens::{
    AdmittedHost, AdmittedHosts, DryRunResult, NewToken, RevokeResult, Right, RoleSectionKinds,
    Token, TokenBody, Tokens,
};
