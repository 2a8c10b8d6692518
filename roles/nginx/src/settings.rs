//! What the machine of a proxy adds to the data of the cluster: its settings, its certificates, and
//! what its nginx refuses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;

use hivemind_sections::{AUTOMATIC_CERTIFICATE, PublisherRules};
use serde::{Deserialize, Serialize};

use crate::claim::Claim;
use crate::hash::short_hash;

/// The settings of the machine that decide about the content of the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigSettings {
    /// The addresses for HTTP, at least one. hivemind asks nginx for its generation at the first.
    pub listen: Vec<SocketAddr>,
    /// The addresses for HTTPS. Only used if a route has a certificate.
    pub listen_tls: Vec<SocketAddr>,
    /// Which hosts may publish which server names.
    pub publishers: PublisherRules,
    /// The DNS servers that nginx asks for the addresses of services. Empty: the configuration
    /// contains the addresses.
    pub resolvers: Vec<SocketAddr>,
    /// The zone of the cluster, without the final dot.
    pub zone: String,
    /// Maximum size of the body of a request, in MiB. 0: no limit.
    pub max_upload: u32,
    /// How long an instance may send and accept nothing before nginx ends the request, in seconds.
    /// Also applies to WebSockets.
    pub idle_timeout: u64,
}

/// The default of [`ConfigSettings::max_upload`], in MiB.
pub(crate) const DEFAULT_MAX_UPLOAD: u32 = 100;
/// The default of [`ConfigSettings::idle_timeout`], in seconds.
const DEFAULT_IDLE_TIMEOUT: u64 = 600;

impl ConfigSettings {
    /// The defaults, with these addresses for HTTP and HTTPS.
    pub fn new(listen: Vec<SocketAddr>, listen_tls: Vec<SocketAddr>) -> Self {
        ConfigSettings {
            listen,
            listen_tls,
            publishers: PublisherRules::default(),
            resolvers: Vec::new(),
            zone: "hive".to_owned(),
            max_upload: DEFAULT_MAX_UPLOAD,
            idle_timeout: DEFAULT_IDLE_TIMEOUT,
        }
    }
}

/// What is left out of the configuration, and why.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Exclusions {
    /// What nginx refuses.
    pub refused: RefusedRoutes,
    /// The files of each certificate that a route names, or why they are not usable.
    pub certificates: BTreeMap<String, Result<Certificate, String>>,
}

impl Exclusions {
    /// The entry of [`certificates`](Self::certificates) for a route. `None` for plain HTTP.
    pub(crate) fn certificate_of(
        &self,
        claim: &Claim<'_>,
    ) -> Option<(&String, &Result<Certificate, String>)> {
        certificate_entry(&self.certificates, claim.certificate?, claim.name)
    }
}

/// Finds the certificate that a route names at a server name. Each server name has an automatic
/// one of its own.
pub(crate) fn certificate_entry<'a, T>(
    certificates: &'a BTreeMap<String, T>,
    name: &str,
    server_name: &str,
) -> Option<(&'a String, &'a T)> {
    if name == AUTOMATIC_CERTIFICATE
        && let Some(entry) = certificates.get_key_value(&automatic_name(server_name))
    {
        return Some(entry);
    }
    certificates.get_key_value(name)
}

/// Begins the name of each automatic certificate. No name of the operator has an `@`.
const AUTOMATIC_PREFIX: &str = "auto@";

/// The name of the automatic certificate of a server name. It is part of a file name.
pub(crate) fn automatic_name(server_name: &str) -> String {
    const MAX_BYTES: usize = 150;
    if server_name.len() > MAX_BYTES {
        return format!("{AUTOMATIC_PREFIX}{}", short_hash(server_name.as_bytes()));
    }
    format!("{AUTOMATIC_PREFIX}{server_name}")
}

/// Whether a name is from [`automatic_name`].
pub(crate) fn is_automatic_name(name: &str) -> bool {
    name.starts_with(AUTOMATIC_PREFIX)
}

/// The routes that make nginx refuse the configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RefusedRoutes {
    /// Server names of other sites on the same nginx. These sites serve them.
    pub taken_names: BTreeSet<String>,
    /// Server names that are left out, with the reason.
    pub names: BTreeMap<String, String>,
    /// Server names and paths where clients get the status 503, with the reason.
    pub paths: BTreeMap<(String, String), String>,
}

/// The files of a TLS certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Certificate {
    /// The certificate and its chain.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}
