//! Lets a follower reach the leader's snapshot without fetching all of its files.
//!
//! A follower that was away for a minute has almost all the data, but in other files than the
//! leader. Only the state machine can tell what is missing, so it runs that exchange with messages
//! of its own. The group decides when the exchange starts, and installs the result.

use std::sync::Arc;

use hivemind_types::ids::GroupId;
use hivemind_types::time::Time;
use hivemind_types::{FileError, Files};

use crate::{Offer, StateMachine};

/// How a follower gets the data of an offered snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferPlan {
    /// It fetches the files that the snapshot names, if there are any.
    Files,
    /// It starts a [`CatchUp`].
    CatchUp,
    /// The snapshot lacks data that the follower may have. It waits for the leader's repair.
    Wait,
}

/// How a follower makes sure that the data which it keeps equals the leader's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CatchUpProof {
    /// It compares digests.
    Digests,
    /// Its state has come from the same leader, and has not changed since.
    Earlier,
}

/// The end of a [`CatchUp`].
pub enum CatchUpOutcome<S> {
    /// The offer now names durable files of this node, and can be installed.
    Reached(Box<Offer<S>>),
    /// The follower's state does not lead to the offer, which is unchanged.
    Mismatch(Box<Offer<S>>),
}

/// An incremental transfer of the leader's state, on the follower.
pub trait CatchUp<S: StateMachine> {
    /// Chooses the way from `own` to `offered`. A catch-up requires `can_catch_up`.
    fn plan(own: &S, offered: &S, can_catch_up: bool) -> TransferPlan;

    /// Starts after [`TransferPlan::CatchUp`]. It may reuse what `former` has fetched.
    fn start(
        former: Option<Box<Self>>,
        own: &S,
        offer: Box<Offer<S>>,
        proof: CatchUpProof,
        files: &Arc<dyn Files>,
        now: Time,
    ) -> Box<Self>;

    /// Sends the requests that are due. Returns `None` until the end.
    fn poll(&mut self, group: GroupId, ctx: &mut S::Context<'_>) -> Option<CatchUpOutcome<S>>;

    /// Restarts the timeout of the last request, because its response may still be on its way.
    fn postpone(&mut self, now: Time);

    /// False after the end, or after the leader has stopped responding.
    fn is_active(&self) -> bool;

    /// Whether it has dropped data that the leader never had.
    fn has_dropped_data(&self) -> bool;

    /// The bytes that it has fetched, and an estimate of the total.
    fn progress(&self) -> (u64, u64);

    /// Why it cannot store what it fetches.
    fn failure(&self) -> Option<FileError>;
}

/// For a state that is always transferred as a whole.
pub enum NoCatchUp {}

impl<S: StateMachine> CatchUp<S> for NoCatchUp {
    fn plan(_: &S, _: &S, _: bool) -> TransferPlan {
        TransferPlan::Files
    }

    fn start(
        _: Option<Box<Self>>,
        _: &S,
        _: Box<Offer<S>>,
        _: CatchUpProof,
        _: &Arc<dyn Files>,
        _: Time,
    ) -> Box<Self> {
        unreachable!("the plan is never a catch-up")
    }

    fn poll(&mut self, _: GroupId, _: &mut S::Context<'_>) -> Option<CatchUpOutcome<S>> {
        match *self {}
    }

    fn postpone(&mut self, _: Time) {
        match *self {}
    }

    fn is_active(&self) -> bool {
        match *self {}
    }

    fn has_dropped_data(&self) -> bool {
        match *self {}
    }

    fn progress(&self) -> (u64, u64) {
        match *self {}
    }

    fn failure(&self) -> Option<FileError> {
        match *self {}
    }
}
