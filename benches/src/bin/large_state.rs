//! Compares the cost of a command on an empty state machine with that on a large one in plain
//! collections.
//!
//! `large_state [MIB]` takes three minutes with the default of 120 MiB. Three voters and their
//! clients share this process, and all its CPU time counts. The exit status is 1 if a command costs
//! more than twice as much, waits for two seconds, or if there is an election.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use hivemind_benches::process_usage::processor_seconds;
use hivemind_core::ids::GroupId;
use hivemind_node::{JoinTokenRequest, Node, NodeBuilder, Replicated, StateMachine};
use hivemind_test_support::host::free_port;
use tokio::task::JoinSet;
use tokio::time::{Instant, interval};

/// A key has 8 bytes, so an entry has 256.
const VALUE_BYTES: usize = 248;
const ENTRIES_PER_MIB: u64 = 4_096;
/// The number of commands in flight at the full rate.
const WRITERS: u64 = 64;
const MAX_RATIO: f64 = 2.0;
const MAX_WAIT: Duration = Duration::from_secs(2);

static SNAPSHOTS: AtomicU64 = AtomicU64::new(0);

#[derive(Clone, Default)]
struct Table(BTreeMap<u64, String>);

impl StateMachine for Table {
    const NAME: &str = "table";
    /// The first key, the number of keys, and their value.
    type Command = (u64, u64, String);
    type Query = ();
    type Output = usize;

    fn apply(&mut self, (first, count, value): Self::Command) -> usize {
        self.0
            .extend((first..first + count).map(|key| (key, value.clone())));
        self.0.len()
    }

    fn query(&self, (): ()) -> usize {
        self.0.len()
    }

    fn snapshot(&self) -> Vec<u8> {
        SNAPSHOTS.fetch_add(1, Relaxed);
        serde_json::to_vec(&self.0).expect("a map of texts has a form in JSON")
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        serde_json::from_slice(snapshot).ok().map(Table)
    }
}

/// The commands of one phase.
#[derive(Default)]
struct Commands {
    count: u64,
    longest: Duration,
}

impl Commands {
    async fn send(&mut self, table: &Replicated<Table>, key: u64) -> Result<()> {
        let start = Instant::now();
        table.propose(&(key, 1, "v".repeat(VALUE_BYTES))).await?;
        self.count += 1;
        self.longest = self.longest.max(start.elapsed());
        Ok(())
    }
}

/// Sends ten commands a second until a condition holds.
async fn at_low_rate(
    table: &Replicated<Table>,
    is_over: impl AsyncFn(&Commands) -> bool,
) -> Result<Commands> {
    let mut commands = Commands::default();
    let mut ticks = interval(Duration::from_millis(100));
    while !is_over(&commands).await {
        ensure!(
            commands.count < 600,
            "the phase has not ended within a minute"
        );
        ticks.tick().await;
        commands.send(table, 0).await?;
    }
    Ok(commands)
}

async fn at_full_rate(table: &Replicated<Table>, time: Duration) -> Result<Commands> {
    let end = Instant::now() + time;
    let mut writers = JoinSet::new();
    for key in 0..WRITERS {
        let table = table.clone();
        writers.spawn(async move {
            let mut commands = Commands::default();
            while Instant::now() < end {
                commands.send(&table, key).await?;
            }
            anyhow::Ok(commands)
        });
    }
    let mut all = Commands::default();
    for commands in writers.join_all().await {
        let commands = commands?;
        all.count += commands.count;
        all.longest = all.longest.max(commands.longest);
    }
    Ok(all)
}

struct Cost {
    microseconds_per_command: f64,
    longest: Duration,
    snapshots: u64,
}

async fn measure(what: &str, phase: impl Future<Output = Result<Commands>>) -> Result<Cost> {
    let start = Instant::now();
    let seconds_before = processor_seconds(std::process::id())?;
    let snapshots_before = SNAPSHOTS.load(Relaxed);
    let Commands { count, longest } = phase.await?;
    let microseconds_per_command =
        (processor_seconds(std::process::id())? - seconds_before) * 1e6 / count.max(1) as f64;
    let snapshots = SNAPSHOTS.load(Relaxed) - snapshots_before;
    println!(
        "  {what:<16} {count} commands in {:.1?}, {microseconds_per_command:.1} µs of CPU each, longest {longest:.0?}, {snapshots} snapshots",
        start.elapsed()
    );
    Ok(Cost {
        microseconds_per_command,
        longest,
        snapshots,
    })
}

async fn start(builder: NodeBuilder) -> Result<Node> {
    let node = builder
        .listen(([127, 0, 0, 1], free_port()).into())
        .state_machine(Table::default())
        .start()
        .await?;
    node.joined().await?;
    Ok(node)
}

async fn term(node: &Node) -> Result<u64> {
    node.query(|machine| machine.group_term(GroupId::of_state_machine(Table::NAME)))
        .await?
        .context("the first node is not a voter")
}

struct Run {
    joining: Cost,
    low_rate: Cost,
    full_rate: Cost,
    elections: u64,
}

async fn run(mebibytes: u64, time_at_full_rate: Duration) -> Result<Run> {
    println!("{mebibytes} MiB");
    let folder = tempfile::tempdir()?;
    let mut nodes = vec![start(Node::create("n1", folder.path().join("n1"))).await?];
    let table = nodes[0].replicated::<Table>();
    Commands::default().send(&table, 0).await?;
    let first_term = term(&nodes[0]).await?;
    for mebibyte in 0..mebibytes {
        table
            .propose(&(
                mebibyte * ENTRIES_PER_MIB,
                ENTRIES_PER_MIB,
                "v".repeat(VALUE_BYTES),
            ))
            .await?;
    }
    for name in ["n2", "n3"] {
        let token = nodes[0]
            .create_token(JoinTokenRequest::for_voters(1))
            .await?;
        nodes.push(
            start(
                Node::join(name, folder.path().join(name))
                    .voter(true)
                    .token(token),
            )
            .await?,
        );
    }
    let joining = measure(
        "two voters join",
        at_low_rate(&table, async |_| table.voters().await.len() == 3),
    )
    .await?;
    let low_rate = measure(
        "ten a second",
        at_low_rate(&table, async |commands| commands.count == 100),
    )
    .await?;
    let full_rate = measure("full rate", at_full_rate(&table, time_at_full_rate)).await?;
    let elections = term(&nodes[0]).await? - first_term;
    println!("  {elections} elections");
    for node in nodes {
        node.kill().await;
    }
    Ok(Run {
        joining,
        low_rate,
        full_rate,
        elections,
    })
}

#[tokio::main]
async fn main() -> Result<()> {
    let mebibytes = std::env::args()
        .nth(1)
        .map_or(Ok(120), |text| text.parse::<u64>())
        .context("usage: large_state [MIB]")?;
    let empty = run(0, Duration::from_secs(15)).await?;
    let large = run(mebibytes, Duration::from_secs(100)).await?;
    let low_rate =
        large.low_rate.microseconds_per_command / empty.low_rate.microseconds_per_command;
    let full_rate =
        large.full_rate.microseconds_per_command / empty.full_rate.microseconds_per_command;
    println!(
        "CPU time, times that on the empty state: {low_rate:.2} at ten a second, {full_rate:.2} at the full rate"
    );

    let longest = large
        .joining
        .longest
        .max(large.low_rate.longest)
        .max(large.full_rate.longest);
    ensure!(
        low_rate.max(full_rate) <= MAX_RATIO,
        "a command costs more than {MAX_RATIO} times as much"
    );
    ensure!(large.elections == 0, "there was an election");
    ensure!(longest < MAX_WAIT, "a command has waited for {longest:.1?}");
    ensure!(
        large.full_rate.snapshots >= 3,
        "the full rate has caused too few snapshots for a fair figure"
    );
    Ok(())
}
