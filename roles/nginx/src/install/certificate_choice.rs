//! Chooses the certificate of each route.
//!
//! A route with `certificate = "auto"` gets the first of these:
//!
//! 1. the operator's certificate named `auto`, as before there were automatic ones;
//! 2. the automatic certificate of its server name, unless that is from a staging CA;
//! 3. what it had [before](Protections): a certificate of the operator, or plain HTTP;
//! 4. the certificate from a staging CA;
//! 5. the status 503.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::{
    AUTOMATIC_CERTIFICATE, AutomaticCertificates, CertificateDemand, why_not_ordered,
};
use hivemind_types::{ProblemSeverity, Symptom};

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
    /// Why a former account is still active.
    deactivation_failure: Option<String>,
    has_own_auto: bool,
}

impl CertificateSources<'_> {
    /// `named` has the certificates that routes name, each with its server names.
    pub(super) fn choose(&self, named: BTreeMap<&str, BTreeSet<&str>>) -> CertificateChoice {
        let mut choice = CertificateChoice {
            deactivation_failure: (self.automatic).and_then(|one| one.deactivation_failure.clone()),
            ..CertificateChoice::default()
        };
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
        let state = automatic.names.get(site).cloned().unwrap_or_default();
        let cause = why_not_ordered(site, &automatic.domains).or(state.failure);
        let former = self.former.own_certificates.get(site);
        let own = || Some(self.certificates.find(former?)).filter(|own| own.files.is_ok());
        let cause = if state.is_staging && (self.was_plain(site) || own().is_some()) {
            let cause = cause.unwrap_or_else(|| how_to_leave_staging(site, automatic));
            Some(format!(
                "the staging CA has issued one, but visitors would not trust it; {cause}"
            ))
        } else {
            let found = self.certificates.find(&name);
            if let Err(unusable) = found.files {
                // If the CA has issued one, this proxy cannot use it.
                state.issued.map(|_| unusable).or(cause)
            } else {
                let fault = if state.is_staging {
                    Some(staging_fault(site, automatic, cause))
                } else {
                    renewal_fault(site, &found, cause)
                };
                choice
                    .faults
                    .extend(fault.map(|one| (site.to_owned(), one)));
                choice.add_files(name, found);
                return;
            }
        };
        let reason = format!(
            "`{site}` has no automatic certificate: {}",
            cause.as_deref().unwrap_or("it is being ordered")
        );
        choice.keep_former_certificate(site, self.former);
        let own = own();
        let fault = match &own {
            Some(own) if own.near_end.is_some() => renewal_fault(site, own, cause),
            _ => cause.map(|_| of_all_proxies(&format!("certificate/{site}"), reason.clone())),
        };
        choice
            .faults
            .extend(fault.map(|one| (site.to_owned(), one)));
        choice.add_files(name, own.unwrap_or_else(|| FoundCertificate::none(reason)));
    }

    /// Whether a route of a server name has plain HTTP so far.
    fn was_plain(&self, site: &str) -> bool {
        let prefix = format!("{site}/");
        let mut routes = self.former.plain_routes.range(prefix.clone()..);
        routes.next().is_some_and(|one| one.starts_with(&prefix))
    }
}

/// The problem of a certificate from a staging CA that is in use. `cause` says why no other follows.
fn staging_fault(site: &str, automatic: &AutomaticCertificates, cause: Option<String>) -> Symptom {
    let cause = cause.unwrap_or_else(|| how_to_leave_staging(site, automatic));
    let message = format!(
        "the certificate of `{site}` is from a staging CA, so visitors do not trust it; {cause}"
    );
    of_all_proxies(&format!("certificate/{site}"), message)
}

fn how_to_leave_staging(site: &str, automatic: &AutomaticCertificates) -> String {
    let parents = site.match_indices('.').map(|(dot, _)| &site[dot + 1..]);
    let mut domains = std::iter::once(site).chain(parents);
    let domain = domains.find(|domain| automatic.domains.contains(*domain));
    let domain = domain.unwrap_or(site);
    format!("run `hivemind acme enable {domain} --agree-tos --staging=false`")
}

/// The problem of a certificate that a route with `auto` uses. `cause` says why it is not renewed.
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

    fn keep_former_certificate(&mut self, site: &str, former: &Protections) {
        if let Some(own) = former.own_certificates.get(site) {
            self.kept_certificates.insert(site.to_owned(), own.clone());
        }
    }

    /// When the first certificate expires, in seconds since 1970.
    pub(super) fn first_expiry(&self) -> Option<u64> {
        self.expiries.values().copied().min()
    }

    /// Adds its results to those of the configuration. `thumbprint` is the one with which that
    /// responds to challenges.
    pub(super) fn report(mut self, thumbprint: Option<String>, findings: &mut Findings) {
        findings.problems.splice(..0, self.problems);
        if let Some(failure) = self.deactivation_failure {
            findings.add(of_all_proxies("account", failure));
        }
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
