//! Nothing that a node stores or sends changes without a new format number. Private types have such a test in their own module.

#[path = "../../hivemind-core/src/tests/released_format.rs"]
mod released_format;
#[path = "../../hivemind-core/src/tests/sampler.rs"]
mod sampler;

use hivemind_core::wire::codec::{self, decode_seed};
use hivemind_sections::{DnsSection, HostSection, HttpSection, Section, ServiceSection};
pub(crate) use released_format::Format;

/// Sections are JSON. They may get fields that are omitted by default, and that older versions can ignore.
#[test]
fn the_encoding_of_sections_is_as_released() {
    fn add<S: Section>(format: Format<'static>, json: &str) -> Format<'static> {
        format.with_bytes(S::KIND, S::decode(json.as_bytes()).unwrap().encode())
    }
    let format = add::<HostSection>(Format::new("sections", 1_u8), r#"{"addresses": ["10.0.0.1", "fd00::1"]}"#);
    let services = r#"{"services": [{"name": "ssh", "port": 22}, {"name": "web", "port": 80, "tags": ["v2"], "weight": 3, "drained": true,
        "drain_reason": "disk", "when_all_fail": "empty", "health": {"status": "warning", "output": "slow"}}]}"#;
    let routes =
        r#"{"routes": [{"names": ["example.org"], "path": "/a/", "service": "web", "certificate": "site", "headers": {"X-A": "b"}}]}"#;
    let records = r#"{"records": [{"name": "a.hive.", "ttl": 5, "type": "MX", "data": "10 mail.hive."},
        {"name": "a.hive.", "ttl": 5, "type": "TXT", "data": "\"text\""}, {"name": "a.hive.", "ttl": 5, "type": "SRV", "data": "0 1 2 b.hive."}]}"#;
    add::<DnsSection>(add::<HttpSection>(add::<ServiceSection>(format, services), routes), records).assert_unchanged();
}
