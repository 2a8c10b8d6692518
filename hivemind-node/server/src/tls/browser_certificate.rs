//! A second certificate for HTTPS: the operator's, or else a self-signed one.
//!
//! Browsers reject the node's certificate, because it has an Ed25519 key.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_pki::{BrowserCertificate, Validity, certificate_validity};
use hivemind_runtime::NodeHandle;
use parking_lot::Mutex;
use rustls::SignatureScheme::ED25519;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::time::Instant;

/// A handshake reads the files again if they were last read this long ago.
const READ_INTERVAL: Duration = Duration::from_secs(5);

/// Two files in PEM.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The certificate, and then the rest of its chain.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}

impl CertificateFiles {
    /// The TLS configuration with this certificate and the node's own. While the files are
    /// unusable, the node has a problem.
    pub fn tls(self, node: &NodeHandle) -> Arc<rustls::ServerConfig> {
        let resolver = Resolver {
            files: self,
            node: node.clone(),
            last: Mutex::default(),
        };
        resolver.own();
        crate::tls::server_config(Arc::new(resolver))
    }

    /// The period of the certificate in the chain that expires first. It blocks. `None` if the file
    /// is unusable.
    pub(crate) fn validity(&self) -> Option<Validity> {
        let text = hivemind_base::atomic_file::read_text(&self.certificate).ok()?;
        let chain = CertificateDer::pem_slice_iter(text.as_bytes()).map_while(Result::ok);
        chain
            .filter_map(|certificate| certificate_validity(&certificate))
            .min_by_key(|validity| validity.until)
    }

    fn read(&self) -> Result<CertifiedKey, String> {
        let text = |path: &PathBuf| {
            hivemind_base::atomic_file::read_text(path)
                .map_err(|error| format!("cannot read {}: {error}", path.display()))
        };
        let chain = CertificateDer::pem_slice_iter(text(&self.certificate)?.as_bytes())
            .collect::<Result<Vec<_>, _>>();
        let chain = chain
            .ok()
            .filter(|chain| !chain.is_empty())
            .ok_or_else(|| format!("{} has no certificate in PEM", self.certificate.display()))?;
        let key = PrivateKeyDer::from_pem_slice(text(&self.key)?.as_bytes());
        let key = key.map_err(|_| {
            format!(
                "{} has no private key in PEM without a passphrase",
                self.key.display()
            )
        })?;
        CertifiedKey::from_der(chain, key, &rustls::crypto::ring::default_provider())
            .map_err(|error| format!("the key does not fit the certificate: {error}"))
    }
}

#[derive(Debug)]
struct Resolver {
    files: CertificateFiles,
    node: NodeHandle,
    /// When the files were read, and their last valid content.
    last: Mutex<(Option<Instant>, Option<Arc<CertifiedKey>>)>,
}

impl Resolver {
    fn own(&self) -> Option<Arc<CertifiedKey>> {
        let (read_at, valid) = &mut *self.last.lock();
        if read_at.is_none_or(|time| time.elapsed() >= READ_INTERVAL) {
            *read_at = Some(Instant::now());
            let error = self
                .files
                .read()
                .map(|read| *valid = Some(Arc::new(read)))
                .err();
            let problem = error.map(|error| {
                format!("http.certificate: {error}; correct the files, and open the console again")
            });
            self.node
                .set_problems_of("own certificate", ProblemKind::Settings, problem);
        }
        valid.clone()
    }
}

impl ResolvesServerCert for Resolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let is_named = |own: &CertifiedKey| {
            hello
                .server_name()
                .is_some_and(|name| is_valid_for(own, name))
        };
        // The CLI and the Rust client offer only Ed25519. They trust the cluster's CA, whatever
        // name they use.
        let schemes = hello.signature_schemes();
        let own = self
            .own()
            .filter(|own| !schemes.contains(&ED25519) || (schemes != [ED25519] && is_named(own)));
        own.or_else(|| self.node.certificate_resolver().resolve(hello))
    }
}

fn is_valid_for(own: &CertifiedKey, name: &str) -> bool {
    let certificate = own
        .cert
        .first()
        .and_then(|first| webpki::EndEntityCert::try_from(first).ok());
    certificate
        .zip(ServerName::try_from(name).ok())
        .is_some_and(|(certificate, name)| {
            certificate.verify_is_valid_for_subject_name(&name).is_ok()
        })
}

/// The TLS configuration with the node's certificate, and a self-signed one for these names and
/// addresses. It blocks.
///
/// Users import the latter into their browsers. So it stays in the data directory for as long as it
/// has all names.
pub fn tls_for_browsers(
    node: &NodeHandle,
    folder: &Path,
    names: impl IntoIterator<Item = String>,
) -> Arc<rustls::ServerConfig> {
    let names: Vec<String> = names
        .into_iter()
        .filter(|name| ServerName::try_from(name.as_str()).is_ok())
        .collect();
    let files = CertificateFiles {
        certificate: folder.join("console.pem"),
        key: folder.join("console.key"),
    };
    let create = || -> Result<CertifiedKey, Box<dyn Error>> {
        let new = BrowserCertificate::new(&names)?;
        hivemind_base::atomic_file::replace_with_mode(&files.key, new.key.as_bytes(), 0o600)?;
        hivemind_base::atomic_file::replace(&files.certificate, new.certificate.as_bytes())?;
        Ok(files.read()?)
    };
    let stored = files
        .read()
        .ok()
        .filter(|stored| names.iter().all(|name| is_valid_for(stored, name)));
    match stored.map_or_else(create, Ok) {
        Ok(own) => crate::tls::server_config(Arc::new(SelfSigned {
            own: Arc::new(own),
            node: node.clone(),
        })),
        Err(error) => {
            let problem = format!(
                "cannot save the certificate for browsers: {error}; repair the disk, and restart the daemon"
            );
            node.set_problems_of("own certificate", ProblemKind::Storage, Some(problem));
            crate::tls::server_config(node.certificate_resolver())
        }
    }
}

#[derive(Debug)]
struct SelfSigned {
    own: Arc<CertifiedKey>,
    node: NodeHandle,
}

impl ResolvesServerCert for SelfSigned {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        // Both certificates have the same names. A client that can verify the cluster's CA expects
        // that one.
        if hello.signature_schemes().contains(&ED25519) {
            self.node.certificate_resolver().resolve(hello)
        } else {
            Some(Arc::clone(&self.own))
        }
    }
}
