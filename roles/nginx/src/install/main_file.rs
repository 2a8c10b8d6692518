//! Reads the operator's main configuration file of nginx: where it includes the file of hivemind,
//! and where the process id is.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::http_block::HttpBlock;
use crate::syntax::{End, Statement, statements};

/// How deeply the files of the operator are followed. This ends a loop, which nginx then reports.
const MAX_DEPTH: usize = 4;

/// The main configuration file, usually `/etc/nginx/nginx.conf`.
#[derive(Clone, Debug)]
pub(crate) struct MainFile {
    path: PathBuf,
    text: String,
}

impl MainFile {
    pub(crate) fn read(path: &Path) -> io::Result<Self> {
        Ok(MainFile {
            path: path.to_owned(),
            text: read(path)?,
        })
    }

    /// The value of the directive `pid`.
    pub(crate) fn pid_file(&self) -> Option<PathBuf> {
        let directives = directives(&self.text);
        directives
            .iter()
            .find(|directive| directive.words[0] == "pid")
            .and_then(|pid| pid.words.get(1))
            .map(|path| self.absolute(path))
    }

    /// The value of the directive `worker_processes`. `None`: one for each CPU.
    pub(crate) fn workers(&self) -> Option<usize> {
        match directives(&self.text)
            .iter()
            .find(|directive| directive.words[0] == "worker_processes")
        {
            Some(directive) => directive.words.get(1)?.parse().ok(),
            None => Some(1),
        }
    }

    /// What this file sets, with those that it includes. Ignores `own`, the file of hivemind.
    pub(crate) fn http_block(&self, own: &Path) -> HttpBlock {
        let mut http = HttpBlock::default();
        self.scan(&self.text, own, 0, &mut Vec::new(), &mut http);
        http
    }

    fn scan(
        &self,
        text: &str,
        own: &Path,
        depth: usize,
        blocks: &mut Vec<String>,
        http: &mut HttpBlock,
    ) {
        for statement in statements(text) {
            match (statement.end, &statement.words[..]) {
                (End::Open, _) => blocks.push(statement.name().to_owned()),
                (End::Close, _) => drop(blocks.pop()),
                (_, [name, pattern]) if name == "include" && depth < MAX_DEPTH => {
                    // nginx reports a file that cannot be read.
                    let files = matching_files(&self.absolute(pattern)).unwrap_or_default();
                    for text in files
                        .iter()
                        .filter(|file| *file != own)
                        .flat_map(|file| read(file))
                    {
                        self.scan(&text, own, depth + 1, blocks, http);
                    }
                }
                (_, words) => http.add(words, blocks),
            }
        }
    }

    /// Returns the text of a copy that includes `candidate` instead of `file`. `None` if this file
    /// does not include `file`.
    ///
    /// The copy must be in the same directory, because nginx resolves relative paths from there.
    pub(crate) fn with_candidate(
        &self,
        file: &Path,
        candidate: &Path,
    ) -> io::Result<Option<String>> {
        let directives = directives(&self.text);
        let includes = directives
            .iter()
            .filter(|directive| directive.words[0] == "include");
        let mut matching =
            includes.filter_map(|include| Some((include, self.absolute(include.words.get(1)?))));
        let Some((include, pattern)) = matching.find(|(_, pattern)| matches_path(pattern, file))
        else {
            return Ok(None);
        };
        let mut files = matching_files(&pattern)?;
        files.push(file.to_owned());
        files.sort_unstable();
        files.dedup();
        let lines = files.iter().map(|path| {
            format!(
                "include \"{}\";",
                if path == file { candidate } else { path }.display()
            )
        });
        let includes: Vec<String> = lines.collect();
        let before = &self.text[..include.range.start];
        let after = &self.text[include.range.end..];
        Ok(Some(format!("{before}{}{after}", includes.join(" "))))
    }

    fn absolute(&self, path: &str) -> PathBuf {
        self.path.parent().unwrap_or(Path::new("/")).join(path)
    }
}

/// nginx accepts comments in any encoding.
fn read(path: &Path) -> io::Result<String> {
    fs::read(path).map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
}

/// The simple directives of a configuration file. Directives that open a block are left out.
fn directives(text: &str) -> Vec<Statement> {
    let mut all = statements(text);
    all.retain(|statement| statement.end == End::Semicolon && !statement.words.is_empty());
    all
}

/// The files that match a pattern with `*` and `?` in its last component.
pub(super) fn matching_files(pattern: &Path) -> io::Result<Vec<PathBuf>> {
    let paths =
        fs::read_dir(pattern.parent().unwrap_or(Path::new("/")))?.map(|entry| Ok(entry?.path()));
    paths
        .filter(|path| {
            path.as_ref()
                .map_or(true, |path| matches_path(pattern, path))
        })
        .collect()
}

/// Whether `path` matches a pattern with `*` and `?` in its last component.
fn matches_path(pattern: &Path, path: &Path) -> bool {
    fn name(path: &Path) -> &[u8] {
        path.file_name()
            .map(OsStr::as_encoded_bytes)
            .unwrap_or_default()
    }
    let is_hidden = name(path).starts_with(b".") && !name(pattern).starts_with(b".");
    pattern.parent() == path.parent() && !is_hidden && matches_name(name(pattern), name(path))
}

fn matches_name(pattern: &[u8], name: &[u8]) -> bool {
    match (pattern.split_first(), name.split_first()) {
        (Some((b'*', rest)), _) => {
            matches_name(rest, name)
                || name
                    .split_first()
                    .is_some_and(|(_, name)| matches_name(pattern, name))
        }
        (Some((expected, pattern)), Some((found, name))) => {
            (expected == found || *expected == b'?') && matches_name(pattern, name)
        }
        (None, None) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn main_file(folder: &Path, text: &str) -> MainFile {
        MainFile {
            path: folder.join("nginx.conf"),
            text: text.to_owned(),
        }
    }

    #[test]
    fn a_copy_includes_the_candidate_in_place_of_the_file() {
        let folder = tempfile::tempdir().unwrap();
        let conf = folder.path().join("conf.d");
        fs::create_dir(&conf).unwrap();
        for name in ["a.conf", "z.conf", "old.txt", ".hidden.conf"] {
            fs::write(conf.join(name), "").unwrap();
        }
        let main = main_file(
            folder.path(),
            "pid \"run/x.pid\"; # include conf.d/*.conf;\nhttp { include mime.types;\n include conf.d/*.conf; }\n",
        );
        assert_eq!(main.pid_file(), Some(folder.path().join("run/x.pid")));
        let copy = main
            .with_candidate(&conf.join("hivemind.conf"), Path::new("/new"))
            .unwrap()
            .unwrap();
        let include = |name: &str| format!("include \"{}\";", conf.join(name).display());
        let includes = format!(
            "{} include \"/new\"; {}",
            include("a.conf"),
            include("z.conf")
        );
        assert_eq!(
            copy,
            main.text
                .replace("\n include conf.d/*.conf;", &format!("\n {includes}"))
        );
        assert_eq!(
            main.with_candidate(&folder.path().join("hivemind.conf"), Path::new("/new"))
                .unwrap(),
            None
        );
    }
}
