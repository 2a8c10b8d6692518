//! Changes and reads of instances on a host whose site can be partitioned. [`Announcements`] has
//! the rules.

use axum::http::{StatusCode, header};
use axum::response::Response;
use hivemind_api::model::ApiErrorKind;
use hivemind_api::registry::{Entry, EntryName, EntryPath};
use hivemind_client::ClientError;
use hivemind_client::internal::rejection;
use hivemind_core::regions::{NewRecord, Revision, SubjectFilter};
use hivemind_runtime::Announcements;

use super::{
    List, RegistryAccess, api_error, bad_path, deleted, name, respond, sent_entry, updated_at,
    written,
};
use crate::api_error::ApiError;
use crate::operation::{BoundRoute, Method};
use crate::request::context::RequestContext;
use crate::request::entity_tags::{Tags, revision_of};
use crate::routes::records::queries::LifetimeQuery;
use crate::routes::records::{RegionAccess, Waiting, retries};

/// Calls a route that [announces](crate::operation::Operation::announces). This is outside of its
/// handler, because the search for the first response to a retried request already needs the
/// quorum.
pub(crate) async fn call(
    route: &BoundRoute,
    request: &mut RequestContext,
) -> Result<Response, ApiError> {
    let app = request.app.clone();
    let announcements = Announcements::of(&app.handle);
    let record = if announcements.are_possible() {
        record_of(route, request)
    } else {
        None
    };
    let Some(record) = record else {
        return retries::call(route, request).await;
    };
    let client = RegionAccess::new(request).client;

    let mut answer = None;
    let with_quorum = async {
        let result = retries::call(route, request).await;
        let outcome = match &result {
            Ok(response) => Ok(revision_of(response).unwrap_or_default()),
            Err(error)
                if matches!(
                    error.kind,
                    ApiErrorKind::NoQuorum | ApiErrorKind::OutcomeUnknown
                ) =>
            {
                Err(ClientError::Unavailable)
            }
            Err(error) => Err(rejection(error.kind, error.detail.clone())),
        };
        answer = Some((outcome.clone(), result));
        outcome
    };
    let outcome = announcements
        .change(&client, &record, Box::pin(with_quorum))
        .await;
    if let Some((of_handler, result)) = answer
        && of_handler == outcome
    {
        return result;
    }

    let tag = outcome.map_err(api_error)?;
    let mut response = match Entry::from_body(&record.body) {
        Some(entry) => {
            let object = entry.into_answer(Some(updated_at(app.handle.wall_time())), false);
            written(request, &record.subject, false, respond(&object, tag))
        }
        None => deleted(Revision(0)),
    };
    *response.status_mut() = StatusCode::ACCEPTED;
    Ok(response)
}

/// The record that a request writes. `None` if the request is invalid: the handler says why.
fn record_of(route: &BoundRoute, request: &RequestContext) -> Option<NewRecord> {
    let service = name(request, 0).ok()?;
    let wanted = Tags::of(&request.headers, header::IF_MATCH).ok()?;
    let expected = match (wanted, request.headers.contains_key(header::IF_NONE_MATCH)) {
        (None, false) => None,
        (Some(Tags::List(tags)), false) if tags.len() == 1 => Some(tags[0]),
        // It only matters that there is a condition.
        _ => Some(Revision::ANY),
    };
    if route.operation.method == Method::Delete {
        let path = EntryPath::Host {
            service,
            host: name(request, 1).ok()?,
        };
        return Some(NewRecord {
            expected,
            ..NewRecord::deletion(path.subject())
        });
    }
    let mut entry = sent_entry(request).ok()?;
    let host = if route.operation.method == Method::Put {
        name(request, 1).ok()?
    } else {
        EntryName::new(&entry.name().ok()?).ok()?
    };
    let path = EntryPath::Host { service, host };
    let registry = RegistryAccess::new(request);
    let member = registry.member();
    entry.check(&path, member.as_ref()).ok()?;
    if entry.master().is_none() {
        entry = entry.without_master();
    }
    if member.is_some() {
        registry.tie_to_machine(&mut entry);
    }
    let lifetime_ms = route
        .handler
        .query()
        .downcast_ref::<LifetimeQuery>()?
        .lifetime_ms;
    Some(NewRecord {
        expected,
        lifetime_ms,
        ..NewRecord::new(path.subject(), entry.into_whole_body(member.as_ref()))
    })
}

/// Instances, as this host knows them.
pub(super) struct Instances {
    pub(super) list: List,
    /// Whether the list can have changed without a new revision.
    pub(super) is_amended: bool,
}

impl RegistryAccess<'_> {
    /// The records that a filter selects, with the announcements of this host. `read` gets them
    /// from the registry, and may wait for a change.
    pub(super) async fn instances(
        &self,
        filter: &str,
        read: impl Future<Output = Result<List, ApiError>>,
    ) -> Result<Instances, ApiError> {
        let announcements = Announcements::of(&self.request.app.handle);
        if !announcements.are_possible() || !self.region.reads_copies {
            return Ok(Instances {
                list: read.await?,
                is_amended: false,
            });
        }
        Box::pin(self.amended(SubjectFilter::new(filter).map_err(bad_path)?, read)).await
    }

    async fn amended(
        &self,
        filter: SubjectFilter,
        read: impl Future<Output = Result<List, ApiError>>,
    ) -> Result<Instances, ApiError> {
        let request = self.request;
        let announcements = Announcements::of(&request.app.handle);
        let changed = announcements.changed();
        let amend = |mut list: List| {
            let is_amended = announcements.amend(
                &self.region.client,
                &filter,
                &mut list.records,
                list.through,
            );
            Instances { list, is_amended }
        };
        let only_own = || {
            amend(List {
                records: Vec::new(),
                through: Revision(0),
            })
        };
        // The registry cannot tell when an announcement changes.
        let own = only_own();
        let announced = own.list.records.iter().find(|record| {
            record.subject.as_str() == filter.as_str() && Announcements::is_tag(record.revision)
        });
        let waits_for_voters = !own.is_amended && !request.options.wait.is_zero();
        let found = if announced.is_some()
            || (announcements.are_all_that_is_known() && !waits_for_voters)
        {
            let is_known =
                announced.is_none_or(|record| record.revision == request.options.after_revision);
            Waiting::start(request, async move { is_known })
                .await?
                .wait_for(request, changed)
                .await;
            self.list_if_possible(&filter).await
        } else {
            tokio::select! {
                found = read => found,
                () = changed, if !request.options.wait.is_zero() => self.list_if_possible(&filter).await,
            }
        };
        match found {
            Err(error) if error.kind == ApiErrorKind::NoQuorum => {
                let own = only_own();
                if !own.is_amended || !announcements.are_all_that_is_known() {
                    return Err(error);
                }
                request
                    .stale_since
                    .get_or_init(|| self.region.last_contact());
                Ok(own)
            }
            found => found.map(amend),
        }
    }

    /// The list as it is now. It fails at once if neither a voter nor a cache can serve it.
    async fn list_if_possible(&self, filter: &SubjectFilter) -> Result<List, ApiError> {
        if Announcements::of(&self.request.app.handle).are_all_that_is_known() {
            return Err(api_error(ClientError::Unavailable));
        }
        self.read_list(filter, None).await
    }
}
