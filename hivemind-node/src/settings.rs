//! The parts of the [`Settings`](crate::Settings) of the protocol.

#[doc(inline)]
pub use hivemind_core::{
    cluster_state::NeighborhoodLimits,
    settings::{
        ConfigSettings, ControlSettings, EventSettings, MembershipSettings, RaftSettings,
        RegionSettings,
    },
    wire::access::AdmissionPolicy,
};
