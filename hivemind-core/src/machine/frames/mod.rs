//! Sends and receives frames, and identifies their senders.

mod admission_gate;
pub(super) mod early_frames;
mod member_processes;
mod out_of_scope_peers;
pub(super) mod peer_table;
mod receiver;
mod sender;
mod trust;
