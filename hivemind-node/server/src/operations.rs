//! The table of all API operations. The routes and the OpenAPI document are made from it.

use hivemind_api::model::{self, ApiErrorKind};
use hivemind_core::regions::MAX_BODY_BYTES;
use hivemind_core::wire::access::Right;
use schemars::{JsonSchema, Schema, SchemaGenerator};

use super::query_parameters::Parameter;
use super::record_operations::RECORD_OPERATIONS;
use super::registry_operations::{REGISTRY_OPERATIONS, RegistryHandler};
use super::run_operations::{RUN_OPERATIONS, RunHandler};
use super::settings::HttpLimits;

/// An HTTP method.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Method {
    /// GET, which also allows HEAD.
    Get,
    /// POST, for changes.
    Post,
    /// PUT, which sets or creates the named object.
    Put,
    /// DELETE, which removes the named object.
    Delete,
    /// OPTIONS, for the health checks of load balancers.
    Options,
}

/// The function in `routes/` that handles an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Handler {
    Status,
    Members,
    Member,
    Events,
    Configs,
    Config,
    Services,
    AddService,
    RemoveService,
    DrainService,
    ResumeService,
    ReportService,
    Neighborhoods,
    Voters,
    CanStop,
    MemberAction(model::Action),
    TransferLeadership,
    MemberHistory,
    Tokens,
    AdmittedHosts,
    SetPermissions,
    Problems,
    CreateToken,
    RevokeToken,
    Credentials,
    CreateCredential,
    ChangeCredential,
    GrantsSetting,
    SwitchGrants,
    RevokeCredential,
    CaStatus,
    RotateCa,
    RetireFormerCa,
    Features,
    EnableFeature,
    HoldFeature,
    ReleaseFeature,
    RecoveryPlan,
    Recover,
    ReplaceRecoveryKey,
    AcknowledgeRecovery,
    CreateBackup,
    Regions,
    Region,
    CreateRegion,
    DeleteRegion,
    RecoverRegion,
    RegionCopies,
    DeleteRegionCopy,
    Keys,
    Key,
    PutKey,
    DeleteKey,
    Streams,
    Stream,
    PutStream,
    DeleteStream,
    Records,
    AppendRecord,
    AppendBatch,
    Consumers,
    Consumer,
    PutConsumer,
    DeleteConsumer,
    Fetch,
    Registry(RegistryHandler),
    Runs(RunHandler),
    ServiceTargets,
    MemberTargets,
    Healthz,
    Readyz,
    Metrics,
    OpenApi,
    StatusPage,
    Stylesheet,
}

impl Handler {
    /// Whether the operation is about records. A credential then needs a grant on the stream, and the region checks it.
    pub(super) fn is_about_records(self) -> bool {
        matches!(
            self,
            Handler::Keys
                | Handler::Key
                | Handler::PutKey
                | Handler::DeleteKey
                | Handler::Streams
                | Handler::Stream
                | Handler::PutStream
                | Handler::DeleteStream
                | Handler::Records
                | Handler::AppendRecord
                | Handler::AppendBatch
                | Handler::Consumers
                | Handler::Consumer
                | Handler::PutConsumer
                | Handler::DeleteConsumer
                | Handler::Fetch
                | Handler::Registry(_)
                | Handler::Runs(_)
        )
    }
}

/// The body of a successful response.
#[derive(Clone, Copy)]
pub(super) enum ResponseBody {
    /// JSON with this schema.
    Json(fn(&mut SchemaGenerator) -> Schema),
    /// Text of this media type.
    Text(&'static str),
    /// The content of a record.
    Content,
}

/// A request body.
#[derive(Clone, Copy)]
pub(super) enum RequestBody {
    /// A JSON object of at most [`HttpLimits::body_bytes`].
    Json {
        schema: fn(&mut SchemaGenerator) -> Schema,
        /// Whether the client must send it.
        required: bool,
    },
    /// A JSON object with the contents of records.
    Batch { schema: fn(&mut SchemaGenerator) -> Schema },
    /// The content of a record.
    Content,
    /// The JSON object of an entry in the registry, of any media type.
    Entry { schema: fn(&mut SchemaGenerator) -> Schema },
}

impl RequestBody {
    /// The maximum size in bytes.
    pub(super) fn max_bytes(&self, limits: &HttpLimits) -> usize {
        match self {
            RequestBody::Json { .. } => limits.body_bytes,
            RequestBody::Batch { .. } => MAX_BATCH_BYTES,
            RequestBody::Content | RequestBody::Entry { .. } => MAX_BODY_BYTES,
        }
    }
}

/// The maximum size of a request with several records: 1 MiB, as for a command of a region.
const MAX_BATCH_BYTES: usize = 1 << 20;

/// One API operation.
pub(super) struct Operation {
    pub(super) method: Method,
    /// The path, with the parameters of axum. OpenAPI uses the same braces, but has no `*` for parameters that can contain a slash.
    pub(super) path: &'static str,
    /// The operation id in the OpenAPI document.
    pub(super) id: &'static str,
    pub(super) summary: &'static str,
    /// The right that the client needs. `None`: no credential is needed.
    pub(super) right: Option<Right>,
    pub(super) parameters: &'static [Parameter],
    /// The request body, if the operation has one.
    pub(super) body: Option<RequestBody>,
    /// A description of the event stream, if the client can request one with `Accept: text/event-stream`.
    pub(super) stream: Option<&'static str>,
    pub(super) response: ResponseBody,
    /// Whether a successful response has the status 201 if the object is new.
    pub(super) creates: bool,
    /// Possible problems besides those of every operation.
    pub(super) problems: &'static [ApiErrorKind],
    pub(super) handler: Handler,
}

pub(super) fn json<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    generator.subschema_for::<T>()
}

/// The schema of a created object, or of the result of a dry run.
fn created_or_dry_run<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    let (created, dry_run) = (generator.subschema_for::<T>(), generator.subschema_for::<model::DryRunResult>());
    schemars::json_schema!({ "anyOf": [created, dry_run] })
}

pub(super) const fn read(
    path: &'static str,
    id: &'static str,
    summary: &'static str,
    handler: Handler,
    schema: fn(&mut SchemaGenerator) -> Schema,
) -> Operation {
    Operation {
        method: Method::Get,
        path,
        id,
        summary,
        right: Some(Right::Read),
        parameters: &[Parameter::Consistency],
        body: None,
        stream: None,
        response: ResponseBody::Json(schema),
        creates: false,
        problems: &[ApiErrorKind::Unavailable, ApiErrorKind::NoQuorum],
        handler,
    }
}

const fn text(path: &'static str, id: &'static str, summary: &'static str, handler: Handler, media_type: &'static str) -> Operation {
    Operation {
        right: None,
        parameters: &[],
        response: ResponseBody::Text(media_type),
        problems: &[],
        ..read(path, id, summary, handler, json::<model::Status>)
    }
}

const fn member_action(path: &'static str, id: &'static str, summary: &'static str, action: model::Action) -> Operation {
    Operation { handler: Handler::MemberAction(action), ..change(path, id, summary, json::<model::ActionResult>) }
}

const fn change(path: &'static str, id: &'static str, summary: &'static str, response: fn(&mut SchemaGenerator) -> Schema) -> Operation {
    Operation {
        method: Method::Post,
        right: Some(Right::Admin),
        parameters: &[Parameter::DryRun],
        body: Some(RequestBody::Json { schema: json::<model::ActionBody>, required: false }),
        problems: &[
            ApiErrorKind::NotFound,
            ApiErrorKind::BadBody,
            ApiErrorKind::MediaType,
            ApiErrorKind::TooSlow,
            ApiErrorKind::Conflict,
            ApiErrorKind::Unavailable,
            ApiErrorKind::NoQuorum,
            ApiErrorKind::OutcomeUnknown,
        ],
        ..read(path, id, summary, Handler::MemberAction(model::Action::Leave), response)
    }
}

/// An operation that creates a token or credential.
const fn create(
    path: &'static str,
    id: &'static str,
    summary: &'static str,
    handler: Handler,
    body: fn(&mut SchemaGenerator) -> Schema,
    response: fn(&mut SchemaGenerator) -> Schema,
) -> Operation {
    Operation { body: Some(RequestBody::Json { schema: body, required: true }), handler, ..change(path, id, summary, response) }
}

const fn revoke(path: &'static str, id: &'static str, summary: &'static str, handler: Handler) -> Operation {
    Operation { body: None, handler, ..change(path, id, summary, json::<model::RevokeResult>) }
}

/// An operation on the services of the node's own host.
const fn service_action(path: &'static str, id: &'static str, summary: &'static str, handler: Handler) -> Operation {
    Operation {
        body: None,
        handler,
        problems: &[ApiErrorKind::NotFound, ApiErrorKind::Conflict, ApiErrorKind::Unavailable, ApiErrorKind::OutcomeUnknown],
        ..change(path, id, summary, json::<model::HostServicesResult>)
    }
}

/// Problems of an operation on the services of the node's own host, if it has a body.
const SERVICE_PROBLEMS: &[ApiErrorKind] = &[
    ApiErrorKind::NotFound,
    ApiErrorKind::BadBody,
    ApiErrorKind::MediaType,
    ApiErrorKind::TooSlow,
    ApiErrorKind::Conflict,
    ApiErrorKind::Unavailable,
    ApiErrorKind::OutcomeUnknown,
];

const LIST_PARAMETERS: &[Parameter] = &[Parameter::AfterName, Parameter::Limit, Parameter::Consistency];
/// Nodes that do not have the whole list refuse to stream it.
const STREAMED_LIST_PROBLEMS: &[ApiErrorKind] = &[ApiErrorKind::Unavailable, ApiErrorKind::NoQuorum, ApiErrorKind::Conflict];
const LOOKUP_PROBLEMS: &[ApiErrorKind] = &[ApiErrorKind::NotFound, ApiErrorKind::Unavailable, ApiErrorKind::NoQuorum];

const REGION_PATH: &str = "/api/v1/regions/{region}";
/// The Prometheus text format.
pub(super) const METRICS_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";
pub(super) const HTML_TYPE: &str = "text/html; charset=utf-8";
pub(super) const CSS_TYPE: &str = "text/css; charset=utf-8";
pub(super) const TEXT_TYPE: &str = "text/plain; charset=utf-8";
/// A backup file.
pub(super) const BACKUP_TYPE: &str = "application/octet-stream";
/// The content of a record. hivemind does not know its type.
pub(super) const CONTENT_TYPE: &str = "application/octet-stream";
pub(super) const EVENT_STREAM_TYPE: &str = "text/event-stream";

const HEALTH: Operation = text("/healthz", "getHealth", "Whether the process is running", Handler::Healthz, TEXT_TYPE);
const READINESS: Operation = Operation {
    right: None,
    parameters: &[Parameter::MaxStale],
    problems: &[ApiErrorKind::Unavailable],
    ..read("/readyz", "getReadiness", "Whether the node is a member and ready for requests", Handler::Readyz, json::<model::Readiness>)
};
const METRICS: Operation = Operation {
    right: Some(Right::Read),
    ..text("/metrics", "getMetrics", "Metrics in the Prometheus text format", Handler::Metrics, METRICS_TYPE)
};
const STATUS_PAGE: Operation = Operation {
    right: Some(Right::Read),
    problems: &[ApiErrorKind::Unavailable],
    ..text("/", "getStatusPage", "A web page with the state of the cluster", Handler::StatusPage, HTML_TYPE)
};

/// The same operation with the method OPTIONS, which HAProxy uses for health checks by default.
const fn health_check(id: &'static str, operation: Operation) -> Operation {
    Operation { method: Method::Options, id, summary: "The same as GET, for health checks", ..operation }
}

/// All operations of the API.
pub(super) fn operations() -> impl Iterator<Item = &'static Operation> {
    OPERATIONS.iter().chain(RECORD_OPERATIONS).chain(REGISTRY_OPERATIONS).chain(RUN_OPERATIONS)
}

/// The operations besides those of records, of the registry and of runs.
const OPERATIONS: &[Operation] = &[
    read("/api/v1/status", "getStatus", "The status of the node", Handler::Status, json::<model::Status>),
    Operation {
        parameters: LIST_PARAMETERS,
        stream: Some("All members as events `member`, then `synced`, then changes as events `member` and `removed`."),
        problems: STREAMED_LIST_PROBLEMS,
        ..read("/api/v1/members", "listMembers", "The members, sorted by name", Handler::Members, json::<model::Members>)
    },
    Operation {
        problems: LOOKUP_PROBLEMS,
        ..read("/api/v1/members/{name}", "getMember", "One member", Handler::Member, json::<model::Member>)
    },
    member_action(
        "/api/v1/members/{name}/leave",
        "leaveMember",
        "End a membership; the host can join again with a new join token",
        model::Action::Leave,
    ),
    member_action("/api/v1/members/{name}/evict", "evictMember", "End a membership and revoke the host's key", model::Action::Evict),
    Operation {
        body: Some(RequestBody::Json { schema: json::<model::DrainMemberBody>, required: false }),
        ..member_action(
            "/api/v1/members/{name}/drain",
            "drainMember",
            "Stop sending clients to the services of a host",
            model::Action::Drain,
        )
    },
    member_action("/api/v1/members/{name}/resume", "resumeMember", "Put a host's services back into the answers", model::Action::Resume),
    Operation {
        body: Some(RequestBody::Json { schema: json::<model::PermissionsBody>, required: false }),
        handler: Handler::SetPermissions,
        ..change(
            "/api/v1/members/{name}/permissions",
            "setPermissions",
            "Change which roles a host may have, and whether it may become a voter",
            json::<model::PermissionsResult>,
        )
    },
    read("/api/v1/problems", "listProblems", "The lasting problems of the whole cluster", Handler::Problems, json::<model::Problems>),
    Operation {
        parameters: &[Parameter::AfterPosition, Parameter::Limit, Parameter::Consistency],
        stream: Some(
            "New events, named `log`. An event `gap` reports missing ones. Event ids are positions; `Last-Event-ID` resumes the stream.",
        ),
        ..read("/api/v1/events", "listEvents", "The events of the cluster that this node has", Handler::Events, json::<model::EventPage>)
    },
    Operation {
        parameters: LIST_PARAMETERS,
        stream: Some(
            "All configs as events `config`, then `synced`, then changes as events `config` and `removed`. A resumed stream begins with `gap`.",
        ),
        ..read("/api/v1/configs", "listConfigs", "The configs that hosts publish, sorted by host", Handler::Configs, json::<model::Configs>)
    },
    Operation {
        problems: LOOKUP_PROBLEMS,
        ..read("/api/v1/configs/{name}", "getConfig", "The config of one host", Handler::Config, json::<model::ConfigDetail>)
    },
    Operation {
        parameters: LIST_PARAMETERS,
        stream: Some("All services as events `service`, then `synced`, then changes as events `service` and `removed`."),
        problems: STREAMED_LIST_PROBLEMS,
        ..read("/api/v1/services", "listServices", "The services that hosts publish", Handler::Services, json::<model::Services>)
    },
    Operation {
        body: Some(RequestBody::Json { schema: json::<model::ServiceBody>, required: true }),
        problems: SERVICE_PROBLEMS,
        ..service_action(
            "/api/v1/host/services",
            "addService",
            "Register a service of this node's host, or replace the registered one with this name and port",
            Handler::AddService,
        )
    },
    service_action(
        "/api/v1/host/services/{service}/remove",
        "removeService",
        "Remove a registered service of this node's host",
        Handler::RemoveService,
    ),
    Operation {
        body: Some(RequestBody::Json { schema: json::<model::DrainBody>, required: false }),
        problems: SERVICE_PROBLEMS,
        ..service_action(
            "/api/v1/host/services/{service}/drain",
            "drainService",
            "Stop sending clients to a service of this node's host",
            Handler::DrainService,
        )
    },
    service_action(
        "/api/v1/host/services/{service}/resume",
        "resumeService",
        "Put a drained service of this node's host back into the answers",
        Handler::ResumeService,
    ),
    Operation {
        right: Some(Right::Write),
        body: Some(RequestBody::Json { schema: json::<model::ReportBody>, required: true }),
        problems: SERVICE_PROBLEMS,
        ..service_action(
            "/api/v1/host/services/{service}/report",
            "reportService",
            "Report the health of a service of this node's host that has no other check",
            Handler::ReportService,
        )
    },
    read(
        "/api/v1/neighborhoods",
        "listNeighborhoods",
        "The groups of members that probe each other",
        Handler::Neighborhoods,
        json::<model::Neighborhoods>,
    ),
    read(
        "/api/v1/voters",
        "listVoters",
        "The voters, the leader, and how many failures each Raft group survives",
        Handler::Voters,
        json::<model::VoterReport>,
    ),
    Operation {
        problems: LOOKUP_PROBLEMS,
        ..read(
            "/api/v1/voters/{name}/can-stop",
            "canMemberStop",
            "Whether all Raft groups continue if a member stops now",
            Handler::CanStop,
            json::<model::CanStop>,
        )
    },
    Operation {
        problems: LOOKUP_PROBLEMS,
        ..read(
            "/api/v1/members/{name}/history",
            "getMemberHistory",
            "What happened to a member or former member",
            Handler::MemberHistory,
            json::<model::MemberHistory>,
        )
    },
    member_action("/api/v1/voters/{name}/add", "addVoter", "Make a member a permanent voter", model::Action::AddVoter),
    member_action(
        "/api/v1/voters/{name}/remove",
        "removeVoter",
        "Remove a member from the voters until it is added again",
        model::Action::RemoveVoter,
    ),
    Operation {
        body: Some(RequestBody::Json { schema: json::<model::TransferBody>, required: false }),
        handler: Handler::TransferLeadership,
        ..change(
            "/api/v1/leader/transfer",
            "transferLeadership",
            "Transfer leadership to another voter",
            json::<model::LeaderTransferResult>,
        )
    },
    Operation {
        right: Some(Right::Admin),
        problems: &[ApiErrorKind::Conflict, ApiErrorKind::Unavailable, ApiErrorKind::NoQuorum],
        ..read("/api/v1/tokens", "listTokens", "The join tokens; only voters know them", Handler::Tokens, json::<model::Tokens>)
    },
    Operation {
        right: Some(Right::Admin),
        parameters: LIST_PARAMETERS,
        problems: &[ApiErrorKind::Conflict, ApiErrorKind::Unavailable, ApiErrorKind::NoQuorum],
        ..read(
            "/api/v1/admitted",
            "listAdmittedHosts",
            "All hosts that were admitted, members or not; only voters know them",
            Handler::AdmittedHosts,
            json::<model::AdmittedHosts>,
        )
    },
    create(
        "/api/v1/tokens",
        "createToken",
        "Create a join token; it is shown only once",
        Handler::CreateToken,
        json::<model::TokenBody>,
        created_or_dry_run::<model::NewToken>,
    ),
    revoke("/api/v1/tokens/{token}/revoke", "revokeToken", "Revoke a join token", Handler::RevokeToken),
    Operation {
        right: Some(Right::Admin),
        ..read("/api/v1/credentials", "listCredentials", "The credentials for this API", Handler::Credentials, json::<model::Credentials>)
    },
    create(
        "/api/v1/credentials",
        "createCredential",
        "Create a credential; its secret is shown only once",
        Handler::CreateCredential,
        json::<model::CredentialBody>,
        created_or_dry_run::<model::NewCredential>,
    ),
    create(
        "/api/v1/credentials/{credential}/permissions",
        "changeCredential",
        "Change what a credential allows",
        Handler::ChangeCredential,
        json::<model::CredentialRights>,
        json::<model::ChangedCredential>,
    ),
    revoke("/api/v1/credentials/{credential}/revoke", "revokeCredential", "Revoke a credential", Handler::RevokeCredential),
    read(
        "/api/v1/grants",
        "getGrantsSetting",
        "Whether grants limit the access to records",
        Handler::GrantsSetting,
        json::<model::GrantsSetting>,
    ),
    create(
        "/api/v1/grants",
        "switchGrants",
        "Switch grants on or off for the whole cluster",
        Handler::SwitchGrants,
        json::<model::GrantsSetting>,
        json::<model::SwitchedGrants>,
    ),
    read("/api/v1/ca", "getCa", "The cluster's certificate authority (CA)", Handler::CaStatus, json::<model::CaStatus>),
    Operation {
        body: None,
        handler: Handler::RotateCa,
        ..change("/api/v1/ca/rotate", "rotateCa", "Replace the CA with a new one", json::<model::RotateAuthorityResult>)
    },
    Operation {
        body: Some(RequestBody::Json { schema: json::<model::RetireBody>, required: false }),
        handler: Handler::RetireFormerCa,
        ..change("/api/v1/ca/retire", "retireFormerCa", "Stop trusting the former CA", json::<model::RetireAuthorityResult>)
    },
    read(
        "/api/v1/features",
        "listFeatures",
        "The optional features and the members without them",
        Handler::Features,
        json::<model::FeatureStates>,
    ),
    Operation {
        body: None,
        handler: Handler::EnableFeature,
        ..change(
            "/api/v1/features/{feature}/enable",
            "enableFeature",
            "Enable an optional feature permanently",
            json::<model::FeatureResult>,
        )
    },
    Operation {
        body: None,
        handler: Handler::HoldFeature,
        ..change("/api/v1/features/{feature}/hold", "holdFeature", "Keep the cluster from enabling a feature", json::<model::FeatureResult>)
    },
    Operation {
        body: None,
        handler: Handler::ReleaseFeature,
        ..change("/api/v1/features/{feature}/release", "releaseFeature", "Release the hold on a feature", json::<model::FeatureResult>)
    },
    Operation {
        right: Some(Right::Admin),
        parameters: &[],
        problems: &[ApiErrorKind::Conflict, ApiErrorKind::Unavailable],
        ..read(
            "/api/v1/recovery",
            "planRecovery",
            "What this voter would keep if it continued the cluster alone",
            Handler::RecoveryPlan,
            json::<model::WholeRecoveryPlan>,
        )
    },
    Operation {
        parameters: &[],
        body: Some(RequestBody::Json { schema: json::<model::RecoveryBody>, required: true }),
        handler: Handler::Recover,
        ..change(
            "/api/v1/recovery",
            "recover",
            "Continue the cluster with this voter alone, or follow another one that does",
            json::<model::RecoveryResult>,
        )
    },
    Operation {
        body: Some(RequestBody::Json { schema: json::<model::RecoveryKeyBody>, required: true }),
        handler: Handler::ReplaceRecoveryKey,
        ..change("/api/v1/recovery/key", "replaceRecoveryKey", "Replace the recovery key", json::<model::RecoveryKeyResult>)
    },
    Operation {
        body: None,
        problems: &[ApiErrorKind::Conflict, ApiErrorKind::Unavailable, ApiErrorKind::NoQuorum, ApiErrorKind::OutcomeUnknown],
        handler: Handler::AcknowledgeRecovery,
        ..change(
            "/api/v1/recovery/acknowledge",
            "acknowledgeRecovery",
            "End the problems about changes that the last recovery discarded",
            json::<model::RecoveryKeyResult>,
        )
    },
    Operation {
        parameters: &[],
        body: Some(RequestBody::Json { schema: json::<model::BackupOptions>, required: false }),
        response: ResponseBody::Text(BACKUP_TYPE),
        handler: Handler::CreateBackup,
        problems: &[
            ApiErrorKind::BadBody,
            ApiErrorKind::MediaType,
            ApiErrorKind::TooSlow,
            ApiErrorKind::Conflict,
            ApiErrorKind::Unavailable,
            ApiErrorKind::NoQuorum,
        ],
        ..change("/api/v1/backup", "createBackup", "A file with the state of the cluster, for `hivemind restore`", json::<model::Status>)
    },
    read("/api/v1/regions", "listRegions", "The regions, sorted by name", Handler::Regions, json::<model::RegionReports>),
    Operation {
        problems: LOOKUP_PROBLEMS,
        ..read(REGION_PATH, "getRegion", "One region, and the hosts that take part in it", Handler::Region, json::<model::RegionReport>)
    },
    Operation {
        method: Method::Put,
        parameters: &[],
        body: Some(RequestBody::Json { schema: json::<model::RegionBody>, required: false }),
        handler: Handler::CreateRegion,
        ..change(REGION_PATH, "createRegion", "Create a region", json::<model::Region>)
    },
    Operation {
        method: Method::Delete,
        parameters: &[],
        body: None,
        handler: Handler::DeleteRegion,
        ..change(REGION_PATH, "deleteRegion", "Delete a region with all its records", json::<model::Region>)
    },
    Operation {
        parameters: &[],
        body: Some(RequestBody::Json { schema: json::<model::RegionRecoveryBody>, required: false }),
        handler: Handler::RecoverRegion,
        ..change(
            "/api/v1/regions/{region}/recover",
            "recoverRegion",
            "Continue a region that lost the majority of its voters with a copy of this node",
            json::<model::Region>,
        )
    },
    Operation {
        right: Some(Right::Admin),
        parameters: &[],
        problems: &[ApiErrorKind::Unavailable],
        ..read(
            "/api/v1/copies",
            "listRegionCopies",
            "The copies of regions on all hosts",
            Handler::RegionCopies,
            json::<model::RegionCopies>,
        )
    },
    Operation {
        method: Method::Delete,
        parameters: &[],
        body: None,
        handler: Handler::DeleteRegionCopy,
        ..change("/api/v1/copies/{copy}", "deleteRegionCopy", "Delete a copy that this node has set aside", json::<model::RegionCopy>)
    },
    read(
        "/api/v1/prometheus/services",
        "listServiceTargets",
        "The services as targets of Prometheus",
        Handler::ServiceTargets,
        json::<Vec<model::PrometheusTargets>>,
    ),
    Operation {
        parameters: &[Parameter::Port, Parameter::Consistency],
        ..read(
            "/api/v1/prometheus/members",
            "listMemberTargets",
            "The members as targets of Prometheus",
            Handler::MemberTargets,
            json::<Vec<model::PrometheusTargets>>,
        )
    },
    HEALTH,
    health_check("checkHealth", HEALTH),
    READINESS,
    health_check("checkReadiness", READINESS),
    METRICS,
    health_check("checkMetrics", METRICS),
    text("/openapi.json", "getOpenApi", "This document", Handler::OpenApi, "application/json"),
    STATUS_PAGE,
    health_check("checkStatusPage", STATUS_PAGE),
    text("/assets/hivemind.css", "getStylesheet", "The style sheet of the web page", Handler::Stylesheet, CSS_TYPE),
];
