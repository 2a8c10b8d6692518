//! Brings the commands of runs to their targets, and the results back.
//!
//! The region `global` has the state of each target ([`RunTable`](crate::regions::RunTable)). A
//! command starts in two steps:
//!
//! ```text
//! region            voter                  target
//! waiting           Step::Offer  ------>   verifies the signature
//! taken   <------   report       <------   takes the command
//!                   Step::Start  ------>   syncs its journal, starts the process
//! running, ended <- report       <------
//! ```
//!
//! The region decides each take. So a target that is cancelled or has expired while waiting never
//! starts, and the limits of a run are exact.
//!
//! | module | runs on | job |
//! |---|---|---|
//! | `dispatcher` | voters | sends steps until the targets have ended, and proposes their reports in batches |
//! | `rollout_turns` | voters | orders the rollouts, and their hosts |
//! | `absences` | voters | lets deploys pass a turn whose host is absent, and ends those of a reboot |
//! | `departures` | voters | ends the runs of ephemeral hosts that are gone |
//! | `stale_releases` | voters | reports the hosts that lack the current release of a service |
//! | `relay` | all members | passes steps to neighbors and to the driver, and reports back to the voter |
//! | `requests` | all members | asks voters for the admitted hosts, and through them for output |
//! | `executor` | outside the machine | decides on a host what starts. The package runs it in a service of its own |

mod absences;
mod allow_list;
mod departures;
mod dispatcher;
mod executor;
mod journal;
mod relay;
mod requests;
mod rollout_turns;
pub(crate) mod stale_releases;
#[cfg(test)]
mod tests;
mod voter_view;

pub use allow_list::{AllowRule, AllowRuleError, allowed_keys};
pub(crate) use departures::VacatedNames;
pub(crate) use dispatcher::Dispatcher;
pub use executor::{Executor, ExecutorOutput};
pub use journal::{DamagedJournal, Journal};
pub(crate) use relay::Relay;
pub use requests::OutputRequest;
pub(crate) use requests::{RunRequests, answer_request, send_response};
pub(crate) use voter_view::VoterView;

/// The parts of this subsystem that run inside the machine. They share no state.
#[derive(Default)]
pub(crate) struct Runs {
    pub(crate) dispatcher: Dispatcher,
    pub(crate) relay: Relay,
    pub(crate) requests: RunRequests,
}
