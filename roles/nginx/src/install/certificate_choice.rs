//! Chooses the certificate of each route.
//!
//! A route with `certificate = "auto"` gets the first of these:
//!
//! 1. the operator's certificate named `auto`, as before there were automatic ones;
//! 2. the automatic certificate of its server name;
//! 3. what it had [before](Protections): a certificate of the operator, or plain HTTP;
//! 4. the status 503.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::internal::{
    AUTOMATIC_CERTIFICATE, AutomaticCertificates, CertificateDemand, why_not_ordered,
};
use hivemind_types::internal::{ProblemSeverity, Symptom};

use super::certificates::{Certificates, FoundCertificate};
use crate::protections::Protections;
use crate::route_faults::{Findings, of_all_proxies};
use crate::settings::{Certificate, automatic_name};

/// The number of server names that a problem of a certificate lists.
const LISTED_NAMES: usize = 3;

/// What the certificates of one configuration are chosen from.
pub(super) struct CertificateSources<'a> {
    pub(super) certificates: &'a Certificates,
    /// `None` before `hivemind acme enable`.
    pub(super) automatic: Option<&'a AutomaticCertificates>,
    pub(super) former: &'a Protections,
}

/// The certificates of one configuration.
#[derive(Default)]
pub(super) struct CertificateChoice {
    /// See [`Exclusions::certificates`](crate::Exclusions::certificates).
    pub(super) files: BTreeMap<String, Result<Certificate, String>>,
    /// By the same names.
    expiries: BTreeMap<String, u64>,
    /// The problems of the operator's certificates.
    problems: Vec<String>,
    /// The problem of each server name with an automatic certificate, if it has one.
    faults: BTreeMap<String, Symptom>,
    /// The operator's certificate of each server name that waits for an automatic one.
    kept_certificates: BTreeMap<String, String>,
    has_own_auto: bool,
}

impl CertificateSources<'_> {
    /// `named` has the certificates that routes name, each with its server names.
    pub(super) fn choose(&self, named: BTreeMap<&str, BTreeSet<&str>>) -> CertificateChoice {
        let mut choice = CertificateChoice::default();
        for (name, sites) in named {
            if name == AUTOMATIC_CERTIFICATE && !self.certificates.has_files(name) {
                self.choose_automatic(&sites, &mut choice);
                continue;
            }
            choice.has_own_auto |= name == AUTOMATIC_CERTIFICATE;
            choice.add(name, &sites, self.certificates.find(name));
        }
        choice
    }

    fn choose_automatic(&self, sites: &BTreeSet<&str>, choice: &mut CertificateChoice) {
        if let Some(automatic) = self.automatic {
            for site in sites {
                self.choose_for_site(site, automatic, choice);
            }
            return;
        }
        let mut own = self.certificates.find(AUTOMATIC_CERTIFICATE);
        if let Err(reason) = &mut own.files {
            reason.push_str("; for automatic certificates, run `hivemind acme enable`");
        }
        choice.add(AUTOMATIC_CERTIFICATE, sites, own);
        for site in sites {
            // If the daemon has lost its file and has no quorum, nginx still has its copies.
            let name = automatic_name(site);
            let copy = self.certificates.find(&name);
            if copy.files.is_ok() {
                choice.add(&name, &BTreeSet::from([*site]), copy);
            } else {
                choice.keep_former_certificate(site, self.former);
            }
        }
    }

    fn choose_for_site(
        &self,
        site: &str,
        automatic: &AutomaticCertificates,
        choice: &mut CertificateChoice,
    ) {
        let name = automatic_name(site);
        let failure = automatic
            .names
            .get(site)
            .and_then(|one| one.failure.clone());
        let cause = why_not_ordered(site, &automatic.domains).or(failure);
        let mut found = self.certificates.find(&name);
        if found.files.is_ok() {
            let fault = renewal_fault(site, &found, cause);
            choice
                .faults
                .extend(fault.map(|one| (site.to_owned(), one)));
            choice.add_files(name, found);
            return;
        }
        // The CA has issued one, but this proxy cannot use it.
        let unusable = found.files.clone().err();
        let is_issued = automatic
            .names
            .get(site)
            .is_some_and(|one| one.issued.is_some());
        let cause = if is_issued { unusable } else { cause };
        let reason = format!(
            "`{site}` has no automatic certificate: {}",
            cause.as_deref().unwrap_or("it is being ordered")
        );
        if cause.is_some() {
            let fault = of_all_proxies(&format!("certificate/{site}"), reason.clone());
            choice.faults.insert(site.to_owned(), fault);
        }
        if let Some(own) = choice.keep_former_certificate(site, self.former) {
            found = self.certificates.find(own);
        }
        found.files = found.files.or(Err(reason));
        choice.add_files(name, found);
    }
}

/// The problem of an automatic certificate that is in use. `cause` says why it is not renewed.
fn renewal_fault(site: &str, found: &FoundCertificate, cause: Option<String>) -> Option<Symptom> {
    let cause = cause.or_else(|| found.problem.clone());
    if let Some(end) = &found.near_end {
        let cause = cause.unwrap_or_else(|| "see `hivemind acme`".to_owned());
        let message = format!("the certificate of `{site}` {end}, and is not renewed: {cause}");
        let symptom = of_all_proxies(&format!("expiry/{site}"), message);
        return Some(symptom.with_severity(ProblemSeverity::Critical));
    }
    let message = format!("the certificate of `{site}` is not renewed: {}", cause?);
    Some(of_all_proxies(&format!("certificate/{site}"), message))
}

impl CertificateChoice {
    /// No certificate is usable, for the same reason.
    pub(super) fn none_of<'a>(names: impl Iterator<Item = &'a str>, reason: &str) -> Self {
        CertificateChoice {
            files: names
                .map(|name| (name.to_owned(), Err(reason.to_owned())))
                .collect(),
            ..CertificateChoice::default()
        }
    }

    fn add(&mut self, name: &str, sites: &BTreeSet<&str>, found: FoundCertificate) {
        if let Some(problem) = &found.problem {
            let problem = format!("the certificate of {}: {problem}", list(sites));
            self.problems.push(problem);
        }
        self.add_files(name.to_owned(), found);
    }

    fn add_files(&mut self, name: String, found: FoundCertificate) {
        if let Some(expiry) = found.expiry {
            self.expiries.insert(name.clone(), expiry);
        }
        self.files.insert(name, found.files);
    }

    fn keep_former_certificate<'a>(
        &mut self,
        site: &str,
        former: &'a Protections,
    ) -> Option<&'a String> {
        let own = former.own_certificates.get(site)?;
        self.kept_certificates.insert(site.to_owned(), own.clone());
        Some(own)
    }

    /// When the first certificate expires, in seconds since 1970.
    pub(super) fn first_expiry(&self) -> Option<u64> {
        self.expiries.values().copied().min()
    }

    /// Adds its results to those of the configuration. `thumbprint` is the one with which that
    /// responds to challenges.
    pub(super) fn report(mut self, thumbprint: Option<String>, findings: &mut Findings) {
        findings.problems.splice(..0, self.problems);
        if self.has_own_auto {
            findings.automatic_names.clear();
        }
        // A route that is left out for another reason has that problem, and causes no order.
        let names = std::mem::take(&mut findings.automatic_names);
        for name in &names {
            if let Some(fault) = self.faults.remove(name) {
                let faults = &mut findings.faults.certificate_faults;
                faults.insert(name.clone(), fault.message.clone());
                findings.add(fault);
            }
        }
        for (site, own) in self.kept_certificates {
            let certificates = &mut findings.protections.own_certificates;
            certificates.entry(site).or_insert(own);
        }
        findings.faults.certificate_expiries = self.expiries;
        findings.faults.demand = CertificateDemand {
            names,
            thumbprint,
            has_own_certificate: self.has_own_auto,
        };
    }
}

/// Names the first server names of a list.
fn list(names: &BTreeSet<&str>) -> String {
    let first: Vec<String> = names
        .iter()
        .take(LISTED_NAMES)
        .map(|name| format!("`{name}`"))
        .collect();
    let others = if names.len() > LISTED_NAMES {
        format!(" and {} more", names.len() - LISTED_NAMES)
    } else {
        String::new()
    };
    first.join(", ") + &others
}
