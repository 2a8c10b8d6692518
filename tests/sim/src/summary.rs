//! Summaries of runs: text for people, JSON for scripts.

use std::fmt::Write;
use std::time::Duration;

use serde_json::{Map, Value, json};

use crate::incidents::{Incident, IncidentCounts};
use crate::latency_samples::LatencySamples;
use crate::scenario::{ResyncCost, RunResult};
use crate::traffic::{Traffic, TrafficCount};
use crate::world::CatchUpSources;

/// What a run cost on the real machine.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RunCost {
    /// Real time from start to end.
    pub real: Duration,
    /// Peak memory of the process in KiB; 0 if unknown.
    pub peak_kib: u64,
}

impl RunCost {
    /// Returns the cost after `real` time, with the peak memory that Linux reports (`VmHWM`).
    pub fn after(real: Duration) -> Self {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
        let peak_kib = line
            .and_then(|rest| rest.trim().trim_end_matches("kB").trim().parse().ok())
            .unwrap_or(0);
        RunCost { real, peak_kib }
    }

    /// Returns how many times faster than real time the run was.
    pub fn speed(&self, virtual_time: Duration) -> f64 {
        virtual_time.as_secs_f64() / self.real.as_secs_f64().max(1e-9)
    }

    /// Returns the real time per virtual second.
    pub fn per_virtual_second(&self, virtual_time: Duration) -> Duration {
        self.real.div_f64(virtual_time.as_secs_f64().max(1e-9))
    }
}

/// Returns the summary of one run as text, with a final line break.
pub fn text(result: &RunResult, cost: RunCost) -> String {
    let options = &result.options;
    let mut out = format!(
        "seed {}: {} nodes, scenario {}, faults {}\n",
        options.seed,
        options.nodes,
        options.scenario.name(),
        options.faults.name()
    );
    row(
        &mut out,
        "members",
        &format!("{} at the end", result.members),
    );
    row(&mut out, "events", &format!("{} committed", result.events));
    row(&mut out, "time", &time(result.virtual_time, cost));
    row(
        &mut out,
        "steps",
        &format!("{}; {} frames dropped", result.steps, result.dropped_frames),
    );
    incidents_rows(&mut out, &result.incidents);
    if result.checked_region_replies > 0 {
        row(
            &mut out,
            "region",
            &format!("{} answers checked", result.checked_region_replies),
        );
    }
    if !result.run_targets.is_empty() {
        let counts: Vec<String> = result
            .run_targets
            .iter()
            .map(|(state, count)| format!("{count} {state}"))
            .collect();
        row(&mut out, "targets", &counts.join(", "));
    }
    if result.run_messages > 0 {
        row(
            &mut out,
            "runs",
            &format!(
                "the leader sent at most {} messages until all targets had taken one",
                result.run_messages
            ),
        );
    }
    for bytes in &result.daily_ship_bytes {
        row(
            &mut out,
            "ship",
            &format!("its link carries {bytes} bytes a day"),
        );
    }
    latencies(&mut out, &result.samples);
    traffic(&mut out, &result.traffic, result.load_time, options.nodes);
    if let Some(bytes) = leader_rate(result) {
        row(
            &mut out,
            "leader",
            &format!("sends {bytes:.0} bytes per second on the wire"),
        );
    }
    for (kind, bytes, steps) in node_rates(result) {
        row(
            &mut out,
            "cost",
            &format!("a {kind} sends {bytes:.0} bytes and takes {steps:.1} steps per second"),
        );
    }
    catch_up_sources(&mut out, result.catch_up_sources);
    resync_costs(&mut out, &result.resync_costs);
    row(&mut out, "trace", &result.trace);
    out
}

/// Returns one line for one of several runs.
pub fn line(result: &RunResult, cost: RunCost) -> String {
    let verdict = match result.violation {
        None => "ok",
        Some(_) => "VIOLATION",
    };
    let nodes = result.options.nodes;
    let events = result.events;
    let time = time(result.virtual_time, cost);
    format!(
        "seed {}: {verdict}; {nodes} nodes; {events} events; {time}; trace {}\n",
        result.options.seed, result.trace
    )
}

/// Returns the totals of several runs with the same options, as text.
pub fn sum(results: &[RunResult], cost: RunCost) -> String {
    let mut samples = LatencySamples::default();
    let mut sent = Traffic::default();
    let mut incidents = IncidentCounts::default();
    for result in results {
        samples.merge(&result.samples);
        sent.merge(&result.traffic);
        incidents.merge(&result.incidents);
    }
    let failed = results
        .iter()
        .filter(|result| result.violation.is_some())
        .count();
    let mut out = format!("all {} seeds: {failed} with a violation\n", results.len());
    row(
        &mut out,
        "events",
        &format!(
            "{} committed",
            results.iter().map(|result| result.events).sum::<u64>()
        ),
    );
    incidents_rows(&mut out, &incidents);
    row(
        &mut out,
        "time",
        &time(results.iter().map(|result| result.virtual_time).sum(), cost),
    );
    latencies(&mut out, &samples);
    let nodes = results.first().map_or(1, |result| result.options.nodes);
    traffic(
        &mut out,
        &sent,
        results.iter().map(|result| result.load_time).sum(),
        nodes,
    );
    out
}

/// Returns one run as a JSON object on one line.
pub fn json(result: &RunResult, cost: RunCost) -> String {
    let options = &result.options;
    let latencies: Map<String, Value> = result
        .samples
        .distributions()
        .map(|(metric, distribution)| {
            let ms = |duration: Duration| duration.as_secs_f64() * 1e3;
            let value = json!({
                "count": distribution.count, "median_ms": ms(distribution.median), "p95_ms": ms(distribution.p95), "p99_ms": ms(distribution.p99), "max_ms": ms(distribution.max),
            });
            (metric.key().to_owned(), value)
        })
        .collect();
    let rate = |count: TrafficCount| {
        let (messages, bytes, wire) = per_node_second(count, result.load_time, options.nodes);
        json!({ "messages": messages, "bytes": bytes, "wire": wire })
    };
    let kinds: Map<String, Value> = result
        .traffic
        .kinds()
        .map(|(kind, count)| (kind.to_string(), rate(count)))
        .collect();
    let incidents: Map<String, Value> = Incident::ALL
        .into_iter()
        .map(|incident| (incident.key(), json!(result.incidents.of(incident))))
        .collect();
    let violation = result
        .violation
        .as_ref()
        .map(|(violation, _)| violation.to_string());
    let object = json!({
        "seed": options.seed,
        "nodes": options.nodes,
        "scenario": options.scenario.name(),
        "faults": options.faults.name(),
        "trace": result.trace,
        "violation": violation,
        "replay": options.replay_command(),
        "members": result.members,
        "events": result.events,
        "incidents": incidents,
        "steps": result.steps,
        "dropped_frames": result.dropped_frames,
        "virtual_seconds": result.virtual_time.as_secs_f64(),
        "load_seconds": result.load_time.as_secs_f64(),
        "real_seconds": cost.real.as_secs_f64(),
        "times_real_time": cost.speed(result.virtual_time),
        "real_ms_per_virtual_second": cost.per_virtual_second(result.virtual_time).as_secs_f64() * 1e3,
        "peak_kib": cost.peak_kib,
        "peak_kib_per_node": cost.peak_kib as f64 / f64::from(options.nodes),
        "leader_wire_bytes_per_second": leader_rate(result),
        "new_nodes": { "events_from_voters": result.catch_up_sources.voters, "events_from_others": result.catch_up_sources.others },
        "resyncs": result.resync_costs.iter().map(|cost| json!({ "missing_bytes": cost.missing_bytes, "sent_bytes": cost.sent_bytes })).collect::<Vec<_>>(),
        "costs": node_rates(result).map(|(kind, bytes, steps)| (kind, json!({ "wire": bytes, "steps": steps }))).collect::<Value>(),
        "latencies": latencies,
        "per_node_second": { "all": rate(result.traffic.total()), "kinds": kinds },
    });
    format!("{object}\n")
}

fn row(out: &mut String, title: &str, what: &str) {
    writeln!(out, "  {title:<9} {what}").expect("writing to a string does not fail");
}

fn time(virtual_time: Duration, cost: RunCost) -> String {
    let simulated = virtual_time.as_secs_f64();
    let real = cost.real.as_secs_f64();
    let speed = cost.speed(virtual_time);
    let millis = cost.per_virtual_second(virtual_time).as_secs_f64() * 1e3;
    let peak = cost.peak_kib / 1024;
    format!(
        "{simulated:.1} s virtual in {real:.1} s real: {speed:.1} times real time, {millis:.1} ms a second; peak memory {peak} MiB"
    )
}

/// Writes which members sent events to nodes that had just started.
fn catch_up_sources(out: &mut String, CatchUpSources { voters, others }: CatchUpSources) {
    let all = voters + others;
    if all > 0 {
        let percent = others as f64 * 100.0 / all as f64;
        row(
            out,
            "new nodes",
            &format!(
                "received {all} events in their first seconds, {percent:.1} % of them from members that do not vote"
            ),
        );
    }
}

/// Writes how many bytes it took to resync subscribers after partitions.
fn resync_costs(out: &mut String, costs: &[ResyncCost]) {
    let missing: u64 = costs.iter().map(|cost| cost.missing_bytes).sum();
    let sent: u64 = costs.iter().map(|cost| cost.sent_bytes).sum();
    if missing > 0 {
        let times = costs.len();
        let ratio = sent as f64 / missing as f64;
        row(
            out,
            "resync",
            &format!(
                "{times} times: {sent} bytes of config messages for {missing} missing bytes, {ratio:.2} times as many"
            ),
        );
    }
}

/// Writes the incidents, several kinds per row.
fn incidents_rows(out: &mut String, incidents: &IncidentCounts) {
    let all: Vec<String> = incidents
        .nonzero()
        .map(|(incident, count)| format!("{count} {}", incident.title()))
        .collect();
    for (number, few) in all.chunks(6).enumerate() {
        row(
            out,
            if number == 0 { "incidents" } else { "" },
            &few.join(", "),
        );
    }
}

fn latencies(out: &mut String, samples: &LatencySamples) {
    let mut rows = samples.distributions().peekable();
    if rows.peek().is_none() {
        return;
    }
    let expected = "writing to a string does not fail";
    let [a, b, c, d, e] = ["samples", "median", "p95", "p99", "max"];
    writeln!(
        out,
        "  {:<30}{a:>8}{b:>11}{c:>11}{d:>11}{e:>11}",
        "latency, in virtual time"
    )
    .expect(expected);
    for (metric, distribution) in rows {
        let [median, p95, p99, max] = [
            distribution.median,
            distribution.p95,
            distribution.p99,
            distribution.max,
        ]
        .map(|took| format!("{:.1} ms", took.as_secs_f64() * 1e3));
        writeln!(
            out,
            "    {:<28}{:>8}{median:>11}{p95:>11}{p99:>11}{max:>11}",
            metric.title(),
            distribution.count
        )
        .expect(expected);
    }
}

fn per_node_second(count: TrafficCount, time: Duration, nodes: u32) -> (f64, f64, f64) {
    let by = (f64::from(nodes) * time.as_secs_f64()).max(1e-9);
    (
        count.messages as f64 / by,
        count.bytes as f64 / by,
        count.on_wire as f64 / by,
    )
}

/// Returns the bytes and the steps per second of one node of each kind.
fn node_rates(result: &RunResult) -> impl Iterator<Item = (&'static str, f64, f64)> {
    result.node_costs.iter().map(|cost| {
        let seconds = (cost.nodes as f64 * result.load_time.as_secs_f64()).max(1e-9);
        (
            cost.kind,
            cost.sent_bytes as f64 / seconds,
            cost.steps as f64 / seconds,
        )
    })
}

/// Returns the bytes per second that the leader sent under load.
fn leader_rate(result: &RunResult) -> Option<f64> {
    result
        .leader_sent
        .map(|sent| sent as f64 / result.load_time.as_secs_f64().max(1e-9))
}

fn traffic(out: &mut String, traffic: &Traffic, time: Duration, nodes: u32) {
    let expected = "writing to a string does not fail";
    writeln!(
        out,
        "  {:<30}{:>11}{:>11}{:>11}",
        "sent, per node and second", "messages", "bytes", "on wire"
    )
    .expect(expected);
    let all = std::iter::once(("all".to_owned(), traffic.total()));
    for (kind, count) in all.chain(
        traffic
            .kinds()
            .map(|(kind, count)| (kind.to_string(), count)),
    ) {
        let (messages, bytes, wire) = per_node_second(count, time, nodes);
        writeln!(
            out,
            "    {kind:<28}{messages:>11.2}{bytes:>11.1}{wire:>11.1}"
        )
        .expect(expected);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checkers::{Invariant, Violation};
    use crate::fault_profile::FaultLevel;
    use crate::latency_samples::LatencyMetric;
    use crate::scenario::{Scenario, SimRunOptions};

    fn result() -> RunResult {
        let options = SimRunOptions {
            nodes: 48,
            seed: 7,
            duration: None,
            scenario: Scenario::Crash,
            faults: FaultLevel::Lan,
        };
        let mut samples = LatencySamples::default();
        (1..=200).for_each(|count| {
            samples.add(
                LatencyMetric::RemovedFromDns,
                Duration::from_millis(10 * count),
            )
        });
        RunResult {
            options,
            trace: "00ff".to_owned(),
            members: 48,
            events: 400,
            virtual_time: Duration::from_secs(1000),
            load_time: Duration::from_secs(900),
            leader_sent: Some(900_000),
            node_costs: Vec::new(),
            samples,
            traffic: Traffic::default(),
            resync_costs: Vec::new(),
            catch_up_sources: Default::default(),
            steps: 5,
            incidents: [Incident::Crash; 200].into_iter().collect(),
            dropped_frames: 0,
            checked_requests: 0,
            checked_region_replies: 0,
            run_targets: Default::default(),
            run_messages: 0,
            daily_ship_bytes: Vec::new(),
            violation: None,
        }
    }

    const COST: RunCost = RunCost {
        real: Duration::from_secs(10),
        peak_kib: 50 << 10,
    };

    #[test]
    fn the_summary_lists_speed_incidents_and_latencies() {
        let text = text(&result(), COST);
        assert!(
            text.contains("seed 7: 48 nodes, scenario crash, faults lan"),
            "{text}"
        );
        assert!(
            text.contains("1000.0 s virtual in 10.0 s real: 100.0 times real time, 10.0 ms a second; peak memory 50 MiB"),
            "{text}"
        );
        assert!(text.contains("  incidents 200 crashes\n"), "{text}");
        assert!(
            text.contains(
                "crash to removed from DNS        200  1000.0 ms  1900.0 ms  1980.0 ms  2000.0 ms"
            ),
            "{text}"
        );
    }

    #[test]
    fn the_json_of_a_failed_run_contains_the_violation_and_the_replay_command() {
        let node = hivemind_core::ids::NodeName::new("dns1").expect("a valid name");
        let violation = Violation {
            invariant: Invariant::S4,
            node,
            other_node: None,
            time: Default::default(),
            details: "it went back".to_owned(),
        };
        let failed = RunResult {
            violation: Some((violation, Vec::new())),
            ..result()
        };
        let object: Value = serde_json::from_str(&json(&failed, COST)).expect("an object");
        assert_eq!(
            object["violation"],
            "S4 violated at 0.000000s by dns1: it went back"
        );
        assert_eq!(
            object["replay"],
            "hivemind-sim --nodes 48 --seed 7 --scenario crash --faults lan"
        );
        assert_eq!(object["incidents"]["crashes"], 200);
        assert_eq!(object["latencies"]["removed_from_dns"]["count"], 200);
    }
}
