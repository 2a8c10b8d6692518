//! What an operator can do: `hivemind acme` and its subcommands.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::{AcmeEnableBody, AcmeStatus};
use hivemind_client::ClientError;
use hivemind_client::internal::Refused as _;
use hivemind_runtime::NodeHandle;
use hivemind_sections::internal::why_not_ordered;
use hivemind_sections::{Url, dns_names};
use hivemind_types::view::View;
use instant_acme::LetsEncrypt;
use serde::Serialize;
use serde::de::DeserializeOwned;
use thiserror::Error;
use tokio::time::timeout;

use crate::connection::CaConnection;
use crate::fault::{Fault, quoted};
use crate::records::{AccountRecord, Failure, NameRecord, RetiredAccount, Settings};
use crate::status::status;
use crate::store::Store;
use crate::system::now;
use crate::table::{SETTINGS_KEY, Stored, Table, account_key, name_key};

const DEFAULT_DIRECTORY: &str = LetsEncrypt::Production.url();
const DEFAULT_TERMS: &str = "https://letsencrypt.org/repository/";
/// How long `enable` waits for the directory of another CA.
const DIRECTORY_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_DOMAINS: usize = 1000;
const MAX_URL_BYTES: usize = 1024;
/// RFC 5321, section 4.5.3.1.3.
const MAX_EMAIL_BYTES: usize = 254;

/// Why a request of an operator has failed. Each text says what to do.
#[derive(Debug, Error)]
pub enum AdministrationError {
    /// A value in the request is not valid. Nothing was changed.
    #[error("{0}")]
    Invalid(String),
    /// The request does not fit the state, or lacks the consent. Nothing was changed.
    #[error("{0}")]
    Refused(String),
    /// The table cannot be read or written.
    #[error(transparent)]
    Store(#[from] ClientError),
}

use AdministrationError::{Invalid, Refused};

/// One request of an operator, on a voter. The cluster must have the feature `v0-1-5`.
pub struct Administration {
    store: Store,
    table: Table,
    is_dry_run: bool,
}

impl Administration {
    /// Reads the table. With `is_dry_run`, no method writes it.
    ///
    /// # Errors
    /// The region has no quorum.
    pub async fn begin(node: &NodeHandle, is_dry_run: bool) -> Result<Self, AdministrationError> {
        let store = Store::new(node);
        let listed = store.list_and_watch().await?;
        Ok(Administration {
            table: listed.map(|(table, _)| table).unwrap_or_default(),
            store,
            is_dry_run,
        })
    }

    /// The state, with the new settings.
    pub fn status(&self, view: &View) -> AcmeStatus {
        status(&self.table, view, now())
    }

    /// Adds domains. What the request leaves out stays as it is. Returns a warning if another CA
    /// than the default does not respond; only the proxies must reach it.
    ///
    /// # Errors
    /// [`AdministrationError`].
    pub async fn enable(
        &mut self,
        request: &AcmeEnableBody,
    ) -> Result<Option<String>, AdministrationError> {
        let settings = enabled_settings(self.table.settings(), request)?;
        let terms = terms_of(&settings, self.is_dry_run).await?;
        if !request.agree_tos {
            let directory = &settings.directory;
            let terms = match terms {
                Ok(Some(url)) => format!("read the CA's terms of service at {url}"),
                Ok(None) => "ask the CA for its terms of service".to_owned(),
                Err(fault) => format!("read the terms of service that {directory} names ({fault})"),
            };
            return Err(Refused(format!(
                "nothing was changed; {terms}, and repeat this command with --agree-tos"
            )));
        }
        let former = self.table.settings();
        let has_other_ca = former.directory != settings.directory;
        let has_repair =
            former.directory_ca != settings.directory_ca || former.email != settings.email;
        self.write_settings(settings).await?;
        if has_other_ca || has_repair {
            self.retry_account().await?;
        }
        if has_other_ca {
            self.retry_names(|_| true).await?;
        }
        Ok(terms.err().map(|fault| fault.reason))
    }

    /// Removes these domains, or all. Their certificates stay in use, but are not renewed. Returns a
    /// warning if one was not allowed.
    ///
    /// # Errors
    /// [`AdministrationError`].
    pub async fn disable(
        &mut self,
        domains: &[String],
    ) -> Result<Option<String>, AdministrationError> {
        let mut settings = self.table.settings().clone();
        if domains.is_empty() {
            settings.domains.clear();
        }
        let domains = parse_domains(domains)?;
        let unknown = domains.difference(&settings.domains).next();
        let warning = unknown.map(|domain| format!("`{domain}` was not among the allowed domains"));
        settings.domains.retain(|domain| !domains.contains(domain));
        let is_covered = |domain: &&String| why_not_ordered(domain, &settings.domains).is_none();
        if let Some(domain) = domains.iter().find(is_covered) {
            return Err(Refused(format!(
                "a domain above `{domain}` would still allow it; disable that one too. `hivemind acme` lists them"
            )));
        }
        self.write_settings(settings).await?;
        Ok(warning)
    }

    /// Ends the pause after a failure, for one name or for all. The failures still count.
    ///
    /// # Errors
    /// [`AdministrationError`].
    pub async fn retry(&mut self, name: Option<&str>) -> Result<(), AdministrationError> {
        let domains = self.allowed_domains()?;
        let name = name.map(quoted);
        if let Some(name) = &name {
            if let Some(reason) = why_not_ordered(name, domains) {
                return Err(Refused(format!("`{name}` gets no certificate: {reason}")));
            }
            if !self.table.demanded_names(|_| true).contains(name) {
                return Err(Refused(format!(
                    "no route of `{name}` has `certificate = \"auto\"`; `hivemind acme` lists the names"
                )));
            }
        }
        self.retry_account().await?;
        self.retry_names(|other| name.as_ref().is_none_or(|name| name == other))
            .await
    }

    /// Lets the proxies replace the account and all certificates. These stay in use until then.
    ///
    /// # Errors
    /// [`AdministrationError`]. The request can be retried.
    pub async fn rotate(&mut self) -> Result<(), AdministrationError> {
        self.allowed_domains()?;
        // The account comes first, so that no new certificate is ordered with the former one.
        let key = account_key(&self.table.settings().directory);
        self.change(&key, |account: &mut AccountRecord| {
            let current = account.key.take().zip(account.url.take());
            let current = current.map(|(key, url)| RetiredAccount { key, url });
            *account = AccountRecord {
                retired: current.or(account.retired.take()),
                ..AccountRecord::default()
            };
        })
        .await?;
        let names: Vec<String> = self.table.names.keys().cloned().collect();
        for name in names {
            self.change(&name_key(&name), |record: &mut NameRecord| {
                record.renewal = record.renewal.min(now());
                record.order = None;
            })
            .await?;
        }
        Ok(())
    }

    fn allowed_domains(&self) -> Result<&BTreeSet<String>, AdministrationError> {
        let domains = &self.table.settings().domains;
        if domains.is_empty() {
            let reason = "automatic certificates are off; run `hivemind acme enable DOMAIN`";
            return Err(Refused(reason.to_owned()));
        }
        Ok(domains)
    }

    async fn write_settings(&mut self, settings: Settings) -> Result<(), AdministrationError> {
        if settings == *self.table.settings() {
            return Ok(());
        }
        let mut stored = Stored {
            value: settings,
            revision: self.table.settings.revision,
        };
        if !self.is_dry_run {
            self.store.create().await?;
            match self.store.update(SETTINGS_KEY, &mut stored).await {
                Err(error) if error.is_conflict() => {
                    let reason = "another command has just changed the settings; repeat this one";
                    return Err(Refused(reason.to_owned()));
                }
                written => written?,
            }
        }
        self.table.settings = Arc::new(stored);
        Ok(())
    }

    async fn retry_account(&self) -> Result<(), AdministrationError> {
        let key = account_key(&self.table.settings().directory);
        self.change(&key, |one: &mut AccountRecord| end_pause(&mut one.failure))
            .await
    }

    async fn retry_names(
        &self,
        is_chosen: impl Fn(&str) -> bool,
    ) -> Result<(), AdministrationError> {
        let mut keys = Vec::new();
        for (name, record) in &self.table.names {
            if record.value.failure.is_some() && is_chosen(name) {
                keys.push(name_key(name));
            }
        }
        for key in keys {
            self.change(&key, |one: &mut NameRecord| end_pause(&mut one.failure))
                .await?;
        }
        Ok(())
    }

    /// Changes a value that a proxy may write at the same time.
    async fn change<T>(&self, key: &str, change: impl Fn(&mut T)) -> Result<(), AdministrationError>
    where
        T: Clone + Default + PartialEq + Serialize + DeserializeOwned,
    {
        if self.is_dry_run {
            return Ok(());
        }
        loop {
            let mut record: Stored<T> = self.store.get(key).await?;
            let before = record.value.clone();
            change(&mut record.value);
            if record.value == before {
                return Ok(());
            }
            match self.store.update(key, &mut record).await {
                Err(error) if error.is_conflict() => {}
                written => return Ok(written?),
            }
        }
    }
}

fn end_pause(failure: &mut Option<Failure>) {
    if let Some(failure) = failure {
        failure.next_attempt = failure.next_attempt.min(now());
    }
}

/// The URL of the terms. It contacts only a CA that the operator has named, and none in a dry run.
async fn terms_of(
    settings: &Settings,
    is_dry_run: bool,
) -> Result<Result<Option<String>, Fault>, AdministrationError> {
    let connection = CaConnection::new(settings)
        .map_err(|error| Invalid(format!("the file of --directory-ca is not usable: {error}")))?;
    if settings.directory == DEFAULT_DIRECTORY {
        return Ok(Ok(Some(DEFAULT_TERMS.to_owned())));
    }
    if is_dry_run {
        return Ok(Ok(None));
    }
    let terms = timeout(DIRECTORY_TIMEOUT, connection.terms(&settings.directory)).await;
    Ok(terms.unwrap_or_else(|_| Err(Fault::unavailable("the CA does not respond"))))
}

fn enabled_settings(
    former: &Settings,
    request: &AcmeEnableBody,
) -> Result<Settings, AdministrationError> {
    let mut settings = former.clone();
    // The CA outlasts `disable`, so that a public one never replaces a private one unasked.
    if settings.directory.is_empty() {
        DEFAULT_DIRECTORY.clone_into(&mut settings.directory);
    }
    settings.domains.extend(parse_domains(&request.domains)?);
    if !(1..=MAX_DOMAINS).contains(&settings.domains.len()) {
        return Err(Invalid(format!(
            "allow 1 to {MAX_DOMAINS} domains; each includes the names below it"
        )));
    }
    if let Some(directory) = &request.directory
        && *directory != settings.directory
    {
        check_directory(directory)?;
        settings.directory.clone_from(directory);
        // The trust in a private CA must not pass to another one.
        settings.directory_ca = None;
    }
    if let Some(pem) = &request.directory_ca {
        settings.directory_ca = Some(only_certificates(pem));
    }
    if let Some(email) = &request.email {
        settings.email = parse_email(email)?;
    }
    Ok(settings)
}

fn parse_domains(texts: &[String]) -> Result<BTreeSet<String>, AdministrationError> {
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
    use serde_json::{Value, json};

    use super::*;

    fn enabled(former: &Settings, request: Value) -> Result<Settings, AdministrationError> {
        enabled_settings(former, &serde_json::from_value(request).unwrap())
    }

    #[test]
    fn a_repetition_adds_domains_and_keeps_the_ca() {
        let certificate = "-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n";
        let file = format!("{certificate}-----BEGIN KEY-----\nAA==\n-----END KEY-----\n");
        let request = json!({ "domains": ["A.org."], "directory": "https://ca.test/dir", "directory_ca": file.replace('\n', "\r\n") });
        let first = enabled(&Settings::default(), request).unwrap();
        assert_eq!(first.directory_ca.as_deref(), Some(certificate));

        let second = enabled(&first, json!({ "domains": ["b.org"] })).unwrap();
        assert_eq!(Vec::from_iter(&second.domains), ["a.org", "b.org"]);
        assert_eq!(second.directory, first.directory);
        assert_eq!(second.directory_ca, first.directory_ca);

        let disabled = Settings {
            domains: BTreeSet::new(),
            ..first.clone()
        };
        assert_eq!(
            enabled(&disabled, json!({ "domains": ["a.org"] })).unwrap(),
            first
        );

        let moved = enabled(&second, json!({ "directory": "https://other.test/dir" })).unwrap();
        assert_eq!(moved.directory_ca, None);
    }

    #[test]
    fn the_default_ca_is_lets_encrypt() {
        let settings = enabled(&Settings::default(), json!({ "domains": ["a.org"] })).unwrap();
        assert_eq!(
            settings.directory,
            "https://acme-v02.api.letsencrypt.org/directory"
        );
    }

    #[test]
    fn bad_values_are_refused() {
        for request in [
            json!({}),
            json!({ "domains": ["*.a.org"] }),
            json!({ "domains": ["192.0.2.1"] }),
            json!({ "domains": ["https://a.org"] }),
            json!({ "domains": ["a.org"], "directory": "http://ca.test/dir" }),
            json!({ "domains": ["a.org"], "directory": "https://u:p@ca.test/dir" }),
            json!({ "domains": ["a.org"], "email": "ops" }),
            json!({ "domains": ["a.org"], "email": "a@a.org,b@a.org" }),
        ] {
            let result = enabled(&Settings::default(), request.clone());
            assert!(matches!(result, Err(Invalid(_))), "{request}");
        }
    }
}
