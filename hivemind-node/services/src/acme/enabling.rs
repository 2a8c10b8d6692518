//! Computes the settings after `hivemind acme enable`. It has no effects.
//!
//! Only the domains that the request names get another CA, and no domain gets a staging CA unless
//! the request asks for one, or the domain above it has one.

use std::collections::BTreeSet;
use std::net::IpAddr;

use hivemind_api::model::AcmeEnableBody;
use hivemind_sections::{Url, dns_names, is_known_staging_ca};
use instant_acme::LetsEncrypt;

use crate::acme::administration_error::AdministrationError::{self, Invalid, Refused};
use crate::acme::fault::quoted;
use crate::acme::settings::{Ca, Settings};
use crate::acme::table::Table;

const MAX_DOMAINS: usize = 1000;
const MAX_URL_BYTES: usize = 1024;
/// RFC 5321, section 4.5.3.1.3.
const MAX_EMAIL_BYTES: usize = 254;

pub(crate) fn enabled_settings(
    table: &Table,
    request: &AcmeEnableBody,
) -> Result<Settings, AdministrationError> {
    let former = table.settings();
    let domains = parse_domains(&request.domains)?;
    let has_ca_option =
        request.directory.is_some() || request.directory_ca.is_some() || request.staging.is_some();
    if domains.is_empty() && has_ca_option {
        return Err(Invalid("name the domains that get this CA".to_owned()));
    }
    if !(1..=MAX_DOMAINS).contains(&former.domains.union(&domains).count()) {
        return Err(Invalid(format!(
            "allow 1 to {MAX_DOMAINS} domains; each includes the names below it"
        )));
    }
    let mut settings = former.clone();
    for domain in &domains {
        let mut ca = match &request.directory {
            Some(directory) => named_ca(former, directory, request.staging)?,
            None => former.ca(implied_directory(table, domain, request.staging)),
        };
        if let Some(pem) = &request.directory_ca {
            ca.directory_ca = Some(only_certificates(pem));
        }
        settings.allow(domain, ca);
    }
    for domain in &domains {
        let directory = settings.directory_of(domain).to_owned();
        if !settings.is_staging(&directory) {
            settings.promote(&directory);
        }
    }
    check_unnamed_domains(former, &settings, &domains)?;
    if let Some(email) = &request.email {
        settings.email = parse_email(email)?;
    }
    Ok(settings)
}

/// The CA of `--directory`. It keeps the options that it has had.
fn named_ca(
    former: &Settings,
    directory: &str,
    staging: Option<bool>,
) -> Result<Ca, AdministrationError> {
    check_directory(directory)?;
    let is_known_staging = is_known_staging_ca(directory);
    if is_known_staging && staging == Some(false) {
        return Err(Invalid(format!(
            "{directory} is a staging CA; leave out --directory or --staging=false"
        )));
    }
    let mut ca = former.ca(directory);
    ca.is_marked_staging = staging.unwrap_or(ca.is_marked_staging) && !is_known_staging;
    Ok(ca)
}

/// The directory of a domain if the request names none.
fn implied_directory<'a>(table: &'a Table, domain: &str, staging: Option<bool>) -> &'a str {
    let former = table.settings();
    if former.domain_of(domain).is_some() {
        let current = former.directory_of(domain);
        if staging.is_none_or(|staging| staging == former.is_staging(current)) {
            return current;
        }
    }
    if staging == Some(true) {
        return LetsEncrypt::Staging.url();
    }
    // A CA outlasts `disable` and a trial of a staging CA, so that a public CA never replaces a
    // private one unasked.
    let suffix = format!(".{domain}");
    let mut issuers = BTreeSet::new();
    for (name, record) in &table.names {
        let is_below = name == domain || name.ends_with(&suffix);
        let has_own_domain = (former.domain_of(name)).is_some_and(|own| own.len() > domain.len());
        if is_below && !has_own_domain {
            issuers.extend(record.value.issued.iter().map(|issued| &issued.directory));
        }
    }
    let trusted = || {
        let cas = former.cas();
        cas.filter(|ca| !ca.directory.is_empty() && !ca.is_staging())
    };
    let issuer = trusted().find(|ca| issuers.contains(&ca.directory));
    match issuer.or_else(|| trusted().next()) {
        Some(ca) => &ca.directory,
        None => LetsEncrypt::Production.url(),
    }
}

/// Whether a CA is staging decides what the proxies do with all its certificates.
fn check_unnamed_domains(
    former: &Settings,
    settings: &Settings,
    named: &BTreeSet<String>,
) -> Result<(), AdministrationError> {
    for domain in former.domains.difference(named) {
        let directory = former.directory_of(domain);
        if former.is_staging(directory) != settings.is_staging(directory) {
            return Err(Refused(format!(
                "`{domain}` also has the CA {directory}, so --staging would change it too; name all domains of that CA"
            )));
        }
    }
    Ok(())
}

/// Whether a proxy of version 0.1.5 would do harm with the new settings: it orders all domains
/// from the main CA, and lets any certificate replace any other.
pub(crate) fn needs_newest_proxies(former: &Settings, settings: &Settings) -> bool {
    let gets_staging = |domain: &String| {
        let had_staging =
            former.domain_of(domain).is_some() && former.is_staging(former.directory_of(domain));
        settings.is_staging(settings.directory_of(domain)) && !had_staging
    };
    !settings.directories.is_empty()
        || settings.main.is_marked_staging
        || settings.domains.iter().any(gets_staging)
}

pub(crate) fn parse_domains(texts: &[String]) -> Result<BTreeSet<String>, AdministrationError> {
    let parse = |text: &String| {
        let reason = if text.starts_with("*.") {
            "leave out `*.`, because a domain includes the names below it".to_owned()
        } else if text.parse::<IpAddr>().is_ok() {
            "an IP address gets no automatic certificate; use a DNS name".to_owned()
        } else {
            match dns_names::parse_absolute(text) {
                Ok(name) => return Ok(name.trim_end_matches('.').to_owned()),
                Err(error) => format!("{error}. Write it as in `example.org`"),
            }
        };
        Err(Invalid(format!(
            "`{}` is not a domain: {reason}",
            quoted(text)
        )))
    };
    texts.iter().map(parse).collect()
}

fn check_directory(text: &str) -> Result<(), AdministrationError> {
    let url = Url::split(text);
    let is_valid = text.len() <= MAX_URL_BYTES
        && text.parse::<http::Uri>().is_ok()
        && url.has_scheme("https")
        && url.credentials().is_none()
        && url.port().is_ok()
        && !url.host().is_empty();
    if is_valid {
        return Ok(());
    }
    Err(Invalid(
        "the directory must be an HTTPS URL without a password, such as https://ca.example.org/acme/directory"
            .to_owned(),
    ))
}

/// An empty text removes the address.
fn parse_email(text: &str) -> Result<Option<String>, AdministrationError> {
    if text.is_empty() {
        return Ok(None);
    }
    // These would add addresses or headers to the `mailto` URL (RFC 8555, section 7.3).
    let is_plain = |c: char| c.is_ascii_graphic() && !",?<>:".contains(c);
    let has_parts = text.split_once('@').is_some_and(|(user, domain)| {
        !user.is_empty() && dns_names::parse_absolute(domain).is_ok()
    });
    if has_parts && text.len() <= MAX_EMAIL_BYTES && text.chars().all(is_plain) {
        return Ok(Some(text.to_owned()));
    }
    Err(Invalid(format!(
        "`{}` is not an e-mail address; give one, such as ops@example.org",
        quoted(text)
    )))
}

/// A file may also have the CA's private key, which must not be stored.
fn only_certificates(pem: &str) -> String {
    let mut certificates = String::new();
    let mut is_inside = false;
    for line in pem.lines().map(str::trim) {
        is_inside |= line == "-----BEGIN CERTIFICATE-----";
        if is_inside {
            certificates.extend([line, "\n"]);
        }
        is_inside &= !line.starts_with("-----END");
    }
    certificates
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hivemind_sections::{IssuedCertificate, PrivateKey};
    use serde_json::{Value, json};

    use super::*;
    use crate::acme::records::NameRecord;
    use crate::acme::table::Stored;

    const PRIVATE: &str = "https://ca.test/dir";
    const OTHER: &str = "https://other.test/dir";
    const PRODUCTION: &str = "https://acme-v02.api.letsencrypt.org/directory";
    const STAGING: &str = "https://acme-staging-v02.api.letsencrypt.org/directory";

    fn table_with(settings: &Settings) -> Table {
        let mut table = Table::default();
        Arc::make_mut(&mut table.settings).value = settings.clone();
        table
    }

    fn enabled(former: &Settings, request: Value) -> Result<Settings, AdministrationError> {
        enabled_settings(
            &table_with(former),
            &serde_json::from_value(request).unwrap(),
        )
    }

    fn after(requests: &[Value]) -> Settings {
        let enable = |former, request: &Value| enabled(&former, request.clone()).unwrap();
        requests.iter().fold(Settings::default(), enable)
    }

    fn issued_by(directory: &str) -> NameRecord {
        NameRecord::with(Arc::new(IssuedCertificate {
            chain: String::new(),
            key: PrivateKey(String::new()),
            directory: directory.to_owned(),
            obtained: 0,
            not_before: 0,
            not_after: 1,
        }))
    }

    #[test]
    fn a_repetition_adds_domains_and_keeps_the_ca() {
        let certificate = "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n";
        let file = format!("{certificate}-----BEGIN KEY-----\nAA==\n-----END KEY-----\n");
        let request = json!({ "domains": ["A.org."], "directory": PRIVATE, "directory_ca": file.replace('\n', "\r\n") });
        let first = after(&[request]);
        assert_eq!(first.main.directory_ca.as_deref(), Some(certificate));

        let second = enabled(&first, json!({ "domains": ["b.org"] })).unwrap();
        assert_eq!(
            Vec::from_iter(second.domains_at(PRIVATE)),
            ["a.org", "b.org"]
        );
        assert_eq!(second.main, first.main);

        let disabled = Settings {
            domains: BTreeSet::new(),
            ..first.clone()
        };
        let again = enabled(&disabled, json!({ "domains": ["a.org"] }));
        assert_eq!(again.unwrap(), first);

        let moved = enabled(&first, json!({ "domains": ["a.org"], "directory": OTHER })).unwrap();
        assert_eq!(moved.main.directory, OTHER);
        assert_eq!(moved.main.directory_ca, None);
    }

    #[test]
    fn only_the_named_domains_get_another_ca() {
        let settings = after(&[
            json!({ "domains": ["a.org", "shop.a.org", "b.org"] }),
            json!({ "domains": ["a.org"], "directory": PRIVATE }),
            json!({ "domains": ["new.a.org", "c.org"] }),
        ]);
        for (name, directory) in [
            ("www.a.org", PRIVATE),
            ("new.a.org", PRIVATE),
            ("www.shop.a.org", PRODUCTION),
            ("b.org", PRODUCTION),
            ("c.org", PRODUCTION),
        ] {
            assert_eq!(settings.directory_of(name), directory, "{name}");
        }
    }

    #[test]
    fn a_staging_ca_is_never_a_default_and_replaces_no_trusted_certificate() {
        for mut trial in [
            json!({ "staging": true }),
            json!({ "directory": STAGING }),
            json!({ "directory": "https://API.test4.buypass.no:443/acme/directory" }),
            json!({ "directory": OTHER, "staging": true }),
        ] {
            trial["domains"] = json!(["a.org"]);
            let private = json!({ "domains": ["a.org"], "directory": PRIVATE });
            for (mut requests, trusted) in [(vec![], PRODUCTION), (vec![private], PRIVATE)] {
                requests.extend([trial.clone(), json!({ "domains": ["a.org", "b.org"] })]);
                let settings = after(&requests);
                let staging = settings.directory_of("a.org");
                assert!(settings.is_staging(staging), "{requests:?}");
                assert_eq!(settings.directory_of("b.org"), trusted);
                let new = NameRecord::default();
                assert_eq!(settings.directory_for("new.a.org", &new), staging);
                let working = issued_by(trusted);
                assert_eq!(settings.directory_for("www.a.org", &working), trusted);

                let end = json!({ "domains": ["a.org"], "staging": false });
                let ended = enabled(&settings, end).unwrap();
                assert_eq!(ended.directory_of("a.org"), trusted);
                assert!(ended.has_staging_certificate(&issued_by(staging)));
            }
        }
    }

    #[test]
    fn a_domain_that_returns_has_the_ca_of_its_certificates() {
        let mut settings = after(&[
            json!({ "domains": ["a.org"] }),
            json!({ "domains": ["b.org"], "directory": PRIVATE }),
        ]);
        settings.domains.remove("b.org");
        settings.directories.clear();
        let mut table = table_with(&settings);
        let record = Stored {
            value: issued_by(PRIVATE),
            ..Stored::default()
        };
        table.names.insert("www.b.org".to_owned(), record);
        assert_eq!(implied_directory(&table, "b.org", None), PRIVATE);
        assert_eq!(implied_directory(&table, "c.org", None), PRODUCTION);
    }

    #[test]
    fn the_ca_of_an_unnamed_domain_does_not_become_staging() {
        let settings = after(&[json!({ "domains": ["a.org"], "directory": PRIVATE })]);
        let request = json!({ "domains": ["b.org"], "directory": PRIVATE, "staging": true });
        assert!(matches!(enabled(&settings, request), Err(Refused(_))));
    }

    #[test]
    fn an_older_proxy_reads_the_same_settings_or_the_change_has_to_wait() {
        let stored = json!({ "domains": ["a.org", "b.org"], "directory": PRIVATE, "directory_ca": null, "email": null });
        let former: Settings = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!(serde_json::to_value(&former).unwrap(), stored);
        let all = ["a.org", "b.org"];
        for (request, has_to_wait) in [
            (json!({ "domains": ["c.org"] }), false),
            (json!({ "domains": all, "directory": OTHER }), false),
            (json!({ "domains": ["a.org"], "directory": OTHER }), true),
            (json!({ "domains": ["c.org"], "directory": OTHER }), true),
            (json!({ "domains": all, "directory": STAGING }), true),
            (
                json!({ "domains": all, "directory": PRIVATE, "staging": true }),
                true,
            ),
        ] {
            let settings = enabled(&former, request.clone()).unwrap();
            let needs_them = needs_newest_proxies(&former, &settings);
            assert_eq!(needs_them, has_to_wait, "{request}");
        }
    }

    #[test]
    fn bad_values_are_refused() {
        for request in [
            json!({}),
            json!({ "directory": PRIVATE }),
            json!({ "domains": ["*.a.org"] }),
            json!({ "domains": ["192.0.2.1"] }),
            json!({ "domains": ["https://a.org"] }),
            json!({ "domains": ["a.org"], "directory": "http://ca.test/dir" }),
            json!({ "domains": ["a.org"], "directory": "https://u:p@ca.test/dir" }),
            json!({ "domains": ["a.org"], "directory": STAGING, "staging": false }),
            json!({ "domains": ["a.org"], "email": "ops" }),
            json!({ "domains": ["a.org"], "email": "a@a.org,b@a.org" }),
        ] {
            let result = enabled(&Settings::default(), request.clone());
            assert!(matches!(result, Err(Invalid(_))), "{request}");
        }
    }
}
