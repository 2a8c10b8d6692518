//! What a handler works with: the checked request, its connection, and the ways to respond.

pub(crate) mod body;
pub(crate) mod connection_slot;
pub(crate) mod context;
pub(crate) mod entity_tags;
pub(crate) mod event_stream;
pub(crate) mod region_clients;
pub(crate) mod response;
pub(crate) mod timeouts;
