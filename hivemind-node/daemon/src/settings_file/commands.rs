//! The settings about commands: in `node.toml`, and in the file of the root service.

use std::path::{Path, PathBuf};

use hivemind_base::atomic_file::read_text;
use hivemind_core::ids::NodeName;
use hivemind_core::role::SettingValue;
use hivemind_core::runs::AllowRule;
use hivemind_runtime::runs::Commands;

use super::error::SettingsFileError;
use super::found::host_name;
use super::toml_document::SettingsDocument;

/// The maximum number of labels, and the maximum length of one.
const MAX_LABELS: usize = 64;

/// Which commands a host runs. A reload applies all of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandsTable {
    /// The methods and keys that the host obeys.
    pub allow: Vec<AllowRule>,
    /// The directory whose executables are methods.
    pub methods: PathBuf,
    /// The socket of the root service.
    pub service: PathBuf,
    /// The labels of the host.
    pub labels: Vec<String>,
}

impl CommandsTable {
    pub(super) fn read(document: &mut SettingsDocument) -> Option<Self> {
        // The text is not repeated: it may be a secret key, pasted by mistake.
        let rule = |(text, number): (&String, usize)| {
            text.parse()
                .map_err(|error| format!("entry {number}: {error}"))
        };
        let allow = document.get("commands.allow", |value| {
            value.texts()?.iter().zip(1..).map(rule).collect()
        });
        let methods = document.get("commands.methods", SettingValue::path);
        let service = document.get("commands.service", SettingValue::path);
        let labels = document.get("labels", read_labels);
        Some(CommandsTable {
            allow: allow?,
            methods: methods?,
            service: service?,
            labels: labels?,
        })
    }

    pub(crate) fn to_commands(&self) -> Commands {
        let mut commands = Commands::default().methods_in(&self.methods);
        commands.allow = self.allow.clone();
        commands.labels = self.labels.clone();
        commands.service = Some(self.service.clone());
        commands
    }
}

fn read_labels(value: &SettingValue) -> Result<Vec<String>, String> {
    let labels = value.texts()?;
    let is_valid = |label: &String| {
        (1..=MAX_LABELS).contains(&label.len())
            && label
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "-_./=:".contains(c))
    };
    match labels.iter().find(|label| !is_valid(label)) {
        Some(invalid) => Err(format!(
            "`{invalid}` is not a label; write 1 to {MAX_LABELS} letters, digits and characters of -_./=:"
        )),
        None if labels.len() > MAX_LABELS => Err(format!("a host has at most {MAX_LABELS} labels")),
        None => Ok(labels),
    }
}

/// Loads the file of the root service. It has the setting `name` and the table `commands` of
/// `node.toml`.
///
/// The default name is the host name. It never comes from the daemon, which could then ask for the
/// commands of another host.
pub fn load_command_settings(path: &Path) -> Result<(NodeName, Commands), SettingsFileError> {
    let text = read_text(path).map_err(|source| SettingsFileError::Unreadable {
        path: path.to_owned(),
        source,
    })?;
    let mut document = SettingsDocument::new(path);
    document.add_file(path, &text);
    let name = if document.origin_of("name").is_some() {
        document.get("name", |value| {
            NodeName::new(value.text("\"web1\"")?).map_err(|error| error.to_string())
        })
    } else {
        host_name()
            .map_err(|problem| {
                document.reject("name", &format!("{problem}; write the name of this host"))
            })
            .ok()
    };
    let commands = CommandsTable::read(&mut document).map(|table| table.to_commands());
    document.finish(name.zip(commands))
}
