//! Opens the cluster's account at the CA, and registers it first if necessary.

use data_encoding::BASE64;
use hivemind_sections::internal::PrivateKey;
use instant_acme::{Account, Key};
use rustls::pki_types::PrivatePkcs8KeyDer;

use crate::connection::CaConnection;
use crate::fault::{AttemptError, Fault, FaultKind};
use crate::records::{AccountRecord, RetiredAccount, Settings};
use crate::store::Store;
use crate::table::{Stored, account_key};

/// Also updates `record`. The caller writes that.
pub(crate) async fn open(
    store: &Store,
    settings: &Settings,
    record: &mut Stored<AccountRecord>,
) -> Result<Account, AttemptError> {
    let connection = CaConnection::new(settings).map_err(Fault::garbage)?;
    let directory = settings.directory.clone();
    if let Some(retired) = &record.value.retired {
        deactivate(retired, &connection, &directory).await?;
        record.value.retired = None;
    }
    let builder = Account::builder_with_http(Box::new(connection));
    let der = match record.value.key.as_ref().and_then(decode) {
        Some(der) => der,
        None => {
            let (_, der) = Key::generate_pkcs8()?;
            record.value = AccountRecord {
                key: Some(PrivateKey(BASE64.encode(der.secret_pkcs8_der()))),
                ..AccountRecord::default()
            };
            store.update(&account_key(&directory), record).await?;
            der
        }
    };
    let record = &mut record.value;
    let account = match record.url.clone() {
        Some(url) => builder.from_parts(url, der, directory).await?,
        None => {
            let key = Key::from_pkcs8_der(der.clone_key())?;
            // This agrees to the terms, as the operator has.
            let (account, _) = builder
                .create_from_key((key, der.into()), directory)
                .await?;
            tracing::info!(account = account.id(), "registered at the CA");
            record.url = Some(account.id().to_owned());
            record.thumbprint = Some(account.key_thumbprint().to_owned());
            record.email = None;
            account
        }
    };
    if record.email != settings.email {
        let contact = settings
            .email
            .as_ref()
            .map(|email| format!("mailto:{email}"));
        account
            .update_contacts(contact.as_deref().as_slice())
            .await?;
        record.email.clone_from(&settings.email);
    }
    Ok(account)
}

/// The CA remembers validations for weeks, so a thief could use the account without any proxy.
async fn deactivate(
    retired: &RetiredAccount,
    connection: &CaConnection,
    directory: &str,
) -> Result<(), Fault> {
    let Some(der) = decode(&retired.key) else {
        return Ok(());
    };
    let builder = Account::builder_with_http(Box::new(connection.clone()));
    let account = builder.from_parts(retired.url.clone(), der, directory.to_owned());
    match account.await?.deactivate().await.map_err(Fault::from) {
        Err(fault) if fault.kind == FaultKind::Unavailable => return Err(fault),
        // An earlier attempt may have succeeded.
        Err(fault) => tracing::warn!(%fault, "cannot deactivate the former account at the CA"),
        Ok(()) => {}
    }
    Ok(())
}

fn decode(key: &PrivateKey) -> Option<PrivatePkcs8KeyDer<'static>> {
    Some(BASE64.decode(key.0.as_bytes()).ok()?.into())
}
