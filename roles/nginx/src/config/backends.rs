//! The instances in one upstream, and their directives.

use std::fmt::Write as _;
use std::net::SocketAddr;

use hivemind_base::template::LazyList;
use serde::ser::SerializeStruct as _;
use serde::{Serialize, Serializer};

/// An instance without the name of its service.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(crate) struct Backend {
    pub(crate) address: SocketAddr,
    pub(crate) weight: u16,
}

/// The content of one block `upstream`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Backends {
    pub(crate) instances: LazyList<Backend>,
    /// They get a request only after all instances have failed it.
    pub(crate) backups: Vec<Backend>,
}

/// The directives `server`, each with its line break. A loop of the template over thousands of
/// instances would take most of the time.
///
/// nginx does not judge the instances itself (`max_fails`): a few requests on which each instance
/// fails would stop the service.
fn server_lines(backends: &[Backend], flag: &str) -> String {
    let mut lines = String::with_capacity(backends.len() * 80);
    for Backend { address, weight } in backends {
        let _ = writeln!(
            lines,
            "    server {address} weight={weight} max_fails=0{flag};"
        );
    }
    lines
}

impl Serialize for Backends {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Backends", 3)?;
        fields.serialize_field("instances", &self.instances)?;
        // The template ends the last line.
        fields.serialize_field("server_lines", server_lines(&self.instances, "").trim_end())?;
        fields.serialize_field("backup_lines", &server_lines(&self.backups, " backup"))?;
        fields.end()
    }
}
