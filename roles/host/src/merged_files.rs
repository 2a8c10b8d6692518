//! The one host that all files of a directory describe together.
//!
//! The host changes as a whole. While any file has an error or conflicts with another, the
//! published version stays, also after a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

#[cfg(feature = "io")]
use hivemind_sections::catalog::ServiceKey;
use hivemind_types::ids::NodeName;

use crate::file::{HostDefinition, HostFileError, HostFileRules, ParsedFile, merge};
use crate::file_content::{FileContent, is_host_file};
use crate::folder_change::{FolderUpdate, ReportedErrors};

/// A host that is merged from several files, in the order of their names. It does not access the
/// file system: the caller reads the files.
#[derive(Debug)]
pub struct MergedHost {
    name: NodeName,
    rules: HostFileRules,
    files: BTreeMap<PathBuf, Result<ParsedFile, Vec<HostFileError>>>,
    active: ActiveVersion,
    reported: ReportedErrors,
    /// The last successful `merge_with`, until any file changes. A registration tries its file out,
    /// stores it, and then sets it.
    dry_run: Option<Box<DryRun>>,
}

/// A content of one file, and the host with it.
#[derive(Debug)]
#[cfg_attr(
    not(feature = "io"),
    allow(dead_code, reason = "only the role tries files out")
)]
struct DryRun {
    path: PathBuf,
    content: FileContent,
    parsed: ParsedFile,
    merged: HostDefinition,
}

#[derive(Debug, PartialEq, Eq)]
enum ActiveVersion {
    /// The files have never been valid together.
    Unknown,
    /// There are no files: the host publishes nothing.
    Empty,
    /// The merged content of all files.
    Host(Box<HostDefinition>),
}

impl MergedHost {
    /// Creates the host `name`, before any file is read.
    pub fn new(name: NodeName, rules: HostFileRules) -> Self {
        MergedHost {
            name,
            rules,
            files: BTreeMap::new(),
            active: ActiveVersion::Unknown,
            reported: ReportedErrors::default(),
            dry_run: None,
        }
    }

    /// The active version, if the files have been valid together.
    pub fn host(&self) -> Option<&HostDefinition> {
        match &self.active {
            ActiveVersion::Host(host) => Some(host),
            ActiveVersion::Unknown | ActiveVersion::Empty => None,
        }
    }

    /// Updates the host from files that were read again and files that were removed. Other files
    /// keep their state. Paths that are not [host files](is_host_file) are ignored.
    ///
    /// [`FolderUpdate::removed`] contains the host if there are no files. This includes the first
    /// call: it withdraws what an earlier process published.
    pub fn update(
        &mut self,
        mut read: BTreeMap<PathBuf, FileContent>,
        removed: &BTreeSet<PathBuf>,
    ) -> FolderUpdate {
        read.retain(|path, _| is_host_file(path));
        self.update_all(read, removed)
    }

    /// Like [`update`](Self::update), but accepts any file name.
    pub(crate) fn update_all(
        &mut self,
        read: BTreeMap<PathBuf, FileContent>,
        removed: &BTreeSet<PathBuf>,
    ) -> FolderUpdate {
        self.dry_run = None;
        self.files.retain(|path, _| !removed.contains(path));
        for (path, content) in read {
            self.add_file(&path, &content);
        }
        self.activate(self.merge())
    }

    /// Continues with the result of merging the present files.
    fn activate(&mut self, merged: Result<HostDefinition, Vec<HostFileError>>) -> FolderUpdate {
        let mut change = FolderUpdate::default();
        let errors = match merged {
            Ok(host) => {
                let version = if self.files.is_empty() {
                    ActiveVersion::Empty
                } else {
                    ActiveVersion::Host(Box::new(host))
                };
                if version != self.active {
                    self.active = version;
                    match &self.active {
                        ActiveVersion::Host(host) => change.changed.push((**host).clone()),
                        ActiveVersion::Unknown | ActiveVersion::Empty => {
                            change.removed.push(self.name.clone())
                        }
                    }
                }
                Vec::new()
            }
            Err(errors) => errors,
        };
        self.reported.update(errors, &mut change);
        change
    }

    /// Merges all files, or returns all their errors.
    fn merge(&self) -> Result<HostDefinition, Vec<HostFileError>> {
        let valid: Vec<&ParsedFile> = self
            .files
            .values()
            .filter_map(|file| file.as_ref().ok())
            .collect();
        let mut errors: Vec<HostFileError> = self
            .files
            .values()
            .filter_map(|file| file.as_ref().err())
            .flatten()
            .cloned()
            .collect();
        match merge(&self.name, &valid, &self.rules) {
            Ok(host) if errors.is_empty() => return Ok(host),
            Ok(_) => {}
            Err(conflicts) => errors.extend(conflicts),
        }
        Err(errors)
    }

    /// Continues with the version that was active before a restart, until the files are valid
    /// together.
    #[cfg(feature = "io")]
    pub(crate) fn continue_with(&mut self, host: HostDefinition) {
        self.active = ActiveVersion::Host(Box::new(host));
    }

    /// Whether a file has errors by itself.
    #[cfg(feature = "io")]
    pub(crate) fn is_invalid(&self, path: &Path) -> bool {
        self.files.get(path).is_some_and(Result::is_err)
    }

    /// Adds a file, also from outside the directory. The next update merges it with the others.
    pub(crate) fn add_file(&mut self, path: &Path, content: &FileContent) {
        self.dry_run = None;
        let parsed = content
            .bytes(path)
            .and_then(|bytes| ParsedFile::parse(path, bytes, &self.name, &self.rules));
        self.files.insert(path.to_owned(), parsed);
    }

    /// Replaces a file outside the directory, or removes it.
    #[cfg(feature = "io")]
    pub(crate) fn set_file(&mut self, path: &Path, content: Option<&FileContent>) -> FolderUpdate {
        if let Some(dry_run) = self.dry_run.take()
            && dry_run.path == path
            && Some(&dry_run.content) == content
        {
            self.files.insert(dry_run.path, Ok(dry_run.parsed));
            return self.activate(Ok(dry_run.merged));
        }
        match content {
            Some(content) => self.add_file(path, content),
            None => drop(self.files.remove(path)),
        }
        self.update_all(BTreeMap::new(), &BTreeSet::new())
    }

    /// The errors of all files.
    #[cfg(feature = "io")]
    pub(crate) fn errors(&self) -> Vec<HostFileError> {
        self.merge().err().unwrap_or_default()
    }

    /// What the files would be if one of them had this content, or did not exist. Changes nothing.
    #[cfg(feature = "io")]
    pub(crate) fn merge_with(
        &mut self,
        path: &Path,
        content: Option<&FileContent>,
    ) -> Result<HostDefinition, Vec<HostFileError>> {
        let before = self.files.remove(path);
        if let Some(content) = content {
            self.add_file(path, content);
        }
        let merged = self.merge();
        let tried = match before {
            Some(before) => self.files.insert(path.to_owned(), before),
            None => self.files.remove(path),
        };
        if let (Some(content), Some(Ok(parsed)), Ok(merged)) = (content, tried, &merged) {
            self.dry_run = Some(Box::new(DryRun {
                path: path.to_owned(),
                content: content.clone(),
                parsed,
                merged: merged.clone(),
            }));
        }
        merged
    }

    /// Where a service is defined in another file than `except`: `file:line`.
    #[cfg(feature = "io")]
    pub(crate) fn location_of(&self, service: &ServiceKey, except: &Path) -> Option<String> {
        let others = self.files.iter().filter(|(path, _)| *path != except);
        others
            .filter_map(|(_, file)| file.as_ref().ok())
            .find_map(|file| file.location_of(service))
    }
}

#[cfg(feature = "io")]
#[cfg(test)]
mod tests {
    use super::*;

    fn service(name: &str) -> FileContent {
        FileContent::Bytes(format!("[[service]]\nname = \"{name}\"\nport = 80\n").into_bytes())
    }

    #[test]
    fn a_trial_counts_only_for_the_same_content_and_the_same_other_files() {
        let mut host = MergedHost::new(
            NodeName::new("web1").unwrap(),
            HostFileRules::new("hive.").unwrap(),
        );
        let path = Path::new("registered.toml");
        let names = |update: FolderUpdate| {
            Vec::from_iter(
                update.changed[0]
                    .services
                    .entries
                    .iter()
                    .map(|entry| entry.name.clone()),
            )
        };
        for (tried, stored) in [("a", "a"), ("b", "c")] {
            host.merge_with(path, Some(&service(tried))).unwrap();
            assert_eq!(names(host.set_file(path, Some(&service(stored)))), [stored]);
        }
        host.merge_with(path, Some(&service("d"))).unwrap();
        host.update_all(
            BTreeMap::from([("edited.toml".into(), service("e"))]),
            &BTreeSet::new(),
        );
        assert_eq!(names(host.set_file(path, Some(&service("d")))), ["e", "d"]);
    }
}
