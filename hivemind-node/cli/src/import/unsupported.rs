//! Lists what Consul has, and hivemind does not take over.

use http::StatusCode;
use serde_json::Value;

use super::consul::connection::Consul;
use super::consul::site::Site;
use super::plan::{Kind, Plan, Verdict};
use crate::error::CliError;

const NO_MESH: &str = "hivemind has no service mesh";

/// The path of each list, the name of its items, and what to do.
const LISTS: [(&str, &str, &str); 7] = [
    (
        "query",
        "prepared query",
        "hivemind has none; use NAME.service.consul, or NAME.near.hive for the nearest site",
    ),
    ("connect/intentions", "intention", NO_MESH),
    ("config/proxy-defaults", "proxy-defaults", NO_MESH),
    ("config/service-defaults", "service-defaults", NO_MESH),
    ("config/service-resolver", "service-resolver", NO_MESH),
    (
        "acl/auth-methods",
        "auth method",
        "programs cannot log in; give each one a credential",
    ),
    (
        "namespaces",
        "namespace",
        "the import reads only the namespace default; copy the keys with `hivemind kv import`",
    ),
];

pub(super) async fn plan(consul: &Consul, site: &Site, plan: &mut Plan) -> Result<(), CliError> {
    for session in &site.sessions {
        let name = if session.name.is_empty() {
            "a session without a name"
        } else {
            &session.name
        };
        let advice = "stop its program before the switch, so that no two hold a lock; it creates a new session when it starts";
        plan.remark(
            Kind::Session,
            format!("{name} on {}", session.node),
            Verdict::CannotMove,
            advice,
        );
    }
    for (path, kind, advice) in LISTS {
        let answer = consul.send(path).await?;
        // This Consul does not have the function, or it is switched off.
        let is_off = String::from_utf8_lossy(&answer.body).contains("Connect must be enabled");
        if is_off
            || matches!(
                answer.status,
                StatusCode::NOT_FOUND | StatusCode::UNAUTHORIZED
            )
        {
            continue;
        }
        match consul.parse::<Option<Vec<Value>>>(path, &answer) {
            Ok(items) => {
                for name in items
                    .iter()
                    .flatten()
                    .map(name_of)
                    .filter(|name| kind != "namespace" || name != "default")
                {
                    plan.add(
                        Kind::Other,
                        format!("{kind} {name}"),
                        Verdict::CannotMove,
                        advice,
                    );
                }
            }
            Err(_) => {
                let detail = format!(
                    "/v1/{path} answers with status {}, so it is unknown whether there is any; {advice}",
                    answer.status
                );
                plan.add(
                    Kind::Other,
                    format!("each {kind}"),
                    Verdict::CannotMove,
                    detail,
                );
            }
        }
    }
    Ok(())
}

fn name_of(item: &Value) -> String {
    if let (Some(source), Some(destination)) = (
        item["SourceName"].as_str(),
        item["DestinationName"].as_str(),
    ) {
        return format!("from {source} to {destination}");
    }
    // The id of a query without a name is its secret.
    item.as_str()
        .or(item["Name"].as_str())
        .filter(|name| !name.is_empty())
        .unwrap_or("without a name")
        .to_owned()
}
