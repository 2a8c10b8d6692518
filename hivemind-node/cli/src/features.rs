//! `hivemind features`: optional features of the cluster.

use hivemind_api::model::{FeatureResult, FeatureState, FeatureStates};

use super::client::ApiClient;
use super::error::CliError;
use super::printer::{Printer, table};

const FEATURES: &str = "/api/v1/features";

pub(super) async fn list(client: &ApiClient, printer: &Printer) -> Result<(), CliError> {
    let features: FeatureStates = client.get(FEATURES).await?;
    printer.data(&features, |features| {
        let rows: Vec<_> = features.features.iter().map(row).collect();
        table(&["FEATURE", "STATE", "NOT SUPPORTED BY", "DESCRIPTION"], &rows)
    })?;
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

pub(super) async fn enable(client: &ApiClient, name: &str, printer: &Printer) -> Result<(), CliError> {
    let result = post(client, name, "enable").await?;
    printer.result(&result, |result| format!("enabled {}; new members, and hosts that are stopped now, must support it\n", result.feature))
}

pub(super) async fn hold(client: &ApiClient, name: &str, printer: &Printer) -> Result<(), CliError> {
    let result = post(client, name, "hold").await?;
    printer.result(&result, |_| format!("{name} is held back until you run `hivemind features release {name}`\n"))
}

pub(super) async fn release(client: &ApiClient, name: &str, printer: &Printer) -> Result<(), CliError> {
    let result = post(client, name, "release").await?;
    printer.result(&result, |_| format!("{name} is not held back; the cluster enables it when all hosts have supported it for a day\n"))
}

async fn post(client: &ApiClient, name: &str, action: &str) -> Result<FeatureResult, CliError> {
    client.post(&format!("{FEATURES}/{name}/{action}"), &serde_json::json!({})).await
}
