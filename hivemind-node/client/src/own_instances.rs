//! The requests with which a node writes the instances of its own host.

use hivemind_api::model::ApiErrorKind;
use hivemind_api::registry::{Endpoint, Entry};
use hivemind_records::{Record, Subject, requests};
use hivemind_sections::catalog::is_site_local;
use hivemind_sections::{HostSection, Section as _};
use hivemind_types::view::View;

use crate::registry_names::registry;
use crate::sending::Requests as _;
use crate::{ClientError, NewRecord, RegionClient, Revision};

/// Marks an entry that is registered on a ship, if all its endpoints have private addresses.
pub fn mark_if_private(entry: &mut Entry, view: &View) {
    let Some(own) = view.member(view.node).filter(|own| own.is_aboard()) else {
        return;
    };
    let Some(host) = view
        .configs
        .get(&view.node)
        .and_then(|signed| HostSection::of(&signed.config))
    else {
        return;
    };
    if host.addresses.is_empty() || !host.addresses.iter().copied().all(is_site_local) {
        return;
    }
    let is_private = |endpoint: Endpoint| {
        endpoint.is_local()
            || endpoint.host == own.name.as_str()
            || endpoint.host.parse().is_ok_and(is_site_local)
    };
    if entry
        .endpoints()
        .values()
        .all(|text| Endpoint::parse(text).is_none_or(is_private))
        && let Some(ship) = own.site()
    {
        entry.set_private_to(ship);
    }
}

/// Refuses to replace an instance that belongs to another machine.
pub fn check_instance_owner(former: Option<&Record>, view: &View) -> Result<(), ClientError> {
    let Some(former) = former else { return Ok(()) };
    let Some(owner) = Entry::of(former)
        .filter(Entry::is_local)
        .and_then(|entry| entry.member())
    else {
        return Ok(());
    };
    let is_gone = view.cluster_state.is_full() && !view.cluster_state.holds_local_ties_of(&owner);
    if is_gone || view.member(view.node).is_some_and(|own| own.name == owner) {
        return Ok(());
    }
    let detail = format!(
        "/{} belongs to the machine {owner}; choose another name, or delete it first",
        former.subject
    );
    Err(ClientError::rejected(ApiErrorKind::Conflict, detail))
}

/// Writes or renews an instance. Returns its revision.
pub async fn put_own_instance(
    client: &RegionClient,
    record: NewRecord,
    lifetime_ms: u64,
) -> Result<Revision, ClientError> {
    let former = client
        .read_registry(record.subject.as_str(), 1)
        .await?
        .records
        .pop();
    let view = client.node()?.view().ok_or(ClientError::Unavailable)?;
    check_instance_owner(former.as_deref(), &view)?;
    let revision = former
        .as_ref()
        .map_or(Revision(0), |former| former.revision);
    // A renewal notifies no reader.
    if former.is_some_and(|former| former.body == record.body && former.expires.is_some()) {
        let renew = requests::Renew {
            stream: registry(),
            subject: record.subject,
            revision,
            lifetime_ms,
        };
        return client.propose(renew).await.map(|_| revision);
    }
    client
        .write_to_registry(NewRecord {
            expected: Some(revision),
            lifetime_ms: Some(lifetime_ms),
            ..record
        })
        .await
}

/// Deletes an instance, unless another machine has registered it meanwhile. Returns a revision
/// above all its former ones.
pub async fn delete_own_instance(
    client: &RegionClient,
    key: &Subject,
) -> Result<Revision, ClientError> {
    let view = client.node()?.view().ok_or(ClientError::Unavailable)?;
    let own = &view.member(view.node).ok_or(ClientError::Unavailable)?.name;
    let found = client.read_registry(key.as_str(), 1).await?;
    let is_own =
        |record: &Record| Entry::of(record).and_then(|entry| entry.member()).as_ref() == Some(own);
    let Some(former) = found.records.first().filter(|former| is_own(former)) else {
        return Ok(found.through);
    };
    client
        .write_to_registry(NewRecord {
            expected: Some(former.revision),
            ..NewRecord::deletion(key.clone())
        })
        .await
}
