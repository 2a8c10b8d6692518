//! Converts a refusal of the control plane to an API error.

use hivemind_api::model::ApiErrorKind;
use hivemind_core::ids::NodeId;
use hivemind_core::wire::command::Refusal;

use crate::api_error::ApiError;
use crate::request::context::RequestContext;

/// The error for a command that was refused, or would be in a dry run. It shows member names
/// instead of ids if they are known.
pub(super) fn refusal_error(request: &RequestContext, refusal: &Refusal) -> ApiError {
    let view = request.app.handle.view();
    let name_of = |node| {
        view.as_ref()?
            .cluster_state
            .member(node)
            .map(|member| member.name.to_string())
    };
    let mut error = with_names(refusal, name_of);
    let mut voters = view.iter().flat_map(|view| {
        view.cluster_state
            .voters()
            .filter_map(|voter| view.member(voter))
    });
    if *refusal == Refusal::NotAVoter
        && let Some(voter) = voters.next()
    {
        error.detail = format!(
            "only voters may do this; pass a credential with the `admin` permission, or run the \
             command on one of them, for example on {}",
            voter.name
        );
    }
    error
}

fn with_names(refusal: &Refusal, name_of: impl Fn(NodeId) -> Option<String>) -> ApiError {
    let kind = match refusal {
        Refusal::NotAMember { .. }
        | Refusal::NoSuchToken
        | Refusal::NoSuchCredential { .. }
        | Refusal::NoSuchRegion => ApiErrorKind::NotFound,
        Refusal::Degraded | Refusal::Busy => ApiErrorKind::NoQuorum,
        _ => ApiErrorKind::Conflict,
    };
    let mut detail = refusal.to_string();
    if let Some((node, name)) = member_of(refusal).and_then(|node| Some((node, name_of(node)?))) {
        detail = detail.replace(&node.to_string(), &name);
    }
    let error = ApiError::new(kind, format!("{detail}; nothing was changed"));
    if kind == ApiErrorKind::NoQuorum {
        error.retry_after(1)
    } else {
        error
    }
}

/// The member that a refusal names.
fn member_of(refusal: &Refusal) -> Option<NodeId> {
    match refusal {
        Refusal::NotAMember { node }
        | Refusal::StillVoter { node }
        | Refusal::Restarting { node }
        | Refusal::StillMember { node }
        | Refusal::NotEligible { node }
        | Refusal::NotVoting { node }
        | Refusal::LastVoter { node }
        | Refusal::AlreadyLeader { node }
        | Refusal::NotCaughtUp { node }
        | Refusal::TransferFailed { node } => Some(*node),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_shows_the_name_of_the_member_if_it_is_known() {
        let node = NodeId::new(1, 3);
        let detail = |name: Option<&str>| {
            with_names(&Refusal::LastVoter { node }, |_| name.map(str::to_owned)).detail
        };
        assert!(detail(Some("eu3")).starts_with("eu3 "));
        assert!(detail(None).starts_with("1.3 "));
    }
}
