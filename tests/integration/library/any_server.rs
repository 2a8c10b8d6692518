//! A TLS client that trusts every node.

use std::sync::Arc;

use hivemind_pki::{ServerCertificateCheck, TlsVerifier};
use rustls::client::danger::ServerCertVerifier;
use rustls::pki_types::{CertificateDer, UnixTime};

#[derive(Debug)]
struct AnyCertificate;

impl ServerCertificateCheck for AnyCertificate {
    fn check_server(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<(), rustls::Error> {
        Ok(())
    }
}

pub(crate) fn trust_any_server() -> Arc<dyn ServerCertVerifier> {
    Arc::new(TlsVerifier::new(
        AnyCertificate,
        rustls::crypto::ring::default_provider().signature_verification_algorithms,
    ))
}
