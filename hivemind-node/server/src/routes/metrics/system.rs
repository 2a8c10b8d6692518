//! Metrics from the operating system: the process, with the names that the client libraries of
//! Prometheus use, and disks.

use std::fs;

use hivemind_runtime::measurements::DiskSpace;
use rustix::process::{Resource, getrlimit};

use super::text::{MetricsText, labels};

/// The unit of the times in /proc, whatever the tick rate of the kernel is.
const TICKS_PER_SECOND: u64 = 100;
/// The numbers of fields in /proc/self/stat, as in proc(5).
const FIRST_AFTER_NAME: usize = 3;
const USER_TIME: usize = 14;
const SYSTEM_TIME: usize = 15;
const START_TIME: usize = 22;

pub(super) fn write_disks(text: &mut MetricsText, disks: &[(&str, DiskSpace)]) {
    let samples = |value: fn(&DiskSpace) -> u64| {
        disks
            .iter()
            .map(move |(host, disk)| (labels(&[("host", host)]), value(disk)))
    };
    text.gauges(
        "hivemind_disk_free_bytes",
        "Free space on the disk with the data directory of a host.",
        samples(|disk| disk.free_bytes),
    );
    text.gauges(
        "hivemind_disk_size_bytes",
        "The size of that disk.",
        samples(|disk| disk.size_bytes),
    );
}

/// The kernel serves these reads from memory. Without /proc, only the limit of open files is known.
pub(super) fn write_process(text: &mut MetricsText) {
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    let stat = read("/proc/self/stat");
    if let Some((user, system)) = stat_field(&stat, USER_TIME).zip(stat_field(&stat, SYSTEM_TIME)) {
        text.counter(
            "process_cpu_seconds_total",
            "User and system CPU time of the process.",
            (user + system) as f64 / TICKS_PER_SECOND as f64,
        );
    }
    if let Some((boot, start)) =
        number_after(&read("/proc/stat"), "btime").zip(stat_field(&stat, START_TIME))
    {
        text.gauge(
            "process_start_time_seconds",
            "When the process started.",
            boot + start / TICKS_PER_SECOND,
        );
    }
    let status = read("/proc/self/status");
    for (name, help, key, unit) in [
        (
            "process_resident_memory_bytes",
            "Resident memory of the process.",
            "VmRSS:",
            1024,
        ),
        (
            "process_virtual_memory_bytes",
            "Virtual memory of the process.",
            "VmSize:",
            1024,
        ),
        ("process_threads", "Threads of the process.", "Threads:", 1),
    ] {
        if let Some(number) = number_after(&status, key) {
            text.gauge(name, help, number * unit);
        }
    }
    if let Ok(files) = fs::read_dir("/proc/self/fd") {
        text.gauge(
            "process_open_fds",
            "Open files and sockets of the process.",
            files.count(),
        );
    }
    if let Some(limit) = getrlimit(Resource::Nofile).current {
        text.gauge(
            "process_max_fds",
            "The limit of open files and sockets.",
            limit,
        );
    }
}

fn stat_field(stat: &str, number: usize) -> Option<u64> {
    // The name of the process is in parentheses, and may contain anything.
    let (_, fields) = stat.rsplit_once(')')?;
    fields
        .split_whitespace()
        .nth(number - FIRST_AFTER_NAME)?
        .parse()
        .ok()
}

fn number_after(file: &str, key: &str) -> Option<u64> {
    let rest = file.lines().find_map(|line| line.strip_prefix(key))?;
    rest.split_whitespace().next()?.parse().ok()
}
