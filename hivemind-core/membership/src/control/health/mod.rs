//! What the leader observes about members: which have failed or lag, and for how long.

pub(super) mod downtimes;
pub(super) mod failure_reports;
pub(super) mod follower_health;
mod outages;
pub(super) mod uptimes;
