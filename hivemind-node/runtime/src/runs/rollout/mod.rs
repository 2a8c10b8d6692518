//! The part of a rollout on one host. The run decides when it is the turn of the host.
//!
//! The executor leads the turn, because it has verified the signature and keeps the result. The
//! daemon has the services, and responds to the requests of the executor. It stores the drain, so a
//! turn in the root service survives its restart.
//!
//! | module | runs in | job |
//! |---|---|---|
//! | `turn` | the executor | the steps before and after the command |
//! | `take_out` | the executor | the guards and the drain |
//! | `reboot` | the executor | the steps for a whole host, before and after its boot |
//! | `boot` | the executor | reboots the machine, and remembers the turn |
//! | `context` | the executor | what these steps share |
//! | `link` | the executor | retries each request until the daemon replies |
//! | `own_service` | the daemon | drains, checks and resumes the instances of this host |
//! | `instances` | the daemon | reads and changes them, through the role `host` |
//! | `releases` | the daemon | watches them after their resume, and reports their failure |
//! | `left_drains` | the daemon | ends the drains of instances that clients need |
//! | `own_host` | the daemon | drains and resumes the host for a reboot, and checks that the host can stop |
//! | `host_drain` | the daemon | keeps the drain of a reboot apart from an operator's drain |
//! | `other_turns` | the daemon | asks the region about the other turns, and changes the own one |
//! | `connections` | the daemon | counts the connections of the instances |
//! | `readers` | the daemon | asks DNS servers, proxies and observers what they serve |

mod boot;
mod connections;
mod context;
mod host_drain;
mod instances;
mod left_drains;
mod link;
mod other_turns;
mod own_host;
mod own_service;
mod readers;
mod reboot;
#[cfg(test)]
mod reboot_tests;
mod releases;
mod take_out;
#[cfg(test)]
mod tests;
mod turn;

pub(super) use boot::Systemd;
pub use boot::forbid_reboots;
pub(super) use context::Halt;
pub(super) use link::DaemonLink;
pub(super) use own_host::answer_reboots;
pub(super) use own_service::answer_rollouts;
pub(super) use reboot::{NoReboot, RebootTurn};
pub(super) use turn::Turn;
