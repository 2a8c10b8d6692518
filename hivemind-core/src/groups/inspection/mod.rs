//! Read-only views of all groups of a node: their status, their data and their failures.

pub(super) mod contents;
pub(super) mod failures;
pub(super) mod overview;
