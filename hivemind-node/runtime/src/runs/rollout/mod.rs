//! The part of a rollout on one host. The run decides when it is the turn of the host.
//!
//! The executor leads the turn, because it has verified the signature and keeps the result. The
//! daemon has the services, and responds to the requests of the executor. Each saves its part, so a
//! turn survives the restart of either.
//!
//! | module | runs in | job |
//! |---|---|---|
//! | `turn` | the executor | the state machine: all steps, guards and verdicts |
//! | `driver` | the executor | performs its effects, and saves it |
//! | `boot` | the executor | reboots the machine |
//! | `link` | the executor | retries each request until the daemon replies |
//! | `own_service` | the daemon | drains, checks and resumes the instances of this host |
//! | `instances` | the daemon | reads and changes them, through the role `host` |
//! | `instance_watch` | the daemon | notices each crash of a changed instance |
//! | `left_drains` | the daemon | ends the drains of instances that clients need |
//! | `own_host` | the daemon | drains and resumes the host for a reboot, and checks that the host can stop |
//! | `host_drain` | the daemon | keeps the drain of a reboot apart from an operator's drain |
//! | `other_turns` | the daemon | asks the region about the other turns, and changes the own one |
//! | `connections` | the daemon | counts the connections of the instances |
//! | `readers` | the daemon | asks DNS servers, proxies and observers what they serve, and proxies for their requests |

mod boot;
mod connections;
mod driver;
mod host_drain;
mod instance_watch;
mod instances;
mod left_drains;
mod link;
mod other_turns;
mod own_host;
mod own_service;
mod readers;
mod turn;

pub(super) use boot::Systemd;
pub use boot::forbid_reboots;
pub(super) use driver::{TurnDriver, guarding_turns, load_turn};
pub(super) use link::DaemonLink;
pub(super) use own_host::answer_reboots;
pub(super) use own_service::answer_rollouts;
pub(super) use turn::{Effect, Event, Options, Turn, Verdict};
