//! The limits that requests and the state have in common.

/// The maximum number of streams in a region.
pub const MAX_STREAMS: usize = 1_000;
/// The maximum size of the body of a record in bytes: 512 KiB.
pub const MAX_BODY_BYTES: usize = 512 << 10;
/// The maximum size of an encoded command.
pub(crate) const MAX_COMMAND_BYTES: usize = 2 << 20;
/// The size above which a response gets no further records, in bytes. One record more still fits in
/// a message.
pub(crate) const MAX_ANSWER_BYTES: u64 = 1 << 20;
/// The number of former versions of each key that a table with the default limits keeps.
pub const DEFAULT_VERSIONS: u32 = 10;
/// The maximum number of former versions of each key that a table keeps beyond its limits.
pub const MAX_VERSIONS: u32 = 1_000;
