//! Converts the directory that `hivemind-lite` had in version 96024b3.

use std::path::Path;
use std::{fs, io};

use hivemind_base::atomic_file;

use super::data_folder::{MARKER, copy_ca, copy_file};

const OLD_FORMAT: &str = "hivemind-lite data folder, format 1\n";
const NEW_FORMAT: &str = "hivemind-lite data folder, format 2\n";

/// Files with their old and new names.
const RENAMED: [(&str, &str); 3] = [
    ("birth", "bootstrapping"),
    ("born", "bootstrapped"),
    ("ports", "addresses"),
];

/// Converts a locked directory if it has format 1. Each node converts its own data directory when
/// it starts.
///
/// The old files stay until the format file says that the new ones are complete.
///
/// # Errors
/// The error of the operating system. The next call continues.
pub fn convert_lite_folder(folder: &Path) -> io::Result<()> {
    let format = folder.join("format");
    if fs::read(&format)? == OLD_FORMAT.as_bytes() {
        copy_ca(&folder.join("authority"), &folder.join("ca"))?;
        RENAMED
            .iter()
            .try_for_each(|(old, new)| copy_file(&folder.join(old), &folder.join(new)))?;
        atomic_file::replace(&folder.join(MARKER), b"")?;
        atomic_file::replace(&format, NEW_FORMAT.as_bytes())?;
    }
    if folder.join("authority").exists()
        && fs::read(&format)? == NEW_FORMAT.as_bytes()
        && folder.join(MARKER).exists()
    {
        RENAMED
            .iter()
            .try_for_each(|(old, _)| atomic_file::remove(&folder.join(old)))?;
        fs::remove_dir_all(folder.join("authority"))?;
    }
    Ok(())
}
