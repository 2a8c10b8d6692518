//! Opens the cluster's account at the CA, and registers it first if necessary.

use data_encoding::BASE64;
use hivemind_sections::internal::PrivateKey;
use instant_acme::{Account, Key};
use rustls::pki_types::PrivatePkcs8KeyDer;

use crate::connection::CaConnection;
use crate::fault::{AttemptError, Fault};
use crate::records::{AccountRecord, Settings};
use crate::store::Store;
use crate::table::{Stored, account_key};

/// Also updates `record`. The caller writes that.
pub(crate) async fn open(
    store: &Store,
    settings: &Settings,
    record: &mut Stored<AccountRecord>,
) -> Result<Account, AttemptError> {
    let connection = CaConnection::new(settings).map_err(Fault::garbage)?;
    let builder = Account::builder_with_http(Box::new(connection));
    let directory = settings.directory.clone();
    let der = match stored_key(&record.value) {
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

fn stored_key(record: &AccountRecord) -> Option<PrivatePkcs8KeyDer<'static>> {
    let der = BASE64.decode(record.key.as_ref()?.0.as_bytes()).ok()?;
    Some(der.into())
}
