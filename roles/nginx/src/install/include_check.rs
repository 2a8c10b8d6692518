//! Tests the includes of this machine for `hivemind check`, without a daemon and without changing what
//! nginx serves.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::PathBuf;

use super::candidate::Candidate;
use super::include_files::IncludeFiles;
use super::program::Program;
use super::{InstallError, InstallFiles, file_error};
use crate::include::{Include, marked_path};

/// The result for the includes that routes have named on this proxy.
#[derive(Debug, Default)]
pub struct IncludeCheck {
    /// How many includes were checked.
    pub files: usize,
    /// Each text names a file, and says what is wrong.
    pub errors: Vec<String>,
    /// Why nginx could not test them, if it could not.
    pub warning: Option<String>,
}

pub(crate) async fn check(files: &InstallFiles, directory: PathBuf) -> IncludeCheck {
    let mut includes = IncludeFiles::new(files);
    includes.set_directory(directory);
    let mut result = IncludeCheck::default();
    for name in includes.known_names() {
        result.files += 1;
        let versions = includes.versions(&name, false);
        let include = match versions.current {
            Ok(include) if versions.last_valid.as_ref() == Some(&include) => continue,
            Ok(include) => include,
            Err(reason) => {
                result
                    .errors
                    .push(format!("the include `{name}`: {reason}"));
                continue;
            }
        };
        let path = includes.path_of(&name).expect("the directory is set");
        match refusal(files, &name, &include).await {
            Ok(None) => {}
            Ok(Some(reason)) => result.errors.push(format!(
                "the include `{name}`: nginx refuses {}: {reason}",
                path.display()
            )),
            Err(error) => {
                result.warning = Some(format!(
                    "nginx has not tested the includes, which needs root: {error}"
                ));
            }
        }
    }
    result
}

/// Why nginx refuses an include in a server beside the installed ones, if it does.
async fn refusal(
    files: &InstallFiles,
    name: &str,
    include: &Include,
) -> Result<Option<String>, InstallError> {
    let main_file = files.read_main_file()?;
    let label = format!("check-{}", std::process::id());
    let candidate = Candidate::new(files, &label, Program::find(&files.program)?, &main_file)?;
    // nginx creates the socket even for a test, and removes it.
    let socket = std::env::temp_dir().join(format!("hivemind-{label}"));
    let installed = fs::read_to_string(&files.config)
        .map_err(|error| file_error("read", &files.config, error))?;
    let paths = own_paths(&installed, name);
    let config = |directives: &str| {
        let mut text = format!(
            "include \"{}\";\nserver {{\nlisten \"unix:{}\";\n",
            files.config.display(),
            socket.display()
        );
        for path in &paths {
            let _ = writeln!(text, "location \"{path}\" {{\n{directives}}}");
        }
        text + "}\n"
    };
    let Err(reason) = candidate.test(&config(&include.directives)).await? else {
        return Ok(None);
    };
    candidate
        .test(&config(""))
        .await?
        .map_err(InstallError::Refused)?;
    // The line number refers to the test file, and not to the operator's.
    let place = format!(" in {}:", files.config.display());
    Ok(Some(
        reason.split(&place).next().unwrap_or(&reason).to_owned(),
    ))
}

/// The paths at which a configuration has an include, without the longer ones, which may only inherit it.
/// If it has none, `/` allows any nested location.
fn own_paths<'a>(config: &'a str, name: &str) -> Vec<&'a str> {
    let all: BTreeSet<&str> = config
        .lines()
        .filter_map(|line| marked_path(line.trim(), name))
        .collect();
    let mut paths = Vec::from_iter(all);
    paths.dedup_by(|longer, shorter| longer.starts_with(*shorter));
    if paths.is_empty() {
        paths.push("/");
    }
    paths
}
