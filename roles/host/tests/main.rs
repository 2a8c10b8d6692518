//! Tests of the role `host`.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod bursts;
mod check_tables;
mod folder_watch;
mod fresh_results;
mod host_set;
mod https_redirects;
mod invalid_files;
mod merged_files;
mod probes;
mod published_services;
mod reserves;
mod valid_files;
mod workers;
