//! Runs the scenarios in virtual time and over real sockets.

mod determinism;
mod real_cluster;
mod simulated_cluster;
