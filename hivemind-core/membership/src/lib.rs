#![doc = include_str!("../README.md")]

// The subsystems. They do not import each other.
pub mod admission;
pub mod bootstrap;
pub mod configs;
pub mod control;
pub mod events;
pub mod sites;
pub mod suspects;
pub mod swim;

// What they share.
pub mod context;
pub mod event_source;
pub mod protocol;

mod rendezvous_hash;
pub mod storage;

#[cfg(any(test, feature = "testing"))]
pub mod fixture;
#[cfg(test)]
mod test_network;
