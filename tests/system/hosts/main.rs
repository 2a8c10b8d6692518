//! Tests of the real binaries on hosts with their own addresses: network namespaces on one bridge.
//!
//! They need `ip`, `nft`, `nsenter`, `unshare`, `setpriv`, libfaketime, and either root or user
//! namespaces. Some need clients that use the DNS server or the HTTP API, such as HAProxy.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod addresses;
mod advice;
mod backup;
mod cloned_machines;
mod cluster;
mod crashes;
mod disk_failures;
mod dns_and_http_clients;
mod doctor;
mod http_listeners;
mod leases;
mod linearizability;
mod listeners;
mod local_regions;
mod log_failures;
mod lost_write_check;
mod monitoring;
mod nat;
mod network_failures;
mod recovery;
mod resolvers;
mod rolling_restart;
mod sites;
mod slow_links;
mod small_kernels;
mod watch_recipes;
mod wrong_clocks;
