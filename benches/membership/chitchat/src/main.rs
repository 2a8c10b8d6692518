//! A node of chitchat that prints what it learns of the members: `chitchat-watcher NAME PORT SEED`.
//!
//! SIGUSR1 changes its load. Chitchat has no leave, so SIGINT only ends the process.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, bail};
use chitchat::transport::UdpTransport;
use chitchat::{ChitchatConfig, ChitchatId, ProtocolVersion, spawn_chitchat};
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let [_, name, port, seed] = &Vec::from_iter(std::env::args())[..] else {
        bail!("usage: chitchat-watcher NAME PORT SEED");
    };
    let address = ([127, 0, 0, 1], port.parse()?).into();
    // These are the values of the `Default` that chitchat has for its own tests.
    let config = ChitchatConfig {
        chitchat_id: ChitchatId::new(name.as_str(), 0, address),
        cluster_id: "bench".to_owned(),
        gossip_interval: Duration::from_secs(1),
        listen_addr: address,
        seed_nodes: vec![seed.clone()],
        failure_detector_config: Default::default(),
        marked_for_deletion_grace_period: Duration::from_secs(900),
        catchup_callback: None,
        extra_liveness_predicate: None,
        protocol_version: ProtocolVersion::V0,
    };
    let node = spawn_chitchat(config, vec![("load".into(), "0".into())], &UdpTransport).await?;
    let (mut living, _subscription) = node
        .with_chitchat(|chitchat| {
            let subscription = chitchat.subscribe_event("load", |event| {
                println!("load {} {}", event.node.node_id, event.value);
            });
            (chitchat.live_nodes_watcher(), subscription)
        })
        .await;
    let mut change = signal(SignalKind::user_defined1())?;
    let mut leave = signal(SignalKind::interrupt())?;
    let mut known = BTreeSet::new();
    loop {
        tokio::select! {
            _ = change.recv() => {
                node.with_chitchat(|chitchat| chitchat.self_node_state().set("load", "1")).await;
            }
            _ = leave.recv() => return node.shutdown().await,
            _ = living.changed() => {
                let now = BTreeSet::from_iter(living.borrow().keys().map(|id| id.node_id.clone()));
                now.difference(&known).for_each(|name| println!("up {name}"));
                known.difference(&now).for_each(|name| println!("down {name}"));
                known = now;
            }
        }
    }
}
