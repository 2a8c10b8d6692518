//! Resolves the DNS names of the seeds periodically, as long as the node has no contact to its
//! cluster.

use std::net::SocketAddr;
use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_core::ids::NodeName;
use hivemind_core::machine::{MachineInput, Phase, Status};

use crate::NodeHandle;
use crate::seeds::{Seed, resolve_concurrently};

/// The times until the names are resolved again.
const INTERVALS: Backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(30));

struct ResolvedSeed {
    seed: Seed,
    /// Addresses from the last successful resolution.
    addresses: Vec<SocketAddr>,
    /// Whether the last resolution failed. The failure is logged only once.
    has_failed: bool,
}

/// Task that resolves the names and passes changed addresses to the node.
pub(crate) struct SeedResolver {
    name: NodeName,
    seeds: Vec<ResolvedSeed>,
    handle: NodeHandle,
}

impl SeedResolver {
    /// Creates the task for the node `name`. The node knows the seeds with IP addresses already.
    pub(crate) fn new(name: NodeName, seeds: Vec<Seed>, handle: NodeHandle) -> Self {
        let seeds = seeds.into_iter().map(|seed| ResolvedSeed {
            addresses: seed.address().into_iter().collect(),
            seed,
            has_failed: false,
        });
        SeedResolver {
            name,
            seeds: seeds.collect(),
            handle,
        }
    }

    pub(crate) async fn run(&mut self) {
        let mut intervals = INTERVALS;
        loop {
            if !self.is_searching() {
                intervals.reset();
                if self
                    .handle
                    .wait_for_status(|status| needs_seeds(&status.machine))
                    .await
                    .is_none()
                {
                    return;
                }
            }
            self.resolve_names().await;
            tokio::time::sleep(intervals.next_delay()).await;
        }
    }

    fn is_searching(&self) -> bool {
        needs_seeds(&self.handle.status().machine)
    }

    /// Resolves all names concurrently. Reports each change immediately, so that a slow name does
    /// not delay the others.
    async fn resolve_names(&mut self) {
        let (indexes, names): (Vec<usize>, Vec<Seed>) = self
            .seeds
            .iter()
            .enumerate()
            .filter(|(_, resolved)| resolved.seed.address().is_none())
            .map(|(index, resolved)| (index, resolved.seed.clone()))
            .unzip();
        let mut results = resolve_concurrently(&names);
        while let Some(joined) = results.join_next().await {
            let (position, result) = joined.expect("resolving neither panics nor is aborted");
            let resolved = &mut self.seeds[indexes[position]];
            match result {
                Ok(addresses) => {
                    resolved.has_failed = false;
                    if resolved.addresses != addresses {
                        resolved.addresses = addresses;
                        self.report_addresses().await;
                    }
                }
                // A member may only lack its link, so it does not log failures. Keep the old
                // addresses, since they may still be valid.
                Err(error)
                    if is_searching_phase(self.handle.status().machine.phase)
                        && !resolved.has_failed =>
                {
                    resolved.has_failed = true;
                    tracing::warn!(
                        node = %self.name,
                        "cannot resolve the seed {}: {error}; using the other seeds, and retrying later", resolved.seed
                    );
                }
                Err(error) => {
                    tracing::debug!(seed = %resolved.seed, %error, "cannot resolve a seed")
                }
            }
        }
    }

    async fn report_addresses(&self) {
        let mut addresses: Vec<SocketAddr> = Vec::new();
        for address in self.seeds.iter().flat_map(|resolved| &resolved.addresses) {
            if !addresses.contains(address) {
                addresses.push(*address);
            }
        }
        self.handle
            .send_input(MachineInput::SeedsChanged { addresses })
            .await;
    }
}

/// A member without a leader needs them too: the cluster may have been restored at another address.
fn needs_seeds(status: &Status) -> bool {
    is_searching_phase(status.phase) || status.condition.degraded
}

fn is_searching_phase(phase: Phase) -> bool {
    match phase {
        Phase::Joining | Phase::Resuming | Phase::Resyncing => true,
        Phase::Starting | Phase::Member | Phase::Stopped => false,
    }
}
