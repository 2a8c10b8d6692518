//! Opens the cluster's accounts at the CAs, and deactivates the former ones.
//!
//! All accounts share the key of the main CA's account. A new key there outdates the others too. The
//! functions that get the table write their results to the store and to that cache.

use hivemind_client::ClientError;
use hivemind_sections::PrivateKey;
use instant_acme::Account;

use crate::acme::connection::CaConnection;
use crate::acme::fault::{Fault, FaultKind};
use crate::acme::records::{AccountRecord, Failure, PendingDeactivation, RetiredAccount};
use crate::acme::registration::{decode, new_key, register};
use crate::acme::schedule::DAY;
use crate::acme::settings::{Ca, Settings};
use crate::acme::store::Store;
use crate::acme::system::now;
use crate::acme::table::{Stored, Table, account_key};

/// Let's Encrypt remembers a validation for this many seconds. After that, a former account can do
/// no more than a stranger's.
const VALIDATION_LIFETIME: u64 = 30 * DAY;

/// Registers the account first if necessary. Returns it with its key, or `None` if the CA has
/// failed. The account's record then says so.
pub(crate) async fn open(
    store: &Store,
    table: &mut Table,
    directory: &str,
    proxy: &str,
) -> Result<Option<(Account, PrivateKey)>, ClientError> {
    let settings = table.settings().clone();
    let key = match table.shared_key() {
        Some(key) => key.clone(),
        None => new_key(),
    };
    for directory in [&settings.main.directory, directory] {
        let mut record = table.account(directory).value;
        record.use_key(&key);
        write(store, table, directory, record).await?;
    }
    let mut record = table.account(directory).value;
    let mut fault = match sign_in(&settings, directory, &key, &mut record).await {
        Ok(account) => {
            record.failure = None;
            write(store, table, directory, record).await?;
            return Ok(Some((account, key)));
        }
        Err(fault) => fault,
    };
    if fault.kind == FaultKind::Unauthorized {
        let was_accepted_before = record.thumbprint.is_some();
        if was_accepted_before {
            fault = recover(store, &settings, &key).await?;
        } else {
            fault.reason += "; if it has deactivated the account, run `hivemind acme rotate`";
        }
    }
    tracing::warn!(directory, %fault, "cannot use the account at the CA");
    record.failure = Some(Failure::after(
        record.failure.as_ref(),
        &fault,
        proxy,
        now(),
    ));
    write(store, table, directory, record).await?;
    Ok(None)
}

/// Also updates `record`.
async fn sign_in(
    settings: &Settings,
    directory: &str,
    key: &PrivateKey,
    record: &mut AccountRecord,
) -> Result<Account, Fault> {
    let ca = settings.ca(directory);
    let contact = contact(settings);
    let mut has_contact = record.email == settings.email;
    let url = match &record.url {
        Some(url) => url.clone(),
        None => {
            let connection = CaConnection::new(&ca).map_err(Fault::garbage)?;
            let (url, is_new) = register(&connection, directory, key, contact.as_deref()).await?;
            tracing::info!(account = url, "registered at the CA");
            has_contact |= is_new;
            url
        }
    };
    let account = connect(&ca, key, &url).await?;
    record.url = Some(url);
    record.thumbprint = Some(account.key_thumbprint().to_owned());
    if !has_contact && let Err(error) = account.update_contacts(contact.as_deref().as_slice()).await
    {
        let fault = Fault::from(error);
        if fault.kind == FaultKind::UnknownAccount {
            record.url = None;
        }
        return Err(fault);
    }
    record.email.clone_from(&settings.email);
    Ok(account)
}

/// Asks the CA with a request that changes nothing. It must refuse any request of a deactivated
/// account as unauthorized (RFC 8555, section 7.3.6).
pub(crate) async fn is_active(account: &Account, settings: &Settings) -> Result<bool, Fault> {
    let contact = contact(settings);
    let updated = account.update_contacts(contact.as_deref().as_slice()).await;
    match updated.map_err(Fault::from) {
        Ok(()) => Ok(true),
        Err(fault) => match fault.kind {
            FaultKind::Unauthorized | FaultKind::UnknownAccount => Ok(false),
            _ => Err(fault),
        },
    }
}

/// Replaces a key whose account a CA has deactivated, as in a backup from before `hivemind acme
/// rotate`. Whoever has that key learns nothing of the new one. Returns the fault to report.
pub(crate) async fn recover(
    store: &Store,
    settings: &Settings,
    deactivated: &PrivateKey,
) -> Result<Fault, ClientError> {
    let main = account_key(&settings.main.directory);
    let mut record: Stored<AccountRecord> = store.get(&main).await?;
    if record.value.key.as_ref() == Some(deactivated) {
        // A CA that deactivates each account must not get one after another.
        if (record.value.recovered).is_some_and(|time| now() < time + DAY) {
            return Ok(Fault::refused(
                "the CA has deactivated the account again; ask it why, and run `hivemind acme rotate`",
            ));
        }
        record.value.use_key(&new_key());
        record.value.recovered = Some(now());
        store.update(&main, &mut record).await?;
    }
    Ok(Fault {
        kind: FaultKind::UnknownAccount,
        ..Fault::refused("the CA has deactivated the account, so the proxies register a new one")
    })
}

/// The CA remembers validations for weeks, so a thief could use a former account without any proxy.
/// A failure does not delay the new account.
pub(crate) async fn deactivate_former(
    store: &Store,
    table: &mut Table,
    directory: &str,
    proxy: &str,
) -> Result<(), ClientError> {
    let settings = table.settings();
    let mut record = table.account(directory).value;
    if let Some(key) = table.shared_key() {
        record.use_key(key);
    }
    let mut pending = std::mem::take(&mut record.still_active);
    pending.extend(record.retired.take().map(|account| PendingDeactivation {
        account,
        started: now(),
        failure: None,
    }));
    for mut former in pending {
        if !former.is_due(now()) {
            record.still_active.push(former);
            continue;
        }
        let Err(mut fault) = deactivate(&former.account, settings, directory).await else {
            continue;
        };
        let url = &former.account.url;
        tracing::warn!(account = url, %fault, "cannot deactivate the former account at the CA");
        fault.reason = format!("the former account {url} is still active: {fault}");
        former.failure = Some(Failure::after(
            former.failure.as_ref(),
            &fault,
            proxy,
            now(),
        ));
        if now() < former.started + VALIDATION_LIFETIME {
            record.still_active.push(former);
        }
    }
    write(store, table, directory, record).await
}

async fn deactivate(
    former: &RetiredAccount,
    settings: &Settings,
    directory: &str,
) -> Result<(), Fault> {
    let account = connect(&settings.ca(directory), &former.key, &former.url).await?;
    // `instant-acme` ignores a refusal, and an earlier attempt may have succeeded.
    account.clone().deactivate().await?;
    if is_active(&account, settings).await? {
        return Err(Fault::refused(
            "the CA refuses to deactivate it; ask the CA to do that",
        ));
    }
    Ok(())
}

async fn connect(ca: &Ca, key: &PrivateKey, url: &str) -> Result<Account, Fault> {
    let connection = CaConnection::new(ca).map_err(Fault::garbage)?;
    let builder = Account::builder_with_http(Box::new(connection));
    let account = builder.from_parts(url.to_owned(), decode(key)?, ca.directory.clone());
    Ok(account.await?)
}

fn contact(settings: &Settings) -> Option<String> {
    let email = settings.email.as_ref()?;
    Some(format!("mailto:{email}"))
}

async fn write(
    store: &Store,
    table: &mut Table,
    directory: &str,
    value: AccountRecord,
) -> Result<(), ClientError> {
    let mut record = table.account(directory);
    if record.value != value {
        record.value = value;
        store.update(&account_key(directory), &mut record).await?;
        table.set_account(directory, record);
    }
    Ok(())
}
