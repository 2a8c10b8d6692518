//! Lets nginx test a configuration without installing it.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use super::main_file::MainFile;
use super::program::Program;
use super::{InstallError, InstallFiles, PRIVATE_MODE, file_error, sandbox};

/// A new configuration file beside the installed one, and a copy of the main file that includes it.
pub(super) struct Candidate {
    nginx: Program,
    config: PathBuf,
    installed: PathBuf,
    main_copy: PathBuf,
}

impl Candidate {
    /// `label` becomes part of the file names, so that two processes can test at the same time.
    pub(super) fn new(
        files: &InstallFiles,
        label: &str,
        nginx: Program,
        main_file: &MainFile,
    ) -> Result<Self, InstallError> {
        let config = files.config.with_extension(format!("conf.{label}"));
        let main_copy = files
            .main_file
            .with_extension(format!("conf.hivemind-{label}"));
        let text = files.main_text_with(main_file, &config)?;
        let candidate = Candidate {
            nginx,
            config,
            installed: files.config.clone(),
            main_copy,
        };
        // The main file may have secrets that only its owner can read.
        write_private(&candidate.main_copy, &text)?;
        Ok(candidate)
    }

    /// Lets nginx test a configuration. Returns the server names that several sites have. The inner
    /// error is the reason why nginx refuses it.
    pub(super) async fn test(
        &self,
        text: &str,
    ) -> Result<Result<Vec<String>, String>, InstallError> {
        write_private(&self.config, text)?;
        let tested = self.nginx.test(&self.main_copy).await?;
        Ok(tested.map_err(|reason| {
            sandbox::explain_rejection(reason).replace(
                &self.config.display().to_string(),
                &self.installed.display().to_string(),
            )
        }))
    }
}

impl Drop for Candidate {
    fn drop(&mut self) {
        for file in [&self.main_copy, &self.config] {
            // It may not exist.
            let _ = fs::remove_file(file);
        }
    }
}

/// Creates a file that only its owner can read, in place of any former one.
fn write_private(path: &Path, text: &str) -> Result<(), InstallError> {
    let _ = fs::remove_file(path);
    let created = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(PRIVATE_MODE)
        .open(path);
    let written = created.and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|error| file_error("write", path, error))
}
