//! Reads the operator's files of directives that routes name.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use hivemind_types::text_file;

use super::main_file::matching_files;
use super::sandbox;
use crate::include::{Include, check_syntax};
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
    /// Whether a file was read that not all users may read.
    pub(super) has_read_private_file: bool,
}

impl IncludeFiles {
    /// Uses the directory `includes` beside the main file of nginx.
    pub(super) fn new(main_file: &Path) -> Self {
        let base = main_file.parent().unwrap_or(Path::new("/")).to_owned();
        IncludeFiles {
            directory: Ok(base.join("includes")),
            base,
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

    /// Reads an include. The error says what to do.
    pub(super) fn read(&mut self, name: &str) -> Result<Include, String> {
        let path = self.directory.clone()?.join(format!("{name}.conf"));
        let mut directives = String::new();
        self.append(&path, 0, &mut directives)?;
        // An editor may have truncated the file in order to save it.
        if directives.trim().is_empty() {
            let path = path.display();
            return Err(format!("{path} is empty; write a directive or a comment"));
        }
        Ok(Include::new(directives))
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
    files.sort();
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
        let mut files = IncludeFiles::new(&root.path().join("nginx/nginx.conf"));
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
