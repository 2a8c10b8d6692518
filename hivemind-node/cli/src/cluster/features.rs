//! `hivemind features`: optional features of the cluster.

use clap::Subcommand;
use hivemind_api::model::{FeatureResult, FeatureState, FeatureStates};
use hivemind_api::text_table::table;
use hivemind_core::wire::feature::FeatureName;

use crate::connection::client::ApiClient;
use crate::error::CliError;
use crate::terminal::printer::Printer;

const FEATURES: &str = "/api/v1/features";

/// Subcommands of `hivemind features`.
#[derive(Clone, Debug, Subcommand)]
pub enum FeaturesSubcommand {
    /// List the features, and the hosts that lack them
    #[command(after_help = "Example:\n  hivemind features list")]
    List,
    /// Enable a feature now, and permanently. All members must support it
    ///
    /// The cluster does this by itself when all hosts have supported the feature for a day. Afterwards, no host can go back to an older
    /// version.
    #[command(after_help = "Example:\n  hivemind features enable NAME")]
    Enable {
        /// Name of the feature
        #[arg(value_parser = FeatureName::new)]
        name: FeatureName,
    },
    /// Keep the cluster from enabling a feature, so that hosts can still go back to an older version
    #[command(after_help = "Example:\n  hivemind features hold NAME")]
    Hold {
        /// Name of the feature
        #[arg(value_parser = FeatureName::new)]
        name: FeatureName,
    },
    /// Release the hold on a feature. If all hosts have supported it for a day, the cluster enables it at once
    #[command(after_help = "Example:\n  hivemind features release NAME")]
    Release {
        /// Name of the feature
        #[arg(value_parser = FeatureName::new)]
        name: FeatureName,
    },
}

pub(crate) async fn run(client: &ApiClient, subcommand: &FeaturesSubcommand, printer: &Printer) -> Result<(), CliError> {
    match subcommand {
        FeaturesSubcommand::List => list(client, printer).await,
        FeaturesSubcommand::Enable { name } => enable(client, name.as_str(), printer).await,
        FeaturesSubcommand::Hold { name } => hold(client, name.as_str(), printer).await,
        FeaturesSubcommand::Release { name } => release(client, name.as_str(), printer).await,
    }
}

async fn list(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let features: FeatureStates = client.get(FEATURES).await?;
    printer
        .data(&features, |features| table(&["FEATURE", "STATE", "NOT SUPPORTED BY", "DESCRIPTION"], features.features.iter().map(row)))?;
    if features.features.is_empty() {
        printer.note("this version has no optional features");
    }
    for FeatureState { feature, held, delayed_by, due_in_s } in features.features.iter().filter(|state| !state.feature.enabled) {
        let name = &feature.name;
        if let Some(minutes) = due_in_s.map(|seconds| seconds.div_ceil(60)) {
            let condition = if *held { "if the hold is released, " } else { "" };
            printer.note(&format!("{condition}the cluster enables {name} in {} h {} min", minutes / 60, minutes % 60));
        } else if delayed_by.is_none() {
            printer.note(&format!("more hosts may lack {name}; ask a voter that supports it"));
        }
    }
    Ok(())
}

fn row(FeatureState { feature, held, delayed_by, .. }: &FeatureState) -> Vec<String> {
    let lacking = delayed_by.as_ref().unwrap_or(&feature.unsupported_by);
    let lacking = if lacking.is_empty() { "-".to_owned() } else { lacking.join(",") };
    let state = match (feature.enabled, held) {
        (true, _) => "enabled",
        (false, true) => "held",
        (false, false) => "disabled",
    };
    vec![feature.name.clone(), state.to_owned(), lacking, feature.summary.clone().unwrap_or_default()]
}

async fn enable(client: &ApiClient, name: &str, printer: &Printer) -> Result<(), CliError> {
    let result = post(client, name, "enable").await?;
    printer.result(&result, |result| format!("enabled {}; new members, and hosts that are stopped now, must support it\n", result.feature))
}

async fn hold(client: &ApiClient, name: &str, printer: &Printer) -> Result<(), CliError> {
    let result = post(client, name, "hold").await?;
    printer.result(&result, |_| format!("{name} is held back until you run `hivemind features release {name}`\n"))
}

async fn release(client: &ApiClient, name: &str, printer: &Printer) -> Result<(), CliError> {
    let result = post(client, name, "release").await?;
    printer.result(&result, |_| format!("{name} is not held back; the cluster enables it when all hosts have supported it for a day\n"))
}

async fn post(client: &ApiClient, name: &str, action: &str) -> Result<FeatureResult, CliError> {
    client.post(&format!("{FEATURES}/{name}/{action}"), &serde_json::json!({})).await
}
