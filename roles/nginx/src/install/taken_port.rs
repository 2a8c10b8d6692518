//! Remembers that another program has the port for HTTPS.
//!
//! `nginx -t` accepts a port that is in use, because nginx itself may have it. So only a failed
//! reload shows the conflict, and that is too slow to repeat for each change. The service
//! `hivemind-nginx` has no memory, so a comment in the configuration names the sockets on that
//! port. HTTPS is tried again when these change.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hivemind_base::net::SocketDiag;

const COMMENT_START: &str = "# HTTPS is off while these sockets listen:";

/// The sockets that listen on the ports for HTTPS.
#[derive(Debug, Default)]
pub(crate) struct TakenPort {
    ports: BTreeSet<u16>,
    inodes: BTreeSet<u64>,
}

impl TakenPort {
    /// `None` if the ports of these addresses are free, or if the sockets cannot be listed.
    pub(crate) fn find(addresses: &[SocketAddr]) -> Option<Self> {
        let listeners = SocketDiag::open().ok()?.listeners().ok()?;
        let mut taken = TakenPort::default();
        for socket in listeners {
            let port = socket.local.port();
            if addresses.iter().any(|address| address.port() == port) {
                taken.ports.insert(port);
                taken.inodes.insert(socket.inode);
            }
        }
        if taken.ports.is_empty() {
            None
        } else {
            Some(taken)
        }
    }

    /// The conflict that a configuration names, if it still exists.
    pub(crate) fn remembered_in(config: &str, addresses: &[SocketAddr]) -> Option<Self> {
        if !config.contains(COMMENT_START) {
            return None;
        }
        Self::find(addresses).filter(|taken| config.ends_with(&taken.comment()))
    }

    /// The last line of the configuration.
    pub(crate) fn comment(&self) -> String {
        format!("{COMMENT_START} {:?}\n", self.inodes)
    }

    /// Why no certificate is usable, and what to do.
    pub(crate) fn reason(&self) -> String {
        let ports: Vec<String> = self.ports.iter().map(ToString::to_string).collect();
        format!(
            "another program listens on port {}; stop it, or change `roles.nginx.listen_tls`",
            ports.join(" or ")
        )
    }
}
