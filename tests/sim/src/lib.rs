//! `hivemind-sim`: runs whole clusters of `hivemind-core` machines in virtual time, with faults
//! drawn from a seed.
//!
//! | module | job |
//! |---|---|
//! | [`world`] | runs all nodes: takes the next simulated event, gives inputs to machines, carries out their effects |
//! | [`network`], [`bandwidth`], [`dialer`], [`link_faults`], [`disk`], [`clock`], [`process_delay`], [`sim_keys`] | simulated network, disk, clocks and keys |
//! | [`cpu_scheduler`], [`process_queue`] | CPU cores that all processes share, and the inputs that wait for each process |
//! | [`fault_profile`], [`fault_rates`], [`byzantine_member`], [`text_change`], [`incidents`] | which faults exist, how often they happen, and counts of what happened |
//! | [`checkers`] | the invariants, checked after every step |
//! | [`time_bounds`] | how long the cluster may take to recover |
//! | [`node`], [`roles`], [`prebuilt_cluster`] | a simulated node, its roles, and the disks of a cluster that formed before the run |
//! | [`clients`], [`region_clients`], [`ledger`] | clients of the control plane and of the region `global`, as input for the checkers |
//! | [`program`], [`journal_client`] | the state machine of an application, and its client |
//! | [`convergence`], [`latency_samples`], [`traffic`], [`trace`] | measurements and traces |
//! | [`bootstrap`] | machines that found a cluster with one token |
//! | [`cluster`] | a small API over a world, for tests |
//! | [`scenario`], [`parallel_runs`], [`summary`], [`cli`] | what the binary `hivemind-sim` runs and prints |
//!
//! A run is deterministic: one seed gives one trace. No decision reads a real clock or depends on
//! the order of a hash map.

pub mod bandwidth;
pub mod bootstrap;
pub mod byzantine_member;
pub mod checkers;
pub mod cli;
pub mod clients;
pub mod clock;
pub mod cluster;
pub mod convergence;
pub mod cpu_scheduler;
pub mod dialer;
pub mod disk;
pub mod fault_profile;
pub mod fault_rates;
pub mod fenced_writer;
pub mod incidents;
pub mod journal_client;
pub mod latency_samples;
pub mod lease_candidates;
pub mod ledger;
pub mod link_faults;
pub mod nat;
pub mod network;
pub mod node;
pub mod parallel_runs;
mod port_prober;
pub mod prebuilt_cluster;
pub mod process_delay;
pub mod process_queue;
pub mod program;
mod queue_waiter;
pub mod region_clients;
pub mod repeating_clients;
pub mod roles;
pub mod scenario;
pub mod session_holders;
pub mod sim_keys;
pub mod site_links;
pub mod summary;
pub mod text_change;
pub mod time_bounds;
pub mod time_queue;
pub mod trace;
pub mod traffic;
pub mod workers;
pub mod world;
