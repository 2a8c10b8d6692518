//! Binary encoding with size limits. This is the only file that uses bincode.

use bincode::config::{Configuration, Limit, LittleEndian, Varint};
use bincode::de::read::{BorrowReader, Reader};
use bincode::de::{BorrowDecode as _, Decoder as _, DecoderImpl};
use bincode::enc::write::{SizeWriter, Writer};
use bincode::error::{DecodeError, EncodeError};
use bincode::serde::BorrowCompat;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};

use crate::error::WireError;

/// The maximum size of an encoded section: 128 KiB.
pub const SECTION_LIMIT: usize = 128 << 10;

/// The maximum number of characters in a free text from another node.
pub const MAX_TEXT: usize = 200;
/// The maximum number of characters of a message for operators.
pub const MAX_MESSAGE: usize = 600;

/// The maximum size of any encoded value: 64 MiB.
const ENCODE_LIMIT: usize = 64 << 20;

const fn config<const LIMIT: usize>() -> Configuration<LittleEndian, Varint, Limit<LIMIT>> {
    bincode::config::standard().with_limit::<LIMIT>()
}

/// Encodes a value.
///
/// # Panics
/// If the value is larger than 64 MiB or its `Serialize` fails. Both are bugs: all types of the
/// protocol have smaller limits and derive `Serialize`.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    // An empty buffer would grow four times to this size.
    let mut bytes = Vec::with_capacity(64);
    encode_into(value, &mut bytes);
    bytes
}

/// Like [`encode`], with one allocation of the exact size. For values that consist mostly of byte
/// strings.
///
/// # Panics
/// In the same cases as [`encode`].
pub fn encode_exact<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(size(value));
    encode_into(value, &mut bytes);
    bytes
}

/// The size of an encoded value in bytes.
///
/// # Panics
/// In the same cases as [`encode`].
pub fn size<T: Serialize + ?Sized>(value: &T) -> usize {
    let mut counter = SizeWriter::default();
    bincode::serde::encode_into_writer(value, &mut counter, config::<ENCODE_LIMIT>())
        .expect("protocol types are serializable and have size limits");
    counter.bytes_written
}

/// Encodes a value and appends it to `out`.
///
/// # Panics
/// In the same cases as [`encode`].
pub fn encode_into<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) {
    bincode::serde::encode_into_writer(value, Appender(out), config::<ENCODE_LIMIT>())
        .expect("protocol types are serializable and have size limits");
}

struct Appender<'a>(&'a mut Vec<u8>);

impl Writer for Appender<'_> {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> Result<(), EncodeError> {
        self.0.extend_from_slice(bytes);
        Ok(())
    }
}

/// Decodes a value that occupies all of `bytes`, at most `LIMIT` bytes.
///
/// # Errors
/// [`WireError`] if the input is too large, malformed, or longer than the value.
pub fn decode<T: DeserializeOwned, const LIMIT: usize>(bytes: &[u8]) -> Result<T, WireError> {
    if bytes.len() > LIMIT {
        return Err(WireError::TooLarge {
            length: bytes.len(),
            limit: LIMIT,
        });
    }
    let (value, read) = decode_with_limit(bytes, LIMIT)?;
    match bytes.len() - read {
        0 => Ok(value),
        extra => Err(WireError::Trailing { extra }),
    }
}

/// Passes the bytes of an encoded value to a seed.
///
/// # Errors
/// [`WireError::Malformed`] if the seed rejects them.
#[cfg(any(test, feature = "testing"))]
pub(crate) fn decode_seed<'de, S: serde::de::DeserializeSeed<'de>>(
    seed: S,
    bytes: &'de [u8],
) -> Result<S::Value, WireError> {
    bincode::serde::seed_decode_from_slice(seed, bytes, config::<ENCODE_LIMIT>())
        .map(|(value, _)| value)
        .map_err(|_| WireError::Malformed)
}

/// Decodes a value of at most `LIMIT` bytes at the start of `bytes`. Also returns its length in
/// bytes.
///
/// # Errors
/// [`WireError::Malformed`] if the input is not such a value.
pub fn decode_prefix<T: DeserializeOwned, const LIMIT: usize>(
    bytes: &[u8],
) -> Result<(T, usize), WireError> {
    decode_with_limit(bytes, LIMIT)
}

/// Decodes a value of at most `LIMIT` bytes that may borrow from `bytes`, and advances these past
/// it.
///
/// # Errors
/// [`WireError::Malformed`] if the input does not start with such a value.
pub fn take<'de, T: Deserialize<'de>, const LIMIT: usize>(
    bytes: &mut &'de [u8],
) -> Result<T, WireError> {
    let (value, read) = decode_with_limit(bytes, LIMIT)?;
    *bytes = &bytes[read..];
    Ok(value)
}

/// Decodes the value at the start of `bytes`, and returns it with its length.
///
/// bincode makes its limit a part of the decoder's type, so each `Deserialize` would be compiled
/// again for each limit. Instead, all callers share the decoder with the highest limit, and it
/// starts with all but `limit` bytes used up.
fn decode_with_limit<'de, T: Deserialize<'de>>(
    bytes: &'de [u8],
    limit: usize,
) -> Result<(T, usize), WireError> {
    let mut decoder = DecoderImpl::new(Unread(bytes), config::<{ usize::MAX }>(), ());
    decoder
        .claim_bytes_read(usize::MAX - limit)
        .expect("a new decoder has its whole limit");
    match BorrowCompat::borrow_decode(&mut decoder) {
        Ok(BorrowCompat(value)) => Ok((value, bytes.len() - decoder.reader().0.len())),
        Err(_) => Err(WireError::Malformed),
    }
}

/// The rest of the input. bincode's own reader of slices does not tell how much is left.
struct Unread<'de>(&'de [u8]);

impl<'de> BorrowReader<'de> for Unread<'de> {
    #[inline]
    fn take_bytes(&mut self, length: usize) -> Result<&'de [u8], DecodeError> {
        let Some((taken, rest)) = self.0.split_at_checked(length) else {
            return Err(DecodeError::UnexpectedEnd {
                additional: length - self.0.len(),
            });
        };
        self.0 = rest;
        Ok(taken)
    }
}

impl Reader for Unread<'_> {
    #[inline]
    fn read(&mut self, bytes: &mut [u8]) -> Result<(), DecodeError> {
        bytes.copy_from_slice(self.take_bytes(bytes.len())?);
        Ok(())
    }

    #[inline]
    fn peek_read(&mut self, length: usize) -> Option<&[u8]> {
        self.0.get(..length)
    }

    #[inline]
    fn consume(&mut self, length: usize) {
        self.0 = self.0.get(length..).unwrap_or_default();
    }
}

/// Deserializes a free text from another node. Since the text may end up in logs and on terminals,
/// characters other than printable ASCII become `?`, and the text is truncated to [`MAX_TEXT`]
/// characters.
///
/// # Errors
/// The error of the deserializer.
pub fn printable<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    printable_text(from, MAX_TEXT)
}

/// The same with at most [`MAX_MESSAGE`] characters.
///
/// # Errors
/// The error of the deserializer.
pub(crate) fn printable_message<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    printable_text(from, MAX_MESSAGE)
}

fn printable_text<'de, D: Deserializer<'de>>(from: D, limit: usize) -> Result<String, D::Error> {
    Ok(printable_prefix(&String::deserialize(from)?, limit))
}

/// What another node decodes of a free text.
pub(crate) fn printable_prefix(text: &str, limit: usize) -> String {
    text.chars()
        .take(limit)
        .map(|c| if matches!(c, ' '..='~') { c } else { '?' })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    type Sample = (u64, String, Vec<u32>, Option<bytes::Bytes>);

    /// Returns whether the input was accepted.
    fn compare_with_bincode<const LIMIT: usize>(bytes: &[u8]) -> bool {
        let expected =
            bincode::serde::decode_from_slice::<Sample, _>(bytes, config::<LIMIT>()).ok();
        assert_eq!(
            decode_prefix::<Sample, LIMIT>(bytes).ok(),
            expected,
            "{bytes:?}"
        );
        expected.is_some()
    }

    #[test]
    fn the_shared_decoder_accepts_the_same_input_as_bincode_with_that_limit() {
        let mut accepted = 0;
        for length in 0..40 {
            let sample: Sample = (
                1 << length,
                "x".repeat(length),
                vec![7, 70_000],
                Some("value".into()),
            );
            let bytes = encode(&sample);
            accepted += usize::from(compare_with_bincode::<64>(&bytes));
            for position in 0..bytes.len() {
                assert!(!compare_with_bincode::<64>(&bytes[..position]));
                // This byte announces a number of 64 bits, such as a huge length.
                let mut damaged = bytes.clone();
                damaged[position] = 253;
                compare_with_bincode::<64>(&damaged);
            }
        }
        assert!(
            (1..40).contains(&accepted),
            "the samples must cross the limit"
        );
    }
}
