//! Makes calls with the client library over HTTP, and prints a count and the seconds.
//! `benches/everyday` starts it as `everyday_calls PORT CALL SIZE NAME`, and checks that the count
//! is the size. NAME is a key, a prefix, a lock, a stream or a service.

use std::convert::Infallible;
use std::time::Instant;

use anyhow::{Result, bail};
use hivemind_client::{HttpClient, HttpSettings, RegionClient};
use tokio::sync::watch;

const VALUE: &[u8] = &[b'v'; 256];

#[tokio::main]
async fn main() -> Result<()> {
    let [_, port, call, size, name] = &Vec::from_iter(std::env::args())[..] else {
        bail!("usage: everyday_calls PORT CALL SIZE NAME");
    };
    let settings = HttpSettings {
        endpoints: vec![format!("http://127.0.0.1:{port}")],
        credential: None,
        ca_file: None,
    };
    let hive = HttpClient::new(&settings)?.region("global");
    let size = size.parse()?;
    hive.get("connect").await?;

    let start = Instant::now();
    let mut count = 0;
    match call.as_str() {
        "list" => count = hive.list(name).await?.len(),
        "instances" => count = hive.instances(name).await?.len(),
        "consume" => count = consume(&hive, name, size).await?,
        "watch" => {
            let mut watcher = hive.watch_keys(name);
            while count < size {
                count += watcher.next().await?.records.len();
            }
        }
        _ => {
            for number in 0..size {
                count += usize::from(call_once(&hive, call, name, number).await?);
            }
        }
    }
    println!("{count} {}", start.elapsed().as_secs_f64());
    Ok(())
}

/// Returns whether the result is right.
async fn call_once(hive: &RegionClient, call: &str, name: &str, number: usize) -> Result<bool> {
    Ok(match call {
        "get" => hive.get(name).await?.is_some(),
        "put" => hive.put(&format!("{name}{number}"), VALUE).await?.0 > 0,
        "append" => hive.append(name, "a.b", VALUE).await?.0 > 0,
        "transaction" => {
            let transaction = hive
                .transaction()
                .put(&format!("{name}{number}/a"), VALUE)
                .put(&format!("{name}{number}/b"), VALUE);
            transaction.commit().await?.len() == 2
        }
        "lock" => {
            hive.lock(name).await?.release().await?;
            true
        }
        _ => bail!("there is no call {call}"),
    })
}

/// Does `size` jobs with a new consumer, and returns how many the worker got.
async fn consume(hive: &RegionClient, stream: &str, size: usize) -> Result<usize> {
    let consumer = format!("rust{}", std::process::id());
    let (jobs, mut progress) = watch::channel(0);
    let is_done = async { progress.wait_for(|&count| count >= size).await.is_ok() };
    let work = |_job| {
        jobs.send_modify(|count| *count += 1);
        std::future::ready(Ok::<(), Infallible>(()))
    };
    hive.consume_until(stream, &consumer, is_done, work).await?;
    Ok(*jobs.borrow())
}
