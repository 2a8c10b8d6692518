//! Runs the commands of this host, in the node or in the root service, and is the client for runs.

mod agent;
mod checked_copy;
mod client;
mod command;
mod download;
mod executor_message;
mod executor_task;
pub(crate) mod file_sharing;
mod http;
pub mod input;
pub(crate) mod local_files;
mod output_store;
pub(crate) mod rollout;
mod root_service;
mod signing_key;
mod transfers;
pub(crate) mod upload;

pub use crate::commands::{Call, Commands};
pub(crate) use agent::spawn_agent;
pub use client::{RunClient, RunClientError, Selection};
pub use root_service::serve;
pub use signing_key::{SigningKey, SigningKeyError};
