//! Tests of the role `dns_processor`.

mod answers;
mod fixture;
mod hostile_packets;
mod incremental_zone;
mod server;
mod silent_hosts;
mod sites;
mod zones;
