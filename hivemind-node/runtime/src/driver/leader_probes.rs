//! Distinguishes a crashed leader from a slow leader: only the first has a closed port.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hivemind_core::ids::PublicKey;
use hivemind_core::machine::{Machine, MachineInput};
use hivemind_core::overdue_leaders;
use hivemind_transport::is_port_closed;
use tokio::task::JoinSet;

#[derive(Default)]
pub(super) struct LeaderProbes {
    /// Each of these has had its probe, and gets no other until its next message.
    overdue: BTreeSet<PublicKey>,
    running: JoinSet<Option<PublicKey>>,
}

impl LeaderProbes {
    /// Probes the leaders that have become overdue.
    pub(super) fn review(&mut self, machine: &Machine) {
        let probed = std::mem::take(&mut self.overdue);
        for leader in overdue_leaders(machine) {
            let peer = leader.key;
            self.overdue.insert(peer);
            if !probed.contains(&peer) {
                let addresses = leader.addresses.clone();
                // Not supervised: without a result, the election timeout decides.
                self.running
                    .spawn(async move { are_all_closed(&addresses).await.then_some(peer) });
            }
        }
    }

    /// Waits until a probe finds a closed port. Cancel safe.
    pub(super) async fn next_result(&mut self) -> MachineInput {
        while let Some(result) = self.running.join_next().await {
            if let Ok(Some(peer)) = result {
                return MachineInput::PortClosed { peer };
            }
        }
        std::future::pending().await
    }
}

/// A node need not listen at each of its addresses.
async fn are_all_closed(addresses: &[SocketAddr]) -> bool {
    for address in addresses {
        if !is_port_closed(*address).await {
            return false;
        }
    }
    !addresses.is_empty()
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, UdpSocket};

    use super::*;

    #[tokio::test]
    async fn a_program_that_does_not_answer_has_no_closed_port() {
        let sockets = [(); 2].map(|()| UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).unwrap());
        let [silent, closed] = sockets
            .each_ref()
            .map(|socket| socket.local_addr().unwrap());
        // This closes the port for all other senders, and no other test can take it.
        sockets[1].connect(silent).unwrap();
        let refusal = async { while !are_all_closed(&[closed]).await {} };
        tokio::time::timeout(std::time::Duration::from_secs(30), refusal)
            .await
            .unwrap();
        assert!(!are_all_closed(&[closed, silent]).await);
        assert!(!are_all_closed(&[]).await);
    }
}
