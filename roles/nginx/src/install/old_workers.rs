//! Retires the workers of former configurations, and notices if they pile up. After a reload, a worker
//! runs until its last connection ends.

use std::fs;
use std::num::NonZero;
use std::path::Path;
use std::thread::available_parallelism;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use tokio::time::sleep;

/// `hivemind problems` reports it if old workers remain from this many reloads.
const MANY_RELOADS: usize = 4;
/// Fewer old workers are never a problem, because they need little memory.
const MANY_WORKERS: usize = 16;
/// The pause between two searches for a new worker.
const POLL: Duration = Duration::from_millis(1);

/// The processes of nginx before a reload.
pub(super) struct OldWorkers<'a> {
    pid_file: &'a Path,
    ids: Vec<i32>,
}

impl<'a> OldWorkers<'a> {
    pub(super) fn find(pid_file: &'a Path) -> Self {
        let ids = children(pid_file).unwrap_or_default();
        OldWorkers { pid_file, ids }
    }

    /// Waits for a new worker, and then tells the old ones to accept no more connections.
    ///
    /// nginx sends the same signal 100 ms later. Until then, requests would alternate between both
    /// configurations, and some would still pass a new guard or reach a dead instance.
    pub(super) async fn retire(self) {
        if self.ids.is_empty() {
            return;
        }
        while let Some(current) = children(self.pid_file) {
            if current.iter().any(|id| !self.ids.contains(id)) {
                let old = current.into_iter().filter(|id| self.ids.contains(id));
                for worker in old.filter_map(Pid::from_raw) {
                    // It may have ended.
                    let _ = kill_process(worker, Signal::QUIT);
                }
                return;
            }
            sleep(POLL).await;
        }
    }
}

/// Says what to do if nginx has many old workers. `per_reload` is the number of workers of one
/// configuration, or `None` for one per CPU.
pub(crate) fn problem(pid_file: &Path, per_reload: Option<usize>) -> Option<String> {
    let per_reload = per_reload.unwrap_or_else(|| available_parallelism().map_or(1, NonZero::get));
    let limit = per_reload.saturating_mul(MANY_RELOADS).max(MANY_WORKERS);
    if count(pid_file)? < limit {
        return None;
    }
    // The text has the limit instead of the count, because it must stay the same while the problem
    // lasts.
    Some(format!(
        "nginx has {limit} or more old workers, which keep their memory until their WebSockets and streams end; each reload adds some; \
         set `worker_shutdown_timeout 10m;` in nginx.conf, or avoid reloads with `roles.nginx.resolver`"
    ))
}

/// The user of the workers. A worker that has just started is still root.
pub(super) fn user(pid_file: &Path) -> Option<u32> {
    let user_of = |child: i32| {
        let status = fs::read_to_string(format!("/proc/{child}/status")).ok()?;
        let (_, ids) = status.split_once("\nUid:")?;
        ids.split_whitespace().next()?.parse().ok()
    };
    children(pid_file)?
        .into_iter()
        .rev()
        .filter_map(user_of)
        .find(|user| *user != 0)
}

/// `None` if the processes of nginx are not visible.
fn children(pid_file: &Path) -> Option<Vec<i32>> {
    let master: u32 = fs::read_to_string(pid_file).ok()?.trim().parse().ok()?;
    let children = fs::read_to_string(format!("/proc/{master}/task/{master}/children")).ok()?;
    Some(children.split_whitespace().flat_map(str::parse).collect())
}

fn count(pid_file: &Path) -> Option<usize> {
    let titles = children(pid_file)?
        .into_iter()
        .filter_map(|child| fs::read(format!("/proc/{child}/cmdline")).ok());
    // The title is the only place where nginx shows the state of a worker.
    Some(
        titles
            .filter(|title| title.starts_with(b"nginx: worker process is shutting down"))
            .count(),
    )
}
