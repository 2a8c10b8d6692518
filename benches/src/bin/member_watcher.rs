//! An embedded node that prints what it learns of the members. `benches/membership` starts it as
//! `member_watcher NAME PORT FOLDER`.
//!
//! The first one creates the cluster, and the next two vote. SIGUSR1 changes its section, and
//! SIGINT lets it leave.

use std::path::Path;

use anyhow::{Context as _, Result, bail};
use hivemind_node::{JoinTokenRequest, MemberEvent, Node, Section};
use tokio::signal::unix::{SignalKind, signal};

#[derive(serde::Serialize, serde::Deserialize)]
struct Load(u32);

impl Section for Load {
    const KIND: &'static str = "load";
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let [_, name, port, folder] = &Vec::from_iter(std::env::args())[..] else {
        bail!("usage: member_watcher NAME PORT FOLDER");
    };
    let data = Path::new(folder).join(name);
    let token_file = Path::new(folder).join("token");
    let number: u32 = name.trim_start_matches('n').parse()?;
    let builder = match number {
        0 => Node::create(name, data),
        _ => Node::join(name, data).token_file(&token_file),
    };
    let builder = builder.listen(([127, 0, 0, 1], port.parse()?).into());
    let node = builder
        .voter(number < 3)
        .publishes::<Load>()
        .start()
        .await?;
    node.publish(&Load(0)).await?;
    let mut members = node.watch_members().await?;
    // The second token has the addresses of three voters, which share the enrollments.
    if number == 0 || number == 2 {
        let is_voter = node.wait_for_view(|view| view.cluster_state.is_voter(view.node));
        is_voter.await.context("the node has stopped")?;
        let token = node
            .create_token(JoinTokenRequest::for_voters(1_000))
            .await?;
        std::fs::write(&token_file, token.line())?;
    }

    let mut change = signal(SignalKind::user_defined1())?;
    let mut leave = signal(SignalKind::interrupt())?;
    loop {
        tokio::select! {
            _ = change.recv() => drop(node.publish(&Load(1)).await?),
            _ = leave.recv() => break,
            event = members.next() => match event.context("the node has stopped")? {
                MemberEvent::Up(one) => println!("up {}", one.name()),
                MemberEvent::Down(one) => println!("down {}", one.name()),
                MemberEvent::Left(one) => println!("left {}", one.name()),
                MemberEvent::Changed(one) => {
                    println!("load {} {}", one.name(), one.section::<Load>().map_or(0, |load| load.0));
                }
                _ => {}
            },
        }
    }
    node.leave().await?;
    node.stop().await;
    Ok(())
}
