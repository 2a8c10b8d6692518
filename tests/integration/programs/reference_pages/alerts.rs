//! Generates the reference of alerts from the rules for Prometheus.

use std::fs;

use hivemind_test_support::paths::workspace;
use hivemind_test_support::reference_page::assert_up_to_date;

#[test]
fn the_reference_of_alerts_is_up_to_date() {
    let path = workspace("hivemind-node/packaging/monitoring/alerts.yml");
    let rules = fs::read_to_string(path).unwrap();
    let rows: String = rules.split("- alert: ").skip(1).map(alert_row).collect();
    let page =
        format!("| alert | severity | fires if | for | remedy |\n|---|---|---|---|---|\n{rows}");
    assert_up_to_date("docs/reference/alerts.md", &page);
}

/// `rule` is the YAML of one alert, from its name on.
fn alert_row(rule: &str) -> String {
    let name = rule.lines().next().unwrap();
    let optional = |start: &str, end: &str| {
        rule.lines()
            .find_map(|line| line.trim().strip_prefix(start)?.strip_suffix(end))
    };
    let required = |start: &str, end: &str| {
        optional(start, end).unwrap_or_else(|| panic!("{name} lacks the line `{start}…{end}`"))
    };
    let severity = if rule.contains("labels:") {
        required("labels: { severity: ", " }")
    } else {
        "that of the problem"
    };
    let condition = required("# Fires if ", ".");
    let duration = optional("for: ", "").unwrap_or("0m");
    let remedy = required("description: '", "'").replace("''", "'");
    format!("| `{name}` | {severity} | {condition} | {duration} | {remedy} |\n")
}
