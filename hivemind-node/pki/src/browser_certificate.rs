//! A certificate for browsers. They verify neither the certificate of a node nor its CA, because
//! both have Ed25519 keys.

use rcgen::{
    CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose,
    PKCS_ECDSA_P256_SHA256,
};

use crate::certificate_authority::CaError;

/// A self-signed certificate with an ECDSA key.
///
/// It is not a CA, so a browser that trusts it accepts it only for its own names. It does not
/// expire, because each user imports it by hand.
pub struct BrowserCertificate {
    /// The certificate in PEM.
    pub certificate: String,
    /// The private key in PEM.
    pub key: String,
}

impl BrowserCertificate {
    /// Creates one for these DNS names and IP addresses.
    ///
    /// # Errors
    /// [`CaError`]: a name is not in ASCII, or the operating system has no randomness.
    pub fn new(names: &[String]) -> Result<Self, CaError> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = CertificateParams::new(names)?;
        params
            .distinguished_name
            .push(DnType::OrganizationName, "hivemind");
        params.distinguished_name.push(
            DnType::CommonName,
            names.first().map_or("console", String::as_str),
        );
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        Ok(BrowserCertificate {
            certificate: params.self_signed(&key)?.pem(),
            key: key.serialize_pem(),
        })
    }
}
