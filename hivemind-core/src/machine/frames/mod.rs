//! Sends and receives frames, and identifies their senders.

pub(super) mod early_frames;
mod member_processes;
mod out_of_scope_peers;
pub(super) mod peer_table;
mod receiver;
mod sender;
mod ship_gate;
