//! Error responses (RFC 9457).

use serde::{Deserialize, Serialize};

/// Prefix of every problem type. [`ApiErrorKind::name`] follows it.
pub const PROBLEM_PREFIX: &str = "urn:hivemind:problem:";

/// The name of the problem type for records that no voter can read. Its status is 503.
pub const LOST_RECORDS: &str = "lost-records";

/// The body of every response with a status of 400 or higher (RFC 9457, `application/problem+json`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ApiErrorBody {
    /// The problem type as a URI: [`PROBLEM_PREFIX`] and a name. Programs should check this field.
    #[serde(rename = "type")]
    pub kind: String,
    /// A short description of the problem type.
    pub title: String,
    /// The HTTP status code.
    pub status: u16,
    /// What went wrong in this request, and what to do.
    pub detail: String,
    /// The id of the request, as in the header `X-Request-Id` and in the node's log.
    pub request_id: String,
    /// With the type `changed`: the current revision of the record. 0 if there is none. Also 0 if keys that should be deleted do not exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// With the type `changed`: the subject of the record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,
}

impl ApiErrorBody {
    /// The problem type. `None` for [`LOST_RECORDS`], or if a later version sent it.
    pub fn error_kind(&self) -> Option<ApiErrorKind> {
        let name = self.kind.strip_prefix(PROBLEM_PREFIX)?;
        ApiErrorKind::ALL
            .into_iter()
            .find(|kind| kind.name() == name)
    }

    /// Whether the request needs records that no voter can read. It can succeed after their salvage.
    pub fn is_about_lost_records(&self) -> bool {
        self.kind.strip_prefix(PROBLEM_PREFIX) == Some(LOST_RECORDS)
    }
}

macro_rules! problems {
    ($($(#[$doc:meta])+ $variant:ident = $status:literal $name:literal $title:literal;)+) => {
        /// The problem types.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum ApiErrorKind {
            $($(#[$doc])+ $variant,)+
        }

        impl ApiErrorKind {
            /// All problem types.
            pub const ALL: [ApiErrorKind; [$($status),+].len()] = [$(ApiErrorKind::$variant),+];

            /// The last part of the type URI.
            pub const fn name(self) -> &'static str {
                match self { $(ApiErrorKind::$variant => $name,)+ }
            }

            /// The HTTP status code of the response.
            pub const fn status(self) -> u16 {
                match self { $(ApiErrorKind::$variant => $status,)+ }
            }

            /// A short description for people.
            pub const fn title(self) -> &'static str {
                match self { $(ApiErrorKind::$variant => $title,)+ }
            }
        }
    };
}

problems! {
    /// The request or one of its headers is malformed.
    BadRequest = 400 "bad-request" "the request is malformed";
    /// A query parameter is unknown, repeated or invalid.
    BadQuery = 400 "bad-query" "a query parameter is invalid";
    /// The body is not JSON, or has unexpected fields or values.
    BadBody = 400 "bad-body" "the request body is invalid";
    /// The credential is missing or unknown.
    Unauthorized = 401 "unauthorized" "a valid credential is required";
    /// The credential's permission is not sufficient.
    Forbidden = 403 "forbidden" "the credential does not allow this operation";
    /// A web page of another site sent the request.
    ForeignOrigin = 403 "foreign-origin" "requests from other sites are not allowed";
    /// The path does not exist.
    NoRoute = 404 "no-route" "this path does not exist";
    /// The named member, host, token, credential or feature does not exist.
    NotFound = 404 "not-found" "the requested object does not exist";
    /// The path does not support the method.
    Method = 405 "method-not-allowed" "this path does not support the method";
    /// The body did not arrive in time.
    TooSlow = 408 "request-timeout" "the request did not arrive in time";
    /// The request does not fit the state of the cluster. Nothing was changed.
    Conflict = 409 "conflict" "the request does not fit the state of the cluster";
    /// A record does not have the expected revision. Nothing was changed.
    Changed = 412 "changed" "the record has another revision";
    /// The body is too large.
    TooLarge = 413 "too-large" "the request body is too large";
    /// Path and query are too long.
    UriTooLong = 414 "uri-too-long" "path and query are too long";
    /// The body is not `application/json`.
    MediaType = 415 "unsupported-media-type" "the request body must be JSON";
    /// The `Host` header names another host.
    Misdirected = 421 "misdirected" "the request is for another host";
    /// The client sends too many requests or has too many open streams.
    TooMany = 429 "too-many-requests" "too many requests";
    /// The request has too many headers, or they are too large.
    HeadTooLarge = 431 "head-too-large" "the request headers are too large";
    /// The node has stopped or is not a member yet. Nothing was changed.
    Unavailable = 503 "unavailable" "the node is not available";
    /// No quorum of voters responded in time. Nothing was changed.
    NoQuorum = 503 "no-quorum" "no quorum of voters answered in time";
    /// The change may have been made, or may still be made.
    OutcomeUnknown = 504 "outcome-unknown" "the outcome is unknown";
}
