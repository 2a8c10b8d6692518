//! The encoding in which a voter reports its free disk space to the leader.

use crate::wire::codec;

/// The report is sent like a query to a region. No query begins with this byte.
const MARKER: u8 = 201;
/// The limit of all queries to a region.
const MAX_BYTES: usize = 2 << 20;

/// Tells the leader how much [free disk space](crate::Files::room) a voter has.
#[doc(alias = "free_space")]
pub fn encode_room(bytes: i64) -> Vec<u8> {
    codec::encode(&(MARKER, bytes))
}

/// The reverse of [`encode_room`].
#[doc(alias = "free_space")]
pub fn decode_room(query: &[u8]) -> Option<i64> {
    codec::decode::<i64, MAX_BYTES>(query.strip_prefix(&[MARKER])?).ok()
}
