//! TLS for connections to other programs.

use std::io;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme,
};

/// A configuration that trusts the certificate authorities of the system, or any certificate. Reads
/// files.
pub(crate) fn client_config(accepts_any_certificate: bool) -> io::Result<Arc<ClientConfig>> {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let mut schemes = provider
        .signature_verification_algorithms
        .supported_schemes();
    let builder = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?;
    let config = if accepts_any_certificate {
        schemes.extend([
            SignatureScheme::ECDSA_NISTP521_SHA512,
            SignatureScheme::ED448,
        ]);
        builder
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(AnyCertificate(schemes)))
    } else {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        if roots.is_empty() {
            let message =
                "this system has no trusted certificates; install the package ca-certificates";
            return Err(io::Error::new(io::ErrorKind::NotFound, message));
        }
        builder.with_root_certificates(roots)
    };
    Ok(Arc::new(config.with_no_client_auth()))
}

/// A configuration that trusts only the certificates in a PEM text.
pub(crate) fn config_trusting(pem: &str) -> io::Result<Arc<ClientConfig>> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(CertificateDer::pem_slice_iter(pem.as_bytes()).flatten());
    if roots.is_empty() {
        return Err(io::Error::other("it contains no certificate in PEM format"));
    }
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .with_root_certificates(roots);
    Ok(Arc::new(config.with_no_client_auth()))
}

/// Gives the error of a handshake a readable text, and the kind `NotFound` if the certificate of
/// the server is not trusted.
pub(crate) fn describe(error: io::Error) -> io::Error {
    let Some(rustls::Error::InvalidCertificate(invalid)) =
        error.get_ref().and_then(|inner| inner.downcast_ref())
    else {
        return error;
    };
    let reason = match invalid {
        CertificateError::UnknownIssuer => {
            "no authority that this system trusts has signed it".to_owned()
        }
        // `openssl req -x509` creates such a certificate.
        CertificateError::Other(other) if other.to_string() == "CaUsedAsEndEntity" => {
            "it is marked as a certificate authority, as most self-signed ones are".to_owned()
        }
        CertificateError::Other(other) => words(&other.to_string()),
        invalid => words(&invalid.to_string()),
    };
    io::Error::new(
        io::ErrorKind::NotFound,
        format!("the certificate of the server is not accepted: {reason}"),
    )
}

/// Some errors of rustls are only the name of a variant, such as `UnsupportedCertVersion`.
fn words(error: &str) -> String {
    if error.contains(' ') && !error.contains('{') {
        return error.to_owned();
    }
    let name = error.chars().take_while(char::is_ascii_alphanumeric);
    let words: String = name
        .flat_map(|c| {
            c.is_ascii_uppercase()
                .then_some(' ')
                .into_iter()
                .chain([c.to_ascii_lowercase()])
        })
        .collect();
    words.trim_start().to_owned()
}

/// Accepts any certificate with these signature schemes, without reading it. The handshake's
/// signature is not checked either: it proves nothing without a trusted issuer, and rustls cannot
/// read all certificates that are in use.
#[derive(Debug)]
struct AnyCertificate(Vec<SignatureScheme>);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.clone()
    }
}
