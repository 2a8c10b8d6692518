//! The released shapes of services each show only some instances. A reader that uses one would miss
//! the others.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

const SHAPES: [&str; 4] = [
    "CheckDefinition",
    "CheckTarget",
    "HealthCheck",
    "InstanceList",
];
const PARTIAL_READS: [&str; 3] = [
    "ServiceSection::decode",
    "ServiceSection::of",
    "ServiceSection::published",
];

/// The files that define, export or convert them.
const EDGE: [&str; 6] = [
    "roles/host/src/file/mod.rs",
    "roles/host/src/file/released.rs",
    "roles/host/src/services/store.rs",
    "hivemind-core/sections/src/encoding.rs",
    "hivemind-core/sections/src/lib.rs",
    "hivemind-core/sections/src/released/",
];

fn released_shapes(files: &[File]) -> Vec<Finding> {
    let uses_one = |line: &str| {
        SHAPES
            .iter()
            .any(|shape| rust_source::has_word(line, shape))
            || PARTIAL_READS.iter().any(|call| line.contains(call))
    };
    let is_in = |file: &File, paths: &[&str]| paths.iter().any(|path| file.path.starts_with(path));
    let checked = files.iter().filter(|file| {
        file.is_rust() && is_in(file, &["hivemind-", "roles/"]) && !is_in(file, &EDGE)
    });
    checked
        .flat_map(|file| {
            file.lines(
                &rust_source::production_code(file),
                "use `hivemind_sections::catalog`",
                uses_one,
            )
        })
        .collect()
}

#[test]
fn only_the_edge_uses_the_released_shapes_of_services() {
    assert_rule_detects(
        released_shapes,
        &[
            ("roles/a/src/b.rs", "InstanceList::default();\n"),
            ("hivemind-node/src/b.rs", "ServiceSection::of(config);\n"),
        ],
        &[
            ("roles/host/src/file/released.rs", "struct HealthCheck;\n"),
            ("roles/a/src/b.rs", "HealthChecks::new();\n"),
        ],
    );
    assert_no_findings(released_shapes);
}
