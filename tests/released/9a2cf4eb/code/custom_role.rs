// Defines a section and a role of its own: each host publishes a message, and every host keeps a list of all messages.
//
// `cargo run -p hivemind-node --features testing --example custom_role`

use std::{collections::BTreeMap, convert::Infallible, sync::Arc};

use hivemind_node::testing::TestClusterOptions;
use hivemind_node::{Apply, Role, RoleSpec, Section, View};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

/// The message of a host.
#[derive(Serialize, Deserialize)]
struct Motd {
    text: String,
}

impl Section for Motd {
    const KIND: &'static str = "motd";
}

/// The messages by host.
type Messages = BTreeMap<String, String>;

/// Computes the messages from the cluster's state, without I/O.
struct CollectMessages;

impl Role for CollectMessages {
    type Desired = Messages;

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("messages")
            .publishing([Motd::kind()])
            .subscribing([Motd::kind()])
    }

    fn desired(&self, view: &View) -> Messages {
        Motd::published(view)
            .map(|(host, motd)| (host.name.to_string(), motd.text))
            .collect()
    }
}

/// Applies the desired messages. This example sends them to `main`; a real role would write a file or configure a service.
struct SendMessages(watch::Sender<Messages>);

impl Apply<Messages> for SendMessages {
    type Error = Infallible;

    async fn apply(&mut self, messages: Arc<Messages>) -> Result<(), Infallible> {
        self.0.send_replace(Messages::clone(&messages));
        Ok(())
    }
}

#[tokio::main]
async fn main() -> Result<(), hivemind_node::Error> {
    let (sender, mut received) = watch::channel(Messages::new());
    let cluster = TestClusterOptions::new(2)
        .configure(move |_name, node| node.role((CollectMessages, SendMessages(sender.clone()))));
    let cluster = cluster.start().await?;
    cluster
        .node("node1")?
        .publish(&Motd {
            text: "hello".into(),
        })
        .await?;
    cluster
        .node("node2")?
        .publish(&Motd {
            text: "good morning".into(),
        })
        .await?;
    println!(
        "{:?}",
        *received.wait_for(|messages| messages.len() == 2).await?
    );
    cluster.stop().await;
    Ok(())
}
