//! All processes that this one has started, directly or through others.

use std::collections::BTreeMap;
use std::iter::successors;
use std::time::Duration;
use std::{fs, io};

use rustix::io::Errno;
use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, WaitOptions, getpid, kill_process, set_child_subreaper,
    waitid, waitpid,
};
use tokio::time::{sleep, timeout};

/// The pause between two looks at the processes.
const INTERVAL: Duration = Duration::from_millis(20);

/// Keeps processes in the tree when the one that has started them ends: the kernel makes this
/// process their new parent.
///
/// # Errors
/// The kernel cannot do that.
pub fn adopt_orphans() -> io::Result<()> {
    Ok(set_child_subreaper(Some(getpid()))?)
}

/// Asks all processes to end.
pub fn terminate_all() {
    signal_all(Signal::TERM);
}

/// The numbers of the signals that this process ignores. The programs that it starts inherit that.
pub fn ignored_signals() -> Vec<i32> {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status
        .lines()
        .find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok())
        .unwrap_or(0);
    (1..=64)
        .filter(|number| mask >> (number - 1) & 1 == 1)
        .collect()
}

/// Stops all processes with SIGTERM. Kills those that still run after `limit`.
pub async fn stop_all(limit: Duration) {
    terminate_all();
    let ended = async {
        while !own_descendants().is_empty() {
            sleep(INTERVAL).await;
        }
    };
    if timeout(limit, ended).await.is_err() {
        // A process can start another one before it gets the signal.
        while signal_all(Signal::KILL) {
            sleep(INTERVAL).await;
        }
    }
}

/// Sends a signal to all processes. Returns whether there was any.
pub fn signal_all(signal: Signal) -> bool {
    let processes = own_descendants();
    for process in &processes {
        // Fails if it has ended.
        let _ = kill_process(*process, signal);
    }
    !processes.is_empty()
}

/// Removes adopted processes that have ended from the kernel's table. `child` is the one for which
/// the caller waits.
pub fn reap_orphans(child: Option<u32>) {
    let own = getpid().as_raw_pid();
    let child = child.map(u32::cast_signed);
    for (process, status) in processes() {
        if status.has_ended && status.parent == own && Some(process) != child {
            // Fails if it was removed meanwhile.
            let _ = waitpid(Pid::from_raw(process), WaitOptions::NOHANG);
        }
    }
}

/// Most commands leave no process behind. Then one system call replaces the list of all processes.
fn own_descendants() -> Vec<Pid> {
    let only_look = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    match waitid(WaitId::All, only_look) {
        Err(Errno::CHILD) => Vec::new(),
        _ => descendants(getpid()),
    }
}

/// The processes below `root` that have not ended yet.
pub(crate) fn descendants(root: Pid) -> Vec<Pid> {
    let root = root.as_raw_pid();
    let processes = processes();
    let is_below = |process: i32| {
        let parent_of = |process: &i32| processes.get(process).map(|status| status.parent);
        // Process ids can be reused while they are read, so the chain could be a circle.
        successors(parent_of(&process), parent_of)
            .take(processes.len())
            .any(|ancestor| ancestor == root)
    };
    let running = processes
        .iter()
        .filter(|(_, status)| !status.has_ended)
        .map(|(process, _)| *process);
    running
        .filter(|process| is_below(*process))
        .filter_map(Pid::from_raw)
        .collect()
}

/// The processes of a group that have not ended yet, with the names of their programs.
pub(crate) fn members(group: Pid) -> Vec<(i32, String)> {
    let running = processes()
        .into_iter()
        .filter(|(_, status)| !status.has_ended && status.group == group.as_raw_pid());
    running
        .map(|(process, status)| (process, status.name))
        .collect()
}

struct ProcessStatus {
    name: String,
    group: i32,
    parent: i32,
    has_ended: bool,
}

/// All processes of this machine, by their ids.
fn processes() -> BTreeMap<i32, ProcessStatus> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    let ids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    ids.filter_map(|process| Some((process, status(process)?)))
        .collect()
}

fn status(process: i32) -> Option<ProcessStatus> {
    let bytes = fs::read(format!("/proc/{process}/stat")).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    // The name of the program is in parentheses, and can contain anything.
    let (name, fields) = text.split_once('(')?.1.rsplit_once(") ")?;
    let mut fields = fields.split(' ');
    let has_ended = matches!(fields.next()?, "Z" | "X");
    Some(ProcessStatus {
        name: name.to_owned(),
        parent: fields.next()?.parse().ok()?,
        group: fields.next()?.parse().ok()?,
        has_ended,
    })
}
