//! Lists the configs of hosts, and streams their changes.

use std::sync::Arc;

use axum::response::Response;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use hivemind_api::model::{
    Config, ConfigDetail, Configs, HostRemoved, SectionContent, SectionSummary, SyncCompleted,
};
use hivemind_core::ids::NodeId;
use hivemind_core::map_changes::differences;
use hivemind_core::view::View;
use hivemind_core::wire::host_config::{Section, SignedConfig};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_runtime::NodeHandle;
use hivemind_services::history::Cursor;

use super::events::last_event_id;
use super::list_stream;
use super::lists::{ListQuery, has_all_configs, page_of};
use super::members::MEMBER_NAME;
use crate::api_error::ApiError;
use crate::operation::handler::WithQuery;
use crate::operation::{LOOKUP_PROBLEMS, Operation, Responder, Route};
use crate::query::route_query;
use crate::request::context::RequestContext;
use crate::request::event_stream::{self, Closed, EventStreamWriter};
use crate::request::response;

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<Configs>(
        "/api/v1/configs",
        "listConfigs",
        "The configs that hosts publish, sorted by host",
    )
    .stream("All configs as events `config`, then `synced`, then changes as events `config` and `removed`. A resumed stream begins with `gap`.")
    .responder(Responder::KnowsConfigs)
    .handled(&WithQuery(|request, query| {
        Box::pin(configs(request, query))
    })),
    Operation::read::<ConfigDetail>(
        "/api/v1/configs/{name}",
        "getConfig",
        "The config of one host",
    )
    .path_parameters(&[MEMBER_NAME])
    .problems(LOOKUP_PROBLEMS)
    .responder(Responder::KnowsConfigs)
    .handled(&WithQuery(|request, query| {
        Box::pin(config(request, query))
    })),
];

async fn configs(request: &RequestContext, query: &ListQuery) -> Result<Response, ApiError> {
    let view = request.view()?;
    let app = &request.app;
    if request.wants_stream() {
        let resumed_from = last_event_id(request)?;
        let handle = app.handle.clone();
        let first_view = Arc::clone(&view);
        let response = event_stream::start(request, |writer| {
            Box::pin(write_configs(writer, handle, first_view, resumed_from))
        })?;
        return Ok(response::with_view_headers(
            app,
            &view,
            list_stream::ignoring_after(query, response),
        ));
    }
    let mut stored: Vec<(String, (&MemberInfo, &SignedConfig))> = view
        .hosts()
        .map(|(member, config)| (member.name.to_string(), (member.as_ref(), config.as_ref())))
        .collect();
    stored.sort_unstable_by(|a, b| a.0.cmp(&b.0));
    let total = stored.len() as u64;
    let (page, next) = page_of(stored, query.after.as_deref(), query.limit);
    let configs = page
        .into_iter()
        .map(|(member, config)| summary(member, config))
        .collect();
    let body = Configs {
        configs,
        total,
        complete: has_all_configs(&view),
        next,
    };
    request.respond(&view, &body)
}

route_query! {
    struct ConfigQuery {
        down: bool = DOWN,
    }
}

async fn config(request: &RequestContext, query: &ConfigQuery) -> Result<Response, ApiError> {
    let name = request.name()?;
    let view = request.view()?;
    let config_of = |node: NodeId| match view.configs.get(&node) {
        None if query.down => view.last_configs().get(&node),
        current => current,
    };
    let stored = view
        .cluster_state
        .host_by_name(&name)
        .and_then(|member| Some((member, config_of(member.node)?)));
    let Some((member, config)) = stored else {
        let detail = if !query.down && view.cluster_state.absent_hosts().contains_key(&name) {
            format!("the host `{name}` is down; `down=true` asks for its last config")
        } else if has_all_configs(&view) {
            format!("the host `{name}` does not exist or publishes nothing")
        } else {
            format!(
                "this node has no config of the host `{name}`, but it does not have all configs; ask a node with the role `observer`"
            )
        };
        return Err(ApiError::not_found(detail));
    };
    let contents = config.config.sections.iter().map(section_content).collect();
    let body = ConfigDetail {
        config: summary(member, config),
        contents,
    };
    request.respond(&view, &body)
}

/// The content of a section of any kind, without knowing its type.
fn section_content(section: &Section) -> SectionContent {
    let json = serde_json::from_slice(&section.body).ok();
    let base64 = json
        .is_none()
        .then(|| BASE64_STANDARD.encode(&section.body));
    SectionContent {
        kind: section.kind.to_string(),
        json,
        base64,
    }
}

fn summary(member: &MemberInfo, signed: &SignedConfig) -> Config {
    let config = &signed.config;
    Config {
        host: member.name.to_string(),
        member_id: member.node.to_string(),
        published_by: config.node.to_string(),
        seq: config.seq.0,
        hash: config.content_hash().to_string(),
        sections: config
            .sections
            .iter()
            .map(|section| SectionSummary {
                kind: section.kind.to_string(),
                bytes: section.body.len() as u64,
            })
            .collect(),
    }
}

/// Sends all configs and then their changes. A slow client gets only the latest config of each
/// host.
async fn write_configs(
    mut writer: EventStreamWriter,
    mut handle: NodeHandle,
    first_view: Arc<View>,
    resumed_from: Option<Cursor>,
) -> Result<(), Closed> {
    let mut sent_view = first_view;
    let id = sent_view.cluster_state.position().to_string();
    list_stream::send_gap(&writer, resumed_from, &id).await?;
    let mut count = 0;
    for (member, config) in sent_view.hosts() {
        writer.send("config", &id, &summary(member, config)).await?;
        count += 1;
    }
    writer
        .send(
            "synced",
            &id,
            &SyncCompleted {
                count,
                complete: has_all_configs(&sent_view),
            },
        )
        .await?;
    loop {
        let Some(view) = writer.wait_for(handle.changed()).await? else {
            return Ok(());
        };
        let id = view.cluster_state.position().to_string();
        for change in changes(&sent_view, &view) {
            match change {
                Change::Config(config) => writer.send("config", &id, &config).await?,
                Change::Removed(host) => writer.send("removed", &id, &host).await?,
            }
        }
        sent_view = view;
    }
}

enum Change {
    Config(Config),
    Removed(HostRemoved),
}

fn changes(old: &View, new: &View) -> Vec<Change> {
    let mut removed = Vec::new();
    let mut changed = Vec::new();
    for (node, _, config) in differences(&old.configs, &new.configs) {
        match config {
            Some(config) => {
                let member = new.cluster_state.member(*node);
                changed.extend(member.map(|member| summary(member, config)));
            }
            None => removed.extend(old.cluster_state.member(*node).map(|member| &member.name)),
        }
    }
    // A host that joined again has a new member id, but its config still exists.
    let has_no_config = |name: &&hivemind_core::ids::NodeName| new.config_of(name).is_none();
    let removed = removed.into_iter().filter(has_no_config).map(|name| {
        Change::Removed(HostRemoved {
            host: name.to_string(),
        })
    });
    removed
        .chain(changed.into_iter().map(Change::Config))
        .collect()
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::SectionKind;

    use super::*;

    #[test]
    fn a_section_of_any_kind_is_shown_as_json_and_other_bytes_as_base64() {
        let section = |body: &[u8]| Section {
            kind: SectionKind::new("nginx").unwrap(),
            body: body.to_vec().into(),
        };
        let content = section_content(&section(br#"{"upstreams": [1]}"#));
        assert_eq!(
            (content.json, content.base64),
            (Some(serde_json::json!({ "upstreams": [1] })), None)
        );
        let content = section_content(&section(&[0xff; 3]));
        assert_eq!(
            (content.json, content.base64),
            (None, Some("////".to_owned()))
        );
    }
}
