//! Chooses the members that can handle a request, and the order in which to try them.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_services::timeline::is_observer;

use crate::operation::Responder;

pub(crate) fn is_dns_server(member: &MemberInfo) -> bool {
    member.performs("dns_processor")
}

pub(crate) fn is_proxy(member: &MemberInfo) -> bool {
    member.performs("nginx")
}

/// Whether the node of this view needs no other member.
pub(super) fn is_sufficient(responder: Responder, view: &View) -> bool {
    let own = view.member(view.node);
    match responder {
        Responder::Voter => view.cluster_state.is_voter(view.node),
        Responder::KnowsMembers => {
            view.cluster_state.is_full() || own.is_some_and(MemberInfo::needs_all_members)
        }
        Responder::KnowsConfigs => own.is_some_and(MemberInfo::is_subscriber),
        Responder::Listener => false,
        Responder::Proxy => own.is_some_and(is_proxy),
        Responder::KeepsJournal => responders(responder, view)
            .iter()
            .any(|member| member.node == view.node),
    }
}

/// The members that can respond. Reachable ones come first, and among them the own site, and then
/// the home voter. The others have another order on each host, which spreads the load.
pub(crate) fn responders(responder: Responder, view: &View) -> Vec<&MemberInfo> {
    let state = &view.cluster_state;
    let site = view.site();
    let home_voter = view.home_voter_of(view.node);
    let is_aboard = state.is_aboard(view.node);
    let is_offline = is_aboard && home_voter.is_none() && view.condition.degraded;
    let is_near = |member: &MemberInfo| site.is_some() && member.site() == site;
    let in_reach = || {
        view.known_members()
            .filter(|member| is_near(member) || !(is_offline || member.is_aboard()))
    };
    let has_observer = in_reach().any(is_observer);
    let is_responder = |member: &&MemberInfo| match responder {
        Responder::KeepsJournal if has_observer => is_observer(member),
        // A ship notices a failed link only after half a minute.
        Responder::KnowsMembers
            if (is_aboard || view.condition.degraded)
                && is_near(member)
                && member.needs_all_members() =>
        {
            true
        }
        Responder::Voter | Responder::KnowsMembers | Responder::KeepsJournal => {
            state.is_voter(member.node)
        }
        Responder::KnowsConfigs => member.is_subscriber(),
        Responder::Listener => is_proxy(member) || is_dns_server(member),
        // The response is only an addition, and not worth the wait for a dead proxy.
        Responder::Proxy => {
            is_proxy(member) && view.is_reachable(member.node) && !view.has_failed(member.node)
        }
    };
    let mut members: Vec<&MemberInfo> = in_reach().filter(is_responder).collect();
    members.sort_by_cached_key(|member| {
        let mut hasher = DefaultHasher::new();
        (view.node, member.node).hash(&mut hasher);
        let is_down = !view.is_reachable(member.node)
            || view.has_failed(member.node)
            || state.restarting_until(member.node).is_some();
        (
            is_down,
            member.site() != site,
            Some(member.node) != home_voter,
            hasher.finish(),
        )
    });
    members
}
