//! Creates an [`HttpClient`] from the addresses of nodes and a credential.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hivemind_api::DEFAULT_HTTP_PORT;
use http::HeaderValue;
use thiserror::Error;

use super::endpoint::Endpoint;
use super::http_client::HttpClient;
use super::server::{self, Server};
use super::server_address::{AddressError, NodeUrl, ServerAddress, read_ca_certificates};

/// How an [`HttpClient`] reaches the cluster.
///
/// If the endpoints are those in `HIVEMIND_ADDR`, the variables `HIVEMIND_CA_FILE` and
/// `HIVEMIND_CREDENTIAL_FILE` provide the fields that are `None`.
#[derive(Clone)]
pub struct HttpSettings {
    /// The HTTP addresses of some nodes, such as `https://eu1.example.org:6553`, or the path of the
    /// daemon's Unix socket. If one does not respond, the client uses the next. Default:
    /// `HIVEMIND_ADDR`, or else the daemon on this machine.
    pub endpoints: Vec<String>,
    /// The file with the cluster's CA certificate, which `hivemind ca` prints. Needed for `https`.
    pub ca_file: Option<PathBuf>,
    /// The secret of a credential, which `hivemind credential create` prints.
    pub credential: Option<String>,
}

impl Default for HttpSettings {
    fn default() -> Self {
        let local = || format!("http://127.0.0.1:{DEFAULT_HTTP_PORT}");
        HttpSettings {
            endpoints: addresses_in_environment().unwrap_or_else(|| vec![local()]),
            ca_file: None,
            credential: None,
        }
    }
}

impl HttpSettings {
    /// The other variables belong to `HIVEMIND_ADDR`, so its credential is sent to no other
    /// address.
    fn with_environment(mut self) -> Result<Self, HttpSettingsError> {
        if addresses_in_environment().is_none_or(|addresses| self.endpoints != addresses) {
            return Ok(self);
        }
        self.ca_file = self
            .ca_file
            .or_else(|| file_in_environment("HIVEMIND_CA_FILE"));
        if self.credential.is_none()
            && let Some(file) = file_in_environment("HIVEMIND_CREDENTIAL_FILE")
        {
            let text = hivemind_base::atomic_file::read_text(&file).map_err(|error| {
                HttpSettingsError::CredentialFile {
                    file: file.display().to_string(),
                    reason: error.to_string(),
                }
            })?;
            // `hivemind init` prints the recovery key on a second line.
            let secret = text
                .trim()
                .lines()
                .next()
                .ok_or(HttpSettingsError::Credential)?;
            self.credential = Some(secret.to_owned());
        }
        Ok(self)
    }
}

/// `HIVEMIND_ADDR` has one address, or several with commas between them.
fn addresses_in_environment() -> Option<Vec<String>> {
    let list = std::env::var("HIVEMIND_ADDR").ok()?;
    let addresses = list.split(',').map(|address| address.trim().to_owned());
    (!list.is_empty()).then(|| addresses.collect())
}

fn file_in_environment(variable: &str) -> Option<PathBuf> {
    std::env::var_os(variable)
        .filter(|file| !file.is_empty())
        .map(PathBuf::from)
}

impl fmt::Debug for HttpSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpSettings")
            .field("endpoints", &self.endpoints)
            .field("ca_file", &self.ca_file)
            .finish_non_exhaustive()
    }
}

/// Why the settings of an [`HttpClient`] are invalid.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum HttpSettingsError {
    /// There is no endpoint.
    #[error("`endpoints` is empty; name at least one node")]
    NoEndpoint,
    /// An endpoint or the CA certificate is unusable.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// The endpoint uses TLS, but there is no CA certificate.
    #[error(
        "{url}: https needs the cluster's CA certificate: export it with `hivemind ca` on a member, and set `ca_file`"
    )]
    NoCaFile {
        /// The endpoint.
        url: String,
    },
    /// The credential has characters that no credential has.
    #[error("the credential is not valid; use the line that `hivemind credential create` prints")]
    Credential,
    /// The file in `HIVEMIND_CREDENTIAL_FILE` cannot be read.
    #[error("cannot read the credential file {file}: {reason}; check HIVEMIND_CREDENTIAL_FILE")]
    #[non_exhaustive]
    CredentialFile {
        /// The file.
        file: String,
        /// Why it cannot be read.
        reason: String,
    },
}

impl HttpClient {
    /// Checks the settings. The first request connects.
    ///
    /// # Errors
    /// [`HttpSettingsError`].
    pub fn new(settings: &HttpSettings) -> Result<Self, HttpSettingsError> {
        let HttpSettings {
            endpoints,
            ca_file,
            credential,
        } = settings.clone().with_environment()?;
        let authorization = credential.as_deref().map(authorization).transpose()?;
        let ca_certificates = ca_file.as_deref().map(read_ca_certificates).transpose()?;
        let address = |endpoint: &String| {
            if endpoint.starts_with('/') {
                return Ok(ServerAddress::Socket(Path::new(endpoint).to_owned()));
            }
            let url = NodeUrl::parse(endpoint)?;
            Ok(match (url.is_tls, &ca_certificates) {
                (true, Some(certificates)) => url.tls(certificates, None)?,
                (true, None) => {
                    return Err(HttpSettingsError::NoCaFile {
                        url: endpoint.clone(),
                    });
                }
                // Nodes can serve plain HTTP to containers and trusted networks, but a credential
                // must not be sent there.
                (false, _) => url.plain(authorization.is_none())?,
            })
        };
        let addresses: Vec<ServerAddress> =
            endpoints.iter().map(address).collect::<Result<_, _>>()?;
        if addresses.is_empty() {
            return Err(HttpSettingsError::NoEndpoint);
        }
        let servers = addresses
            .into_iter()
            .map(|address| Arc::new(Endpoint::new(address)) as Arc<dyn Server>)
            .collect();
        Ok(HttpClient::of_servers(servers, authorization))
    }

    /// A client of one node, for an application that has found it in its own way.
    ///
    /// # Errors
    /// [`HttpSettingsError::Credential`].
    pub(crate) fn of_endpoints(
        endpoints: Vec<Arc<dyn Server>>,
        credential: Option<&str>,
    ) -> Result<Self, HttpSettingsError> {
        let authorization = credential.map(authorization).transpose()?;
        Ok(HttpClient::of_servers(endpoints.into(), authorization))
    }
}

fn authorization(secret: &str) -> Result<HeaderValue, HttpSettingsError> {
    server::authorization(hivemind_base::text_file::trimmed(secret))
        .map_err(|_| HttpSettingsError::Credential)
}
