//! Requests that wait for the control plane, for the voters or for the disk.

pub(super) mod control_plane;
pub(super) mod publish_requests;
pub(super) mod voter_confirmations;
pub(super) mod voter_survey;
