//! Finds the commit for `--version` of an optimized build.

use std::path::Path;
use std::process::Command;

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git")
        .args(arguments)
        .output()
        .ok()
        .filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}

/// The commit of the checkout. A copy of the source may be inside another repository, which does
/// not track it.
fn commit_of_checkout() -> Option<String> {
    git(&["ls-files", "--error-unmatch", "build.rs"])?;
    // Each commit changes one of them. Cargo would run this script for every build if it watched a
    // missing file.
    let branch = git(&["symbolic-ref", "HEAD"]).unwrap_or_else(|| "HEAD".to_owned());
    let files = ["HEAD", "logs/HEAD", &branch]
        .into_iter()
        .filter_map(|name| git(&["rev-parse", "--git-path", name]));
    files
        .filter(|path| Path::new(path).exists())
        .for_each(|path| println!("cargo::rerun-if-changed={path}"));
    git(&["rev-parse", "HEAD"])
}

/// The commit that `cargo package` has noted.
fn commit_of_package() -> Option<String> {
    let text = std::fs::read_to_string(".cargo_vcs_info.json").ok()?;
    Some(text.split_once("\"sha1\"")?.1.split('"').nth(1)?.to_owned())
}

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    // Otherwise each commit would rebuild the binaries, and all tests that use them.
    if std::env::var("PROFILE").as_deref() == Ok("debug") {
        println!("cargo::rustc-env=HIVEMIND_COMMIT=debug build");
        return;
    }
    let commit = commit_of_package().or_else(commit_of_checkout);
    println!(
        "cargo::rustc-env=HIVEMIND_COMMIT={}",
        commit
            .as_deref()
            .and_then(|commit| commit.get(..8))
            .unwrap_or("unknown commit")
    );
}
