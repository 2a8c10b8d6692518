//! Prints which members come and go, with the load of each.

use hivemind_node::{Member, MemberEvent, Node, Section};

#[derive(Debug, serde::Serialize, serde::Deserialize)]
struct Load(u32);

impl Section for Load {
    const KIND: &'static str = "load";
}

#[tokio::main]
async fn main() -> Result<(), hivemind_node::Error> {
    let node = Node::join("cache1", "/var/lib/cache").token_file("/etc/cache/token");
    let node = node.publishes::<Load>().start().await?;
    node.publish(&Load(7)).await?;
    let load = |member: &Member| member.section::<Load>();
    let mut members = node.watch_members().await?;
    while let Some(event) = members.next().await {
        match event {
            MemberEvent::Up(one) => println!("{} is up: {:?}", one.name(), load(&one)),
            MemberEvent::Changed(one) => println!("{} has {:?}", one.name(), load(&one)),
            MemberEvent::Down(one) | MemberEvent::Left(one) => println!("{} is gone", one.name()),
            _ => {}
        }
    }
    Err(node.stopped().await.into())
}
