//! Finds the files in `conf.d` and `hosts.d` that look like configuration, but are not read.

use std::fs;
use std::path::Path;

/// Other endings may be backups, or notes.
const MISTAKEN_ENDINGS: [&str; 8] = [
    ".toml.txt",
    ".tml",
    ".conf",
    ".ini",
    ".json",
    ".hcl",
    ".yaml",
    ".yml",
];

/// A warning for each such file in a directory. Whoever reads the directory reports its errors.
pub fn mistaken_files(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut warnings: Vec<String> = entries
        .map(|entry| entry.path())
        .filter(|path| is_mistaken(path))
        .map(|path| {
            format!(
                "{} is not read, because its name does not end with .toml; rename or remove it",
                path.display()
            )
        })
        .collect();
    warnings.sort_unstable();
    warnings
}

fn is_mistaken(path: &Path) -> bool {
    let name = path
        .file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .to_ascii_lowercase();
    !name.starts_with('.') && MISTAKEN_ENDINGS.iter().any(|ending| name.ends_with(ending))
}
