//! The TLS certificates of routes. nginx uses copies of the operator's files and of the automatic
//! certificates, so that a damaged or missing one never stops a site.

use std::collections::BTreeMap;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use hivemind_base::{atomic_file, text_file};
use hivemind_sections::{AutomaticCertificates, IssuedCertificate};
use x509_parser::certificate::Validity;
use x509_parser::pem::parse_x509_pem;
use x509_parser::time::ASN1Time;

use super::sandbox;
use crate::hash::short_hash;
use crate::settings::{Certificate, automatic_name, is_automatic_name};

/// Operators are warned this long before a certificate expires, in seconds: 7 days. If it is valid
/// for less than 28 days in total, they are warned in the last quarter.
const EXPIRY_WARNING: i64 = 7 * 24 * 3600;

/// The certificates of the operator, and the copies that nginx uses.
#[derive(Debug)]
pub(crate) struct Certificates {
    /// The operator's files: `NAME.pem` and `NAME.key`, or the directory `NAME` as Certbot creates
    /// it.
    folder: PathBuf,
    /// The copies. The name of each contains the hash of its content, so that the configuration
    /// changes when a certificate is renewed.
    copies: PathBuf,
    /// The automatic certificates, by their [names](automatic_name).
    automatic: BTreeMap<String, Arc<IssuedCertificate>>,
    /// Copies that nginx refuses, with the reason.
    refused: BTreeMap<PathBuf, String>,
}

/// The result of the search for a certificate.
#[derive(Debug)]
pub(crate) struct FoundCertificate {
    /// The files that nginx uses, or why there are none.
    pub(crate) files: Result<Certificate, String>,
    /// What the operator has to do, for example renew it. `None` if `files` says it.
    pub(crate) problem: Option<String>,
    /// When the certificate in `files` expires, in seconds since 1970.
    pub(crate) expiry: Option<u64>,
    /// If that is soon or has happened: "expires on 2030-01-01".
    pub(crate) near_end: Option<String>,
}

impl FoundCertificate {
    /// There are no files, for this reason.
    pub(crate) fn none(reason: String) -> Self {
        FoundCertificate {
            files: Err(reason),
            problem: None,
            expiry: None,
            near_end: None,
        }
    }

    fn of(files: Certificate, validity: Validity) -> Self {
        FoundCertificate {
            files: Ok(files),
            problem: None,
            expiry: Some(seconds(validity.not_after)),
            near_end: near_end(&validity),
        }
    }
}

/// The operator's files for a certificate, and their content.
struct Source {
    files: Certificate,
    certificate: Vec<u8>,
    key: Vec<u8>,
}

impl Certificates {
    pub(crate) fn new(folder: PathBuf, copies: PathBuf) -> Self {
        Certificates {
            folder,
            copies,
            automatic: BTreeMap::new(),
            refused: BTreeMap::new(),
        }
    }

    pub(crate) fn set_automatic(&mut self, automatic: Option<&AutomaticCertificates>) {
        let names = automatic.iter().flat_map(|automatic| &automatic.names);
        self.automatic = names
            .filter_map(|(site, one)| Some((automatic_name(site), one.issued.clone()?)))
            .collect();
    }

    /// Whether the operator has files for a certificate, even damaged ones.
    pub(crate) fn has_files(&self, name: &str) -> bool {
        self.files_of(name).is_ok()
    }

    /// Finds the files for a certificate that a route names. If those of the operator are not
    /// valid, the last valid ones are used.
    pub(crate) fn find(&self, name: &str) -> FoundCertificate {
        let repair = if is_automatic_name(name) {
            "see `hivemind acme`"
        } else {
            "correct the files"
        };
        let (reason, advice) = match self.read_valid(name) {
            Ok((source, validity)) => match self.copy(name, &source) {
                Ok(copy) => match self.refused.get(&copy.certificate) {
                    Some(reason) => (reason.clone(), repair),
                    None => {
                        let mut found = FoundCertificate::of(copy, validity);
                        if let Some(end) = &found.near_end
                            && !is_automatic_name(name)
                        {
                            let file = source.files.certificate.display();
                            found.problem = Some(format!("{file} {end}; renew it"));
                        }
                        return found;
                    }
                },
                Err(reason) => (
                    reason,
                    "check the free space and the permissions of that directory",
                ),
            },
            Err(reason) => (reason, repair),
        };
        let Some((last, validity)) = self.last_valid(name) else {
            return FoundCertificate::none(reason);
        };
        let problem = format!(
            "{reason}; nginx uses the last valid copy, which is valid until {}; {advice}",
            date(validity.not_after)
        );
        FoundCertificate {
            problem: Some(problem),
            ..FoundCertificate::of(last, validity)
        }
    }

    /// Copies the operator's files. A copy that is missing or damaged is written again.
    fn copy(&self, name: &str, source: &Source) -> Result<Certificate, String> {
        let copy = self.copy_with(&file_stem(name, &source.certificate, &source.key));
        if !self.copies.is_dir() {
            let outer = self.copies.parent().map_or(Ok(()), fs::create_dir_all);
            let created =
                outer.and_then(|()| fs::DirBuilder::new().mode(0o700).create(&self.copies));
            created
                .and_then(|()| atomic_file::sync_parent(&self.copies))
                .map_err(|error| describe("write", &self.copies, &error))?;
        }
        for (path, content) in [
            (&copy.key, &source.key),
            (&copy.certificate, &source.certificate),
        ] {
            if !fs::read(path).is_ok_and(|found| found == *content) {
                atomic_file::replace(path, content)
                    .map_err(|error| describe("write", path, &error))?;
            }
        }
        Ok(copy)
    }

    fn read_valid(&self, name: &str) -> Result<(Source, Validity), String> {
        let source = self.read(name)?;
        let validity = read_validity(&source.certificate).map_err(|reason| {
            format!(
                "{} is damaged: {reason}",
                source.files.certificate.display()
            )
        })?;
        Ok((source, validity))
    }

    /// The operator's certificate and key.
    fn files_of(&self, name: &str) -> Result<(PathBuf, PathBuf), String> {
        let folder = self.folder.join(name);
        let flat = (
            self.folder.join(format!("{name}.pem")),
            self.folder.join(format!("{name}.key")),
        );
        let certbot = (folder.join("fullchain.pem"), folder.join("privkey.pem"));
        let missing = || {
            let reason = format!("{} and {} do not exist", flat.0.display(), flat.1.display());
            sandbox::explain_missing(&[&flat.0, &flat.1, &certbot.0, &certbot.1], reason)
        };
        [&flat, &certbot]
            .into_iter()
            .find(|(path, key)| path.is_file() && key.is_file())
            .cloned()
            .ok_or_else(missing)
    }

    fn read(&self, name: &str) -> Result<Source, String> {
        if is_automatic_name(name) {
            let issued = self.automatic.get(name);
            let issued = issued.ok_or("the daemon lacks the automatic certificate")?;
            return Ok(Source {
                // Only messages use these.
                files: Certificate {
                    certificate: name.into(),
                    key: name.into(),
                },
                certificate: issued.chain.clone().into(),
                key: issued.key.0.clone().into(),
            });
        }
        let (path, key) = self.files_of(name)?;
        let read = |path: &Path| {
            let bytes = fs::read(path).map_err(|error| describe("read", path, &error))?;
            // The text around the blocks may have any encoding.
            Ok::<_, String>(
                text_file::decode(&bytes)
                    .map_or_else(|_| bytes.clone(), |text| text.as_bytes().to_vec()),
            )
        };
        Ok(Source {
            certificate: read(&path)?,
            key: read(&key)?,
            files: Certificate {
                certificate: path,
                key,
            },
        })
    }

    fn copy_with(&self, file: &str) -> Certificate {
        Certificate {
            certificate: self.copies.join(format!("{file}.pem")),
            key: self.copies.join(format!("{file}.key")),
        }
    }

    /// The copy that nginx uses now.
    fn last_valid(&self, name: &str) -> Option<(Certificate, Validity)> {
        let copies = fs::read_dir(&self.copies)
            .ok()?
            .filter_map(|entry| entry.ok()?.file_name().into_string().ok());
        let copies = copies.filter(|file| {
            file.rsplit_once('-')
                .is_some_and(|(start, _)| start == name)
        });
        let usable = copies.filter_map(|file| {
            let stem = file.strip_suffix(".pem")?;
            let copy = self.copy_with(stem);
            let certificate = fs::read(&copy.certificate).ok()?;
            let key = fs::read(&copy.key).ok()?;
            let is_usable = file_stem(name, &certificate, &key) == stem
                && !self.refused.contains_key(&copy.certificate);
            is_usable.then_some((copy, read_validity(&certificate).ok()?))
        });
        usable.max_by_key(|(copy, validity)| (validity.not_after, copy.certificate.clone()))
    }

    /// Notes which certificate nginx refuses, if its message quotes the path of one.
    /// `own` has the names of the operator's certificates that are in use.
    pub(crate) fn refuse(&mut self, own: &[&str], reason: &str) -> bool {
        let quoted = |path: &Path| format!("\"{}\"", path.display());
        let automatic = self.automatic.keys().map(String::as_str);
        // Searching for an automatic one copies it, so its name must be in the message.
        let mut names = (own.iter().copied()).chain(automatic.filter(|name| reason.contains(name)));
        let refused = names.find_map(|name| {
            let copy = self.find(name).files.ok()?;
            let is_quoted =
                reason.contains(&quoted(&copy.certificate)) || reason.contains(&quoted(&copy.key));
            // The last valid copy says nothing about the files that the operator has now.
            let is_copied = |source: &Source| {
                self.copy_with(&file_stem(name, &source.certificate, &source.key))
                    .certificate
                    == copy.certificate
            };
            let source = self
                .read(name)
                .ok()
                .filter(is_copied)
                .map_or_else(|| copy.clone(), |source| source.files);
            is_quoted.then_some((copy, source))
        });
        let Some((copy, source)) = refused else {
            return false;
        };
        let reason = reason.replace(&quoted(&copy.certificate), &quoted(&source.certificate));
        let reason = format!(
            "nginx refuses {}: {}",
            source.certificate.display(),
            reason.replace(&quoted(&copy.key), &quoted(&source.key))
        );
        self.refused.insert(copy.certificate, reason).is_none()
    }

    /// Tests all certificates again.
    pub(crate) fn retry_refused(&mut self) {
        self.refused.clear();
    }

    /// Deletes the copies that a configuration does not use.
    pub(crate) fn remove_unused(&self, config: &str) {
        for entry in fs::read_dir(&self.copies).into_iter().flatten().flatten() {
            if !entry
                .file_name()
                .to_str()
                .is_some_and(|name| config.contains(name))
            {
                // It is tried again after the next change.
                let _ = fs::remove_file(entry.path());
            }
        }
    }
}

/// The name of the copies of a certificate and its key, without the extension.
fn file_stem(name: &str, certificate: &[u8], key: &[u8]) -> String {
    format!("{name}-{}", short_hash(&[certificate, key].concat()))
}

/// Says when a certificate expires, if that is soon or has happened.
fn near_end(validity: &Validity) -> Option<String> {
    let end = validity.not_after;
    let lifetime = end.timestamp() - validity.not_before.timestamp();
    let rest = end.timestamp() - ASN1Time::now().timestamp();
    let verb = match rest {
        ..=0 => "has expired",
        _ if rest < EXPIRY_WARNING.min(lifetime / 4) => "expires",
        _ => return None,
    };
    Some(format!("{verb} on {}", date(end)))
}

/// The time span in which the first certificate of a PEM file is valid.
fn read_validity(pem: &[u8]) -> Result<Validity, String> {
    let (_, pem) =
        parse_x509_pem(pem).map_err(|_| "it contains no certificate in PEM format".to_owned())?;
    let certificate = pem
        .parse_x509()
        .map_err(|_| "its first certificate cannot be read".to_owned())?;
    Ok(certificate.validity().clone())
}

fn seconds(time: ASN1Time) -> u64 {
    time.timestamp().try_into().unwrap_or(0)
}

fn date(time: ASN1Time) -> String {
    time.to_datetime().date().to_string()
}

fn describe(action: &str, path: &Path, error: &io::Error) -> String {
    format!("cannot {action} {}: {error}", path.display())
}
