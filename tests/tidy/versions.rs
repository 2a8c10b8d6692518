//! The manual describes today's product. Only the pages about upgrades name versions and features,
//! so that no other reader must learn them.

use hivemind_core::wire::feature;

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects};

const PAGE: &str = "docs/guides/upgrading.md";

fn describes_today(file: &File) -> bool {
    let is_manual = ["docs/guides/", "docs/reference/", "docs/concepts.md"]
        .iter()
        .any(|start| file.path.starts_with(start));
    is_manual && !file.path.contains("/upgrad")
}

/// The first column of the table of versions.
fn versions(files: &[File]) -> Vec<&str> {
    let lines = files
        .iter()
        .filter(|file| file.path == PAGE)
        .flat_map(|file| file.text.lines());
    let cells = lines.filter_map(|line| line.strip_prefix("| ")?.split(" |").next());
    cells
        .filter(|cell| cell.split('.').all(|number| number.parse::<u32>().is_ok()))
        .collect()
}

/// A version in a command, an address or the name of a file is not a word of its own.
fn names_version(line: &str, versions: &[&str]) -> bool {
    line.split_whitespace()
        .any(|word| versions.contains(&word.trim_matches(|c| ".,:;()[]".contains(c))))
}

fn names_feature(line: &str) -> bool {
    // `sites` or `timing` can also be a field or a command.
    let says_feature = line.contains("feature ") || line.contains("[feature]");
    feature::ALL.iter().any(|(name, _)| {
        line.contains(&format!("`{name}`")) && (name.contains('-') || says_feature)
    })
}

fn misplaced_versions(files: &[File]) -> Vec<Finding> {
    let versions = versions(files);
    let mut findings = Vec::new();
    for file in files.iter().filter(|file| describes_today(file)) {
        // What the terminal prints can have a version.
        let mut is_in_block = false;
        for (at, line) in file.text.lines().enumerate() {
            if line.trim_start().starts_with("```") {
                is_in_block = !is_in_block;
            } else if !is_in_block && (names_version(line, &versions) || names_feature(line)) {
                findings.push(file.finding(
                    Some(at + 1),
                    format!("move the version or feature to {PAGE}: {line}"),
                ));
            }
        }
    }
    findings
}

fn unexplained_features(files: &[File]) -> Vec<Finding> {
    let has_row = |name: &str| {
        files
            .iter()
            .any(|file| file.path == PAGE && file.text.contains(&format!("\n| `{name}` |")))
    };
    let missing = feature::ALL.iter().filter(|(name, _)| !has_row(name));
    missing
        .map(|(name, _)| {
            File::new(PAGE, "").finding(None, format!("has no row for the feature `{name}`"))
        })
        .collect()
}

#[test]
fn only_the_pages_about_upgrades_name_versions_and_features() {
    let count = |text: &str| {
        misplaced_versions(&[
            File::new(PAGE, "| 0.1.2 | a |"),
            File::new("docs/guides/a.md", text),
        ])
        .len()
    };
    assert_eq!(
        count("Since 0.1.2, it works.\nIt needs `v0-1-3`.\nIt needs the feature `sites`."),
        3
    );
    assert_eq!(
        count("127.0.1.2 has `sites` and `hivemind:0.1.2`.\n```\nhivemind 0.1.2\n```"),
        0
    );
    assert_no_findings(misplaced_versions);
}

#[test]
fn the_page_about_upgrades_explains_each_feature() {
    let rows: Vec<String> = feature::ALL
        .iter()
        .map(|(name, _)| format!("\n| `{name}` |"))
        .collect();
    assert_rule_detects(
        unexplained_features,
        &[(PAGE, &rows[1..].concat())],
        &[(PAGE, &rows.concat())],
    );
    assert_no_findings(unexplained_features);
}
