//! An application with a state machine of its own: `ledger FOLDER [2]`. A release creates the data,
//! and today's library opens it.
//!
//! The application is the only node of its cluster. For each line `ITEM COUNT` of its input, it
//! adds to the stock of that item. At the end of its input, it prints the whole stock as JSON.
//! Frozen scenarios depend on this interface, and frozen data on the types below.
//!
//! With `2`, the state machine has a second version, which counts its upgrades as the item
//! `upgrades`.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use hivemind_node::http::{HttpListener, HttpSettings};
use hivemind_node::{Error, Node, Settings, StateMachine};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

/// The stock of each item. A command that is lost or applied twice changes it.
#[derive(Clone, Default)]
struct Ledger<const V: u32>(BTreeMap<String, u64>);

impl<const V: u32> StateMachine for Ledger<V> {
    const NAME: &str = "ledger";
    const VERSION: u32 = V;
    type Command = (String, u64);
    type Query = ();
    type Output = BTreeMap<String, u64>;

    fn apply(&mut self, (item, count): Self::Command) -> Self::Output {
        *self.0.entry(item).or_default() += count;
        self.0.clone()
    }

    fn begin_version(&mut self, _version: u32) {
        *self.0.entry("upgrades".to_owned()).or_default() += 1;
    }

    fn query(&self, (): ()) -> Self::Output {
        self.0.clone()
    }

    fn snapshot(&self) -> Vec<u8> {
        serde_json::to_vec(&self.0).expect("the keys are strings")
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        serde_json::from_slice(snapshot).ok().map(Ledger)
    }
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    match &std::env::args().skip(1).collect::<Vec<_>>()[..] {
        [folder] => Box::pin(run::<1>(folder.into())).await,
        [folder, version] if version == "2" => Box::pin(run::<2>(folder.into())).await,
        _ => Err(std::io::Error::other("usage: ledger FOLDER [2]").into()),
    }
}

async fn run<const V: u32>(folder: PathBuf) -> Result<(), Error> {
    // A few hundred commands are then enough for a snapshot.
    let mut settings = Settings::default();
    settings.raft.snapshot_entries = 4;
    let builder = Node::create("ledger1", &folder)
        .listen(([127, 0, 0, 1], 6550).into())
        .settings(settings);
    let node = builder
        .state_machine(Ledger::<V>::default())
        .start()
        .await?;
    // The CLI takes a backup through this socket.
    let _server = HttpListener::bind(HttpSettings::default())?
        .with_socket(&folder.join("hivemind.sock"))?
        .serve(node.handle().clone());
    node.joined().await?;

    let ledger = node.replicated::<Ledger<V>>();
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let (item, count) = line
            .split_once(' ')
            .ok_or_else(|| std::io::Error::other("expected a line ITEM COUNT"))?;
        ledger.propose(&(item.to_owned(), count.parse()?)).await?;
    }
    println!("{}", serde_json::to_string(&ledger.query(&()).await?)?);
    Ok(node.stop_for(Duration::from_secs(60)).await?)
}
