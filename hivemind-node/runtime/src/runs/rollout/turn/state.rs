//! The states of a turn, and what it exchanges with its driver.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use hivemind_core::wire::run::End;
use serde::{Deserialize, Serialize};

use crate::rollout_messages::{Action, Instance, Observation, Scope, ServiceState, WatchRequest};

/// Each state has one [`Effect`], which it repeats until an [`Event`] leads to another state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) enum State {
    /// Reads the instances, and chooses those of the next step.
    Choosing,
    /// A mistyped command or a changed file must not drain anything.
    Preparing,
    /// Waits until clients can do without the instances.
    Planning,
    /// Lets another host have the slot, because its turn may repair an instance.
    Pausing,
    /// Takes the slot back.
    Continuing,
    /// Ends any drain, because no other instance can take the clients.
    Staying,
    Draining,
    /// Waits until no reader sends clients here.
    AwaitingReaders {
        is_second: bool,
    },
    /// Waits for DNS caches, and for open connections.
    AwaitingClients {
        is_second: bool,
    },
    /// Undoes the drain, because clients need the instances again.
    Replanning,
    Running,
    /// Tells the host which release the instances have now.
    Recording,
    /// Discards the results of the checks. They must pass twice: a release can crash after its first
    /// response, and a command can return before the old process has ended.
    Rechecking {
        is_second: bool,
    },
    Verifying {
        is_second: bool,
    },
    Resuming,
    /// Waits until the readers serve the instances again.
    Settling {
        is_watched: bool,
    },
    /// Waits while the release has clients.
    Watching,
    /// Only in a reboot: waits until the cluster can do without this host.
    Checking(RebootCheck),
    /// Only in a reboot: finds out whether the host is drained.
    ReadingDrain,
    /// A host that has stayed in rotation needs the drain too: it marks the stop as planned.
    MarkingStop,
    Rebooting,
    /// The shutdown ends the process in this state.
    ShuttingDown,
    /// After the boot: waits until the votes of this host count again.
    CatchingUp,
    /// Puts the drains in order after a halt, or after a fault that follows the verdict.
    CleaningUp(CleanUp),
    Reporting,
    /// The turn has its verdict, and watches the release for as long as the rollout goes on.
    Guarding,
    /// Tells the region that the success has become a failure.
    Failing,
    Over,
}

/// The checks of a reboot, in their order. The last two are repeated after the command, because
/// another host may have failed meanwhile.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) enum RebootCheck {
    VotesBeforeDrain,
    Votes,
    Services,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct CleanUp {
    /// Each with the ids of the instances that it spares.
    pub(super) actions: VecDeque<(Action, BTreeSet<String>)>,
    /// Whether one of them has left instances drained.
    pub(super) is_drained: bool,
}

/// How a turn has ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(in crate::runs) struct Verdict {
    pub(in crate::runs) end: End,
    /// Whether a command may have started.
    pub(in crate::runs) has_started: bool,
    /// What has happened and what to do, for people.
    pub(in crate::runs) remarks: Vec<String>,
}

/// What the driver must do next.
#[derive(Clone, Debug, PartialEq)]
pub(in crate::runs) enum Effect {
    /// It leads to [`Event::Replied`].
    Ask(Action, Scope),
    /// It leads to [`Event::Observed`].
    Observe(WatchRequest),
    SleepUntil(Duration),
    /// Makes the command ready. It leads to [`Event::Done`], like `Reboot` and `Report`.
    Prepare(Option<Instance>),
    /// Runs it. The turn must be durable first. It leads to [`Event::Ran`], or to an error in
    /// [`Event::Done`] if the command cannot start.
    Run(Option<Instance>),
    /// Begins an orderly shutdown. The turn must be durable first.
    Reboot,
    Report(Verdict),
    /// Nothing remains to be done.
    Stop,
}

/// All errors are for people.
#[derive(Debug)]
pub(in crate::runs) enum Event {
    Replied(Result<Box<ServiceState>, String>),
    Observed(Result<Observation, String>),
    Done(Result<(), String>),
    /// The end of the command, with remarks for people.
    Ran(End, Vec<String>),
    /// Only while the turn [is cancellable](super::Turn::is_cancellable).
    Cancelled,
}
