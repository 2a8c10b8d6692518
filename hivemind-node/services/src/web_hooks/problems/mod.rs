//! Webhooks for problems: a request when problems begin, and one when they end.
//!
//! Each member that could send them runs a [`Reporter`], and measures how long the problems last.
//! So a successor of the sender does not begin the delay again. Only the sender changes the
//! *ledger* of the hook, which has an entry for each problem:
//!
//! | state | the receiver | next state |
//! |---|---|---|
//! | began | has not confirmed the problem | reported, or ended |
//! | reported | knows the problem | missing, ended or improved; or began, if it gets worse |
//! | missing | knows the problem, which a complete list has lacked | ended; or reported or began, if it returns |
//! | improved | has not confirmed that it is less severe, or affects less | reported, began or ended |
//! | ended | has not confirmed the end | the entry is removed |
//!
//! An entry is saved before its request is sent, and again after the response. So a crash can
//! repeat one request, but loses no end. The state "missing" has the time when the delay of the end
//! began, so that delay outlasts a lost quorum and a restart of all senders.
//!
//! The ledger is a key of the registry. Without a quorum, the sender keeps its changes in a file,
//! and adds them to the key later. The sender of that time then reports their ends.

mod expiry;
mod ledger;
mod message;
mod reporter;
mod store;
mod timers;

pub(super) use message::test_notification;
pub(super) use reporter::Reporter;
