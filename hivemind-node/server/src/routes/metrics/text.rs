//! The Prometheus text format (0.0.4).

use std::fmt::{Display, Write as _};

use hivemind_runtime::measurements::Histogram;

/// The type of a metric, as its line `# TYPE` states it.
#[derive(Clone, Copy)]
pub(super) enum MetricType {
    Counter,
    Gauge,
    Histogram,
}

impl MetricType {
    fn name(self) -> &'static str {
        match self {
            MetricType::Counter => "counter",
            MetricType::Gauge => "gauge",
            MetricType::Histogram => "histogram",
        }
    }
}

#[derive(Default)]
pub(super) struct MetricsText(pub(super) String);

impl MetricsText {
    pub(super) fn head(&mut self, name: &str, kind: MetricType, help: &str) {
        let kind = kind.name();
        // Writing to a string cannot fail.
        let _ = writeln!(self.0, "# HELP {name} {help}\n# TYPE {name} {kind}");
    }

    pub(super) fn sample(&mut self, name: &str, labels: &str, value: impl Display) {
        let _ = writeln!(self.0, "{name}{labels} {value}");
    }

    pub(super) fn single(&mut self, name: &str, kind: MetricType, help: &str, value: impl Display) {
        self.head(name, kind, help);
        self.sample(name, "", value);
    }

    pub(super) fn gauge(&mut self, name: &str, help: &str, value: impl Display) {
        self.single(name, MetricType::Gauge, help, value);
    }

    pub(super) fn counter(&mut self, name: &str, help: &str, value: impl Display) {
        self.single(name, MetricType::Counter, help, value);
    }

    /// A metric with the [`labels`] and the value of each series. Writes nothing if there is none.
    pub(super) fn family(
        &mut self,
        name: &str,
        kind: MetricType,
        help: &str,
        samples: impl IntoIterator<Item = (String, impl Display)>,
    ) {
        let mut samples = samples.into_iter().peekable();
        if samples.peek().is_some() {
            self.head(name, kind, help);
        }
        for (labels, value) in samples {
            self.sample(name, &labels, value);
        }
    }

    pub(super) fn gauges(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (String, impl Display)>,
    ) {
        self.family(name, MetricType::Gauge, help, samples);
    }

    pub(super) fn counters(
        &mut self,
        name: &str,
        help: &str,
        samples: impl IntoIterator<Item = (String, impl Display)>,
    ) {
        self.family(name, MetricType::Counter, help, samples);
    }

    /// Histograms in seconds, one for each value of a label.
    pub(super) fn histograms(
        &mut self,
        name: &str,
        help: &str,
        label: &str,
        histograms: &[(&str, &Histogram)],
    ) {
        self.head(name, MetricType::Histogram, help);
        for (value, histogram) in histograms {
            let mut total = 0;
            for (bound, count) in histogram.buckets() {
                total += count;
                let bound = bound.map_or_else(
                    || "+Inf".to_owned(),
                    |bound| bound.as_secs_f64().to_string(),
                );
                self.sample(
                    &format!("{name}_bucket"),
                    &labels(&[(label, value), ("le", &bound)]),
                    total,
                );
            }
            let labels = labels(&[(label, value)]);
            self.sample(
                &format!("{name}_sum"),
                &labels,
                histogram.sum().as_secs_f64(),
            );
            self.sample(&format!("{name}_count"), &labels, total);
        }
    }
}

/// The labels of a series, in braces. The values may be any text.
pub(super) fn labels(pairs: &[(&str, &str)]) -> String {
    let escaped = |text: &str| {
        text.replace('\\', r"\\")
            .replace('"', "\\\"")
            .replace('\n', r"\n")
    };
    let pairs: Vec<String> = pairs
        .iter()
        .map(|(name, value)| format!("{name}=\"{}\"", escaped(value)))
        .collect();
    format!("{{{}}}", pairs.join(","))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_bucket_counts_all_durations_up_to_its_bound() {
        let histogram = Histogram::default();
        for millis in [250, 500, 60_000] {
            histogram.record(Duration::from_millis(millis));
        }
        let mut text = MetricsText::default();
        text.histograms("t", "Help.", "a", &[("b", &histogram)]);
        for (bound, count) in [
            ("0.00025", 0),
            ("0.1", 0),
            ("0.25", 1),
            ("0.5", 2),
            ("10", 2),
            ("+Inf", 3),
        ] {
            assert!(
                text.0
                    .contains(&format!("t_bucket{{a=\"b\",le=\"{bound}\"}} {count}\n")),
                "{bound}: {}",
                text.0
            );
        }
        assert!(
            text.0
                .ends_with("t_sum{a=\"b\"} 60.75\nt_count{a=\"b\"} 3\n"),
            "{}",
            text.0
        );
    }
}
