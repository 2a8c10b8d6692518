//! The pages in `docs/reference` that tests generate.

use std::fs;

use crate::paths::workspace;

/// The introduction above this line is written by hand.
const MARK: &str = "<!-- A test generates the rest of this page: see CONTRIBUTING.md. -->\n";

/// Checks that a page ends with the generated text. With the variable `REWRITE`, it writes that
/// text instead.
pub fn assert_up_to_date(page: &str, generated: &str) {
    let path = workspace(page);
    let found = fs::read_to_string(&path).unwrap();
    let (introduction, _) = found
        .split_once(MARK)
        .unwrap_or_else(|| panic!("{page} lacks the line {MARK}"));
    let expected = format!("{introduction}{MARK}\n{}\n", generated.trim());
    if std::env::var_os("REWRITE").is_some() {
        fs::write(&path, expected).unwrap();
        return;
    }
    let difference = found
        .lines()
        .zip(expected.lines())
        .find(|(found, expected)| found != expected);
    assert!(
        found == expected,
        "{page} is out of date: run this test with REWRITE=1. First difference: {difference:#?}"
    );
}
