//! Finds the address of a node's API, connects to it, and verifies the node.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_base::net::connector::{ByteStream, start_tls};
use hivemind_pki::{
    ExpectedNode, ExpectedNodeVerifier, TlsVerifier, is_ca_certificate, is_self_signed,
};
use hivemind_sections::Url;
use rustls::ClientConfig;
use rustls::crypto::ring::default_provider;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use thiserror::Error;
use tokio::net::{TcpStream, UnixStream};

use super::server::ConnectError;
use super::socket_owner::{daemon_user, users_of_server};

/// The address of a node's HTTP API.
pub enum ServerAddress {
    /// A Unix socket.
    Socket(PathBuf),
    /// Host and port for plain HTTP. Only on this machine.
    Http(String),
    /// Host and port for HTTPS.
    Https(String, TlsTarget),
}

/// The TLS settings for a connection.
pub struct TlsTarget {
    config: Arc<ClientConfig>,
    server_name: ServerName<'static>,
}

/// Why a URL is not a usable address.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum AddressError {
    /// It is not a URL of a node.
    #[error(
        "{url:?} is not a valid endpoint; examples: http://127.0.0.1:{DEFAULT_HTTP_PORT}, https://eu1.example.org:{DEFAULT_HTTP_PORT}"
    )]
    Invalid {
        /// The text.
        url: String,
    },
    /// Others on the network could read and change what is sent.
    #[error(
        "{url}: http to another machine is not encrypted; use https, or an SSH tunnel to 127.0.0.1"
    )]
    NotEncrypted {
        /// The URL.
        url: String,
    },
    /// The CA certificate cannot verify a node.
    #[error("cannot use this CA certificate: {reason}")]
    UnusableCa {
        /// The reason.
        reason: String,
    },
    /// The file has no CA certificate.
    #[error("{file}: {reason}; export the CA certificate with `hivemind ca` on a member")]
    CaFile {
        /// The file.
        file: String,
        /// What is wrong.
        reason: String,
    },
}

/// A parsed URL.
pub struct NodeUrl {
    host: String,
    host_and_port: String,
    /// Whether the scheme is `https`.
    pub is_tls: bool,
    url: String,
}

impl NodeUrl {
    /// Parses `http://HOST[:PORT]` or `https://HOST[:PORT]`.
    pub fn parse(url: &str) -> Result<Self, AddressError> {
        let invalid = || AddressError::Invalid {
            url: url.to_owned(),
        };
        // An empty port means the default port of the scheme.
        let text = url.trim_end_matches('/');
        let parsed = Url::parse(text.strip_suffix(':').unwrap_or(text)).ok_or_else(invalid)?;
        let is_tls = parsed.has_scheme("https");
        if !(is_tls || parsed.has_scheme("http"))
            || parsed.credentials().is_some()
            || !parsed.rest().is_empty()
        {
            return Err(invalid());
        }
        let Ok(Some(port)) = parsed.port() else {
            return Err(invalid());
        };
        let host_and_port = format!("{}:{port}", parsed.written_host());
        let host = parsed.host().to_owned();
        if is_tls {
            ServerName::try_from(host.as_str()).map_err(|_| invalid())?;
        }
        Ok(NodeUrl {
            host,
            host_and_port,
            is_tls,
            url: url.to_owned(),
        })
    }

    /// The address for plain HTTP. `is_open`: the network may read and change what is sent.
    pub fn plain(self, is_open: bool) -> Result<ServerAddress, AddressError> {
        let is_localhost = self.host.eq_ignore_ascii_case("localhost");
        let is_loopback = self
            .host
            .parse::<IpAddr>()
            .map_or(is_localhost, |ip| ip.to_canonical().is_loopback());
        if is_loopback || is_open {
            Ok(ServerAddress::Http(self.host_and_port))
        } else {
            Err(AddressError::NotEncrypted { url: self.url })
        }
    }

    /// The address for HTTPS. `node`: the name of the node, if the host of the URL does not name
    /// it.
    pub fn tls(
        self,
        ca_certificates: &[CertificateDer<'static>],
        node: Option<&str>,
    ) -> Result<ServerAddress, AddressError> {
        let server_name = ServerName::try_from(self.host.clone())
            .map_err(|_| AddressError::Invalid { url: self.url })?;
        let expected = node.map_or_else(
            || expected_node(&self.host),
            |node| ExpectedNode::Name(node.to_owned()),
        );
        let config = tls_config(ca_certificates, expected)
            .map_err(|reason| AddressError::UnusableCa { reason })?;
        Ok(ServerAddress::Https(
            self.host_and_port,
            TlsTarget {
                config,
                server_name,
            },
        ))
    }
}

impl ServerAddress {
    /// The value of the `Host` header.
    pub(crate) fn host(&self) -> &str {
        match self {
            ServerAddress::Socket(_) => "localhost",
            ServerAddress::Http(host_and_port) | ServerAddress::Https(host_and_port, _) => {
                host_and_port
            }
        }
    }

    /// Connects to the node. If `sends_credential` is set, checks first that the server may receive
    /// a credential.
    pub(crate) async fn connect(
        &self,
        sends_credential: bool,
    ) -> Result<Box<dyn ByteStream>, ConnectError> {
        Ok(match self {
            ServerAddress::Socket(path) => Box::new(
                UnixStream::connect(path)
                    .await
                    .map_err(ConnectError::Refused)?,
            ),
            ServerAddress::Http(host_and_port) => {
                let stream = hivemind_base::net::connect_to(host_and_port)
                    .await
                    .map_err(ConnectError::Refused)?;
                if sends_credential {
                    check_server_user(&stream).map_err(ConnectError::UntrustedServer)?;
                }
                Box::new(stream)
            }
            ServerAddress::Https(host_and_port, tls) => {
                let stream = hivemind_base::net::connect_to(host_and_port)
                    .await
                    .map_err(ConnectError::Refused)?;
                let connecting = start_tls(stream, tls.config.clone(), tls.server_name.clone());
                connecting.await.map_err(ConnectError::Tls)?
            }
        })
    }
}

/// Checks that the server of a loopback connection runs as root, as the daemon's user, or as this
/// user (for example an SSH tunnel). Any other user could listen on the port while the daemon is
/// down, and steal the credential.
fn check_server_user(stream: &TcpStream) -> Result<(), String> {
    let addresses = stream
        .local_addr()
        .and_then(|client| Ok((client, stream.peer_addr()?)));
    let users = addresses.and_then(|(client, server)| users_of_server(client, server));
    let users =
        users.map_err(|error| format!("cannot determine which user listens there: {error}"))?;
    let trusted = [
        Some(0),
        Some(rustix::process::geteuid().as_raw()),
        daemon_user(),
    ];
    match users
        .into_iter()
        .find(|user| !trusted.contains(&Some(*user)))
    {
        Some(user) => Err(format!(
            "the server runs as user {user}, not as the daemon's user"
        )),
        None => Ok(()),
    }
}

impl std::fmt::Display for ServerAddress {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            ServerAddress::Socket(path) => write!(f, "{}", path.display()),
            ServerAddress::Http(host_and_port) => write!(f, "http://{host_and_port}"),
            ServerAddress::Https(host_and_port, _) => write!(f, "https://{host_and_port}"),
        }
    }
}

/// The node that a URL's host refers to: by its IP address, or by the first label of its DNS name.
fn expected_node(host: &str) -> ExpectedNode {
    match host.parse::<IpAddr>() {
        Ok(address) => ExpectedNode::Address(address.to_canonical()),
        Err(_) => ExpectedNode::Name(host.split('.').next().unwrap_or(host).to_ascii_lowercase()),
    }
}

fn tls_config(
    ca_certificates: &[CertificateDer<'static>],
    expected: ExpectedNode,
) -> Result<Arc<ClientConfig>, String> {
    let provider = Arc::new(default_provider());
    let algorithms = provider.signature_verification_algorithms;
    let verifier = ExpectedNodeVerifier::new(ca_certificates, algorithms, expected)
        .ok_or_else(|| "it is damaged".to_owned())?;
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13]);
    let builder = builder
        .map_err(|error| error.to_string())?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(TlsVerifier::new(verifier, algorithms)));
    let mut config = builder.with_no_client_auth();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    Ok(Arc::new(config))
}

/// Reads the CA certificates of a cluster.
pub fn read_ca_certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, AddressError> {
    let invalid = |reason: &dyn std::fmt::Display| AddressError::CaFile {
        file: file.display().to_string(),
        reason: reason.to_string(),
    };
    let text = hivemind_base::atomic_file::read_text(file).map_err(|error| invalid(&error))?;
    let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    let mut certificates =
        certificates.map_err(|_| invalid(&"not a PEM file with certificates"))?;
    certificates
        .retain(|certificate| is_ca_certificate(certificate) && is_self_signed(certificate));
    if certificates.is_empty() {
        Err(invalid(&"no CA certificate of a cluster"))
    } else {
        Ok(certificates)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_names_a_node_by_its_address_or_its_first_label() {
        assert_eq!(
            expected_node("EU1.example.org"),
            ExpectedNode::Name("eu1".to_owned())
        );
        assert_eq!(expected_node("eu1"), ExpectedNode::Name("eu1".to_owned()));
        assert_eq!(
            expected_node("192.0.2.1"),
            ExpectedNode::Address("192.0.2.1".parse().unwrap())
        );
        assert_eq!(
            expected_node("::ffff:192.0.2.1"),
            ExpectedNode::Address("192.0.2.1".parse().unwrap())
        );
    }
}
