//! The record of a webhook.

use std::net::IpAddr;

use bytes::Bytes;
use data_encoding::HEXLOWER;
use hivemind_api::registry::{Endpoint, EntryName, HIDDEN, JsonObject, hide_password};
use hivemind_client::internal::{PROBLEM_HOOK_CONSUMERS, PROBLEM_HOOK_KEYS};
use hivemind_core::ids::NodeName;
use hivemind_core::regions::{
    ConsumerConfig, Record, Revision, StreamName, Subject, SubjectFilter,
};
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::access::{CredentialId, Right};
use hivemind_pki::node_keys::Ed25519Keys;
use ring::hmac;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use thiserror::Error;

use super::problem_filter::{ProblemFilter, ProblemFilterError};
use super::receiver_url::{ReceiverUrl, ReceiverUrlError};
use super::secrets::{HookSecrets, MissingSecret, SecretError};

/// The field with what hivemind remembers besides the fields of the client. Responses do not
/// contain it.
const STATE: &str = "@state";
/// The field of a parked hook with the reason, in responses. Clients can send it back, but it has
/// no effect.
const PARKED: &str = "parked";
/// The names of consumers of webhooks start with this.
const CONSUMER_PREFIX: &str = "web-hook-";
/// Follows the key of a hook for problems in the key of its ledger.
const LEDGER_SUFFIX: &str = "/reported";
/// If a deliverer does not finish a record within this time, another one can get it.
const ACK_TIMEOUT_MS: u64 = 20_000;

/// A webhook.
#[derive(Clone, Debug, PartialEq)]
pub struct WebHook {
    /// The entry whose changes it reports, such as `app/dm`. Or [`WebHook::PROBLEMS`].
    resource: String,
    /// The last part of its URL.
    id: String,
    /// What the client has sent, without the secrets.
    fields: JsonObject,
    state: State,
    /// The revision of its record. 0 if it was not written yet.
    pub revision: Revision,
}

/// How a webhook was registered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    /// The scheme and host with which the client has reached hivemind. Notifications repeat them.
    pub base_url: String,
    /// The member that delivers. `None`: a voter does.
    pub member: Option<NodeName>,
}

/// What hivemind remembers of a hook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct State {
    #[serde(flatten)]
    origin: Origin,
    /// When it was registered, or continued after it was parked. In milliseconds since 1970.
    since_ms: u64,
    /// Set if the client was on the same machine as the member, so that `localhost` means this
    /// machine. Other clients can write the record as a key, so this is a MAC that only the member
    /// can compute.
    local_proof: Option<String>,
    /// Whether it has a secret. The secret itself is in the consumer, which a client can delete.
    #[serde(default)]
    is_signed: bool,
    /// Why nothing is delivered.
    parked: Option<String>,
    /// The id of the credential that has registered it, in hexadecimal. Earlier versions ignore it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    credential: Option<String>,
}

/// Why a client cannot register a webhook.
#[derive(Debug, Error)]
pub enum WebHookError {
    #[error(
        "it is not a JSON object such as {{\"name\": \"dm-host1\", \"endpoint\": \"http://localhost:4322/web-hooks\"}}"
    )]
    NotAnObject,
    #[error("the field `{field}` is missing, or is not a string")]
    Field { field: &'static str },
    #[error("the field `{STATE}` is reserved")]
    ReservedField,
    #[error("the field `endpoint`: {0}")]
    ReceiverUrl(#[from] ReceiverUrlError),
    #[error("the field `secret`: {0}")]
    Secret(#[from] SecretError),
    #[error(
        "the secret of the hook was deleted with its consumer; register the hook again with its `secret`"
    )]
    LostSecret,
    #[error(transparent)]
    ProblemFilter(#[from] ProblemFilterError),
}

impl WebHook {
    /// The resource of the hooks that report the problems of the cluster.
    pub const PROBLEMS: &str = "problems";
    /// The field in the response to a dry run that says whether the request has other secrets than
    /// the hook.
    pub const NEW_SECRETS: &str = "@new_secrets";

    /// Parses what a client has sent. Also returns the secrets, which the record does not contain.
    /// `id` is that of an existing hook.
    ///
    /// # Errors
    /// `WebHookError` names the field.
    pub fn parse(
        text: &[u8],
        resource: &str,
        id: Option<&str>,
        origin: Origin,
        now: Timestamp,
    ) -> Result<(Self, HookSecrets), WebHookError> {
        let mut fields = JsonObject::parse(text).map_err(|_| WebHookError::NotAnObject)?;
        if fields.contains(STATE) {
            return Err(WebHookError::ReservedField);
        }
        fields.remove(PARKED);
        if resource == WebHook::PROBLEMS {
            ProblemFilter::of(&fields)?.write_to(&mut fields);
        }
        let secret = match fields.remove("secret") {
            None | Some(Value::Null) => None,
            Some(Value::String(secret)) => Some(secret),
            Some(_) => return Err(WebHookError::Field { field: "secret" }),
        };
        let text_of = |field| {
            fields
                .get_str(field)
                .filter(|text| !text.is_empty())
                .ok_or(WebHookError::Field { field })
        };
        let name = text_of("name")?;
        let endpoint = text_of("endpoint")?;
        let url = ReceiverUrl::parse(&endpoint)?;
        let endpoint = hide_password(&endpoint);
        let secrets = HookSecrets::new(secret, &url)?;
        // Applications on several machines can have the same name and URL on `localhost`.
        let machine = match &origin.member {
            Some(member) if url.is_local() => member.as_str(),
            _ => "",
        };
        let id = id.map_or_else(
            || id_of([resource, &name, &endpoint, machine]),
            str::to_owned,
        );
        fields.insert("endpoint", endpoint);
        let state = State {
            origin,
            since_ms: now.0,
            local_proof: None,
            is_signed: false,
            parked: None,
            credential: None,
        };
        Ok((
            WebHook {
                resource: resource.to_owned(),
                id,
                fields,
                state,
                revision: Revision(0),
            },
            secrets,
        ))
    }

    /// The hook of a record. `None` if the record is something else.
    pub fn of(record: &Record) -> Option<Self> {
        WebHook::from_parts(record.subject.as_str(), &record.body, record.revision)
    }

    /// The hook with this key and value.
    pub fn from_parts(key: &str, value: &[u8], revision: Revision) -> Option<Self> {
        let (resource, id) = key.split_once("/web-hooks/")?;
        let is_entry = matches!(resource.split_once('/'), Some(("app" | "srv", name)) if EntryName::new(name).is_ok());
        if !(is_entry || resource == WebHook::PROBLEMS) || EntryName::new(id).is_err() {
            return None;
        }
        let mut fields = JsonObject::parse(value).ok()?;
        let state = serde_json::from_value(fields.remove(STATE)?).ok()?;
        Some(WebHook {
            resource: resource.to_owned(),
            id: id.to_owned(),
            fields,
            state,
            revision,
        })
    }

    /// The filter for the records of all hooks, or of those of one resource.
    pub fn all(resource: Option<&str>) -> SubjectFilter {
        let filter = match resource {
            Some(resource) => format!("{resource}/web-hooks/*"),
            None => format!("*/*/web-hooks/* {PROBLEM_HOOK_KEYS}*"),
        };
        SubjectFilter::new(&filter).expect("the names of entries are valid in subjects")
    }

    /// The key of a hook.
    pub fn key_of(resource: &str, id: &str) -> String {
        format!("{resource}/web-hooks/{id}")
    }

    /// Its key in the table of hooks.
    pub fn key(&self) -> Subject {
        Subject::new(&WebHook::key_of(&self.resource, &self.id))
            .expect("the names of entries are valid in subjects, and short enough")
    }

    /// The key that has what a hook for problems has reported.
    pub(crate) fn ledger_key(&self) -> Subject {
        WebHook::dependent_key(&self.key()).expect("only a hook for problems has a reporter")
    }

    /// Whether a key of the registry is a [ledger](WebHook::ledger_key).
    pub(crate) fn is_ledger_key(key: &str) -> bool {
        key.starts_with(PROBLEM_HOOK_KEYS) && key.ends_with(LEDGER_SUFFIX)
    }

    /// The further key that must be deleted with the hook that has this key.
    pub fn dependent_key(key: &Subject) -> Option<Subject> {
        if key.as_str().starts_with(PROBLEM_HOOK_KEYS) {
            Subject::new(&format!("{key}{LEDGER_SUFFIX}")).ok()
        } else {
            None
        }
    }

    /// Whether it reports problems, and not the changes of an entry.
    pub fn is_for_problems(&self) -> bool {
        self.resource == WebHook::PROBLEMS
    }

    /// `None` if it is not a valid hook for problems.
    pub(super) fn problem_filter(&self) -> Option<ProblemFilter> {
        if self.is_for_problems() {
            ProblemFilter::of(&self.fields).ok()
        } else {
            None
        }
    }

    /// The permission on the registry that a host needs to deliver the hooks of a resource. Reading
    /// with a consumer is a write.
    pub fn needed_right(resource: &str) -> Right {
        if resource == WebHook::PROBLEMS {
            Right::Admin
        } else {
            Right::Write
        }
    }

    /// Its id, which is unique for its resource.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// The path of the entry that it watches.
    pub fn resource(&self) -> &str {
        &self.resource
    }

    /// The origin of the request that created the hook.
    pub fn origin(&self) -> &Origin {
        &self.state.origin
    }

    /// The value of its record.
    pub fn body(&self) -> Bytes {
        let mut fields = self.fields.clone();
        fields.insert(
            STATE,
            serde_json::to_value(&self.state).expect("its keys are strings"),
        );
        fields.to_string().into()
    }

    /// The hook as clients get it.
    pub fn answer(&self) -> JsonObject {
        let mut fields = self.fields.clone();
        if let Some(reason) = &self.state.parked {
            fields.insert(PARKED, reason.as_str());
        }
        fields
    }

    /// The name that its creator gave it. May be empty.
    pub fn name(&self) -> String {
        self.fields.get_str("name").unwrap_or_default()
    }

    /// The beginning of its name, for messages of limited length.
    pub(crate) fn short_name(&self) -> String {
        self.name().chars().take(64).collect()
    }

    /// Its URL, without credentials.
    pub fn url(&self) -> Result<ReceiverUrl, ReceiverUrlError> {
        ReceiverUrl::parse(&self.fields.get_str("endpoint").unwrap_or_default())
    }

    /// Where the *query* begins: the end of the URL, which can be a password. It follows the `?`.
    ///
    /// For a hook for problems, it includes the path, because chats have their secret there.
    fn query_start(&self, endpoint: &str) -> Option<usize> {
        let separators: &[char] = if self.is_for_problems() {
            &['/', '?']
        } else {
            &['?']
        };
        let host_start = endpoint
            .find("://")
            .map_or(0, |scheme_end| scheme_end + "://".len());
        Some(host_start + endpoint[host_start..].find(separators)? + 1)
    }

    fn query(&self) -> Option<String> {
        let endpoint = self.fields.get_str("endpoint")?;
        Some(endpoint[self.query_start(&endpoint)?..].to_owned()).filter(|query| !query.is_empty())
    }

    fn replace_query(&mut self, query: &str) {
        let endpoint = self.fields.get_str("endpoint").unwrap_or_default();
        if let Some(start) = self.query_start(&endpoint) {
            self.fields
                .insert("endpoint", format!("{}{query}", &endpoint[..start]));
        }
    }

    /// Whether its URL has `***` in place of the query.
    pub(crate) fn hides_query(&self) -> bool {
        self.query().as_deref() == Some(HIDDEN)
    }

    /// Whether its URL has a query, hidden or not.
    pub fn has_query(&self) -> bool {
        self.query().is_some()
    }

    /// Whether its record shows the query of its URL, which can have a secret.
    pub fn shows_query(&self) -> bool {
        self.query().is_some_and(|query| query != HIDDEN)
    }

    /// Moves the query of its URL to the secrets.
    pub fn hide_query(&mut self, secrets: &mut HookSecrets) {
        if let Some(query) = self.query().filter(|query| query != HIDDEN) {
            secrets.set_query(query, self.url().ok().as_ref());
            self.replace_query(HIDDEN);
        }
    }

    /// The reverse of [`WebHook::hide_query`]. The query stays hidden if the secrets lack it, or
    /// are for another server.
    #[must_use]
    pub fn with_query(mut self, secrets: &HookSecrets) -> Self {
        if let Some(query) = &secrets.query
            && self.hides_query()
            && self.url().is_ok_and(|url| secrets.are_for(&url))
        {
            self.replace_query(query);
        }
        self
    }

    /// If the client has sent `***` as the query, takes the query of the replaced hook.
    ///
    /// # Errors
    /// That hook has no known query, or has another server.
    pub fn keep_query_of(self, former: Option<&WebHook>) -> Result<Self, MissingSecret> {
        let mut secrets = HookSecrets::default();
        if let Some(former) = former {
            former.clone().hide_query(&mut secrets);
        }
        Some(self.with_query(&secrets))
            .filter(|hook| !hook.hides_query())
            .ok_or(MissingSecret)
    }

    /// The credential that has registered it. `None`: the client had none, or an earlier version
    /// has registered it.
    pub fn credential(&self) -> Option<CredentialId> {
        u64::from_str_radix(self.state.credential.as_deref()?, 16)
            .ok()
            .map(CredentialId)
    }

    /// Lets the hook stop when this credential is revoked.
    pub fn set_credential(&mut self, credential: Option<CredentialId>) {
        self.state.credential = credential.map(|id| id.to_string());
    }

    /// Whether the credential that has registered it does not exist any more.
    pub fn is_revoked(&self, view: &View) -> bool {
        self.credential()
            .is_some_and(|id| !view.cluster_state.credentials().contains_key(&id))
    }

    /// When the credential that has registered it expired. `None` if that is valid, or was deleted.
    pub(super) fn credential_expiry(&self, view: &View) -> Option<Timestamp> {
        let known = view
            .cluster_state
            .credential_table()
            .get(self.credential()?)?;
        if known.is_active {
            return None;
        }
        Some(known.terms.lifetime?.end)
    }

    /// If the name and URL are still the same, the hook stays at the node where it was registered:
    /// `localhost` means that machine. Returns whether it is.
    pub fn keep_origin_of(&mut self, former: &WebHook) -> bool {
        let is_same = ["name", "endpoint"]
            .iter()
            .all(|field| self.fields.get(field) == former.fields.get(field));
        if is_same {
            self.state = State {
                since_ms: self.state.since_ms,
                parked: None,
                ..former.state.clone()
            };
        }
        is_same
    }

    /// Remembers whether the hook has a secret. `former` is the hook that it replaces.
    ///
    /// # Errors
    /// `WebHookError::LostSecret`: the receiver would get notifications without a signature.
    pub fn set_secrets(
        &mut self,
        secrets: &HookSecrets,
        former: Option<&WebHook>,
    ) -> Result<(), WebHookError> {
        self.state.is_signed = secrets.signing_key().is_some();
        if former.is_some_and(|former| former.lacks_secret(secrets)) {
            Err(WebHookError::LostSecret)
        } else {
            Ok(())
        }
    }

    /// Whether the hook was registered with a secret that these secrets lack.
    pub(crate) fn lacks_secret(&self, secrets: &HookSecrets) -> bool {
        self.state.is_signed && secrets.signing_key().is_none()
    }

    /// Marks the hook as registered by a client on the machine of the node with these keys.
    pub fn set_local(&mut self, keys: &Ed25519Keys) {
        self.state.local_proof =
            Some(HEXLOWER.encode(hmac::sign(&proof_key(keys), &self.proven_text()).as_ref()));
    }

    /// Whether the node with these keys has called [`WebHook::set_local`] for this URL.
    pub(crate) fn is_local(&self, keys: &Ed25519Keys) -> bool {
        let proof = self
            .state
            .local_proof
            .as_ref()
            .and_then(|proof| HEXLOWER.decode(proof.as_bytes()).ok());
        proof.is_some_and(|proof| {
            hmac::verify(&proof_key(keys), &self.proven_text(), &proof).is_ok()
        })
    }

    fn proven_text(&self) -> Vec<u8> {
        format!(
            "local web-hook {} {} {}",
            self.key(),
            self.fields.get_str("endpoint").unwrap_or_default(),
            self.name()
        )
        .into_bytes()
    }

    /// When it was registered, or continued.
    pub(crate) fn since(&self) -> Timestamp {
        Timestamp(self.state.since_ms)
    }

    pub(crate) fn is_parked(&self) -> bool {
        self.state.parked.is_some()
    }

    /// The last error of a parked hook.
    pub(crate) fn parked_reason(&self) -> Option<&str> {
        self.state.parked.as_deref()
    }

    /// The same hook, which waits for an administrator.
    pub(crate) fn parked(mut self, reason: String) -> Self {
        self.state.parked = Some(reason);
        self
    }

    /// The name of its consumer.
    pub fn consumer(&self) -> StreamName {
        let id = id_of([&self.resource, &self.id, "", ""]);
        let prefix = if self.is_for_problems() {
            PROBLEM_HOOK_CONSUMERS
        } else {
            CONSUMER_PREFIX
        };
        StreamName::new(&format!("{prefix}{id}")).expect("hexadecimal digits are valid")
    }

    /// Whether a consumer belongs to a webhook.
    pub fn owns_consumer(name: &StreamName) -> bool {
        name.as_str().starts_with(CONSUMER_PREFIX)
    }

    /// The settings of its consumer: all changes of the entry. The hosts of a service and its
    /// leader belong to the service.
    pub fn consumer_config(&self, secrets: &HookSecrets) -> ConsumerConfig {
        let resource = &self.resource;
        let filter = if resource.starts_with("srv/") {
            format!("{resource} {resource}/*")
        } else {
            resource.clone()
        };
        ConsumerConfig {
            filter: SubjectFilter::new(&filter)
                .expect("the names of entries are valid in filters, and short enough"),
            ack_timeout_ms: ACK_TIMEOUT_MS,
            max_attempts: 0,
            max_pending: 256,
            secret: Some(secrets.to_reader_secret()),
        }
    }

    /// Whether its base URL leads to the node where it was registered, and not for example to a
    /// load balancer.
    pub(crate) fn names_its_node(&self) -> bool {
        let Origin {
            base_url,
            member: Some(member),
        } = self.origin()
        else {
            return false;
        };
        let is_node = |url: Endpoint| {
            url.is_local()
                || url.host.parse::<IpAddr>().is_ok()
                || url.host.split('.').next() == Some(member.as_str())
        };
        Endpoint::parse(base_url).is_some_and(is_node)
    }

    /// The body of a notification about a changed record, which clients can read at `base_url`.
    pub(crate) fn notification(&self, base_url: &str, changed: &str) -> String {
        serde_json::json!({ "name": self.name(), "uri": format!("{base_url}/{changed}") })
            .to_string()
    }
}

fn proof_key(keys: &Ed25519Keys) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, keys.pkcs8())
}

/// An id that is the same for the same parts, so that an application can register again at each
/// start.
fn id_of(parts: [&str; 4]) -> String {
    let mut context = ring::digest::Context::new(&ring::digest::SHA256);
    for part in parts {
        context.update(&(part.len() as u64).to_be_bytes());
        context.update(part.as_bytes());
    }
    HEXLOWER.encode(&context.finish().as_ref()[..8])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_web_hooks_is_as_released() {
        let state = r#"{"base_url": "http://a", "member": "web1", "since_ms": 7, "local_proof": "p", "is_signed": true, "parked": "gone"}"#;
        let state = serde_json::to_vec(&serde_json::from_str::<State>(state).unwrap()).unwrap();
        let format = hivemind_types::testing::Format::new("web-hook", 1_u8)
            .with::<super::super::secrets::HookSecrets>("Secrets");
        format.with_bytes("state", state).assert_unchanged();
    }

    fn origin() -> Origin {
        Origin {
            base_url: "http://localhost:6553".to_owned(),
            member: NodeName::new("web1").ok(),
        }
    }

    fn parse(text: &str) -> Result<(WebHook, HookSecrets), WebHookError> {
        WebHook::parse(text.as_bytes(), "srv/dm", None, origin(), Timestamp(7))
    }

    fn stored(hook: &WebHook) -> WebHook {
        let record = Record {
            revision: Revision(0),
            subject: hook.key(),
            body: hook.body(),
            author: "test".into(),
            time: Timestamp(0),
            expires: None,
            is_deletion: false,
        };
        WebHook::of(&record).expect("the record of a hook")
    }

    #[test]
    fn a_hook_keeps_the_fields_of_the_client_and_hides_secrets() {
        let secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
        let sent = format!(
            r#"{{"name":"a","endpoint":"http://u:p@h:1/x","secret":"{secret}","team":[1],"parked":"x"}}"#
        );
        let (hook, secrets) = parse(&sent).unwrap();
        assert!(secrets.signing_key().is_some());
        assert_eq!(secrets.credentials.as_deref(), Some("u:p"));
        assert_eq!(stored(&hook), hook);
        assert!(
            !["whsec", "u:p"]
                .iter()
                .any(|secret| String::from_utf8_lossy(&hook.body()).contains(secret))
        );
        assert_eq!(
            hook.answer().to_string(),
            r#"{"endpoint":"http://***@h:1/x","name":"a","team":[1]}"#
        );
        assert_eq!(
            hook.notification(&origin().base_url, "srv/dm/host1"),
            r#"{"name":"a","uri":"http://localhost:6553/srv/dm/host1"}"#
        );
        assert_eq!(
            stored(&hook.clone().parked("it is off".to_owned()))
                .answer()
                .get("parked"),
            Some("it is off".into())
        );
        // The CLI reads a hook, and sends it back.
        let (again, unsent) = WebHook::parse(
            hook.answer().to_string().as_bytes(),
            "srv/dm",
            Some(hook.id()),
            origin(),
            Timestamp(8),
        )
        .unwrap();
        assert_eq!(
            (
                again.fields,
                unsent.or(secrets.clone(), Timestamp(8)).unwrap()
            ),
            (hook.fields, secrets)
        );
    }

    #[test]
    fn the_same_name_and_endpoint_are_the_same_hook() {
        let id = |name: &str, endpoint: &str| {
            let (hook, _) =
                parse(&format!(r#"{{"name":"{name}","endpoint":"{endpoint}"}}"#)).unwrap();
            (hook.key(), hook.consumer())
        };
        assert_eq!(id("a", "http://h/"), id("a", "http://h/"));
        assert_ne!(id("a", "http://h/"), id("b", "http://h/"));
        assert_ne!(id("a", "http://h/"), id("a", "http://h/2"));
        let at = |member: &str, endpoint: &str| {
            let origin = Origin {
                member: NodeName::new(member).ok(),
                ..origin()
            };
            let text = format!(r#"{{"name":"a","endpoint":"{endpoint}"}}"#);
            WebHook::parse(text.as_bytes(), "app/dm", None, origin, Timestamp(7))
                .unwrap()
                .0
        };
        assert_eq!(at("web1", "http://h/").key(), at("web2", "http://h/").key());
        assert_ne!(
            at("web1", "http://localhost/").key(),
            at("web2", "http://localhost/").key(),
            "two programs"
        );
        // The CLI resumes it through any node.
        let mut resumed = at("web2", "http://localhost/");
        assert!(
            resumed.keep_origin_of(&at("web1", "http://localhost/"))
                && !resumed.keep_origin_of(&at("web1", "http://h/"))
        );
        assert_eq!(resumed.origin().member, NodeName::new("web1").ok());
    }

    #[test]
    fn only_the_node_can_mark_a_url_as_local() {
        let keys = Ed25519Keys::generate().unwrap();
        let other = Ed25519Keys::generate().unwrap();
        let (mut hook, _) = parse(r#"{"name":"a","endpoint":"http://localhost:1/"}"#).unwrap();
        assert!(!hook.is_local(&keys));
        hook.set_local(&keys);
        assert!(stored(&hook).is_local(&keys) && !hook.is_local(&other));
        hook.fields.insert("endpoint", "http://localhost:22/");
        assert!(!hook.is_local(&keys));
        assert_eq!(
            WebHook::from_parts(
                &format!("srv/{}/web-hooks/a", "x".repeat(300)),
                &hook.body(),
                Revision(1)
            ),
            None
        );
    }

    #[test]
    fn invalid_hooks_are_refused_with_the_field() {
        for text in ["", "{", "[]", "\"x\""] {
            assert!(
                matches!(parse(text), Err(WebHookError::NotAnObject)),
                "{text}"
            );
        }
        let field = |text: &str| match parse(text) {
            Err(WebHookError::Field { field }) => field,
            result => panic!("{result:?}"),
        };
        assert_eq!(field(r#"{"endpoint":"http://h/"}"#), "name");
        assert_eq!(field(r#"{"name":1,"endpoint":"http://h/"}"#), "name");
        assert_eq!(field(r#"{"name":"a"}"#), "endpoint");
        assert_eq!(
            field(r#"{"name":"a","endpoint":"http://h/","secret":1}"#),
            "secret"
        );
        assert!(matches!(
            parse(r#"{"name":"a","endpoint":"ftp://h/"}"#),
            Err(WebHookError::ReceiverUrl(_))
        ));
        assert!(matches!(
            parse(r#"{"name":"a","endpoint":"http://h/","secret":"short"}"#),
            Err(WebHookError::Secret(_))
        ));
        assert!(matches!(
            parse(r#"{"name":"a","endpoint":"http://h/","@state":{}}"#),
            Err(WebHookError::ReservedField)
        ));
    }
}
