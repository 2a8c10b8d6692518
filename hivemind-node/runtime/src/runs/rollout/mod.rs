//! The part of a rollout on one host. The run decides when it is the turn of the host.
//!
//! The executor leads the turn, because it has verified the signature and keeps the result. The
//! daemon has the services, and answers the requests of the executor. It remembers nothing but the
//! drain, so a turn in the root service survives its restart.
//!
//! | module | runs in | job |
//! |---|---|---|
//! | `turn` | the executor | the steps before and after the command |
//! | `link` | the executor | repeats each request until the daemon replies |
//! | `own_service` | the daemon | drains, checks and resumes the instances of this host |
//! | `connections` | the daemon | counts the connections of the instances |
//! | `readers` | the daemon | asks DNS servers, proxies and observers what they serve |

mod connections;
mod link;
mod own_service;
mod readers;
#[cfg(test)]
mod tests;
mod turn;

pub(super) use link::DaemonLink;
pub(super) use own_service::answer_rollouts;
pub(super) use turn::{Halt, Turn};
