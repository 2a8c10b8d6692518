//! The allowed domains, and the CA of each.
//!
//! Version 0.1.5 knows only the main CA, and would order all domains there. So the settings have
//! no other one before the feature `v0-2-0`.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::is_known_staging_ca;
use serde::{Deserialize, Serialize};

use crate::acme::records::NameRecord;

/// What an operator has agreed to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Settings {
    /// Without any, no proxy contacts a CA.
    pub(crate) domains: BTreeSet<String>,
    /// The CA of the domains that `directories` lacks. Its account has the key of all accounts.
    #[serde(flatten)]
    pub(crate) main: Ca,
    pub(crate) email: Option<String>,
    /// The directory of each domain that has another CA.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) directories: BTreeMap<String, String>,
    /// Those CAs, and the former ones that still have an account or a certificate.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) other_cas: Vec<Ca>,
}

/// A certificate authority.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Ca {
    /// The URL of its directory, which identifies it.
    pub(crate) directory: String,
    /// The certificates to trust for that URL, in PEM format. `None`: those of the system.
    pub(crate) directory_ca: Option<String>,
    /// Whether the operator has said that visitors do not trust its certificates.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_marked_staging: bool,
}

impl Ca {
    pub(crate) fn is_staging(&self) -> bool {
        self.is_marked_staging || is_known_staging_ca(&self.directory)
    }
}

impl Settings {
    /// The main CA is the first.
    pub(crate) fn cas(&self) -> impl Iterator<Item = &Ca> {
        std::iter::once(&self.main).chain(&self.other_cas)
    }

    /// The CA with this directory. An unknown one has the default options.
    pub(crate) fn ca(&self, directory: &str) -> Ca {
        let known = self.cas().find(|ca| ca.directory == directory).cloned();
        known.unwrap_or_else(|| Ca {
            directory: directory.to_owned(),
            ..Ca::default()
        })
    }

    pub(crate) fn is_staging(&self, directory: &str) -> bool {
        let is_marked = |ca: &Ca| ca.is_marked_staging && ca.directory == directory;
        self.cas().any(is_marked) || is_known_staging_ca(directory)
    }

    /// Whether the certificate of a name is from a staging CA.
    pub(crate) fn has_staging_certificate(&self, record: &NameRecord) -> bool {
        let issued = record.issued.as_ref();
        issued.is_some_and(|issued| self.is_staging(&issued.directory))
    }

    /// The longest allowed domain that includes a name.
    pub(crate) fn domain_of<'a>(&self, name: &'a str) -> Option<&'a str> {
        let parents = name.match_indices('.').map(|(dot, _)| &name[dot + 1..]);
        std::iter::once(name)
            .chain(parents)
            .find(|domain| self.domains.contains(*domain))
    }

    /// The directory of the domain that includes a name, or else the main CA's.
    pub(crate) fn directory_of(&self, name: &str) -> &str {
        let own = self
            .domain_of(name)
            .and_then(|one| self.directories.get(one));
        own.unwrap_or(&self.main.directory)
    }

    /// Where the next certificate of a name is ordered. A staging CA never replaces a trusted
    /// certificate, so the CA that has issued that one also renews it.
    pub(crate) fn directory_for<'a>(&'a self, name: &str, record: &'a NameRecord) -> &'a str {
        let directory = self.directory_of(name);
        match &record.issued {
            Some(issued) if self.is_staging(directory) && !self.is_staging(&issued.directory) => {
                &issued.directory
            }
            _ => directory,
        }
    }

    /// The allowed domains that have the CA with this directory.
    pub(crate) fn domains_at(&self, directory: &str) -> impl Iterator<Item = &String> {
        let domains = self.domains.iter();
        domains.filter(move |domain| self.directory_of(domain) == directory)
    }

    pub(crate) fn is_in_use(&self, directory: &str) -> bool {
        self.domains_at(directory).next().is_some()
    }

    /// Allows a domain, and gives it a CA. The options of that replace its former ones.
    pub(crate) fn allow(&mut self, domain: &str, ca: Ca) {
        self.domains.insert(domain.to_owned());
        if self.main.directory.is_empty() || self.main.directory == ca.directory {
            self.directories.remove(domain);
            self.main = ca;
            return;
        }
        self.directories
            .insert(domain.to_owned(), ca.directory.clone());
        let mut others = self.other_cas.iter_mut();
        match others.find(|other| other.directory == ca.directory) {
            Some(other) => *other = ca,
            None => self.other_cas.push(ca),
        }
    }

    /// If no domain has the main CA any more, the one with this directory takes its place.
    pub(crate) fn promote(&mut self, directory: &str) {
        if self.is_in_use(&self.main.directory) {
            return;
        }
        let mut others = self.other_cas.iter_mut();
        if let Some(other) = others.find(|other| other.directory == directory) {
            std::mem::swap(&mut self.main, other);
            self.directories.retain(|_, own| own != directory);
        }
    }
}
