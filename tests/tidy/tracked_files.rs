//! Reads the text files that git tracks, and describes findings in them.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// A text file.
pub(crate) struct File {
    /// Relative to the root of the workspace, with `/` as the separator.
    pub(crate) path: String,
    pub(crate) text: String,
    /// The text without comments and literals, once a rule has asked for it.
    pub(crate) code: OnceLock<String>,
}

impl File {
    pub(crate) fn new(path: &str, text: &str) -> Self {
        File {
            path: path.into(),
            text: text.into(),
            code: OnceLock::new(),
        }
    }

    pub(crate) fn is_rust(&self) -> bool {
        self.path.ends_with(".rs")
    }

    /// Whether the file contains only test code: it is in a `tests` directory, or is named
    /// `tests.rs` or `fixture.rs`.
    pub(crate) fn is_test(&self) -> bool {
        self.path.starts_with("hivemind-core/types/src/testing/")
            || self
                .path
                .split('/')
                .any(|part| matches!(part, "tests" | "tests.rs" | "fixture.rs"))
    }

    /// Returns a finding for each line of `text` that `is_bad` selects.
    pub(crate) fn lines(
        &self,
        text: &str,
        why: &str,
        is_bad: impl Fn(&str) -> bool,
    ) -> Vec<Finding> {
        let numbered = text
            .split('\n')
            .enumerate()
            .filter(|(_, line)| is_bad(line));
        numbered
            .map(|(at, line)| self.finding(Some(at + 1), format!("{why}: {}", line.trim())))
            .collect()
    }

    pub(crate) fn finding(&self, line: Option<usize>, why: impl Into<String>) -> Finding {
        Finding {
            path: self.path.clone(),
            line,
            why: why.into(),
        }
    }
}

/// A place that breaks a rule.
pub(crate) struct Finding {
    path: String,
    line: Option<usize>,
    why: String,
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "{}:{line}: {}", self.path, self.why),
            None => write!(f, "{}: {}", self.path, self.why),
        }
    }
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("the tests crate is in a folder of the workspace")
        .to_owned()
}

/// Returns all text files that git tracks, with their content in the work tree. Omits those of
/// releases, which no rule may change.
pub(crate) fn tracked_files() -> &'static [File] {
    static FILES: OnceLock<Vec<File>> = OnceLock::new();
    FILES.get_or_init(read_files)
}

fn read_files() -> Vec<File> {
    let listed = Command::new("git")
        .args(["ls-files", "-z"])
        .current_dir(root())
        .output()
        .expect("cannot run `git ls-files`");
    assert!(
        listed.status.success(),
        "{}",
        String::from_utf8_lossy(&listed.stderr)
    );
    let listed = String::from_utf8(listed.stdout).expect("paths are UTF-8");
    // A link can name a picture, so other files are listed without a text.
    let read = |path: &str| {
        std::fs::read(root().join(path))
            .ok()
            .map(|bytes| File::new(path, str::from_utf8(&bytes).unwrap_or_default()))
    };
    listed
        .split('\0')
        .filter(|path| !path.is_empty() && !path.starts_with("tests/released/"))
        .filter_map(read)
        .collect()
}
