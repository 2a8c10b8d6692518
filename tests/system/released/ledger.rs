//! A program with a state machine of its own: `ledger FOLDER`. A release creates the folder, and today's library opens it.
//!
//! The program is the only node of its cluster. For each line `ITEM COUNT` of its input, it adds to the stock of that item. At the end of
//! its input, it prints the whole stock as JSON. Frozen scenarios depend on this interface, and frozen data on the types below.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use hivemind_node::http::{HttpListener, HttpSettings};
use hivemind_node::{Error, Node, Settings, StateMachine};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

/// The stock of each item. A command that is lost or applied twice changes it.
#[derive(Clone, Default)]
struct Ledger(BTreeMap<String, u64>);

impl StateMachine for Ledger {
    const NAME: &str = "ledger";
    type Command = (String, u64);
    type Query = ();
    type Output = BTreeMap<String, u64>;

    fn apply(&mut self, (item, count): Self::Command) -> Self::Output {
        *self.0.entry(item).or_default() += count;
        self.0.clone()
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
    let folder = PathBuf::from(std::env::args().nth(1).ok_or_else(|| std::io::Error::other("usage: ledger FOLDER"))?);
    // A few hundred commands are then enough for a snapshot.
    let mut settings = Settings::default();
    settings.raft.snapshot_entries = 4;
    let builder = Node::create("ledger1", &folder).listen(([127, 0, 0, 1], 6550).into()).settings(settings);
    let node = builder.state_machine(Ledger::default()).start().await?;
    // The tool takes a backup through this socket.
    let _server = HttpListener::bind(HttpSettings::default())?.with_socket(&folder.join("hivemind.sock"))?.serve(node.handle().clone());
    node.joined().await?;

    let ledger = node.replicated::<Ledger>();
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let (item, count) = line.split_once(' ').ok_or_else(|| std::io::Error::other("expected a line ITEM COUNT"))?;
        ledger.propose(&(item.to_owned(), count.parse()?)).await?;
    }
    println!("{}", serde_json::to_string(&ledger.query(&()).await?)?);
    Ok(node.stop_for(Duration::from_secs(60)).await?)
}
