//! Measures the bytes that the transport adds to a frame: IP, UDP and QUIC with its
//! acknowledgements.
//!
//! `wire_overhead [--frames N] [--length BYTES]` (defaults: 200, 80). Two endpoints on loopback
//! exchange frames like two idle neighbors: one sends a request, the other responds, then both are
//! silent.
//!
//! The bytes come from the counters of the interface `lo`, so nothing else may use it:
//! `unshare -rn sh -c 'ip link set lo up && target/release/wire_overhead'`. Prints one line of JSON
//! per channel. The simulator uses these figures (`tests/sim/src/traffic.rs`).

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use hivemind_core::frame::Channel;
use hivemind_core::ids::{ClusterId, NodeName};
use hivemind_core::machine::Destination;
use hivemind_pki::CertificateAuthority;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_transport::{Inbox, Transport, TransportEvent, TransportSettings};

/// Pause between two exchanges. It exceeds the longest delay of an acknowledgement (25 ms, RFC 9000
/// section 18.2).
const PAUSE: Duration = Duration::from_millis(60);
/// Bytes that Linux counts for each loopback packet in addition to the IP packet.
const ETHERNET_HEADER: u64 = 14;

#[tokio::main]
async fn main() -> Result<()> {
    let mut frames = 200;
    let mut length = 80;
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    for pair in arguments.chunks(2) {
        match pair {
            [name, value] if name == "--frames" => frames = value.parse()?,
            [name, value] if name == "--length" => length = value.parse()?,
            _ => bail!("unknown option {pair:?}; valid options are --frames N and --length BYTES"),
        }
    }
    let ca = CertificateAuthority::new(ClusterId(1))?;
    let (one, mut one_inbox) = endpoint(&ca, "one")?;
    let (other, mut other_inbox) = endpoint(&ca, "other")?;
    for (name, channel) in [
        ("datagram", Channel::Datagram),
        ("ordered", Channel::Ordered),
    ] {
        exchange(
            &one,
            &mut one_inbox,
            &other,
            &mut other_inbox,
            channel,
            vec![0; length],
        )
        .await?;
        tokio::time::sleep(PAUSE).await;
        let before = loopback()?;
        for number in 1..=frames {
            // No byte repeats the last frame, so the transport can leave none out.
            exchange(
                &one,
                &mut one_inbox,
                &other,
                &mut other_inbox,
                channel,
                vec![number as u8; length],
            )
            .await?;
            tokio::time::sleep(PAUSE).await;
        }
        let after = loopback()?;
        let packets = after.packets - before.packets;
        let bytes = after.bytes - before.bytes - packets * ETHERNET_HEADER;
        let sent = 2 * frames;
        let payload = 2 * frames * length as u64;
        let row = serde_json::json!({
            "channel": name, "frames": sent, "length": length,
            "packets_per_frame": packets as f64 / sent as f64,
            "overhead_per_frame": (bytes as f64 - payload as f64) / sent as f64,
        });
        println!("{row}");
    }
    one.close().await;
    other.close().await;
    Ok(())
}

fn endpoint(ca: &CertificateAuthority, name: &str) -> Result<(Transport, Inbox)> {
    let identity = ca.issue(Arc::new(Ed25519Keys::generate()?), &NodeName::new(name)?)?;
    let listen: SocketAddr = "127.0.0.1:0".parse()?;
    Ok(Transport::bind(
        listen,
        &identity,
        TransportSettings::default(),
    )?)
}

/// Sends a frame in each direction.
async fn exchange(
    one: &Transport,
    one_inbox: &mut Inbox,
    other: &Transport,
    other_inbox: &mut Inbox,
    channel: Channel,
    frame: Vec<u8>,
) -> Result<()> {
    for (from, to, received) in [(one, other, other_inbox), (other, one, one_inbox)] {
        let to = Destination {
            key: Some(to.public()),
            addresses: vec![to.local_addr()],
        };
        from.send(&to, channel, frame.clone().into());
        match tokio::time::timeout(Duration::from_secs(5), received.recv())
            .await
            .context("a frame was lost on loopback")?
        {
            Some(TransportEvent::Frame { .. }) => {}
            received => bail!("received {received:?} instead of a frame"),
        }
    }
    Ok(())
}

/// Counters of the loopback interface since the system started.
struct Loopback {
    bytes: u64,
    packets: u64,
}

fn loopback() -> Result<Loopback> {
    let table =
        std::fs::read_to_string("/proc/net/dev").context("cannot read the interface counters")?;
    let row = table
        .lines()
        .find_map(|line| line.trim().strip_prefix("lo:"))
        .context("there is no loopback interface")?;
    let columns: Vec<u64> = row
        .split_whitespace()
        .map(str::parse)
        .collect::<Result<_, _>>()?;
    let bytes = columns.get(8);
    let packets = columns.get(9);
    Ok(Loopback {
        bytes: *bytes.context("sent bytes")?,
        packets: *packets.context("sent packets")?,
    })
}
