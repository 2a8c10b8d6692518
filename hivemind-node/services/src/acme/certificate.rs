//! Creates the key and the request for a certificate, and checks what the CA returns.

use hivemind_sections::{IssuedCertificate, PrivateKey};
use instant_acme::CertificateIdentifier;
use rcgen::{CertificateParams, DistinguishedName, KeyPair, PublicKeyData as _};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use x509_parser::extensions::GeneralName;
use x509_parser::pem::Pem;

use crate::acme::fault::Fault;
use crate::acme::records::OpenOrder;

/// A key for ECDSA with the curve P-256.
pub(crate) fn new_key() -> Result<PrivateKey, Fault> {
    let key = KeyPair::generate().map_err(key_fault)?;
    Ok(PrivateKey(key.serialize_pem()))
}

/// The certificate signing request, in DER format.
pub(crate) fn signing_request(name: &str, key: &PrivateKey) -> Result<Vec<u8>, Fault> {
    let key = KeyPair::from_pem(&key.0).map_err(key_fault)?;
    let mut params = CertificateParams::new([name.to_owned()]).map_err(key_fault)?;
    params.distinguished_name = DistinguishedName::new();
    let request = params.serialize_request(&key).map_err(key_fault)?;
    Ok(request.der().to_vec())
}

fn key_fault(error: rcgen::Error) -> Fault {
    Fault::refused(format!("cannot create the request for the CA: {error}"))
}

/// Accepts a chain only if it can replace a working certificate.
pub(crate) fn accept(
    chain: String,
    name: &str,
    order: &OpenOrder,
    now: u64,
) -> Result<IssuedCertificate, Fault> {
    let blocks: Result<Vec<Pem>, _> = Pem::iter_from_buffer(chain.as_bytes()).collect();
    let blocks = blocks.map_err(Fault::garbage)?;
    // RFC 8555, section 11.4: a CA could add a key, which a server might use.
    if (blocks.iter()).any(|block| block.label != "CERTIFICATE" || block.parse_x509().is_err()) {
        return Err(Fault::garbage("a part of the chain is not a certificate"));
    }
    let first = blocks.first().and_then(|block| block.parse_x509().ok());
    let leaf = first.ok_or_else(|| Fault::garbage("the chain has no certificate"))?;

    let key = KeyPair::from_pem(&order.key.0).map_err(key_fault)?;
    if leaf.public_key().subject_public_key.data != key.der_bytes() {
        return Err(Fault::garbage("the certificate is for another key"));
    }
    let names = leaf.subject_alternative_name().ok().flatten();
    if !names.is_some_and(|names| {
        names
            .value
            .general_names
            .contains(&GeneralName::DNSName(name))
    }) {
        return Err(Fault::garbage("the certificate is for another name"));
    }
    let validity = leaf.validity();
    let [not_before, not_after] = [validity.not_before, validity.not_after]
        .map(|time| u64::try_from(time.timestamp()).unwrap_or(0));
    if not_after <= now {
        return Err(Fault::refused(
            "the new certificate has expired already; check the clock of the proxy",
        ));
    }
    Ok(IssuedCertificate {
        chain,
        key: order.key.clone(),
        directory: order.directory.clone(),
        obtained: now,
        not_before,
        not_after,
    })
}

/// The name of a certificate in requests about its renewal (RFC 9773, section 4.1).
pub(crate) fn identifier(issued: &IssuedCertificate) -> Option<CertificateIdentifier<'static>> {
    let leaf = CertificateDer::from_pem_slice(issued.chain.as_bytes()).ok()?;
    let identifier = CertificateIdentifier::try_from(&leaf).ok()?;
    Some(identifier.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn signed(name: &str, key: &PrivateKey) -> String {
        let params = CertificateParams::new([name.to_owned()]).unwrap();
        let key = KeyPair::from_pem(&key.0).unwrap();
        params.self_signed(&key).unwrap().pem()
    }

    #[test]
    fn only_a_valid_chain_for_the_name_and_the_key_is_accepted() {
        let order = OpenOrder {
            url: String::new(),
            key: new_key().unwrap(),
            directory: String::new(),
            started: 0,
        };
        let good = signed("a.org", &order.key);
        assert!(accept(good.clone(), "a.org", &order, 0).is_ok());
        assert!(accept(good.clone(), "a.org", &order, u64::MAX).is_err());
        for bad in [
            String::new(),
            "<html>".to_owned(),
            good[..good.len() / 2].to_owned(),
            format!("{good}{}", &good[..good.len() / 2]),
            format!("{good}{}", order.key.0),
            signed("b.org", &order.key),
            signed("a.org", &new_key().unwrap()),
        ] {
            assert!(accept(bad.clone(), "a.org", &order, 0).is_err(), "{bad}");
        }
    }
}
