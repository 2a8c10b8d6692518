//! Restricts which modules may import which others, as ARCHITECTURE.md defines it.

use std::collections::{BTreeMap, BTreeSet};

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

const CORE: &str = "hivemind-core/src/";
const MEMBERSHIP: &str = "hivemind-core/membership/src/";
/// These modules do not import each other. `machine` passes data between them.
const SUBSYSTEMS: [&str; 10] = [
    "admission",
    "bootstrap",
    "swim",
    "sites",
    "suspects",
    "control",
    "copies",
    "events",
    "configs",
    "role",
];
/// The only files that name the crates of roles: the lists of the daemon, of hivemind-lite and of
/// the simulator.
const ROLE_LISTS: [&str; 3] = [
    "hivemind-node/daemon/src/roles.rs",
    "hivemind-lite/src/roles.rs",
    "tests/sim/src/roles.rs",
];

fn rust_files_in<'a>(files: &'a [File], folder: &'a str) -> impl Iterator<Item = &'a File> {
    files
        .iter()
        .filter(move |file| file.is_rust() && file.path.starts_with(folder))
}

/// Returns the top-level modules that code imports from its own crate: `x` in `crate::x`, and `x`
/// and `y` in `crate::{x, y::z}`.
fn imported_modules(code: &str) -> Vec<String> {
    code.split("crate::")
        .skip(1)
        .flat_map(paths_in_tree)
        .filter_map(|path| path.into_iter().next())
        .collect()
}

/// Returns the paths in a use tree at the beginning of `code`: `a::b` and `a::c` in `a::{b, c}`.
pub(crate) fn paths_in_tree(code: &str) -> Vec<Vec<String>> {
    if let Some(list) = code.strip_prefix('{') {
        return elements(list)
            .into_iter()
            .flat_map(|element| paths_in_tree(element.trim_start()))
            .collect();
    }
    let end = code
        .find(|c: char| !(c.is_alphanumeric() || c == '_'))
        .unwrap_or(code.len());
    let (name, rest) = code.split_at(end);
    if name.is_empty() {
        return Vec::new();
    }
    let mut below = rest
        .strip_prefix("::")
        .map(paths_in_tree)
        .unwrap_or_default();
    if below.is_empty() {
        below.push(Vec::new());
    }
    below
        .into_iter()
        .map(|path| std::iter::once(name.to_owned()).chain(path).collect())
        .collect()
}

/// Splits a list at its commas, up to its closing brace. Does not split nested lists.
fn elements(list: &str) -> Vec<&str> {
    let mut depth = 0;
    let mut start = 0;
    let mut found = Vec::new();
    for (at, c) in list.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth == 0 => {
                found.push(&list[start..at]);
                return found;
            }
            '}' => depth -= 1,
            ',' if depth == 0 => {
                found.push(&list[start..at]);
                start = at + 1;
            }
            _ => {}
        }
    }
    found
}

/// Returns the path of a file's module within its crate: `a::b` for `a/b.rs` and for `a/b/mod.rs`.
pub(crate) fn module_path(inside: &str) -> Vec<String> {
    let path = inside.trim_end_matches(".rs").trim_end_matches("/mod");
    path.split('/').map(ToOwned::to_owned).collect()
}

/// Returns the full paths of everything that the module `own` imports from its own crate.
pub(crate) fn imported_paths(code: &str, own: &[String]) -> Vec<Vec<String>> {
    let from_root = code.split("crate::").skip(1).flat_map(paths_in_tree);
    let mut paths: Vec<Vec<String>> = from_root.collect();
    let is_start =
        |at: usize| !code[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_' || c == ':');
    for (at, _) in code
        .match_indices("super::")
        .filter(|(at, _)| is_start(*at))
    {
        let mut rest = &code[at..];
        let mut levels = 0;
        while let Some(after) = rest.strip_prefix("super::") {
            rest = after;
            levels += 1;
        }
        let parent = &own[..own.len().saturating_sub(levels)];
        paths.extend(
            paths_in_tree(rest)
                .into_iter()
                .map(|path| parent.iter().cloned().chain(path).collect()),
        );
    }
    paths
}

/// Finds modules that import each other in a circle, directly or through others in the same
/// directory.
fn find_circular_imports(files: &[File]) -> Vec<Finding> {
    let sources: BTreeSet<String> = files
        .iter()
        .filter_map(|file| Some(format!("{}/src/", file.path.split_once("/src/")?.0)))
        .collect();
    sources
        .iter()
        .flat_map(|source| circular_imports_in(files, source))
        .collect()
}

fn circular_imports_in(files: &[File], source: &str) -> Vec<Finding> {
    let modules: Vec<(&File, Vec<String>)> = rust_files_in(files, source)
        .filter(|file| !file.is_test() && !file.path.ends_with("src/lib.rs"))
        .map(|file| (file, module_path(&file.path[source.len()..])))
        .collect();
    let mut imports: BTreeMap<Vec<String>, BTreeMap<Vec<String>, &File>> = BTreeMap::new();
    for (file, own) in &modules {
        for path in imported_paths(&rust_source::production_code(file), own) {
            let common = own
                .iter()
                .zip(&path)
                .take_while(|(own, other)| own == other)
                .count();
            let (Some(from), Some(to)) = (own.get(..=common), path.get(..=common)) else {
                continue;
            };
            if modules.iter().any(|(_, module)| module.starts_with(to)) {
                imports
                    .entry(from.to_vec())
                    .or_default()
                    .entry(to.to_vec())
                    .or_insert(file);
            }
        }
    }
    let reaches = |from: &Vec<String>, to: &Vec<String>| {
        let mut seen = BTreeSet::new();
        let mut open = vec![from];
        while let Some(module) = open.pop() {
            if seen.insert(module) {
                open.extend(imports.get(module).into_iter().flat_map(BTreeMap::keys));
            }
        }
        seen.contains(to)
    };
    let all = imports
        .iter()
        .flat_map(|(from, targets)| targets.iter().map(move |(to, file)| (from, to, file)));
    all.filter(|(from, to, _)| reaches(to, from))
        .map(|(from, to, file)| {
            file.finding(
                None,
                format!(
                    "{} imports {}, which imports it too",
                    from.join("::"),
                    to.join("::")
                ),
            )
        })
        .collect()
}

/// Finds imports of a subsystem or of `machine` in another subsystem or in a base module of the
/// core.
fn find_subsystem_imports(files: &[File]) -> Vec<Finding> {
    [CORE, MEMBERSHIP]
        .into_iter()
        .flat_map(|source| subsystem_imports_in(files, source))
        .collect()
}

fn subsystem_imports_in(files: &[File], source: &str) -> Vec<Finding> {
    let check = |file: &File| {
        let inside = &file.path[source.len()..];
        let own = inside.split(['/', '.']).next().unwrap_or(inside).to_owned();
        let is_foreign = move |name: &String| {
            // A Raft group replicates any state, and knows nothing about members.
            name == "machine"
                || (SUBSYSTEMS.contains(&name.as_str()) && *name != own)
                || (own == "raft" && name == "cluster_state")
        };
        // A subsystem is foreign through any crate. `own_membership` only describes this node, so
        // all may read it.
        let code = rust_source::production_code(file)
            .replace("hivemind_membership::admission::own_membership", "")
            .replace("hivemind_membership::", "crate::")
            .replace("hivemind_types::", "crate::");
        let foreign = imported_modules(&code).into_iter().filter(is_foreign);
        foreign
            .map(|name| {
                file.finding(
                    None,
                    format!("imports {name}; only `machine` may import it"),
                )
            })
            .collect::<Vec<_>>()
    };

    let may_import_all = |file: &&File| {
        ["machine/", "lib.rs"]
            .iter()
            .any(|top| file.path[source.len()..].starts_with(top))
    };
    rust_files_in(files, source)
        .filter(|file| !may_import_all(file))
        .flat_map(check)
        .collect()
}

/// Finds items of the server that the CLI could reach through the daemon.
fn find_exports_of_server(files: &[File]) -> Vec<Finding> {
    let is_export = |line: &str| line.contains("pub use hivemind_server");
    let check = |file: &File| {
        file.lines(
            rust_source::without_comments(file),
            "move what the tool needs out of the server",
            is_export,
        )
    };
    rust_files_in(files, "hivemind-node/daemon/")
        .flat_map(check)
        .collect()
}

/// Finds uses of a word in the code of all files except `allowed_path`.
fn find_outside(files: &[File], word: &str, allowed_path: &str) -> Vec<Finding> {
    let why = format!("only {allowed_path} may use `{word}`");
    let others = files
        .iter()
        .filter(|file| file.is_rust() && file.path != allowed_path);
    others
        .flat_map(|file| {
            file.lines(rust_source::without_comments(file), &why, |line| {
                rust_source::has_word(line, word)
            })
        })
        .collect()
}

/// A Raft group replicates any state, and knows neither members nor records, even in its tests.
fn find_knowledge_in_raft(files: &[File]) -> Vec<Finding> {
    let is_bad = |line: &str| rust_source::has_word(line, "cluster_state");
    files
        .iter()
        .filter(|file| file.path.starts_with("hivemind-core/raft/"))
        .flat_map(|file| file.lines(&file.text, "Raft may not use", is_bad))
        .collect()
}

fn find_raw_nodes(files: &[File]) -> Vec<Finding> {
    find_outside(files, "RawNode", "hivemind-core/raft/src/raft_node/mod.rs")
}

fn find_bincode(files: &[File]) -> Vec<Finding> {
    find_outside(files, "bincode", "hivemind-core/types/src/wire/codec.rs")
}

/// The crates of roles, as code names them.
fn role_crates() -> Vec<String> {
    let name = |file: &File| {
        let name = file
            .text
            .lines()
            .find_map(|line| line.strip_prefix("name = "))?;
        Some(name.trim_matches('"').replace('-', "_"))
    };
    super::tracked_files::tracked_files()
        .iter()
        .filter(|file| file.path.starts_with("roles/") && file.path.ends_with("/Cargo.toml"))
        .filter_map(name)
        .collect()
}

/// Finds crates of roles in programs and libraries, outside `ROLE_LISTS`.
fn find_role_crates(files: &[File]) -> Vec<Finding> {
    let role_crates = role_crates();
    let names_role = |line: &str| {
        line.contains("hivemind_")
            && role_crates
                .iter()
                .any(|name| rust_source::has_word(line, name))
    };
    let programs = [
        "hivemind-core/",
        "hivemind-node/",
        "hivemind-lite/src/",
        "tests/sim/src/",
    ];
    let others = programs
        .into_iter()
        .flat_map(|folder| rust_files_in(files, folder))
        .filter(|file| !ROLE_LISTS.contains(&file.path.as_str()));
    others
        .flat_map(|file| {
            file.lines(
                rust_source::without_comments(file),
                "names a role; only the lists of roles may",
                names_role,
            )
        })
        .collect()
}

#[test]
fn subsystems_do_not_import_each_other() {
    assert_rule_detects(
        find_subsystem_imports,
        &[
            (
                "hivemind-core/membership/src/events/pull.rs",
                "use crate::control::Control;\n",
            ),
            (
                "hivemind-core/membership/src/events/pull.rs",
                "use crate::{ids::{NodeId, control}, swim::X};\n",
            ),
            (
                "hivemind-core/membership/src/configs/mod.rs",
                "fn f(x: &crate::machine::Machine) {}\n",
            ),
            (
                "hivemind-core/src/copies/repair.rs",
                "use crate::admission::Admission;\n",
            ),
            (
                "hivemind-core/src/copies/repair.rs",
                "use hivemind_membership::swim::Membership;\n",
            ),
            (
                "hivemind-core/src/groups/mod.rs",
                "use crate::copies::RegionCopies;\n",
            ),
            (
                "hivemind-core/membership/src/context/mod.rs",
                "use crate::events::EventLog;\n",
            ),
            (
                "hivemind-core/src/raft/mod.rs",
                "use crate::cluster_state::ClusterState;\n",
            ),
        ],
        &[
            (
                "hivemind-core/membership/src/events/pull.rs",
                "use crate::{events::tail, wire::{events, control}}; // crate::control\n",
            ),
            (
                "hivemind-core/src/machine/mod.rs",
                "use crate::control::Control;\n",
            ),
            (
                "hivemind-core/membership/src/events/tests.rs",
                "use crate::control::Control;\n",
            ),
        ],
    );
    assert_no_findings(find_subsystem_imports);
}

#[test]
fn modules_do_not_import_each_other_in_a_circle() {
    let circle = |files: &[(&str, &str)]| {
        let files: Vec<File> = files
            .iter()
            .map(|(path, text)| File::new(&format!("{CORE}{path}"), text))
            .collect();
        find_circular_imports(&files).len()
    };
    assert_eq!(
        circle(&[
            ("a.rs", "use crate::b::B;\n"),
            ("b.rs", "use crate::{ids, a::A};\n")
        ]),
        2
    );
    assert_eq!(
        circle(&[
            ("a/mod.rs", "use crate::b::B;\n"),
            ("b.rs", "use crate::c;\n"),
            ("c/x.rs", "crate::a::f();\n")
        ]),
        3
    );
    assert_eq!(
        circle(&[
            ("m/a.rs", "use super::b::B;\n"),
            ("m/b.rs", "use super::{Machine, a::A};\n")
        ]),
        2
    );
    assert_eq!(
        circle(&[
            ("m/a.rs", "use super::b::B;\n"),
            ("m/b.rs", "use super::Machine;\n"),
            ("m/mod.rs", "use self::a::A;\n")
        ]),
        0
    );
    assert_eq!(
        circle(&[
            ("m/a.rs", "use super::super::b::B;\n"),
            ("b.rs", "use crate::ids::a;\n"),
            ("ids.rs", "")
        ]),
        0
    );
    assert_no_findings(find_circular_imports);
}

#[test]
fn the_daemon_passes_nothing_of_the_server_on() {
    assert_rule_detects(
        find_exports_of_server,
        &[(
            "hivemind-node/daemon/src/lib.rs",
            "pub use hivemind_server::listen;\n",
        )],
        &[(
            "hivemind-node/daemon/src/lib.rs",
            "use hivemind_server::HttpSettings;\n",
        )],
    );
    assert_no_findings(find_exports_of_server);
}

#[test]
fn raft_does_not_know_members() {
    let file = "hivemind-core/raft/src/a.rs";
    assert_rule_detects(
        find_knowledge_in_raft,
        &[(file, "use hivemind_types::cluster_state::ClusterState;\n")],
        &[(file, "use hivemind_types::ids::NodeId;\n")],
    );
    assert_no_findings(find_knowledge_in_raft);
}

#[test]
fn only_one_file_uses_the_raft_node() {
    assert_rule_detects(
        find_raw_nodes,
        &[("hivemind-core/src/control/mod.rs", "use raft::RawNode;\n")],
        &[
            (
                "hivemind-core/raft/src/raft_node/mod.rs",
                "use raft::RawNode;\n",
            ),
            (
                "hivemind-core/src/control/mod.rs",
                "//! `RawNode` is in `raft_node.rs`\n",
            ),
        ],
    );
    assert_no_findings(find_raw_nodes);
}

#[test]
fn only_one_file_uses_the_encoding_library() {
    assert_rule_detects(
        find_bincode,
        &[("hivemind-node/src/a.rs", "bincode::encode(x);\n")],
        &[("hivemind-core/types/src/wire/codec.rs", "use bincode::X;\n")],
    );
    assert_no_findings(find_bincode);
}

#[test]
fn only_the_lists_of_roles_name_the_crates_of_roles() {
    assert_rule_detects(
        find_role_crates,
        &[
            (
                "hivemind-lite/src/run.rs",
                "let role = hivemind_dns_processor::role::DnsProcessor::new();\n",
            ),
            (
                "hivemind-core/src/role/mod.rs",
                "use hivemind_host::HostRole;\n",
            ),
            (
                "hivemind-node/src/node/mod.rs",
                "use hivemind_basic_roles::observer::Observer;\n",
            ),
        ],
        &[
            (ROLE_LISTS[0], "use hivemind_host::ROLE;\n"),
            (
                "roles/host/tests/files.rs",
                "use hivemind_host::HostRole;\n",
            ),
        ],
    );
    let files = super::tracked_files::tracked_files();
    assert!(
        ROLE_LISTS
            .iter()
            .all(|path| files.iter().any(|file| file.path == *path)),
        "a file of ROLE_LISTS is missing: {ROLE_LISTS:?}"
    );
    assert_no_findings(find_role_crates);
}
