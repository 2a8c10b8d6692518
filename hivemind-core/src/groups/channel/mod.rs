//! The channel from each node to each group, which carries all its commands and queries.
//!
//! The transport already delivers, so a body is sent again only if it is known to be lost. A node
//! that misses a response *asks for the status* instead. `docs/internals/channel.md` has the rules.
//!
//! | side | commands | queries |
//! |---|---|---|
//! | the node that asks | [`Writes`] | [`Reads`] |
//! | the voters | [`DuplicateFilter`] | [`Readers`], [`HeldWatches`] |

mod batching;
mod delivery;
mod duplicates;
mod held_watches;
mod message;
mod readers;
mod reads;
#[cfg(test)]
mod tests;
mod voter_choice;
mod watches;
mod writes;

pub(super) use crate::node_message::batch::{
    Batch, BatchOutcome, Form, Head, MAX_COMMAND_BYTES, Outcomes,
};
pub(super) use crate::node_message::channel::{
    BatchInquiry, Lane, Query, Request, Response, Status,
};
pub(super) use crate::node_message::items::{Item, ItemWriter};
pub(super) use delivery::MAX_REQUEST_TIME;
pub(super) use duplicates::{DuplicateFilter, Seen};
pub(super) use held_watches::HeldWatches;
pub(crate) use message::Incoming;
pub(super) use message::{BatchMessage, ChannelMessage, is_about_wait_queue, wrap};
pub(super) use readers::Readers;
pub(super) use reads::{ReadOutput, Reads};
pub(super) use voter_choice::{VoterChoice, Voters};
pub(crate) use writes::Call;
pub(super) use writes::{LARGE_BYTES, WriteOutput, Writes};
