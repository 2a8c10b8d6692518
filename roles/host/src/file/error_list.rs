//! Gives the errors of one host file their lines and columns.

use std::path::Path;

use hivemind_base::toml_reader::{self, KeyError, line_and_column};

use super::error::{FileProblem, HostFileError};

/// The errors found so far in one file, with their byte offsets.
pub(crate) type ErrorList = toml_reader::ErrorList<FileProblem>;

/// Returns the errors in the order of their lines. If there are too many, the last one counts the
/// rest.
pub(super) fn locate(errors: ErrorList, file: &Path, text: &str) -> Vec<HostFileError> {
    let (mut errors, omitted) = errors.into_first();
    if omitted > 0
        && let Some(last) = errors.last_mut()
    {
        last.key.clear();
        last.problem = FileProblem::MoreErrors { count: omitted + 1 };
    }
    let locate = |error: KeyError<FileProblem>| {
        let (line, column) = line_and_column(text, error.position);
        HostFileError {
            file: file.to_owned(),
            line,
            column,
            key: error.key,
            problem: error.problem,
        }
    };
    errors.into_iter().map(locate).collect()
}
