//! Automatic certificates for the routes with `certificate = "auto"` (ACME, RFC 8555).
//!
//! All state is in one table of the region `global`, which only voters and proxies can use. So a
//! restart or another proxy adds no attempt, and a backup has the account and the certificates.
//!
//! | node | job | where |
//! |---|---|---|
//! | a voter, for an operator | writes the allowed domains and their CAs | [`Administration`] |
//! | each proxy | writes the names that it needs, and passes the certificates to its role | `follower` |
//! | the proxy with the lock | registers the accounts, and orders what is due | `orderer` |
//! | each proxy | ends the pause of a name once its challenge arrives | `prober` |
//!
//! Each write names the revision that it replaces. So the lock only saves work: a proxy that has
//! lost it unnoticed overwrites nothing.

mod account;
mod administration;
mod administration_error;
mod advice;
mod certificate;
mod connection;
mod enabling;
mod fault;
mod follower;
mod lasting_error;
mod order;
mod orderer;
mod probe;
mod prober;
mod proxies;
mod records;
mod registration;
mod schedule;
mod settings;
mod status;
mod store;
mod system;
mod table;
mod task;

pub use administration::Administration;
pub use administration_error::AdministrationError;
pub use task::AcmeTask;
