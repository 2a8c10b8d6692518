//! Converts the data that has no fields of its own in the [encoding](crate::wire::codec).
//!
//! Some data was added while older versions shared the log, so it is encoded in the fields of other
//! data. These bytes are stored and signed, and never change. Only this directory knows them.
//!
//! | data | is encoded as | file |
//! |---|---|---|
//! | sixteen operations of the control plane | the announcement of a CA | `operations` |
//! | a hold on a feature | a credential | `feature_hold` |
//! | the site of a host | names among its features | `location` |
//! | the refusal of another site | the text of an invalid request | `refusal` |
//! | the rollout of a run | a variable with an invalid name | `run_spec` |
//! | the run that owns a drain | the reason of the drain | `drain_owner` |
//! | the free disk space of a voter | a query | `free_space` |

pub(crate) mod drain_owner;
pub mod feature_hold;
pub(crate) mod free_space;
mod location;
pub(crate) mod operations;
mod refusal;
mod run_spec;
