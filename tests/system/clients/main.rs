//! The daemon with clients that use it: age, curl, Python, Go, Node.js, Java, OpenSSL, nginx and
//! Prometheus.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod age_program;
mod http_libraries;
mod manuals;
mod nginx;
mod prometheus;
mod strict_certificates;
mod web_hook_failover;
mod web_hooks;
