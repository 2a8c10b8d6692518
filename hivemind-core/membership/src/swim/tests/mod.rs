//! Tests of failure detection and peer sampling, in virtual time.

mod busy_members;
mod failure_detection;
mod neighborhood_changes;
mod neighborhood_monitor;
mod neighborhoods;
mod network;
mod peer_sampling;
mod scripts;
mod swim_packets;
