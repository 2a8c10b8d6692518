//! Describes credentials for people.

use hivemind_api::model::{Credential, CredentialDetail, CredentialUse, Right};
use hivemind_api::text_table::table;
use hivemind_client::internal::{AGENT_SELF_GRANT, AGENT_SERVICES_GRANT};

use crate::cluster::group_title::title_of;
use crate::system_clock::format_time;

pub(super) fn right_name(right: Right) -> &'static str {
    match right {
        Right::Read => "read",
        Right::Write => "write",
        Right::Admin => "admin",
    }
}

/// A row for each credential, and a line for each former secret that still works.
pub(super) fn credential_table(credentials: &[CredentialDetail]) -> String {
    let row = |detail: &CredentialDetail| {
        let Credential {
            id,
            label,
            right,
            grants,
        } = &detail.credential;
        let right = if detail.monitoring {
            "monitoring"
        } else {
            right.map_or("none", right_name)
        };
        let expires = match detail.expires_ms {
            None => "never".to_owned(),
            Some(_) if detail.expired => "expired".to_owned(),
            time => format_time(time),
        };
        vec![
            id.clone(),
            label.clone(),
            right.to_owned(),
            expires,
            last_use(detail.last_use.as_ref()),
            grants.join(", "),
        ]
    };
    let mut text = table(
        &["ID", "LABEL", "RIGHT", "EXPIRES", "LAST USE", "GRANTS"],
        credentials.iter().map(row),
    );
    text.extend(
        credentials
            .iter()
            .flat_map(former_secrets)
            .map(|line| line + "\n"),
    );
    text
}

fn last_use(last: Option<&CredentialUse>) -> String {
    last.map_or_else(
        || "none known".to_owned(),
        |last| format!("{} on {}", format_time(Some(last.time_ms)), last.host),
    )
}

fn former_secrets(detail: &CredentialDetail) -> impl Iterator<Item = String> {
    detail.former_secrets.iter().map(|former| {
        let end = format_time(Some(former.expires_ms));
        format!(
            "a former secret of {} works until {end}; last use: {}",
            detail.credential.label,
            last_use(former.last_use.as_ref())
        )
    })
}

/// The lines that say what a credential may do, and for how long.
pub(super) fn in_plain_words(detail: &CredentialDetail) -> Vec<String> {
    let Credential {
        label,
        right,
        grants,
        ..
    } = &detail.credential;
    let mut abilities: Vec<String> = Vec::new();
    if right.is_some() {
        abilities.push("see the members, services, configs, events and metrics".into());
    }
    match right {
        Some(Right::Write) => abilities.push(
            "report the health of services, and try changes of the cluster as dry runs".into(),
        ),
        Some(Right::Admin) => abilities.push(
            "change the cluster, create credentials with any right, and back up all records".into(),
        ),
        Some(Right::Read) | None => {}
    }
    if detail.monitoring {
        abilities.push(
            "read the metrics and the lists of targets for Prometheus, and nothing else".into(),
        );
    } else if detail.grants_off {
        abilities.push("read, change and delete all keys and records, also protected ones, while grants are off".into());
    }
    abilities.extend(
        grants
            .iter()
            .map(|grant| grant_in_words(grant).unwrap_or_else(|| grant.clone())),
    );
    if abilities.is_empty() {
        abilities.push("do nothing".into());
    }
    let mut lines = vec![format!("the credential {label} may:")];
    lines.extend(abilities.iter().map(|ability| format!("  - {ability}")));
    lines.push(match detail.expires_ms {
        None => "it does not expire".to_owned(),
        time if detail.expired => format!("it has expired at {}", format_time(time)),
        time => format!("it expires at {}", format_time(time)),
    });
    lines.extend(former_secrets(detail));
    lines
}

/// `None` for a grant that only a newer version knows.
fn grant_in_words(grant: &str) -> Option<String> {
    let (right, scope) = grant.split_once(' ')?;
    let verbs = match right {
        "register" if scope == "*" => {
            return Some("register any service, with its health checks, on any host".into());
        }
        "register" if scope == "service/*" => {
            return Some(
                "register any service on any host, but change nothing of the host itself".into(),
            );
        }
        "register" if scope.ends_with('*') => {
            return Some(format!(
                "register the services {scope}, with their health checks, on any host"
            ));
        }
        "register" => {
            return Some(format!(
                "register the service {scope}, with its health checks, on any host"
            ));
        }
        "read" if [AGENT_SELF_GRANT, AGENT_SERVICES_GRANT].contains(&grant) => {
            return Some(format!("read {scope} in Consul's API"));
        }
        "read" => "read",
        "append" => "only add records to",
        "write" | "admin" => "read, change and delete",
        _ => return None,
    };
    let (region, stream) = scope.split_once('/')?;
    let includes_runs =
        right != "read" && matches!(region, "*" | "global") && matches!(stream, "*" | "runs");
    let region = match region {
        "*" => "the whole cluster".to_owned(),
        name => title_of(Some(name), &[]),
    };
    if right == "append" {
        return Some(match stream.split_once('/') {
            Some((log, prefix)) => {
                format!(
                    "{verbs} the log {log} in {region}, with the subject {prefix} or those below it"
                )
            }
            None if stream == "*" => format!("{verbs} all logs in {region}"),
            None => format!("{verbs} the log {stream} in {region}"),
        });
    }
    let records = match stream.split_once('/') {
        Some((table, "*")) => {
            return Some(format!(
                "{verbs} the keys of the table {table} in {region}, also if it is closed, except in protected paths"
            ));
        }
        Some(("registry", "srv/*")) => {
            return Some(format!(
                "{verbs} the instances of all services in the registry of {region}, but no locks"
            ));
        }
        Some((table, path)) => {
            return Some(format!(
                "{verbs} the key {path} and those below it, in the table {table} of {region}"
            ));
        }
        None if stream == "*" => "all keys and records".to_owned(),
        None => format!("the keys or records of {stream}"),
    };
    let protected = match (right, stream) {
        ("admin", _) => "also protected ones and whole streams",
        (_, "*" | "kv") => "except protected ones",
        _ => "also if it is a protected log, but no protected keys",
    };
    let runs = if includes_runs {
        "; with a signing key, run commands on hosts"
    } else {
        ""
    };
    Some(format!("{verbs} {records} in {region}, {protected}{runs}"))
}
