//! What an operator can do: `hivemind acme` and its subcommands.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::{AcmeEnableBody, AcmeStatus};
use hivemind_runtime::NodeHandle;
use hivemind_sections::why_not_ordered;
use hivemind_types::view::View;
use hivemind_types::wire::feature::V0_2_0;
use instant_acme::LetsEncrypt;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::timeout;

use crate::acme::administration_error::AdministrationError::{self, Invalid, Refused};
use crate::acme::connection::CaConnection;
use crate::acme::enabling::{enabled_settings, needs_newest_proxies, parse_domains};
use crate::acme::fault::{Fault, quoted};
use crate::acme::records::{AccountRecord, Failure, NameRecord};
use crate::acme::registration::new_key;
use crate::acme::settings::{Ca, Settings};
use crate::acme::status::status;
use crate::acme::store::Store;
use crate::acme::system::now;
use crate::acme::table::{SETTINGS_KEY, Stored, Table, account_key, name_key};

const LETS_ENCRYPT_TERMS: &str = "https://letsencrypt.org/repository/";
/// How long `enable` waits for the directory of another CA.
const DIRECTORY_TIMEOUT: Duration = Duration::from_secs(3);

/// One request of an operator, on a voter.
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

    /// Adds domains, or gives them another CA. What the request leaves out stays as it is. Returns
    /// a warning if another CA than Let's Encrypt does not respond; only the proxies must reach it.
    ///
    /// # Errors
    /// [`AdministrationError`].
    pub async fn enable(
        &mut self,
        request: &AcmeEnableBody,
        view: &View,
    ) -> Result<Option<String>, AdministrationError> {
        let former = self.table.settings().clone();
        let mut settings = enabled_settings(&self.table, request)?;
        if view.cluster_state.has_feature(V0_2_0) {
            self.forget_unused_cas(&mut settings);
        } else if needs_newest_proxies(&former, &settings) {
            return Err(Refused(format!(
                "a staging CA, or a CA for only some domains, needs the feature {V0_2_0}, which is not enabled yet; `hivemind features list` shows why"
            )));
        } else {
            settings.other_cas.clear();
        }
        let warning = self.check_consent(request, &settings).await?;
        // The proxies respond with one thumbprint, so the key must outlast a change of the main CA.
        if settings.main.directory != former.main.directory
            && let Some(key) = self.table.shared_key()
        {
            let account = account_key(&settings.main.directory);
            self.change(&account, |one: &mut AccountRecord| one.use_key(key))
                .await?;
        }
        self.write_settings(settings.clone()).await?;
        self.retry_accounts(|ca| {
            let is_new = settings.is_in_use(&ca.directory) && !former.is_in_use(&ca.directory);
            is_new || *ca != former.ca(&ca.directory) || settings.email != former.email
        })
        .await?;
        self.retry_names(|name, record| {
            settings.directory_for(name, record) != former.directory_for(name, record)
        })
        .await?;
        Ok(warning)
    }

    /// Refuses a request without consent to the terms of its CAs. Returns why one does not respond.
    async fn check_consent(
        &self,
        request: &AcmeEnableBody,
        settings: &Settings,
    ) -> Result<Option<String>, AdministrationError> {
        let domains = parse_domains(&request.domains)?;
        let mut directories: BTreeSet<&str> = domains
            .iter()
            .map(|one| settings.directory_of(one))
            .collect();
        if directories.is_empty() {
            directories.insert(&settings.main.directory);
        }
        let mut steps = Vec::new();
        let mut warning = None;
        for directory in directories {
            steps.push(
                match terms_of(&settings.ca(directory), self.is_dry_run).await? {
                    Ok(Some(url)) => format!("read the CA's terms of service at {url}"),
                    Ok(None) => "ask the CA for its terms of service".to_owned(),
                    Err(fault) => {
                        let reason = warning.insert(fault.reason);
                        format!("read the terms of service that {directory} names ({reason})")
                    }
                },
            );
        }
        if !request.agree_tos {
            return Err(Refused(format!(
                "nothing was changed; {}, and repeat this command with --agree-tos",
                steps.join(", ")
            )));
        }
        Ok(warning)
    }

    /// A former CA stays while `rotate` must deactivate its account, or a name has its certificate.
    fn forget_unused_cas(&self, settings: &mut Settings) {
        let records = self.table.names.values();
        let issued = records.filter_map(|record| record.value.issued.as_ref());
        let mut needed: BTreeSet<&String> = issued.map(|one| &one.directory).collect();
        needed.extend(settings.directories.values());
        settings.other_cas.retain(|ca| {
            let account = self.table.account(&ca.directory).value;
            needed.contains(&ca.directory) || account.may_be_active()
        });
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
        (settings.directories).retain(|domain, _| settings.domains.contains(domain));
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
        self.retry_accounts(|_| true).await?;
        self.retry_names(|other, _| name.as_ref().is_none_or(|name| name == other))
            .await
    }

    /// Lets the proxies replace the accounts and all certificates. These stay in use until then.
    ///
    /// # Errors
    /// [`AdministrationError`]. The request can be retried.
    pub async fn rotate(&mut self) -> Result<(), AdministrationError> {
        self.allowed_domains()?;
        // The key comes first, so that no new certificate is ordered with a former account. This
        // one write also outdates the accounts at the other CAs.
        let key = new_key();
        let account = account_key(&self.table.settings().main.directory);
        self.change(&account, |one: &mut AccountRecord| one.use_key(&key))
            .await?;
        let names: Vec<String> = self.table.names.keys().cloned().collect();
        for name in names {
            self.change(&name_key(&name), |record: &mut NameRecord| {
                record.renewal = record.renewal.min(now());
                record.order = None;
                // The former account may have been the cause.
                end_pause(&mut record.failure);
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

    async fn retry_accounts(
        &self,
        is_chosen: impl Fn(&Ca) -> bool,
    ) -> Result<(), AdministrationError> {
        let mut keys = Vec::new();
        for ca in self.table.settings().cas() {
            if is_chosen(ca) {
                keys.push(account_key(&ca.directory));
            }
        }
        for key in keys {
            self.change(&key, |account: &mut AccountRecord| {
                end_pause(&mut account.failure);
                for former in &mut account.still_active {
                    end_pause(&mut former.failure);
                }
            })
            .await?;
        }
        Ok(())
    }

    async fn retry_names(
        &self,
        is_chosen: impl Fn(&str, &NameRecord) -> bool,
    ) -> Result<(), AdministrationError> {
        let mut keys = Vec::new();
        for (name, record) in &self.table.names {
            if record.value.failure.is_some() && is_chosen(name, &record.value) {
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
    ca: &Ca,
    is_dry_run: bool,
) -> Result<Result<Option<String>, Fault>, AdministrationError> {
    let connection = CaConnection::new(ca)
        .map_err(|error| Invalid(format!("the file of --directory-ca is not usable: {error}")))?;
    if [LetsEncrypt::Production.url(), LetsEncrypt::Staging.url()].contains(&&*ca.directory) {
        return Ok(Ok(Some(LETS_ENCRYPT_TERMS.to_owned())));
    }
    if is_dry_run {
        return Ok(Ok(None));
    }
    let terms = timeout(DIRECTORY_TIMEOUT, connection.terms(&ca.directory)).await;
    Ok(terms.unwrap_or_else(|_| Err(Fault::unavailable("the CA does not respond"))))
}
