//! The files of the release.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::paths::{program, programs_folder, workspace};
use hivemind_test_support::time_limit::TimedCommand as _;

/// The directory with the release, which is built once.
pub(crate) fn folder() -> &'static Path {
    static PATH: OnceLock<PathBuf> = OnceLock::new();
    PATH.get_or_init(|| {
        std::env::var_os("RELEASE_FOLDER").map_or_else(package_built_program, PathBuf::from)
    })
}

fn package_built_program() -> PathBuf {
    let folder = programs_folder().join("dist");
    CommandOutput::new(
        &script()
            .arg("--program")
            .arg(program("hivemind-lite"))
            .arg(&folder)
            .timed_output()
            .unwrap(),
    )
    .success();
    folder
}

fn script() -> Command {
    Command::new(workspace("hivemind-node/packaging/release"))
}

#[test]
fn the_checksums_cover_the_archive_the_package_and_the_image() {
    let output = Command::new("sha256sum")
        .args(["--check", "SHA256SUMS"])
        .current_dir(folder())
        .timed_output()
        .unwrap();
    let checked = CommandOutput::new(&output).success();
    for ending in [".tar.gz: ", ".deb: ", ".oci.tar: "] {
        assert_eq!(checked.matches(ending).count(), 1, "{checked}");
    }
    for file in [
        "man/man1/hivemind-init.1",
        "man/man1/hivemind-lite.1",
        "man/man8/hivemind-node.8",
        "completions/_hivemind",
    ] {
        assert!(folder().join(file).is_file(), "{file}");
    }
}

#[test]
fn wrong_arguments_build_nothing() {
    for arguments in [
        &["--program"][..],
        &["--program", "missing"],
        &["--help"],
        &["one", "two"],
        &["--arch"],
        &["--arch", "sparc"],
    ] {
        assert_eq!(
            CommandOutput::new(&script().args(arguments).timed_output().unwrap()).status,
            2,
            "{arguments:?}"
        );
    }
}

fn shell(script: &str) -> String {
    CommandOutput::new(
        &Command::new("sh")
            .args(["-ec", script])
            .current_dir(folder())
            .timed_output()
            .unwrap(),
    )
    .success()
}

#[test]
fn the_release_has_the_licences_of_all_that_is_linked() {
    let notices = shell(
        "dpkg-deb --fsys-tarfile *.deb | tar -xO ./usr/share/doc/hivemind/third-party/NOTICES",
    );
    // lz4 is C code inside a crate, and the crate fxhash has no file with its licence.
    for part in [
        "== libc6 ",
        "== foca ",
        "== imbl ",
        "== fxhash ",
        "Yann Collet",
        "Mozilla Public License Version 2.0",
        "GNU LESSER GENERAL",
    ] {
        assert!(notices.contains(part), "{part}");
    }
}
