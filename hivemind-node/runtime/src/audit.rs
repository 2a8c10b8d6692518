//! The targets of the lines in the audit log:
//! `tracing::info!(target: audit::READ, credential = label, key, "…")`.
//!
//! The daemon limits the lines of each log statement separately, and reports the number of dropped
//! lines under these names. It escapes control characters. Pass the text of a user as a string and
//! not with `%`, so that it is quoted and cannot look like another field.

/// All these targets begin with this.
pub const PREFIX: &str = "hivemind::audit::";
/// A change that needs the permission `admin`, or that drains a host.
pub const CHANGE: &str = hivemind_client::internal::AUDIT_CHANGE;
/// Any other request that may change something, such as records or services.
pub const WRITE: &str = "hivemind::audit::write";
/// A request that its sender may not make.
pub const REFUSAL: &str = "hivemind::audit::refusal";
/// A read of protected keys.
pub const READ: &str = hivemind_client::internal::AUDIT_READ;
