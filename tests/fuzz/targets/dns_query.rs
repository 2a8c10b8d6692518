#![no_main]

#[path = "../../../roles/dns_processor/tests/fixture.rs"]
#[expect(dead_code, reason = "the tests of the role use the rest")]
mod fixture;

use std::sync::LazyLock;

use hivemind_dns_processor::answer::{Transport, answer};
use hivemind_dns_processor::zone::Zone;

static ZONE: LazyLock<Zone> = LazyLock::new(fixture::example);

libfuzzer_sys::fuzz_target!(|packet: &[u8]| {
    for (transport, limit) in [(fixture::UDP, 1232), (Transport::Tcp, 65_535)] {
        let mut out = Vec::new();
        answer(&ZONE, packet, transport, &mut out);
        assert!(
            out.is_empty()
                || (out.len() <= limit
                    && out[..2] == packet[..2]
                    && fixture::is_valid_message(&out)),
            "{out:02x?}"
        );
    }
});
