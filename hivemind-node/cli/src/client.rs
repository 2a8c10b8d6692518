//! HTTP client for a node's API.

use std::future::poll_fn;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, Response, StatusCode, header};
use data_encoding::HEXLOWER;
use hivemind_core::printable::{Printable, is_control};
use hivemind_core::wire::region::RegionName;
use hyper::body::{Body as _, Incoming};
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use ring::rand::{SecureRandom as _, SystemRandom};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::timeout;

use super::args::ServerArgs;
use super::error::CliError;
use super::printer::{Printer, write_stderr};
use super::progress::ProgressLine;
use super::server_address::{explain, find_address};
use hivemind_api::STALE_SINCE;
use hivemind_api::model::{ApiErrorBody, ApiErrorKind};
pub(super) use hivemind_client::percent_encoded as url_encode;
use hivemind_client::{Connection, ServerAddress};

/// The timeout for a connection, and for a response. Nodes give up after 10 s themselves.
const TIMEOUT: Duration = Duration::from_secs(20);
/// The same for a backup, which can have gigabytes.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_mins(11);
/// The timeout between two messages of an event stream. Nodes send a keep-alive every 10 s.
const EVENT_STREAM_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum size of a response: enough for a page of 1,000 configs.
const MAX_RESPONSE_SIZE: usize = 64 << 20;

/// The header with the id of the last received event (HTML standard, section 9.2.4).
const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
/// The header that identifies a change of records.
const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// How often a change of records is sent if its response is lost.
const WRITE_ATTEMPTS: u32 = 3;

/// A request that changes records.
pub(super) struct RecordWrite {
    pub(super) method: Method,
    pub(super) path: String,
    pub(super) media_type: &'static str,
    pub(super) body: Vec<u8>,
    /// The header `If-Match` or `If-None-Match`.
    pub(super) condition: HeaderMap,
    /// Whether the node recognizes the request by the header `Idempotency-Key`, so that it can be sent again if its response is lost.
    pub(super) is_repeatable: bool,
}

/// An object, and its revision for conditional requests.
pub(super) struct Found<T> {
    pub(super) value: T,
    pub(super) revision: u64,
}

/// A client for one node.
pub(super) struct ApiClient {
    address: ServerAddress,
    credential: Option<String>,
    /// Whether to keep control characters in responses: JSON output escapes them itself.
    keeps_controls: bool,
    region: Option<RegionName>,
}

impl ApiClient {
    /// A client for the node that the arguments, the environment or the settings file name, in this order.
    pub(super) fn new(args: &ServerArgs, printer: &Printer) -> Result<Self, CliError> {
        let file = args.credential_file.clone().or_else(|| std::env::var_os("HIVEMIND_CREDENTIAL_FILE").map(PathBuf::from));
        let credential = file.map(|file| read_credential(&file)).transpose()?;
        Ok(ApiClient { address: find_address(args, printer)?, credential, keeps_controls: printer.json, region: None })
    }

    /// A client for the node with this Unix socket.
    pub(super) fn for_socket(path: &Path) -> Self {
        ApiClient { address: ServerAddress::Socket(path.to_owned()), credential: None, keeps_controls: false, region: None }
    }

    /// Reads and writes records of this region. Default: `global`.
    pub(super) fn with_region(self, region: Option<&RegionName>) -> Self {
        ApiClient { region: region.cloned(), ..self }
    }

    /// The path with the region as a parameter.
    fn in_region(&self, path: &str) -> String {
        let Some(region) = &self.region else { return path.to_owned() };
        format!("{path}{}region={region}", if path.contains('?') { '&' } else { '?' })
    }

    /// Sends a GET request.
    pub(super) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, CliError> {
        let request = self.request(Method::GET, path, "application/json", Vec::new())?;
        self.fetch(request, None).await
    }

    /// Gets an object with a revision. `None` if it does not exist.
    pub(super) async fn find<T: DeserializeOwned>(&self, path: &str) -> Result<Option<Found<T>>, CliError> {
        let Some(Found { value, revision }) = self.find_content(path).await? else { return Ok(None) };
        // The value may be written again, so its texts stay as they are.
        let value = serde_json::from_slice(&value).map_err(|error| self.lost_response(&format!("invalid response: {error}"), None))?;
        Ok(Some(Found { value, revision }))
    }

    /// Like [`find`](Self::find), without parsing.
    pub(super) async fn find_content(&self, path: &str) -> Result<Option<Found<Bytes>>, CliError> {
        let response = self.send(self.request(Method::GET, path, "application/json", Vec::new())?, None).await?;
        let status = response.status();
        if status == StatusCode::NOT_FOUND {
            let body = read_body(response).await.map_err(|error| self.lost_response(&error, None))?;
            let problem: ApiErrorBody = parse_escaped(&body).map_err(|error| self.lost_response(&error.to_string(), None))?;
            return if problem.error_kind() == Some(ApiErrorKind::NotFound) { Ok(None) } else { Err(problem.into()) };
        }
        if status != StatusCode::OK {
            return Err(self.error_of_response(response, None).await);
        }
        let revision = response.headers().get(header::ETAG).and_then(|tag| tag.to_str().ok()?.trim_matches('"').parse().ok());
        let revision = revision.ok_or_else(|| self.lost_response("the response has no revision", None))?;
        let value = read_body(response).await.map_err(|error| self.lost_response(&error, None))?;
        Ok(Some(Found { value, revision }))
    }

    /// Sends a POST request.
    pub(super) async fn post<B: Serialize, T: DeserializeOwned>(&self, path: &str, body: &B) -> Result<T, CliError> {
        let body = serde_json::to_vec(body).map_err(|error| CliError::Usage(error.to_string()))?;
        let request = self.request(Method::POST, path, "application/json", body)?;
        self.fetch(request, Some(check_command(path))).await
    }

    /// Sends a POST request that changes nothing.
    pub(super) async fn query<B: Serialize, T: DeserializeOwned>(&self, path: &str, body: &B) -> Result<T, CliError> {
        let body = serde_json::to_vec(body).map_err(|error| CliError::Usage(error.to_string()))?;
        self.fetch(self.request(Method::POST, path, "application/json", body)?, None).await
    }

    /// Gets records as JSON, or the content of one record.
    pub(super) async fn get_records<T: DeserializeOwned>(&self, path: &str) -> Result<T, CliError> {
        let body = self.get_content(path, "application/json").await?;
        self.parse(&body).map_err(|error| self.lost_response(&format!("invalid response: {error}"), None))
    }

    /// Gets records in this media type. If no voter answers, gets those that the node has copied, and says so.
    pub(super) async fn get_content(&self, path: &str, accept: &str) -> Result<Bytes, CliError> {
        let _progress = self.progress();
        let mut response = self.send(self.request(Method::GET, path, accept, Vec::new())?, None).await?;
        if response.status() == StatusCode::SERVICE_UNAVAILABLE {
            let separator = if path.contains('?') { '&' } else { '?' };
            let request = self.request(Method::GET, &format!("{path}{separator}consistency=local"), accept, Vec::new())?;
            let copied = self.send(request, None).await?;
            if copied.status() != StatusCode::SERVICE_UNAVAILABLE {
                response = copied;
                if !response.headers().contains_key(STALE_SINCE) {
                    write_stderr("no majority of the voters answers; this is what one of them knows, and newer changes may be missing\n");
                }
            }
        }
        if let Some(time) = response.headers().get(STALE_SINCE).and_then(|time| time.to_str().ok()) {
            write_stderr(&format!("no voter answers; this is what {self} knew at {time}\n"));
        }
        if response.status() != StatusCode::OK {
            return Err(self.error_of_response(response, None).await);
        }
        read_body(response).await.map_err(|error| self.lost_response(&format!("invalid response: {error}"), None))
    }

    /// Sends a request that changes records or streams.
    pub(super) async fn write<T: DeserializeOwned>(&self, write: &RecordWrite) -> Result<T, CliError> {
        let key = HeaderValue::from_str(&random_id()?).expect("hexadecimal digits are valid in headers");
        let (mut attempts, mut unknown) = (1, None);
        loop {
            let mut request = self.request(write.method.clone(), &write.path, "application/json", write.body.clone())?;
            let headers = request.headers_mut();
            headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(write.media_type));
            headers.insert(IDEMPOTENCY_KEY, key.clone());
            headers.extend(write.condition.clone());
            match self.fetch(request, Some(check_command(&write.path))).await {
                Err(error @ CliError::ResultUnknown(_)) if write.is_repeatable && attempts < WRITE_ATTEMPTS => {
                    (attempts, unknown) = (attempts + 1, Some(error));
                }
                // This attempt has changed nothing, but an earlier one may have.
                Err(error @ CliError::NoAnswer(_)) => return Err(unknown.unwrap_or(error)),
                result => return result,
            }
        }
    }

    /// Sends a POST request that changes nothing and whose response is a file.
    pub(super) async fn download<B: Serialize>(&self, path: &str, body: &B) -> Result<Bytes, CliError> {
        let body = serde_json::to_vec(body).map_err(|error| CliError::Usage(error.to_string()))?;
        let request = self.request(Method::POST, path, "application/octet-stream", body)?;
        let _progress = self.progress();
        let response = self.send_within(DOWNLOAD_TIMEOUT, request, None).await?;
        if response.status() != StatusCode::OK {
            return Err(self.error_of_response(response, None).await);
        }
        let file = read_limited(response, usize::MAX, DOWNLOAD_TIMEOUT).await;
        file.map_err(|error| self.lost_response(&format!("invalid response: {error}"), None))
    }

    /// Opens a stream of server-sent events. It starts after the event with the id `last_id`, or with the next event.
    pub(super) async fn stream(&self, path: &str, last_id: Option<&str>) -> Result<EventSource, CliError> {
        let mut request = self.request(Method::GET, path, "text/event-stream", Vec::new())?;
        if let Some(last_id) = last_id {
            let id =
                HeaderValue::from_str(last_id).map_err(|_| CliError::NoAnswer(format!("{self}: the node sent an invalid event id")))?;
            request.headers_mut().insert(LAST_EVENT_ID, id);
        }
        let progress = self.progress();
        let response = self.send(request, None).await?;
        drop(progress);
        if response.status() != StatusCode::OK {
            return Err(self.error_of_response(response, None).await);
        }
        Ok(EventSource { body: response.into_body(), buffer: Vec::new() })
    }

    fn request(&self, method: Method, path: &str, accept: &str, body: Vec<u8>) -> Result<Request<Body>, CliError> {
        let path = self.in_region(path);
        let mut request =
            Request::builder().method(method).uri(path).header(header::HOST, self.address.host()).header(header::ACCEPT, accept);
        if !body.is_empty() {
            request = request.header(header::CONTENT_TYPE, "application/json");
        }
        if let Some(secret) = &self.credential {
            request = request.header(header::AUTHORIZATION, format!("Bearer {secret}"));
        }
        request.body(Body::from(body)).map_err(|error| CliError::Usage(error.to_string()))
    }

    fn progress(&self) -> ProgressLine {
        ProgressLine::start(format!("waiting for {self}"))
    }

    /// Sends a request, and parses the response. `check_command` shows whether a change was made; `None` if the request changes nothing.
    async fn fetch<T: DeserializeOwned>(&self, request: Request<Body>, check_command: Option<&str>) -> Result<T, CliError> {
        let body = self.fetch_bytes(request, check_command).await?;
        self.parse(&body).map_err(|error| self.lost_response(&format!("invalid response: {error}"), check_command))
    }

    /// Like [`fetch`](Self::fetch), without parsing.
    async fn fetch_bytes(&self, request: Request<Body>, check_command: Option<&str>) -> Result<Bytes, CliError> {
        let _progress = self.progress();
        let response = self.send(request, check_command).await?;
        if !matches!(response.status(), StatusCode::OK | StatusCode::CREATED) {
            return Err(self.error_of_response(response, check_command).await);
        }
        read_body(response).await.map_err(|error| self.lost_response(&format!("invalid response: {error}"), check_command))
    }

    /// Parses JSON from a node. Any member may have written the texts in it. Control characters are escaped for text output, so that they
    /// can neither forge lines nor control the terminal.
    pub(super) fn parse<T: DeserializeOwned>(&self, json: &[u8]) -> serde_json::Result<T> {
        if self.keeps_controls { serde_json::from_slice(json) } else { parse_escaped(json) }
    }

    async fn send(&self, request: Request<Body>, check_command: Option<&str>) -> Result<Response<Incoming>, CliError> {
        self.send_within(TIMEOUT, request, check_command).await
    }

    async fn send_within(
        &self,
        limit: Duration,
        mut request: Request<Body>,
        check_command: Option<&str>,
    ) -> Result<Response<Incoming>, CliError> {
        super::legacy::decline_former_names(request.headers_mut());
        let timed_out = |what: &str| format!("no {what} within {limit:?}");
        let connected = timeout(limit, self.address.connect(self.credential.is_some())).await;
        // Without a connection, nothing can have changed.
        let connected = connected.map_err(|_| self.lost_response(&timed_out("connection"), None))?;
        let stream = connected.map_err(|error| explain(&self.address, &error))?;
        match timeout(limit, exchange(stream, request)).await {
            Ok(Ok(response)) => Ok(super::legacy::note_former_names(response)),
            Ok(Err(error)) => Err(self.lost_response(&error.to_string(), check_command)),
            Err(_) => Err(self.lost_response(&timed_out("response"), check_command)),
        }
    }

    /// The error if no valid response came.
    fn lost_response(&self, reason: &str, check_command: Option<&str>) -> CliError {
        match check_command {
            None => CliError::NoAnswer(format!("{self}: {reason}")),
            Some(command) => {
                CliError::ResultUnknown(format!("{self}: {reason}; the change may have been made: check with `{command}` before you retry"))
            }
        }
    }

    /// The error for a response with another status than 200. A server error without a problem document may come from a proxy, and hide
    /// that the node made the change.
    async fn error_of_response(&self, response: Response<Incoming>, check_command: Option<&str>) -> CliError {
        let status = response.status();
        let problem = read_body(response).await.ok().and_then(|body| parse_escaped::<ApiErrorBody>(&body).ok());
        let may_be_changed = status.is_server_error() || status.is_success();
        problem.map_or_else(
            || self.lost_response(&format!("not a response of a hivemind node: status {status}"), check_command.filter(|_| may_be_changed)),
            CliError::from,
        )
    }
}

fn parse_escaped<T: DeserializeOwned>(json: &[u8]) -> serde_json::Result<T> {
    let mut value = serde_json::from_slice(json)?;
    escape_controls(&mut value);
    serde_json::from_value(value)
}

fn escape_controls(value: &mut Value) {
    match value {
        Value::String(text) if text.contains(is_control) => *text = Printable(&text).to_string(),
        Value::Array(values) => values.iter_mut().for_each(escape_controls),
        Value::Object(fields) => {
            if fields.keys().any(|name| name.contains(is_control)) {
                *fields = std::mem::take(fields).into_iter().map(|(name, value)| (Printable(&name).to_string(), value)).collect();
            }
            fields.values_mut().for_each(escape_controls);
        }
        Value::String(_) | Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

/// The command that shows whether a POST request to this path took effect.
fn check_command(path: &str) -> &'static str {
    if path.starts_with("/app") {
        return "hivemind app list";
    }
    if path.starts_with("/srv") {
        return "hivemind srv list";
    }
    let resource = path.strip_prefix("/api/v1/").and_then(|rest| rest.split('/').next());
    match resource.unwrap_or_default() {
        "tokens" => "hivemind token list",
        "credentials" => "hivemind credential list",
        "grants" => "hivemind grants show",
        "host" => "hivemind services",
        "voters" | "leader" => "hivemind voters list",
        "features" => "hivemind features list",
        "ca" => "hivemind ca show",
        "kv" => "hivemind kv list",
        "streams" => "hivemind stream list",
        "runs" => "hivemind runs",
        "regions" => "hivemind region list",
        _ => "hivemind members",
    }
}

impl std::fmt::Display for ApiClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.address.fmt(f)
    }
}

async fn exchange(stream: Box<dyn Connection>, request: Request<Body>) -> hyper::Result<Response<Incoming>> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    // This task ends with the response. The response reports its errors.
    tokio::spawn(connection);
    sender.send_request(request).await
}

/// A new value for the header `Idempotency-Key`.
pub(super) fn random_id() -> Result<String, CliError> {
    let mut key = [0; 16];
    SystemRandom::new().fill(&mut key).map_err(|_| CliError::Refused("the system has no random numbers".to_owned()))?;
    Ok(HEXLOWER.encode(&key))
}

fn read_credential(file: &Path) -> Result<String, CliError> {
    let text = std::fs::read_to_string(file)
        .map_err(|error| CliError::Usage(format!("cannot read the credential file {}: {error}", file.display())))?;
    // `hivemind init` prints the recovery key on a second line.
    Ok(text.trim().lines().next().unwrap_or_default().trim().to_owned())
}

async fn read_body(response: Response<Incoming>) -> Result<Bytes, String> {
    read_limited(response, MAX_RESPONSE_SIZE, TIMEOUT).await
}

async fn read_limited(response: Response<Incoming>, size: usize, time: Duration) -> Result<Bytes, String> {
    let read = axum::body::to_bytes(Body::new(response.into_body()), size);
    let read = timeout(time, read).await.map_err(|_| format!("not complete within {time:?}"))?;
    read.map_err(|error| error.to_string())
}

/// Receives server-sent events.
pub(super) struct EventSource {
    body: Incoming,
    buffer: Vec<u8>,
}

/// A server-sent event. An event that only updates the position has neither name nor data.
pub(super) struct ServerSentEvent {
    pub(super) name: String,
    pub(super) id: String,
    pub(super) data: String,
}

impl EventSource {
    /// The next event. `None` if the stream ended, or the connection was lost.
    pub(super) async fn next(&mut self) -> Option<ServerSentEvent> {
        loop {
            if let Some(end) = self.buffer.windows(2).position(|pair| pair == b"\n\n") {
                let block: Vec<u8> = self.buffer.drain(..end + 2).collect();
                let block = String::from_utf8_lossy(&block).into_owned();
                let field = |name: &str| block.lines().find_map(|line| line.strip_prefix(name)).map(str::to_owned);
                if let Some(id) = field("id: ") {
                    let [name, data] = ["event: ", "data: "].map(|name| field(name).unwrap_or_default());
                    return Some(ServerSentEvent { name, id, data });
                }
                continue;
            }
            if self.buffer.len() > MAX_RESPONSE_SIZE {
                return None;
            }
            let frame = poll_fn(|cx| Pin::new(&mut self.body).poll_frame(cx));
            let frame = timeout(EVENT_STREAM_TIMEOUT, frame).await.ok()??.ok()?;
            if let Ok(data) = frame.into_data() {
                self.buffer.extend_from_slice(&data);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::printer::table;
    use super::*;
    use hivemind_api::model::Services;

    /// A service whose texts set the terminal title, clear the screen and add a table row.
    const ATTACK: &str = r#"{"services":[{"name":"web\u001b]0;pwned\u0007\u001b[2J\nmail  web1  reachable","host":"evil","member_id":"1.1","port":80,
        "tags":["\u009b31m","\u202egnp"],"addresses":["10.0.0.1"],"state":"reachable",
        "status":"passing","weight":1,"served":true}],"total":1,"complete":true}"#;

    #[test]
    fn texts_of_other_hosts_cannot_control_the_terminal_or_forge_table_rows() {
        let mut client = ApiClient::for_socket(Path::new("/run/socket"));
        let format = |client: &ApiClient| {
            let services: Services = client.parse(ATTACK.as_bytes()).unwrap();
            let row = |one: &hivemind_api::model::ServiceInstance| vec![one.name.clone(), one.tags.join(",")];
            table(&["SERVICE", "TAGS"], &services.services.iter().map(row).collect::<Vec<_>>())
        };
        let lines = format(&client);
        assert_eq!(lines.lines().count(), 2);
        assert!(!lines.replace('\n', "").contains(is_control), "{lines:?}");
        client.keeps_controls = true;
        assert!(format(&client).contains('\u{1b}'), "JSON output needs the original text");
    }
}
