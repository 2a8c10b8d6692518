//! What needs only the handle of a node: the lists of members and services, the timeline, web-hooks, and syslog.

pub mod catalog;
pub mod syslog;
pub mod timeline;
pub mod web_hooks;
