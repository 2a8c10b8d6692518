//! An application that is a member of a cluster, offers a service, and keeps a list of all services in a file.

use hivemind_node::{Node, Service, ServiceInstance, Services};

#[tokio::main]
async fn main() -> Result<(), hivemind_node::Error> {
    let node = Node::join("web1", "/var/lib/shop")
        .token_file("/etc/shop/token")
        .offers(Service::new("web", 8080))
        .role(Services::new(|list| write_json("upstreams.json", list)))
        .start()
        .await?;
    node.run_until_signal().await
}

fn write_json(path: &str, list: &[ServiceInstance]) -> std::io::Result<()> {
    std::fs::write(path, serde_json::to_vec_pretty(list)?)
}
