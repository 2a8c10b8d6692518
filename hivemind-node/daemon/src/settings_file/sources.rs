//! Collects the settings of a host from all places. A later one wins:
//!
//! 1. `settings.toml` in the data directory: the options with which the host has joined
//! 2. `node.toml`, and `conf.d/*.toml` beside it. These must not disagree
//! 3. environment variables

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::{fs, io};

use hivemind_base::atomic_file::read_text;
use hivemind_base::toml_reader::is_toml_file;
use hivemind_core::role::SettingValue;
use hivemind_runtime::Seed;

use super::assignment::{Assignment, VARIABLE_PREFIX};
use super::error::SettingsFileError;
use super::node_settings::{SOCKET_FILE, read_seeds};
use super::schema::{DEFAULT_CONFIG, DEFAULT_DATA_DIR, SERVICE_SOCKET, TOKEN_FILE};
use super::template::settings_template;
use super::toml_document::SettingsDocument;
use crate::mistaken_files::mistaken_files;

/// The file in the data directory with the options of `hivemind join`.
pub(super) const KEPT_FILE: &str = "settings.toml";
/// The directory with further settings files, beside `node.toml`.
const FOLDER: &str = "conf.d";
/// The container image sets this variable, because only its data directory is in a volume.
const VOLUME_VARIABLE: &str = "HIVEMIND_OPTIONS_IN_DATA_DIR";
/// The origin of options.
const OPTIONS: &str = "the command line";

/// The texts of all settings of a host.
#[derive(Clone, Debug)]
pub struct SettingsSources {
    config: PathBuf,
    files: Vec<(PathBuf, String)>,
    /// Each with the name of its variable, or [`OPTIONS`].
    overrides: Vec<(String, Assignment)>,
    /// The warnings about files in `conf.d` that are not read, although they look like settings.
    mistaken_files: Vec<String>,
    /// The names of the variables that have no text.
    empty_variables: BTreeSet<String>,
    /// Members of the cluster. The default address is the one on the way to them.
    pub peers: Vec<SocketAddr>,
}

impl SettingsSources {
    /// Reads the sources. `config` may be missing if the host has other settings, or a join token.
    ///
    /// # Errors
    /// A file cannot be read, or a variable is unknown.
    pub fn read(config: &Path) -> Result<Self, SettingsFileError> {
        let sources = SettingsSources::read_optional(config)?;
        let has_options = sources.keeps_options_in_data_dir()
            && Path::new(DEFAULT_DATA_DIR).join(KEPT_FILE).exists();
        if sources.files.is_empty()
            && sources.overrides.is_empty()
            && !has_options
            && !config.with_file_name(TOKEN_FILE).exists()
        {
            return Err(SettingsFileError::Unreadable {
                path: config.to_owned(),
                source: rustix::io::Errno::NOENT.into(),
            });
        }
        Ok(sources)
    }

    /// Like [`read`](Self::read), for a host that may have no settings yet.
    ///
    /// # Errors
    /// A file cannot be read, or a variable is unknown.
    pub fn read_optional(config: &Path) -> Result<Self, SettingsFileError> {
        let (sources, errors) = SettingsSources::read_readable(config);
        errors.into_iter().next().map_or(Ok(sources), Err)
    }

    /// Reads what it can, and returns the errors of the rest.
    pub(super) fn read_readable(config: &Path) -> (Self, Vec<SettingsFileError>) {
        let mut files = Vec::new();
        let mut overrides = Vec::new();
        let mut errors = Vec::new();
        match read_text(config) {
            Ok(text) => files.push((config.to_owned(), text)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(source) => errors.push(SettingsFileError::Unreadable {
                path: config.to_owned(),
                source,
            }),
        }
        let further = files_in(&config.with_file_name(FOLDER))
            .map_err(|error| errors.push(error))
            .unwrap_or_default();
        let mistaken_files = mistaken_files(&config.with_file_name(FOLDER));
        for path in further.into_iter().filter(|path| is_toml_file(path)) {
            match read_text(&path) {
                Ok(text) => files.push((path, text)),
                Err(error) => errors.push(unreadable(&path, &error)),
            }
        }
        let variables: BTreeSet<_> = std::env::vars_os()
            .filter_map(|(name, text)| Some((name.into_string().ok()?, text)))
            .collect();
        let mut empty_variables = BTreeSet::new();
        for (name, text) in variables
            .iter()
            .filter(|(name, _)| name.starts_with(VARIABLE_PREFIX))
        {
            if text.as_encoded_bytes().trim_ascii().is_empty() {
                empty_variables.insert(name.clone());
            }
            match text
                .to_str()
                .ok_or_else(|| "it is not UTF-8".to_owned())
                .and_then(|text| Assignment::of_variable(name, text))
            {
                Ok(assignments) => overrides.extend(
                    assignments
                        .into_iter()
                        .map(|assignment| (name.clone(), assignment)),
                ),
                Err(problem) => errors.push(SettingsFileError::about(Path::new(name), problem)),
            }
        }
        (
            SettingsSources {
                config: config.to_owned(),
                files,
                overrides,
                mistaken_files,
                empty_variables,
                peers: Vec::new(),
            },
            errors,
        )
    }

    /// What is valid, but probably a mistake, and what to do about it.
    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = self.mistaken_files.clone();
        // A shell or a container file passes an empty text for a variable of its own that is not
        // set.
        let of_files = SettingsSources {
            overrides: Vec::new(),
            ..self.clone()
        }
        .document()
        .0;
        for (variable, Assignment { path, value }) in self
            .overrides
            .iter()
            .filter(|(origin, _)| self.empty_variables.contains(origin))
        {
            let Some(replaced) = of_files.peek(path, |value| Ok(value.clone())) else {
                continue;
            };
            if value.as_ref() != Some(&replaced) {
                let empty = if matches!(replaced, SettingValue::List(_)) {
                    "[]"
                } else {
                    "\"\""
                };
                warnings.push(format!(
                    "{variable} is empty, and so `{path}` is empty in place of {replaced}; remove the variable, or set it to {empty} if that is intended"
                ));
            }
        }
        warnings
    }

    /// The path of `node.toml`.
    pub fn config(&self) -> &Path {
        &self.config
    }

    /// Whether `node.toml` exists.
    pub fn has_config(&self) -> bool {
        self.files
            .first()
            .is_some_and(|(path, _)| *path == self.config)
    }

    /// Whether `node.toml` exists, and is more than the empty template that the daemon writes after
    /// a join.
    pub(crate) fn has_edited_config(&self) -> bool {
        self.has_config() && self.files[0].1 != settings_template::<&str>(&[])
    }

    /// Whether a missing `node.toml` stays missing, because it would be lost with its container.
    pub fn keeps_options_in_data_dir(&self) -> bool {
        std::env::var_os(VOLUME_VARIABLE).is_some_and(|value| value == "1")
            && self.config == Path::new(DEFAULT_CONFIG)
            && self.document().1 == Path::new(DEFAULT_DATA_DIR)
    }

    /// The setting `seeds`. Empty if it is invalid.
    pub fn seeds(&self) -> Vec<Seed> {
        self.document()
            .0
            .peek("seeds", read_seeds)
            .unwrap_or_default()
    }

    /// The socket of the daemon if no readable source names one.
    pub(super) fn default_socket(&self, data_dir: &Path) -> PathBuf {
        // The data directory may name the socket of the service, but the group `hivemind` cannot
        // read it there.
        let is_closed = fs::File::open(data_dir.join(KEPT_FILE))
            .is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied);
        if is_closed
            && self.config == Path::new(DEFAULT_CONFIG)
            && Path::new(SERVICE_SOCKET).exists()
        {
            return SERVICE_SOCKET.into();
        }
        data_dir.join(SOCKET_FILE)
    }

    /// Adds an option of the command line. It replaces other values.
    pub fn set(&mut self, option: Assignment) {
        self.overrides.push((OPTIONS.to_owned(), option));
    }

    /// The file and line, or the variable, that sets a setting or enables a role.
    pub fn origin_of(&self, path: &str) -> Option<String> {
        self.given().origin_of(path)
    }

    /// The roles that the files, variables and options enable.
    pub fn roles(&self) -> BTreeSet<String> {
        self.given().roles().into_keys().collect()
    }

    /// All but the file in the data directory.
    fn given(&self) -> SettingsDocument {
        let mut document = SettingsDocument::new(&self.config);
        self.files
            .iter()
            .for_each(|(path, text)| document.add_file(path, text));
        self.overrides
            .iter()
            .for_each(|(origin, assignment)| document.set(Path::new(origin), assignment));
        document
    }

    /// All settings, and the data directory.
    pub(super) fn document(&self) -> (SettingsDocument, PathBuf) {
        let mut document = self.given();
        let data_dir = document
            .peek("data_dir", SettingValue::path)
            .unwrap_or_else(|| DEFAULT_DATA_DIR.into());
        let kept = data_dir.join(KEPT_FILE);
        match read_text(&kept) {
            Ok(text) => document.add_defaults(&kept, &text),
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::InvalidData | io::ErrorKind::FileTooLarge
                ) =>
            {
                document.reject_file(&kept, &error)
            }
            // Other users cannot open the directory. The daemon reports that itself.
            Err(_) => {}
        }
        (document, data_dir)
    }
}

fn unreadable(path: &Path, error: &io::Error) -> SettingsFileError {
    SettingsFileError::about(
        path,
        format!("cannot read it: {error}; repair or remove it"),
    )
}

/// The files in a directory, by name.
fn files_in(folder: &Path) -> Result<BTreeSet<PathBuf>, SettingsFileError> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(BTreeSet::new()),
        entries => entries.map_err(|error| unreadable(folder, &error))?,
    };
    Ok(entries.flatten().map(|entry| entry.path()).collect())
}
