//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! What needs only the handle of a node: the lists of members and services, the history with the
//! timeline, webhooks, syslog, and automatic certificates.

pub mod acme;
pub mod cache_file;
pub mod catalog;
mod drained_services;
mod failing_services;
pub mod history;
pub mod lost_services;
pub mod own_datacenter;
pub mod region_copies;
pub mod requests;
pub mod revoked_services;
pub mod syslog;
pub mod timeline;
pub mod web_hooks;
