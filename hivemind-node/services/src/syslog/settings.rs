//! The `[syslog]` table of `node.toml`.

use std::collections::BTreeSet;
use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::str::FromStr;

/// The port of syslog servers (RFC 6587).
const SERVER_PORT: u16 = 514;
/// The maximum length of a domain.
const MAX_DOMAIN: usize = 64;

/// Settings for syslog messages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SyslogTable {
    /// The sockets that receive messages.
    pub listen: Vec<SyslogSource>,
    /// The maximum number of messages per second that each domain writes to the cluster. 0: no
    /// limit.
    pub max_rate: u32,
    /// The syslog servers that get the messages of all hosts.
    pub forward: Vec<SyslogServer>,
}

/// A socket that receives syslog messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyslogSource {
    /// What the messages are about: the last part of their subject.
    pub domain: String,
    /// Where programs send them.
    pub address: SourceAddress,
}

/// The address of a [`SyslogSource`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SourceAddress {
    /// A Unix datagram socket.
    Unix(PathBuf),
    /// A UDP socket.
    Udp(SocketAddr),
}

/// A syslog server, as `HOST:PORT`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyslogServer(String);

impl FromStr for SyslogSource {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = |reason: &str| {
            format!(
                "`{text}`: {reason}; write a domain and a socket, for example \"nginx=127.0.0.1:5514\" or \"nginx=/run/hivemind/nginx.sock\""
            )
        };
        let (domain, address) = text
            .split_once('=')
            .ok_or_else(|| invalid("it has no `=`"))?;
        let is_valid = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
        if domain.is_empty() || domain.len() > MAX_DOMAIN || !domain.chars().all(is_valid) {
            return Err(invalid("a domain has 1 to 64 letters, digits, `-` and `_`"));
        }
        let address = if address.starts_with('/') {
            SourceAddress::Unix(address.into())
        } else {
            SourceAddress::Udp(address.parse().map_err(|_| {
                invalid("the socket is neither an absolute path nor an IP address with a port")
            })?)
        };
        Ok(SyslogSource {
            domain: domain.to_owned(),
            address,
        })
    }
}

impl SyslogSource {
    /// What no other source may have.
    pub fn keys(&self) -> Vec<String> {
        vec![self.domain.clone(), self.address.to_string()]
    }
}

impl fmt::Display for SourceAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SourceAddress::Unix(path) => path.display().fmt(f),
            SourceAddress::Udp(address) => address.fmt(f),
        }
    }
}

impl FromStr for SyslogServer {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_ipv6 = text.parse::<std::net::Ipv6Addr>().is_ok();
        let (host, port) = match text.rsplit_once(':') {
            // The colons of a bare IPv6 address do not start a port.
            _ if is_ipv6 => (format!("[{text}]"), Some(SERVER_PORT)),
            Some((host, port)) => (host.to_owned(), port.parse().ok()),
            None => (text.to_owned(), Some(SERVER_PORT)),
        };
        let is_host =
            |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '.' | ':' | '[' | ']');
        match port {
            Some(port) if !host.is_empty() && port > 0 && host.chars().all(is_host) => {
                Ok(SyslogServer(format!("{host}:{port}")))
            }
            _ => Err(format!(
                "`{text}` is not the address of a server; write its name or IP address, and the port: [\"192.0.2.9:514\"]"
            )),
        }
    }
}

impl SyslogServer {
    /// The text from the settings.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Parses all entries of a list. `keys` returns what each entry must have for itself.
///
/// # Errors
/// What is wrong with the first invalid entry.
pub fn parse_list<T: FromStr<Err = String>>(
    texts: &[String],
    keys: impl Fn(&T) -> Vec<String>,
) -> Result<Vec<T>, String> {
    let mut entries = Vec::new();
    let mut known = BTreeSet::new();
    for text in texts {
        let entry = text.parse()?;
        if let Some(twice) = keys(&entry)
            .into_iter()
            .find(|key| !known.insert(key.clone()))
        {
            return Err(format!(
                "`{text}`: an earlier entry has {twice} already; each domain, socket and server can be there once"
            ));
        }
        entries.push(entry);
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_have_defaults_and_clear_errors() {
        let source: SyslogSource = "nginx=/run/a.sock".parse().unwrap();
        assert_eq!(
            (source.domain.as_str(), source.address.to_string().as_str()),
            ("nginx", "/run/a.sock")
        );
        assert!("x=127.0.0.1:5514".parse::<SyslogSource>().is_ok());
        for text in [
            "",
            "nginx",
            "=/run/a.sock",
            "a b=/run/a.sock",
            "a.b=/x",
            "nginx=run/a.sock",
            "nginx=127.0.0.1",
            "nginx=host:514",
        ] {
            assert!(
                text.parse::<SyslogSource>()
                    .unwrap_err()
                    .contains("nginx=127.0.0.1:5514"),
                "{text}"
            );
        }
        for (text, expected) in [
            ("192.0.2.9", "192.0.2.9:514"),
            ("logs.example.org:6514", "logs.example.org:6514"),
            ("2001:db8::1", "[2001:db8::1]:514"),
            ("[2001:db8::1]:1514", "[2001:db8::1]:1514"),
        ] {
            assert_eq!(text.parse::<SyslogServer>().unwrap().as_str(), expected);
        }
        for text in ["", ":514", "logs:0", "logs:x", "tcp://logs:514", "a b:514"] {
            assert!(text.parse::<SyslogServer>().is_err(), "{text}");
        }
    }

    #[test]
    fn entries_are_unique() {
        let parse = |texts: &[&str]| {
            parse_list(
                &texts.iter().map(ToString::to_string).collect::<Vec<_>>(),
                SyslogSource::keys,
            )
        };
        assert_eq!(parse(&["a=/x", "b=/y"]).unwrap().len(), 2);
        for twice in ["a=/y", "b=/x"] {
            assert!(parse(&["a=/x", twice]).unwrap_err().contains(twice));
        }
    }
}
