//! SWIM packets: encoding, size, damage and false content.

use std::time::Duration;

use bytes::Bytes;
use foca::{Header, Member, Message as Swim, State};
use hivemind_types::ids::{BootNonce, ClusterId, Epoch, Index, NeighborhoodId, NodeId};
use hivemind_types::rng::Rng;
use hivemind_types::testing::seeds::{seeds, share};

use super::network::{CREATED, NEIGHBORHOOD, Network, id};
use crate::context::DropReason;
use crate::protocol::frame::{DATAGRAM_LIMIT, Header as FrameHeader, LeaderHeartbeat};
use crate::protocol::message::{FailureReport, MAX_REPORTED_MEMBERS, MembershipMessage as Wire};
use crate::protocol::node_message::{NodeFrame, NodeMessage};
use crate::swim::identity::SwimIdentity;
use crate::swim::packet::{MAX_PACKET_BYTES, SwimCodec, SwimPacket, SwimPacketError};

/// A broadcast as foca appends it to a packet: its length, then its content.
const BROADCAST: [u8; 11] = [0, 9, 0, 0, 0, 0, 0, 0, 0, 1, 7];
const CODEC: SwimCodec = SwimCodec {
    neighborhood: NEIGHBORHOOD,
    created: CREATED,
};

fn identity(rng: &mut Rng) -> SwimIdentity {
    let node = NodeId::from_u64(rng.next() >> rng.below(64));
    SwimIdentity {
        node,
        neighborhood: NEIGHBORHOOD,
        created: CREATED,
        boot: BootNonce(rng.next() >> rng.below(64)),
        renewal: rng.next() as u32,
    }
}

fn message(rng: &mut Rng) -> Swim<SwimIdentity> {
    let probe_number = rng.next() as u8;
    match rng.below(10) {
        0 => Swim::Ping(probe_number),
        1 => Swim::Ack(probe_number),
        2 => Swim::PingReq {
            target: identity(rng),
            probe_number,
        },
        3 => Swim::IndirectPing {
            origin: identity(rng),
            probe_number,
        },
        4 => Swim::IndirectAck {
            target: identity(rng),
            probe_number,
        },
        5 => Swim::ForwardedAck {
            origin: identity(rng),
            probe_number,
        },
        6 => Swim::Announce,
        7 => Swim::Feed,
        8 => Swim::Gossip,
        _ => Swim::TurnUndead,
    }
}

/// A random packet with at most `max_updates` updates.
fn packet(rng: &mut Rng, max_updates: u64) -> SwimPacket {
    let header = Header {
        src: identity(rng),
        src_incarnation: rng.next() as u16,
        dst: identity(rng),
        message: message(rng),
    };
    let has_updates = !matches!(header.message, Swim::Announce | Swim::TurnUndead);
    let count = if has_updates {
        rng.below(max_updates + 1)
    } else {
        0
    };
    let states = [State::Alive, State::Suspect, State::Down];
    let updates = (0..count)
        .map(|_| {
            Member::new(
                identity(rng),
                rng.next() as u16,
                states[rng.below(3) as usize],
            )
        })
        .collect();
    SwimPacket { header, updates }
}

/// A header in which all numbers are as long as possible.
fn longest_header() -> FrameHeader {
    FrameHeader {
        cluster: Some(ClusterId(u64::MAX)),
        epoch: Epoch {
            generation: u16::MAX,
            number: u32::MAX,
            tag: u64::MAX,
        },
        from: NodeId::from_u64(u64::MAX),
        boot: BootNonce(u64::MAX),
        index: Index(u64::MAX),
        chain: u32::MAX,
        leader_heartbeat: LeaderHeartbeat {
            term: u64::MAX,
            count: u64::MAX,
        },
        clock: u32::MAX,
    }
}

#[test]
fn a_decoded_packet_equals_the_encoded_one() {
    let mut rng = Rng::new(1);
    for _ in 0..10_000 {
        let packet = packet(&mut rng, 9);
        let count = packet.updates.len();
        let bytes = Bytes::from(packet.encode_for_foca(CODEC).expect("it fits"));
        assert_eq!(SwimPacket::decode(&bytes, CODEC), Ok(packet));
        let cut = rng.below(bytes.len() as u64) as usize;
        let shorter = SwimPacket::decode(&bytes.slice(..cut), CODEC);
        assert!(
            shorter.is_err() || count > 0 && shorter.is_ok_and(|packet| packet.updates.is_empty()),
            "a truncated packet"
        );
    }
}

#[test]
fn the_longest_swim_frame_fits_in_a_datagram() {
    let frame = NodeFrame {
        header: longest_header(),
        message: NodeMessage::Membership(Wire::Swim {
            neighborhood: NeighborhoodId(u32::MAX),
            created: Index(u64::MAX),
            packet: Bytes::from(vec![0xFF; MAX_PACKET_BYTES]),
        }),
    };
    let length = frame.encode().len();
    assert!(length <= DATAGRAM_LIMIT, "{length}");
}

#[test]
fn a_packet_with_a_broadcast_is_invalid() {
    let mut rng = Rng::new(2);
    for _ in 0..1_000 {
        let mut packet = packet(&mut rng, 1);
        if packet.updates.is_empty()
            && !matches!(packet.header.message, Swim::Announce | Swim::TurnUndead)
        {
            packet
                .updates
                .push(Member::new(identity(&mut rng), 0, State::Alive));
        }
        let mut bytes = packet.encode_for_foca(CODEC).expect("it fits");
        bytes.extend(BROADCAST);
        assert_eq!(
            SwimPacket::decode(&bytes.into(), CODEC),
            Err(SwimPacketError::Trailing)
        );
    }
    let header = Header {
        src: identity(&mut rng),
        src_incarnation: 0,
        dst: identity(&mut rng),
        message: Swim::Broadcast,
    };
    let bytes = SwimPacket {
        header,
        updates: Vec::new(),
    }
    .encode_for_foca(CODEC)
    .expect("it fits");
    assert_eq!(
        SwimPacket::decode(&bytes.into(), CODEC),
        Err(SwimPacketError::Tag)
    );
}

/// Damages a SWIM packet: a bit, a byte, a missing end, or random bytes.
fn mutate(rng: &mut Rng, message: &mut NodeMessage) {
    let NodeMessage::Membership(Wire::Swim { packet, .. }) = message else {
        return;
    };
    let mut bytes = packet.to_vec();
    let at = rng.below(bytes.len() as u64) as usize;
    match rng.below(6) {
        0 => bytes[at] ^= 1 << rng.below(8),
        1 => bytes[at] = rng.next() as u8,
        2 => bytes.truncate(at),
        3 => bytes.insert(at, rng.next() as u8),
        4 => bytes.extend((0..rng.below(40)).map(|_| rng.next() as u8)),
        _ => {}
    }
    *packet = bytes.into();
}

#[test]
fn members_recover_from_damaged_packets() {
    let mut frames = 0;
    let mut dropped_frames = 0;
    for seed in seeds(8) {
        let mut net = Network::new(24, seed);
        net.run(Duration::from_secs(3));
        net.ids()
            .into_iter()
            .for_each(|node| net.node_mut(node).mutate = Some(mutate));
        let before = net.frames;
        while net.frames - before < 15_000 {
            net.run(Duration::from_secs(1));
        }
        frames += net.frames - before;
        dropped_frames += net.sum(|node| node.dropped_frames);
        net.ids()
            .into_iter()
            .for_each(|node| net.node_mut(node).mutate = None);
        // Some members have learned false identities of others, and must replace them.
        net.run(Duration::from_secs(20));
        for node in net.ids() {
            net.node_mut(node).confirmed_failures.clear();
            net.node_mut(node).dropped_frames = 0;
        }
        net.run(Duration::from_secs(60));
        assert!(
            net.confirmed_failures().is_empty(),
            "seed {seed}: {:?}",
            net.confirmed_failures()
        );
        assert_eq!(net.sum(|node| node.dropped_frames), 0, "seed {seed}");
        for at in net.ids() {
            assert!(
                net.node(at).membership.unreachable().is_empty(),
                "seed {seed}"
            );
            for of in net.ids().into_iter().filter(|&of| of != at) {
                assert!(
                    net.node(at).membership.swim_status(of).0,
                    "seed {seed}: {at} does not probe {of}"
                );
            }
        }
    }
    println!("{frames} frames with damaged packets, {dropped_frames} of them dropped");
    assert!(
        frames > share(100_000) && dropped_frames > share(10_000),
        "{frames} {dropped_frames}"
    );
}

/// Node 1 handles `packet` from `from`. Returns the result, and whether it sent anything.
fn handle(
    net: &mut Network,
    from: NodeId,
    neighborhood: NeighborhoodId,
    created: Index,
    packet: Bytes,
) -> (Result<(), DropReason>, bool) {
    let before = net.frames;
    let result = net.with(id(1), |node, ctx| {
        node.membership.handle_message(
            from,
            Wire::Swim {
                neighborhood,
                created,
                packet,
            },
            &crate::fixture::bootstrap(),
            ctx,
        )
    });
    (result, net.frames != before)
}

fn ping_from(node: NodeId) -> Bytes {
    packet_from(node, Swim::Ping(1))
}

fn packet_from(node: NodeId, message: Swim<SwimIdentity>) -> Bytes {
    let src = SwimIdentity::started(node, NEIGHBORHOOD, CREATED, BootNonce(u64::MAX));
    let header = Header {
        src,
        src_incarnation: 0,
        dst: SwimIdentity::unheard(id(1), NEIGHBORHOOD, CREATED),
        message,
    };
    SwimPacket {
        header,
        updates: Vec::new(),
    }
    .encode_for_foca(CODEC)
    .expect("it fits")
    .into()
}

#[test]
fn packets_of_other_nodes_or_neighborhoods_never_reach_foca() {
    let mut net = Network::new(4, 1);
    net.run(Duration::from_secs(1));
    assert_eq!(
        handle(&mut net, id(2), NEIGHBORHOOD, CREATED, ping_from(id(2))),
        (Ok(()), true),
        "a valid ping is answered"
    );
    let unknown_event = Index(99);
    assert_eq!(
        handle(
            &mut net,
            id(3),
            NEIGHBORHOOD,
            unknown_event,
            ping_from(id(3))
        ),
        (Ok(()), false),
        "the sender may be ahead"
    );
    assert_eq!(
        handle(&mut net, id(9), NEIGHBORHOOD, CREATED, ping_from(id(9))),
        (Err(DropReason::NotAMember), false)
    );
    let mut with_broadcast = packet_from(id(3), Swim::Ping(1)).to_vec();
    with_broadcast.extend(BROADCAST);
    for (what, neighborhood, packet) in [
        ("another neighborhood", NeighborhoodId(7), ping_from(id(3))),
        ("another sender", NEIGHBORHOOD, ping_from(id(4))),
        ("no bytes", NEIGHBORHOOD, Bytes::new()),
        ("too many bytes", NEIGHBORHOOD, Bytes::from(vec![0; 4_096])),
        ("an appended broadcast", NEIGHBORHOOD, with_broadcast.into()),
        (
            "a broadcast",
            NEIGHBORHOOD,
            packet_from(id(3), Swim::Broadcast),
        ),
    ] {
        let result = handle(&mut net, id(3), neighborhood, CREATED, packet);
        assert!(
            matches!(result, (Err(DropReason::Invalid(_)), false)),
            "{what}: {result:?}"
        );
    }
    net.with(id(1), |node, _| node.membership.reset());
    let result = handle(&mut net, id(2), NEIGHBORHOOD, CREATED, ping_from(id(2)));
    assert!(
        matches!(result, (Err(DropReason::Invalid(_)), false)),
        "after the membership ended: {result:?}"
    );
}

#[test]
fn a_member_cannot_make_up_the_identity_of_another() {
    let mut net = Network::new(24, 1);
    net.run(Duration::from_secs(60));
    let made_up = SwimIdentity {
        renewal: 1 << 30,
        ..SwimIdentity::started(id(5), NEIGHBORHOOD, CREATED, BootNonce(u64::MAX))
    };
    for state in [State::Alive, State::Suspect, State::Down] {
        let src = SwimIdentity::started(id(2), NEIGHBORHOOD, CREATED, BootNonce(u64::MAX));
        let header = Header {
            src,
            src_incarnation: 0,
            dst: SwimIdentity::unheard(id(1), NEIGHBORHOOD, CREATED),
            message: Swim::Gossip,
        };
        let packet = SwimPacket {
            header,
            updates: vec![Member::new(made_up, 0, state)],
        };
        handle(
            &mut net,
            id(2),
            NEIGHBORHOOD,
            CREATED,
            packet.encode_for_foca(CODEC).expect("it fits").into(),
        )
        .0
        .expect("it is valid");
        net.run(Duration::from_secs(30));
    }
    for at in net.ids() {
        assert!(
            net.ids()
                .into_iter()
                .all(|of| of == at || net.node(at).membership.swim_status(of).0),
            "{at} does not probe all others"
        );
    }
    assert!(
        net.sum(|node| node.membership.swim_renewals().into()) <= 2,
        "{} renewals: the member tried to outrun the made-up identity",
        net.sum(|node| node.membership.swim_renewals().into())
    );
}

#[test]
fn the_longest_failure_report_fits_in_a_datagram() {
    let report = FailureReport {
        failed: vec![NodeId::from_u64(u64::MAX); MAX_REPORTED_MEMBERS],
        suspected: Vec::new(),
    };
    let message = NodeMessage::Membership(Wire::FailureReport(report));
    let length = NodeFrame {
        header: longest_header(),
        message,
    }
    .encode()
    .len();
    assert!(length <= DATAGRAM_LIMIT, "{length}");
}
