//! The operations on records: keys, streams and consumers.

use hivemind_api::model::{self, ApiErrorKind};
use hivemind_core::wire::access::Right;
use schemars::{Schema, SchemaGenerator};

use super::operations::{Handler, Method, Operation, RequestBody, ResponseBody, json, read};
use super::query_parameters::Parameter;

/// A key can contain slashes.
const KEY_PATH: &str = "/api/v1/kv/{*key}";

const STREAM_PATH: &str = "/api/v1/streams/{stream}";
const RECORDS_PATH: &str = "/api/v1/streams/{stream}/records";
const CONSUMER_PATH: &str = "/api/v1/streams/{stream}/consumers/{consumer}";

/// Problems of operations on records.
pub(super) const RECORD_PROBLEMS: &[ApiErrorKind] = &[
    ApiErrorKind::NotFound,
    ApiErrorKind::BadBody,
    ApiErrorKind::MediaType,
    ApiErrorKind::TooSlow,
    ApiErrorKind::Conflict,
    ApiErrorKind::Changed,
    ApiErrorKind::Unavailable,
    ApiErrorKind::NoQuorum,
    ApiErrorKind::OutcomeUnknown,
];

/// An operation that changes records.
pub(super) const fn write(
    path: &'static str,
    id: &'static str,
    summary: &'static str,
    handler: Handler,
    response: fn(&mut SchemaGenerator) -> Schema,
) -> Operation {
    Operation {
        right: Some(Right::Write),
        parameters: &[Parameter::Region],
        problems: RECORD_PROBLEMS,
        ..read(path, id, summary, handler, response)
    }
}

/// All operations on records.
pub(super) const RECORD_OPERATIONS: &[Operation] = &[
    Operation {
        parameters: &[
            Parameter::Region,
            Parameter::Table,
            Parameter::Prefix,
            Parameter::Filter,
            Parameter::AfterKey,
            Parameter::Limit,
            Parameter::RecordConsistency,
        ],
        stream: Some(
            "All keys as events `record`, then `synced`, then changes as events `record` and `removed`. `Last-Event-ID` resumes the stream; \
             if changes are missing, it begins with `gap` and all keys.",
        ),
        problems: RECORD_PROBLEMS,
        ..read("/api/v1/kv", "listKeys", "The keys of a table, sorted, with their values", Handler::Keys, json::<model::KeyPage>)
    },
    Operation {
        parameters: &[
            Parameter::Region,
            Parameter::Table,
            Parameter::AfterRevision,
            Parameter::Wait,
            Parameter::RecordConsistency,
            Parameter::KnownRevision,
        ],
        response: ResponseBody::Content,
        problems: RECORD_PROBLEMS,
        ..read(KEY_PATH, "getKey", "The value of a key. The header `ETag` has its revision", Handler::Key, json::<model::Record>)
    },
    Operation {
        method: Method::Put,
        parameters: &[
            Parameter::Region,
            Parameter::Table,
            Parameter::Ttl,
            Parameter::IfMatch,
            Parameter::IfNoneMatch,
            Parameter::IdempotencyKey,
        ],
        body: Some(RequestBody::Content),
        ..write(KEY_PATH, "putKey", "Set a key", Handler::PutKey, json::<model::Written>)
    },
    Operation {
        method: Method::Delete,
        parameters: &[Parameter::Region, Parameter::Table, Parameter::IfMatch, Parameter::IdempotencyKey],
        ..write(KEY_PATH, "deleteKey", "Delete a key", Handler::DeleteKey, json::<model::Written>)
    },
    Operation {
        parameters: &[Parameter::Region, Parameter::RecordConsistency],
        problems: RECORD_PROBLEMS,
        ..read("/api/v1/streams", "listStreams", "The streams and tables", Handler::Streams, json::<model::Streams>)
    },
    Operation {
        parameters: &[Parameter::Region, Parameter::RecordConsistency],
        problems: RECORD_PROBLEMS,
        ..read(STREAM_PATH, "getStream", "One stream", Handler::Stream, json::<model::Stream>)
    },
    Operation {
        method: Method::Put,
        parameters: &[Parameter::Region, Parameter::IfNoneMatch],
        body: Some(RequestBody::Json { schema: json::<model::StreamBody>, required: false }),
        ..write(STREAM_PATH, "putStream", "Create a stream, or change its limits", Handler::PutStream, json::<model::Stream>)
    },
    Operation {
        method: Method::Delete,
        right: Some(Right::Admin),
        ..write(STREAM_PATH, "deleteStream", "Delete a stream with its records and consumers", Handler::DeleteStream, json::<model::Stream>)
    },
    Operation {
        parameters: &[
            Parameter::Region,
            Parameter::From,
            Parameter::Filter,
            Parameter::Limit,
            Parameter::Wait,
            Parameter::RecordConsistency,
        ],
        stream: Some(
            "Records as events `record`, by default only new ones. An event `gap` reports missing ones. Event ids are revisions; \
             `Last-Event-ID` resumes the stream.",
        ),
        problems: RECORD_PROBLEMS,
        ..read(RECORDS_PATH, "listRecords", "Records in the order of their revisions", Handler::Records, json::<model::RecordPage>)
    },
    Operation {
        method: Method::Post,
        parameters: &[Parameter::Region, Parameter::IdempotencyKey],
        body: Some(RequestBody::Batch { schema: json::<model::RecordBatch> }),
        ..write(RECORDS_PATH, "appendRecords", "Write records: all of them or none", Handler::AppendBatch, json::<model::Written>)
    },
    Operation {
        method: Method::Post,
        parameters: &[Parameter::Region, Parameter::Ttl, Parameter::IfMatch, Parameter::IfNoneMatch, Parameter::IdempotencyKey],
        body: Some(RequestBody::Content),
        ..write(
            "/api/v1/streams/{stream}/records/{*subject}",
            "appendRecord",
            "Write one record",
            Handler::AppendRecord,
            json::<model::Written>,
        )
    },
    Operation {
        parameters: &[Parameter::Region, Parameter::RecordConsistency],
        problems: RECORD_PROBLEMS,
        ..read(
            "/api/v1/streams/{stream}/consumers",
            "listConsumers",
            "The consumers of a stream",
            Handler::Consumers,
            json::<model::Consumers>,
        )
    },
    Operation {
        parameters: &[Parameter::Region, Parameter::RecordConsistency],
        problems: RECORD_PROBLEMS,
        ..read(
            CONSUMER_PATH,
            "getConsumer",
            "One consumer, and the records that it could not process",
            Handler::Consumer,
            json::<model::ConsumerDetail>,
        )
    },
    Operation {
        method: Method::Put,
        body: Some(RequestBody::Json { schema: json::<model::ConsumerBody>, required: false }),
        ..write(
            CONSUMER_PATH,
            "putConsumer",
            "Create a consumer, or change its settings and position",
            Handler::PutConsumer,
            json::<model::ConsumerDetail>,
        )
    },
    Operation {
        method: Method::Delete,
        ..write(CONSUMER_PATH, "deleteConsumer", "Delete a consumer", Handler::DeleteConsumer, json::<model::ConsumerDetail>)
    },
    Operation {
        method: Method::Post,
        parameters: &[Parameter::Region, Parameter::Wait],
        body: Some(RequestBody::Json { schema: json::<model::FetchBody>, required: false }),
        ..write(
            "/api/v1/streams/{stream}/consumers/{consumer}/fetch",
            "fetchRecords",
            "Settle records that a reader got before, and give it new ones",
            Handler::Fetch,
            json::<model::Fetched>,
        )
    },
];
