//! The bandwidth of links, and the send queues in front of them.
//!
//! A node can be behind a [`SlowLink`]. Its connections then take turns on its uplink and on its
//! downlink, packet by packet. A connection sends its datagrams first, then its ordered frames, and
//! then its bulk frames. Between other nodes, a frame is one event, and only large frames wait for
//! each other.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::Channel;
use hivemind_core::rng::Rng;
use hivemind_core::time::Time;

use crate::network::{Recipient, Slot};
use crate::traffic::wire_bytes;

/// The transport drops a frame if more bytes would wait for one stream of a connection.
pub const MAX_QUEUED_BYTES: usize = 8 << 20;
/// The same limit for datagrams.
const MAX_QUEUED_DATAGRAM_BYTES: usize = 64 << 10;
/// The payload of a packet. A frame that needs several packets is large.
const PACKET_BYTES: usize = 1_200;
/// The transport reports progress this often, once a frame has taken this long.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

/// The link between a node and the rest of the network. Each value holds for each direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SlowLink {
    /// The bandwidth, at least 1.
    pub kbit_per_second: u64,
    /// The time that a packet travels.
    pub delay: Duration,
    /// Packet loss, in parts per million. A stream sends a lost packet again, which delays its
    /// frame by a round trip.
    pub loss_ppm: u32,
}

impl SlowLink {
    /// Returns for how long this many bytes occupy the link.
    pub fn time_for(&self, bytes: u64) -> Duration {
        Duration::from_micros(bytes * 8_000 / self.kbit_per_second)
    }
}

#[derive(Debug)]
struct LinkState {
    link: SlowLink,
    /// The number of the node's site, within which the link does not count.
    site: Option<usize>,
    uplink_free_at: Time,
    downlink_free_at: Time,
    /// The size of all large frames that were queued for it, in both directions.
    large_bytes: u64,
}

/// A frame in a send queue.
#[derive(Debug)]
pub(crate) struct QueuedFrame {
    pub(crate) recipient: Recipient,
    pub(crate) channel: Channel,
    pub(crate) bytes: Bytes,
    /// When its last lost packet is sent again.
    pub(crate) repaired_at: Time,
    queued_at: Time,
    sent_bytes: usize,
}

/// The frames that wait for one channel of a connection.
#[derive(Debug, Default)]
struct ChannelQueue {
    frames: VecDeque<QueuedFrame>,
    bytes: usize,
}

/// One direction of a connection. It exists while the world has an event for its next packet.
#[derive(Debug, Default)]
struct SendQueue {
    /// In the order of their priority.
    channels: BTreeMap<Channel, ChannelQueue>,
    progress_reported_at: Option<Time>,
}

/// A packet that has got its turn.
#[derive(Debug)]
pub(crate) struct Packet {
    /// When it has left, and the connection may send the next one.
    pub(crate) sent_at: Time,
    pub(crate) completed_frame: Option<QueuedFrame>,
    pub(crate) reports_progress: bool,
}

/// The slow links and the send queues of a network.
#[derive(Debug, Default)]
pub struct Bandwidth {
    links: BTreeMap<Slot, LinkState>,
    /// By sender and receiver, like the next field.
    queues: BTreeMap<(Slot, Slot), SendQueue>,
    /// When each stream between two fast nodes has sent its large frames.
    fast_streams: BTreeMap<(Slot, Slot, Channel), Time>,
    overflows: u64,
}

impl Bandwidth {
    /// Puts a node behind a slow link.
    pub(crate) fn limit(&mut self, slot: Slot, link: SlowLink) {
        self.links.insert(
            slot,
            LinkState {
                link,
                site: None,
                uplink_free_at: Time::ZERO,
                downlink_free_at: Time::ZERO,
                large_bytes: 0,
            },
        );
    }

    /// Puts a node behind a slow link to other sites.
    pub(crate) fn limit_beyond(&mut self, slot: Slot, site: usize, link: SlowLink) {
        self.limit(slot, link);
        self.links
            .entry(slot)
            .and_modify(|state| state.site = Some(site));
    }

    /// Makes all links fast. Queued frames keep their order.
    pub(crate) fn heal(&mut self) {
        self.links.clear();
    }

    /// Returns the number of frames that the full queue of a stream has dropped.
    pub fn overflows(&self) -> u64 {
        self.overflows
    }

    /// Returns each node behind a slow link, with the bytes of all large frames from and to it.
    pub fn large_bytes(&self) -> impl Iterator<Item = (Slot, u64)> {
        self.links
            .iter()
            .map(|(slot, state)| (*slot, state.large_bytes))
    }

    fn links_between(&self, from: Slot, to: Slot) -> impl Iterator<Item = SlowLink> {
        let ends = [from, to].map(|slot| self.links.get(&slot));
        let is_local = matches!(ends, [Some(one), Some(other)] if one.site.is_some() && one.site == other.site);
        ends.into_iter()
            .flatten()
            .filter(move |_| !is_local)
            .map(|state| state.link)
    }

    /// Returns what slow links add to the way from one node to another.
    pub(crate) fn delay(&self, from: Slot, to: Slot) -> Duration {
        self.links_between(from, to).map(|link| link.delay).sum()
    }

    /// Returns whether frames from one node to another travel packet by packet.
    pub(crate) fn is_slow(&self, from: Slot, to: Slot) -> bool {
        self.links_between(from, to).next().is_some() || self.is_sending(from, to)
    }

    /// Returns whether a connection already waits for the turn of its next packet.
    pub(crate) fn is_sending(&self, from: Slot, to: Slot) -> bool {
        self.queues.contains_key(&(from, to))
    }

    /// Returns when a frame between two fast nodes starts to leave, or `None` if its queue is full.
    pub(crate) fn start_fast(
        &mut self,
        now: Time,
        stream: (Slot, Slot, Channel),
        length: usize,
        byte_nanos: u64,
    ) -> Option<Time> {
        if length <= PACKET_BYTES {
            return Some(now);
        }
        let time_for = |bytes: usize| Duration::from_nanos(byte_nanos * bytes as u64);
        let free_at = self.fast_streams.entry(stream).or_insert(now);
        let start = now.max(*free_at);
        if start.since(now) + time_for(length) > time_for(MAX_QUEUED_BYTES) {
            self.overflows += 1;
            return None;
        }
        *free_at = start + time_for(length);
        Some(start)
    }

    /// Queues a frame for a slow link, or drops it if its queue is full.
    pub(crate) fn push(
        &mut self,
        now: Time,
        from: Slot,
        recipient: Recipient,
        channel: Channel,
        bytes: Bytes,
    ) {
        let queue = self
            .queues
            .entry((from, recipient.slot))
            .or_default()
            .channels
            .entry(channel)
            .or_default();
        let is_stream = channel != Channel::Datagram;
        let limit = if is_stream {
            MAX_QUEUED_BYTES
        } else {
            MAX_QUEUED_DATAGRAM_BYTES
        };
        if queue.bytes + bytes.len() > limit {
            self.overflows += u64::from(is_stream);
            return;
        }
        for slot in [from, recipient.slot] {
            if let Some(state) = self.links.get_mut(&slot)
                && bytes.len() > PACKET_BYTES
            {
                state.large_bytes += bytes.len() as u64;
            }
        }
        queue.bytes += bytes.len();
        queue.frames.push_back(QueuedFrame {
            recipient,
            channel,
            bytes,
            repaired_at: now,
            queued_at: now,
            sent_bytes: 0,
        });
    }

    /// Drops the frames that a stopped process has not sent.
    pub(crate) fn process_stopped(&mut self, slot: Slot) {
        for (_, queue) in self
            .queues
            .range_mut((slot, Slot(0))..=(slot, Slot(u32::MAX)))
        {
            queue.channels.clear();
        }
    }

    /// Removes the queue of a connection, and returns its frames.
    pub(crate) fn take_frames(&mut self, from: Slot, to: Slot) -> Vec<QueuedFrame> {
        let queue = self.queues.remove(&(from, to)).unwrap_or_default();
        queue
            .channels
            .into_values()
            .flat_map(|channel| channel.frames)
            .collect()
    }

    /// Sends the next packet of a connection. Without one, its queue ends.
    pub(crate) fn send_packet(
        &mut self,
        now: Time,
        from: Slot,
        to: Slot,
        rng: &mut Rng,
    ) -> Option<Packet> {
        let mut queue = self.queues.remove(&(from, to))?;
        let channel = queue
            .channels
            .values_mut()
            .find(|channel| !channel.frames.is_empty())?;
        let frame = channel.frames.front_mut()?;
        let length = PACKET_BYTES.min(frame.bytes.len() - frame.sent_bytes);
        let sent_at = self.occupy(now, from, to, wire_bytes(frame.channel, length));
        let is_lost = self
            .links_between(from, to)
            .any(|link| rng.chance_ppm(link.loss_ppm));
        let is_stream = frame.channel != Channel::Datagram;
        if is_lost && is_stream {
            frame.repaired_at = sent_at + self.delay(from, to) * 2;
        } else {
            frame.sent_bytes += length;
        }
        let mut packet = Packet {
            sent_at,
            completed_frame: None,
            reports_progress: false,
        };
        let silent_since = frame
            .queued_at
            .max(queue.progress_reported_at.unwrap_or(Time::ZERO));
        if is_stream && !is_lost && sent_at.since(silent_since) >= PROGRESS_INTERVAL {
            queue.progress_reported_at = Some(sent_at);
            packet.reports_progress = true;
        }
        if frame.sent_bytes == frame.bytes.len() {
            channel.bytes -= frame.bytes.len();
            let completed = channel.frames.pop_front();
            if !is_lost {
                packet.completed_frame = completed;
            }
        }
        self.queues.insert((from, to), queue);
        Some(packet)
    }

    /// Gives a packet the next turn on the sender's uplink and on the receiver's downlink. Returns
    /// when it has had both.
    fn occupy(&mut self, now: Time, from: Slot, to: Slot, bytes: u64) -> Time {
        let mut sent_at = now;
        if let Some(sender) = self.links.get_mut(&from) {
            sender.uplink_free_at = now.max(sender.uplink_free_at) + sender.link.time_for(bytes);
            sent_at = sender.uplink_free_at;
        }
        if let Some(receiver) = self.links.get_mut(&to) {
            receiver.downlink_free_at =
                now.max(receiver.downlink_free_at) + receiver.link.time_for(bytes);
            sent_at = sent_at.max(receiver.downlink_free_at);
        }
        sent_at
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHIP: Slot = Slot(0);
    const LINK: SlowLink = SlowLink {
        kbit_per_second: 512,
        delay: Duration::from_millis(600),
        loss_ppm: 0,
    };

    /// Queues frames for the ship: the sender, the channel and the length of each.
    fn queued(frames: &[(u32, Channel, usize)]) -> Bandwidth {
        let mut bandwidth = Bandwidth::default();
        bandwidth.limit(SHIP, LINK);
        for &(from, channel, length) in frames {
            bandwidth.push(
                Time::ZERO,
                Slot(from),
                Recipient {
                    slot: SHIP,
                    by_key: true,
                },
                channel,
                vec![0; length].into(),
            );
        }
        bandwidth
    }

    fn send(bandwidth: &mut Bandwidth, from: u32) -> Option<Packet> {
        bandwidth.send_packet(Time::ZERO, Slot(from), SHIP, &mut Rng::new(1))
    }

    #[test]
    fn bulk_frames_keep_their_order_and_other_frames_pass_them() {
        let mut bandwidth = queued(&[
            (1, Channel::Bulk, 50_000),
            (1, Channel::Bulk, 3),
            (1, Channel::Ordered, 2),
            (1, Channel::Datagram, 1),
        ]);
        let frames = std::iter::from_fn(|| send(&mut bandwidth, 1))
            .filter_map(|packet| packet.completed_frame);
        assert_eq!(
            frames.map(|frame| frame.bytes.len()).collect::<Vec<_>>(),
            [1, 2, 50_000, 3]
        );
    }

    #[test]
    fn connections_share_a_downlink() {
        let mut bandwidth = queued(&[(1, Channel::Bulk, 1_000), (2, Channel::Bulk, 1_000)]);
        let times = [1, 2].map(|from| {
            send(&mut bandwidth, from)
                .expect("a frame waits")
                .sent_at
                .since_origin()
        });
        let one = LINK.time_for(wire_bytes(Channel::Bulk, 1_000));
        assert_eq!(times, [one, one * 2]);
    }

    #[test]
    fn a_full_queue_drops_frames_on_slow_and_fast_links() {
        let mut bandwidth = queued(&[
            (1, Channel::Bulk, MAX_QUEUED_BYTES),
            (1, Channel::Ordered, 1),
            (1, Channel::Bulk, 1),
        ]);
        assert_eq!(bandwidth.overflows(), 1);
        let starts = [3 << 20; 3].map(|length| {
            bandwidth.start_fast(Time::ZERO, (Slot(1), Slot(2), Channel::Bulk), length, 8)
        });
        assert_eq!(starts.map(|start| start.is_some()), [true, true, false]);
        assert_eq!(bandwidth.overflows(), 2);
    }
}
