//! `hivemind features`: optional features of the cluster.

use std::collections::BTreeSet;

use clap::{Args, Subcommand};
use hivemind_api::model::{Feature, FeatureResult, Features};
use hivemind_api::text_table::table;
use hivemind_core::printable::join_or;
use hivemind_core::wire::feature::{self, FeatureName};
use serde_json::json;

use super::lock_out;
use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

const FEATURES: &str = "/api/v1/features";

#[derive(Clone, Debug, Subcommand)]
pub(crate) enum FeaturesSubcommand {
    /// List the features, and the hosts that lack them
    #[command(after_help = "Example:\n  hivemind features list")]
    List,
    /// Enable a feature now, and permanently. All members must support it
    ///
    /// The cluster does this automatically when all hosts have supported the feature for a day.
    /// Afterwards, no host can be downgraded.
    #[command(
        after_help = "Example:\n  hivemind features enable --all\n  hivemind features enable NAME"
    )]
    Enable {
        #[command(flatten)]
        choice: FeatureChoice,
        /// Confirm that absent hosts may be locked out
        #[arg(long)]
        yes: bool,
    },
    /// Keep the cluster from enabling features, so that you can still downgrade
    ///
    /// Run it when the first host has the new version. A hold does not cover the features of later
    /// versions.
    #[command(
        after_help = "Example:\n  hivemind features hold --all\n  hivemind features hold NAME"
    )]
    Hold(FeatureChoice),
    /// Release the hold on a feature. If all hosts have supported it for a day, the cluster enables
    /// it at once
    #[command(
        after_help = "Example:\n  hivemind features release --all\n  hivemind features release NAME"
    )]
    Release(FeatureChoice),
}

// One feature, or all pending ones.
#[derive(Clone, Debug, Args)]
pub(crate) struct FeatureChoice {
    /// Name of the feature
    #[arg(value_parser = FeatureName::new, required_unless_present = "all")]
    name: Option<FeatureName>,
    /// All features that are not enabled yet
    #[arg(long, conflicts_with = "name")]
    all: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Action {
    Enable,
    Hold,
    Release,
}

impl Action {
    fn path(self, name: &str) -> String {
        let verb = match self {
            Action::Enable => "enable",
            Action::Hold => "hold",
            Action::Release => "release",
        };
        format!("{FEATURES}/{name}/{verb}")
    }

    fn describe(self, result: &FeatureResult) -> String {
        let name = &result.feature;
        match self {
            Action::Enable => {
                format!(
                    "enabled {name}; new members, and hosts that are stopped now, must support it\n"
                )
            }
            Action::Hold => {
                format!("{name} is held back until you run `hivemind features release {name}`\n")
            }
            Action::Release => {
                format!(
                    "{name} is not held back; the cluster enables it when all hosts have supported it for a day\n"
                )
            }
        }
    }
}

pub(crate) async fn run(
    client: &ApiClient,
    subcommand: &FeaturesSubcommand,
    printer: &Printer,
) -> Result<(), CliError> {
    match subcommand {
        FeaturesSubcommand::List => list(client, printer).await,
        FeaturesSubcommand::Enable { choice, yes } => enable(client, choice, *yes, printer).await,
        FeaturesSubcommand::Hold(choice) => change(client, Action::Hold, choice, printer).await,
        FeaturesSubcommand::Release(choice) => {
            change(client, Action::Release, choice, printer).await
        }
    }
}

/// Names all absent hosts, because each may have gone back to an older version since it last named
/// its features.
async fn enable(
    client: &ApiClient,
    choice: &FeatureChoice,
    yes: bool,
    printer: &Printer,
) -> Result<(), CliError> {
    let effect = "if any of these absent hosts has an older version, this locks it out, and only an upgrade on the host itself helps";
    if !yes && would_enable(client, choice).await? {
        let absent = lock_out::absent_hosts(client).await?;
        lock_out::ask(effect, &absent, printer)?;
    }
    change(client, Action::Enable, choice, printer).await?;
    if yes {
        lock_out::warn_if_known(effect, lock_out::absent_hosts(client).await, printer);
    }
    Ok(())
}

/// Whether the command would enable a feature.
async fn would_enable(client: &ApiClient, choice: &FeatureChoice) -> Result<bool, CliError> {
    let mut pending = client.get::<Features>(FEATURES).await?.features;
    pending.retain(|state| {
        !state.enabled
            && choice
                .name
                .as_ref()
                .is_none_or(|name| name.as_str() == state.name)
    });
    Ok(!pending.is_empty()
        && pending
            .iter()
            .all(|state| !state.held && state.unsupported_by.is_empty()))
}

async fn change(
    client: &ApiClient,
    action: Action,
    choice: &FeatureChoice,
    printer: &Printer,
) -> Result<(), CliError> {
    match &choice.name {
        Some(name) => change_one(client, action, name.as_str(), printer).await,
        None => change_all(client, action, printer).await,
    }
}

async fn list(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let features: Features = client.get(FEATURES).await?;
    printer.data(&features, |features| {
        table(
            &["FEATURE", "STATE", "NOT SUPPORTED BY", "DESCRIPTION"],
            features.features.iter().map(row),
        )
    })?;
    for state in features.features.iter().filter(|state| !state.enabled) {
        let Feature {
            name,
            held,
            delayed_by,
            due_in_s,
            ..
        } = state;
        if let Some(minutes) = due_in_s.map(|seconds| seconds.div_ceil(60)) {
            let condition = if *held {
                "if the hold is released, "
            } else {
                ""
            };
            printer.note(&format!(
                "{condition}the cluster enables {name} in {} h {} min",
                minutes / 60,
                minutes % 60
            ));
        } else if delayed_by.is_none() {
            printer.note(&format!(
                "more hosts may lack {name}; ask a voter that supports it"
            ));
        }
    }
    Ok(())
}

fn row(feature: &Feature) -> Vec<String> {
    let lacking = feature
        .delayed_by
        .as_ref()
        .unwrap_or(&feature.unsupported_by);
    let lacking = join_or(lacking, ",", "-");
    let state = match (feature.enabled, feature.held) {
        (true, _) => "enabled",
        (false, true) => "held",
        (false, false) => "disabled",
    };
    vec![
        feature.name.clone(),
        state.to_owned(),
        lacking,
        feature.summary.clone().unwrap_or_default(),
    ]
}

async fn change_one(
    client: &ApiClient,
    action: Action,
    name: &str,
    printer: &Printer,
) -> Result<(), CliError> {
    let result = post(client, &action.path(name)).await?;
    // The hold is committed, so a failure of this read must not fail the command.
    if action == Action::Hold
        && let Ok(listed) = client.get::<Features>(FEATURES).await
        && listed
            .features
            .iter()
            .any(|state| !state.enabled && !state.held && state.name != name)
    {
        printer.note("warning: other pending features are not held; to be able to downgrade, run `hivemind features hold --all`");
    }
    printer.result(&result, |result| action.describe(result))
}

/// Sends one request for each feature, because the voters can still have an older version.
async fn change_all(client: &ApiClient, action: Action, printer: &Printer) -> Result<(), CliError> {
    let listed: Features = client.get(FEATURES).await?;
    let pending: Vec<&Feature> = listed
        .features
        .iter()
        .filter(|state| !state.enabled)
        .collect();
    match action {
        Action::Enable => check_enabling(client, &pending).await?,
        Action::Hold => check_holding(&listed)?,
        Action::Release => {}
    }

    let mut results = Vec::new();
    for state in pending {
        match post(client, &action.path(&state.name)).await {
            Ok(result) => results.push(result),
            Err(error) if results.is_empty() => return Err(error),
            Err(error) => {
                return Err(error.after(
                    "some features were changed before this error; the command can be retried",
                ));
            }
        }
    }
    if results.is_empty() {
        printer.note("all features are enabled already");
    }
    printer.result(&json!({ "features": results }), |_| {
        results
            .iter()
            .map(|result| action.describe(result))
            .collect()
    })
}

/// Enabling cannot be undone, so it begins only if the cluster would accept each feature.
async fn check_enabling(client: &ApiClient, pending: &[&Feature]) -> Result<(), CliError> {
    if let Some(held) = pending.iter().find(|state| state.held) {
        let name = &held.name;
        return Err(CliError::Refused(format!(
            "the feature {name} is held back; first run `hivemind features release --all`"
        )));
    }
    for state in pending {
        post(
            client,
            &format!("{}?dry_run=true", Action::Enable.path(&state.name)),
        )
        .await?;
    }
    Ok(())
}

/// An operator takes success to mean that the hosts can be downgraded. So this refuses a hold that
/// comes too early or too late.
fn check_holding(listed: &Features) -> Result<(), CliError> {
    let names: BTreeSet<&str> = listed
        .features
        .iter()
        .map(|state| state.name.as_str())
        .collect();
    if let Some((unknown, _)) = feature::ALL.iter().find(|(name, _)| !names.contains(name)) {
        return Err(CliError::Refused(format!(
            "this node does not know the feature {unknown} yet, so nothing was held; start the new version on one host, and run the \
             command there"
        )));
    }
    if listed.features.iter().all(|state| state.enabled) {
        let reason = "all features of this version are enabled, which cannot be undone; to hold those of a newer version, start it on \
                      one host, and run the command there";
        return Err(CliError::Refused(reason.to_owned()));
    }
    Ok(())
}

async fn post(client: &ApiClient, path: &str) -> Result<FeatureResult, CliError> {
    client.post(path, &json!({})).await
}
