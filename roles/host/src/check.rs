//! Checks host files without publishing them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fmt, fs, io};

use hivemind_sections::dns_names;
use hivemind_types::ids::NodeName;

use crate::file::{FileProblem, HostDefinition, HostFileError, HostFileRules, declared_name};
use crate::file_content::{FileContent, is_host_file};
use crate::host_set::HostSet;
use crate::merged_files::MergedHost;
use crate::watch::scan;

/// The result of a check. Its text has one line per error: `file:line: key: message`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckResult {
    /// The number of files that were checked.
    pub files: usize,
    /// All errors, by file and line.
    pub errors: Vec<HostFileError>,
    /// The host that the files describe together, if they are valid.
    pub host: Option<HostDefinition>,
}

impl CheckResult {
    fn new(files: usize, mut errors: Vec<HostFileError>) -> Self {
        // The sort is stable: the errors of one file stay in the order of its lines.
        errors.sort_by(|a, b| a.file.cmp(&b.file));
        CheckResult {
            files,
            errors,
            host: None,
        }
    }

    /// Whether there are no errors.
    pub fn is_clean(&self) -> bool {
        self.errors.is_empty()
    }
}

impl fmt::Display for CheckResult {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.errors
            .iter()
            .try_for_each(|error| writeln!(f, "{error}"))
    }
}

/// Checks files, and all host files of directories. Each file must describe one host, and no two
/// files the same one.
///
/// A file can have any extension here. A directory without host files is an error.
pub fn check(paths: &[PathBuf], rules: &HostFileRules) -> CheckResult {
    let (contents, mut errors) = read_all(paths);
    let files = contents.len();
    errors.extend(
        HostSet::new(rules.clone())
            .update_all(contents, &BTreeSet::new())
            .errors,
    );
    CheckResult::new(files, errors)
}

/// Like [`check`], but all files together must describe the one host `name`.
pub fn check_merged(paths: &[PathBuf], name: &NodeName, rules: &HostFileRules) -> CheckResult {
    let (contents, mut errors) = read_all(paths);
    let files = contents.len();
    let mut host = MergedHost::new(name.clone(), rules.clone());
    errors.extend(host.update_all(contents, &BTreeSet::new()).errors);
    CheckResult {
        host: host.host().cloned(),
        ..CheckResult::new(files, errors)
    }
}

/// Reads files and the host files of directories. Returns an error for each directory without host
/// files.
fn read_all(paths: &[PathBuf]) -> (BTreeMap<PathBuf, FileContent>, Vec<HostFileError>) {
    let mut contents = BTreeMap::new();
    let mut errors = Vec::new();
    for path in paths {
        match host_files(path) {
            Ok(files) if files.is_empty() => {
                errors.push(HostFileError::of_file(path, FileProblem::NoHostFiles))
            }
            Ok(files) => contents.extend(files.into_iter().map(|file| (file.clone(), read(&file)))),
            Err(error) => {
                contents.insert(path.clone(), error.into());
            }
        }
    }
    (contents, errors)
}

fn host_files(path: &Path) -> io::Result<Vec<PathBuf>> {
    if !fs::metadata(path)?.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let entries: Vec<PathBuf> = fs::read_dir(path)?
        .map(|entry| Ok(path.join(entry?.file_name())))
        .collect::<io::Result<_>>()?;
    Ok(entries
        .into_iter()
        .filter(|entry| is_host_file(entry))
        .collect())
}

/// The host that a file describes, even if the file has errors: its `name`, or else its file name.
pub fn host_of_file(path: &Path) -> Option<NodeName> {
    let declared = read(path).bytes(path).ok().and_then(declared_name);
    let name = declared.as_deref().or_else(|| path.file_stem()?.to_str())?;
    dns_names::parse_label(name, dns_names::MAX_LABEL).ok()
}

fn read(path: &Path) -> FileContent {
    let content = fs::metadata(path).and_then(|metadata| scan::read(path, &metadata));
    content.unwrap_or_else(FileContent::from)
}
