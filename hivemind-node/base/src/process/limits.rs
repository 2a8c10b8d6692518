//! What a program and the processes that it starts may use.

use std::os::unix::fs::MetadataExt as _;
use std::{fs, io};

use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};

/// The inode of the PID namespace of the machine. Linux gives it this fixed number.
const INITIAL_PID_NAMESPACE: u64 = 0xEFFF_FFFC;

/// What a program and the processes that it starts may use. `u64::MAX` stands for no limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// Maximum size of the output, in bytes. If the program prints more, `run` drops the rest, and
    /// `stream` kills it. Default: 64 KiB.
    pub output: usize,
    /// Maximum memory that each process can allocate, in bytes. Default: 512 MiB.
    pub memory: u64,
    /// Maximum number of processes and threads. The system does not limit those of root. In a
    /// container, the limit rises by the number of threads outside it. Default: 64.
    pub processes: u64,
    /// Maximum size of each file that it writes, in bytes. Default: no limit.
    pub file_size: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            output: 64 << 10,
            memory: 512 << 20,
            processes: 64,
            file_size: u64::MAX,
        }
    }
}

impl Limits {
    /// Applies the limits to a process of `user` that has not started others yet.
    pub(crate) fn apply(&self, process: Pid, user: u32) -> io::Result<()> {
        set(process, Resource::Core, 0)?;
        set(process, Resource::Data, self.memory)?;
        set(process, Resource::Fsize, self.file_size)?;
        if user == 0 || self.processes == u64::MAX {
            return Ok(());
        }
        // The system counts all processes of the user together.
        set(
            process,
            Resource::Nproc,
            max_tasks_of(user)?.saturating_add(self.processes),
        )
    }
}

fn set(process: Pid, resource: Resource, limit: u64) -> io::Result<()> {
    if limit == u64::MAX {
        return Ok(());
    }
    let limit = getrlimit(resource)
        .maximum
        .map_or(limit, |inherited| limit.min(inherited));
    prlimit(
        Some(process),
        resource,
        Rlimit {
            current: Some(limit),
            maximum: Some(limit),
        },
    )?;
    Ok(())
}

/// An upper bound for the processes and threads that a user has. A container cannot see who owns
/// those outside it, so all of them count.
fn max_tasks_of(user: u32) -> io::Result<u64> {
    let is_container = fs::metadata("/proc/self/ns/pid")
        .is_ok_and(|namespace| namespace.ino() != INITIAL_PID_NAMESPACE);
    let own = count_visible_tasks(|owner| owner == user)?;
    if !is_container {
        return Ok(own);
    }
    let visible = count_visible_tasks(|_| true)?;
    Ok(own + count_tasks_of_machine().map_or(0, |all| all.saturating_sub(visible)))
}

/// The processes and threads of all namespaces: 80 in the line `0.20 0.18 0.12 1/80 11206`.
fn count_tasks_of_machine() -> Option<u64> {
    let load = fs::read_to_string("/proc/loadavg").ok()?;
    let (_, rest) = load.split_once('/')?;
    rest.split(' ').next()?.parse().ok()
}

/// The number of processes and threads in `/proc` whose owner is selected.
fn count_visible_tasks(is_selected: impl Fn(u32) -> bool) -> io::Result<u64> {
    let mut count = 0;
    for entry in fs::read_dir("/proc")? {
        let entry = entry?;
        let is_process = entry
            .file_name()
            .as_encoded_bytes()
            .iter()
            .all(u8::is_ascii_digit);
        // A process may end at any time.
        if is_process
            && entry
                .metadata()
                .is_ok_and(|process| is_selected(process.uid()))
        {
            count +=
                fs::read_dir(entry.path().join("task")).map_or(0, |tasks| tasks.count() as u64);
        }
    }
    Ok(count)
}
