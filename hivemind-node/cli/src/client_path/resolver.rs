//! The resolver that the applications of this machine use.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};

use domain::base::Rtype;
use hivemind_core::role::parse_address;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::dns_records::{self, Records};
use super::step::{TIMEOUT, no_answer};
use crate::error::CliError;

pub(super) const VARIABLE: &str = "HIVEMIND_RESOLVER";
const PORT: u16 = 53;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Resolver {
    System,
    At(SocketAddr),
    /// The user wants no query.
    Off,
}

impl Resolver {
    pub(crate) fn from_environment() -> Result<Self, CliError> {
        match std::env::var(VARIABLE).unwrap_or_default().as_str() {
            "" => Ok(Resolver::System),
            "off" => Ok(Resolver::Off),
            text => parse_address(text, PORT)
                .map(Resolver::At)
                .map_err(|error| CliError::Usage(format!("{VARIABLE}: {error}; or write `off`"))),
        }
    }

    pub(super) fn target(self) -> String {
        match self {
            Resolver::System => format!("this machine, {}", first_name_server()),
            Resolver::At(address) => address.to_string(),
            Resolver::Off => "-".to_owned(),
        }
    }

    /// `None` if it is off.
    pub(super) async fn ask(self, name: &str, rtype: Rtype) -> Option<Result<Records, String>> {
        match self {
            Resolver::System if rtype == Rtype::A => Some(look_up(name.to_owned()).await),
            // The C library looks up only addresses. For other types, applications read resolv.conf
            // themselves.
            Resolver::System => {
                Some(dns_records::ask((first_name_server(), PORT).into(), name, rtype).await)
            }
            Resolver::At(address) => Some(dns_records::ask(address, name, rtype).await),
            Resolver::Off => None,
        }
    }
}

/// Asks the C library, so /etc/hosts and the search domains count.
async fn look_up(name: String) -> Result<Records, String> {
    let (sender, found) = oneshot::channel();
    // Not supervised: a lookup cannot be cancelled, and the runtime would wait for a thread of its
    // own before the process ends.
    std::thread::spawn(move || drop(sender.send((name, 0).to_socket_addrs())));
    let Ok(Ok(found)) = timeout(TIMEOUT, found).await else {
        return Err(no_answer());
    };
    let addresses: BTreeSet<IpAddr> = found
        .map_err(|error| error.to_string())?
        .map(|address| address.ip())
        .collect();
    Ok(Records::of_addresses(addresses))
}

/// Without an entry, the C library asks this machine.
fn first_name_server() -> IpAddr {
    let text = hivemind_base::atomic_file::read_text(std::path::Path::new("/etc/resolv.conf"))
        .unwrap_or_default();
    let named = text.lines().find_map(|line| {
        line.strip_prefix("nameserver")?
            .split_whitespace()
            .next()?
            .parse()
            .ok()
    });
    named.unwrap_or(IpAddr::from([127, 0, 0, 1]))
}
