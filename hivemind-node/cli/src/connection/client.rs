//! Sends the requests of the tool with `hivemind_client`, and turns their failures into messages and exit statuses.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_api::model::{ApiErrorBody, ApiErrorKind};
use hivemind_api::{FAIL_FAST, PREFER_COMPLETE, STALE_SINCE};
use hivemind_client::{
    ApiRequest, Endpoint, EventSource, ExchangeError, HttpClient, Limits, MAX_RESPONSE_BYTES, RegionClient, Response, ServerAddress,
    ServerSentEvent,
};
use hivemind_core::printable::{Printable, is_control};
use hivemind_core::wire::region::RegionName;
use http::{HeaderName, HeaderValue, Method, StatusCode, header};
use ring::rand::{SecureRandom as _, SystemRandom};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::credential_file::CredentialFile;
use super::server_address::{ServerArgs, explain, find_address};
use crate::error::CliError;
use crate::legacy_names::{decline_former_names, note_former_names};
use crate::terminal::printer::{Printer, write_stderr};
use crate::terminal::progress::ProgressLine;

/// Each request has a new connection. On one that the node has just closed, the outcome of a change would be unknown.
const LIMITS: Limits = Limits { connect: TIMEOUT, response: TIMEOUT, bytes: MAX_RESPONSE_BYTES, idle_connections: 0 };
const TIMEOUT: Duration = Duration::from_secs(20);
/// The timeout for a backup, which can have gigabytes.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_mins(11);
const DOWNLOAD_LIMITS: Limits = Limits { connect: DOWNLOAD_TIMEOUT, response: DOWNLOAD_TIMEOUT, bytes: usize::MAX, ..LIMITS };

/// The header with the id of the last received event (HTML standard, section 9.2.4).
const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
const JSON: &str = "application/json";
const EVENT_STREAM: &str = "text/event-stream";

/// How often a change of records is sent if its response is lost.
const WRITE_ATTEMPTS: u32 = 3;
/// How long the tool waits for a node that has died during a request, and the time between its attempts.
const RESTART_PATIENCE: Duration = Duration::from_secs(30);
const RESTART_POLL: Duration = Duration::from_millis(250);

/// What a request changes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Effect {
    Nothing,
    /// The state of the cluster, or of a host.
    Action,
    /// Records or streams. The request has an `Idempotency-Key`, and is sent up to this number of times if its response is lost.
    Write {
        attempts: u32,
    },
}

/// Parses JSON, and stores the result. Code that takes this instead of a type parameter is compiled only once.
type Parser<'a> = &'a mut (dyn FnMut(&[u8]) -> serde_json::Result<()> + Send);

/// An object, and its revision for conditional requests.
pub(crate) struct Found<T> {
    pub(crate) value: T,
    pub(crate) revision: u64,
}

/// A client for one node.
#[derive(Clone)]
pub(crate) struct ApiClient {
    endpoint: Arc<Endpoint>,
    credential: Option<Arc<CredentialFile>>,
    /// Whether to keep control characters in responses: JSON output escapes them itself.
    keeps_controls: bool,
    region: Option<RegionName>,
}

impl ApiClient {
    /// A client for the node that the arguments, the environment or the settings file name, in this order.
    pub(crate) fn new(args: &ServerArgs, printer: &Printer) -> Result<Self, CliError> {
        let file = args.credential_file.clone().or_else(|| std::env::var_os("HIVEMIND_CREDENTIAL_FILE").map(PathBuf::from));
        let credential = file.map(CredentialFile::open).transpose()?.map(Arc::new);
        Ok(ApiClient {
            endpoint: Endpoint::new(find_address(args, printer)?).into(),
            credential,
            keeps_controls: printer.json,
            region: None,
        })
    }

    /// A client for the node with this Unix socket.
    pub(crate) fn for_socket(path: &Path) -> Self {
        ApiClient {
            endpoint: Endpoint::new(ServerAddress::Socket(path.to_owned())).into(),
            credential: None,
            keeps_controls: false,
            region: None,
        }
    }

    /// Reads and writes records of this region. Default: `global`.
    pub(crate) fn with_region(self, region: Option<&RegionName>) -> Self {
        ApiClient { region: region.cloned(), ..self }
    }

    /// Texts in responses keep their control characters, because a program gets them.
    pub(crate) fn with_exact_texts(self) -> Self {
        ApiClient { keeps_controls: true, ..self }
    }

    /// The client of the library, for the same node, credential and region.
    pub(crate) fn library(&self) -> Result<RegionClient, CliError> {
        let http = HttpClient::of_endpoint(Arc::clone(&self.endpoint), self.secret().as_deref());
        let region = self.region.as_ref().map_or(RegionName::GLOBAL, RegionName::as_str);
        Ok(http.map_err(|error| CliError::Usage(error.to_string()))?.region(region))
    }

    pub(crate) fn has_credential(&self) -> bool {
        self.credential.is_some()
    }

    /// The secret that the next request sends.
    pub(crate) fn secret(&self) -> Option<String> {
        self.credential.as_deref().map(CredentialFile::secret)
    }

    /// Whether a path has anything. Other errors are left to the request that reads it.
    pub(crate) async fn exists(&self, path: &str) -> Result<bool, CliError> {
        Ok(self.send(get_request(path, JSON), LIMITS, None).await?.status != StatusCode::NOT_FOUND)
    }

    /// Sends a GET request.
    pub(crate) async fn get<T: DeserializeOwned + Send>(&self, path: &str) -> Result<T, CliError> {
        self.fetch(get_request(path, JSON), Effect::Nothing).await
    }

    /// Gets what the node knows itself, without a request to another one. `None` if it does not know the object.
    pub(crate) async fn find_locally<T: DeserializeOwned + Send>(&self, path: &str) -> Result<Option<T>, CliError> {
        let response = self.send(ApiRequest::new(Method::GET, path.to_owned()), LIMITS, None).await?;
        if response.status == StatusCode::NOT_FOUND {
            return Ok(None);
        }
        let body = self.expect_ok(response).await?.read().await;
        body.and_then(|body| parse(&body, self.keeps_controls)).map(Some).map_err(|error| self.invalid_response(&error, None))
    }

    /// Sends a POST request.
    pub(crate) async fn post<T: DeserializeOwned + Send>(&self, path: &str, body: &impl Serialize) -> Result<T, CliError> {
        self.fetch(ApiRequest::new(Method::POST, path.to_owned()).json(body), Effect::Action).await
    }

    /// Sends a POST request that changes nothing.
    pub(crate) async fn query<T: DeserializeOwned + Send>(&self, path: &str, body: &impl Serialize) -> Result<T, CliError> {
        self.fetch(ApiRequest::new(Method::POST, path.to_owned()).json(body), Effect::Nothing).await
    }

    /// Sends a change of records, again if its response is lost. The node must recognize it by the header `Idempotency-Key`.
    pub(crate) async fn write<T: DeserializeOwned + Send>(&self, request: ApiRequest) -> Result<T, CliError> {
        self.fetch(request, Effect::Write { attempts: WRITE_ATTEMPTS }).await
    }

    /// Like [`write`](Self::write), but after a lost response it waits for the node to restart. Only that node knows what it has received.
    /// If the node `has_answered` before, it also waits if there is no connection.
    pub(crate) async fn write_across_restart<T: DeserializeOwned + Send>(
        &self,
        request: ApiRequest,
        has_answered: bool,
    ) -> Result<T, CliError> {
        let request = request.idempotency_key(random_id()?);
        let mut result: Result<T, CliError> = self.fetch(request.clone(), Effect::Action).await;
        let first_result = Instant::now();
        loop {
            let is_unknown = matches!(result, Err(CliError::ResultUnknown(_)));
            let is_away = has_answered && matches!(result, Err(CliError::NoAnswer(_)));
            if !(is_unknown || is_away) || first_result.elapsed() >= RESTART_PATIENCE {
                return result;
            }
            sleep(RESTART_POLL).await;
            let next: Result<T, CliError> = self.fetch(request.clone(), Effect::Action).await;
            // An error says nothing about an earlier attempt.
            if next.is_ok() || !is_unknown {
                result = next;
            }
        }
    }

    /// Sends a change of regions, streams or consumers, which cannot be repeated.
    pub(crate) async fn write_once<T: DeserializeOwned + Send>(&self, request: ApiRequest) -> Result<T, CliError> {
        self.fetch(request, Effect::Write { attempts: 1 }).await
    }

    /// Gets an object with a revision. `None` if it does not exist.
    pub(crate) async fn find_content(&self, path: &str) -> Result<Option<Found<Bytes>>, CliError> {
        let lost = |reason: String| self.lost_response(&reason, None);
        let response = self.send(get_request(path, JSON), LIMITS, None).await?;
        if response.status == StatusCode::NOT_FOUND {
            let problem: ApiErrorBody = response.read().await.and_then(|body| parse(&body, false)).map_err(lost)?;
            return if problem.error_kind() == Some(ApiErrorKind::NotFound) { Ok(None) } else { Err(problem.into()) };
        }
        let response = self.expect_ok(response).await?;
        let revision = response.headers.get(header::ETAG).and_then(|tag| tag.to_str().ok()?.trim_matches('"').parse().ok());
        let revision = revision.ok_or_else(|| self.lost_response("the response has no revision", None))?;
        Ok(Some(Found { value: response.read().await.map_err(lost)?, revision }))
    }

    /// Gets records as JSON.
    pub(crate) async fn get_records<T: DeserializeOwned + Send>(&self, path: &str) -> Result<T, CliError> {
        parse(&self.get_content(path, JSON).await?, self.keeps_controls).map_err(|error| self.invalid_response(&error, None))
    }

    /// Like [`get_records`](Self::get_records), but texts keep their control characters.
    pub(crate) async fn get_exact_records<T: DeserializeOwned + Send>(&self, path: &str) -> Result<T, CliError> {
        parse(&self.get_content(path, JSON).await?, true).map_err(|error| self.invalid_response(&error, None))
    }

    /// Like [`get_exact_records`](Self::get_exact_records), but never from a copy that may be old: a change depends on the answer.
    pub(crate) async fn get_current_records<T: DeserializeOwned + Send>(&self, path: &str) -> Result<T, CliError> {
        let _progress = self.progress();
        let response = self.expect_ok(self.send(get_request(path, JSON), LIMITS, None).await?).await?;
        response.read().await.and_then(|body| parse(&body, true)).map_err(|error| self.invalid_response(&error, None))
    }

    /// Gets records in this media type. If no voter answers, gets those that the node has copied, and says so.
    pub(crate) async fn get_content(&self, path: &str, accept: &'static str) -> Result<Bytes, CliError> {
        let _progress = self.progress();
        let mut response = self.send(failing_fast(get_request(path, accept)), LIMITS, None).await?;
        if response.status == StatusCode::SERVICE_UNAVAILABLE {
            let problem = response.read().await.and_then(|body| parse::<ApiErrorBody>(&body, false));
            let is_lost = problem.as_ref().is_ok_and(ApiErrorBody::is_about_lost_records);
            let error = problem.map_or_else(|_| self.foreign_response(StatusCode::SERVICE_UNAVAILABLE, None), CliError::from);
            // The voters have answered, and a copy may have an older value.
            if is_lost {
                return Err(error);
            }
            response = self.send(get_request(&with_parameter(path, "consistency=local"), accept), LIMITS, None).await?;
            if response.status == StatusCode::SERVICE_UNAVAILABLE {
                // It may say why the copy cannot answer.
                return Err(self.error_of_response(response, None).await);
            }
            if !response.headers.contains_key(STALE_SINCE) {
                write_stderr("no majority of the voters answers; this is what one of them knows, and newer changes may be missing\n");
            }
        }
        if let Some(time) = response.headers.get(STALE_SINCE).and_then(|time| time.to_str().ok()) {
            write_stderr(&format!("no voter answers; this is what {self} knew at {time}\n"));
        }
        self.expect_ok(response).await?.read().await.map_err(|error| self.invalid_response(&error, None))
    }

    /// Sends a POST request that changes nothing and whose response is a file.
    pub(crate) async fn download(&self, path: &str, body: &impl Serialize) -> Result<Response<'_>, CliError> {
        let accept = HeaderValue::from_static("application/octet-stream");
        let request = ApiRequest::new(Method::POST, path.to_owned()).header(header::ACCEPT, accept).json(body);
        let _progress = self.progress();
        let response = self.send(request, DOWNLOAD_LIMITS, None).await?;
        self.expect_ok(response).await
    }

    /// Opens a stream of server-sent events. It starts after the event with the id `last_id`, or with the next event.
    pub(crate) async fn stream(&self, path: &str, last_id: Option<&str>) -> Result<EventSource, CliError> {
        self.open_stream(get_request(path, EVENT_STREAM), last_id).await
    }

    /// Like [`stream`](Self::stream), but fails at once if the node is offline.
    pub(crate) async fn stream_if_online(&self, path: &str, last_id: Option<&str>) -> Result<EventSource, CliError> {
        self.open_stream(failing_fast(get_request(path, EVENT_STREAM)), last_id).await
    }

    async fn open_stream(&self, mut request: ApiRequest, last_id: Option<&str>) -> Result<EventSource, CliError> {
        if let Some(last_id) = last_id {
            let id = HeaderValue::from_str(last_id).map_err(|_| self.lost_response("the node sent an invalid event id", None))?;
            request = request.header(LAST_EVENT_ID, id);
        }
        let _progress = self.progress();
        Ok(self.expect_ok(self.send(request, LIMITS, None).await?).await?.events())
    }

    /// Sends the request of another program, and returns the response with any status.
    pub(crate) async fn relay(&self, request: ApiRequest) -> Result<Response<'_>, CliError> {
        let check_command = (!request.method.is_safe()).then(|| check_command(&request.path));
        self.send(request, LIMITS, check_command).await
    }

    /// Parses the data of an event.
    pub(crate) fn parse_event<T: DeserializeOwned + Send>(&self, event: &ServerSentEvent) -> Result<T, CliError> {
        parse(event.data.as_bytes(), self.keeps_controls).map_err(|error| self.lost_response(&format!("invalid event: {error}"), None))
    }

    fn progress(&self) -> ProgressLine {
        ProgressLine::start(format!("waiting for {self}"))
    }

    async fn fetch<T: DeserializeOwned + Send>(&self, request: ApiRequest, effect: Effect) -> Result<T, CliError> {
        let mut value = None;
        self.fetch_with(request, effect, &mut store_in(&mut value)).await?;
        Ok(value.expect("the parser has succeeded"))
    }

    /// Sends a request as often as its effect allows, and parses the response.
    async fn fetch_with(&self, request: ApiRequest, effect: Effect, parser: Parser<'_>) -> Result<(), CliError> {
        let check_command = (effect != Effect::Nothing).then(|| check_command(&request.path));
        let (mut request, mut left, mut unknown) = (request.header(header::ACCEPT, HeaderValue::from_static(JSON)), 1, None);
        if let Effect::Write { attempts } = effect {
            request.headers.entry(header::CONTENT_TYPE).or_insert(HeaderValue::from_static(JSON));
            (request, left) = (request.idempotency_key(random_id()?), attempts);
        }
        loop {
            match self.attempt(request.clone(), check_command, parser).await {
                Err(error @ CliError::ResultUnknown(_)) if left > 1 => (left, unknown) = (left - 1, Some(error)),
                // This attempt has changed nothing, but an earlier one may have.
                Err(error @ CliError::NoAnswer(_)) => return Err(unknown.unwrap_or(error)),
                result => return result,
            }
        }
    }

    async fn attempt(&self, request: ApiRequest, check_command: Option<&str>, parser: Parser<'_>) -> Result<(), CliError> {
        let _progress = (!asks_to_wait(&request.path)).then(|| self.progress());
        let response = self.send(request, LIMITS, check_command).await?;
        if !matches!(response.status, StatusCode::OK | StatusCode::CREATED) {
            return Err(self.error_of_response(response, check_command).await);
        }
        let parsed = response.read().await.and_then(|body| parse_with(&body, self.keeps_controls, parser));
        parsed.map_err(|error| self.invalid_response(&error, check_command))
    }

    /// Sends a request once. `check_command` shows whether a change was made; `None` if the request changes nothing.
    async fn send(&self, mut request: ApiRequest, limits: Limits, check_command: Option<&str>) -> Result<Response<'_>, CliError> {
        if let Some(region) = &self.region {
            request.path = with_parameter(&request.path, &format!("region={region}"));
        }
        decline_former_names(&mut request.headers);
        let authorization = self.secret().map(|secret| HeaderValue::from_str(&format!("Bearer {secret}")));
        let authorization = authorization.transpose().map_err(|error| CliError::Usage(error.to_string()))?;
        let sent = self.endpoint.send_patiently(&request, authorization.as_ref(), limits).await;
        sent.inspect(|response| note_former_names(&response.headers)).map_err(|error| match &error {
            ExchangeError::Invalid(_) => CliError::Usage(error.to_string()),
            ExchangeError::Connect(error) => explain(&self.endpoint.address, error),
            // Without a connection, nothing can have changed.
            ExchangeError::ConnectTimeout(_) => self.lost_response(&error.to_string(), None),
            ExchangeError::Closed(_) | ExchangeError::NoResponse(_) => self.lost_response(&error.to_string(), check_command),
        })
    }

    /// Checks the status of the response to a request that changes nothing.
    async fn expect_ok<'a>(&self, response: Response<'a>) -> Result<Response<'a>, CliError> {
        if response.status == StatusCode::OK { Ok(response) } else { Err(self.error_of_response(response, None).await) }
    }

    fn foreign_response(&self, status: StatusCode, check_command: Option<&str>) -> CliError {
        self.lost_response(&format!("not a response of a hivemind node: status {status}"), check_command)
    }

    fn invalid_response(&self, reason: &str, check_command: Option<&str>) -> CliError {
        self.lost_response(&format!("invalid response: {reason}"), check_command)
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
    async fn error_of_response(&self, response: Response<'_>, check_command: Option<&str>) -> CliError {
        let status = response.status;
        let problem = response.read().await.and_then(|body| parse::<ApiErrorBody>(&body, false));
        let may_be_changed = status.is_server_error() || status.is_success();
        problem.map_or_else(|_| self.foreign_response(status, check_command.filter(|_| may_be_changed)), CliError::from)
    }
}

impl std::fmt::Display for ApiClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.endpoint.address.fmt(f)
    }
}

fn get_request(path: &str, accept: &'static str) -> ApiRequest {
    let request = ApiRequest::new(Method::GET, path.to_owned()).header(header::ACCEPT, HeaderValue::from_static(accept));
    request.header(HeaderName::from_static(PREFER_COMPLETE.0), HeaderValue::from_static(PREFER_COMPLETE.1))
}

fn failing_fast(request: ApiRequest) -> ApiRequest {
    request.header(HeaderName::from_static(FAIL_FAST), HeaderValue::from_static("true"))
}

/// Adds `NAME=VALUE` to the query of a path.
pub(crate) fn with_parameter(path: &str, parameter: &str) -> String {
    format!("{path}{}{parameter}", if path.contains('?') { '&' } else { '?' })
}

fn store_in<T: DeserializeOwned + Send>(value: &mut Option<T>) -> impl FnMut(&[u8]) -> serde_json::Result<()> + Send {
    move |json| {
        *value = Some(serde_json::from_slice(json)?);
        Ok(())
    }
}

fn parse<T: DeserializeOwned + Send>(json: &[u8], keeps_controls: bool) -> Result<T, String> {
    let mut value = None;
    parse_with(json, keeps_controls, &mut store_in(&mut value))?;
    Ok(value.expect("the parser has succeeded"))
}

/// Parses JSON from a node. Any member may have written the texts in it. Control characters are escaped for text output, so that they
/// can neither forge lines nor control the terminal.
fn parse_with(json: &[u8], keeps_controls: bool, parser: Parser<'_>) -> Result<(), String> {
    if keeps_controls {
        return parser(json).map_err(|error| error.to_string());
    }
    let mut value = serde_json::from_slice(json).map_err(|error| error.to_string())?;
    escape_controls(&mut value);
    // A position in the escaped text would mislead.
    let without_position = |error: serde_json::Error| error.to_string().replace(&format!(" at line 1 column {}", error.column()), "");
    parser(value.to_string().as_bytes()).map_err(without_position)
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
    if path.starts_with("/api/v1/host/queue") || path.starts_with("/api/v1/host/set-aside") {
        return "hivemind queue show";
    }
    if path.starts_with("/api/v1/host/settings") {
        return "hivemind problems";
    }
    let resource = path.strip_prefix("/api/v1/").and_then(|rest| rest.split('/').next());
    match resource.unwrap_or_default() {
        "tokens" => "hivemind token list",
        "credentials" => "hivemind credential list",
        "timing" => "hivemind timing",
        "grants" => "hivemind grants show",
        "host" => "hivemind services",
        "voters" | "leader" => "hivemind voters list",
        "features" => "hivemind features list",
        "ca" => "hivemind ca show",
        "kv" => "hivemind kv list",
        "purge" => "hivemind kv history KEY",
        "losses" => "hivemind region salvage REGION",
        "streams" => "hivemind stream list",
        "runs" => "hivemind runs",
        "regions" => "hivemind region list",
        _ => "hivemind members",
    }
}

/// A random number that identifies a write or a reader.
pub(crate) fn random_id() -> Result<u128, CliError> {
    let mut bytes = [0; 16];
    SystemRandom::new().fill(&mut bytes).map_err(|_| CliError::Refused("the system has no random numbers".to_owned()))?;
    Ok(u128::from_be_bytes(bytes))
}

/// Whether the node answers only after a change. Then a late response is normal.
fn asks_to_wait(path: &str) -> bool {
    path.split(['?', '&']).skip(1).any(|parameter| parameter.starts_with("wait=") && parameter != "wait=0s")
}

#[cfg(test)]
mod tests {
    use super::*;
    use hivemind_api::model::Services;
    use hivemind_api::text_table::table;

    /// A service whose texts set the terminal title, clear the screen and add a table row.
    const ATTACK: &str = r#"{"services":[{"name":"web\u001b]0;pwned\u0007\u001b[2J\nmail  web1  reachable","host":"evil","member_id":"1.1","port":80,
        "tags":["\u009b31m","\u202egnp"],"addresses":["10.0.0.1"],"state":"reachable",
        "status":"passing","weight":1,"served":true}],"total":1,"complete":true}"#;

    #[test]
    fn texts_of_other_hosts_cannot_control_the_terminal_or_forge_table_rows() {
        let mut client = ApiClient::for_socket(Path::new("/run/socket"));
        let event = ServerSentEvent { name: String::new(), id: String::new(), data: ATTACK.to_owned() };
        let format = |client: &ApiClient| {
            let services: Services = client.parse_event(&event).unwrap();
            let row = |one: &hivemind_api::model::ServiceInstance| vec![one.name.clone(), one.tags.join(",")];
            table(&["SERVICE", "TAGS"], services.services.iter().map(row))
        };
        let lines = format(&client);
        assert_eq!(lines.lines().count(), 2);
        assert!(!lines.replace('\n', "").contains(is_control), "{lines:?}");
        client.keeps_controls = true;
        assert!(format(&client).contains('\u{1b}'), "JSON output needs the original text");
    }
}
