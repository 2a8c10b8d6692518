//! A node whose driver reads frames late.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::Channel;
use hivemind_core::ids::PublicKey;
use hivemind_core::machine::MachineInput;

use super::network::{Network, NodeKind};

#[test]
fn a_late_frame_does_not_run_timers() {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    net.run(Duration::from_secs(2));
    let due = net.machine("v1").poll_timeout();
    net.skip_time(Duration::from_secs(1));
    let peer = PublicKey([9; 32]);
    let source = "10.0.0.9:1".parse().unwrap();
    let bytes = Bytes::from_static(b"no frame");
    net.handle(
        "v1",
        MachineInput::Received {
            peer,
            source,
            channel: Channel::Datagram,
            bytes,
            queued_for: Duration::from_secs(1),
        },
    );
    assert_eq!(
        net.machine("v1").poll_timeout(),
        due,
        "more frames may wait, and must be read before the timers"
    );
    net.handle("v1", MachineInput::Timeout);
    assert!(net.machine("v1").poll_timeout() > due);
}
