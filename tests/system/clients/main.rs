//! The daemon with programs that use it: curl, Python, Go, nginx and Prometheus.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod manuals;
mod nginx;
mod prometheus;
mod web_hooks;
