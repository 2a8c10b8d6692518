//! Addresses, sockets, limits for connections, and outgoing HTTP, for roles and for the node.

mod connect;
#[cfg(feature = "connector")]
pub mod connector;
mod fair_slot_pool;
#[cfg(feature = "http")]
pub mod grpc;
#[cfg(feature = "http")]
pub mod http;
mod ipv4_fallback;
mod ipv6_table;
mod listener;
mod local_address;
#[cfg(feature = "connector")]
mod socket_diag;
mod source_network;
#[cfg(feature = "http")]
mod tls;

pub use connect::{connect, connect_to, lookup};
pub use fair_slot_pool::{FairSlotPool, PoolSlot};
pub use ipv4_fallback::{
    create_socket, has_ipv6, has_ipv6_loopback, is_redundant_fallback, with_ipv4_fallback,
};
pub use ipv6_table::{AddressState, Ipv6Table};
pub use listener::{accepts_remote_clients, listen, listen_early};
pub use local_address::{
    canonical, host_name, is_local_address, is_local_in_scope, is_private, source_address,
};
#[cfg(feature = "connector")]
pub use socket_diag::{SocketDiag, TcpSocket, tcp_sockets};
pub use source_network::source_network;
