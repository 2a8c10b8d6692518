//! The HTTP API of a node. `docs/guides/http-api.md` describes it.

#[cfg(feature = "http")]
pub use hivemind_api::Anonymous;
pub use hivemind_api::DEFAULT_HTTP_PORT;
#[cfg(feature = "http")]
pub use hivemind_server::{HttpBindError, HttpLimits, HttpSettings, UnixSocketError, document};

#[cfg(feature = "http")]
pub use crate::http_server::{HttpListener, HttpServer, WebHookDeliverer};

/// Request and response bodies. A type in this list cannot get a new field.
pub mod model {
    pub use hivemind_api::model::{
        Action, ActionBody, ActionOutcome, ActionResult, AdmittedHost, AdmittedHosts, ApiErrorBody,
        ApiErrorKind, Application, CaCertificate, CaStatus, CancelBody, Certificate,
        ChangedCredential, Condition, Config, ConfigDetail, Configs, Consumer, ConsumerBody,
        ConsumerDetail, Consumers, Credential, CredentialBody, CredentialRights, Credentials,
        DeliveredRecord, DrainBody, DrainMemberBody, DryRunResult, Event, EventPage, EvictedToken,
        FailedRecord, Feature, FeatureResult, Features, FetchBody, Fetched, FormerHost, Gap,
        GrantsSetting, HistoryEntry, HistoryEntryKind, HostMethod, HostRemoved, HostServicesResult,
        KeyPage, LeaderTransferResult, Lease, LeaseBody, LeaveReason, ListedInstance, LoggedEvent,
        Member, MemberHistory, MemberProblem, MemberRef, MemberState, Members, Neighborhood,
        Neighborhoods, NewCredential, NewRecord, NewToken, PROBLEM_PREFIX, PermissionsBody,
        PermissionsResult, Phase, PossibleTarget, PossibleTargets, Problem, Problems,
        PrometheusTargets, Readiness, Record, RecordBatch, RecordPage, RecoveryBody,
        RecoveryKeyBody, RecoveryKeyResult, RecoveryPlan, RecoveryResult, Region, RegionBody,
        RegionHost, Regions, RegisteredHost, RegisteredService, Registration, ReportBody,
        ReportedStatus, RetireAuthorityResult, RetireBody, RevokeResult, Right, Role,
        RoleSectionKinds, RotateAuthorityResult, Run, RunBody, RunDetail, RunOutput,
        RunOutputSummary, RunRef, RunTarget, RunTargetState, Runs, SectionContent, SectionSummary,
        SelectedTargets, SelectorBody, ServiceBody, ServiceCheck, ServiceStatus, Services, Status,
        Stream, StreamBody, Streams, SwitchedGrants, SyncCompleted, TableCopy, Token, TokenBody,
        Tokens, TransferBody, Voter, VoterOverride, Voters, VotingStatus, WebHook, Written,
    };
}
