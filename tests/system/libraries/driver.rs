//! Carries out the calls of the stories with the Rust client. `drivers.py` describes its input and
//! output.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use data_encoding::HEXLOWER;
use hivemind_node::client::{
    ClientError, HttpClient, HttpSettings, Job, Leadership, NewRecord, Record, RegionClient,
    Revision, StreamName, Subject,
};
use hivemind_node::{Error, Node, Services};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, BufReader, stdin};
use tokio::sync::{Notify, mpsc};

/// No story lasts this long, so only a release frees such a lock.
const LONG_TTL: Duration = Duration::from_mins(10);

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Call {
    Put(String, String),
    Get([String; 1]),
    Delete([String; 1]),
    List([String; 1]),
    Watch([String; 1]),
    ListPartial([String; 1]),
    WatchPartial([String; 1]),
    Transaction(BTreeMap<String, u64>, BTreeMap<String, String>),
    Append(String, String, String),
    Consume(String, String),
    Lock(String, u64, u64),
    Register(String, String, String),
    ConsumeUntil(String, String),
    LeadUntil([String; 1]),
    GuardedPut(String, String),
    Instances([String; 1]),
    Queue(String, String, String),
    GetStale([String; 1]),
    ListStale([String; 1]),
    WatchListing(String, bool),
    Report(String, String),
}

#[derive(Deserialize)]
struct Line {
    id: u64,
    call: Option<Call>,
    credential: Option<String>,
    #[serde(default)]
    reply: bool,
    #[serde(default)]
    stop: bool,
}

struct Conversation {
    id: u64,
    replies: tokio::sync::Mutex<mpsc::Receiver<bool>>,
    stop: Notify,
}

impl Conversation {
    fn say(&self, value: &Value) {
        println!("{}", json!({ "id": self.id, "value": value }));
    }

    async fn ask(&self, value: Value) -> bool {
        self.say(&value);
        self.replies.lock().await.recv().await.unwrap()
    }

    async fn work(&self, job: Job) -> Result<(), String> {
        let succeeds = self.ask(json!([shown(&job.record), job.attempt])).await;
        if succeeds {
            Ok(())
        } else {
            Err("the story says so".to_owned())
        }
    }

    /// Writes a key for as long as it leads.
    async fn report(
        &self,
        client: &RegionClient,
        lock: &str,
        key: &str,
        token: u64,
    ) -> Result<(), ClientError> {
        loop {
            let steps = client.transaction().check_lock(lock, token);
            steps.put(key, token.to_string()).commit().await?;
            self.say(&json!(token));
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    async fn lead(&self, leadership: Leadership) {
        self.say(&json!(leadership.token()));
        leadership.stopping().await;
        self.ask(json!("stopping")).await;
    }
}

fn bytes(hex: &str) -> Vec<u8> {
    HEXLOWER.decode(hex.as_bytes()).unwrap()
}

fn shown(record: &Arc<Record>) -> Value {
    let value = (!record.is_deletion).then(|| HEXLOWER.encode(&record.body));
    json!({ "subject": record.subject, "value": value, "revision": record.revision })
}

async fn run(client: RegionClient, call: Call, story: &Conversation) -> Result<Value, ClientError> {
    let client = match call {
        Call::ListPartial(_) | Call::WatchPartial(_) => client.allow_partial(),
        _ => client,
    };
    Ok(match call {
        Call::Put(key, value) => json!(client.put(&key, bytes(&value)).await?),
        Call::Get([key]) => json!(client.get(&key).await?.as_ref().map(shown)),
        Call::Delete([key]) => json!(client.delete(&key).await?),
        Call::List([prefix]) | Call::ListPartial([prefix]) => {
            client.list(&prefix).await?.iter().map(shown).collect()
        }
        Call::Watch([prefix]) | Call::WatchPartial([prefix]) => {
            let mut watcher = client.watch_keys(&prefix);
            loop {
                watcher
                    .next()
                    .await?
                    .records
                    .iter()
                    .for_each(|record| story.say(&shown(record)));
            }
        }
        Call::GetStale([key]) => {
            let found = client.get_allowing_stale(&key).await?;
            json!([found.value.as_ref().map(shown), found.is_stale])
        }
        Call::ListStale([prefix]) => {
            let found = client.list_allowing_stale(&prefix).await?;
            json!([
                found.value.iter().map(shown).collect::<Value>(),
                found.is_stale
            ])
        }
        Call::WatchListing(prefix, allows_stale) => {
            let mut watcher = if allows_stale {
                client.watch_keys_allowing_stale(&prefix)
            } else {
                client.watch_keys(&prefix)
            };
            let mut keys = Vec::new();
            while watcher.is_listing() {
                keys.extend(watcher.next().await?.records.iter().map(shown));
            }
            story.say(&json!([keys, watcher.is_stale()]));
            let change = watcher.next().await?;
            json!([shown(&change.records[0]), watcher.is_stale()])
        }
        Call::Report(name, key) => {
            let work = |token| story.report(&client, &name, &key, token);
            json!(client.lock(&name).lead(work).await??)
        }
        Call::Transaction(checks, puts) => {
            let checked = checks
                .iter()
                .fold(client.transaction(), |steps, (key, revision)| {
                    steps.check(key, Revision(*revision))
                });
            puts.iter()
                .fold(checked, |steps, (key, value)| steps.put(key, bytes(value)))
                .commit()
                .await?
                .iter()
                .map(shown)
                .collect()
        }
        Call::Append(stream, subject, value) => {
            json!(client.append(&stream, &subject, bytes(&value)).await?)
        }
        Call::Queue(stream, subject, value) => {
            let event = NewRecord::new(Subject::new(&subject)?, bytes(&value).into());
            json!(
                client
                    .queue(&StreamName::new(&stream)?, vec![event])
                    .await?
            )
        }
        Call::Consume(stream, consumer) => match client
            .consume(&stream, &consumer, |job| story.work(job))
            .await? {},
        Call::ConsumeUntil(stream, consumer) => {
            client
                .consume_until(&stream, &consumer, story.stop.notified(), |job| {
                    story.work(job)
                })
                .await?;
            json!("stopped")
        }
        Call::LeadUntil([name]) => {
            client
                .lock(&name)
                .ttl(LONG_TTL)
                .lead_until(story.stop.notified(), |leadership| story.lead(leadership))
                .await?;
            json!("stopped")
        }
        Call::GuardedPut(name, key) => {
            let lock = client.lock(&name).ttl(LONG_TTL).await?;
            while story.ask(json!(lock.token())).await {
                client
                    .transaction()
                    .check_lock(&name, lock.token())
                    .put(&key, "")
                    .commit()
                    .await?;
            }
            json!(lock.release().await?)
        }
        Call::Instances([service]) => client
            .instances(&service)
            .await?
            .iter()
            .map(|instance| instance.address.to_string())
            .collect(),
        Call::Lock(name, ttl, wait) => {
            let lock = client
                .lock(&name)
                .ttl(Duration::from_secs(ttl))
                .wait(Duration::from_secs(wait))
                .await?;
            if story.ask(json!(lock.token())).await {
                lock.lost().await;
            }
            let is_held = lock.is_held();
            lock.release().await.ok();
            json!(is_held)
        }
        Call::Register(service, instance, endpoint) => {
            let registration = client.register(&service, &instance, &endpoint).await?;
            story.ask(Value::Null).await;
            json!(registration.end().await?)
        }
    })
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let node;
    let client = if arguments.first().is_some_and(|first| first == "embedded") {
        let builder = Node::join("embedded", &arguments[1])
            .token_file(&arguments[2])
            .listen("127.0.0.1:0".parse()?);
        node = builder
            .role(Services::new(|_| std::io::Result::Ok(())))
            .start()
            .await?;
        node.joined().await?;
        node.region("global")
    } else {
        let mut settings = HttpSettings::default();
        if !arguments.is_empty() {
            settings.endpoints = arguments;
        }
        HttpClient::new(&settings)?.region("global")
    };
    let mut conversations = BTreeMap::<u64, (Arc<Conversation>, mpsc::Sender<bool>)>::new();
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        let Line {
            id,
            call,
            credential,
            reply,
            stop,
        } = serde_json::from_str(&line)?;
        let Some(call) = call else {
            let (story, replies) = &conversations[&id];
            if stop {
                story.stop.notify_one();
            } else {
                replies.try_send(reply)?;
            }
            continue;
        };
        let (sender, replies) = mpsc::channel(16);
        let story = Arc::new(Conversation {
            id,
            replies: replies.into(),
            stop: Notify::new(),
        });
        conversations.insert(id, (Arc::clone(&story), sender));
        let client = match credential {
            Some(credential) => client.clone().with_credential(&credential),
            None => client.clone(),
        };
        tokio::spawn(async move {
            match run(client, call, &story).await {
                Ok(value) => story.say(&value),
                Err(error) => {
                    println!(
                        "{}",
                        json!({ "id": id, "error": [error.kind().name(), error.may_have_changed(), error.to_string()] })
                    )
                }
            }
        });
    }
    Ok(())
}
