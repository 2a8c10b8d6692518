//! The name and the addresses that a host has found itself. The data directory keeps them, so that
//! they change only for a reason.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use hivemind_core::ids::NodeName;

/// The file in the data directory. Each line has what was looked for, and the result.
const FILE: &str = "found";
const NAME: &str = "name";

/// What was found for a host.
#[derive(Clone, Debug)]
pub(super) struct Found {
    data_dir: PathBuf,
    stored: BTreeMap<String, String>,
    /// What the file does not have yet.
    new: BTreeMap<String, String>,
}

impl Found {
    /// The file is missing before the host has joined, and only the daemon's user can read it.
    pub(super) fn load(data_dir: &Path) -> Self {
        let text = hivemind_base::atomic_file::read_text(&data_dir.join(FILE)).unwrap_or_default();
        let lines = text.lines().filter_map(|line| line.trim().rsplit_once(' '));
        Found {
            data_dir: data_dir.to_owned(),
            stored: lines
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .collect(),
            new: BTreeMap::new(),
        }
    }

    /// The newest value for a key.
    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.new
            .get(key)
            .or(self.stored.get(key))
            .map(String::as_str)
    }

    /// Notes a value for [`keep`](Self::keep).
    pub(super) fn set(&mut self, key: &str, value: String) {
        if self.get(key) != Some(&value) {
            self.new.insert(key.to_owned(), value);
        }
    }

    /// The origin of stored values, for people.
    pub(super) fn origin(&self) -> String {
        self.data_dir.join(FILE).display().to_string()
    }

    /// The name and its origin. A member keeps its name. A new host takes the name of its machine.
    pub(super) fn name(&mut self) -> Result<(NodeName, String), String> {
        if let Some(name) = self.get(NAME).and_then(|text| NodeName::new(text).ok()) {
            return Ok((name, self.origin()));
        }
        let of_member = || {
            Some(
                hivemind_storage::read_identity(&self.data_dir)
                    .ok()??
                    .0?
                    .name,
            )
        };
        let name = of_member()
            .map_or_else(host_name, Ok)
            .map_err(|problem| format!("{problem}; change the host name, or pass --name"))?;
        self.set(NAME, name.to_string());
        Ok((name, "this machine".to_owned()))
    }

    /// Stores what is new.
    pub(super) fn keep(&self) -> io::Result<()> {
        if self.new.is_empty() {
            return Ok(());
        }
        let all: BTreeMap<_, _> = self.stored.iter().chain(&self.new).collect();
        let text: String = all
            .into_iter()
            .map(|(key, value)| format!("{key} {value}\n"))
            .collect();
        hivemind_base::atomic_file::replace(&self.data_dir.join(FILE), text.as_bytes())
    }
}

/// The first label of the machine's host name.
pub(super) fn host_name() -> Result<NodeName, String> {
    let text = hivemind_base::net::host_name();
    let label = text
        .trim()
        .split('.')
        .next()
        .unwrap_or_default()
        .to_ascii_lowercase();
    if label == "localhost" {
        return Err("this machine has no name of its own".to_owned());
    }
    NodeName::new(&label)
        .map_err(|error| format!("the host name {label:?} is not a valid node name ({error})"))
}
