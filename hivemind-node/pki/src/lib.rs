//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! Certificates of nodes: the certificate authority (CA) that issues them, and the checks of a
//! peer's certificate.
//!
//! A certificate binds a node's key to a name in the cluster, as the SPIFFE id
//! `spiffe://<cluster>/node/<name>`. HTTPS clients use the DNS name and the IP addresses that it
//! also contains.
//!
//! A valid certificate only allows a connection. The cluster state decides whether the key belongs
//! to a member, and under which name.

mod bootstrap_token;
mod browser_certificate;
mod ca_files;
mod certificate_authority;
mod certificate_fields;
mod certificate_request;
mod cross_certificate;
mod expected_node_verifier;
mod node_identity;
pub mod node_keys;
mod peer_verifier;
mod recovery_issuer;
mod reloadable_peer_verifier;
mod tls_verifier;
mod validity;

pub use bootstrap_token::ca_signed_by;
pub use browser_certificate::BrowserCertificate;
pub use ca_files::{CertificateFileError, certificate_pem};
pub use certificate_authority::{CaError, CertificateAuthority, Fingerprint};
pub use certificate_fields::{
    ca_cluster, certificate_key, certificate_validity, has_authority_key_id, is_ca_certificate,
    is_self_signed, is_valid_for_address, parse_spiffe_cluster,
};
pub use certificate_request::{RequestError, certificate_request, verify_certificate_request};
pub use cross_certificate::is_cross_certificate;
pub use expected_node_verifier::{ExpectedNode, ExpectedNodeVerifier};
pub use node_identity::NodeIdentity;
pub use node_keys::random_bytes;
pub use peer_verifier::{PeerVerifier, ServerCertificateCheck};
pub use reloadable_peer_verifier::ReloadablePeerVerifier;
pub use tls_verifier::TlsVerifier;
pub use validity::{CERTIFICATE_GRACE, CERTIFICATE_LIFETIME, CLOCK_TOLERANCE, Validity};
