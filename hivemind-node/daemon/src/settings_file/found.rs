//! Finds the name and the addresses of a host whose settings do not have them. The data folder keeps them, so that no boot guesses again.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::{fs, io};

use hivemind_core::ids::NodeName;
use hivemind_runtime::own_address;

use super::address_choice::{AddressChoice, is_link_local};

/// The file in the data folder. Each line has what was looked for, and the result.
const FILE: &str = "found";
const NAME: &str = "name";
const ROUTE: &str = "address";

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
        let text = hivemind_atomic_file::read_text(&data_dir.join(FILE)).unwrap_or_default();
        let lines = text.lines().filter_map(|line| line.trim().rsplit_once(' '));
        Found {
            data_dir: data_dir.to_owned(),
            stored: lines.map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
            new: BTreeMap::new(),
        }
    }

    /// The stored value or else a new one, and its origin for people.
    fn get<T: ToString>(
        &mut self,
        key: &str,
        parse: fn(&str) -> Option<T>,
        (how, find): (&str, impl FnOnce() -> Result<T, String>),
    ) -> Result<(T, String), String> {
        if let Some(value) = self.stored.get(key).and_then(|text| parse(text)) {
            return Ok((value, self.data_dir.join(FILE).display().to_string()));
        }
        let value = find()?;
        self.new.insert(key.to_owned(), value.to_string());
        Ok((value, how.to_owned()))
    }

    /// A member keeps its name. A new host takes the name of its machine.
    pub(super) fn name(&mut self) -> Result<(NodeName, String), String> {
        let data_dir = self.data_dir.clone();
        let of_member = || Some(hivemind_storage::read_identity(&data_dir).ok()??.0?.name);
        self.get(NAME, |text| NodeName::new(text).ok(), ("this machine", || of_member().map_or_else(host_name, Ok)))
    }

    /// The address from which this machine reaches `peers`, or else the rest of the world.
    pub(super) fn address_towards(&mut self, peers: impl Iterator<Item = SocketAddr>) -> Result<(IpAddr, String), String> {
        let no_route = || "this machine has no route to the cluster; set `addresses`, or pass --address".to_owned();
        let find = || own_address(peers).filter(|ip| !is_link_local(*ip)).ok_or_else(no_route);
        self.get(ROUTE, |text| text.parse().ok(), ("the routes of this machine", find))
    }

    pub(super) fn address_in(&mut self, choice: &AddressChoice) -> Result<(IpAddr, String), String> {
        self.get(&format!("{ROUTE} in {choice}"), |text| text.parse().ok(), ("the interfaces of this machine", || choice.find()))
    }

    /// Stores what is new.
    pub(super) fn keep(&self) -> io::Result<()> {
        if self.new.is_empty() {
            return Ok(());
        }
        let all: BTreeMap<_, _> = self.stored.iter().chain(&self.new).collect();
        let text: String = all.into_iter().map(|(key, value)| format!("{key} {value}\n")).collect();
        hivemind_atomic_file::replace(&self.data_dir.join(FILE), text.as_bytes())
    }
}

/// The first label of the machine's host name.
fn host_name() -> Result<NodeName, String> {
    let text = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let label = text.trim().split('.').next().unwrap_or_default().to_ascii_lowercase();
    if label == "localhost" {
        return Err("this machine has no name of its own; set its host name, or pass --name".to_owned());
    }
    NodeName::new(&label).map_err(|error| format!("the host name {label:?} is not a valid node name ({error}); pass another with --name"))
}
