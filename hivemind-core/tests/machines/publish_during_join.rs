//! A host may publish at any time: before and during its join, and right after each start.

use std::time::Duration;

use hivemind_core::ids::{RequestId, Seq};
use hivemind_core::machine::{Phase, Reply};

use super::network::{Network, NodeKind};

const STEP: Duration = Duration::from_micros(500);

/// Publishes every 0.5 ms, and remembers the acknowledged versions.
#[derive(Default)]
struct Publisher {
    requests: u64,
    seen: u64,
    last: Seq,
}

impl Publisher {
    fn publish(&mut self, net: &mut Network, times: u64) {
        for _ in 0..times {
            self.requests += 1;
            net.publish("h1", self.requests, &format!("text {}", self.requests));
            net.run(STEP);
            self.check(net);
        }
    }

    /// Checks that each acknowledged version is at least the one before it.
    fn check(&mut self, net: &Network) {
        for request in self.seen + 1..=self.requests {
            let Some(Reply::Published { seq }) = net.nodes["h1"].replies.get(&RequestId(request))
            else {
                continue;
            };
            assert!(
                *seq >= self.last,
                "request {request} got {seq} after {}",
                self.last
            );
            self.seen = request;
            self.last = *seq;
        }
    }
}

#[test]
fn acknowledged_versions_never_decrease() {
    // The host is killed at a different moment of its first join each time.
    for moment in 0..12 {
        let mut net = Network::new();
        net.settings.admission_retry = Duration::from_millis(5);
        net.bootstrap("v1", NodeKind::Voter);
        net.start("c1", NodeKind::Subscriber, &["v1"]);
        net.run(Duration::from_secs(3));
        let mut host = Publisher::default();
        net.cut_link("v1", "h1", true);
        net.start("h1", NodeKind::Host, &["v1"]);
        host.publish(&mut net, 9);
        assert!(
            host.last > Seq(1),
            "versions are acknowledged before the join"
        );
        net.cut_link("v1", "h1", false);
        host.publish(&mut net, 5 * moment);
        for _ in 0..3 {
            net.kill("h1");
            host.last.0 += 1;
            net.restart("h1");
            host.publish(&mut net, 4 + moment);
        }
        net.run(Duration::from_secs(3));
        host.check(&net);
        assert_eq!(net.phase("h1"), Some(Phase::Member));
        assert_eq!(
            net.config_text("c1", "h1"),
            Some(format!("text {}", host.requests)),
            "the last version is current"
        );
        let jumped = net.nodes["h1"]
            .reports
            .iter()
            .any(|report| matches!(report, hivemind_core::context::Report::SeqJumped));
        assert!(!jumped, "no other node had a higher version");
    }
}
