//! The page about upgrades explains each feature that an operator can hold back.

use hivemind_core::wire::feature;

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects};

const PAGE: &str = "docs/guides/upgrading.md";

fn optional_features() -> impl Iterator<Item = &'static str> {
    let names = feature::ALL.iter().map(|(name, _)| *name);
    names.filter(|name| !feature::GATED.contains(name))
}

fn unexplained_features(files: &[File]) -> Vec<Finding> {
    let has_row = |name: &str| {
        files
            .iter()
            .any(|file| file.path == PAGE && file.text.contains(&format!("\n| `{name}` |")))
    };
    let missing = optional_features().filter(|name| !has_row(name));
    missing
        .map(|name| {
            File::new(PAGE, "").finding(None, format!("has no row for the feature `{name}`"))
        })
        .collect()
}

#[test]
fn the_page_about_upgrades_explains_each_feature() {
    let rows: Vec<String> = optional_features()
        .map(|name| format!("\n| `{name}` |"))
        .collect();
    assert_rule_detects(
        unexplained_features,
        &[(PAGE, &rows[1..].concat())],
        &[(PAGE, &rows.concat())],
    );
    assert_no_findings(unexplained_features);
}
