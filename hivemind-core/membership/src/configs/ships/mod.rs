//! Carries configs between the shore and *ships*: sites behind NAT, whose links are slow and often
//! down. Each change that a ship uses should cross its link only once.

pub(super) mod followers;
pub(super) mod sync;
pub(super) mod used_parts;
