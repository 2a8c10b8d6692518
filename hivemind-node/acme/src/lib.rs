//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! Automatic certificates for the routes with `certificate = "auto"` (ACME, RFC 8555).
//!
//! All state is in one table of the region `global`, which only voters and proxies can use. So a
//! restart or another proxy adds no attempt, and a backup has the account and the certificates.
//!
//! | node | job | where |
//! |---|---|---|
//! | a voter, for an operator | writes the CA and the allowed domains | [`Administration`] |
//! | each proxy | writes the names that it needs, and passes the certificates to its role | `follower` |
//! | the proxy with the lock | registers the account, and orders what is due | `orderer` |
//!
//! Each write names the revision that it replaces. So the lock only saves work: a proxy that has
//! lost it unnoticed overwrites nothing.

mod account;
mod administration;
mod certificate;
mod connection;
mod fault;
mod follower;
mod lasting_error;
mod order;
mod orderer;
mod records;
mod schedule;
mod status;
mod store;
mod system;
mod table;
mod task;

pub use administration::{Administration, AdministrationError};
pub use task::AcmeTask;
