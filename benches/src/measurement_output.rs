//! Prints measurements: a line of text and a line of JSON for each.

use std::time::Duration;

use serde_json::json;

/// Prints the median, the 99th percentile and the maximum of some durations. Sorts `times`, which
/// must not be empty.
pub fn print_times(what: &str, times: &mut [Duration]) {
    times.sort();
    let percentile = |percent: usize| {
        times[(times.len() * percent / 100).min(times.len() - 1)].as_secs_f64() * 1e3
    };
    let median = percentile(50);
    let p99 = percentile(99);
    let max = percentile(100);
    println!(
        "{what:<28} {} samples: median {median:.1} ms, p99 {p99:.1} ms, max {max:.1} ms",
        times.len()
    );
    println!(
        "{}",
        json!({ "what": what, "samples": times.len(), "median_ms": median, "p99_ms": p99, "max_ms": max })
    );
}

/// Prints the median and the maximum of some readings with the same unit. Sorts `readings`, which
/// must not be empty.
pub fn print_readings(what: &str, unit: &str, readings: &mut [f64]) {
    readings.sort_by(f64::total_cmp);
    let median = readings[readings.len() / 2];
    let max = readings[readings.len() - 1];
    println!(
        "{what:<28} {} nodes: median {median:.2} {unit}, max {max:.2} {unit}",
        readings.len()
    );
    println!(
        "{}",
        json!({ "what": what, "unit": unit, "nodes": readings.len(), "median": median, "max": max })
    );
}
