//! The header of a frame on the ordered stream.
//!
//! ```text
//! 1 byte    the number of the frame, from 128 to 255 and then from 128 again
//! 3 bytes   the length of the frame, big-endian
//! ```
//!
//! A connection can outlast the revert of a virtual machine with its memory. The reverted node then
//! writes at offsets that its peer has already read, so QUIC drops those bytes as duplicates. The
//! peer continues in the middle of a frame. Without the number, it could take four arbitrary bytes
//! for a length, and all later frames for the content of that one.

use hivemind_core::frame::STREAM_LIMIT;

/// Version 0.1.5 numbers its frames only if the hello lists this feature.
pub(super) const FEATURE: &str = "numbered-frames";

pub(super) const HEADER_BYTES: usize = 4;
/// The numbers leave out the bytes that are common in a frame: zeros, small integers and ASCII.
const FIRST_NUMBER: u8 = 128;

const _: () = assert!(STREAM_LIMIT < 1 << 24, "a length must fit in three bytes");

/// Encodes or decodes the headers of one direction, in their order.
#[derive(Debug)]
pub(super) struct FrameHeaders {
    next_number: u8,
}

impl FrameHeaders {
    pub(super) fn new() -> Self {
        FrameHeaders {
            next_number: FIRST_NUMBER,
        }
    }

    /// The header of the next frame.
    pub(super) fn encode(&mut self, length: usize) -> [u8; HEADER_BYTES] {
        assert!(
            length <= STREAM_LIMIT,
            "frames above the limit are never queued"
        );
        let [_, high, middle, low] = (length as u32).to_be_bytes();
        [self.take_number(), high, middle, low]
    }

    /// The length of the next frame. `None` if these bytes are not its header.
    pub(super) fn decode(&mut self, header: [u8; HEADER_BYTES]) -> Option<usize> {
        let [number, high, middle, low] = header;
        let length = u32::from_be_bytes([0, high, middle, low]) as usize;
        let is_valid = number == self.take_number() && (1..=STREAM_LIMIT).contains(&length);
        is_valid.then_some(length)
    }

    fn take_number(&mut self) -> u8 {
        let number = self.next_number;
        self.next_number = number.checked_add(1).unwrap_or(FIRST_NUMBER);
        number
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_length_outside_the_limits_is_no_header() {
        for length in [0, STREAM_LIMIT as u32 + 1] {
            let [_, high, middle, low] = length.to_be_bytes();
            assert_eq!(
                FrameHeaders::new().decode([FIRST_NUMBER, high, middle, low]),
                None
            );
        }
    }

    #[test]
    fn the_numbers_of_both_sides_wrap_alike() {
        let mut sender = FrameHeaders::new();
        let mut receiver = FrameHeaders::new();
        for length in 1..1_000 {
            let header = sender.encode(length);
            assert_eq!(usize::from(header[0]), 128 + (length - 1) % 128);
            assert_eq!(receiver.decode(header), Some(length));
        }
    }

    #[test]
    fn a_reader_that_has_missed_bytes_finds_no_header() {
        let mut sender = FrameHeaders::new();
        let mut stream = Vec::new();
        for _ in 0..5 {
            stream.extend(sender.encode(8));
            stream.extend([0, 0, 0, 9, 0, 1, 0, 0]);
        }
        for (missed, bytes) in stream.windows(HEADER_BYTES).enumerate() {
            let length = FrameHeaders::new().decode(bytes.try_into().unwrap());
            assert_eq!(length.is_some(), missed == 0, "after {missed} bytes");
        }
    }
}
