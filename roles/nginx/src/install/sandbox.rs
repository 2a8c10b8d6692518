//! Explains the errors that the sandbox of `hivemind-nginx.service` causes. An operator cannot
//! reproduce them, because `nginx -t` passes in a shell.

use std::path::{Component, Path, PathBuf};
use std::{env, fs};

/// The directories that the unit hides, each with the setting that reveals it.
const HIDDEN: [(&str, &str); 5] = [
    ("/home", "ProtectHome=read-only"),
    ("/root", "ProtectHome=read-only"),
    ("/run/user", "ProtectHome=read-only"),
    ("/tmp", "PrivateTmp=no"),
    ("/var/tmp", "PrivateTmp=no"),
];
/// Ends a loop of symbolic links.
const MAX_LINKS: usize = 40;

/// Adds advice to an error of `nginx -t`, if the sandbox may have caused it.
pub(super) fn explain_rejection(reason: String) -> String {
    with_advice(Restriction::behind(&reason), reason)
}

/// Adds advice to an error about missing files, if the sandbox hides one of them.
pub(super) fn explain_missing(paths: &[&Path], reason: String) -> String {
    with_advice(paths.iter().copied().find_map(Restriction::hiding), reason)
}

fn with_advice(restriction: Option<Restriction>, reason: String) -> String {
    match restriction {
        // The advice comes first, because a long problem is truncated.
        Some(Restriction { effect, remedy }) if is_sandboxed() => format!(
            "by default, the sandbox of hivemind-nginx.service {effect}; add a drop-in with `systemctl edit hivemind-nginx`, and set \
             `{remedy}` under `[Service]`. Cause: {reason}"
        ),
        _ => reason,
    }
}

/// systemd sets this variable from `RuntimeDirectory=` in the unit.
fn is_sandboxed() -> bool {
    env::var_os("RUNTIME_DIRECTORY")
        .is_some_and(|path| Path::new(&path).ends_with("hivemind-nginx"))
}

/// A rule of the sandbox that affects a file.
struct Restriction {
    effect: String,
    /// The line of a drop-in that lifts it.
    remedy: String,
}

impl Restriction {
    /// The rule that fits an error of nginx. Such errors quote their path.
    fn behind(reason: &str) -> Option<Self> {
        let path = Path::new(reason.split('"').find(|part| part.starts_with('/'))?);
        if reason.contains("Read-only file system") {
            let directory = resolve_links(path).parent()?.display().to_string();
            let quote = if directory.contains(' ') { "\"" } else { "" };
            Some(Restriction {
                effect: "makes most directories read-only".to_owned(),
                remedy: format!("ReadWritePaths={quote}{directory}{quote}"),
            })
        } else if reason.contains("No such file") || reason.contains("Permission denied") {
            Self::hiding(path)
        } else {
            None
        }
    }

    fn hiding(path: &Path) -> Option<Self> {
        let path = resolve_links(path);
        let (directory, remedy) = HIDDEN
            .into_iter()
            .find(|(directory, _)| path.starts_with(directory))?;
        Some(Restriction {
            effect: format!("hides {directory}"),
            remedy: remedy.to_owned(),
        })
    }
}

/// Like [`fs::canonicalize`], but the target need not exist.
fn resolve_links(path: &Path) -> PathBuf {
    let mut path = path.to_owned();
    for _ in 0..MAX_LINKS {
        let followed = path.ancestors().find_map(|link| {
            let target = link.parent()?.join(fs::read_link(link).ok()?);
            Some(target.join(path.strip_prefix(link).ok()?))
        });
        let Some(followed) = followed else { break };
        path.clear();
        for part in followed.components() {
            if part == Component::ParentDir {
                path.pop();
            } else {
                path.push(part);
            }
        }
    }
    path
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn each_restriction_has_its_remedy_and_other_errors_have_none() {
        const MISSING: &str = "2: No such file or directory";
        const READ_ONLY: &str = "30: Read-only file system";
        let directory = tempfile::tempdir().unwrap();
        symlink("/etc/../run/user/1000", directory.path().join("link")).unwrap();
        let linked = directory.path().join("link/a.pem");
        for (path, error, remedy) in [
            ("/var/www/a.log", READ_ONLY, Some("ReadWritePaths=/var/www")),
            (
                "/srv/a b/log",
                READ_ONLY,
                Some("ReadWritePaths=\"/srv/a b\""),
            ),
            ("/run/user/a.pem", MISSING, Some("ProtectHome=read-only")),
            (
                linked.to_str().unwrap(),
                MISSING,
                Some("ProtectHome=read-only"),
            ),
            ("/var/tmp/a/log", MISSING, Some("PrivateTmp=no")),
            ("/homepage/a.pem", MISSING, None),
            ("/run/user/1000", "21: Is a directory", None),
        ] {
            let found = Restriction::behind(&format!("open() \"{path}\" failed ({error})"));
            assert_eq!(found.map(|found| found.remedy).as_deref(), remedy, "{path}");
        }
    }
}
