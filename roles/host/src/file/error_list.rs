//! Collects the errors of one host file, so that one pass reports all of them.

use std::path::Path;

use hivemind_base::toml_reader::line_and_column;

use super::error::{FileProblem, HostFileError};

/// Maximum number of errors that are reported for one file. If there are more, the last one counts
/// the rest.
pub const MAX_ERRORS: usize = 20;

/// The errors found so far in one file, with their byte offsets and keys.
#[derive(Debug, Default)]
pub(crate) struct ErrorList {
    errors: Vec<(usize, String, PendingProblem)>,
}

#[derive(Debug)]
enum PendingProblem {
    Complete(FileProblem),
    /// Becomes [`FileProblem::DuplicateRecord`] when the line of the first record is known.
    DuplicateRecord {
        first_offset: usize,
    },
}

impl ErrorList {
    /// Adds an error at a byte offset of the file.
    pub(crate) fn add(&mut self, offset: usize, key: impl Into<String>, problem: FileProblem) {
        self.errors
            .push((offset, key.into(), PendingProblem::Complete(problem)));
    }

    /// Adds the error that the record at `offset` is the same as an earlier one.
    pub(crate) fn add_duplicate_record(
        &mut self,
        offset: usize,
        key: impl Into<String>,
        first_offset: usize,
    ) {
        self.errors.push((
            offset,
            key.into(),
            PendingProblem::DuplicateRecord { first_offset },
        ));
    }

    pub(crate) fn len(&self) -> usize {
        self.errors.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.errors.is_empty()
    }

    /// Returns the errors in the order of their lines. If there are more than [`MAX_ERRORS`], the
    /// last one counts the rest.
    pub(crate) fn into_errors(mut self, file: &Path, text: &str) -> Vec<HostFileError> {
        self.errors.sort_by_key(|(offset, ..)| *offset);
        if self.errors.len() > MAX_ERRORS {
            let count = self.errors.len() - (MAX_ERRORS - 1);
            let next_offset = self.errors[MAX_ERRORS - 1].0;
            self.errors.truncate(MAX_ERRORS - 1);
            self.errors.push((
                next_offset,
                String::new(),
                PendingProblem::Complete(FileProblem::MoreErrors { count }),
            ));
        }
        let error = |(offset, key, problem)| {
            let (line, column) = line_and_column(text, offset);
            let problem = match problem {
                PendingProblem::Complete(problem) => problem,
                PendingProblem::DuplicateRecord { first_offset } => FileProblem::DuplicateRecord {
                    line: line_and_column(text, first_offset).0,
                },
            };
            HostFileError {
                file: file.to_owned(),
                line,
                column,
                key,
                problem,
            }
        };
        self.errors.into_iter().map(error).collect()
    }
}
