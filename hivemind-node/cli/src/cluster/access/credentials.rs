//! `hivemind credential`: credentials for the HTTP API.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, Subcommand};
use hivemind_api::model::{
    ChangedCredential, Credential, CredentialBody, CredentialDetail, CredentialRights, Credentials,
    LifetimeBody, NewCredential, RevokeResult, Right, RotationBody,
};
use hivemind_client::internal::ApiRequest;
use hivemind_core::duration_text;
use hivemind_core::wire::access::Label;
use hivemind_core::wire::credential_terms::MAX_LIFETIME;
use hivemind_core::wire::grants::Grant;
use http::Method;

use super::credential_text::{credential_table, in_plain_words, right_name};
use super::id_prefix::{Purpose, find_by_prefix};
use super::secret_file::{SecretFile, has_secret, is_output_overwritten, read_secret};
use crate::cluster::fork_warning::warn_of_fork;
use crate::connection::client::ApiClient;
use crate::ensure::{EnsureArgs, Plan, unconfirmed_note};
use crate::error::CliError;
use crate::terminal::printer::Printer;
use crate::value_parsers::is_standard_output;

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum CredentialSubcommand {
    /// Create a credential and print its secret. It cannot be shown again
    #[command(
        after_help = "Example:\n  hivemind credential create prometheus --monitoring > credential\n  hivemind credential create shop \
                            --grant 'write global/orders' --grant 'read */*' > credential\n\n\
                            --right without --grant also applies to all records: `write` changes and deletes keys."
    )]
    Create(CreateArgs),
    /// Change a credential's permissions or TTL. Takes effect immediately
    #[command(
        after_help = "Example:\n  hivemind credential set shop --grant 'write global/invoices'"
    )]
    Set {
        /// Label or id of the credential, or at least 4 characters of the id
        id: String,
        /// Access to the cluster: read, write or admin. A demotion also lowers a grant on */*
        #[arg(long, value_parser = parse_right)]
        right: Option<Right>,
        #[command(flatten)]
        grants: GrantChanges,
        /// New TTL from now, such as 90d, or `never`. An expired credential works again
        #[arg(long, value_name = "TIME", value_parser = parse_ttl, conflicts_with_all = ["right", "added", "removed"])]
        ttl: Option<Ttl>,
    },
    /// Rotate a credential's secret and print the new one. It keeps its id and permissions, and its
    /// TTL restarts
    #[command(
        after_help = "Example:\n  hivemind credential rotate shop --overlap 2h > credential.new"
    )]
    Rotate {
        /// Label or id of the credential, or at least 4 characters of the id
        id: String,
        /// How long the old secret still works. Afterwards it only delivers queued events. After a
        /// theft, use 0s, which ends that too
        #[arg(long, value_name = "TIME", default_value = "1d", value_parser = parse_seconds)]
        overlap: u64,
    },
    /// List the credentials with their TTLs and last uses
    #[command(after_help = "Example:\n  hivemind credential list")]
    List,
    /// Show a credential, without its secret
    #[command(after_help = "Example:\n  hivemind credential show shop")]
    Show {
        /// Label or id of the credential, or the beginning of the id
        id: String,
    },
    /// Revoke a credential
    #[command(
        alias = "revoke",
        after_help = "Example:\n  hivemind credential delete 3f2a91"
    )]
    Delete {
        /// Label or id of the credential, or at least 4 characters of the id
        id: String,
    },
}

#[derive(Clone, Debug, Args)]
pub(crate) struct CreateArgs {
    /// Label for lists, logs and the records that it writes. Default: the access level, or the
    /// first grant
    #[arg(value_parser = Label::new)]
    pub label: Option<Label>,
    /// Access to the cluster: read, write or admin. Without --grant or --no-grants, also to all
    /// records
    #[arg(long, value_parser = parse_right, required_unless_present_any = ["grants", "monitoring", "ensure"])]
    right: Option<Right>,
    /// Access to the records of a stream or table: read, write or admin, and REGION/STREAM. `*`
    /// stands for all
    #[arg(long = "grant", value_name = "GRANT")]
    grants: Vec<Grant>,
    /// No access to records
    #[arg(long, conflicts_with = "grants")]
    no_grants: bool,
    /// Access to the metrics and the lists of targets for Prometheus, and to nothing else
    #[arg(long, conflicts_with_all = ["right", "grants", "no_grants"])]
    monitoring: bool,
    /// TTL, such as 90d. Default: it does not expire
    #[arg(long, value_name = "TIME", value_parser = parse_ttl)]
    ttl: Option<Ttl>,
    /// Use the secret in this file, which clients already have, instead of a new one
    #[arg(long, value_name = "FILE")]
    secret_file: Option<PathBuf>,
    /// With --ensure: write a new secret to this file instead of printing it. An interrupted run
    /// does not lose it
    #[arg(
        long,
        value_name = "FILE",
        requires = "ensure",
        conflicts_with = "secret_file"
    )]
    save_secret: Option<PathBuf>,
    #[command(flatten)]
    ensure: EnsureArgs,
}

/// The TTL of a credential in seconds. `None`: it does not expire.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ttl(Option<u64>);

// Changes of the grants of a credential or host.
#[derive(Clone, Debug, Args)]
pub(crate) struct GrantChanges {
    /// Add access to the records of a stream or table, such as 'write global/orders' or 'append
    /// global/engine/aurora'
    #[arg(long = "grant", value_name = "GRANT")]
    pub added: Vec<Grant>,
    /// Remove a grant. It must be written as in the list
    #[arg(long = "revoke", value_name = "GRANT")]
    pub removed: Vec<Grant>,
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &CredentialSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        CredentialSubcommand::Create(args) => create(client, args, printer).await,
        CredentialSubcommand::Set {
            id,
            right,
            grants,
            ttl,
        } => set(client, id, *right, grants, *ttl, printer).await,
        CredentialSubcommand::Rotate { id, overlap } => rotate(client, id, *overlap, printer).await,
        CredentialSubcommand::List => {
            let all: Credentials = client.get("/api/v1/credentials").await?;
            note_missing_uses(&all, printer);
            printer.data(&all, |all| credential_table(&all.credentials))
        }
        CredentialSubcommand::Show { id } => {
            let all = latest(client).await?;
            note_missing_uses(&all, printer);
            printer.data(&find(all, id, Purpose::Show)?, |found| {
                credential_table(std::slice::from_ref(found))
            })
        }
        CredentialSubcommand::Delete { id } => revoke(client, id, printer).await,
    }
}

fn note_missing_uses(all: &Credentials, printer: &Printer) {
    if !all.uses_complete {
        printer.note("uses on other hosts may be missing: no voter answers");
    }
}

async fn create(client: &ApiClient, args: &CreateArgs, printer: &Printer) -> Result<(), CliError> {
    let grants: Vec<String> = args.grants.iter().map(ToString::to_string).collect();
    let default_label = args
        .right
        .map(right_name)
        .or(grants.first().map(String::as_str))
        .unwrap_or("monitoring");
    let body = CredentialBody {
        label: args
            .label
            .as_ref()
            .map_or(default_label, Label::as_str)
            .to_owned(),
        right: args.right,
        grants: (args.no_grants || !grants.is_empty()).then_some(grants),
        monitoring: args.monitoring,
        ttl_s: args.ttl.and_then(|ttl| ttl.0),
        secret: args.secret_file.as_deref().map(read_secret).transpose()?,
    };
    if args.ensure.is_on {
        return ensure(client, args, &body, printer).await;
    }
    let new: NewCredential = client.post("/api/v1/credentials", &body).await?;
    print_secret(&new, printer)?;
    // The credential exists by now, so a failed read must not fail the command.
    let namesakes = with_label(client, &body.label).await.unwrap_or_default();
    if let Some(other) = namesakes
        .iter()
        .find(|other| !other.expired && other.credential.id != new.id)
    {
        let Credential { id, label, .. } = &other.credential;
        printer.note(&format!(
            "warning: the credential {id} already has the label {label}, and stays valid. --ensure creates no second one"
        ));
    }
    Ok(())
}

/// The credentials with a label. Expired ones count only if no other has it.
async fn with_label(client: &ApiClient, label: &str) -> Result<Vec<CredentialDetail>, CliError> {
    let mut found = latest(&client.clone().with_exact_texts())
        .await?
        .credentials;
    found.retain(|detail| detail.credential.label == label);
    if found.iter().any(|detail| !detail.expired) {
        found.retain(|detail| !detail.expired);
    }
    Ok(found)
}

async fn ensure(
    client: &ApiClient,
    args: &CreateArgs,
    body: &CredentialBody,
    printer: &Printer,
) -> Result<(), CliError> {
    if args.label.is_none() {
        return Err(CliError::Usage(
            "--ensure finds a credential by its label; pass one".to_owned(),
        ));
    }
    let file = match &args.save_secret {
        Some(path) if is_standard_output(path) => {
            return Err(CliError::Usage(
                "--save-secret needs a file; omit it to print a new secret".to_owned(),
            ));
        }
        Some(path) if !args.ensure.dry_run => Some(SecretFile::lock(path)?),
        _ => None,
    };
    // The shell empties the file before the CLI starts, so only a refusal of the first run comes in
    // time.
    let prints_secret = args.save_secret.is_none()
        && args.secret_file.is_none()
        && !args.ensure.dry_run
        && !printer.json;
    if prints_secret
        && is_output_overwritten().unwrap_or(false)
        && with_label(client, &body.label).await?.is_empty()
    {
        return Err(CliError::Usage(
            "a second run with `>` would empty the file, and lose the secret; use --save-secret FILE".to_owned(),
        ));
    }
    let mut report = args
        .ensure
        .apply(client, printer, async || {
            plan(client, args, body, file.as_ref()).await
        })
        .await?;
    if args.save_secret.is_some() || args.secret_file.is_some() {
        if let Some(file) = &file
            && report.secret.is_some()
        {
            file.confirm().map_err(|error| {
                error.after("the credential was created; run the command again")
            })?;
        }
        report.secret = None;
        return report.print(printer);
    }
    // As without the option, a redirection gets nothing but a secret.
    if !printer.json {
        printer.note(&report.line());
        if is_output_overwritten().unwrap_or(false) {
            printer.note("warning: only a new secret is printed, so a second run with `>` empties the file; --save-secret FILE keeps a secret");
        }
    }
    match &report.secret {
        Some(secret) => printer.secret(&report, |_| format!("{secret}\n")),
        None => printer.data(&report, |_| String::new()),
    }
}

async fn plan(
    client: &ApiClient,
    args: &CreateArgs,
    body: &CredentialBody,
    file: Option<&SecretFile>,
) -> Result<Plan, CliError> {
    let label = &body.label;
    let mut plan = Plan::new("credential", label);
    match &with_label(client, label).await?[..] {
        [] if body.right.is_none() && body.grants.is_none() && !body.monitoring => {
            return Err(plan.refusal("it does not exist. Pass --right, --grant or --monitoring"));
        }
        [] => {
            // The file may have the only copy of that secret, and its readers would get the
            // permissions of the new credential.
            if let Some(path) = &args.save_secret
                && let Some(owner) = owner_of_secret(client, path).await?
            {
                return Err(plan.refusal(&format!(
                    "{} has the secret of {owner}. Choose another file, or delete this one",
                    path.display()
                )));
            }
            let mut body = body.clone();
            if let Some(file) = file {
                body.secret = Some(file.propose()?);
            }
            plan.create(
                ApiRequest::new(Method::POST, "/api/v1/credentials".to_owned()).json(&body),
            );
        }
        [found] => {
            plan_changes(&mut plan, found, body, args.ttl)?;
            if let Some(file) = file
                && let Some(fault) = file.check(found)?
            {
                let id = &found.credential.id;
                plan.warn(format!(
                    "warning: {fault}. If the secret of {label} is lost, `hivemind credential rotate {id}` prints a new one"
                ));
            }
        }
        _ => {
            return Err(plan.refusal("several have this label. Delete all but one: `hivemind credential list` shows their last uses"));
        }
    }
    Ok(plan)
}

/// The label of the valid credential whose secret is in a file.
async fn owner_of_secret(client: &ApiClient, file: &Path) -> Result<Option<String>, CliError> {
    // Reading a pipe would block.
    if !file.is_file() {
        return Ok(None);
    }
    let Ok(secret) = read_secret(file) else {
        return Ok(None);
    };
    let owner = latest(client)
        .await?
        .credentials
        .into_iter()
        .find(|found| !found.expired && has_secret(found, &secret));
    Ok(owner.map(|found| found.credential.label))
}

fn plan_changes(
    plan: &mut Plan,
    found: &CredentialDetail,
    body: &CredentialBody,
    ttl: Option<Ttl>,
) -> Result<(), CliError> {
    let Credential {
        id,
        label,
        right,
        grants,
    } = &found.credential;
    // A script that revives secrets would defeat their expiry.
    if found.expired {
        return Err(plan.refusal(&format!(
            "it has expired. Delete it, or run `hivemind credential rotate {id}`"
        )));
    }
    if body
        .secret
        .as_ref()
        .is_some_and(|secret| !has_secret(found, secret))
    {
        return Err(plan.refusal(
            "it has another secret than the file. Delete it first, or choose another label",
        ));
    }
    plan.compare("right", *right, body.right, |right| {
        right_name(*right).to_owned()
    });
    let is_new_right = body.right.is_some() && body.right != *right;
    let lowered = is_new_right
        .then(|| found.credential.grants_with_right(body.right))
        .filter(|lowered| lowered != grants);
    let wanted_grants = body.grants.clone().or(lowered);
    plan.compare_lists("grants", grants, wanted_grants.as_deref());
    let changes_kind = if found.monitoring {
        plan.has_changes()
    } else {
        body.monitoring
    };
    if changes_kind {
        return Err(plan.refusal(
            "--monitoring cannot be added or removed. Delete it first, or choose another label",
        ));
    }
    if plan.has_changes() {
        if wanted_grants.is_none() && !grants.is_empty() {
            plan.warn(format!(
                "warning: {label} still has {}; --grant or --no-grants changes that",
                describe_grants(grants)
            ));
        }
        if body.right.is_none() && *right == Some(Right::Admin) {
            plan.warn(format!(
                "warning: {label} still has the admin permission, so it can give itself any \
                 grant; --right changes that"
            ));
        }
        plan.post(
            format!("/api/v1/credentials/{id}/permissions"),
            &CredentialRights {
                right: body.right,
                grants: wanted_grants,
                no_right: false,
            },
        );
    }
    let show = |ttl: &Option<u64>| {
        ttl.map_or_else(
            || "never".to_owned(),
            |seconds| duration_text::format(Duration::from_secs(seconds)),
        )
    };
    if plan.compare("ttl", Some(found.ttl_s), ttl.map(|ttl| ttl.0), show) {
        let renewal = LifetimeBody { ttl_s: body.ttl_s };
        plan.post(format!("/api/v1/credentials/{id}/lifetime"), &renewal);
    }
    Ok(())
}

async fn rotate(
    client: &ApiClient,
    id_prefix: &str,
    overlap_s: u64,
    printer: &Printer,
) -> Result<(), CliError> {
    let id = find(latest(client).await?, id_prefix, Purpose::Change)?
        .credential
        .id;
    let body = RotationBody {
        overlap_s: Some(overlap_s),
    };
    print_secret(
        &client
            .post(&format!("/api/v1/credentials/{id}/rotate"), &body)
            .await?,
        printer,
    )
}

/// Standard output gets only the secret.
fn print_secret(new: &NewCredential, printer: &Printer) -> Result<(), CliError> {
    printer.secret(new, |new| format!("{}\n", new.secret))?;
    note_abilities(new.detail.as_ref(), printer);
    printer.note("store it in a file that only its user can read, and pass the file with --credential-file; it cannot be shown again");
    note_unconfirmed(&new.unconfirmed, printer);
    Ok(())
}

/// A credential that was revoked meanwhile has no detail.
fn note_abilities(detail: Option<&CredentialDetail>, printer: &Printer) {
    for line in detail.into_iter().flat_map(in_plain_words) {
        printer.note(&line);
    }
}

async fn latest(client: &ApiClient) -> Result<Credentials, CliError> {
    client
        .get("/api/v1/credentials?consistency=linearizable")
        .await
}

/// Finds a credential by its label or the beginning of its id.
fn find(all: Credentials, id_prefix: &str, purpose: Purpose) -> Result<CredentialDetail, CliError> {
    let mut credentials = all.credentials;
    // Expired credentials must not make the label of their successor ambiguous.
    if credentials
        .iter()
        .any(|detail| !detail.expired && detail.credential.label == id_prefix)
    {
        credentials.retain(|detail| !detail.expired);
    }
    find_by_prefix(
        credentials,
        |one| (one.credential.id.as_str(), one.credential.label.as_str()),
        id_prefix,
        "credential",
        purpose,
    )
}

/// Changes either the TTL of a credential, or what it allows.
async fn set(
    client: &ApiClient,
    id_prefix: &str,
    right: Option<Right>,
    changes: &GrantChanges,
    ttl: Option<Ttl>,
    printer: &Printer,
) -> Result<(), CliError> {
    if right.is_none() && changes.is_empty() && ttl.is_none() {
        return Err(CliError::Usage(
            "nothing to change: pass --grant, --revoke, --right or --ttl".to_owned(),
        ));
    }
    let known = find(latest(client).await?, id_prefix, Purpose::Change)?.credential;
    let Credential { id, label, .. } = &known;
    let changed: ChangedCredential = if let Some(ttl) = ttl {
        let body = LifetimeBody { ttl_s: ttl.0 };
        client
            .post(&format!("/api/v1/credentials/{id}/lifetime"), &body)
            .await?
    } else {
        // A voter of version 0.1.5 would keep the grants of the former permission.
        let mut grants = changes.remove_from(&known.grants, label)?;
        if right.is_some() {
            let remaining = Credential {
                grants,
                ..known.clone()
            };
            grants = remaining.grants_with_right(right);
        }
        grants.extend(changes.added.iter().map(ToString::to_string));
        let body = CredentialRights {
            right,
            grants: (!changes.is_empty() || grants != known.grants).then_some(grants),
            no_right: false,
        };
        client
            .post(&format!("/api/v1/credentials/{id}/permissions"), &body)
            .await?
    };
    let Credential { right, grants, .. } = &changed.credential;
    let grants = describe_grants(grants);
    let news = match right {
        _ if ttl.is_some() => "a new lifetime".to_owned(),
        Some(right) => format!("the right {}, and {grants}", right_name(*right)),
        None => grants,
    };
    printer.result(&changed, |_| format!("{label} now has {news}\n"))?;
    note_abilities(changed.detail.as_ref(), printer);
    note_unconfirmed(&changed.unconfirmed, printer);
    warn_of_fork(client, printer).await;
    Ok(())
}

/// Grants, for people.
pub(crate) fn describe_grants(grants: &[String]) -> String {
    if grants.is_empty() {
        "no grants on records".to_owned()
    } else {
        format!("the grants {}", grants.join(", "))
    }
}

async fn revoke(client: &ApiClient, id_prefix: &str, printer: &Printer) -> Result<(), CliError> {
    let Credential { id, label, .. } =
        find(latest(client).await?, id_prefix, Purpose::Change)?.credential;
    let result: RevokeResult = client
        .post(
            &format!("/api/v1/credentials/{id}/revoke"),
            &serde_json::json!({}),
        )
        .await?;
    printer.result(&result, |result| {
        format!("revoked credential {} ({label})\n", result.id)
    })?;
    super::leftovers::note(client, &id, &label, printer).await;
    note_unconfirmed(&result.unconfirmed, printer);
    warn_of_fork(client, printer).await;
    Ok(())
}

/// Names the voters that may still decide by former permissions.
pub(crate) fn note_unconfirmed(voters: &[String], printer: &Printer) {
    if let Some(note) = &unconfirmed_note(voters) {
        printer.note(note);
    }
}

impl GrantChanges {
    pub(crate) fn is_empty(&self) -> bool {
        self.added.is_empty() && self.removed.is_empty()
    }

    /// The grants of `holder` after the changes. `None` if there are no changes.
    pub(crate) fn apply(
        &self,
        known: &[String],
        holder: &str,
    ) -> Result<Option<Vec<String>>, CliError> {
        let mut grants = self.remove_from(known, holder)?;
        grants.extend(self.added.iter().map(ToString::to_string));
        Ok((!self.is_empty()).then_some(grants))
    }

    fn remove_from(&self, known: &[String], holder: &str) -> Result<Vec<String>, CliError> {
        let mut grants = known.to_vec();
        for removed in self.removed.iter().map(ToString::to_string) {
            let position = grants.iter().position(|grant| *grant == removed);
            let missing = || {
                CliError::Refused(format!(
                    "{holder} does not have `{removed}`; it has {}",
                    describe_grants(known)
                ))
            };
            grants.remove(position.ok_or_else(missing)?);
        }
        Ok(grants)
    }
}

fn parse_ttl(text: &str) -> Result<Ttl, String> {
    if text == "never" {
        return Ok(Ttl(None));
    }
    match parse_seconds(text)? {
        0 => Err("choose a time from 1s to 3660d, or `never`".to_owned()),
        seconds => Ok(Ttl(Some(seconds))),
    }
}

fn parse_seconds(text: &str) -> Result<u64, String> {
    if text == "0" {
        return Ok(0);
    }
    let time = duration_text::parse(text).map_err(|error| error.to_string())?;
    if time > MAX_LIFETIME {
        return Err("choose a time of at most 3660d".to_owned());
    }
    Ok(duration_text::whole_seconds(time))
}

fn parse_right(text: &str) -> Result<Right, String> {
    match text {
        "read" => Ok(Right::Read),
        "write" => Ok(Right::Write),
        "admin" => Ok(Right::Admin),
        _ => Err("expected read, write or admin".to_owned()),
    }
}
