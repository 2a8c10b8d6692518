//! What the machine of a proxy adds to the data of the cluster: its settings, its certificates, and
//! what its nginx refuses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::PathBuf;

use hivemind_sections::PublisherRules;
use serde::{Deserialize, Serialize};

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
    /// Whether the operator's own files set the size of nginx's hash table of server names. nginx
    /// refuses a second value.
    pub server_names_hash: bool,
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
