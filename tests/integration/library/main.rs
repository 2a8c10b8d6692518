//! The library `hivemind-node`: real nodes in the process of the test.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod any_server;
mod bootstrap;
mod both_clients;
mod cluster;
mod custom_role_example;
mod embedder_errors;
mod embedding;
mod enroll;
mod hostile_peers;
mod linearizability;
mod membership;
mod parsers;
mod regions;
mod released_code;
mod sharded_cache_example;
mod state_machine_code;
mod state_machine_leaders;
mod state_machine_versions;
mod state_machines;
mod testing_api;
mod transport;
mod workers;
