//! `hivemind credential`: credentials for the HTTP API.

use clap::{Args, Subcommand};
use hivemind_api::model::{
    ChangedCredential, Credential, CredentialBody, CredentialRights, Credentials, NewCredential, RevokeResult, Right,
};
use hivemind_api::text_table::table;
use hivemind_core::wire::access::Label;
use hivemind_core::wire::grants::Grant;

use super::id_prefix::find_by_prefix;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// Subcommands of `hivemind credential`.
#[derive(Clone, Debug, Subcommand)]
pub enum CredentialSubcommand {
    /// Create a credential and print its secret. It cannot be shown again
    #[command(
        after_help = "Example:\n  hivemind credential create prometheus --right read > credential\n  hivemind credential create shop \
                            --grant 'write global/orders' --grant 'read */*' > credential\n\n\
                            --right without --grant also applies to all records."
    )]
    Create {
        /// Label for lists, logs and the records that it writes. Default: the access level, or the first grant
        #[arg(value_parser = Label::new)]
        label: Option<Label>,
        /// Access to everything except records: read, write or admin
        #[arg(long, value_parser = parse_right, required_unless_present = "grants")]
        right: Option<Right>,
        /// Access to the records of a stream or table: read, write or admin, and REGION/STREAM. `*` stands for all
        #[arg(long = "grant", value_name = "GRANT")]
        grants: Vec<Grant>,
    },
    /// Change what a credential allows. Takes effect at once
    #[command(after_help = "Example:\n  hivemind credential set shop --grant 'write global/invoices'")]
    Set {
        /// Label or id of the credential, or the beginning of the id
        id: String,
        /// Access to everything except records: read, write or admin
        #[arg(long, value_parser = parse_right)]
        right: Option<Right>,
        #[command(flatten)]
        grants: GrantChanges,
    },
    /// List the credentials, without their secrets
    #[command(after_help = "Example:\n  hivemind credential list")]
    List,
    /// Show a credential, without its secret
    #[command(after_help = "Example:\n  hivemind credential show shop")]
    Show {
        /// Label or id of the credential, or the beginning of the id
        id: String,
    },
    /// Revoke a credential
    #[command(alias = "revoke", after_help = "Example:\n  hivemind credential delete 3f2a91")]
    Delete {
        /// Label or id of the credential, or the beginning of the id
        id: String,
    },
}

/// Changes of the grants of a credential or host.
#[derive(Clone, Debug, Args)]
pub struct GrantChanges {
    /// Add access to the records of a stream or table, such as 'write global/orders'
    #[arg(long = "grant", value_name = "GRANT")]
    pub added: Vec<Grant>,
    /// Remove a grant. It must be written as in the list
    #[arg(long = "revoke", value_name = "GRANT")]
    pub removed: Vec<Grant>,
}

pub(crate) async fn run(client: &ApiClient, subcommand: &CredentialSubcommand, printer: &Printer) -> Result<(), CliError> {
    match subcommand {
        CredentialSubcommand::Create { label, right, grants } => create(client, label.as_ref(), *right, grants, printer).await,
        CredentialSubcommand::Set { id, right, grants } => set(client, id, *right, grants, printer).await,
        CredentialSubcommand::List => {
            printer.data(&client.get::<Credentials>("/api/v1/credentials").await?, |all| credential_table(&all.credentials))
        }
        CredentialSubcommand::Show { id } => printer.data(&find(client, id).await?, |found| credential_table(std::slice::from_ref(found))),
        CredentialSubcommand::Delete { id } => revoke(client, id, printer).await,
    }
}

async fn create(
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

fn credential_table(credentials: &[Credential]) -> String {
    let row = |credential: &Credential| {
        let right = credential.right.map_or("none", right_name).to_owned();
        vec![credential.id.clone(), credential.label.clone(), right, credential.grants.join(", ")]
    };
    table(&["ID", "LABEL", "RIGHT", "GRANTS"], credentials.iter().map(row))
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
async fn set(client: &ApiClient, id_prefix: &str, right: Option<Right>, changes: &GrantChanges, printer: &Printer) -> Result<(), CliError> {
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
pub(crate) fn describe(right: Option<&str>, grants: &[String]) -> String {
    let right = right.map(|right| format!("the right {right}"));
    let grants = if grants.is_empty() { "no grants on records".to_owned() } else { format!("the grants {}", grants.join(", ")) };
    right.into_iter().chain([grants]).collect::<Vec<_>>().join(", and ")
}

async fn revoke(client: &ApiClient, id_prefix: &str, printer: &Printer) -> Result<(), CliError> {
    let Credential { id, label, .. } = find(client, id_prefix).await?;
    let result: RevokeResult = client.post(&format!("/api/v1/credentials/{id}/revoke"), &serde_json::json!({})).await?;
    printer.result(&result, |result| format!("revoked credential {} ({label})\n", result.id))?;
    super::leftovers::note(client, &id, &label, printer).await;
    note_unconfirmed(&result.unconfirmed, printer);
    Ok(())
}

/// Names the voters that may still decide by former rights.
pub(crate) fn note_unconfirmed(voters: &[String], printer: &Printer) {
    if !voters.is_empty() {
        printer.note(&format!("{} did not answer, and may use the former rights for records until it does", voters.join(", ")));
    }
}

impl GrantChanges {
    pub(crate) fn is_empty(&self) -> bool {
        self.added.is_empty() && self.removed.is_empty()
    }

    /// The grants of `holder` after the changes. `None` if there are no changes.
    pub(crate) fn apply(&self, known: &[String], holder: &str) -> Result<Option<Vec<String>>, CliError> {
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

fn parse_right(text: &str) -> Result<Right, String> {
    match text {
        "read" => Ok(Right::Read),
        "write" => Ok(Right::Write),
        "admin" => Ok(Right::Admin),
        _ => Err("expected read, write or admin".to_owned()),
    }
}
