//! The list of the releases in `tests/released` that share their tests. `96024b3` is converted, and
//! has tests of its own.
//!
//! A release stores only what the earlier ones lack, so the functions here also read those.
//! `tests/support/freeze/README.md` describes the files.

use std::fs;
use std::path::PathBuf;

use crate::paths::workspace;

/// The commits of the releases, the oldest first.
pub const COMMITS: &[&str] = &[
    "f1457315", "f96f4a33", "a46b41d6", "5a38b83d", "733a5fb4", "9a2cf4eb",
];
/// The commit of the last release.
pub const LAST: &str = COMMITS[COMMITS.len() - 1];

/// The files with this name in a release and in the earlier ones, the oldest first. `directory` is
/// a commit, or `COMMIT/CLUSTER` for a further cluster.
fn versions_of(directory: &str, name: &str) -> Vec<PathBuf> {
    let (commit, cluster) = directory.split_once('/').unwrap_or((directory, ""));
    let commits = match COMMITS.iter().position(|listed| *listed == commit) {
        Some(position) => &COMMITS[..=position],
        None => &[commit],
    };
    let releases = workspace("tests/released");
    let files: Vec<PathBuf> = commits
        .iter()
        .map(|commit| releases.join(commit).join(cluster).join(name))
        .filter(|file| file.exists())
        .collect();
    assert!(!files.is_empty(), "{directory} has no file {name}");
    files
}

/// The text of a frozen file. If the release has not changed it, an earlier release has the file.
pub fn read(directory: &str, name: &str) -> String {
    let file = versions_of(directory, name).pop();
    fs::read_to_string(file.expect("the list is not empty")).expect("a frozen text file")
}

/// Repeats items in a module for each release. There, `commit!()` is the name of its directory.
///
/// `in ["COMMIT", …]` before the items selects some releases. A new release needs a rule that names
/// its module, and a place in the last rule and in [`COMMITS`].
#[macro_export]
macro_rules! for_each_release {
    (@module $module:ident $commit:literal $($item:item)*) => {
        mod $module {
            macro_rules! commit {
                () => { $commit };
            }
            $($item)*
        }
    };
    (in ["f1457315"] $($item:item)*) => {
        $crate::for_each_release!(@module f1457315 "f1457315" $($item)*);
    };
    (in ["f96f4a33"] $($item:item)*) => {
        $crate::for_each_release!(@module f96f4a33 "f96f4a33" $($item)*);
    };
    (in ["a46b41d6"] $($item:item)*) => {
        $crate::for_each_release!(@module a46b41d6 "a46b41d6" $($item)*);
    };
    (in ["5a38b83d"] $($item:item)*) => {
        $crate::for_each_release!(@module commit_5a38b83d "5a38b83d" $($item)*);
    };
    (in ["733a5fb4"] $($item:item)*) => {
        $crate::for_each_release!(@module commit_733a5fb4 "733a5fb4" $($item)*);
    };
    (in ["9a2cf4eb"] $($item:item)*) => {
        $crate::for_each_release!(@module commit_9a2cf4eb "9a2cf4eb" $($item)*);
    };
    (in [$first:tt, $($others:tt),+] $($item:item)*) => {
        $crate::for_each_release!(in [$first] $($item)*);
        $crate::for_each_release!(in [$($others),+] $($item)*);
    };
    ($($item:item)*) => {
        $crate::for_each_release! {
            in ["f1457315", "f96f4a33", "a46b41d6", "5a38b83d", "733a5fb4", "9a2cf4eb"]
            $($item)*
        }
    };
}

/// Makes a test for each release from each of these functions, which take its commit.
#[macro_export]
macro_rules! test_each_release {
    ($($test:ident),+ $(,)?) => {
        $crate::for_each_release! {
            $(
                #[test]
                fn $test() {
                    super::$test(commit!());
                }
            )+
        }
    };
}
