//! What the configuration depends on besides [`ConfigSettings`](crate::ConfigSettings): further
//! settings, and the installed nginx.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::forwarding_headers::ForwardingHeaders;
use crate::http_block::HttpBlock;
use crate::request_log::RequestLog;

/// Settings for the connections of clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ClientSettings {
    /// The proxies in front of nginx, whose headers `X-Forwarded-For` and `X-Forwarded-Proto` are
    /// believed. Default: none.
    pub trusted_proxies: Vec<Network>,
    /// Whether clients can use HTTP/2 over TLS, if nginx has it. Default: yes.
    pub http2: bool,
}

impl Default for ClientSettings {
    fn default() -> Self {
        ClientSettings {
            trusted_proxies: Vec::new(),
            http2: true,
        }
    }
}

/// A range of addresses: `10.0.0.0/8`, or a single one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Network {
    address: IpAddr,
    prefix: u8,
}

impl FromStr for Network {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (address, prefix) = text
            .split_once('/')
            .map_or((text, None), |(address, prefix)| (address, Some(prefix)));
        let network = address.parse().ok().and_then(|address: IpAddr| {
            let bits = if address.is_ipv4() { 32 } else { 128 };
            let prefix = prefix.map_or(Some(bits), |prefix| {
                prefix.parse().ok().filter(|prefix| *prefix <= bits)
            })?;
            Some(Network { address, prefix })
        });
        network
            .ok_or_else(|| format!("`{text:.64}` is not an address or a network; examples: 192.0.2.1, 10.0.0.0/8, fd00::/8"))
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.address, self.prefix)
    }
}

/// The version and the modules of an nginx.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Build {
    pub(crate) version: [u32; 3],
    pub(crate) has_http2: bool,
    pub(crate) lacks_split_clients: bool,
}

/// How the configuration switches HTTP/2 on. The template sees the name in lower case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Http2 {
    /// With the directive `http2 on`.
    Directive,
    /// With a parameter of `listen`.
    Listen,
    /// HTTP/2 stays off.
    None,
}

/// The variables of the template that follow from [`ClientSettings`], [`Build`] and [`HttpBlock`].
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct TemplateOptions {
    trusted_proxies: Vec<String>,
    http2: Http2,
    /// Whether nginx reuses its connections to instances unless an upstream says `keepalive 0`.
    /// Older versions refuse that.
    has_default_keepalive: bool,
    /// Whether nginx can divide requests among groups of instances. Some small builds cannot.
    has_split_clients: bool,
    has_server_names_hash: bool,
    has_variables_hash: bool,
    has_cache_key: bool,
    allows_underscores: bool,
    passes_invalid_headers: bool,
    /// The directives for the sizes of the buffers.
    buffer_sizes: String,
    forwarding_headers: ForwardingHeaders,
    /// `None` unless the daemon counts requests.
    pub(crate) request_log: Option<RequestLog>,
}

impl TemplateOptions {
    pub(crate) fn new(
        settings: &ClientSettings,
        Build {
            version,
            has_http2,
            lacks_split_clients,
        }: Build,
        http: HttpBlock,
    ) -> Self {
        // Before 1.19.7, HTTP/2 has lower limits for headers.
        let http2 = match settings.http2 && has_http2 {
            true if version >= [1, 25, 1] => Http2::Directive,
            true if version >= [1, 19, 7] => Http2::Listen,
            true | false => Http2::None,
        };
        let trusted_proxies = settings
            .trusted_proxies
            .iter()
            .map(ToString::to_string)
            .collect();
        TemplateOptions {
            trusted_proxies,
            http2,
            has_default_keepalive: version >= [1, 29, 7],
            has_split_clients: !lacks_split_clients,
            has_server_names_hash: http.has_server_names_hash,
            has_variables_hash: http.has_variables_hash,
            has_cache_key: http.has_cache_key,
            allows_underscores: http.allows_underscores,
            passes_invalid_headers: http.passes_invalid_headers,
            buffer_sizes: http.buffers.directives(),
            forwarding_headers: ForwardingHeaders::new(!settings.trusted_proxies.is_empty()),
            request_log: None,
        }
    }

    #[cfg(feature = "io")]
    pub(crate) fn has_http2(&self) -> bool {
        self.http2 != Http2::None
    }
}
