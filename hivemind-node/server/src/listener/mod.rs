//! Accepts connections, and serves HTTP/1.1 on each of them.

pub(crate) mod accept_loop;
mod connection;
pub(crate) mod role_ports;
mod self_wake;
mod standby;
pub(crate) mod unix_socket;
mod watched_stream;
