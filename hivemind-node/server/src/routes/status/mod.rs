//! Returns the status of the node.

pub(crate) mod health;
pub(crate) mod page;
pub(crate) mod problems;
pub(crate) mod templates;

use std::time::{Duration, SystemTime};

use axum::response::Response;
use hivemind_api::model::{Certificate, Condition, MemberRef, Phase, Role, Status, TableCopy};
use hivemind_api::rfc3339;
use hivemind_core::duration_text::milliseconds;
use hivemind_core::time::Timestamp;
use hivemind_core::{machine, view};
use hivemind_pki::Validity;
use hivemind_runtime::{CopyStatus, RoleReport};

use self::problems::problem_json;
use crate::api_error::ApiError;
use crate::conversions::{member_ref, voting_status};
use crate::operation::openapi::VERSION;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;
use crate::request::response;

pub(super) const ROUTES: &[Route] =
    &[
        Operation::read::<Status>("/api/v1/status", "getStatus", "The status of the node")
            .handled_by(|request| Box::pin(status(request))),
    ];

/// Also works before the node is a member.
async fn status(request: &RequestContext) -> Result<Response, ApiError> {
    let app = &request.app;
    let status = app.handle.status();
    let machine = status.machine;
    let view = app.handle.view();
    let to_member_ref = |node: hivemind_core::ids::NodeId| {
        view.as_ref().map_or_else(
            || MemberRef {
                id: node.to_string(),
                name: None,
            },
            |view| member_ref(view, node),
        )
    };
    let member = view.as_ref().and_then(|view| view.member(view.node));
    let is_admitted = |role: &RoleReport| {
        member.is_none_or(|member| {
            member
                .roles
                .iter()
                .any(|admitted| admitted.name == role.spec.name)
        })
    };
    let site = member.and_then(|member| member.site());
    // Only the role `host` publishes the labels, but each node knows its own.
    let own = hivemind_sections::catalog::HostServices {
        labels: app.handle.labels(),
        ..Default::default()
    };
    let body = Status {
        version: VERSION.to_owned(),
        name: machine.name.to_string(),
        id: (!machine.node.is_none()).then(|| machine.node.to_string()),
        cluster_id: view
            .as_ref()
            .map(|view| view.cluster_state.cluster().to_string()),
        phase: phase(machine.phase),
        voting_status: voting_status(machine.voting_status),
        leader: machine.leader.map(to_member_ref),
        term: machine.term,
        position: machine.position.map(|position| position.to_string()),
        leader_last_contact_ms: app.handle.time_since_leader_contact().map(milliseconds),
        condition: condition(machine.condition),
        drained: member.is_some_and(|member| member.is_drained),
        drain_reason: member
            .and_then(|member| member.drain_reason.as_ref())
            .map(ToString::to_string),
        members: view
            .as_ref()
            .map_or(0, |view| view.cluster_state.active_member_count() as u64),
        neighborhoods: view
            .as_ref()
            .map_or(0, |view| view.cluster_state.neighborhood_count()),
        configs: machine.configs as u64,
        own_config_seq: machine.own_seq.0,
        dropped_frames: machine.dropped_frames,
        table_copies: app
            .handle
            .table_copies()
            .into_iter()
            .map(table_copy)
            .collect(),
        problems: machine.problems.into_iter().map(problem_json).collect(),
        certificate: status
            .certificate
            .map(|validity| certificate(validity, app.handle.wall_time())),
        roles: status
            .roles
            .into_iter()
            .map(|report| role(is_admitted(&report), report))
            .collect(),
        site: site.map(str::to_owned),
        cut_off: site.is_some() && machine.condition.degraded,
        labels: own.label_values(),
        state_machines: view.as_deref().map(own_state_machines).unwrap_or_default(),
    };
    let response = response::json(&body);
    Ok(match view {
        Some(view) => response::with_view_headers(app, &view, response),
        None => response,
    })
}

fn own_state_machines(view: &view::View) -> Vec<String> {
    let state = &view.cluster_state;
    let all = state
        .regions()
        .iter()
        .filter(|(group, _)| group.is_state_machine())
        .map(|(_, info)| info);
    all.filter(|info| info.has_member(view.node) || state.takes_part(view.node, &info.name))
        .map(|info| info.name.to_string())
        .collect()
}

fn table_copy(copy: CopyStatus) -> TableCopy {
    let CopyStatus {
        region,
        table,
        revision: _,
        keys,
        bytes,
        stale_since,
    } = copy;
    TableCopy {
        region: region.to_string(),
        table: table.to_string(),
        keys: keys as u64,
        bytes,
        stale_since: stale_since.map(rfc3339),
    }
}

pub(crate) fn phase(phase: machine::Phase) -> Phase {
    match phase {
        machine::Phase::Starting => Phase::Starting,
        machine::Phase::Joining => Phase::Joining,
        machine::Phase::Resuming => Phase::Resuming,
        machine::Phase::Member => Phase::Member,
        machine::Phase::Resyncing => Phase::Resyncing,
        machine::Phase::Stopped => Phase::Stopped,
    }
}

fn certificate(validity: Validity, now: Timestamp) -> Certificate {
    let expires = validity
        .until
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default();
    let expires = Timestamp(u64::try_from(expires.as_millis()).unwrap_or(u64::MAX));
    let renewal_overdue =
        validity.is_renewal_overdue(SystemTime::UNIX_EPOCH + Duration::from_millis(now.0));
    Certificate {
        expires_ms: expires.0,
        expires: rfc3339(expires),
        renewal_overdue,
    }
}

fn condition(condition: view::Condition) -> Condition {
    Condition {
        degraded: condition.degraded,
        stale: condition.stale,
        incomplete: condition.incomplete,
    }
}

fn role(admitted: bool, report: RoleReport) -> Role {
    let apply = report.apply.unwrap_or_default();
    let names = |kinds: Vec<hivemind_core::ids::SectionKind>| {
        kinds.iter().map(ToString::to_string).collect()
    };
    Role {
        name: report.spec.name.to_string(),
        admitted,
        publishes: names(report.spec.publishes),
        subscribes: names(report.spec.subscribes),
        applied: apply.applied,
        failures: apply.failures,
        error: report.role.failing.or(apply.error),
    }
}
