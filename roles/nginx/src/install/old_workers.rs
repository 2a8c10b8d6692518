//! Notices if the workers of former configurations pile up. After a reload, a worker runs until its
//! last connection ends.

use std::fs;
use std::num::NonZero;
use std::path::Path;
use std::thread::available_parallelism;

/// `hivemind problems` reports it if old workers remain from this many reloads.
const MANY_RELOADS: usize = 4;
/// Fewer old workers are never a problem, because they need little memory.
const MANY_WORKERS: usize = 16;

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

/// `None` if the processes of nginx are not visible.
fn count(pid_file: &Path) -> Option<usize> {
    let master: u32 = fs::read_to_string(pid_file).ok()?.trim().parse().ok()?;
    let children = fs::read_to_string(format!("/proc/{master}/task/{master}/children")).ok()?;
    let titles = children
        .split_whitespace()
        .filter_map(|child| fs::read(format!("/proc/{child}/cmdline")).ok());
    // The title is the only place where nginx shows the state of a worker.
    Some(
        titles
            .filter(|title| title.starts_with(b"nginx: worker process is shutting down"))
            .count(),
    )
}
