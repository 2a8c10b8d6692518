//! Tests of the real programs `hivemind` and `hivemind-node`, over loopback.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod admitted_hosts;
mod ca_rotation;
mod command_output;
mod data_folder;
mod dns_last_valid;
mod doctor;
mod drain;
mod events;
mod existing_settings;
mod features;
mod grants;
mod health_checks;
mod host;
mod host_file_check;
mod host_files;
mod host_lifecycle;
mod https;
mod join_tokens;
mod limited_system;
mod log;
mod lost_responses;
mod man_pages;
mod membership;
mod nginx;
mod problems;
mod prometheus;
mod records;
mod refusals;
mod regions;
mod registered_services;
mod registry;
mod roles;
mod runs;
mod sd_notify;
mod seeds;
mod services;
mod settings;
mod stalled_clients;
mod syslog;
mod terminal;
mod voters;
#[path = "../hosts/wait.rs"]
mod wait;
mod watch;
mod web_hooks;
