//! Join tokens: one line of text that an operator copies to a new host.
//!
//! Format: `hm1-`, then base64url (RFC 4648 section 5, without padding) of a version, the
//! fingerprint of the CA, the seed of the token's key, the number of addresses, the addresses, and
//! a CRC-32 of everything before.
//!
//! A token that fixes a site has more before the CRC: whether it is ephemeral, and the length and
//! the name of the site.
//!
//! A bootstrap token has neither a fingerprint nor addresses. After its version come the seed, the
//! number of founders, and the [`TokenTerms`] in the wire encoding.

use std::fmt;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};

use data_encoding::BASE64URL_NOPAD;
use hivemind_base::text_file;
use hivemind_core::ids::PublicKey;
use hivemind_core::keys::Keys;
use hivemind_core::wire::access::TokenTerms;
use hivemind_core::wire::codec;
use hivemind_core::wire::command::{Refusal, check_token};
use hivemind_core::wire::site::SiteName;
use hivemind_pki::Fingerprint;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::random_bytes;
use thiserror::Error;

use super::JoinTokenRequest;
use crate::rpc::client::ExpectedCa;

const PREFIX: &str = "hm1-";
const VERSION: u8 = 1;
/// The version of a token for ephemeral hosts. It has the same layout, and binaries that do not
/// know such hosts refuse it.
const EPHEMERAL_VERSION: u8 = 2;
/// The version of a token that fixes a site.
const SITE_VERSION: u8 = 3;
const BOOTSTRAP_VERSION: u8 = 4;
/// The maximum number of voters that a bootstrap token can begin with.
pub const MAX_FOUNDERS: u8 = 7;
/// Maximum number of addresses in a token.
pub const MAX_TOKEN_ADDRESSES: usize = 4;
/// Maximum length of a token. Only a bootstrap token with many roles has more than 256 characters.
const MAX_LINE_LENGTH: usize = 8 << 10;
const CHECKSUM_LENGTH: usize = 4;

fn advice_for(unreadable: &io::Error) -> &'static str {
    if unreadable.kind() == io::ErrorKind::PermissionDenied {
        "let the user of this program read it. For the installed daemon, give it the group `hivemind` and the mode 640"
    } else {
        "create a token with `hivemind token create` on a voter"
    }
}

/// Why there is no join token in a file.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum TokenFileError {
    /// The file cannot be read.
    #[error("cannot read the join token from {}: {source}; {}", path.display(), advice_for(source))]
    Io {
        /// The path of the file.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The content is not a join token.
    #[error("{}: {source}", path.display())]
    Invalid {
        /// The path of the file.
        path: PathBuf,
        /// What is wrong with the content.
        source: TokenError,
    },
}

/// Why a text is not a valid join token. The token was usually copied incorrectly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum TokenError {
    /// The text is empty.
    #[error("the join token is empty; copy the whole line that `token create` printed")]
    Empty,
    /// The prefix is missing.
    #[error("a join token starts with {PREFIX:?}; copy the whole line that `token create` printed")]
    Prefix,
    /// The text is not valid base64url.
    #[error("the join token has an invalid character or is truncated; copy the whole line again")]
    Encoding,
    /// The end is missing.
    #[error("the join token is truncated; copy the whole line again")]
    Truncated,
    /// The text is longer than any join token.
    #[error("the text is longer than a join token; copy only the line with the token")]
    TooLong,
    /// The checksum does not match.
    #[error("the checksum of the join token does not match; copy the whole line again")]
    Checksum,
    /// A newer version of hivemind created the token.
    #[error(
        "the join token has version {found}, but this program supports up to {BOOTSTRAP_VERSION}; install the version that the cluster runs"
    )]
    Version {
        /// Version of the token.
        found: u8,
    },
    /// The number of addresses is invalid.
    #[error("the join token has no address, or more than {MAX_TOKEN_ADDRESSES}; create a new one")]
    Addresses,
}

/// The settings of a new host contradict its join token. The token was not used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error(
    "the join token is for the site {fixed}, but this host has the site {own}; omit or correct its site, or use a token for {own}"
)]
pub struct OtherSiteError {
    fixed: SiteName,
    own: SiteName,
}

/// The cluster of a token.
#[derive(Clone, Debug)]
enum Cluster {
    /// It has created the token, and its CA has this fingerprint.
    Existing(Fingerprint),
    /// The token founds it, with this number of voters.
    Bootstrap(u8, TokenTerms),
}

/// Everything that a new host needs to join a cluster: a secret, the addresses of voters, and the
/// fingerprint of the cluster's CA. A [bootstrap token](Self::bootstrap) also founds its cluster.
///
/// Only [`JoinToken::line`] shows the secret. `Debug` and error messages do not.
#[derive(Clone)]
pub struct JoinToken {
    cluster: Cluster,
    seed: [u8; 32],
    addresses: Vec<SocketAddr>,
    /// See [`JoinToken::with_seeds`].
    pub(super) other_members: Vec<SocketAddr>,
    is_ephemeral: bool,
    site: Option<SiteName>,
}

impl JoinToken {
    /// Creates a token with a new secret. Uses the first [`MAX_TOKEN_ADDRESSES`] addresses of
    /// voters.
    ///
    /// The token is valid only after [`JoinToken::id`] was registered in the cluster.
    pub fn generate(ca_fingerprint: Fingerprint, addresses: &[SocketAddr]) -> Self {
        let seed: [u8; 32] = random_bytes();
        let addresses = addresses
            .iter()
            .copied()
            .take(MAX_TOKEN_ADDRESSES)
            .collect();
        JoinToken::new(Cluster::Existing(ca_fingerprint), seed, addresses)
    }

    fn new(cluster: Cluster, seed: [u8; 32], addresses: Vec<SocketAddr>) -> Self {
        JoinToken {
            cluster,
            seed,
            addresses,
            other_members: Vec::new(),
            is_ephemeral: false,
            site: None,
        }
    }

    /// Creates a token for a cluster that does not exist yet, like `hivemind token create
    /// --bootstrap`. Give all nodes this token, and the same [`seeds`](crate::NodeBuilder::seeds):
    /// one address of each of the `voters`, which are 1 to 7.
    ///
    /// When all seeds run, they found one cluster, and become its voters. For other nodes, it then
    /// is a join token with the properties in `hosts`, whose TTL begins at that moment. They cannot
    /// vote. Until then, whoever has the token can found the cluster.
    ///
    /// # Errors
    /// [`Refusal::Invalid`] names the value that is out of its range.
    pub fn bootstrap(voters: u8, hosts: JoinTokenRequest) -> Result<Self, Refusal> {
        let terms = TokenTerms {
            label: hosts.label,
            permissions: hosts.permissions,
            ttl: hosts.ttl,
            uses: hosts.uses,
        };
        check_bootstrap(voters, &terms)?;
        let token = JoinToken::new(
            Cluster::Bootstrap(voters, terms),
            random_bytes(),
            Vec::new(),
        );
        if token.line().len() > MAX_LINE_LENGTH {
            let reason = "a bootstrap token has no space for so many roles and grants; create other tokens for them when the cluster runs";
            return Err(Refusal::Invalid {
                reason: reason.into(),
            });
        }
        Ok(token)
    }

    /// Returns whether this is a [bootstrap token](Self::bootstrap).
    pub fn is_bootstrap(&self) -> bool {
        self.bootstrap_terms().is_some()
    }

    /// The number of founders, and what the token gives to other hosts.
    pub(crate) fn bootstrap_terms(&self) -> Option<(u8, &TokenTerms)> {
        match &self.cluster {
            Cluster::Existing(_) => None,
            Cluster::Bootstrap(voters, terms) => Some((*voters, terms)),
        }
    }

    /// How a holder of the token recognizes the members of its cluster.
    pub(crate) fn expected_ca(&self) -> ExpectedCa {
        self.ca_fingerprint()
            .map_or_else(|| ExpectedCa::SignedBy(self.id()), ExpectedCa::Fingerprint)
    }

    pub(crate) fn into_ephemeral(self) -> Self {
        JoinToken {
            is_ephemeral: true,
            ..self
        }
    }

    /// Returns whether the hosts that join with this token are ephemeral.
    pub fn is_ephemeral(&self) -> bool {
        self.is_ephemeral
    }

    pub(crate) fn with_site(self, site: SiteName) -> Self {
        JoinToken {
            site: Some(site),
            ..self
        }
    }

    /// Returns the site of the hosts that join with this token, if it fixes one.
    pub fn site(&self) -> Option<&SiteName> {
        self.site.as_ref()
    }

    /// Checks the site in the settings of a new host. A host without one gets the token's site.
    ///
    /// # Errors
    /// [`OtherSiteError`].
    pub fn check_site(&self, own: Option<&SiteName>) -> Result<(), OtherSiteError> {
        match self.site().zip(own) {
            Some((fixed, own)) if fixed != own => Err(OtherSiteError {
                fixed: fixed.clone(),
                own: own.clone(),
            }),
            _ => Ok(()),
        }
    }

    /// Returns the fingerprint of the cluster's CA. A bootstrap token has none.
    pub fn ca_fingerprint(&self) -> Option<Fingerprint> {
        match self.cluster {
            Cluster::Existing(fingerprint) => Some(fingerprint),
            Cluster::Bootstrap(..) => None,
        }
    }

    /// Returns the addresses of voters.
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// Lets an enrollment also ask these members, so that the token works after its voters have
    /// moved. They are not part of its text.
    #[must_use]
    pub fn with_seeds(mut self, seeds: impl IntoIterator<Item = SocketAddr>) -> Self {
        self.other_members = seeds
            .into_iter()
            .filter(|seed| !self.addresses.contains(seed))
            .collect();
        self
    }

    /// Returns the public key of the token, which identifies it in the cluster.
    pub fn id(&self) -> PublicKey {
        self.keys().public()
    }

    pub(crate) fn keys(&self) -> Ed25519Keys {
        Ed25519Keys::from_seed(&self.seed)
    }

    /// Returns the token as one line of text. The line contains the secret, so it must never be
    /// logged.
    pub fn line(&self) -> String {
        let mut bytes = match &self.cluster {
            Cluster::Existing(fingerprint) => self.encode_for(fingerprint),
            Cluster::Bootstrap(voters, terms) => {
                let terms = codec::encode(terms);
                [&[BOOTSTRAP_VERSION], &self.seed[..], &[*voters], &terms].concat()
            }
        };
        bytes.extend(crc32fast::hash(&bytes).to_be_bytes());
        format!("{PREFIX}{}", BASE64URL_NOPAD.encode(&bytes))
    }

    fn encode_for(&self, ca: &Fingerprint) -> Vec<u8> {
        let version = match self.site {
            Some(_) => SITE_VERSION,
            None if self.is_ephemeral => EPHEMERAL_VERSION,
            None => VERSION,
        };
        let mut bytes = vec![version];
        bytes.extend(ca.0);
        bytes.extend(self.seed);
        bytes.push(u8::try_from(self.addresses.len()).expect("at most four"));
        for address in &self.addresses {
            match address.ip() {
                IpAddr::V4(ip) => {
                    bytes.push(4);
                    bytes.extend(ip.octets());
                }
                IpAddr::V6(ip) => {
                    bytes.push(6);
                    bytes.extend(ip.octets());
                }
            }
            bytes.extend(address.port().to_be_bytes());
        }
        if let Some(site) = &self.site {
            bytes.push(u8::from(self.is_ephemeral));
            bytes.push(u8::try_from(site.as_str().len()).expect("the name of a site is short"));
            bytes.extend(site.as_str().as_bytes());
        }
        bytes
    }

    /// Reads a token from a file.
    ///
    /// # Errors
    /// [`TokenFileError`].
    pub fn read(path: &Path) -> Result<Self, TokenFileError> {
        let text =
            hivemind_base::atomic_file::read_text(path).map_err(|source| TokenFileError::Io {
                path: path.to_owned(),
                source,
            })?;
        JoinToken::parse(&text).map_err(|source| TokenFileError::Invalid {
            path: path.to_owned(),
            source,
        })
    }

    /// Parses a token. Ignores whitespace around it.
    ///
    /// # Errors
    /// [`TokenError`].
    pub fn parse(line: &str) -> Result<Self, TokenError> {
        let line = text_file::trimmed(line);
        if line.is_empty() {
            return Err(TokenError::Empty);
        }
        let encoded = line.strip_prefix(PREFIX).ok_or(TokenError::Prefix)?;
        if line.len() > MAX_LINE_LENGTH {
            return Err(TokenError::TooLong);
        }
        let bytes = BASE64URL_NOPAD
            .decode(encoded.as_bytes())
            .map_err(|_| TokenError::Encoding)?;
        let mut remaining = Remaining(&bytes);
        let token = match remaining.take()? {
            [version @ VERSION..=SITE_VERSION] => JoinToken::take(version, &mut remaining)?,
            [BOOTSTRAP_VERSION] => JoinToken::take_bootstrap(&mut remaining)?,
            [found] => return Err(TokenError::Version { found }),
        };
        let checksum = u32::from_be_bytes(remaining.take()?);
        if !remaining.0.is_empty()
            || checksum != crc32fast::hash(&bytes[..bytes.len() - CHECKSUM_LENGTH])
        {
            return Err(TokenError::Checksum);
        }
        if !token.is_bootstrap() && !(1..=MAX_TOKEN_ADDRESSES).contains(&token.addresses.len()) {
            return Err(TokenError::Addresses);
        }
        Ok(token)
    }

    fn take_bootstrap(remaining: &mut Remaining<'_>) -> Result<Self, TokenError> {
        let seed = remaining.take()?;
        let [voters] = remaining.take()?;
        let terms = codec::take::<TokenTerms, MAX_LINE_LENGTH>(&mut remaining.0)
            .map_err(|_| TokenError::Truncated)?;
        check_bootstrap(voters, &terms).map_err(|_| TokenError::Checksum)?;
        let cluster = Cluster::Bootstrap(voters, terms);
        Ok(JoinToken::new(cluster, seed, Vec::new()))
    }

    fn take(version: u8, remaining: &mut Remaining<'_>) -> Result<Self, TokenError> {
        let cluster = Cluster::Existing(Fingerprint(remaining.take()?));
        let seed = remaining.take()?;
        let [count] = remaining.take()?;
        let mut addresses = Vec::new();
        for _ in 0..count {
            let ip: IpAddr = match remaining.take()? {
                [4] => Ipv4Addr::from(remaining.take::<4>()?).into(),
                [6] => Ipv6Addr::from(remaining.take::<16>()?).into(),
                [_] => return Err(TokenError::Checksum),
            };
            addresses.push(SocketAddr::new(ip, u16::from_be_bytes(remaining.take()?)));
        }
        let has_site = version == SITE_VERSION;
        let is_ephemeral = if has_site {
            remaining.take::<1>()? == [1]
        } else {
            version == EPHEMERAL_VERSION
        };
        let site = has_site.then(|| remaining.take_site()).transpose()?;
        Ok(JoinToken {
            is_ephemeral,
            site,
            ..JoinToken::new(cluster, seed, addresses)
        })
    }
}

fn check_bootstrap(voters: u8, terms: &TokenTerms) -> Result<(), Refusal> {
    let invalid = |reason| Err(Refusal::Invalid { reason });
    if !(1..=MAX_FOUNDERS).contains(&voters) {
        return invalid(format!(
            "a cluster cannot begin with {voters} voters; choose 1 to {MAX_FOUNDERS}"
        ));
    }
    if terms.permissions.voter {
        return invalid(
            "only the seeds of a bootstrap token vote; use `JoinTokenRequest::for_hosts`".into(),
        );
    }
    check_token(&terms.permissions, terms.ttl, terms.uses)
}

impl fmt::Debug for JoinToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinToken")
            .field("cluster", &self.cluster)
            .field("addresses", &self.addresses)
            .finish_non_exhaustive()
    }
}

struct Remaining<'a>(&'a [u8]);

impl Remaining<'_> {
    fn take<const N: usize>(&mut self) -> Result<[u8; N], TokenError> {
        let (bytes, remaining) = self.0.split_first_chunk().ok_or(TokenError::Truncated)?;
        self.0 = remaining;
        Ok(*bytes)
    }

    fn take_site(&mut self) -> Result<SiteName, TokenError> {
        let [length] = self.take()?;
        let (name, remaining) = self
            .0
            .split_at_checked(length.into())
            .ok_or(TokenError::Truncated)?;
        self.0 = remaining;
        SiteName::new(&String::from_utf8_lossy(name)).map_err(|_| TokenError::Checksum)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_join_tokens_is_as_released() {
        let addresses = vec![
            "192.0.2.1:6550".parse().unwrap(),
            "[fd00::1]:6551".parse().unwrap(),
        ];
        let token = JoinToken::new(Cluster::Existing(Fingerprint([1; 32])), [2; 32], addresses);
        hivemind_types::testing::Format::new("join-token", VERSION)
            .with_bytes("line", token.line())
            .with_bytes("id", token.id().0)
            .assert_unchanged();
    }

    #[test]
    fn the_encoding_of_join_tokens_with_a_site_is_as_released() {
        let addresses = vec!["[2001:db8::1]:6551".parse().unwrap(); MAX_TOKEN_ADDRESSES];
        let site = SiteName::new(&"x".repeat(SiteName::MAX_LEN)).unwrap();
        let line = JoinToken {
            seed: [2; 32],
            addresses,
            ..token()
        }
        .into_ephemeral()
        .with_site(site.clone())
        .line();
        let parsed = JoinToken::parse(&line).unwrap();
        assert!(parsed.is_ephemeral());
        assert_eq!(parsed.site(), Some(&site));
        assert!((0..line.len()).all(|length| JoinToken::parse(&line[..length]).is_err()));
        hivemind_types::testing::Format::new("join-token-with-site", SITE_VERSION)
            .with_bytes("line", line)
            .assert_unchanged();
    }

    fn token() -> JoinToken {
        let addresses = [
            "10.0.0.1:6550".parse().unwrap(),
            "[2001:db8::1]:6551".parse().unwrap(),
        ];
        JoinToken::generate(Fingerprint([7; 32]), &addresses)
    }

    #[test]
    fn an_encoded_token_is_parsed_unchanged() {
        let token = token();
        let again = JoinToken::parse(&format!("  {}\n", token.line())).unwrap();
        assert_eq!(
            (again.ca_fingerprint(), again.addresses(), again.id()),
            (token.ca_fingerprint(), token.addresses(), token.id())
        );
        let many = vec!["[2001:db8::1]:6551".parse().unwrap(); 9];
        let long = JoinToken::generate(Fingerprint([7; 32]), &many);
        assert!(long.line().len() <= MAX_LINE_LENGTH);
        assert_eq!(
            JoinToken::parse(&long.line()).unwrap().addresses().len(),
            MAX_TOKEN_ADDRESSES
        );
    }

    #[test]
    fn truncated_and_changed_tokens_are_rejected() {
        let bootstrap = JoinToken::bootstrap(3, JoinTokenRequest::for_hosts(9)).unwrap();
        let parsed = JoinToken::parse(&bootstrap.line()).unwrap();
        assert_eq!(parsed.bootstrap_terms(), bootstrap.bootstrap_terms());
        assert_eq!(parsed.id(), bootstrap.id());
        assert_only_whole_line_is_accepted(&bootstrap.line());
        assert_only_whole_line_is_accepted(&token().line());
    }

    #[test]
    fn a_bootstrap_token_admits_no_further_voters() {
        for (voters, request) in [
            (0, JoinTokenRequest::for_hosts(1)),
            (MAX_FOUNDERS + 1, JoinTokenRequest::for_hosts(1)),
            (3, JoinTokenRequest::for_hosts(0)),
            (3, JoinTokenRequest::for_voters(1)),
        ] {
            let result = JoinToken::bootstrap(voters, request);
            assert!(matches!(result, Err(Refusal::Invalid { .. })), "{voters}");
        }
    }

    fn assert_only_whole_line_is_accepted(line: &str) {
        for length in 0..line.len() {
            assert!(
                JoinToken::parse(&line[..length]).is_err(),
                "cut at {length}"
            );
        }
        for at in PREFIX.len()..line.len() {
            let other = if line.as_bytes()[at] == b'A' {
                "B"
            } else {
                "A"
            };
            let altered = format!("{}{other}{}", &line[..at], &line[at + 1..]);
            assert!(JoinToken::parse(&altered).is_err(), "altered at {at}");
        }
    }

    #[test]
    fn each_kind_of_invalid_token_has_its_own_error() {
        let line = token().line();
        assert_eq!(
            JoinToken::parse("hm2-AAAA").unwrap_err(),
            TokenError::Prefix
        );
        assert_eq!(JoinToken::parse("hm1-").unwrap_err(), TokenError::Truncated);
        assert_eq!(
            JoinToken::parse("hm1-%%%%").unwrap_err(),
            TokenError::Encoding
        );
        assert_eq!(
            JoinToken::parse(&line[..40]).unwrap_err(),
            TokenError::Truncated
        );
        assert_eq!(
            JoinToken::parse(&line.repeat(100)).unwrap_err(),
            TokenError::TooLong
        );
        assert_eq!(
            JoinToken::parse(&format!("hm1-{}", BASE64URL_NOPAD.encode(&[9; 80]))).unwrap_err(),
            TokenError::Version { found: 9 }
        );
        let none = JoinToken {
            addresses: Vec::new(),
            ..token()
        };
        assert_eq!(
            JoinToken::parse(&none.line()).unwrap_err(),
            TokenError::Addresses
        );
    }

    #[test]
    fn the_debug_output_does_not_show_the_secret() {
        let token = token();
        let debug_output = format!("{token:?}");
        let secret: String = token
            .seed
            .iter()
            .map(|byte| format!("{byte:02x}"))
            .collect();
        assert!(
            !debug_output.contains(&secret)
                && !debug_output.contains("seed")
                && !debug_output.contains(&token.line()[60..80]),
            "{debug_output}"
        );
    }
}
