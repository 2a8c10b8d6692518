//! What the unit tests of several crates share. Only tests enable the feature `testing`.
#![allow(missing_docs, clippy::unwrap_used, reason = "test code")]

pub mod fixture;
mod format;
mod sampler;
pub mod seeds;

pub use format::Format;
pub use sampler::Sampler;
