//! Asks other hosts for their replicas of regions.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use hivemind_core::cluster_state::ClusterState;

use hivemind_core::machine::HostCopies;

use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::region::RegionName;
use hivemind_pki::NodeIdentity;
use rustls::pki_types::CertificateDer;

use super::client::{ExpectedCa, RpcClient};
use super::enroll_error::EnrollError;
use super::member_checks::ask_all;
use super::protocol::{EnrollmentRequest, EnrollmentResponse};

/// The maximum number of members to ask, unless more have a replica in use.
const MAX_ASKED_HOSTS: usize = 256;

/// The members to ask. In a large cluster, these are the ones that take part in regions or may
/// vote, and some others.
pub fn likely_hosts_of_copies(state: &ClusterState) -> Vec<&MemberInfo> {
    let mut members: Vec<&MemberInfo> = state
        .members()
        .values()
        .map(|member| &**member)
        .filter(|member| !member.is_behind_nat())
        .collect();
    let holders: BTreeSet<_> = state
        .regions()
        .values()
        .flat_map(|region| region.members())
        .chain(state.voters())
        .collect();
    members.sort_by_cached_key(|member| {
        let has_copy = holders.contains(&member.node);
        let may_have_copy = member.voter_eligible
            || member
                .roles
                .iter()
                .any(|role| RegionName::of_role(&role.name).is_some());
        (!has_copy, !may_have_copy)
    });
    members.truncate(MAX_ASKED_HOSTS.max(holders.len()));
    members
}

/// Asks the hosts at these addresses, all at once. The client is a member with this identity, or
/// knows only the CAs of the cluster. In the second case, the hosts name only the regions in
/// `state`. Returns one response from each host.
pub async fn ask_for_copies(
    client: Result<&NodeIdentity, &[CertificateDer<'static>]>,
    addresses: impl IntoIterator<Item = SocketAddr>,
    state: &ClusterState,
) -> Result<Vec<HostCopies>, EnrollError> {
    let client = match client {
        // Members that do not follow a restored cluster yet may not trust its CA.
        Ok(identity) => RpcClient::member_or_anonymous(identity)?,
        Err(roots) => RpcClient::anonymous(ExpectedCa::Roots(roots.to_vec()))?,
    };
    let known = state
        .regions()
        .values()
        .map(|region| region.name.clone())
        .collect();
    let request = EnrollmentRequest::DetailedCopies { known };
    let answers = ask_all(client, addresses, request).await;
    let mut hosts: Vec<HostCopies> = answers
        .into_iter()
        .filter_map(|(_, response)| copies_in(response))
        .collect();
    hosts.sort_by(|one, other| one.host.cmp(&other.host));
    hosts.dedup_by(|one, other| one.host == other.host);
    Ok(hosts)
}

fn copies_in(response: EnrollmentResponse) -> Option<HostCopies> {
    match response {
        EnrollmentResponse::DetailedCopies(mut host, details) => {
            for (copy, details) in host.copies.iter_mut().zip(details) {
                details.add_to(copy);
            }
            Some(host)
        }
        _ => None,
    }
}
