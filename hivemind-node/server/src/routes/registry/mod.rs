//! The registry: `/app` and `/srv`. `docs/guides/registry.md` describes it.

pub(crate) mod announcing;
pub(super) mod applications;
mod contender;
pub(super) mod leader;
mod master;
pub(super) mod services;
pub(super) mod web_hooks;

use std::sync::Arc;

use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, Written};
use hivemind_api::registry::{Entry, EntryName, EntryPath, JsonObject, TABLE, indented};
use hivemind_client::ClientError;
use hivemind_client::internal::{
    KeyPages, NodeSide as _, Query, RecordSelection, mark_if_private, requests,
};
use hivemind_core::ids::NodeName;
use hivemind_core::regions::{
    NewRecord, ReadStart, Record, Revision, StreamConfig, StreamName, Subject, SubjectFilter,
};
use hivemind_core::time::Timestamp;
use hivemind_runtime::registry::{is_gone, tie_to_ephemeral_host};
use hivemind_sections::catalog::Viewpoint;
use schemars::JsonSchema;
use time::OffsetDateTime;

use self::master::Master;
use super::records::{RegionAccess, Waiting, api_error, bad_path, entity_tag};
use crate::api_error::ApiError;
use crate::auth::origin_check::is_forwarded;
use crate::client_addr::ClientAddr;
use crate::operation::{Method, Operation};
use crate::query::parameter::{
    AFTER_REVISION, IF_MATCH, IF_NONE_MATCH, KNOWN_REVISION, Parameter, RECORD_CONSISTENCY, Rule,
    WAIT,
};
use crate::request::context::{RequestContext, bad_body};
use crate::request::{entity_tags, response};

/// The maximum size of the records in a list: 16 MiB.
const MAX_LIST_BYTES: usize = 16 << 20;
/// The memory for building a list of several pages: its records, their objects, and the text.
const LIST_MEMORY: usize = 3 * MAX_LIST_BYTES;
/// How often a host is checked and written, if other clients change it in between.
const MAX_ATTEMPTS: u32 = 8;

/// The name of an application, service or host.
const ENTRY_PATTERN: &str = r"^[A-Za-z0-9_-][A-Za-z0-9._-]{0,127}$";
const APPLICATION: Parameter = Parameter::in_path(
    "application",
    "The name of an application.",
    &[Rule::Pattern(ENTRY_PATTERN)],
);
const SERVICE: Parameter = Parameter::in_path(
    "registered",
    "The name of a registered service.",
    &[Rule::Pattern(ENTRY_PATTERN)],
);

/// A request for entries.
const fn read_entry<T: JsonSchema>(
    path: &'static str,
    id: &'static str,
    summary: &'static str,
) -> Operation {
    Operation::read_records::<T>(path, id, summary).parameters(&[
        AFTER_REVISION,
        WAIT,
        RECORD_CONSISTENCY,
        KNOWN_REVISION,
    ])
}

/// A request that writes an entry, and returns it.
const fn write_entry<T: JsonSchema>(
    method: Method,
    path: &'static str,
    id: &'static str,
    summary: &'static str,
) -> Operation {
    let write = Operation {
        creates: true,
        ..Operation::write_records::<T>(method, path, id, summary)
    };
    write
        .parameters(&[IF_MATCH, IF_NONE_MATCH])
        .entry_json::<T>()
}

const fn delete_entry(path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    Operation::write_records::<Written>(Method::Delete, path, id, summary).parameters(&[IF_MATCH])
}

/// The table of the registry, for one request.
struct RegistryAccess<'a> {
    request: &'a RequestContext,
    region: RegionAccess<'a>,
    table: StreamName,
}

/// The records of a list, sorted by their keys.
struct List {
    records: Vec<Arc<Record>>,
    /// The list has all changes up to this revision.
    through: Revision,
}

/// The first entry creates the table. Until then, there are none.
fn none_without_table<T>(result: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
    match result {
        Err(error) if error.kind == ApiErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

impl<'a> RegistryAccess<'a> {
    fn new(request: &'a RequestContext) -> Self {
        RegistryAccess {
            request,
            region: RegionAccess::new(request).or_copies(),
            table: StreamName::new(TABLE).expect("a valid name"),
        }
    }

    /// Lets lists skip the entries for which the client has no grant, if it has asked for that.
    fn allow_partial(self, is_allowed: bool) -> Self {
        RegistryAccess {
            region: self.region.allow_partial(is_allowed),
            ..self
        }
    }

    /// The record of a key. If the client waits, it does not have this record yet.
    async fn record(&self, key: &Subject) -> Result<Option<Arc<Record>>, ApiError> {
        let waiting = Waiting::for_key(&self.region, &self.table, key).await?;
        loop {
            match none_without_table(self.region.key(&self.table, key, &waiting).await)? {
                Some(found) => return Ok(found),
                None if self.wait_for_table(&waiting).await => {}
                None => return Ok(None),
            }
        }
    }

    /// Waits for the table, but not for long. Returns `false` if the client does not wait any longer.
    async fn wait_for_table(&self, waiting: &Waiting) -> bool {
        waiting
            .wait_for(
                self.request,
                self.region.client.wait_for_stream(&self.table),
            )
            .await
            .is_some()
    }

    /// Whether no voter has responded. Then nobody knows which host leads a service.
    fn is_stale(&self) -> bool {
        self.request.stale_since.get().is_some()
    }

    /// The host that has the lease with this key.
    async fn leader(&self, key: &Subject) -> Result<Option<String>, ApiError> {
        let lease = self.newest(key).await?;
        // This comes after the read, which may be the first to find that no voter responds.
        if self.is_stale() {
            return Ok(None);
        }
        Ok(lease.and_then(|lease| holder(&lease)))
    }

    /// The lease of a service. It is read as a part of the list of instances, so that the host does
    /// not begin to cache it as a lock.
    async fn lease_of(&self, service: &EntryName) -> Result<Option<Arc<Record>>, ApiError> {
        if self.is_stale() {
            return Ok(None);
        }
        let key = service.lease_key();
        let filter = SubjectFilter::new(&format!("srv/{service}/*")).map_err(bad_path)?;
        let query = Query::Newest {
            stream: self.table.clone(),
            filter,
            prefix: key.to_string(),
            after: None,
            limit: 1,
        };
        let found = none_without_table(self.region.records(&query).await)?
            .and_then(|mut found| found.records.pop());
        Ok(found.filter(|record| record.subject == key && !self.is_stale()))
    }

    /// The records that a filter selects. If the client waits, there is a change that it does not have yet.
    async fn list(&self, filter: &str) -> Result<List, ApiError> {
        let filter = SubjectFilter::new(filter).map_err(bad_path)?;
        let options = &self.request.options;
        let waiting = Waiting::for_records(&self.region, &self.table, &filter).await?;
        if !options.wait.is_zero() {
            waiting
                .until_changed(&self.region, &self.table, &filter, options.after_revision)
                .await;
        }
        self.read_list(&filter, Some(&waiting)).await
    }

    /// With `waiting`, it waits for a missing table.
    async fn read_list(
        &self,
        filter: &SubjectFilter,
        waiting: Option<&Waiting>,
    ) -> Result<List, ApiError> {
        let mut list = List {
            records: Vec::new(),
            through: Revision(0),
        };
        let mut pages = KeyPages::new(RecordSelection::new(self.table.clone(), filter.clone()));
        let mut bytes = 0;
        loop {
            let page =
                match none_without_table(self.region.records(&pages.next_query(u32::MAX)).await)? {
                    Some(page) => page,
                    None => match waiting {
                        Some(waiting) if self.wait_for_table(waiting).await => continue,
                        _ => return Ok(list),
                    },
                };
            bytes += page
                .records
                .iter()
                .map(|record| record.body.len())
                .sum::<usize>();
            if bytes > MAX_LIST_BYTES {
                let detail = format!(
                    "the list is larger than {} MiB; read it in pages with GET /api/v1/kv?table={TABLE}&prefix={}",
                    MAX_LIST_BYTES >> 20,
                    filter.as_str().trim_end_matches(['*', '/'])
                );
                return Err(ApiError::conflict(detail));
            }
            pages.advance(&page);
            list.through = pages.through().unwrap_or_default();
            list.records.extend(page.records);
            if pages.is_complete() {
                let keys = self.region.key_client();
                Box::pin(keys.check_registry_list(filter))
                    .await
                    .map_err(api_error)?;
                list.through = self
                    .known_revision(filter)
                    .await
                    .filter(|known| *known < list.through)
                    .unwrap_or(list.through);
                return Ok(list);
            }
            self.request.reserve(LIST_MEMORY)?;
        }
    }

    /// The revision in the header `If-None-Match`, if no record of this list has changed since. The region can have changed in other places.
    async fn known_revision(&self, filter: &SubjectFilter) -> Option<Revision> {
        let known = entity_tags::known_revision(&self.request.headers)?;
        self.is_unchanged(filter, known)
            .await
            .inspect_err(|error| tracing::debug!(error = %error.detail, "cannot check a revision"))
            .ok()?
            .then_some(known)
    }

    /// Whether no record of a list has changed after a revision.
    async fn is_unchanged(
        &self,
        filter: &SubjectFilter,
        known: Revision,
    ) -> Result<bool, ApiError> {
        let stream = self.table.clone();
        let filter = filter.clone();
        let from = ReadStart::After(known);
        let changes = self
            .region
            .records(&Query::Records {
                stream,
                filter,
                from,
                limit: 1,
                wait: false,
            })
            .await?;
        Ok(changes.records.is_empty() && !changes.has_gap)
    }

    /// Writes records: all of them or none. Creates the table if it is missing.
    async fn write(&self, records: Vec<NewRecord>) -> Result<Option<Revision>, ApiError> {
        self.write_guarded(records, None).await
    }

    /// Like [`RegistryAccess::write`]. [`RegionAccess::write_guarded`] explains `guard`.
    async fn write_guarded(
        &self,
        records: Vec<NewRecord>,
        guard: Option<Revision>,
    ) -> Result<Option<Revision>, ApiError> {
        if let Some(written) = none_without_table(
            self.region
                .write_guarded(&self.table, records.clone(), guard)
                .await,
        )? {
            return Ok(written.last());
        }
        self.create_table().await?;
        Ok(self
            .region
            .write_guarded(&self.table, records, guard)
            .await?
            .last())
    }

    async fn create_table(&self) -> Result<(), ApiError> {
        let command = requests::ConfigureStream {
            stream: self.table.clone(),
            config: StreamConfig::table(),
            is_new: true,
        };
        match self.region.propose(command).await {
            // Another request was faster.
            Err(error) if error.kind == ApiErrorKind::Changed => Ok(()),
            result => result,
        }
    }

    /// The record with this revision. `None` also if the region does not respond.
    async fn record_at(&self, revision: Revision) -> Option<Arc<Record>> {
        let query = Query::Exact {
            stream: self.table.clone(),
            revisions: vec![revision],
        };
        self.region
            .records(&query)
            .await
            .inspect_err(|error| tracing::debug!(error = %error.detail, "cannot read a record"))
            .ok()?
            .records
            .pop()
    }

    /// Writes an entry. Returns the response.
    async fn put(
        &self,
        path: &EntryPath,
        entry: Entry,
        lifetime_ms: Option<u64>,
    ) -> Result<Response, ApiError> {
        let member = self.member();
        entry.check(path, member.as_ref()).map_err(bad_body)?;
        let mut entry = self.check_claim(path, entry).await?;
        let member = if matches!(path, EntryPath::Host { .. }) {
            member
        } else {
            None
        };
        if member.is_some() {
            self.tie_to_machine(&mut entry);
        }
        let record = NewRecord {
            expected: self.request.expected,
            lifetime_ms,
            ..NewRecord::new(
                path.subject(),
                entry.clone().into_whole_body(member.as_ref()),
            )
        };
        let mut attempts = 1;
        let (is_new, revision) = loop {
            let former = self.newest(&record.subject).await?;
            let is_owner = match self.check_owner(path, former.as_deref()) {
                Ok(is_owner) => is_owner,
                Err(refusal) => {
                    let batch = self
                        .region
                        .batch_of(&self.table, std::slice::from_ref(&record));
                    break (
                        false,
                        self.region.written_or(&self.table, batch, refusal).await?,
                    );
                }
            };
            if let Some(revision) = self.renew_unchanged(&record, former.as_deref()).await? {
                break (false, revision);
            }
            // Another machine may register the same name at this moment.
            let takes_name = member.is_some() && entry.is_local() && !is_owner;
            let found = former
                .as_ref()
                .map_or(Revision(0), |former| former.revision);
            let guard = Some(found)
                .filter(|found| takes_name && record.expected.is_none_or(|tag| found.matches(tag)));
            match self.write_guarded(vec![record.clone()], guard).await {
                Err(error)
                    if error.kind == ApiErrorKind::Changed
                        && guard.is_some()
                        && attempts < MAX_ATTEMPTS =>
                {
                    attempts += 1
                }
                written => break (former.is_none(), written?.ok_or_else(not_written)?),
            }
        };
        // The entry is written, even if this read fails.
        let record = self.record_at(revision).await;
        let stored = record
            .as_ref()
            .and_then(|record| Entry::of(record))
            .unwrap_or(entry);
        let (stored, is_master) = self
            .master_after_write(path)
            .await
            .apply(stored, path.name().as_str());
        let object = stored.into_answer(record.map(|record| updated_at(record.time)), is_master);
        Ok(written(
            self.request,
            path,
            is_new,
            respond(&object, revision),
        ))
    }

    /// Notes in an entry of this machine what ends it, and whether other ships can reach it.
    fn tie_to_machine(&self, entry: &mut Entry) {
        let node = &self.request.app.handle;
        let Some(view) = node.view() else { return };
        mark_if_private(entry, &view);
        if let Some(boot) = node.boot() {
            entry.set_boot(boot);
        }
        tie_to_ephemeral_host(entry, node);
    }

    /// Refuses to replace a host that belongs to another machine. Returns whether it belongs to the machine of the client.
    fn check_owner(&self, path: &EntryPath, former: Option<&Record>) -> Result<bool, ApiError> {
        let Some(owner) = former
            .and_then(Entry::of)
            .filter(Entry::is_local)
            .and_then(|former| former.member())
        else {
            return Ok(false);
        };
        let is_owner = Some(&owner) == self.member().as_ref();
        if is_owner
            || self
                .request
                .app
                .handle
                .view()
                .is_some_and(|view| is_gone(&view, &owner))
        {
            return Ok(is_owner);
        }
        let detail = format!(
            "/{path} was registered on {owner}, and belongs to that machine; change it there, choose another name, or delete it first"
        );
        Err(ApiError::conflict(detail))
    }

    /// The newest record of a key.
    async fn newest(&self, key: &Subject) -> Result<Option<Arc<Record>>, ApiError> {
        let filter = SubjectFilter::new(key.as_str()).map_err(bad_path)?;
        let query = Query::newest(self.table.clone(), filter, 1);
        Ok(none_without_table(self.region.records(&query).await)?
            .and_then(|mut found| found.records.pop()))
    }

    /// If an entry with a TTL has not changed, it only gets a new one, and nobody is notified.
    /// `None` if it must be written.
    async fn renew_unchanged(
        &self,
        record: &NewRecord,
        former: Option<&Record>,
    ) -> Result<Option<Revision>, ApiError> {
        if record.expected.is_some() {
            return Ok(None);
        }
        let Some(lifetime_ms) = record.lifetime_ms else {
            return Ok(None);
        };
        let Some(former) =
            former.filter(|former| former.body == record.body && former.expires.is_some())
        else {
            return Ok(None);
        };
        if self.is_claim_outdated(former).await? {
            return Ok(None);
        }
        let stream = self.table.clone();
        let subject = record.subject.clone();
        let revision = former.revision;
        match self
            .region
            .propose(requests::Renew {
                stream,
                subject,
                revision,
                lifetime_ms,
            })
            .await
        {
            Ok(_) => Ok(Some(revision)),
            // It has expired or changed meanwhile.
            Err(error) if error.kind == ApiErrorKind::Changed => Ok(None),
            Err(error) => Err(error),
        }
    }

    async fn delete(&self, path: &EntryPath) -> Result<Response, ApiError> {
        let expected = self.request.expected;
        let record = NewRecord {
            expected,
            ..NewRecord::deletion(path.subject())
        };
        let revision = self
            .write(vec![record])
            .await?
            .ok_or_else(|| not_found(path))?;
        Ok(deleted(revision))
    }

    /// The name of this node if the client is on the same machine.
    fn member(&self) -> Option<NodeName> {
        let request = self.request;
        let is_here = matches!(request.client, ClientAddr::Unix(_))
            || request.client.is_loopback() && !is_forwarded(&request.headers);
        is_here.then(|| request.app.handle.status().machine.name)
    }
}

/// The response to a deletion.
fn deleted(revision: Revision) -> Response {
    response::json(&Written {
        revision: revision.0,
        count: 1,
    })
}

/// Regions write every record that is not a deletion, so the response makes no sense.
fn not_written() -> ApiError {
    api_error(ClientError::Unsupported)
}

/// A name in the path.
fn name(request: &RequestContext, position: usize) -> Result<EntryName, ApiError> {
    EntryName::new(request.path_parameter(position)).map_err(bad_path)
}

fn not_found(path: impl std::fmt::Display) -> ApiError {
    ApiError::not_found(format!("/{path} does not exist"))
}

fn sent_entry(request: &RequestContext) -> Result<Entry, ApiError> {
    Entry::parse(&request.body).map_err(bad_body)
}

/// The host in the record of a lease.
fn holder(lease: &Record) -> Option<String> {
    Entry::of(lease)?.name().ok()
}

/// The object of a record, as clients get it.
fn answer(record: &Record, path: &EntryPath, master: &Master) -> Option<JsonObject> {
    let (entry, is_master) = master.apply(Entry::of(record)?, path.name().as_str());
    Some(entry.into_answer(Some(updated_at(record.time)), is_master))
}

/// The object of a record in a list. `None` if the record was written as a key, and lacks fields that clients expect.
fn complete_answer(
    access: &RegistryAccess<'_>,
    record: &Record,
    path: &EntryPath,
    master: &Master,
    shows_passwords: bool,
) -> Option<JsonObject> {
    let (mut entry, is_master) = master.apply(Entry::of(record)?, path.name().as_str());
    entry.check_fields(path).ok()?;
    if matches!(path, EntryPath::Host { .. }) {
        // `localhost` would mean another machine for this client.
        let other = entry
            .member()
            .filter(|member| Some(member) != access.member().as_ref());
        let host = other.map(|name| {
            let view = access.request.app.handle.view();
            let address = view.as_ref().and_then(|view| {
                let member = view.member_by_name(&name)?;
                let placement = Viewpoint::from(&**view).placement_of(member);
                member
                    .addresses
                    .iter()
                    .map(std::net::SocketAddr::ip)
                    .find(|address| !placement.withholds(*address))
            });
            address.map_or_else(
                || name.to_string(),
                |address| {
                    if address.is_ipv6() {
                        format!("[{address}]")
                    } else {
                        address.to_string()
                    }
                },
            )
        });
        entry.prepare_for_list(host.as_deref(), shows_passwords);
    }
    Some(entry.into_answer(Some(updated_at(record.time)), is_master))
}

/// A time in UTC: `2011-08-29 11:46:35.739000`.
fn updated_at(time: Timestamp) -> String {
    let nanoseconds = i128::from(time.0) * 1_000_000;
    let time = OffsetDateTime::from_unix_timestamp_nanos(nanoseconds)
        .unwrap_or(OffsetDateTime::UNIX_EPOCH);
    let date = time.date();
    let (hour, minute, second, micros) = time.time().as_hms_micro();
    format!(
        "{:04}-{:02}-{:02} {hour:02}:{minute:02}:{second:02}.{micros:06}",
        date.year(),
        u8::from(date.month()),
        date.day()
    )
}

/// A response with an indented JSON object.
fn respond(object: &JsonObject, revision: Revision) -> Response {
    let mut text = indented(&object.to_string());
    text.push('\n');
    // The budget counts the length.
    text.shrink_to_fit();
    let mut response = response::text("application/json", text);
    response
        .headers_mut()
        .insert(header::ETAG, entity_tag(revision));
    response.extensions_mut().insert(response::EndsConnection);
    response
}

/// Adds the URL of the webhooks of `resource`, such as `app/dm`: once without angle brackets, as
/// the API of Nesoi has it, and once as RFC 8288 defines it. Nesoi is the service registry on which
/// `/app` and `/srv` are modeled.
fn with_subscriptions(
    request: &RequestContext,
    resource: &str,
    mut response: Response,
) -> Response {
    let url = format!("{}/{resource}/web-hooks", base_url(request));
    for link in [
        format!("{url}, rel=\"Subscriptions\""),
        format!("<{url}>; rel=\"Subscriptions\""),
    ] {
        response.headers_mut().append(
            header::LINK,
            HeaderValue::from_str(&link).expect("names and authorities are valid in headers"),
        );
    }
    response
}

/// The response to a client that has written an object: status 201 if it is new (RFC 9110, section 9.3). `path` is that of the object.
fn written(
    request: &RequestContext,
    path: impl std::fmt::Display,
    is_new: bool,
    mut response: Response,
) -> Response {
    if is_new {
        *response.status_mut() = StatusCode::CREATED;
    }
    let url = format!("{}/{path}", base_url(request));
    response.headers_mut().insert(
        header::LOCATION,
        HeaderValue::from_str(&url).expect("names and authorities are valid in headers"),
    );
    response
}

/// The scheme and host with which the client has reached this server. A client of the Unix socket
/// gets the TCP address, because others read the URL too, such as the receivers of webhooks.
fn base_url(request: &RequestContext) -> String {
    let settings = &request.app.settings;
    let is_socket = matches!(request.client, ClientAddr::Unix(_));
    let is_tls = settings.tls.is_some() && !matches!(request.client, ClientAddr::Plaintext(_));
    let host = match host_header(&request.headers) {
        Some(host) if !is_socket => host,
        _ => match settings.listen {
            listen if listen.ip().is_loopback() || listen.ip().is_unspecified() => {
                format!("localhost:{}", listen.port())
            }
            listen => listen.to_string(),
        },
    };
    format!("{}://{host}", if is_tls { "https" } else { "http" })
}

fn host_header(headers: &HeaderMap) -> Option<String> {
    let host = headers.get(header::HOST)?.to_str().ok()?;
    host.parse::<Authority>()
        .ok()
        .map(|authority| authority.to_string())
}
