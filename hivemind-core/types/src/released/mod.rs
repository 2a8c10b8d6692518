//! The types that releases have frozen, and the data that these releases store or send in the shape
//! of other data.
//!
//! | data | its disguise | file |
//! |---|---|---|
//! | sixteen operations of the control plane | the announcement of a CA | `operations` |
//! | a hold on a feature | a credential | `feature_hold` |
//! | the site of a host | names among its features | `location` |
//! | the refusal of another site | the text of an invalid request | `refusal` |
//! | the rollout of a run | a variable with an invalid name | `run_spec` |
//!
//! These bytes never change, and only a field of a signed run may join the list. Other modules only
//! export these items under their released paths.

pub(crate) mod command;
pub mod feature_hold;
pub(crate) mod free_space;
pub mod later_command;
mod location;
pub(crate) mod operations;
pub(crate) mod refusal;
mod run_spec;
