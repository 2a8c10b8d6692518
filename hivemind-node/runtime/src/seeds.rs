//! Seeds: addresses of members that a node contacts to join the cluster. DNS names are resolved
//! when they are needed.

use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;
use std::time::Duration;
use std::{fmt, io};

use thiserror::Error;
use tokio::net::lookup_host;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// The default UDP port for connections between nodes.
pub const DEFAULT_PORT: u16 = 6550;

const RESOLVE_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_ADDRESSES: usize = 16;

/// The address of a possible member: an IP address or a DNS name, with a UDP port.
///
/// Examples: `192.0.2.1:6550`, `[2001:db8::1]:6550`, `eu1.example.org:6550`. The default port is
/// [`DEFAULT_PORT`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seed(SeedAddress);

#[derive(Clone, Debug, PartialEq, Eq)]
enum SeedAddress {
    Address(SocketAddr),
    Name { host: String, port: u16 },
}

/// Why a text is not a valid [`Seed`].
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum SeedError {
    /// The text is neither an IP address nor a DNS name.
    #[error(
        "`{text}` is neither an IP address nor a DNS name; use for example 192.0.2.1:{DEFAULT_PORT}, \
         [2001:db8::1]:{DEFAULT_PORT} or eu1.example.org:{DEFAULT_PORT}"
    )]
    Neither {
        /// The text, truncated to 64 characters.
        text: String,
    },
    /// The port is invalid.
    #[error("`{text}` has an invalid port; use 1 to 65535, or omit it for {DEFAULT_PORT}")]
    Port {
        /// The text, truncated to 64 characters.
        text: String,
    },
}

impl Seed {
    /// Returns the IP address, or `None` if this is a DNS name.
    pub fn address(&self) -> Option<SocketAddr> {
        match &self.0 {
            SeedAddress::Address(address) => Some(*address),
            SeedAddress::Name { .. } => None,
        }
    }

    /// Resolves the seed to at least one address.
    pub async fn resolve(&self) -> io::Result<Vec<SocketAddr>> {
        let (host, port) = match &self.0 {
            SeedAddress::Address(address) => return Ok(vec![*address]),
            SeedAddress::Name { host, port } => (host.as_str(), *port),
        };
        let resolved = timeout(RESOLVE_TIMEOUT, lookup_host((host, port))).await;
        let mut found = Vec::new();
        for address in resolved.map_err(|_elapsed| {
            io::Error::other("the DNS resolver of this machine does not answer")
        })?? {
            if !found.contains(&address) && found.len() < MAX_ADDRESSES {
                found.push(address);
            }
        }
        if found.is_empty() {
            Err(io::Error::other("the name has no address"))
        } else {
            Ok(found)
        }
    }
}

/// Resolves all seeds. Leaves out names that cannot be resolved.
pub(crate) async fn resolve_all(seeds: &[Seed]) -> Vec<SocketAddr> {
    let mut found: Vec<(usize, Vec<SocketAddr>)> = resolve_concurrently(seeds)
        .join_all()
        .await
        .into_iter()
        .filter_map(|(number, found)| match found {
            Ok(addresses) => Some((number, addresses)),
            Err(error) => {
                tracing::debug!(seed = %seeds[number], %error, "cannot resolve a seed");
                None
            }
        })
        .collect();
    found.sort_unstable_by_key(|(number, _)| *number);
    found
        .into_iter()
        .flat_map(|(_, addresses)| addresses)
        .collect()
}

/// Resolves all seeds concurrently. Returns each result with the index of its seed.
pub fn resolve_concurrently(seeds: &[Seed]) -> JoinSet<(usize, io::Result<Vec<SocketAddr>>)> {
    seeds
        .iter()
        .cloned()
        .enumerate()
        .map(|(number, seed)| async move { (number, seed.resolve().await) })
        .collect()
}

impl From<SocketAddr> for Seed {
    fn from(address: SocketAddr) -> Self {
        Seed(SeedAddress::Address(address))
    }
}

impl FromStr for Seed {
    type Err = SeedError;

    fn from_str(text: &str) -> Result<Self, SeedError> {
        let shortened = || text.chars().take(64).collect::<String>();
        let port_of = |digits: &str| match digits.parse() {
            Ok(0) | Err(_) => Err(SeedError::Port { text: shortened() }),
            Ok(port) => Ok(port),
        };
        if let Ok(address) = text.parse::<SocketAddr>() {
            return if address.port() == 0 {
                Err(SeedError::Port { text: shortened() })
            } else {
                Ok(address.into())
            };
        }
        let without_brackets = text
            .strip_prefix('[')
            .and_then(|text| text.strip_suffix(']'))
            .unwrap_or(text);
        if let Ok(ip) = without_brackets.parse::<IpAddr>() {
            return Ok(SocketAddr::new(ip, DEFAULT_PORT).into());
        }
        let (host, digits) = text
            .split_once(':')
            .map_or((text, None), |(host, digits)| (host, Some(digits)));
        let is_port = digits.is_none_or(|digits| {
            !digits.is_empty() && digits.bytes().all(|octet| octet.is_ascii_digit())
        });
        if !is_host_name(host) || !is_port {
            return Err(SeedError::Neither { text: shortened() });
        }
        let port = digits.map_or(Ok(DEFAULT_PORT), port_of)?;
        Ok(Seed(SeedAddress::Name {
            host: host.to_ascii_lowercase(),
            port,
        }))
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            SeedAddress::Address(address) => write!(f, "{address}"),
            SeedAddress::Name { host, port } => write!(f, "{host}:{port}"),
        }
    }
}

/// Returns whether the text is a host name (RFC 1123 section 2.1). Also allows `_`, which many
/// networks use. The last label must not consist of digits, because that would be a mistyped IP
/// address.
fn is_host_name(text: &str) -> bool {
    let is_label = |label: &str| {
        let has_valid_characters = label
            .bytes()
            .all(|octet| octet.is_ascii_alphanumeric() || matches!(octet, b'-' | b'_'));
        (1..=63).contains(&label.len())
            && has_valid_characters
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let name = text.strip_suffix('.').unwrap_or(text);
    let last = name.rsplit('.').next().unwrap_or_default();
    name.len() <= 253
        && name.split('.').all(is_label)
        && !last.bytes().all(|octet| octet.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_and_names_are_parsed_with_and_without_a_port() {
        let long = format!("{0}.{0}.{0}.example", "a".repeat(63));
        for (text, displayed, is_address) in [
            ("192.0.2.1:7", "192.0.2.1:7", true),
            ("192.0.2.1", "192.0.2.1:6550", true),
            ("[2001:db8::1]:7", "[2001:db8::1]:7", true),
            ("[2001:db8::1]", "[2001:db8::1]:6550", true),
            ("2001:db8::1", "[2001:db8::1]:6550", true),
            ("EU1.example.org:7", "eu1.example.org:7", false),
            ("eu1.example.org", "eu1.example.org:6550", false),
            ("eu1.example.org.:7", "eu1.example.org.:7", false),
            ("localhost", "localhost:6550", false),
            ("node_1.x-y", "node_1.x-y:6550", false),
            (&long, &format!("{long}:6550"), false),
        ] {
            let seed: Seed = text
                .parse()
                .unwrap_or_else(|error| panic!("{text}: {error}"));
            assert_eq!(
                (seed.to_string().as_str(), seed.address().is_some()),
                (displayed, is_address)
            );
            assert_eq!(
                seed.to_string().parse(),
                Ok(seed),
                "the displayed text parses to the same seed"
            );
        }
    }

    #[test]
    fn invalid_seeds_are_rejected() {
        let long = "a.".repeat(128);
        for text in [
            "",
            ".",
            ":6550",
            "eu1..org",
            "-eu1",
            "eu1-.org",
            "eu 1",
            "192.0.2.300",
            "192.0.2",
            "eu1:",
            "eu1:port",
            "eu1:7:7",
            "https://eu1",
            "[eu1]:7",
            "eu1/",
            "a\u{e9}",
            &"a".repeat(64),
            &long,
        ] {
            assert!(
                matches!(text.parse::<Seed>(), Err(SeedError::Neither { .. })),
                "{text}: {:?}",
                text.parse::<Seed>()
            );
        }
        for text in [
            "eu1:0",
            "eu1:65536",
            "192.0.2.1:0",
            "eu1:99999999999999999999",
        ] {
            assert_eq!(
                text.parse::<Seed>(),
                Err(SeedError::Port {
                    text: text.to_owned()
                })
            );
        }
    }

    #[tokio::test]
    async fn names_that_cannot_be_resolved_are_left_out() {
        let seeds: Vec<Seed> = ["nowhere.invalid:7", "192.0.2.1:7", "localhost:7"]
            .map(|text| text.parse().unwrap())
            .into();
        assert!(seeds[0].resolve().await.is_err());
        let found = resolve_all(&seeds).await;
        assert_eq!(found[0], "192.0.2.1:7".parse().unwrap());
        assert!(
            found.len() > 1
                && found[1..]
                    .iter()
                    .all(|address| address.ip().is_loopback() && address.port() == 7),
            "{found:?}"
        );
    }
}
