//! The standard input of a command, as a part of the signed run.
//!
//! The input is the last environment variable. The directory of the run begins with a path that
//! cannot exist, so a host that does not know about input refuses the command. Only `shellcommand`
//! may have variables and a directory, so no other method can get input.

use std::fs::File;
use std::io::{self, Seek as _, Write as _};

use data_encoding::BASE64;
use hivemind_core::wire::run::RunSpec;
use rustix::fs::{MemfdFlags, memfd_create};

/// The variable with the input, in base64. The program does not get it.
const VARIABLE: &str = "HIVEMIND_STDIN";
/// Precedes the real directory. Older hosts quote it when they refuse the command.
const FOLDER_PREFIX: &str = "/dev/null/upgrade-hivemind-to-use-stdin";

/// Adds input to a valid command of the method `shellcommand`.
pub fn add_input(spec: &mut RunSpec, input: &[u8]) {
    spec.folder = Some(format!(
        "{FOLDER_PREFIX}{}",
        spec.folder.as_deref().unwrap_or_default()
    ));
    spec.environment
        .push((VARIABLE.to_owned(), BASE64.encode(input)));
}

/// The directory that the sender has chosen.
pub fn chosen_folder(spec: &RunSpec) -> Option<&str> {
    let folder = spec.folder.as_deref()?;
    Some(folder.strip_prefix(FOLDER_PREFIX).unwrap_or(folder)).filter(|folder| !folder.is_empty())
}

/// Removes the input from a command, and returns it as a file in memory. The error is for people.
pub(super) fn take_input(spec: &mut RunSpec) -> Result<Option<File>, String> {
    if !spec
        .folder
        .as_ref()
        .is_some_and(|folder| folder.starts_with(FOLDER_PREFIX))
    {
        return Ok(None);
    }
    spec.folder = chosen_folder(spec).map(str::to_owned);
    let encoded = spec.environment.pop_if(|(name, _)| name == VARIABLE);
    let input = encoded.and_then(|(_, encoded)| BASE64.decode(encoded.as_bytes()).ok());
    let input =
        input.ok_or("this host cannot read the input of the command; upgrade hivemind there")?;
    file_with(&input)
        .map(Some)
        .map_err(|error| format!("this host cannot store the input of the command: {error}"))
}

/// Unlike a pipe, the file can be opened as `/dev/stdin` by a program of another user.
fn file_with(content: &[u8]) -> io::Result<File> {
    let mut file = File::from(memfd_create("stdin", MemfdFlags::CLOEXEC)?);
    file.write_all(content)?;
    file.rewind()?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use hivemind_core::wire::run::{MethodName, RunSpecError};

    use super::*;

    #[test]
    fn a_host_gets_the_command_and_the_input_that_were_sent() {
        for folder in [None, Some("/"), Some("/tmp"), Some("/../../tmp")] {
            let mut chosen = RunSpec::program(["cat"]);
            chosen.folder = folder.map(str::to_owned);
            chosen.environment = vec![(VARIABLE.to_owned(), "its own".to_owned())];
            assert!(take_input(&mut chosen.clone()).unwrap().is_none());
            let mut sent = chosen.clone();
            add_input(&mut sent, b"a\0\n");
            assert_eq!(sent.check(), Ok(()));
            assert!(
                !Path::new(sent.folder.as_ref().unwrap()).is_dir(),
                "an older host would run the command"
            );
            assert_eq!(
                io::read_to_string(take_input(&mut sent).unwrap().unwrap()).unwrap(),
                "a\0\n"
            );
            assert_eq!(sent, chosen);
        }
    }

    #[test]
    fn a_command_never_starts_without_its_input_and_other_methods_get_none() {
        let mut spec = RunSpec::new(MethodName::new("backup").unwrap(), ["shop"]);
        add_input(&mut spec, b"a");
        assert_eq!(spec.check(), Err(RunSpecError::NotAShellCommand));
        spec.environment.clear();
        assert!(take_input(&mut spec).is_err());
    }
}
