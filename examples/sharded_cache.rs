//! A cache whose keys are spread over its members. All copies start from one template, agree on a
//! map of shards, and move the shards of a member that fails. `docs/guides/embedding.md` runs it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hivemind_node::{
    Error, JoinToken, JoinTokenRequest, MemberEvent, Node, NodeHandle, Seed, StateMachine,
};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, stdin};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

const SHARDS: usize = 12;
const RETRY: Duration = Duration::from_millis(200);
const TIMEOUT: Duration = Duration::from_secs(2);

/// The owner of each shard. A member serves its shards on the TCP port with the number of its node.
type Owners = Vec<Option<SocketAddr>>;
type Values = Arc<Mutex<BTreeMap<String, String>>>;

#[derive(Clone)]
struct ShardMap(Owners);

impl StateMachine for ShardMap {
    const NAME: &str = "shards";
    /// The living members.
    type Command = BTreeSet<SocketAddr>;
    type Query = ();
    type Output = Owners;

    /// Moves only the shards of lost members, and the share of each new member.
    fn apply(&mut self, living: BTreeSet<SocketAddr>) -> Owners {
        let share = SHARDS.div_ceil(living.len().max(1));
        let mut counts: BTreeMap<_, _> = living.into_iter().map(|member| (member, 0)).collect();
        for owner in &mut self.0 {
            match owner.and_then(|member| counts.get_mut(&member)) {
                Some(count) if *count < share => *count += 1,
                _ => *owner = None,
            }
        }
        for owner in self.0.iter_mut().filter(|owner| owner.is_none()) {
            if let Some((member, count)) = counts.iter_mut().min_by_key(|(_, count)| **count) {
                *owner = Some(*member);
                *count += 1;
            }
        }
        self.0.clone()
    }

    fn query(&self, (): ()) -> Owners {
        self.0.clone()
    }

    fn snapshot(&self) -> Vec<u8> {
        serde_json::to_vec(&self.0).expect("addresses have a form in JSON")
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        serde_json::from_slice(snapshot).ok().map(ShardMap)
    }
}

fn shard_of(key: &str) -> usize {
    key.bytes()
        .fold(0, |sum, byte| (sum * 31 + usize::from(byte)) % SHARDS)
}

/// Runs on the leader, and sends the living members to the map.
async fn rebalance(node: &NodeHandle) -> Result<(), Error> {
    let map = node.replicated::<ShardMap>();
    // Until then, the loss of the founder would take the map along.
    while map.voters().await.len() < 3 {
        sleep(RETRY).await;
    }
    let mut watch = node.watch_members().await?;
    while let Some(event) = watch.next().await {
        if !matches!(event, MemberEvent::Condition(_)) {
            let living = watch.members().filter_map(|one| one.address()).collect();
            // The command does no harm if it is applied twice.
            while map.propose(&living).await.is_err() {
                sleep(RETRY).await;
            }
        }
    }
    Ok(())
}

/// Prints each new map, and forgets the values of shards that have moved away.
async fn follow_map(node: &NodeHandle, own: SocketAddr, values: &Values) -> Result<(), Error> {
    let mut watch = node.replicated::<ShardMap>().watch(&())?;
    let mut known = vec![None; SHARDS];
    loop {
        match watch.next().await {
            Ok(owners) if owners != known => known = owners,
            Ok(_) | Err(_) => {
                sleep(RETRY).await;
                continue;
            }
        }
        let mut counts = BTreeMap::new();
        for owner in known.iter().flatten() {
            *counts.entry(owner).or_insert(0) += 1;
        }
        let mut values = values.lock().expect("no holder panics");
        values.retain(|key, _| known[shard_of(key)] == Some(own));
        println!("shards: {counts:?}");
    }
}

async fn serve(listener: TcpListener, values: &Values) -> Result<(), Error> {
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(timeout(TIMEOUT, respond(stream, Arc::clone(values))));
    }
}

async fn respond(mut stream: TcpStream, values: Values) -> std::io::Result<()> {
    let mut line = String::new();
    let mut request = (&mut stream).take(1 << 20);
    request.read_to_string(&mut line).await?;
    let response = {
        let mut values = values.lock().expect("no holder panics");
        match line.split_once(' ') {
            Some((key, value)) => {
                values.insert(key.into(), value.into());
                "stored".to_owned()
            }
            None => values.get(&line).map_or("miss", String::as_str).to_owned(),
        }
    };
    stream.write_all(response.as_bytes()).await
}

/// Sends a line to the owner of its key. Without a quorum, the last known map is good enough.
async fn request(node: &NodeHandle, line: &str) -> Result<String, Error> {
    let key = line.split(' ').next().unwrap_or_default();
    let map = node.replicated::<ShardMap>();
    let Some(owner) = map.query_allowing_stale(&()).await?.value[shard_of(key)] else {
        return Ok("this shard has no owner yet".to_owned());
    };
    let mut stream = timeout(TIMEOUT, TcpStream::connect(owner)).await??;
    stream.write_all(line.as_bytes()).await?;
    stream.shutdown().await?;
    let mut response = String::new();
    timeout(TIMEOUT, stream.read_to_string(&mut response)).await??;
    Ok(response)
}

async fn read_requests(node: &NodeHandle) -> Result<(), Error> {
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        match request(node, line.trim()).await {
            Ok(response) => println!("{response}"),
            Err(error) => println!("error: {error}"),
        }
    }
    Err(node.stopped().await.into())
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [name, address, seeds @ ..] = &arguments[..] else {
        if arguments != ["token"] {
            return Err(std::io::Error::other("usage: token | NAME ADDRESS SEED...").into());
        }
        println!(
            "{}",
            JoinToken::bootstrap(3, JoinTokenRequest::for_hosts(100))?.line()
        );
        return Ok(());
    };
    let address: SocketAddr = address.parse()?;
    let seeds: Result<Vec<Seed>, _> = seeds.iter().map(|seed| seed.parse()).collect();
    let listener = TcpListener::bind(address).await?;
    let node = Node::join(name, name)
        .token_file("token")
        .seeds(seeds?)
        .listen(address);
    let node = node
        .state_machine(ShardMap(vec![None; SHARDS]))
        .start()
        .await?;
    node.joined().await?;

    let values = Values::default();
    let map = node.replicated::<ShardMap>();
    tokio::select! {
        result = map.lead(|| rebalance(&node)) => result?,
        result = follow_map(&node, address, &values) => result,
        result = serve(listener, &values) => result,
        result = read_requests(&node) => result,
    }
}
