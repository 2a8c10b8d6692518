//! Renders the status page: the state of the cluster as HTML, without scripts. Browsers get the
//! console instead, if the binary has it.

use std::fmt::{self, Write as _};

use axum::http::{HeaderValue, header};
use axum::response::Response;
use hivemind_api::model::{
    ApiErrorKind, LoggedEvent, MemberState, ProblemCause, ServiceStatus, VotingStatus,
};
use hivemind_api::rfc3339;
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::access::Right;
use hivemind_services::catalog::member_json;

use super::problems::cluster_problems;
use crate::api_error::ApiError;
use crate::conversions::member_name;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;
use crate::request::response;
use crate::routes::lists::has_all_configs;

use crate::state::AppState;

/// The number of events on the page.
const MAX_EVENTS: usize = 20;
/// Rows per table. The API has all entries.
const MAX_ROWS: usize = 500;

const HTML_TYPE: &str = "text/html; charset=utf-8";
const CSS_TYPE: &str = "text/css; charset=utf-8";

const STATUS_PAGE: Route = Operation::text(
    "/",
    "getStatusPage",
    "A web page with the state of the cluster",
    HTML_TYPE,
)
.right(Right::Read)
.problems(&[ApiErrorKind::Unavailable])
.handled_by(|request| Box::pin(status_page(request)));

pub(crate) const ROUTES: &[Route] = &[
    STATUS_PAGE,
    STATUS_PAGE.as_health_check("checkStatusPage"),
    Operation::text(
        "/assets/hivemind.css",
        "getStylesheet",
        "The style sheet of the web page",
        CSS_TYPE,
    )
    .handled_by(|_| Box::pin(stylesheet())),
];

/// Displays a value with HTML special characters escaped.
struct Escaped<T>(T);

impl<T: fmt::Display> fmt::Display for Escaped<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for c in self.0.to_string().chars() {
            match c {
                '&' => f.write_str("&amp;")?,
                '<' => f.write_str("&lt;")?,
                '>' => f.write_str("&gt;")?,
                '"' => f.write_str("&quot;")?,
                '\'' => f.write_str("&#39;")?,
                _ => f.write_char(c)?,
            }
        }
        Ok(())
    }
}

async fn status_page(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let problems = cluster_problems(request)
        .await
        .map(|list| list.causes)
        .unwrap_or_default();
    let mut html = String::new();
    // Writing to a string cannot fail.
    let _ = write(&mut html, &request.app, &view, &problems);
    let mut response = response::text(HTML_TYPE, html);
    let policy = HeaderValue::from_static(
        "default-src 'none'; style-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    );
    response
        .headers_mut()
        .insert(header::CONTENT_SECURITY_POLICY, policy);
    Ok(response::with_view_headers(&request.app, &view, response))
}

async fn stylesheet() -> Result<Response, ApiError> {
    Ok(response::text(
        CSS_TYPE,
        include_str!("../../assets/hivemind.css"),
    ))
}

fn write(
    html: &mut String,
    app: &AppState,
    view: &View,
    cluster_problems: &[ProblemCause],
) -> fmt::Result {
    let machine = app.handle.status().machine;
    let cluster_state = &view.cluster_state;
    let health = match (view.condition.degraded, view.condition.stale) {
        (true, _) => (
            "bad",
            "degraded: the voters have no quorum, so no node can join or leave",
        ),
        (false, true) => (
            "wait",
            "stale: this node has heard no leader since its start, or is resyncing",
        ),
        (false, false) if app.handle.time_since_leader_contact().is_none() => {
            ("wait", "unknown: no contact to the leader since the start")
        }
        (false, false) if !cluster_problems.iter().all(ProblemCause::is_notice) => {
            ("wait", "see the problems below")
        }
        (false, false) => ("good", "ok"),
    };
    let leader = machine.leader.map_or_else(
        || "unknown to this node".to_owned(),
        |leader| member_name(view, leader),
    );
    write!(
        html,
        "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n<meta http-equiv=\"refresh\" content=\"5\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n<title>hivemind: {name}</title>\n\
         <link rel=\"stylesheet\" href=\"/assets/hivemind.css\">\n</head>\n<body>\n<h1>hivemind <small>as {name} sees it</small></h1>\n\
         <dl>\n<dt>State</dt><dd class=\"{class}\">{state}</dd>\n<dt>Cluster</dt><dd>{cluster}</dd>\n<dt>Position</dt><dd>{position}</dd>\n\
         <dt>Leader</dt><dd>{leader}</dd>\n<dt>Members</dt><dd>{members} in {neighborhoods} neighborhood(s)</dd>\n\
         <dt>Configs</dt><dd>{configs}{incomplete}</dd>\n</dl>\n",
        name = Escaped(&machine.name),
        class = health.0,
        state = health.1,
        cluster = cluster_state.cluster(),
        position = cluster_state.position(),
        leader = Escaped(leader),
        members = cluster_state.active_member_count(),
        neighborhoods = cluster_state.neighborhood_count(),
        configs = machine.configs,
        incomplete = if has_all_configs(view) {
            ""
        } else {
            ", incomplete"
        },
    )?;
    problems(html, cluster_problems)?;
    members(html, view)?;
    services(html, app)?;
    events(html, app)?;
    html.push_str("<footer><a href=\"/openapi.json\">API</a> <a href=\"/metrics\">Metrics</a></footer>\n</body>\n</html>\n");
    Ok(())
}

fn state(state: MemberState) -> (&'static str, &'static str) {
    match state {
        MemberState::Reachable => ("good", "reachable"),
        MemberState::Unreachable => ("bad", "unreachable"),
        MemberState::Restarting => ("wait", "restarting"),
        MemberState::Unknown => ("wait", "unknown"),
    }
}

fn problems(html: &mut String, problems: &[ProblemCause]) -> fmt::Result {
    if problems.is_empty() {
        return Ok(());
    }
    html.push_str("<h2>Problems</h2>\n<table>\n<tr><th>Since<th>Reported by<th>Problem</tr>\n");
    for problem in problems.iter().take(MAX_ROWS) {
        let class = if problem.is_notice() { "" } else { "bad" };
        let reporters = problem.reported_by.join(", ");
        write!(
            html,
            "<tr><td>{}<td>{}<td class=\"{class}\">{}",
            problem.since,
            Escaped(&reporters),
            Escaped(&problem.message)
        )?;
        for effect in &problem.effects {
            write!(html, "<br>- {}", Escaped(&effect.message))?;
        }
        html.push_str("</tr>\n");
    }
    html.push_str("</table>\n");
    omitted_rows(html, problems.len())
}

/// The last events, the newest first.
fn events(html: &mut String, app: &AppState) -> fmt::Result {
    html.push_str("<h2>Last events</h2>\n<table>\n<tr><th>Time<th>Position<th>Event</tr>\n");
    for event in app.history.last_events(MAX_EVENTS).iter().rev() {
        let time = event
            .time_ms
            .map(|time| rfc3339(Timestamp(time)))
            .unwrap_or_default();
        writeln!(
            html,
            "<tr><td>{time}<td>{}<td>{}</tr>",
            event.position,
            Escaped(describe_event(event))
        )?;
    }
    html.push_str("</table>\n");
    Ok(())
}

/// An event as text: its type, and the name of the member that it is about.
fn describe_event(event: &LoggedEvent) -> String {
    let Ok(serde_json::Value::Object(fields)) = serde_json::to_value(&event.event) else {
        return String::new();
    };
    let text = |value: &serde_json::Value| value.as_str().unwrap_or_default().replace('_', " ");
    let member = fields
        .get("member")
        .and_then(|member| member.get("name").or(member.get("id")));
    let name = member
        .and_then(serde_json::Value::as_str)
        .unwrap_or_default();
    format!(
        "{name} {} {}",
        fields.get("type").map(text).unwrap_or_default(),
        fields.get("reason").map(text).unwrap_or_default()
    )
    .trim()
    .to_owned()
}

fn members(html: &mut String, view: &View) -> fmt::Result {
    html.push_str("<h2>Members</h2>\n<table>\n<tr><th>Name<th>Id<th>State<th>Roles<th>Vote<th>Addresses</tr>\n");
    let mut members: Vec<_> = view.cluster_state.members().values().collect();
    members.sort_unstable_by(|a, b| a.name.cmp(&b.name));
    for member in members.iter().take(MAX_ROWS) {
        let member = member_json(view, member);
        let site = member
            .site
            .as_ref()
            .map(|site| format!(" ({})", Escaped(site)))
            .unwrap_or_default();
        let (class, state) = state(member.state);
        let state = if member.cut_off { "cut off" } else { state };
        let drained = match &member.drain_reason {
            Some(reason) => format!(", drained: {}", Escaped(reason)),
            None if member.drained => ", drained".to_owned(),
            None => String::new(),
        };
        let vote = match member.voting_status {
            VotingStatus::None => "",
            VotingStatus::Learner => "learner",
            VotingStatus::Voter => "voter",
        };
        let addresses: Vec<String> = member.addresses.iter().map(ToString::to_string).collect();
        writeln!(
            html,
            "<tr><td>{}{site}<td>{}<td class=\"{class}\">{state}{drained}<td>{}<td>{vote}<td>{}</tr>",
            Escaped(&member.name),
            member.id,
            Escaped(
                member
                    .roles
                    .iter()
                    .map(|role| role_or_region(role))
                    .collect::<Vec<_>>()
                    .join(", ")
            ),
            if member.behind_nat {
                "behind NAT".to_owned()
            } else {
                addresses.join(", ")
            }
        )?;
    }
    html.push_str("</table>\n");
    omitted_rows(html, members.len())
}

fn services(html: &mut String, app: &AppState) -> fmt::Result {
    html.push_str("<h2>Services</h2>\n<table>\n<tr><th>Name<th>Host<th>State<th>Port<th>Tags<th>Addresses</tr>\n");
    let services = app
        .catalog
        .current()
        .map(|catalog| catalog.listed)
        .unwrap_or_default();
    for listed in services.values().take(MAX_ROWS) {
        let (class, state) = match listed.status {
            _ if listed.failure_behind_drain().is_some() => ("bad", "health check fails; drained"),
            _ if listed.awaits_check => ("wait", "awaits its health check"),
            _ if listed.flapping => ("bad", "flaps"),
            _ if listed.lost_listener => ("bad", "has stopped listening"),
            ServiceStatus::Unknown => state(listed.state),
            ServiceStatus::Passing => ("good", "passing"),
            ServiceStatus::Failing => ("bad", "health check fails"),
            ServiceStatus::Unchecked
            | ServiceStatus::Warning
            | ServiceStatus::Draining
            | ServiceStatus::Maintenance => ("wait", listed.status.name()),
        };
        let detail = match listed.status {
            ServiceStatus::Draining | ServiceStatus::Maintenance if !listed.output.is_empty() => {
                format!(": {}", Escaped(&listed.output))
            }
            ServiceStatus::Unknown if listed.kept => {
                "; still used, because its port accepts connections".to_owned()
            }
            ServiceStatus::Failing | ServiceStatus::Unknown if listed.served => {
                "; still used, because no instance is healthy".to_owned()
            }
            _ => String::new(),
        };
        let addresses: Vec<String> = listed
            .addresses
            .iter()
            .chain(&listed.withheld_addresses)
            .map(ToString::to_string)
            .collect();
        let port = if listed.worker {
            "none".to_owned()
        } else {
            listed.port.to_string()
        };
        writeln!(
            html,
            "<tr><td>{}<td>{}<td class=\"{class}\">{state}{detail}<td>{}<td>{}<td>{}</tr>",
            Escaped(&listed.name),
            Escaped(&listed.host),
            port,
            Escaped(listed.tags.join(", ")),
            addresses.join(", ")
        )?;
    }
    html.push_str("</table>\n");
    omitted_rows(html, services.len())
}

/// Shows the role with which a member takes part in a region as that region.
fn role_or_region(role: &str) -> String {
    let region = hivemind_core::ids::SectionKind::new(role)
        .ok()
        .and_then(|role| hivemind_core::wire::region::RegionName::of_role(&role));
    region.map_or_else(|| role.to_owned(), |region| format!("region {region}"))
}

fn omitted_rows(html: &mut String, rows: usize) -> fmt::Result {
    match rows.checked_sub(MAX_ROWS) {
        None | Some(0) => Ok(()),
        Some(omitted) => writeln!(html, "<p>{omitted} more rows; use the API to list all</p>"),
    }
}

#[cfg(test)]
mod tests {
    use super::Escaped;

    #[test]
    fn html_special_characters_are_escaped() {
        assert_eq!(
            Escaped("<b a=\"1\" c='2'>&").to_string(),
            "&lt;b a=&quot;1&quot; c=&#39;2&#39;&gt;&amp;"
        );
    }
}
