//! Request and response bodies of the HTTP API, for servers and clients.
//!
//! Member ids are strings such as `1.3` (generation and counter). Positions are strings such as
//! `1.0-7` (epoch and index). Optional fields without a value are omitted.

mod api_error_body;
mod configs;
mod host_services;
pub(crate) mod integer;
#[cfg(feature = "http")]
mod management;
mod member_ref;
mod protection;
mod records;
mod registry;
mod service_schema;
mod sessions;
mod set_aside_event;

pub use api_error_body::{ApiErrorBody, ApiErrorKind, LOST_RECORDS, PROBLEM_PREFIX};
pub use configs::{
    Config, ConfigDetail, Configs, FormerHost, HostRemoved, ListedInstance, Registration,
    SectionContent, SectionSummary, ServiceStatus, Services, SyncCompleted,
};
pub use host_services::{
    DrainBody, HostServicesResult, InstanceBody, ReportBody, ReportedStatus, ServiceBody,
    ServiceCheck,
};
#[cfg(feature = "http")]
pub use management::*;
pub use member_ref::{MemberRef, MemberState};
pub use protection::{LeftOut, LogProtection};
pub use records::{
    Consumer, ConsumerBody, ConsumerDetail, Consumers, DeletedKeys, DeliveredRecord, ExtendBody,
    FailedRecord, FetchBody, Fetched, Gap, KeptVersions, KeyNames, KeyPage, NewRecord, Record,
    RecordBatch, RecordPage, RetriedRecords, Stream, StreamBody, Streams, Written,
};
pub use registry::{Application, Lease, LeaseBody, RegisteredHost, RegisteredService, WebHook};
pub use sessions::{
    Content, KeyAttributes, KeyEntries, KeyEntry, SessionBody, SessionInfo, SessionList, StepBody,
    TransactionBody,
};
pub use set_aside_event::SetAsideEvent;
