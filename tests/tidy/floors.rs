//! The directories of `hivemind-records` are floors: a file imports only from its own floor and
//! from lower ones.

use super::imports::{imported_paths, module_path};
use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

const RECORDS: &str = "hivemind-core/records/src/";
/// The lowest comes first. `docs/internals/records.md` describes them.
const FLOORS: [&str; 9] = [
    "model",
    "storage",
    "request",
    "stream",
    "file_jobs",
    "state",
    "handlers",
    "region",
    "repair",
];

fn floor_of(path: &[String]) -> Option<usize> {
    let folder = path.first()?;
    FLOORS.iter().position(|floor| floor == folder)
}

fn find_upward_imports(files: &[File]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in files
        .iter()
        .filter(|file| file.is_rust() && !file.is_test())
    {
        let Some(inside) = file.path.strip_prefix(RECORDS) else {
            continue;
        };
        // The root is above all floors. A name that a file takes from there could come from any of
        // them.
        if inside == "lib.rs" {
            continue;
        }
        let module = module_path(inside);
        let Some(own) = floor_of(&module) else {
            findings.push(file.finding(
                None,
                format!("is on no floor; move it to one of {FLOORS:?}"),
            ));
            continue;
        };
        for path in imported_paths(&rust_source::production_code(file), &module) {
            if floor_of(&path).is_none_or(|floor| floor > own) {
                findings.push(file.finding(
                    None,
                    format!(
                        "imports crate::{}, but may use only {:?}",
                        path.join("::"),
                        &FLOORS[..=own]
                    ),
                ));
            }
        }
    }
    findings
}

#[test]
fn no_import_in_records_runs_upwards() {
    assert_rule_detects(
        find_upward_imports,
        &[
            (
                "hivemind-core/records/src/state/a.rs",
                "use crate::{model::Record, region::state::RegionState};\n",
            ),
            (
                "hivemind-core/records/src/state/a.rs",
                "impl crate::RegionState {}\n",
            ),
            (
                "hivemind-core/records/src/model/mod.rs",
                "use super::storage::Map;\n",
            ),
            ("hivemind-core/records/src/a.rs", "struct A;\n"),
        ],
        &[
            (
                "hivemind-core/records/src/state/a.rs",
                "use super::b::B;\nuse crate::model::Record; // crate::repair\n",
            ),
            (
                "hivemind-core/records/src/lib.rs",
                "pub use crate::repair::Plan;\n",
            ),
        ],
    );
    assert_no_findings(find_upward_imports);
}
