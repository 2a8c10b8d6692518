//! The clients of a region that all requests of a connection share. They hold no permissions: each
//! request presents its credential again.

use std::sync::Arc;

use hivemind_client::RegionClient;
use hivemind_client::internal::{ANONYMOUS, NodeSide as _};
use hivemind_runtime::NodeHandle;
use parking_lot::Mutex;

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
    pub(crate) fn clients(
        &self,
        node: &NodeHandle,
        region: &str,
        client: ClientAddr,
    ) -> Arc<RegionClients> {
        let mut last = self.0.lock();
        last.take_if(|clients| **clients.of_node.region() != *region);
        Arc::clone(last.get_or_insert_with(|| {
            let of_node = node.region(region);
            Arc::new(RegionClients {
                of_user: of_node.clone().with_author(&user_of(client)),
                of_node,
            })
        }))
    }
}

/// The name of a client without a credential.
pub(crate) fn user_of(client: ClientAddr) -> String {
    match client {
        ClientAddr::Unix(UnixPeer { uid, .. }) => format!("user {uid}"),
        ClientAddr::Tcp(_) | ClientAddr::Plaintext(_) | ClientAddr::Member(_) => {
            ANONYMOUS.to_owned()
        }
    }
}
