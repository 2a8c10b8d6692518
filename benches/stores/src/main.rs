//! Writes random keys to sled, redb and fjall, as the checkpoints of a region would, and prints a
//! table.
//!
//! Usage: `hivemind-stores [KEYS [SECONDS]]`. Each store gets a process of its own, which ends like
//! a crash. It stops early when its time is over.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use redb::{ReadableDatabase as _, ReadableTable as _};

const VALUE_BYTES: usize = 256;
const CACHE_BYTES: usize = 32 << 20;
/// The keys of one durable commit: about 8 MiB, after which a region takes a snapshot.
const BATCH: u64 = 25_000;
const READS: u64 = 100_000;
/// The free space that one store may need for each key.
const DISK_BYTES_PER_KEY: u64 = 1_500;
const TABLE: redb::TableDefinition<&[u8], &[u8]> = redb::TableDefinition::new("keys");

type Entry = (Vec<u8>, Vec<u8>);

enum Store {
    Sled(sled::Db, std::fs::File),
    Redb(redb::Database),
    Fjall(fjall::Database, fjall::Keyspace),
}

impl Store {
    fn open(name: &str, folder: &Path) -> Result<Store> {
        Ok(match name {
            "sled" => {
                let db = sled::Config::new()
                    .path(folder)
                    .cache_capacity(CACHE_BYTES as u64)
                    .flush_every_ms(None)
                    .open()?;
                Store::Sled(db, std::fs::File::open(folder.join("db"))?)
            }
            "redb" => Store::Redb(
                redb::Builder::new()
                    .set_cache_size(CACHE_BYTES)
                    .create(folder.join("db"))?,
            ),
            _ => {
                let db = fjall::Database::builder(folder)
                    .cache_size(CACHE_BYTES as u64)
                    .open()?;
                let keys = db.keyspace("keys", || {
                    fjall::KeyspaceCreateOptions::default().max_memtable_size(16 << 20)
                })?;
                Store::Fjall(db, keys)
            }
        })
    }

    /// Writes all entries or none, durably.
    fn commit(&self, entries: Vec<Entry>) -> Result<()> {
        match self {
            Store::Sled(db, file) => {
                let mut batch = sled::Batch::default();
                entries
                    .into_iter()
                    .for_each(|(key, value)| batch.insert(key, value));
                db.apply_batch(batch)?;
                db.flush()?;
                // sled itself only calls `sync_file_range`.
                file.sync_data()?;
            }
            Store::Redb(db) => {
                let mut transaction = db.begin_write()?;
                // Otherwise, it reads the whole file after a crash.
                transaction.set_quick_repair(true);
                let mut table = transaction.open_table(TABLE)?;
                entries
                    .iter()
                    .try_for_each(|(key, value)| table.insert(&key[..], &value[..]).map(drop))?;
                drop(table);
                transaction.commit()?;
            }
            Store::Fjall(db, keys) => {
                let mut batch = db.batch().durability(Some(fjall::PersistMode::SyncData));
                entries
                    .into_iter()
                    .for_each(|(key, value)| batch.insert(keys, key, value));
                batch.commit()?;
            }
        }
        Ok(())
    }

    fn has(&self, (key, value): &Entry) -> Result<bool> {
        Ok(match self {
            Store::Sled(db, _) => db.get(key)?.is_some_and(|found| found == value),
            Store::Redb(db) => db
                .begin_read()?
                .open_table(TABLE)?
                .get(&key[..])?
                .is_some_and(|found| found.value() == value),
            Store::Fjall(_, keys) => keys.get(key)?.is_some_and(|found| *found == **value),
        })
    }
}

/// SplitMix64.
fn random(number: u64) -> u64 {
    let mixed = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

fn entry(number: u64) -> Entry {
    let value = (0..VALUE_BYTES as u64 / 8)
        .flat_map(|part| random(number << 8 | part).to_le_bytes())
        .collect();
    (format!("key/{:016x}", random(number)).into_bytes(), value)
}

fn peak_memory_mb() -> Result<u64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .context("no VmHWM")?;
    Ok(line.trim().trim_end_matches(" kB").parse::<u64>()? / 1_000)
}

fn disk_bytes(path: &Path) -> Result<u64> {
    let own = path.metadata()?.blocks() * 512;
    if path.is_dir() {
        path.read_dir()?.map(|file| disk_bytes(&file?.path())).sum()
    } else {
        Ok(own)
    }
}

/// Prints the number of keys, the rates of all and of the last tenth, the longest commit, and the
/// memory. Does not close the store.
fn fill(name: &str, folder: &Path, keys: u64, limit: Duration) -> Result<()> {
    let store = Store::open(name, folder)?;
    let start = Instant::now();
    let mut commits = Vec::new();
    while (commits.len() as u64) < keys / BATCH && start.elapsed() < limit {
        let first = commits.len() as u64 * BATCH;
        let mut entries: Vec<Entry> = (first..first + BATCH).map(entry).collect();
        entries.sort();
        let begin = Instant::now();
        store.commit(entries)?;
        commits.push(begin.elapsed());
    }
    let rate = |commits: &[Duration]| {
        commits.len() as f64 * BATCH as f64 / commits.iter().sum::<Duration>().as_secs_f64() / 1e3
    };
    let written = commits.len() as u64 * BATCH;
    let longest = commits.iter().max().context("no commit")?.as_secs_f64();
    println!(
        "{written} | {:.0} k/s | {:.0} k/s | {longest:.1} s | {} MB",
        rate(&commits),
        rate(&commits[commits.len() * 9 / 10..]),
        peak_memory_mb()?
    );
    std::process::exit(0)
}

/// Prints the time until the first commit, and the rate of reads. Fails if a key is missing.
fn reopen(name: &str, folder: &Path, keys: u64) -> Result<()> {
    let start = Instant::now();
    let store = Store::open(name, folder)?;
    store.commit(vec![entry(keys)])?;
    let opened = start.elapsed();
    let start = Instant::now();
    for number in (0..READS)
        .map(|read| random(read) % keys)
        .chain(keys - BATCH..keys)
    {
        ensure!(
            store.has(&entry(number))?,
            "{name} has lost the key {number}"
        );
    }
    println!(
        "{:.2} s | {:.0} k/s",
        opened.as_secs_f64(),
        (READS + BATCH) as f64 / start.elapsed().as_secs_f64() / 1e3
    );
    std::process::exit(0)
}

fn output_of(command: &mut Command) -> Result<String> {
    let output = command.output()?;
    ensure!(
        output.status.success(),
        "{command:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (keys, seconds) = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["fill", name, folder, keys, seconds] => {
            return fill(
                name,
                folder.as_ref(),
                keys.parse()?,
                Duration::from_secs(seconds.parse()?),
            );
        }
        ["reopen", name, folder, keys] => return reopen(name, folder.as_ref(), keys.parse()?),
        [] => ("10000000", "600"),
        [keys] => (keys, "600"),
        [keys, seconds] => (keys, seconds),
        _ => anyhow::bail!("usage: hivemind-stores [KEYS [SECONDS]]"),
    };
    let free = output_of(
        Command::new("df")
            .args(["--output=avail", "-B1"])
            .arg(std::env::temp_dir()),
    )?;
    let free = free.split_whitespace()
            .last()
            .context("no size")?
            .parse::<u64>()?;
    let needed = keys.parse::<u64>()? * DISK_BYTES_PER_KEY;
    ensure!(
        free >= needed,
        "the temporary folder needs {} GB of free space; set TMPDIR",
        needed / 1_000_000_000
    );
    println!(
        "| store | keys | writes | in the last tenth | longest commit | peak memory | files | crash to first commit | reads |"
    );
    println!("|---|---|---|---|---|---|---|---|---|");
    for name in ["fjall", "redb", "sled"] {
        let folder = tempfile::tempdir()?;
        let step = |step: &str, rest: &[&str]| {
            output_of(
                Command::new(std::env::current_exe()?)
                    .args([step, name])
                    .arg(folder.path())
                    .args(rest),
            )
        };
        let filled = step("fill", &[keys, seconds])?;
        let files = disk_bytes(folder.path())? as f64 / 1e9;
        println!(
            "| {name} | {filled} | {files:.1} GB | {} |",
            step("reopen", &[filled.split(' ').next().unwrap_or_default()])?
        );
    }
    Ok(())
}
