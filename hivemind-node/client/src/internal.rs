//! What only other crates of the workspace need. It is not offered to applications, and can change
//! in any release.

pub use hivemind_records::access::AccessRules;
pub use hivemind_records::{
    ANONYMOUS, AUDIT_CHANGE, AUDIT_READ, ChangeQuery, Changes, ChunkSize, Condition,
    ConsumerConfig, ConsumerScan, ConsumerStatus, CredentialTie, Entries, Entry, EntryQuery,
    FailedRecord, Failure, Fetched, LeftOut, MAX_STEPS, MemberTie, Moment, Operation,
    OperationRetry, Outcome, PRIVATE_LOGS, PROBLEM_HOOK_CONSUMERS, PROBLEM_HOOK_KEYS, PROTECTED,
    Page, Piece, Query, QueryRetry, QueueLength, QueueReport, QueuedBatch, QueuedEvent,
    ReaderSecret, Reply, Request, RequestKey, RequestStep, Returned, SESSIONS_TABLE,
    SYSLOG_CONSUMERS, Sender, Session, SessionCommand, Step, StreamStatus, Ticket, Transaction,
    Value, Wanted, Written, answer_from_copy, prefix_meets_path, requests, wire,
};

pub use crate::chunks::{count_within, transfer_chunk};
pub use crate::consumer_reader::{ReaderTurns, is_fetch_useful};

pub use crate::key_pages::{KeyPages, RecordSelection};
pub use crate::keys::fenced_transaction::FencedTransaction;
pub use crate::keys::key_client::KeyClient;
pub use crate::keys::partial_lists::require_whole;
pub use crate::lock::{resume_lock_request, with_shared_queue_entry};
pub use crate::node_access::{NodeAccess, NodeSide};
pub use crate::own_instances::{
    check_instance_owner, delete_own_instance, mark_if_private, put_own_instance,
};
pub use crate::renewals::{Lease, Renewals, now as lease_clock};
pub use crate::request::{ApiRequest, duration_parameter, percent_encoded};
pub use crate::retry::{IdempotencyKeyError, MAX_IDEMPOTENCY_KEY, Retry, idempotency_key};
pub use crate::retry_policy::{AttemptError, RetryPolicy, Verdict};
pub use crate::role_api::{ApiCall, ApiNode, RoleApi};
pub use crate::sending::{BoxFuture, DatedReply, Link, Pending, Requests};
pub use crate::shared_reads::{ReadKey, SharedAnswer, SharedReads};
pub use crate::transport::server::{ApiResponse, ConnectError, ExchangeError, SendError};
#[cfg(feature = "http")]
pub use crate::transport::{
    endpoint::{Endpoint, Limits, MAX_RESPONSE_BYTES, Response},
    event_source::{EventSource, ServerSentEvent},
    node_client::NodeClient,
    server_address::{NodeUrl, ServerAddress, read_ca_certificates},
    socket_owner::daemon_user_and_group,
};
pub use crate::unique_id::unique_id;
pub use crate::waiter::{Waiter, has_wait_queues};
pub use crate::watcher::TableWatcher;
pub use crate::watcher::cursor::WatchCursor;

/// The paths of the HTTP API.
pub mod routes {
    pub use crate::routes::*;
}

/// The label of the credential that the import makes of Consul's anonymous token. It has no
/// permissions, and its secret is discarded. While it exists, all hosts serve the routes for which
/// Consul never needs a token, also without a quorum.
pub const ANONYMOUS_TOKEN_LABEL: &str = "anonymous 00000000-0000-0000-0000-000000000002";

/// A [`ClientError::Invalid`](crate::ClientError::Invalid).
pub fn invalid_argument(reason: String) -> crate::ClientError {
    crate::ClientError::invalid(reason)
}

/// The same client with the permissions of a credential. It keeps its author.
pub fn with_secret(
    client: crate::RegionClient,
    secret: hivemind_types::wire::access::PresentedSecret,
) -> crate::RegionClient {
    crate::RegionClient {
        credential: Some(secret),
        ..client
    }
}

/// The name of any stream of a region, also of a built-in table that clients cannot read.
///
/// # Errors
/// The text is neither.
pub fn stream_for_salvage(name: &str) -> Result<crate::StreamName, serde::de::value::Error> {
    serde::Deserialize::deserialize(serde::de::value::StrDeserializer::new(name))
}

/// The error that the HTTP API would return.
pub fn rejection(kind: hivemind_api::model::ApiErrorKind, detail: String) -> crate::ClientError {
    crate::ClientError::rejected(kind, detail)
}

/// The grant for Consul's route `agent/self`, for a credential without the `read` permission. No
/// wildcard includes it.
pub const AGENT_SELF_GRANT: &str = "read agent/self";

/// The same for the services of the agent that the credential may register, with their checks.
pub const AGENT_SERVICES_GRANT: &str = "read agent/services";
