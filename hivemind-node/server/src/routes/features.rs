//! Lists optional features, enables them, and holds them back.

use std::collections::BTreeSet;

use axum::response::Response;
use hivemind_api::model::{Feature, FeatureResult, Features};
use hivemind_core::view::View;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature::{self, FeatureName, MAX_LACKING};
use hivemind_sections::spelling::closest_match;
use tokio::time::timeout_at;

use super::changes::view_for_dry_run;
use super::refusal_error::refusal_error;
use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::query::parameter::{Parameter, Rule};
use crate::request::context::RequestContext;

const FEATURE: Parameter = Parameter::in_path(
    "feature",
    "The name of an optional feature.",
    &[Rule::Pattern("^[a-z0-9_-]{1,32}$")],
);

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<Features>(
        "/api/v1/features",
        "listFeatures",
        "The optional features and the members without them",
    )
    .handled_by(|request| Box::pin(features(request))),
    Operation::voter_change::<FeatureResult>(
        "/api/v1/features/{feature}/enable",
        "enableFeature",
        "Enable an optional feature permanently",
    )
    .path_parameters(&[FEATURE])
    .handled_by(|request| Box::pin(enable_feature(request))),
    Operation::voter_change::<FeatureResult>(
        "/api/v1/features/{feature}/hold",
        "holdFeature",
        "Keep the cluster from enabling a feature",
    )
    .path_parameters(&[FEATURE])
    .handled_by(|request| Box::pin(hold_feature(request))),
    Operation::voter_change::<FeatureResult>(
        "/api/v1/features/{feature}/release",
        "releaseFeature",
        "Release the hold on a feature",
    )
    .path_parameters(&[FEATURE])
    .handled_by(|request| Box::pin(release_feature(request))),
];

async fn features(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let mut features = Vec::new();
    for name in known_features(&view) {
        let asked = name.clone();
        let progress = request
            .app
            .handle
            .query(move |machine| machine.feature_progress(&asked));
        let progress = timeout_at(request.deadline, progress)
            .await
            .ok()
            .and_then(Result::ok)
            .flatten();
        let remaining = progress.as_ref().and_then(|progress| progress.remaining);
        features.push(Feature {
            name: name.to_string(),
            summary: feature::ALL
                .iter()
                .find(|(known, _)| *known == name.as_str())
                .map(|(_, summary)| (*summary).to_owned()),
            enabled: view.cluster_state.features().contains(&name),
            unsupported_by: members_without(&view, &name)
                .map(ToString::to_string)
                .collect(),
            held: view.cluster_state.is_held(&name),
            delayed_by: progress
                .map(|progress| progress.lacking.iter().map(ToString::to_string).collect()),
            due_in_s: remaining.and_then(|remaining| remaining.as_secs().try_into().ok()),
        });
    }
    request.respond(
        &view,
        &Features {
            features,
            complete: view.cluster_state.is_full(),
        },
    )
}

/// The features that this node or another member supports, or that are enabled.
fn known_features(view: &View) -> BTreeSet<FeatureName> {
    let supported = view
        .cluster_state
        .members()
        .values()
        .flat_map(|member| &member.features)
        .filter(|name| !name.declares_location())
        .cloned();
    view.cluster_state
        .features()
        .iter()
        .cloned()
        .chain(feature::known())
        .chain(supported)
        .collect()
}

/// The error for a feature that no member knows, so that no upgrade would help. `None` if this node
/// does not know all members.
fn unknown_feature(view: &View, feature: &FeatureName) -> Option<ApiError> {
    let known = known_features(view);
    if known.contains(feature) || !view.cluster_state.is_full() {
        return None;
    }
    let known: Vec<&str> = known.iter().map(FeatureName::as_str).collect();
    let hint = match closest_match(feature.as_str(), known.iter().copied()) {
        Some(near) => format!("did you mean `{near}`?"),
        None if known.is_empty() => "no member supports any optional feature".to_owned(),
        None => format!("the features are {}", known.join(", ")),
    };
    Some(ApiError::not_found(format!(
        "there is no feature `{feature}`; {hint}"
    )))
}

fn members_without<'a>(
    view: &'a View,
    feature: &'a FeatureName,
) -> impl Iterator<Item = &'a hivemind_core::ids::NodeName> {
    view.known_members()
        .filter(|member| !member.features.contains(feature))
        .map(|member| &member.name)
}

/// The feature that the path names.
fn named_feature(request: &RequestContext) -> Result<FeatureName, ApiError> {
    let invalid_name = |error| ApiError::not_found(format!("not a valid feature name: {error}"));
    let feature = FeatureName::new(request.path_parameter(0)).map_err(invalid_name)?;
    unknown_feature(request.view()?.as_ref(), &feature).map_or(Ok(feature), Err)
}

async fn enable_feature(request: &RequestContext) -> Result<Response, ApiError> {
    let command = |feature| ControlOperation::EnableFeature { feature };
    change(request, command, "enable").await
}

async fn hold_feature(request: &RequestContext) -> Result<Response, ApiError> {
    let command = |feature| ControlOperation::HoldFeature { feature };
    change(request, command, "hold").await
}

async fn release_feature(request: &RequestContext) -> Result<Response, ApiError> {
    let command = |feature| ControlOperation::ReleaseFeature { feature };
    change(request, command, "release").await
}

/// Proposes a command about a feature, or checks it in a dry run.
async fn change(
    request: &RequestContext,
    command_for: fn(FeatureName) -> ControlOperation,
    action: &str,
) -> Result<Response, ApiError> {
    let feature = &named_feature(request)?;
    let command = command_for(feature.clone());
    let name = feature.to_string();
    let position = if request.options.dry_run {
        let view = view_for_dry_run(request).await?;
        let state = &view.cluster_state;
        let enables = matches!(command, ControlOperation::EnableFeature { .. })
            && !state.features().contains(feature);
        let members: Vec<_> = members_without(&view, feature)
            .take(MAX_LACKING)
            .cloned()
            .collect();
        let unsupported = (enables && !members.is_empty()).then(|| Refusal::FeatureUnsupported {
            feature: feature.clone(),
            members,
        });
        if let Some(refusal) = state.hold_conflict(&command).or(unsupported) {
            return Err(refusal_error(request, &refusal));
        }
        state.position()
    } else {
        match timeout_at(request.deadline, request.app.handle.propose(command)).await {
            Ok(Outcome::Committed { position }) => {
                // The client may list the features next.
                request.app.handle.wait_until_visible(position).await;
                tracing::info!(feature = name, action, %position, "changed a feature over HTTP");
                position
            }
            // There was no hold to release.
            Ok(Outcome::Refused(Refusal::NoSuchCredential { .. })) => {
                request.view_after_change()?.cluster_state.position()
            }
            Ok(Outcome::Refused(refusal)) => return Err(refusal_error(request, &refusal)),
            Ok(Outcome::OutcomeUnknown) | Err(_) => {
                return Err(ApiError::outcome_unknown(
                    "the outcome is unknown; list the features with `consistency=linearizable` before you try again",
                ));
            }
        }
    };
    let body = FeatureResult {
        feature: name,
        outcome: request.outcome(),
        position: position.to_string(),
    };
    request.respond(&*request.view_after_change()?, &body)
}
