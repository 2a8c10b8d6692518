//! `hivemind credential`: credentials for the HTTP API.

use hivemind_api::model::{
    ChangedCredential, Credential, CredentialBody, CredentialRights, Credentials, NewCredential, RevokeResult, Right,
};
use hivemind_core::wire::access::Label;
use hivemind_core::wire::grants::Grant;

use super::access_args::GrantChanges;
use super::client::ApiClient;
use super::error::CliError;
use super::id_prefix::find_by_prefix;
use super::printer::{Printer, table};

pub(super) async fn create(
    client: &ApiClient,
    label: Option<&Label>,
    right: Option<Right>,
    grants: &[Grant],
    printer: &Printer,
) -> Result<(), CliError> {
    let default_label =
        || right.map_or_else(|| grants.first().map(ToString::to_string).unwrap_or_default(), |right| right_name(right).to_owned());
    let names: Vec<String> = grants.iter().map(ToString::to_string).collect();
    let body = CredentialBody {
        label: label.map_or_else(default_label, ToString::to_string),
        right,
        grants: Some(names).filter(|names| !names.is_empty()),
    };
    let credential: NewCredential = client.post("/api/v1/credentials", &body).await?;
    printer.secret(&credential, |credential| format!("{}\n", credential.secret))?;
    printer.note("store it in a file that only its user can read, and pass the file with --credential-file; it cannot be shown again");
    note_unconfirmed(&credential.unconfirmed, printer);
    Ok(())
}

pub(super) async fn list(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let credentials: Credentials = client.get("/api/v1/credentials").await?;
    printer.data(&credentials, |credentials| {
        let row = |credential: &Credential| {
            let right = credential.right.map_or("none", right_name).to_owned();
            vec![credential.id.clone(), credential.label.clone(), right, credential.grants.join(", ")]
        };
        let rows: Vec<_> = credentials.credentials.iter().map(row).collect();
        table(&["ID", "LABEL", "RIGHT", "GRANTS"], &rows)
    })
}

/// Finds a credential by its label or the beginning of its id.
async fn find(client: &ApiClient, id_prefix: &str) -> Result<Credential, CliError> {
    let credentials: Credentials = client.get("/api/v1/credentials?consistency=linearizable").await?;
    let ids = credentials.credentials.iter().map(|credential| (credential.id.clone(), credential.label.clone()));
    let (id, _) = find_by_prefix(ids, id_prefix, "credential")?;
    let found = credentials.credentials.into_iter().find(|credential| credential.id == id);
    found.ok_or_else(|| CliError::Refused(format!("no credential has the id {id}")))
}

/// Changes what a credential allows.
pub(super) async fn set(
    client: &ApiClient,
    id_prefix: &str,
    right: Option<Right>,
    changes: &GrantChanges,
    printer: &Printer,
) -> Result<(), CliError> {
    if right.is_none() && changes.is_empty() {
        return Err(CliError::Usage("nothing to change: pass --grant, --revoke or --right".to_owned()));
    }
    let credential = find(client, id_prefix).await?;
    let body = CredentialRights { right, grants: changes.apply(&credential.grants, &credential.label)? };
    let result: ChangedCredential = client.post(&format!("/api/v1/credentials/{}/permissions", credential.id), &body).await?;
    printer.result(&result, |result| {
        let Credential { label, right, grants, .. } = &result.credential;
        format!("{label} now has {}\n", describe(right.map(right_name), grants))
    })?;
    note_unconfirmed(&result.unconfirmed, printer);
    Ok(())
}

/// A right and grants, for people.
pub(super) fn describe(right: Option<&str>, grants: &[String]) -> String {
    let right = right.map(|right| format!("the right {right}"));
    let grants = if grants.is_empty() { "no grants on records".to_owned() } else { format!("the grants {}", grants.join(", ")) };
    right.into_iter().chain([grants]).collect::<Vec<_>>().join(", and ")
}

pub(super) async fn revoke(client: &ApiClient, id_prefix: &str, printer: &Printer) -> Result<(), CliError> {
    let Credential { id, label, .. } = find(client, id_prefix).await?;
    let result: RevokeResult = client.post(&format!("/api/v1/credentials/{id}/revoke"), &serde_json::json!({})).await?;
    printer.result(&result, |result| format!("revoked credential {} ({label})\n", result.id))?;
    note_unconfirmed(&result.unconfirmed, printer);
    Ok(())
}

/// Names the voters that may still decide by former rights.
pub(super) fn note_unconfirmed(voters: &[String], printer: &Printer) {
    if !voters.is_empty() {
        printer.note(&format!("{} did not answer, and may use the former rights for records until it does", voters.join(", ")));
    }
}

impl GrantChanges {
    pub(super) fn is_empty(&self) -> bool {
        self.added.is_empty() && self.removed.is_empty()
    }

    /// The grants of `holder` after the changes. `None` if there are no changes.
    pub(super) fn apply(&self, known: &[String], holder: &str) -> Result<Option<Vec<String>>, CliError> {
        let mut grants = known.to_vec();
        for removed in self.removed.iter().map(ToString::to_string) {
            let position = grants.iter().position(|grant| *grant == removed);
            let missing = || CliError::Refused(format!("{holder} does not have `{removed}`; it has {}", describe(None, known)));
            grants.remove(position.ok_or_else(missing)?);
        }
        grants.extend(self.added.iter().map(ToString::to_string));
        Ok(Some(grants).filter(|_| !self.is_empty()))
    }
}

fn right_name(right: Right) -> &'static str {
    match right {
        Right::Read => "read",
        Right::Write => "write",
        Right::Admin => "admin",
    }
}
