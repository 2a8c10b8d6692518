//! Finds the entries of the registry that lead to this node's host. A non-voter may have no cache
//! of the registry.

use hivemind_api::registry::{EntryPath, TABLE};
use hivemind_client::internal::{NodeSide as _, Query, Requests as _};
use hivemind_client::{ClientError, Consistency};
use hivemind_core::regions::{StreamName, Subject, SubjectFilter};
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_core::wire::region::RegionName;
use hivemind_sections::catalog::{ServiceEntry, names};

use super::instances::EntryInstances;
use crate::NodeHandle;

/// The instances of a service that the registry has for the member `own`.
///
/// # Errors
/// The region does not respond, or this node may not read the registry.
pub async fn own_instances(
    node: &NodeHandle,
    own: &MemberInfo,
    service: &str,
) -> Result<Vec<ServiceEntry>, ClientError> {
    let region = node.region(RegionName::GLOBAL).without_copies();
    let stream = StreamName::new(TABLE)?;
    let filter = SubjectFilter::new("srv/*/*")?;
    let label = names::label(service);
    let mut found = Vec::new();
    let mut after = None;
    loop {
        let query = Query::Newest {
            stream: stream.clone(),
            filter: filter.clone(),
            prefix: String::new(),
            after,
            limit: 200,
        };
        let page = match region.page(&query, Consistency::Latest).await {
            Err(error) if error.is_missing_stream() => return Ok(found),
            page => page?,
        };
        let instances = page
            .records
            .iter()
            .filter_map(|record| EntryInstances::of(record))
            .flat_map(|entry| entry.instances);
        found.extend(
            instances
                .filter(|(target, entry)| target.leads_to(own) && entry.label() == label)
                .map(|(_, entry)| entry),
        );
        let Some(last) = page.records.last() else {
            return Ok(found);
        };
        after = Some(match EntryPath::of(&last.subject) {
            // This skips the other hosts of another service. A further endpoint `admin` of `web` is
            // the service `web-admin`.
            Some(EntryPath::Host { service, .. })
                if !label.starts_with(&names::label(&service.to_string())) =>
            {
                Subject::new(&format!("srv/{service}/~"))?
            }
            _ => last.subject.clone(),
        });
    }
}
