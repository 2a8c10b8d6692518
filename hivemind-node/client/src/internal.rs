//! What only other crates of the workspace need. It is not offered to programs, and can change in any release.

pub use hivemind_records::internal::{
    Fetched, Operation, OperationRetry, Page, Query, QueryRetry, Refusal, Reply, Request, Written, answer_from_copy, released, requests,
    wire,
};

pub use crate::error::Refused;
pub use crate::fenced_transaction::FencedTransaction;
pub use crate::lock::resume_lock_request;
pub use crate::node_client::{ApiResponse, NodeClient, SendError};
pub use crate::retry_policy::{AttemptError, RetryPolicy, Verdict};
pub use crate::sending::{DatedReply, Link, Pending, Requests, require_features};
