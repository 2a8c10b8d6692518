//! A checked API request, as the functions in `routes/` get it.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::response::Response;
use hivemind_api::decode_body;
use hivemind_api::model::{ActionOutcome, ApiErrorKind};
use hivemind_core::ids::NodeName;
use hivemind_core::regions::Revision;
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::grants::{Grants, Right};
use hivemind_runtime::ReadError;
use hivemind_sections::ServiceRegistry;
use hivemind_services::catalog::{Catalog, SharedCatalog, is_collecting};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, timeout_at};

use super::connection_slot::ConnectionSlot;
use super::{entity_tags, response};
use crate::api_error::ApiError;
use crate::auth::authorization::AuthorizedCredential;
use crate::client_addr::ClientAddr;
use crate::limits::response_budget::Reservation;
use crate::query::RequestOptions;
use crate::state::AppState;

/// The site of the member that passes a request on. Without this header, it has none.
pub(crate) const SITE: HeaderName = HeaderName::from_static("hivemind-site");

/// A request waits this long for the services of a node that starts.
const COLLECTION_TIMEOUT: Duration = Duration::from_secs(5);

/// An API request whose credential, query and body size are checked.
pub(crate) struct RequestContext {
    pub(crate) app: Arc<AppState>,
    pub(crate) client: ClientAddr,
    pub(crate) slot: Arc<ConnectionSlot>,
    pub(crate) options: RequestOptions,
    /// The values of the path's parameters, such as the name in `/api/v1/members/{name}`.
    pub(crate) path_parameters: Vec<String>,
    pub(crate) body: Vec<u8>,
    pub(crate) headers: HeaderMap,
    /// Whether the method is GET or HEAD.
    pub(crate) is_read: bool,
    /// The revision that a write must find, from its conditions. 0: the record must not exist.
    pub(crate) expected: Option<Revision>,
    /// Set for a write of records with an `Idempotency-Key`.
    pub(crate) retry: Option<Arc<hivemind_client::internal::Retry>>,
    /// The credential that authorized the request. `None` if none was needed.
    pub(crate) credential: Option<AuthorizedCredential>,
    /// When the response must be ready.
    pub(crate) deadline: Instant,
    /// Set if the response has records from a cache that gets no updates: their time.
    pub(crate) stale_since: OnceLock<Timestamp>,
    /// The memory that the response may use.
    pub(crate) reservation: Arc<Reservation>,
    /// Set if the handler has ended because the budget had no capacity: the bytes that it needs.
    pub(crate) needed_bytes: OnceLock<usize>,
}

/// The weight that the header `Accept` gives to exactly this media range (RFC 9110, section
/// 12.5.1). `None` if it does not name it.
pub(crate) fn weight(headers: &HeaderMap, range: &str) -> Option<f32> {
    let accepted = headers
        .get_all(header::ACCEPT)
        .iter()
        .filter_map(|accept| accept.to_str().ok());
    accepted
        .flat_map(|accept| accept.split(','))
        .find_map(|one| {
            let mut parts = one.split(';').map(str::trim);
            parts
                .next()
                .filter(|named| named.eq_ignore_ascii_case(range))?;
            Some(
                parts
                    .find_map(|part| {
                        part.strip_prefix(['q', 'Q'])?
                            .strip_prefix('=')?
                            .parse()
                            .ok()
                    })
                    .unwrap_or(1.0),
            )
        })
}

/// Whether the header `Accept` names this media type as acceptable.
pub(crate) fn accepts(headers: &HeaderMap, media_type: &str) -> bool {
    weight(headers, media_type) > Some(0.0)
}

/// The error for an invalid request body.
pub(crate) fn bad_body(reason: impl std::fmt::Display) -> ApiError {
    ApiError::new(
        ApiErrorKind::BadBody,
        format!("invalid request body: {reason}"),
    )
}

/// The error if the budget for responses has no capacity.
pub(crate) fn budget_exhausted() -> ApiError {
    let detail = "the node is busy with the large responses of other clients; nothing was changed; try again, or ask another node";
    ApiError::new(ApiErrorKind::TooMany, detail).retry_after(1)
}

impl RequestContext {
    /// The permission of the client, apart from its grants.
    pub(crate) fn right(&self, view: &View) -> Option<Right> {
        match (&self.credential, self.client) {
            (Some(credential), _) => view.cluster_state.credentials().get(&credential.id)?.right,
            (None, ClientAddr::Unix(_)) => Some(Right::Admin),
            (None, client) => self.app.anonymous(client, &self.headers).0.right(),
        }
    }

    /// The grants of the credential, or else those of this host.
    pub(crate) fn grants<'v>(&self, view: &'v View) -> Option<&'v Grants> {
        match &self.credential {
            Some(credential) => view
                .cluster_state
                .credentials()
                .get(&credential.id)
                .map(|credential| &credential.grants),
            None => view.member(view.node).map(|own| &own.grants),
        }
    }

    /// Reserves memory before a large response is built. The handler must return the error, and
    /// must not have changed anything: it is called again when there is capacity.
    pub(crate) fn reserve(&self, bytes: usize) -> Result<(), ApiError> {
        if self.reservation.try_grow(bytes) {
            return Ok(());
        }
        self.needed_bytes.get_or_init(|| bytes);
        Err(budget_exhausted())
    }

    /// Waits until the view includes everything that was committed before this call.
    pub(crate) async fn wait_for_quorum(&self) -> Result<(), ApiError> {
        let no_quorum = || {
            let detail = "no quorum of voters answered in time; nothing was changed; try again, or read without `consistency=linearizable`";
            ApiError::new(ApiErrorKind::NoQuorum, detail).retry_after(1)
        };
        match timeout_at(self.deadline, self.app.handle.read()).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(ReadError::Stopped)) => Err(ApiError::unavailable("the node has stopped")),
            Ok(Err(_)) | Err(_) => Err(no_quorum()),
        }
    }

    /// Waits until the view has the registrations that this host has confirmed.
    async fn wait_for_own_services(&self) {
        let Some(registry) = self.app.handle.role_handle::<ServiceRegistry>() else {
            return;
        };
        let node = &self.app.handle;
        registry
            .publish_deferred(|seq| {
                node.wait_for_view(move |view| {
                    view.configs
                        .get(&view.node)
                        .is_none_or(|own| own.config.seq >= seq)
                })
            })
            .await;
    }

    /// Waits while the node has only a part of the services, as after its start.
    pub(crate) async fn wait_for_services(&self) -> Result<(), ApiError> {
        // If the disk of this host hangs, it must still list the services of the others.
        let _ = timeout_at(
            self.deadline.min(Instant::now() + COLLECTION_TIMEOUT),
            self.wait_for_own_services(),
        )
        .await;
        if !is_collecting(&*self.view()?) {
            return Ok(());
        }
        let collected = self.app.handle.wait_for_view(|view| !is_collecting(view));
        if let Ok(Some(_)) = timeout_at(
            self.deadline.min(Instant::now() + COLLECTION_TIMEOUT),
            collected,
        )
        .await
        {
            return Ok(());
        }
        let detail = "this node is still collecting the services; try again, or ask another node";
        Err(ApiError::unavailable(detail).retry_after(1))
    }

    pub(crate) fn view(&self) -> Result<Arc<View>, ApiError> {
        self.app.view()
    }

    /// The catalog for the site of the node that the client has asked.
    pub(crate) fn shared_catalog(&self) -> SharedCatalog {
        if !matches!(self.client, ClientAddr::Member(_)) {
            return self.app.catalog.clone();
        }
        self.app.catalog.for_site(
            self.headers
                .get(SITE)
                .and_then(|site| site.to_str().ok()?.parse().ok()),
        )
    }

    pub(crate) fn catalog(&self) -> Result<Catalog, ApiError> {
        self.view().and_then(|_| {
            self.shared_catalog()
                .current()
                .ok_or_else(|| ApiError::unavailable("the node is not a member"))
        })
    }

    /// The view after a change was made. Also available if the node has stopped since, because the
    /// change is still valid.
    pub(crate) fn view_after_change(&self) -> Result<Arc<View>, ApiError> {
        let no_view = || {
            ApiError::outcome_unknown("the change was made, but the node has no view to report it")
        };
        self.app.handle.view().ok_or_else(no_view)
    }

    /// What the response to a successful change reports.
    pub(crate) fn outcome(&self) -> ActionOutcome {
        if self.options.dry_run {
            ActionOutcome::DryRun
        } else {
            ActionOutcome::Committed
        }
    }

    /// A JSON response that reflects `view`.
    pub(crate) fn respond<T: Serialize>(
        &self,
        view: &View,
        body: &T,
    ) -> Result<Response, ApiError> {
        Ok(response::with_view_headers(
            &self.app,
            view,
            response::json(body),
        ))
    }

    /// Status 304 if the client has this revision already, otherwise the response (RFC 9110,
    /// section 13.1.2).
    pub(crate) fn unless_known(&self, response: Response) -> Response {
        // Old data can lack something that the client knows.
        if !entity_tags::is_known(&self.headers, &response) || self.stale_since.get().is_some() {
            return response;
        }
        let (mut parts, _) = response.into_parts();
        parts.status = StatusCode::NOT_MODIFIED;
        parts.headers.remove(header::CONTENT_TYPE);
        Response::from_parts(parts, Body::empty())
    }

    /// The decoded body. An empty body counts as `{}`.
    pub(crate) fn body<T: DeserializeOwned>(&self) -> Result<T, ApiError> {
        let bytes = if self.body.is_empty() {
            b"{}"
        } else {
            self.body.as_slice()
        };
        decode_body(bytes).map_err(bad_body)
    }

    /// A parameter of the path, by its position.
    pub(crate) fn path_parameter(&self, position: usize) -> &str {
        self.path_parameters
            .get(position)
            .map(String::as_str)
            .unwrap_or_default()
    }

    /// The path's parameter as a member name.
    pub(crate) fn name(&self) -> Result<NodeName, ApiError> {
        NodeName::new(self.path_parameter(0))
            .map_err(|error| ApiError::not_found(format!("not a valid member name: {error}")))
    }

    /// Whether the client accepts an event stream.
    pub(crate) fn wants_stream(&self) -> bool {
        self.accepts(response::EVENT_STREAM_TYPE)
    }

    /// Whether the client names this media type in the header `Accept`.
    pub(crate) fn accepts(&self, media_type: &str) -> bool {
        accepts(&self.headers, media_type)
    }
}
