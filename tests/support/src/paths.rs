//! Finds the files of the workspace and its binaries.

use std::path::{Path, PathBuf};

/// A file or directory, by its path from the root of the workspace.
pub fn workspace(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .unwrap()
        .join(path)
}

/// The directory of the binaries that were built with this one.
pub fn programs_folder() -> PathBuf {
    // A test runs as `target/PROFILE/deps/NAME`.
    std::env::current_exe()
        .unwrap()
        .ancestors()
        .skip(1)
        .find(|folder| !folder.ends_with("deps"))
        .unwrap()
        .to_owned()
}

/// A binary such as `hivemind` or `examples/custom_role`. Cargo builds those of a package before
/// its tests.
pub fn program(name: &str) -> PathBuf {
    let path = programs_folder().join(name);
    assert!(
        path.exists(),
        "{} is missing; add --examples to the cargo command",
        path.display()
    );
    path
}
