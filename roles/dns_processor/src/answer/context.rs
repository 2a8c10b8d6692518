//! What an answer depends on besides the zone and the query.

use std::net::IpAddr;

/// What a running server knows about names outside its zones, and about the sender of one query.
/// Names are in wire format.
pub(crate) trait AnswerContext {
    /// The addresses of a name outside the zones. Empty if they are not known.
    fn outside_addresses(&mut self, name: &[u8]) -> Vec<IpAddr>;

    /// Whether the client has asked for a large service from the same socket before.
    fn keeps_socket(&mut self) -> bool;

    /// Whether the client has just been denied the alias of this service. If not, this query counts
    /// as denied.
    fn insists_on_alias(&mut self, service: &[u8]) -> bool;

    /// Notes that the client wanted other records than the addresses of this service.
    fn needs_no_alias(&mut self, service: &[u8]);
}

/// The context without a server: it looks nothing up, and remembers no client.
pub(super) struct ZoneOnly;

impl AnswerContext for ZoneOnly {
    fn outside_addresses(&mut self, _: &[u8]) -> Vec<IpAddr> {
        Vec::new()
    }

    fn keeps_socket(&mut self) -> bool {
        true
    }

    fn insists_on_alias(&mut self, _: &[u8]) -> bool {
        true
    }

    fn needs_no_alias(&mut self, _: &[u8]) {}
}
