//! Sends each datagram as its difference to an earlier one, the *base*. Two probes differ in only a
//! few bytes.
//!
//! ```text
//! LEB128   the number of the datagram times 4, plus the distance to its base; the distance 0 means no base
//! LEB128   the highest number that the sender has received, or 0
//! steps    each is one byte and up to 3 new ones: 6 bits count the bytes to copy from the base, 2 bits the new bytes after these
//! 0, rest  only if the steps do not cover the frame
//! ```
//!
//! A base is always a datagram that the peer has confirmed, so a loss affects no other datagram.

use std::collections::VecDeque;

use bytes::{Buf as _, Bytes};

/// Version 0.1.5 uses this form only if the hello lists this feature.
pub(super) const FEATURE: &str = "compact-datagrams";

/// Only this many bytes at the start of a frame serve as a base.
const BASE_BYTES: usize = 128;
const MAX_DISTANCE: u64 = 3;
/// The number of bases that a receiver keeps. A datagram that is overtaken by more than four others
/// may have lost its base.
const RECEIVED_BASES: usize = 8;
const MAX_COPIED: usize = 63;
const MAX_NEW: usize = 3;

#[derive(Debug)]
struct Base {
    number: u64,
    bytes: Box<[u8]>,
}

impl Base {
    fn new(number: u64, frame: &[u8]) -> Self {
        Base {
            number,
            bytes: frame[..frame.len().min(BASE_BYTES)].into(),
        }
    }
}

/// One end of a connection. Both lists are in the order of the numbers.
#[derive(Debug, Default)]
pub(super) struct CompactDatagrams {
    sent: VecDeque<Base>,
    received: VecDeque<Base>,
    /// The highest number that the peer has received.
    confirmed: u64,
}

impl CompactDatagrams {
    pub(super) fn encode(&mut self, frame: &[u8]) -> Bytes {
        let number = last_number(&self.sent) + 1;
        let base = self.sent.iter().find(|base| base.number == self.confirmed);
        let distance = base.map_or(0, |base| number - base.number);
        let mut datagram = Vec::with_capacity(frame.len() + 8);
        put_number(number << 2 | distance, &mut datagram);
        put_number(last_number(&self.received), &mut datagram);
        put_difference(base.map_or(&[], |base| &base.bytes), frame, &mut datagram);
        self.sent
            .pop_front_if(|oldest| number - oldest.number >= MAX_DISTANCE);
        self.sent.push_back(Base::new(number, frame));
        datagram.into()
    }

    /// `None` if the datagram is malformed, or too late for its base. It then counts as lost.
    pub(super) fn decode(&mut self, mut datagram: &[u8]) -> Option<Bytes> {
        let head = take_number(&mut datagram)?;
        let confirmed = take_number(&mut datagram)?;
        let number = head >> 2;
        let base: &[u8] = match head & MAX_DISTANCE {
            0 => &[],
            distance => {
                &self
                    .received
                    .iter()
                    .find(|base| base.number + distance == number)?
                    .bytes
            }
        };
        let frame = apply_difference(base, datagram)?;
        self.confirmed = self.confirmed.max(confirmed);
        // An overtaken datagram is never confirmed.
        if number > last_number(&self.received) {
            if self.received.len() == RECEIVED_BASES {
                self.received.pop_front();
            }
            self.received.push_back(Base::new(number, &frame));
        }
        Some(frame.into())
    }
}

fn last_number(bases: &VecDeque<Base>) -> u64 {
    bases.back().map_or(0, |base| base.number)
}

/// Writes at most one byte more than the frame has.
fn put_difference(base: &[u8], frame: &[u8], out: &mut Vec<u8>) {
    let pairs_from = |at: usize| base[at..].iter().zip(&frame[at..]);
    let mut at = 0;
    // Steps that copy nothing cost a byte each. So only those up to the greatest saving stay.
    let mut best_at = 0;
    let mut best_length = out.len();
    while at < base.len().min(frame.len()) {
        let copied = pairs_from(at)
            .take(MAX_COPIED)
            .take_while(|(old, new)| old == new)
            .count();
        at += copied;
        let new = pairs_from(at)
            .take(MAX_NEW)
            .take_while(|(old, new)| old != new)
            .count();
        out.push((copied << 2 | new) as u8);
        out.extend_from_slice(&frame[at..at + new]);
        at += new;
        if out.len() - best_length <= at - best_at {
            best_at = at;
            best_length = out.len();
        }
    }
    out.truncate(best_length);
    if best_at < frame.len() {
        out.push(0);
        out.extend_from_slice(&frame[best_at..]);
    }
}

fn apply_difference(base: &[u8], mut difference: &[u8]) -> Option<Vec<u8>> {
    let mut frame = Vec::with_capacity(base.len() + difference.len());
    while let Ok(step @ 1..) = difference.try_get_u8() {
        let step = usize::from(step);
        let at = frame.len();
        frame.extend_from_slice(base.get(at..at + (step >> 2))?);
        frame.extend_from_slice(difference.split_off(..step & MAX_NEW)?);
    }
    frame.extend_from_slice(difference);
    Some(frame)
}

fn put_number(mut number: u64, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push(number as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

fn take_number(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..63).step_by(7) {
        let byte = bytes.try_get_u8().ok()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use hivemind_core::rng::Rng;

    use super::*;

    /// Two ends, of which the first has sent a frame that the second has confirmed.
    fn ends_after(frame: &[u8]) -> [CompactDatagrams; 2] {
        let [mut sender, mut receiver] = <[CompactDatagrams; 2]>::default();
        receiver.decode(&sender.encode(frame)).unwrap();
        sender.decode(&receiver.encode(b"answer")).unwrap();
        [sender, receiver]
    }

    #[test]
    fn the_encoding_of_compact_datagrams_is_as_released() {
        let [mut sender, _] = ends_after(b"probe 1 of a host");
        let datagram = sender.encode(b"probe 2 of a host!");
        assert_eq!(
            datagram[..],
            [2 << 2 | 1, 1, 6 << 2 | 1, b'2', 10 << 2, 0, b'!']
        );
        hivemind_types::testing::Format::new("compact-datagram", 1_u8)
            .with_bytes("datagram", datagram)
            .assert_unchanged();
    }

    #[test]
    fn loss_and_reordering_never_change_a_frame() {
        let mut rng = Rng::new(1);
        let mut ends = <[CompactDatagrams; 2]>::default();
        let mut in_flight = Vec::new();
        let mut too_late = 0;
        for _ in 0..10_000 {
            let from = rng.below(2) as usize;
            let rarity = 1 + rng.below(40);
            let frame: Vec<u8> = (0..=rng.below(200))
                .map(|_| u8::from(rng.below(rarity) == 0))
                .collect();
            let datagram = ends[from].encode(&frame);
            assert!(datagram.len() <= frame.len() + 6);
            if rng.below(10) > 0 {
                in_flight.push((1 - from, datagram, frame));
            }
            if in_flight.len() == 3 {
                let (to, datagram, frame) = in_flight.remove(rng.below(3) as usize);
                match ends[to].decode(&datagram) {
                    Some(decoded) => assert_eq!(decoded, frame),
                    None => too_late += 1,
                }
            }
        }
        assert!(too_late < 100, "{too_late}");
    }

    #[test]
    fn a_malformed_datagram_is_dropped_alone() {
        let [mut sender, mut receiver] = ends_after(b"probe");
        for malformed in [
            &[][..],
            &[9],
            &[0xff; 20],
            &[11, 0, 4],
            &[9, 0, 6 << 2],
            &[9, 0, 3, 1],
        ] {
            assert_eq!(receiver.decode(malformed), None, "{malformed:?}");
        }
        assert_eq!(receiver.decode(&sender.encode(b"probe")).unwrap(), "probe");
    }
}
