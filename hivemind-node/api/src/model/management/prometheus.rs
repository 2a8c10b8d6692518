//! The format of lists of targets for Prometheus.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Targets with the same labels, in the format of `http_sd_configs`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PrometheusTargets {
    /// Addresses with ports.
    pub targets: Vec<String>,
    /// Labels for relabeling rules.
    pub labels: BTreeMap<String, String>,
}

impl PrometheusTargets {
    /// One target with its labels.
    pub fn new<const N: usize>(address: String, labels: [(&str, String); N]) -> Self {
        let labels = labels
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value))
            .collect();
        PrometheusTargets {
            targets: vec![address],
            labels,
        }
    }
}
