//! Any bytes get either no response or a valid one within the size limit.

use domain::base::iana::Rtype;
use hivemind_dns_processor::answer::{Outcome, Transport, answer};
use hivemind_types::rng::Rng;

use crate::fixture::{UDP, example, is_valid_message, query, query_edns};

const SEED: u64 = 0x6d61_6c66_6f72_6d65;
const PACKET_COUNT: usize = 1_000_000;

/// Valid queries of every kind.
fn valid_queries() -> Vec<Vec<u8>> {
    let names = [
        "web1.node.hive",
        "web.service.hive",
        "_web._tcp.service.hive",
        "one.example.org",
        "round.example.org",
        "hive",
        "nobody.hive",
        ".",
    ];
    let types = [
        Rtype::A,
        Rtype::AAAA,
        Rtype::SRV,
        Rtype::TXT,
        Rtype::CNAME,
        Rtype::PTR,
        Rtype::SOA,
        Rtype::NS,
        Rtype::ANY,
        Rtype::AXFR,
    ];
    let plain = names
        .iter()
        .flat_map(|name| types.iter().map(|rtype| query(name, *rtype)));
    let edns = names
        .iter()
        .flat_map(|name| types.iter().map(|rtype| query_edns(name, *rtype, 1232, 0)));
    plain.chain(edns).collect()
}

fn corrupt(packet: &mut Vec<u8>, rng: &mut Rng) {
    for _ in 0..=rng.below(4) {
        let length = packet.len() as u64;
        let at = rng.below(length) as usize;
        match rng.below(8) {
            0 => packet.truncate(at),
            1 => packet[at] = rng.next() as u8,
            2 => packet[at] ^= 1 << rng.below(8),
            3 => packet.insert(at, rng.next() as u8),
            4 => packet[at] = [0x00, 0x3f, 0x40, 0x80, 0xc0, 0xff][rng.below(6) as usize],
            5 => packet.extend((0..rng.below(40)).map(|_| 0xc0)),
            // The header, in which a change has the most effect.
            6 => packet[rng.below(length.min(12)) as usize] = rng.below(4) as u8,
            _ => {
                let copy = packet[at..].to_vec();
                packet.extend_from_slice(&copy);
            }
        }
        if packet.is_empty() {
            return;
        }
    }
}

#[test]
fn corrupt_queries_get_no_response_or_a_valid_one_within_the_limit() {
    let zone = example();
    let valid_queries = valid_queries();
    let mut rng = Rng::new(SEED);
    let mut silent = 0;
    let mut responses = 0;
    let mut out = Vec::new();
    for number in 0..PACKET_COUNT {
        let mut packet = valid_queries[rng.below(valid_queries.len() as u64) as usize].clone();
        corrupt(&mut packet, &mut rng);
        let (transport, limit) = [(UDP, 1232), (Transport::Tcp, 65_535)][number % 2];
        out.clear();
        match answer(&zone, &packet, transport, &mut out) {
            Outcome::TooShort | Outcome::NotAQuery => {
                assert!(out.is_empty(), "{packet:02x?}");
                silent += 1;
            }
            Outcome::Responded { .. } => {
                assert!(
                    out.len() <= limit && is_valid_message(&out),
                    "{packet:02x?} got {out:02x?}"
                );
                assert_eq!(
                    (out[..2] == packet[..2], out[2] & 0x80),
                    (true, 0x80),
                    "{packet:02x?}"
                );
                responses += 1;
            }
        }
    }
    // Both outcomes must occur, otherwise the corruption had no effect.
    assert!(
        silent > PACKET_COUNT / 50 && responses > PACKET_COUNT / 2,
        "{silent} silent, {responses} responses"
    );
}

#[test]
fn random_bytes_get_no_response_or_a_valid_one() {
    let zone = example();
    let mut rng = Rng::new(SEED + 1);
    let mut out = Vec::new();
    for _ in 0..50_000 {
        let packet: Vec<u8> = (0..rng.below(80)).map(|_| rng.next() as u8).collect();
        out.clear();
        answer(&zone, &packet, UDP, &mut out);
        assert!(
            out.is_empty() || (out.len() <= 512 && is_valid_message(&out)),
            "{packet:02x?} got {out:02x?}"
        );
    }
}

#[test]
fn a_udp_response_without_edns_has_at_most_512_bytes() {
    let zone = example();
    for valid_query in valid_queries() {
        let mut out = Vec::new();
        answer(&zone, &valid_query, UDP, &mut out);
        let limit = if valid_query[11] == 1 { 1232 } else { 512 };
        assert!(out.len() <= limit && is_valid_message(&out));
    }
}
