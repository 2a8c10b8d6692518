//! The frozen enums of a crate, and the disguises of what they lack, stay in its module `released`.
//! The rest works on open enums.

use super::imports::paths_in_tree;
use super::tracked_files::{File, Finding, tracked_files};
use super::{assert_no_findings, assert_rule_detects, rust_source};

struct Crate {
    /// The directory of its source.
    source: &'static str,
    /// The released items, each as the last two parts of its path.
    items: &'static [&'static str],
    /// Code that creates or recognizes a disguise.
    disguises: &'static [&'static str],
    /// The files whose released signatures name a released item, with that item.
    signatures: &'static [(&'static str, &'static str)],
}

const PROTOCOL_ITEMS: &[&str] = &[
    "command::Command",
    "command::Outcome",
    "command::Refusal",
    "context::OutgoingMessage",
    "control::ControlOutput",
    "frame::Frame",
    "later_command::LaterCommand",
    "machine::Input",
    "message::ControlMessage",
    "message::Message",
];
const PROTOCOL_DISGUISES: &[&str] = &[
    "MARKER",
    "NeighborhoodId(u32::MAX)",
    "encode_room(",
    "decode_room(",
    "site_is_fixed(",
    ".fixed_site()",
];

const CRATES: &[Crate] = &[
    Crate {
        source: "hivemind-core/src/",
        items: PROTOCOL_ITEMS,
        disguises: PROTOCOL_DISGUISES,
        signatures: &[
            ("machine/interface/effect.rs", "command::Outcome"),
            ("machine/interface/effect.rs", "command::Refusal"),
            ("machine/recovery/backup.rs", "command::Refusal"),
        ],
    },
    Crate {
        source: "hivemind-core/membership/src/",
        items: PROTOCOL_ITEMS,
        disguises: PROTOCOL_DISGUISES,
        signatures: &[("protocol/message.rs", "command::Refusal")],
    },
    Crate {
        source: "hivemind-core/types/src/",
        items: &[
            "command::Command",
            "command::Outcome",
            "command::Refusal",
            "later_command::LaterCommand",
        ],
        disguises: &[
            "MARKER",
            "SITE_PREFIX",
            "LABEL_PREFIX",
            "site_is_fixed(",
            ".fixed_site()",
        ],
        signatures: &[
            ("cluster_state/mod.rs", "command::Refusal"),
            ("cluster_state/region_sites.rs", "command::Refusal"),
            ("role/mod.rs", "command::Command"),
            ("role/mod.rs", "command::Outcome"),
            ("wire/ephemeral.rs", "command::Refusal"),
        ],
    },
];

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

/// The production code of a file, without the lines that only export released items under their old
/// paths.
pub(crate) fn without_released_exports(file: &File) -> String {
    let code = rust_source::production_code(file);
    let lines = code.lines().map(|line| {
        if line.starts_with("pub use crate::released::") {
            ""
        } else {
            line
        }
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Whether code names `module::item`, also in a list of imports.
fn names(code: &str, path: &str) -> bool {
    let (module, item) = path.split_once("::").expect("an item has a module");
    let prefix = format!("{module}::");
    code.split(&prefix)
        .skip(1)
        .flat_map(paths_in_tree)
        .any(|found| found[0] == item)
}

fn searches_text(line: &str) -> bool {
    TEXTS
        .iter()
        .flat_map(|text| line.split(text).skip(1))
        .any(|rest| SEARCHES.iter().any(|search| rest.starts_with(search)))
}

impl Crate {
    fn check(&self, file: &File) -> Vec<Finding> {
        let Some(inside) = file.path.strip_prefix(self.source) else {
            return Vec::new();
        };
        // The network of the unit tests drives subsystems as a released binary does.
        if inside.starts_with("released/") || inside == "test_network.rs" {
            return Vec::new();
        }
        let code = without_released_exports(file);
        let has_disguise = |line: &str| {
            self.disguises
                .iter()
                .any(|disguise| line.contains(disguise))
        };
        let mut findings = file.lines(&code, "only `released` may know a disguise", has_disguise);
        findings.extend(
            file.lines(&code, "only an export may name `released`", |line| {
                line.contains("released::")
            }),
        );
        findings.extend(file.lines(&code, "decide on a variant, not on a text", searches_text));
        for item in self.items {
            if names(&code, item) && !self.signatures.contains(&(inside, item)) {
                findings.push(file.finding(
                    None,
                    format!("{item} is released; use the open type, and convert at the edge"),
                ));
            }
        }
        findings
    }
}

fn released_code_inside(files: &[File]) -> Vec<Finding> {
    files
        .iter()
        .filter(|file| file.is_rust())
        .flat_map(|file| CRATES.iter().flat_map(|one| one.check(file)))
        .collect()
}

#[test]
fn only_the_module_released_knows_released_types_and_disguises() {
    for one in CRATES {
        let inside = format!("{}a.rs", one.source);
        let released = format!("{}released/a.rs", one.source);
        let imports = one.items.iter().map(|item| {
            format!(
                "use crate::{},\n}};",
                item.replace("::", "::{\n    Other,\n    ")
            )
        });
        let others = one
            .disguises
            .iter()
            .chain(&["use crate::released::a;", "if reason.contains(\"lost\") {}"]);
        for bad in imports.chain(others.map(ToString::to_string)) {
            let good = [
                (&*released, &*bad),
                (
                    &*inside,
                    "pub use crate::released::command::Command;\nuse crate::command::Proposal;",
                ),
            ];
            assert_rule_detects(released_code_inside, &[(&inside, &bad)], &good);
        }
    }
    assert_no_findings(released_code_inside);
}

#[test]
fn each_exception_for_a_signature_is_needed() {
    for one in CRATES {
        for (inside, item) in one.signatures {
            let file = tracked_files()
                .iter()
                .find(|file| file.path.strip_prefix(one.source) == Some(inside));
            assert!(
                file.is_some_and(|file| names(&without_released_exports(file), item)),
                "{inside} does not name {item}"
            );
        }
    }
}
