//! Keeps secrets on standard output from other users.

use std::io;

use rustix::fs::{FileType, Mode, fchmod, fstat};

use crate::error::CliError;

/// The mode of a file with secrets, unless the user chooses one.
pub(crate) const PRIVATE_MODE: u32 = 0o600;

/// Whether a mode gives all users access.
pub(crate) fn is_public(mode: u32) -> bool {
    mode & 0o007 != 0
}

/// If standard output is a file to which all users have access, gives it the private mode. A shell
/// creates such a file for `>`. Call this before the first secret is printed.
pub(crate) fn make_stdout_private() -> Result<(), CliError> {
    let is_public_file = fstat(io::stdout()).is_ok_and(|found| {
        FileType::from_raw_mode(found.st_mode) == FileType::RegularFile && is_public(found.st_mode)
    });
    if !is_public_file {
        return Ok(());
    }
    fchmod(io::stdout(), Mode::from_raw_mode(PRIVATE_MODE)).map_err(|error| {
        CliError::Refused(format!(
            "the output has secrets, but all users can read its file, and its mode cannot be changed: {error}; write to a file of your own"
        ))
    })
}
