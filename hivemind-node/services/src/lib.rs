//! Background services that need only the handle of a node: web-hooks, and syslog.

pub mod syslog;
pub mod web_hooks;
