//! The commands of a batch, or their results, in one buffer. Neither writing nor reading allocates
//! for an item.
//!
//! Each item follows its length: 4 bytes, little-endian. The highest bit marks a refusal.

use bytes::{Buf as _, Bytes};
use hivemind_types::wire::codec;

use crate::protocol::frame::STREAM_LIMIT;
use crate::protocol::message::GroupOutcome;

/// The size of an item without its content, in bytes.
pub const ITEM_OVERHEAD: usize = size_of::<u32>();
const REFUSAL: u32 = 1 << 31;

/// An element of a batch, or of its outcomes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    /// A command, or its result.
    Body(Bytes),
    /// The leader has refused the command at this index.
    Refusal(GroupOutcome),
}

/// Returns the items of a buffer, up to the first invalid one.
pub struct Items(pub(crate) Bytes);

/// Removes the first item from a buffer. Returns whether it is a refusal, and its content.
fn take<'a>(buffer: &mut &'a [u8]) -> Option<(bool, &'a [u8])> {
    let (prefix, rest) = buffer.split_first_chunk()?;
    let prefix = u32::from_le_bytes(*prefix);
    let (content, rest) = rest.split_at_checked((prefix & !REFUSAL) as usize)?;
    *buffer = rest;
    Some((prefix & REFUSAL != 0, content))
}

pub(crate) fn count(mut buffer: &[u8]) -> usize {
    std::iter::from_fn(|| take(&mut buffer)).count()
}

/// Whether a buffer has only whole items, and no refusal.
pub(crate) fn are_bodies(mut buffer: &[u8]) -> bool {
    std::iter::from_fn(|| take(&mut buffer)).all(|(is_refusal, _)| !is_refusal) && buffer.is_empty()
}

impl Iterator for Items {
    type Item = Item;

    fn next(&mut self) -> Option<Item> {
        let (is_refusal, content) = take(&mut &self.0[..])?;
        let item = match is_refusal {
            false => Item::Body(self.0.slice_ref(content)),
            true => Item::Refusal(codec::decode::<_, STREAM_LIMIT>(content).ok()?),
        };
        self.0.advance(ITEM_OVERHEAD + content.len());
        Some(item)
    }
}

/// Encodes a sequence of items, which [`Items`] decodes.
#[derive(Default)]
pub struct ItemWriter(Vec<u8>);

impl ItemWriter {
    /// An empty writer whose buffer has this many bytes.
    #[inline]
    pub fn with_capacity(bytes: usize) -> Self {
        ItemWriter(Vec::with_capacity(bytes))
    }

    /// Appends an item.
    #[inline]
    pub fn push(&mut self, item: &Item) {
        match item {
            Item::Body(body) => self.push_body(body),
            Item::Refusal(outcome) => self.push_with(REFUSAL, &codec::encode(outcome)),
        }
    }

    /// Appends an [`Item::Body`] with these bytes.
    #[inline]
    pub fn push_body(&mut self, body: &[u8]) {
        self.push_with(0, body);
    }

    fn push_with(&mut self, mark: u32, content: &[u8]) {
        assert!(
            content.len() < REFUSAL as usize,
            "commands and results have far lower limits"
        );
        self.0
            .extend_from_slice(&(mark | content.len() as u32).to_le_bytes());
        self.0.extend_from_slice(content);
    }

    /// The encoded size of the items so far.
    #[inline]
    pub fn bytes(&self) -> usize {
        self.0.len()
    }

    /// Returns the encoded items.
    #[inline]
    pub fn finish(self) -> Bytes {
        self.0.into()
    }
}
