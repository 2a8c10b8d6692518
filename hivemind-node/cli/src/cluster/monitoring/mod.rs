//! Commands that show the state of the cluster, and what has happened in it.

pub(crate) mod events;
pub(crate) mod history;
pub(crate) mod problems;
pub(crate) mod status;
pub(crate) mod timeline;
pub(crate) mod ui;
