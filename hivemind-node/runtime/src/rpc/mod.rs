//! Calls to one other node, outside of the protocol's state machine.
//!
//! The frames of the transport need a certificate on both sides, and go through the driver. That
//! does not suit a host that has no certificate yet, a CLI without a running node, or a long byte
//! stream. Such a caller opens a QUIC connection of its own, from a temporary UDP port to the port
//! for peers. A separate ALPN name makes the transport pass it to [`crate::rpc_server`].
//!
//! Enrollment was the first use, so the ALPN name and the messages are named after it. Certificate
//! renewal, the CA key, backups, tunnels and the files of runs use the same connections.
//!
//! A client may be anonymous, and an evicted node still has its certificate. So a connection proves
//! no membership, and the server checks each restricted request against the cluster state.

pub(crate) mod client;
pub(crate) mod enroll_error;
pub(crate) mod error;
pub(crate) mod member_checks;
pub(crate) mod protocol;
pub(crate) mod region_copies;
pub(crate) mod server_failure;
pub(crate) mod tunnel;
