//! What earlier versions have stored stays at the edge: in the modules `codec`, `replay` and
//! `migrate`. The rest of the product has one model.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

/// The constants of the features up to version 0.1.5.
const GATED_FEATURES: [&str; 13] = [
    "CREDENTIALS_2",
    "HOSTS_2",
    "MANY_HOSTS",
    "RECORDS_2",
    "RECORDS_3",
    "REGION_COPIES",
    "SERVICES_2",
    "SESSIONS",
    "SITES",
    "TIMING",
    "V0_1_3",
    "V0_1_4",
    "V0_1_5",
];
/// The last one refuses older peers.
const MAY_NAME_FEATURES: [&str; 3] = ["/replay", "/wire/feature.rs", "/transport/src/hello.rs"];
/// Code that creates or recognizes a value in the field of another one.
const DISGUISES: [&str; 3] = ["NeighborhoodId(u32::MAX)", "SITE_PREFIX", "REBOOT_PREFIX"];
/// The text of an error or a refusal, and the ways to search a text.
const TEXTS: [&str; 3] = ["error", "reason", "to_string()"];
const SEARCHES: [&str; 6] = [
    ".contains(",
    ".starts_with(",
    ".ends_with(",
    ".strip_prefix(",
    ".strip_suffix(",
    ".split_once(",
];

fn product_files(files: &[File]) -> impl Iterator<Item = &File> {
    files.iter().filter(|file| {
        let is_product = file.path.starts_with("hivemind-") || file.path.starts_with("roles/");
        is_product && file.is_rust() && !file.is_test() && !file.path.ends_with("/fixture.rs")
    })
}

fn checks_of_gated_features(files: &[File]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in product_files(files) {
        if MAY_NAME_FEATURES
            .iter()
            .any(|path| file.path.contains(path))
        {
            continue;
        }
        let code = rust_source::production_code(file);
        let paths = code
            .split("feature::")
            .skip(1)
            .flat_map(super::imports::paths_in_tree);
        for path in paths.filter(|path| GATED_FEATURES.contains(&path[0].as_str())) {
            findings.push(file.finding(
                None,
                format!(
                    "assume {}, or ask whether the cluster has passed the gate",
                    path[0]
                ),
            ));
        }
    }
    findings
}

fn searches_text(line: &str) -> bool {
    TEXTS
        .iter()
        .flat_map(|text| line.split(text).skip(1))
        .any(|rest| SEARCHES.iter().any(|search| rest.starts_with(search)))
}

fn disguises_outside_the_codec(files: &[File]) -> Vec<Finding> {
    let mut findings = Vec::new();
    for file in product_files(files) {
        if !file.path.starts_with("hivemind-core/") || file.path.contains("/codec") {
            continue;
        }
        let code = rust_source::production_code(file);
        findings.extend(
            file.lines(&code, "only `codec` may know a disguise", |line| {
                DISGUISES.iter().any(|disguise| line.contains(disguise))
            }),
        );
        findings.extend(file.lines(&code, "decide on a variant, not on a text", searches_text));
    }
    findings
}

fn names_for_old_programs(files: &[File]) -> Vec<Finding> {
    let is_debt = |line: &str| {
        ["#[deprecated", "mod released", "mod legacy"]
            .iter()
            .any(|code| line.contains(code))
    };
    let check = |file| {
        let code = rust_source::production_code(file);
        file.lines(&code, "delete what only old programs need", is_debt)
    };
    product_files(files).flat_map(check).collect()
}

#[test]
fn only_replay_checks_the_features_up_to_the_gate() {
    let check = "use crate::wire::feature::{FeatureName,\n SITES};";
    assert_rule_detects(
        checks_of_gated_features,
        &[
            ("roles/host/src/a.rs", check),
            (
                "hivemind-core/src/a.rs",
                "state.has_feature(feature::V0_1_3)",
            ),
        ],
        &[
            ("hivemind-core/src/replay.rs", check),
            (
                "hivemind-core/src/a.rs",
                "state.has_feature(feature::V0_2_0)",
            ),
        ],
    );
    assert_no_findings(checks_of_gated_features);
}

#[test]
fn only_the_codec_knows_a_disguise() {
    let (inside, codec) = ("hivemind-core/src/a.rs", "hivemind-core/src/codec.rs");
    let search = "if reason.contains(\"lost\") {}";
    assert_rule_detects(
        disguises_outside_the_codec,
        &[(inside, DISGUISES[0]), (inside, search)],
        &[(codec, DISGUISES[0]), (codec, search)],
    );
    assert_no_findings(disguises_outside_the_codec);
}

#[test]
fn no_name_is_kept_for_old_programs() {
    let path = "hivemind-node/src/a.rs";
    assert_rule_detects(
        names_for_old_programs,
        &[(path, "#[deprecated]\nfn a() {}"), (path, "mod legacy;")],
        &[(path, "mod replay;")],
    );
    assert_no_findings(names_for_old_programs);
}
