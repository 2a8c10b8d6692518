//! Counts packets, wake-ups and CPU time in `/proc`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context as _, Result};

use crate::Server;

/// What has happened in a span of time.
#[derive(Default)]
pub(crate) struct Activity {
    pub(crate) seconds: f64,
    /// The UDP packets that all processes in this network namespace have sent.
    pub(crate) packets: f64,
    /// The voluntary context switches of all threads of the servers.
    pub(crate) wake_ups: f64,
    pub(crate) cpu_us: f64,
}

#[derive(Clone, Copy, Default)]
struct Thread {
    wake_ups: f64,
    cpu_ns: f64,
}

/// The counters at one moment.
pub(crate) struct Counters<'a> {
    servers: &'a [Server],
    time: Instant,
    packets: f64,
    /// A sum would fall when a thread ends.
    threads: BTreeMap<PathBuf, Thread>,
}

impl<'a> Counters<'a> {
    pub(crate) fn read(servers: &'a [Server]) -> Result<Self> {
        let mut threads = BTreeMap::new();
        for Server(child) in servers {
            for entry in fs::read_dir(format!("/proc/{}/task", child.id()))? {
                let folder = entry?.path();
                match read_thread(&folder) {
                    Err(_) if !folder.exists() => {}
                    thread => drop(threads.insert(folder, thread?)),
                }
            }
        }
        Ok(Counters {
            servers,
            time: Instant::now(),
            packets: sent_packets()?,
            threads,
        })
    }

    pub(crate) fn until_now(self) -> Result<Activity> {
        let now = Counters::read(self.servers)?;
        let seconds = (now.time - self.time).as_secs_f64();
        let mut activity = Activity {
            seconds,
            packets: now.packets - self.packets,
            ..Activity::default()
        };
        for (folder, thread) in now.threads {
            let before = self.threads.get(&folder).copied().unwrap_or_default();
            activity.wake_ups += thread.wake_ups - before.wake_ups;
            activity.cpu_us += (thread.cpu_ns - before.cpu_ns) / 1e3;
        }
        Ok(activity)
    }
}

fn read_thread(folder: &Path) -> Result<Thread> {
    let status = fs::read_to_string(folder.join("status"))?;
    let switches = status
        .lines()
        .find_map(|line| line.strip_prefix("voluntary_ctxt_switches:"))
        .context("no context switches")?;
    let times = fs::read_to_string(folder.join("schedstat"))?;
    let (running, _) = times.split_once(' ').context("no time in schedstat")?;
    Ok(Thread {
        wake_ups: switches.trim().parse()?,
        cpu_ns: running.parse()?,
    })
}

fn sent_packets() -> Result<f64> {
    let text = fs::read_to_string("/proc/net/snmp")?;
    let mut lines = text
        .lines()
        .filter(|line| line.starts_with("Udp:"))
        .map(str::split_whitespace);
    let column = lines
        .next()
        .and_then(|mut names| names.position(|name| name == "OutDatagrams"))
        .context("no counters of UDP")?;
    Ok(lines
        .next()
        .and_then(|mut values| values.nth(column))
        .context("no values of UDP")?
        .parse()?)
}
