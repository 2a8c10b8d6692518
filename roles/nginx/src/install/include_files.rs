//! Reads the operator's files of directives that routes name, and keeps a copy of each one that
//! nginx has loaded. So an invalid edit changes nothing, also after a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use hivemind_base::text_file;

use super::main_file::matching_files;
use super::{InstallFiles, sandbox};
use crate::include::{Include, NO_RESPONSE, check_syntax};
use crate::includes::{IncludeVersions, Includes};
use crate::syntax::{End, statements};

/// The most bytes of one include, with the files that it includes. Each of its routes gets a copy.
const MAX_BYTES: u64 = 256 << 10;
/// How deeply files may include each other. This ends a loop.
const MAX_DEPTH: usize = 8;

/// The directory of the includes.
#[derive(Debug)]
pub(crate) struct IncludeFiles {
    /// The error says why this process may not use the directory of the setting.
    directory: Result<PathBuf, String>,
    /// The directory of nginx's main file, where the relative paths in a file begin.
    base: PathBuf,
    /// The last valid text of each include that routes have named. It is empty if there was none.
    copies: PathBuf,
    /// Whether the operator's template may have named locations.
    has_own_template: bool,
    /// Whether a file was read that not all users may read.
    pub(super) has_read_private_file: bool,
}

impl IncludeFiles {
    /// Uses the directory `includes` beside the main file of nginx.
    pub(super) fn new(files: &InstallFiles) -> Self {
        let base = files
            .main_file
            .parent()
            .unwrap_or(Path::new("/"))
            .to_owned();
        IncludeFiles {
            directory: Ok(base.join("includes")),
            base,
            copies: files.config.with_extension("includes"),
            has_own_template: files.template.is_some(),
            has_read_private_file: false,
        }
    }

    pub(crate) fn set_directory(&mut self, directory: PathBuf) {
        self.directory = Ok(directory);
    }

    /// Like [`set_directory`](Self::set_directory), for a directory that a process with fewer
    /// privileges has named. Anywhere else, it could write the files itself.
    pub(crate) fn set_requested_directory(&mut self, directory: PathBuf) {
        let leads_upwards = directory
            .components()
            .any(|part| part == Component::ParentDir);
        self.directory = if directory.starts_with(&self.base) && !leads_upwards {
            Ok(directory)
        } else {
            Err(format!(
                "the service hivemind-nginx reads includes only below {}; correct `roles.nginx.includes`",
                self.base.display()
            ))
        };
    }

    /// Reads an include and its copy. `must_respond` says that a route has it without a service.
    pub(super) fn versions(&mut self, name: &str, must_respond: bool) -> IncludeVersions {
        let copy = self.read_text(&self.copies.join(name), 2 * MAX_BYTES).ok();
        let last_valid = copy.filter(|text| !text.is_empty()).map(Include::new);
        let mut current = self.read(name);
        let has_responded = last_valid.as_ref().is_some_and(|last| last.responds_itself);
        if must_respond && has_responded && current.as_ref().is_ok_and(|new| !new.responds_itself) {
            current = Err(NO_RESPONSE.to_owned());
        }
        IncludeVersions {
            current,
            last_valid,
        }
    }

    /// The includes that routes have named.
    pub(super) fn known_names(&self) -> BTreeSet<String> {
        let entries = fs::read_dir(&self.copies).into_iter().flatten().flatten();
        let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
        names.filter(|name| !name.starts_with('.')).collect()
    }

    /// Updates the copies. `loaded` has the includes that nginx has in its configuration.
    pub(super) fn save_copies(
        &self,
        includes: &Includes,
        loaded: &BTreeSet<&str>,
    ) -> io::Result<()> {
        let known = self.known_names();
        let mut changed = BTreeMap::new();
        for (name, versions) in &includes.files {
            match &versions.current {
                Ok(current)
                    if loaded.contains(name.as_str())
                        && versions.last_valid.as_ref() != Some(current) =>
                {
                    changed.insert(name, current.directives.as_str());
                }
                _ if !known.contains(name) => {
                    changed.insert(name, "");
                }
                _ => {}
            }
        }
        let mode = if self.has_read_private_file {
            0o600
        } else {
            0o644
        };
        for (name, text) in changed {
            fs::create_dir_all(&self.copies)?;
            hivemind_base::atomic_file::replace_with_mode(
                &self.copies.join(name),
                text.as_bytes(),
                mode,
            )?;
        }
        // A route may return, so a copy stays as long as the operator has the file.
        for name in known
            .iter()
            .filter(|name| !includes.files.contains_key(*name))
        {
            if self.path_of(name).is_ok_and(|path| !path.exists()) {
                fs::remove_file(self.copies.join(name))?;
            }
        }
        Ok(())
    }

    pub(super) fn path_of(&self, name: &str) -> Result<PathBuf, String> {
        Ok(self.directory.clone()?.join(format!("{name}.conf")))
    }

    /// Reads an include. The error says what to do.
    fn read(&mut self, name: &str) -> Result<Include, String> {
        let path = self.path_of(name)?;
        let mut directives = String::new();
        self.append(&path, 0, &mut directives)?;
        // An editor may have truncated the file in order to save it.
        if directives.trim().is_empty() {
            let path = path.display();
            return Err(format!("{path} is empty; write a directive or a comment"));
        }
        let include = Include::new(directives);
        // nginx would notice that only at a request, and respond with 500.
        match include.named_location() {
            Some(location) if !self.has_own_template => Err(format!(
                "the location `{location}` in {} does not exist; use a path in its place",
                path.display()
            )),
            _ => Ok(include),
        }
    }

    /// Appends the text of a file, with its included files in place. So an edit of any of
    /// them changes the configuration, and their directives replace ours too.
    fn append(&mut self, path: &Path, depth: usize, all: &mut String) -> Result<(), String> {
        let shown = path.display();
        if depth > MAX_DEPTH {
            return Err(format!("{shown} includes itself; remove that line"));
        }
        let text = self
            .read_text(path, MAX_BYTES.saturating_sub(all.len() as u64))
            .map_err(|error| describe(path, &error))?;
        check_syntax(&text).map_err(|(line, message)| format!("{shown}:{line}: {message}"))?;
        let mut copied = 0;
        for statement in statements(&text) {
            let ([name, pattern], End::Semicolon) = (&statement.words[..], statement.end) else {
                continue;
            };
            // nginx itself resolves the patterns that `matching_files` does not know.
            if name != "include" || pattern.contains('[') {
                continue;
            }
            all.push_str(&text[copied..statement.range.start]);
            copied = statement.range.end;
            for file in files_of(self.base.join(pattern)) {
                self.append(&file, depth + 1, all)?;
            }
        }
        all.push_str(&text[copied..]);
        // The last line may be a comment.
        all.push('\n');
        Ok(())
    }

    fn read_text(&mut self, path: &Path, limit: u64) -> io::Result<String> {
        let metadata = fs::metadata(path)?;
        if !metadata.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        if metadata.len() > limit {
            return Err(io::Error::other(format!(
                "an include can have {} KiB; move long lists to a `geo` or `map` block in conf.d",
                MAX_BYTES >> 10
            )));
        }
        self.has_read_private_file |= metadata.mode() & 0o004 == 0;
        let bytes = fs::read(path)?;
        // nginx accepts comments in any encoding.
        let text = text_file::decode(&bytes).unwrap_or_else(|_| String::from_utf8_lossy(&bytes));
        Ok(text.into_owned())
    }
}

/// The files that a directive `include` names, in nginx's order.
fn files_of(pattern: PathBuf) -> Vec<PathBuf> {
    if !pattern.to_string_lossy().contains(['*', '?']) {
        return vec![pattern];
    }
    // A pattern that hides a rule must not pass for one without a match.
    let mut files = matching_files(&pattern).unwrap_or_else(|_| vec![pattern]);
    files.sort_unstable();
    files
}

fn describe(path: &Path, error: &io::Error) -> String {
    if error.kind() == io::ErrorKind::NotFound {
        let reason = format!("{} does not exist; create it", path.display());
        return sandbox::explain_missing(&[path], reason);
    }
    format!("cannot read {}: {error}", path.display())
}

/// The inode and the time of the last change of each file in a directory.
pub(crate) type DirectoryVersion = Vec<(u64, i64, i64)>;

/// This needs no permission to read the files.
pub(crate) fn directory_version(directory: &Path) -> DirectoryVersion {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let files = entries.filter_map(|entry| fs::metadata(entry.path()).ok());
    let mut version: Vec<_> = files
        .map(|file| (file.ino(), file.ctime(), file.ctime_nsec()))
        .collect();
    version.sort_unstable();
    version
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_daemon_can_name_only_a_directory_of_nginx() {
        let root = tempfile::tempdir().unwrap();
        for directory in ["nginx/routes", "nginx-own"] {
            fs::create_dir_all(root.path().join(directory)).unwrap();
            fs::write(root.path().join(directory).join("a.conf"), "deny all;").unwrap();
        }
        let mut files = IncludeFiles::new(&InstallFiles {
            main_file: root.path().join("nginx/nginx.conf"),
            ..InstallFiles::default()
        });
        for (directory, is_read) in [
            ("nginx/routes", true),
            ("nginx-own", false),
            ("nginx/../nginx-own", false),
        ] {
            files.set_requested_directory(root.path().join(directory));
            assert_eq!(files.read("a").is_ok(), is_read, "{directory}");
        }
    }
}
