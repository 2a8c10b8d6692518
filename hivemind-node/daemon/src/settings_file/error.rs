//! Errors of a settings file.

use std::path::{Path, PathBuf};
use std::{fmt, io};

use hivemind_core::printable::is_invisible;
use thiserror::Error;

/// A setting that is not valid, with its place in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidSetting {
    /// The line, from 1. 0 if the setting is not in a file.
    pub line: usize,
    /// The path of the setting: `http.listen`. Empty if the error concerns the whole file.
    pub key: String,
    /// What is wrong, and how to correct it.
    pub problem: String,
}

impl fmt::Display for InvalidSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.line > 0 {
            write!(f, "{}: ", self.line)?;
        }
        if !self.key.is_empty() {
            write_visibly(f, &self.key)?;
            f.write_str(": ")?;
        }
        write_visibly(f, &self.problem)
    }
}

/// Control characters from a file could forge further lines of a log, and invisible ones would make
/// a wrong value look right.
fn write_visibly(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    text.chars().try_for_each(|c| match c {
        _ if c.is_control() => write!(f, "{}", c.escape_debug()),
        _ if is_invisible(c) => write!(f, "{}", c.escape_unicode()),
        _ => write!(f, "{c}"),
    })
}

/// Why settings could not be loaded. Nothing was started.
#[derive(Debug, Error)]
pub enum SettingsFileError {
    /// The file cannot be read.
    #[error("cannot read {}: {source}; create it with `hivemind init` or `hivemind join`, or name another file with --config", path.display())]
    Unreadable {
        /// The settings file.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The file has invalid settings.
    #[error("{}", lines(path, problems))]
    Invalid {
        /// The settings file, or the name of an environment variable.
        path: PathBuf,
        /// The invalid settings, sorted by line.
        problems: Vec<InvalidSetting>,
    },
}

impl SettingsFileError {
    /// An error of a whole file, or of a variable.
    pub(super) fn about(path: &Path, problem: String) -> Self {
        SettingsFileError::Invalid {
            path: path.to_owned(),
            problems: vec![InvalidSetting {
                line: 0,
                key: String::new(),
                problem,
            }],
        }
    }

    /// Whether the settings file does not exist.
    pub fn is_missing(&self) -> bool {
        match self {
            SettingsFileError::Unreadable { source, .. } => {
                source.kind() == io::ErrorKind::NotFound
            }
            SettingsFileError::Invalid { .. } => false,
        }
    }
}

fn lines(path: &Path, problems: &[InvalidSetting]) -> String {
    let line = |problem: &InvalidSetting| {
        format!(
            "{}:{}{problem}",
            path.display(),
            if problem.line > 0 { "" } else { " " }
        )
    };
    let lines: Vec<String> = problems.iter().map(line).collect();
    lines.join("\n")
}
