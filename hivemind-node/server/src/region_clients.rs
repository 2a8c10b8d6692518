//! The clients of a region that all requests of a connection share. They hold no rights: each request presents its credential again.

use std::fs;
use std::sync::{Arc, Mutex, PoisonError};

use hivemind_client::later::ANONYMOUS;
use hivemind_client::{NodeSide as _, RegionClient};
use hivemind_runtime::NodeHandle;

use crate::client_addr::{ClientAddr, UnixPeer};

pub(crate) struct RegionClients {
    /// Writes in the name of the node.
    pub(crate) of_node: RegionClient,
    /// Writes in the name of the user, for requests without a credential.
    pub(crate) of_user: RegionClient,
}

/// The clients of the region that a connection has used last.
#[derive(Default)]
pub(crate) struct LastRegion(Mutex<Option<Arc<RegionClients>>>);

impl LastRegion {
    pub(crate) fn clients(&self, node: &NodeHandle, region: &str, client: ClientAddr) -> Arc<RegionClients> {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        last.take_if(|clients| **clients.of_node.region() != *region);
        Arc::clone(last.get_or_insert_with(|| {
            let of_node = node.region(region);
            Arc::new(RegionClients { of_user: of_node.clone().with_author(&author_of(client)), of_node })
        }))
    }
}

/// The name that people see for a client without a credential.
fn author_of(client: ClientAddr) -> String {
    match client {
        // The name service of the system could wait for the network. Some containers do not have this file.
        ClientAddr::Unix(UnixPeer { uid, .. }) => login_name(uid, &fs::read_to_string("/etc/passwd").unwrap_or_default()),
        ClientAddr::Tcp(_) | ClientAddr::Plaintext(_) | ClientAddr::Member(_) => ANONYMOUS.to_owned(),
    }
}

fn login_name(uid: u32, passwd: &str) -> String {
    let name = passwd.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)?.parse() == Ok(uid)).then_some(name)
    });
    match name {
        // Regions give fewer rights to an anonymous author.
        Some(name) if name != ANONYMOUS => name.to_owned(),
        _ if uid == 0 => "root".to_owned(),
        _ => format!("uid {uid}"),
    }
}

/// Tells clients without a credential apart. Regions store it to recognize repeated writes, so it must be the same in all versions.
pub(crate) fn user_of(client: ClientAddr) -> String {
    match client {
        ClientAddr::Unix(UnixPeer { uid, .. }) => format!("user {uid}"),
        ClientAddr::Tcp(_) | ClientAddr::Plaintext(_) | ClientAddr::Member(_) => ANONYMOUS.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_local_user_has_a_name_and_is_never_anonymous() {
        let passwd = "damaged\nana:x:1000:7::/:/bin/sh\nanonymous:x:1001:1001::/:/bin/sh\n";
        assert_eq!([0, 7, 1000, 1001].map(|uid| login_name(uid, passwd)), ["root", "uid 7", "ana", "uid 1001"]);
    }
}
