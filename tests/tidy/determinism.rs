//! Forbids threads, I/O and floats in the core, and I/O in the pure part of a role.
//!
//! `hivemind-core/clippy.toml` forbids single types, such as clocks and hash maps.

use super::tracked_files::{File, Finding};
use super::{assert_no_findings, assert_rule_detects, rust_source};

/// Identifiers that the core must not use.
const BANNED: [&str; 6] = ["f32", "f64", "thread_local", "mpsc", "println", "eprintln"];
/// Modules of the standard library that the core must not use.
const BANNED_PATHS: [&str; 5] = [
    "std::fs",
    "std::thread",
    "std::env",
    "std::process",
    "std::io",
];

fn find_nondeterminism(files: &[File]) -> Vec<Finding> {
    let is_bad = |line: &str| {
        rust_source::words(line).any(|word| BANNED.contains(&word))
            || BANNED_PATHS.iter().any(|path| line.contains(path))
    };
    let core = files.iter().filter(|file| {
        file.is_rust() && file.path.starts_with("hivemind-core/") && !file.is_test()
    });
    core.flat_map(|file| {
        file.lines(
            &rust_source::production_code(file),
            "not deterministic",
            is_bad,
        )
    })
    .collect()
}

/// A role computes its desired state without I/O. The code that applies it is behind the feature
/// `io` of the role's crate, or at the end of the file, from `impl Apply` on.
fn find_io_in_roles(files: &[File]) -> Vec<Finding> {
    const BANNED: [&str; 6] = [
        "tokio",
        "notify",
        "quinn_udp",
        "UdpSocket",
        "TcpListener",
        "rustix",
    ];
    let is_bad = |line: &str| rust_source::words(line).any(|word| BANNED.contains(&word));
    let roles = files
        .iter()
        .filter(|file| file.is_rust() && is_role(file) && !is_behind_io(file, files));
    roles
        .flat_map(|file| {
            file.lines(
                &without_io(pure_part(&rust_source::production_code(file))),
                "I/O in the pure part of a role",
                is_bad,
            )
        })
        .collect()
}

/// Of `base`, only the templates belong to the pure part of a role.
fn is_role(file: &File) -> bool {
    ["roles/", "hivemind-node/base/src/template/"]
        .iter()
        .any(|folder| file.path.starts_with(folder))
}

/// The code before the outer half of a role.
fn pure_part(code: &str) -> &str {
    code.split("\nimpl Apply<").next().unwrap_or(code)
}

const IO: &str = "#[cfg(feature = \"io\")]";

/// Whether the crate root declares this file's module behind the feature `io`.
fn is_behind_io(file: &File, files: &[File]) -> bool {
    let Some((krate, inside)) = file.path.split_once("/src/") else {
        return false;
    };
    let module = inside.split(['/', '.']).next().unwrap_or(inside);
    let root = files
        .iter()
        .find(|root| root.path == format!("{krate}/src/lib.rs"));
    let declared = root
        .map(|root| root.text.replace("pub mod", "mod"))
        .unwrap_or_default();
    declared.contains(&format!("{IO}\nmod {module};"))
}

/// Removes the line after each `cfg` of the feature. Literals are already replaced by spaces, so
/// the name of the feature is missing.
fn without_io(code: &str) -> String {
    let lines: Vec<&str> = code.lines().collect();
    let is_marked = |at: usize| {
        at > 0
            && lines[at - 1]
                .replace(' ', "")
                .starts_with("#[cfg(feature=)]")
    };
    lines
        .iter()
        .enumerate()
        .map(|(at, line)| {
            if is_marked(at) {
                "\n".into()
            } else {
                format!("{line}\n")
            }
        })
        .collect()
}

#[test]
fn the_core_is_deterministic() {
    let path = "hivemind-core/src/a.rs";
    let bad = ["let x: f64 = y;", "use std::fs::read;", "println!();"];
    assert_rule_detects(
        find_nondeterminism,
        &bad.map(|line| (path, line)),
        &[
            (
                path,
                "use std::net::SocketAddr; // not f64\nlet buf64 = 1;\n",
            ),
            ("hivemind-core/src/a/tests.rs", "let x: f64 = y;\n"),
            ("hivemind-node/src/a.rs", "use std::fs::read;\n"),
        ],
    );
    assert_no_findings(find_nondeterminism);
}

#[test]
fn a_role_computes_its_desired_state_without_io() {
    assert_rule_detects(
        find_io_in_roles,
        &[("roles/a/src/zone.rs", "use tokio::net;\n")],
        &[
            (
                "roles/a/src/lib.rs",
                "#[cfg(feature = \"io\")]\npub mod server;\npub mod zone;\n",
            ),
            ("roles/a/src/server/udp.rs", "use tokio::net;\n"),
            (
                "roles/a/src/zone.rs",
                "#[cfg(feature = \"io\")]\nuse tokio::net;\n",
            ),
            (
                "roles/a/src/lib.rs",
                "struct File;\nimpl Apply<u32> for File {\n    fn apply() { tokio::fs::write() }\n}\n",
            ),
        ],
    );
    assert_no_findings(find_io_in_roles);
}
