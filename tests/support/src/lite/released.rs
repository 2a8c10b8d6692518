//! The frozen material of released versions. `tests/support/freeze/README.md` describes it.

use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use crate::paths::workspace;
use crate::time_limit::TimedCommand as _;

fn path(commit: &str, name: &str) -> PathBuf {
    workspace("tests/released").join(commit).join(name)
}

/// A directory with `data`, `hosts.d`, and the name and public key of each member in `keys.txt`.
pub fn unpack(commit: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let output = Command::new("tar")
        .args(["--no-same-owner", "-xf"])
        .arg(path(commit, "lite.tar.xz"))
        .current_dir(&folder)
        .timed_output();
    assert!(
        output
            .expect("tar is part of every Debian")
            .status
            .success()
    );
    folder
}

/// The output of a shell script that runs in a directory.
pub fn sh(folder: &Path, script: &str) -> String {
    let output = Command::new("sh")
        .args(["-ec", script])
        .current_dir(folder)
        .timed_output()
        .expect("sh is part of every Debian");
    assert!(output.status.success(), "{output:?}");
    super::text(&output.stdout)
}
