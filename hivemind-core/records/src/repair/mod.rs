//! Makes the replica of a region whole again, with the help of other voters.
//!
//! The files of two voters differ, but a record is the same everywhere, and the indexes follow from
//! the records. So voters ask each other for records by their revisions:
//!
//! - [`Repair`] fetches the records of a damaged file from any voter. If none has them, they are a
//!   [`Loss`].
//! - [`CatchUp`] turns the own state into that of the leader's snapshot, and stores only what is
//!   new or differs.
//!
//! Neither sends anything itself. Their owner passes each [`Question`] to
//! [`RegionState::answer_voter`](crate::RegionState::answer_voter) on another node, and returns the
//! [`Answer`].

pub(crate) mod catch_up;
pub(crate) mod digest_exchange;
pub(crate) mod digester;
pub(crate) mod distrust;
mod missing_records;
mod pages;
mod round;

pub use self::catch_up::{CatchUp, CatchUpStep, Plan};
pub use self::missing_records::{Repair, Situation};
pub use crate::file_jobs::Verifier;
pub use crate::handlers::problems::Damage;
pub use crate::handlers::repair_requests::{Answer, Question};
pub use crate::request::reply_parts::Loss;
