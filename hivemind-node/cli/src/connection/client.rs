//! The kinds of requests that commands send. `hivemind_client` sends and retries them.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use hivemind_api::model::ApiErrorKind;
use hivemind_api::{FAIL_FAST, PREFER_COMPLETE, SNAPSHOT_FORMAT, SNAPSHOT_VERSION, STALE_SINCE};
use hivemind_client::RegionClient;
use hivemind_client::internal::{
    ApiRequest, ApiResponse, ConnectError, EventSource, Limits, MAX_RESPONSE_BYTES, NodeClient,
    Response, RetryPolicy, SendError, ServerAddress, ServerSentEvent,
};
use hivemind_core::wire::region::RegionName;
use hivemind_pki::random_bytes;
use http::{HeaderName, HeaderValue, Method, StatusCode, header};
use rustix::fs::{Access, AtFlags, CWD, accessat};
use rustix::io::Errno;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::sleep;

use super::credential_file::CredentialFile;
use super::failure::describe;
use super::json::parse;
use super::server_address::{ServerArgs, explain, find_addresses};
use crate::error::CliError;
use crate::terminal::printer::{Printer, write_stderr};
use crate::terminal::progress::ProgressLine;

/// Each request has a new connection. On one that the node has just closed, the outcome of a change
/// would be unknown.
const LIMITS: Limits = Limits {
    connect: TIMEOUT,
    response: TIMEOUT,
    bytes: MAX_RESPONSE_BYTES,
    idle_connections: 0,
};
const TIMEOUT: Duration = Duration::from_secs(20);
/// A daemon that starts sets the mode of its socket within this time after it has created it.
const SOCKET_SETUP_TIME: Duration = Duration::from_millis(500);
/// The timeout for a backup, which can have gigabytes.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_mins(11);
const DOWNLOAD_LIMITS: Limits = Limits {
    connect: DOWNLOAD_TIMEOUT,
    response: DOWNLOAD_TIMEOUT,
    bytes: usize::MAX,
    ..LIMITS
};

/// The header with the id of the last received event (HTML standard, section 9.2.4).
const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
const JSON: &str = "application/json";
const EVENT_STREAM: &str = "text/event-stream";

/// For a change that the cluster recognizes if it is sent again.
const REPEATED: RetryPolicy = RetryPolicy::attempts(3);
/// For a change that only one node recognizes. That node may have died during the request.
const ACROSS_RESTART: RetryPolicy = RetryPolicy::lasting(Duration::from_secs(30));

/// An object, and its revision for conditional requests.
pub(crate) struct Found<T> {
    pub(crate) value: T,
    pub(crate) revision: u64,
}

/// A client for one node.
#[derive(Clone)]
pub(crate) struct ApiClient {
    node: NodeClient,
    credential: Option<Arc<CredentialFile>>,
    /// Whether to keep control characters in responses: JSON output escapes them itself.
    keeps_controls: bool,
    region: Option<RegionName>,
    reads_locally: bool,
    /// Shared by all clones.
    has_read_stale: Arc<AtomicBool>,
}

impl ApiClient {
    /// A client for the node that the arguments, the environment or the settings file name, in this
    /// order.
    pub(crate) fn new(args: &ServerArgs, printer: &Printer) -> Result<Self, CliError> {
        let file = args
            .credential_file
            .clone()
            .or_else(|| std::env::var_os("HIVEMIND_CREDENTIAL_FILE").map(PathBuf::from));
        let credential = file.map(CredentialFile::open).transpose()?.map(Arc::new);
        Ok(ApiClient {
            node: NodeClient::new(find_addresses(args, printer)?),
            credential,
            keeps_controls: printer.json,
            region: None,
            reads_locally: false,
            has_read_stale: Arc::default(),
        })
    }

    /// A client for the node with this Unix socket.
    pub(crate) fn for_socket(path: &Path) -> Self {
        ApiClient {
            node: NodeClient::new(vec![ServerAddress::Socket(path.to_owned())]),
            credential: None,
            keeps_controls: false,
            region: None,
            reads_locally: false,
            has_read_stale: Arc::default(),
        }
    }

    /// Reads and writes records of this region. Default: `global`.
    pub(crate) fn with_region(self, region: Option<&RegionName>) -> Self {
        ApiClient {
            region: region.cloned(),
            ..self
        }
    }

    /// For reads of records that need no majority. One voter serves them from its replica.
    pub(crate) fn with_local_reads(self) -> Self {
        ApiClient {
            reads_locally: true,
            ..self
        }
    }

    /// Texts in responses keep their control characters, because an application reads them.
    pub(crate) fn with_exact_texts(self) -> Self {
        ApiClient {
            keeps_controls: true,
            ..self
        }
    }

    /// The client of the library, for the same node, credential and region.
    pub(crate) fn library(&self) -> Result<RegionClient, CliError> {
        let http = self.node.typed(self.secret().as_deref());
        let region = self
            .region
            .as_ref()
            .map_or(RegionName::GLOBAL, RegionName::as_str);
        Ok(http
            .map_err(|error| CliError::Usage(error.to_string()))?
            .region(region))
    }

    /// The name of a stream with its region, as in a grant.
    pub(crate) fn full_name(&self, stream: &str) -> String {
        format!(
            "{}/{stream}",
            self.region
                .as_ref()
                .map_or(RegionName::GLOBAL, RegionName::as_str)
        )
    }

    /// `None` stands for `global`.
    pub(crate) fn region(&self) -> Option<&RegionName> {
        self.region.as_ref()
    }

    pub(crate) fn is_for_created_region(&self) -> bool {
        self.region
            .as_ref()
            .is_some_and(|region| !region.is_global())
    }

    /// Whether [`get_content`](Self::get_content) has returned records that no quorum confirmed.
    pub(crate) fn has_read_stale(&self) -> bool {
        self.has_read_stale.load(Ordering::Relaxed)
    }

    pub(crate) fn has_credential(&self) -> bool {
        self.credential.is_some()
    }

    /// The secret that the next request sends.
    pub(crate) fn secret(&self) -> Option<String> {
        self.credential.as_deref().map(CredentialFile::secret)
    }

    /// Fails if this user may not use the node's Unix socket. Unlike an outage, that does not pass.
    pub(crate) async fn check_socket_permission(&self) -> Result<(), CliError> {
        let address = self.node.address();
        let ServerAddress::Socket(path) = address else {
            return Ok(());
        };
        let is_denied =
            || accessat(CWD, path, Access::WRITE_OK, AtFlags::EACCESS) == Err(Errno::ACCESS);
        if !is_denied() {
            return Ok(());
        }
        sleep(SOCKET_SETUP_TIME).await;
        if !is_denied() {
            return Ok(());
        }
        let error = ConnectError::Refused(Errno::ACCESS.into());
        Err(CliError::Denied(explain(
            address,
            &error,
            self.has_credential(),
        )))
    }

    /// Whether a path has anything. Other errors are left to the request that reads it.
    pub(crate) async fn exists(&self, path: &str) -> Result<bool, CliError> {
        Ok(self
            .open_if_present(get_request(path, JSON))
            .await?
            .is_some())
    }

    /// Sends a GET request.
    pub(crate) async fn get<T: DeserializeOwned + Send>(&self, path: &str) -> Result<T, CliError> {
        self.read(get_request(path, JSON)).await
    }

    /// Gets a list of the registry.
    pub(crate) async fn get_entries<T: DeserializeOwned + Send>(
        &self,
        path: &str,
    ) -> Result<std::collections::BTreeMap<String, T>, CliError> {
        let list: Box<serde_json::value::RawValue> =
            self.clone().with_exact_texts().get(path).await?;
        super::json::parse_entries(list.get().as_bytes(), self.keeps_controls)
            .map_err(|error| self.invalid_response(&error))
    }

    /// Gets an object as a majority of the voters has it, even from a node that is behind. `None`
    /// if it does not exist.
    pub(crate) async fn find_latest<T: DeserializeOwned + Send>(
        &self,
        path: &str,
    ) -> Result<Option<T>, CliError> {
        let _progress = self.progress();
        self.find(get_request(
            &with_parameter(path, "consistency=linearizable"),
            JSON,
        ))
        .await
    }

    /// Sends a GET request with the secret of another client.
    pub(crate) async fn get_with_secret<T: DeserializeOwned + Send>(
        &self,
        path: &str,
        secret: &str,
    ) -> Result<T, CliError> {
        let response = self
            .node
            .send(
                &self.complete(get_request(path, JSON)),
                Some(secret),
                LIMITS,
                REPEATED,
            )
            .await;
        response
            .and_then(|response| self.parse_response(&response))
            .map_err(|error| self.read_error(error))
    }

    /// Gets what the node knows itself, without a request to another one. `None` if it does not
    /// know the object.
    pub(crate) async fn find_locally<T: DeserializeOwned + Send>(
        &self,
        path: &str,
    ) -> Result<Option<T>, CliError> {
        self.find(ApiRequest::new(Method::GET, path.to_owned()))
            .await
    }

    async fn find<T: DeserializeOwned + Send>(
        &self,
        request: ApiRequest,
    ) -> Result<Option<T>, CliError> {
        let Some(response) = self.open_if_present(request).await? else {
            return Ok(None);
        };
        let body = self.expect_ok(response).await?.read().await;
        body.and_then(|body| parse(&body, self.keeps_controls))
            .map(Some)
            .map_err(|error| self.invalid_response(&error))
    }

    /// Sends a POST request.
    pub(crate) async fn post<T: DeserializeOwned + Send>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, CliError> {
        self.change(
            ApiRequest::new(Method::POST, path.to_owned()).json(body),
            RetryPolicy::ONCE,
        )
        .await
    }

    /// Sends a POST request that the cluster recognizes by its body, again if its response is lost.
    pub(crate) async fn post_repeatable<T: DeserializeOwned + Send>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, CliError> {
        self.change(
            ApiRequest::new(Method::POST, path.to_owned()).json(body),
            REPEATED,
        )
        .await
    }

    /// Sends a POST request that changes nothing.
    pub(crate) async fn query<T: DeserializeOwned + Send>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, CliError> {
        self.read(ApiRequest::new(Method::POST, path.to_owned()).json(body))
            .await
    }

    /// Sends a change of records, again if its response is lost. The node must recognize it by the
    /// header `Idempotency-Key`.
    pub(crate) async fn write<T: DeserializeOwned + Send>(
        &self,
        request: ApiRequest,
    ) -> Result<T, CliError> {
        self.change(as_write(request), REPEATED).await
    }

    /// Like [`write`](Self::write), but after a lost response it waits for the node to restart.
    /// Only that node knows what it has received. If the node `has_answered` before, it also waits
    /// if there is no connection.
    pub(crate) async fn write_across_restart<T: DeserializeOwned + Send>(
        &self,
        request: ApiRequest,
        has_answered: bool,
    ) -> Result<T, CliError> {
        let policy = if has_answered {
            ACROSS_RESTART.waiting_for_node()
        } else {
            ACROSS_RESTART
        };
        self.change(as_write(request), policy).await
    }

    /// Sends a change of regions, streams or consumers, which cannot be retried.
    pub(crate) async fn write_once<T: DeserializeOwned + Send>(
        &self,
        request: ApiRequest,
    ) -> Result<T, CliError> {
        self.change(as_write(request), RetryPolicy::ONCE).await
    }

    /// Gets an object with a revision. `None` if it does not exist.
    pub(crate) async fn find_content(&self, path: &str) -> Result<Option<Found<Bytes>>, CliError> {
        let Some(response) = self.open_if_present(get_request(path, JSON)).await? else {
            return Ok(None);
        };
        let response = self.expect_ok(response).await?;
        let revision = response
            .headers
            .get(header::ETAG)
            .and_then(|tag| tag.to_str().ok()?.trim_matches('"').parse().ok());
        let revision = revision.ok_or_else(|| self.no_answer("the response has no revision"))?;
        Ok(Some(Found {
            value: response
                .read()
                .await
                .map_err(|reason| self.no_answer(&reason))?,
            revision,
        }))
    }

    /// Gets records as JSON.
    pub(crate) async fn get_records<T: DeserializeOwned + Send>(
        &self,
        path: &str,
    ) -> Result<T, CliError> {
        parse(&self.get_content(path, JSON).await?, self.keeps_controls)
            .map_err(|error| self.invalid_response(&error))
    }

    /// Like [`get_records`](Self::get_records), but texts keep their control characters.
    pub(crate) async fn get_exact_records<T: DeserializeOwned + Send>(
        &self,
        path: &str,
    ) -> Result<T, CliError> {
        parse(&self.get_content(path, JSON).await?, true)
            .map_err(|error| self.invalid_response(&error))
    }

    /// Like [`get_exact_records`](Self::get_exact_records), but never from a cache that may be old:
    /// a change depends on the response.
    pub(crate) async fn get_current_records<T: DeserializeOwned + Send>(
        &self,
        path: &str,
    ) -> Result<T, CliError> {
        let _progress = self.progress();
        let response = self
            .expect_ok(self.open(get_request(path, JSON), LIMITS).await?)
            .await?;
        response
            .read()
            .await
            .and_then(|body| parse(&body, true))
            .map_err(|error| self.invalid_response(&error))
    }

    /// Gets records in this media type. If no voter responds, gets those that the node has cached,
    /// and says so.
    pub(crate) async fn get_content(
        &self,
        path: &str,
        accept: &'static str,
    ) -> Result<Bytes, CliError> {
        let _progress = (!asks_to_wait(path)).then(|| self.progress());
        let mut response = self
            .open(failing_fast(get_request(path, accept)), LIMITS)
            .await?;
        if response.status == StatusCode::SERVICE_UNAVAILABLE && !self.reads_locally {
            let error = SendError::of_response(response).await;
            // The voters have responded, and a cache may have an older value.
            if matches!(&error, SendError::Problem(problem) if problem.is_about_lost_records()) {
                return Err(self.read_error(error));
            }
            response = self
                .open(
                    get_request(&with_parameter(path, "consistency=local"), accept),
                    LIMITS,
                )
                .await?;
            if response.status == StatusCode::SERVICE_UNAVAILABLE {
                // It may say why the cache cannot serve the read.
                return Err(self.read_error(SendError::of_response(response).await));
            }
            if !response.headers.contains_key(STALE_SINCE) {
                self.has_read_stale.store(true, Ordering::Relaxed);
                write_stderr(
                    "no majority of the voters answers; this is what one of them knows, and newer changes may be missing\n",
                );
            }
        }
        if let Some(time) = response
            .headers
            .get(STALE_SINCE)
            .and_then(|time| time.to_str().ok())
        {
            self.has_read_stale.store(true, Ordering::Relaxed);
            write_stderr(&format!(
                "no voter answers; this is what {self} knew at {time}\n"
            ));
        }
        self.expect_ok(response)
            .await?
            .read()
            .await
            .map_err(|error| self.invalid_response(&error))
    }

    /// Sends a POST request that changes nothing and whose response is a file.
    pub(crate) async fn download(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<Response<'_>, CliError> {
        let accept = HeaderValue::from_static("application/octet-stream");
        let request = ApiRequest::new(Method::POST, path.to_owned())
            .header(header::ACCEPT, accept)
            .header(
                HeaderName::from_static(SNAPSHOT_FORMAT),
                u16::from(SNAPSHOT_VERSION).into(),
            )
            .json(body);
        let _progress = self.progress();
        let response = self.open(request, DOWNLOAD_LIMITS).await?;
        self.expect_ok(response).await
    }

    /// Opens a stream of server-sent events. It starts after the event with the id `last_id`, or
    /// with the next event.
    pub(crate) async fn stream(
        &self,
        path: &str,
        last_id: Option<&str>,
    ) -> Result<EventSource, CliError> {
        self.open_stream(get_request(path, EVENT_STREAM), last_id)
            .await
    }

    /// Like [`stream`](Self::stream), but fails at once if the node is offline.
    pub(crate) async fn stream_if_online(
        &self,
        path: &str,
        last_id: Option<&str>,
    ) -> Result<EventSource, CliError> {
        self.open_stream(failing_fast(get_request(path, EVENT_STREAM)), last_id)
            .await
    }

    async fn open_stream(
        &self,
        mut request: ApiRequest,
        last_id: Option<&str>,
    ) -> Result<EventSource, CliError> {
        if let Some(last_id) = last_id {
            let id = HeaderValue::from_str(last_id)
                .map_err(|_| self.no_answer("the node sent an invalid event id"))?;
            request = request.header(LAST_EVENT_ID, id);
        }
        let _progress = self.progress();
        Ok(self
            .expect_ok(self.open(request, LIMITS).await?)
            .await?
            .events())
    }

    /// Sends the request of another client, and returns the response with any status.
    pub(crate) async fn relay(&self, request: ApiRequest) -> Result<Response<'_>, CliError> {
        let changed_path = (!request.method.is_safe()).then(|| request.path.clone());
        let response = self
            .node
            .open(&self.complete(request), self.secret().as_deref(), LIMITS)
            .await;
        response.map_err(|error| self.error(error, changed_path.as_deref()))
    }

    /// Parses the data of an event.
    pub(crate) fn parse_event<T: DeserializeOwned + Send>(
        &self,
        event: &ServerSentEvent,
    ) -> Result<T, CliError> {
        parse(event.data.as_bytes(), self.keeps_controls)
            .map_err(|error| self.no_answer(&format!("invalid event: {error}")))
    }

    fn progress(&self) -> ProgressLine {
        ProgressLine::start(format!("waiting for {self}"))
    }

    /// Sends a request that changes nothing, and parses its response.
    pub(crate) async fn read<T: DeserializeOwned + Send>(
        &self,
        request: ApiRequest,
    ) -> Result<T, CliError> {
        let response = self.send(request, RetryPolicy::ONCE).await;
        response
            .and_then(|response| self.parse_response(&response))
            .map_err(|error| self.read_error(error))
    }

    /// Sends a change, and parses its response.
    async fn change<T: DeserializeOwned + Send>(
        &self,
        request: ApiRequest,
        policy: RetryPolicy,
    ) -> Result<T, CliError> {
        let path = request.path.clone();
        let response = self.send(request, policy).await;
        if path.starts_with("/srv")
            && response
                .as_ref()
                .is_ok_and(|response| response.status == StatusCode::ACCEPTED)
        {
            write_stderr(
                "only this site has the change so far; the host commits it as soon as it reaches the voters\n",
            );
        }
        response
            .and_then(|response| self.parse_response(&response))
            .map_err(|error| self.error(error, Some(&path)))
    }

    fn parse_response<T: DeserializeOwned + Send>(
        &self,
        response: &ApiResponse,
    ) -> Result<T, SendError> {
        let status = response.status;
        if !matches!(
            status,
            StatusCode::OK | StatusCode::CREATED | StatusCode::ACCEPTED
        ) {
            return Err(SendError::Foreign(status));
        }
        parse(&response.body, self.keeps_controls)
            .map_err(|reason| SendError::Unreadable { status, reason })
    }

    async fn send(
        &self,
        request: ApiRequest,
        policy: RetryPolicy,
    ) -> Result<ApiResponse, SendError> {
        let _progress = (!asks_to_wait(&request.path)).then(|| self.progress());
        let request = self
            .complete(request)
            .header(header::ACCEPT, HeaderValue::from_static(JSON));
        self.node
            .send(&request, self.secret().as_deref(), LIMITS, policy)
            .await
    }

    /// Sends a request that changes nothing. Returns a response with any status.
    async fn open(&self, request: ApiRequest, limits: Limits) -> Result<Response<'_>, CliError> {
        let response = self
            .node
            .open(&self.complete(request), self.secret().as_deref(), limits)
            .await;
        response.map_err(|error| self.read_error(error))
    }

    /// Like [`open`](Self::open). `None` if the node says that the path has nothing. The status 404
    /// of a proxy is an error.
    async fn open_if_present(&self, request: ApiRequest) -> Result<Option<Response<'_>>, CliError> {
        let response = self.open(request, LIMITS).await?;
        if response.status != StatusCode::NOT_FOUND {
            return Ok(Some(response));
        }
        match SendError::of_response(response).await {
            SendError::Problem(problem) if problem.error_kind() == Some(ApiErrorKind::NotFound) => {
                Ok(None)
            }
            error => Err(self.read_error(error)),
        }
    }

    /// Adds what each request of this client has.
    fn complete(&self, mut request: ApiRequest) -> ApiRequest {
        if let Some(region) = &self.region {
            request.path = with_parameter(&request.path, &format!("region={region}"));
        }
        if self.reads_locally {
            request.path = with_parameter(&request.path, "consistency=local");
        }
        request
    }

    /// Checks the status of the response to a request that changes nothing.
    async fn expect_ok<'a>(&self, response: Response<'a>) -> Result<Response<'a>, CliError> {
        if response.status == StatusCode::OK {
            Ok(response)
        } else {
            Err(self.read_error(SendError::of_response(response).await))
        }
    }

    fn read_error(&self, error: SendError) -> CliError {
        self.error(error, None)
    }

    fn error(&self, error: SendError, changed_path: Option<&str>) -> CliError {
        describe(
            error,
            self.node.address(),
            self.has_credential(),
            changed_path,
        )
    }

    fn invalid_response(&self, reason: &str) -> CliError {
        self.no_answer(&format!("invalid response: {reason}"))
    }

    fn no_answer(&self, reason: &str) -> CliError {
        CliError::NoAnswer(format!("{self}: {reason}"))
    }
}

impl std::fmt::Display for ApiClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.node.address().fmt(f)
    }
}

fn get_request(path: &str, accept: &'static str) -> ApiRequest {
    let request = ApiRequest::new(Method::GET, path.to_owned())
        .header(header::ACCEPT, HeaderValue::from_static(accept));
    request.header(
        HeaderName::from_static(PREFER_COMPLETE.0),
        HeaderValue::from_static(PREFER_COMPLETE.1),
    )
}

/// Gives a change of records a new idempotency key, and a media type if it has none.
fn as_write(mut request: ApiRequest) -> ApiRequest {
    request
        .headers
        .entry(header::CONTENT_TYPE)
        .or_insert(HeaderValue::from_static(JSON));
    request.idempotency_key(random_id())
}

fn failing_fast(request: ApiRequest) -> ApiRequest {
    request.header(
        HeaderName::from_static(FAIL_FAST),
        HeaderValue::from_static("true"),
    )
}

/// Adds `NAME=VALUE` to the query of a path.
pub(crate) fn with_parameter(path: &str, parameter: &str) -> String {
    format!(
        "{path}{}{parameter}",
        if path.contains('?') { '&' } else { '?' }
    )
}

/// A random number that identifies a write or a reader.
pub(crate) fn random_id() -> u128 {
    u128::from_be_bytes(random_bytes())
}

/// Whether the node responds only after a change. Then a late response is normal.
fn asks_to_wait(path: &str) -> bool {
    path.split(['?', '&'])
        .skip(1)
        .any(|parameter| parameter.starts_with("wait=") && parameter != "wait=0s")
}

#[cfg(test)]
mod tests {
    use super::*;
    use hivemind_api::model::Services;
    use hivemind_api::text_table::table;
    use hivemind_core::printable::is_control;

    /// A service whose texts set the terminal title, clear the screen and add a table row.
    const ATTACK: &str = r#"{"services":[{"name":"web\u001b]0;pwned\u0007\u001b[2J\nmail  web1  reachable","id":"a","host":"evil","member_id":"1.1","port":80,
        "tags":["\u009b31m","\u202egnp"],"addresses":["10.0.0.1"],"state":"reachable",
        "status":"passing","weight":1,"served":true,"all_tags":[],"meta":{},"checks":{}}],"total":1,"complete":true}"#;

    #[test]
    fn texts_of_other_hosts_cannot_control_the_terminal_or_forge_table_rows() {
        let mut client = ApiClient::for_socket(Path::new("/run/socket"));
        let event = ServerSentEvent {
            name: String::new(),
            id: String::new(),
            data: ATTACK.to_owned(),
        };
        let format = |client: &ApiClient| {
            let services: Services = client.parse_event(&event).unwrap();
            let row = |one: &hivemind_api::model::ListedInstance| {
                vec![one.name.clone(), one.tags.join(",")]
            };
            table(&["SERVICE", "TAGS"], services.services.iter().map(row))
        };
        let lines = format(&client);
        assert_eq!(lines.lines().count(), 2);
        assert!(!lines.replace('\n', "").contains(is_control), "{lines:?}");
        client.keeps_controls = true;
        assert!(
            format(&client).contains('\u{1b}'),
            "JSON output needs the original text"
        );
    }
}
