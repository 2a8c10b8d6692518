#![doc = include_str!("../README.md")]

// Modules that contain nothing for programs that embed a node are hidden.
mod bounded_map;
mod caught_panic;
#[doc(hidden)]
pub mod cluster_state;
#[doc(hidden)]
pub mod configs;
#[doc(hidden)]
pub mod context;
#[doc(hidden)]
pub mod control;
#[doc(hidden)]
pub mod duration_text;
#[doc(hidden)]
pub mod error;
#[doc(hidden)]
pub mod events;
#[cfg(test)]
mod fixture;
#[doc(hidden)]
pub mod frame;
#[doc(hidden)]
pub mod groups;
pub mod ids;
#[doc(hidden)]
pub mod injected_bug;
#[doc(hidden)]
pub mod keys;
pub mod machine;
#[doc(hidden)]
pub mod membership;
#[doc(hidden)]
pub mod message;
#[doc(hidden)]
pub mod printable;
pub mod problem;
#[doc(hidden)]
pub mod raft;
pub mod regions;
mod rendezvous_hash;
#[doc(hidden)]
pub mod rng;
pub mod role;
#[doc(hidden)]
pub mod runs;
pub mod settings;
#[doc(hidden)]
pub mod storage;
#[cfg(test)]
mod test_network;
#[cfg(test)]
mod tests;
#[doc(hidden)]
pub mod time;
#[doc(hidden)]
pub mod timers;
pub mod view;
pub mod wire;
