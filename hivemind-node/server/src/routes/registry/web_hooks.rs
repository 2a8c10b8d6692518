//! The webhooks of applications and services, and those for problems.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::response::Response;
use hivemind_api::model::{self, ApiErrorKind, Written};
use hivemind_api::registry::{JsonObject, TABLE};
use hivemind_client::Refusal;
use hivemind_client::internal::requests;
use hivemind_core::groups::AccessError;
use hivemind_core::regions::{NewRecord, ReadStart, Revision, Subject};
use hivemind_core::wire::access::Right;
use hivemind_core::wire::grants::Grant;
use hivemind_core::wire::region::RegionName;
use hivemind_services::web_hooks::{AddressRules, ConnectError, HookSecrets, Origin, WebHook};
use tokio::time::timeout;

use super::{
    APPLICATION, RegistryAccess, SERVICE, bad_path, base_url, delete_entry, name,
    none_without_table, not_found, not_written, read_entry, respond, write_entry, written,
};
use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::operation::{Method, Operation, Route};
use crate::query::parameter::{DRY_RUN, IF_MATCH, IF_NONE_MATCH, Parameter, Rule};
use crate::request::context::{RequestContext, bad_body};
use crate::request::response;
use crate::routes::records::api_error;

/// The maximum time to look up the host of a new webhook. If it takes longer, only the deliveries
/// check the addresses.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum time of a test. The client must get its result before it gives up.
const TEST_TIMEOUT: Duration = Duration::from_secs(8);

const HOOK: Parameter = Parameter::in_path(
    "hook",
    "The id of a webhook.",
    &[Rule::Pattern("^[0-9a-f]{16}$")],
);

/// A request that registers a webhook or changes it.
const fn write_hook(
    method: Method,
    path: &'static str,
    id: &'static str,
    summary: &'static str,
) -> Operation {
    write_entry::<model::WebHook>(method, path, id, summary)
}

/// A web-hook for problems.
#[derive(schemars::JsonSchema)]
#[expect(
    dead_code,
    reason = "it only describes the body, which `WebHook::parse` reads"
)]
struct ProblemHook {
    #[schemars(flatten)]
    hook: model::WebHook,
    /// The lowest severity that is reported. The default is `warning`.
    #[schemars(regex(pattern = "^(notice|warning|critical)$"))]
    severity: Option<String>,
    /// How long a problem must have lasted. The default is 30.
    #[schemars(range(max = 86_400))]
    delay_seconds: Option<u32>,
}

pub(crate) const ROUTES: &[Route] = &[
    read_entry::<BTreeMap<String, model::WebHook>>(
        "/app/{application}/web-hooks",
        "listApplicationWebHooks",
        "The webhooks of an application, by their ids",
    )
    .path_parameters(&[APPLICATION])
    .handled_by(|request| Box::pin(list(request, HookOwner::Application))),
    write_hook(
        Method::Post,
        "/app/{application}/web-hooks",
        "createApplicationWebHook",
        "Send an HTTP request to a URL after each change of an application",
    )
    .path_parameters(&[APPLICATION])
    .handled_by(|request| Box::pin(create(request, HookOwner::Application))),
    read_entry::<model::WebHook>(
        "/app/{application}/web-hooks/{hook}",
        "getApplicationWebHook",
        "One webhook of an application",
    )
    .path_parameters(&[APPLICATION, HOOK])
    .handled_by(|request| Box::pin(get(request, HookOwner::Application))),
    write_hook(
        Method::Put,
        "/app/{application}/web-hooks/{hook}",
        "putApplicationWebHook",
        "Change a webhook of an application. A parked one continues",
    )
    .path_parameters(&[APPLICATION, HOOK])
    .parameters(&[DRY_RUN, IF_MATCH, IF_NONE_MATCH])
    .handled_by(|request| Box::pin(put(request, HookOwner::Application))),
    delete_entry(
        "/app/{application}/web-hooks/{hook}",
        "deleteApplicationWebHook",
        "Delete a webhook of an application",
    )
    .path_parameters(&[APPLICATION, HOOK])
    .handled_by(|request| Box::pin(delete(request, HookOwner::Application))),
    read_entry::<BTreeMap<String, model::WebHook>>(
        "/srv/{registered}/web-hooks",
        "listServiceWebHooks",
        "The webhooks of a service, by their ids",
    )
    .path_parameters(&[SERVICE])
    .handled_by(|request| Box::pin(list(request, HookOwner::Service))),
    write_hook(
        Method::Post,
        "/srv/{registered}/web-hooks",
        "createServiceWebHook",
        "Send an HTTP request to a URL after each change of a service and its hosts",
    )
    .path_parameters(&[SERVICE])
    .handled_by(|request| Box::pin(create(request, HookOwner::Service))),
    read_entry::<model::WebHook>(
        "/srv/{registered}/web-hooks/{hook}",
        "getServiceWebHook",
        "One webhook of a service",
    )
    .path_parameters(&[SERVICE, HOOK])
    .handled_by(|request| Box::pin(get(request, HookOwner::Service))),
    write_hook(
        Method::Put,
        "/srv/{registered}/web-hooks/{hook}",
        "putServiceWebHook",
        "Change a webhook of a service. A parked one continues",
    )
    .path_parameters(&[SERVICE, HOOK])
    .parameters(&[DRY_RUN, IF_MATCH, IF_NONE_MATCH])
    .handled_by(|request| Box::pin(put(request, HookOwner::Service))),
    delete_entry(
        "/srv/{registered}/web-hooks/{hook}",
        "deleteServiceWebHook",
        "Delete a webhook of a service",
    )
    .path_parameters(&[SERVICE, HOOK])
    .handled_by(|request| Box::pin(delete(request, HookOwner::Service))),
    read_entry::<BTreeMap<String, ProblemHook>>(
        "/problems/web-hooks",
        "listProblemWebHooks",
        "The webhooks for problems, by their ids",
    )
    .right(Right::Admin)
    .handled_by(|request| Box::pin(list(request, HookOwner::Problems))),
    write_entry::<ProblemHook>(
        Method::Post,
        "/problems/web-hooks",
        "createProblemWebHook",
        "Send an HTTP request to a URL when problems begin and end",
    )
    .right(Right::Admin)
    .handled_by(|request| Box::pin(create(request, HookOwner::Problems))),
    read_entry::<ProblemHook>(
        "/problems/web-hooks/{hook}",
        "getProblemWebHook",
        "One webhook for problems",
    )
    .right(Right::Admin)
    .path_parameters(&[HOOK])
    .handled_by(|request| Box::pin(get(request, HookOwner::Problems))),
    write_entry::<ProblemHook>(
        Method::Put,
        "/problems/web-hooks/{hook}",
        "putProblemWebHook",
        "Change a webhook for problems. A parked one continues",
    )
    .right(Right::Admin)
    .path_parameters(&[HOOK])
    .parameters(&[DRY_RUN, IF_MATCH, IF_NONE_MATCH])
    .handled_by(|request| Box::pin(put(request, HookOwner::Problems))),
    delete_entry(
        "/problems/web-hooks/{hook}",
        "deleteProblemWebHook",
        "Delete a webhook for problems",
    )
    .right(Right::Admin)
    .path_parameters(&[HOOK])
    .handled_by(|request| Box::pin(delete(request, HookOwner::Problems))),
    Operation::voter_change::<ProblemHook>(
        "/problems/web-hooks/{hook}/test",
        "testProblemWebHook",
        "Send a test to the receiver of a webhook for problems",
    )
    .path_parameters(&[HOOK])
    .handled_by(|request| Box::pin(test(request))),
];

/// What a webhook reports on. It is the first part of the path.
#[derive(Clone, Copy)]
enum HookOwner {
    Application,
    Service,
    Problems,
}

impl HookOwner {
    /// The position of `{hook}` among the parameters of the path.
    fn hook_parameter_index(self) -> usize {
        match self {
            HookOwner::Application | HookOwner::Service => 1,
            HookOwner::Problems => 0,
        }
    }
}

/// The resource in the path, such as `app/dm`, if the client may use its hooks.
fn resource(request: &RequestContext, owner: HookOwner) -> Result<String, ApiError> {
    match owner {
        HookOwner::Application => Ok(format!("app/{}", name(request, 0)?)),
        HookOwner::Service => Ok(format!("srv/{}", name(request, 0)?)),
        HookOwner::Problems => {
            check_problem_hooks(request)?;
            Ok(WebHook::PROBLEMS.to_owned())
        }
    }
}

/// Checks that the client may use the webhooks for problems.
fn check_problem_hooks(request: &RequestContext) -> Result<(), ApiError> {
    // The region checks only grants, and these can be switched off.
    if let Some(credential) = &request.credential {
        credential.check_cluster_right(&request.app.handle, Right::Admin)?;
    } else if RegistryAccess::new(request)
        .may_deliver(WebHook::PROBLEMS)
        .is_err()
    {
        let detail = "webhooks for problems need the `admin` permission; run the command on a voter, or use a credential with that permission";
        return Err(ApiError::new(ApiErrorKind::Forbidden, detail));
    }
    Ok(())
}

fn key(request: &RequestContext, owner: HookOwner) -> Result<Subject, ApiError> {
    let position = owner.hook_parameter_index();
    let key = WebHook::key_of(
        &resource(request, owner)?,
        name(request, position)?.as_str(),
    );
    Subject::new(&key).map_err(bad_path)
}

async fn list(request: &RequestContext, owner: HookOwner) -> Result<Response, ApiError> {
    let registry = RegistryAccess::new(request);
    let list = registry
        .list(WebHook::all(Some(&resource(request, owner)?)).as_str())
        .await?;
    let mut hooks = JsonObject::default();
    for hook in list.records.iter().filter_map(|record| WebHook::of(record)) {
        hooks.insert_object(hook.id(), &registry.hook_answer(&hook).await);
    }
    Ok(request.unless_known(respond(&hooks, list.through)))
}

async fn get(request: &RequestContext, owner: HookOwner) -> Result<Response, ApiError> {
    let key = key(request, owner)?;
    let registry = RegistryAccess::new(request);
    let record = registry.record(&key).await?;
    let hook = record
        .as_deref()
        .and_then(WebHook::of)
        .ok_or_else(|| not_found(&key))?;
    Ok(request.unless_known(respond(&registry.hook_answer(&hook).await, hook.revision)))
}

async fn create(request: &RequestContext, owner: HookOwner) -> Result<Response, ApiError> {
    let registry = RegistryAccess::new(request);
    let (mut hook, secrets) = registry.sent_hook(&resource(request, owner)?, None)?;
    registry.check_receiver(&hook).await?;
    // An application can register again at each start.
    let former = registry.hook(&hook.key()).await?;
    let answer = written_answer(&hook);
    let revision = registry
        .write_hook(&mut hook, secrets, former.as_ref())
        .await?;
    Ok(written(
        request,
        hook.key(),
        former.is_none(),
        respond(&answer, revision),
    ))
}

/// Continues a parked hook.
async fn put(request: &RequestContext, owner: HookOwner) -> Result<Response, ApiError> {
    let registry = RegistryAccess::new(request);
    let key = key(request, owner)?;
    let former = registry.hook(&key).await?.ok_or_else(|| not_found(&key))?;
    let former_secrets = registry.secrets(&former).await?;
    let former = former.with_query(&former_secrets);
    let (mut hook, secrets) = registry.sent_hook(former.resource(), Some(&former))?;
    if secrets.are_new() || !hook.keep_origin_of(&former) {
        registry.check_receiver(&hook).await?;
    }
    // The client that resumes the hook of a revoked credential takes it over.
    if hook.is_revoked(&*request.view()?) {
        hook.set_credential(request.credential.as_ref().map(|credential| credential.id));
    }
    let mut answer = written_answer(&hook);
    if request.options.dry_run {
        // No client can read the secrets, so only this node can compare them.
        answer.insert(WebHook::NEW_SECRETS, secrets.would_replace(&former_secrets));
        secrets
            .or(former_secrets, request.app.handle.wall_time())
            .map_err(bad_body)?;
        return Ok(respond(&answer, former.revision));
    }
    let revision = registry
        .write_hook(&mut hook, secrets, Some(&former))
        .await?;
    Ok(respond(&answer, revision))
}

async fn delete(request: &RequestContext, owner: HookOwner) -> Result<Response, ApiError> {
    let registry = RegistryAccess::new(request);
    let key = key(request, owner)?;
    let mut records = Vec::from_iter(WebHook::dependent_key(&key).map(NewRecord::deletion));
    records.push(NewRecord {
        expected: request.expected,
        ..NewRecord::deletion(key.clone())
    });
    let Some(hook) = registry.hook(&key).await? else {
        let batch = registry.region.batch_of(&registry.table, &records);
        let revision = registry
            .region
            .written_or(&registry.table, batch, not_found(&key))
            .await?;
        return Ok(response::json(&Written {
            revision: revision.0,
            count: 1,
        }));
    };
    let revision = registry
        .write(records)
        .await?
        .ok_or_else(|| not_found(&key))?;
    // If this fails, a voter deletes the consumer later.
    let _ = registry
        .region
        .propose(requests::DeleteConsumer {
            stream: registry.table.clone(),
            consumer: hook.consumer(),
        })
        .await;
    Ok(response::json(&Written {
        revision: revision.0,
        count: 1,
    }))
}

/// Sends a test from this node, and waits for the response of the receiver.
async fn test(request: &RequestContext) -> Result<Response, ApiError> {
    let registry = RegistryAccess::new(request);
    let key = Subject::new(&WebHook::key_of(
        WebHook::PROBLEMS,
        name(request, 0)?.as_str(),
    ))
    .map_err(bad_path)?;
    let conflict = |detail: String| ApiError::new(ApiErrorKind::Conflict, detail);
    if registry.may_deliver(WebHook::PROBLEMS).is_err() {
        return Err(conflict(
            "this host does not report problems; run the command on a voter, or use a \
             credential with the `admin` permission"
                .to_owned(),
        ));
    }
    let hook = registry.hook(&key).await?.ok_or_else(|| not_found(&key))?;
    if !request.options.dry_run {
        let sent = timeout(
            TEST_TIMEOUT,
            request.app.web_hooks.send_test(&request.app.handle, &hook),
        )
        .await;
        if let Err(reason) = sent.unwrap_or_else(|_| {
            Err(format!(
                "it did not answer within {} s",
                TEST_TIMEOUT.as_secs()
            ))
        }) {
            let sender = request.app.handle.status().machine.name;
            return Err(conflict(format!(
                "the webhook {} has not accepted the test from {sender}: {reason}",
                hook.name()
            )));
        }
    }
    Ok(response::text(
        "application/json",
        hook.answer().to_string(),
    ))
}

/// A hook as its author gets it back. The address of a chat must not get into the logs of scripts.
fn written_answer(hook: &WebHook) -> JsonObject {
    let mut hook = hook.clone();
    if hook.is_for_problems() {
        hook.hide_query(&mut HookSecrets::default());
    }
    hook.answer()
}

impl RegistryAccess<'_> {
    /// The webhook that the client has sent.
    fn sent_hook(
        &self,
        resource: &str,
        former: Option<&WebHook>,
    ) -> Result<(WebHook, HookSecrets), ApiError> {
        let request = self.request;
        let origin = Origin {
            base_url: base_url(request),
            member: self
                .may_deliver(resource)
                .is_ok()
                .then(|| request.app.handle.status().machine.name),
        };
        let id = former.map(WebHook::id);
        let (hook, secrets) = WebHook::parse(
            &request.body,
            resource,
            id,
            origin,
            request.app.handle.wall_time(),
        )
        .map_err(bad_body)?;
        let mut hook = hook.keep_query_of(former).map_err(bad_body)?;
        hook.set_credential(request.credential.as_ref().map(|credential| credential.id));
        if self.member().is_some() {
            hook.set_local(request.app.handle.identity().keys());
        }
        Ok((hook, secrets))
    }

    /// The secrets in the consumer of a hook. The region gives them only to a credential or host that may write.
    async fn secrets(&self, hook: &WebHook) -> Result<HookSecrets, ApiError> {
        let query = requests::ConsumerSecret {
            stream: self.table.clone(),
            consumer: hook.consumer(),
        };
        Ok(match none_without_table(self.region.read(query).await)? {
            Some(secret) => HookSecrets::of(secret.as_ref()),
            None => HookSecrets::default(),
        })
    }

    /// A stored hook as this client gets it. Only a client that may change the hook sees the query of its URL.
    async fn hook_answer(&self, hook: &WebHook) -> JsonObject {
        let request = self.request;
        // Without a credential, the region sees only the grants of this host.
        let may_ask = request.credential.is_some()
            || matches!(request.client, ClientAddr::Unix(_))
            || request
                .app
                .anonymous(request.client, &request.headers)
                .0
                .right()
                >= Some(Right::Write);
        let mut hook = hook.clone();
        if may_ask
            && hook.has_query()
            && !self.is_stale()
            && let Ok(secrets) = self.secrets(&hook).await
        {
            return hook.with_query(&secrets).answer();
        }
        hook.hide_query(&mut HookSecrets::default());
        hook.answer()
    }

    /// Whether this node has the grant that it needs to deliver.
    fn may_deliver(&self, resource: &str) -> Result<(), AccessError> {
        let handle = &self.request.app.handle;
        let region = RegionName::GLOBAL;
        let right = WebHook::needed_right(resource);
        let name = handle.status().machine.name;
        let view = handle.view();
        let is_allowed = view.is_some_and(|view| {
            let state = &view.cluster_state;
            state
                .member_by_name(&name)
                .is_some_and(|member| state.allows(&member.grants, right, region, TABLE))
        });
        if is_allowed {
            Ok(())
        } else {
            Err(AccessError::Host {
                name,
                needed: Grant::new(right, region, TABLE),
            })
        }
    }

    /// The hook with this key.
    async fn hook(&self, key: &Subject) -> Result<Option<WebHook>, ApiError> {
        Ok(self.newest(key).await?.as_deref().and_then(WebHook::of))
    }

    /// Checks the addresses of a hook. The deliveries check them again.
    async fn check_receiver(&self, hook: &WebHook) -> Result<(), ApiError> {
        let url = hook.url().map_err(bad_body)?;
        let own_ports = self.request.app.web_hooks.settings().own_ports.clone();
        let rules = AddressRules {
            allows_loopback: self.member().is_some(),
            own_ports,
        };
        let resolved = timeout(LOOKUP_TIMEOUT, url.resolve(&rules, true)).await;
        if let Ok(Err(ConnectError::Forbidden(reason))) = resolved {
            return Err(bad_body(format!("the field `endpoint`: {reason}")));
        }
        let is_loopback = |addresses: Vec<std::net::SocketAddr>| {
            addresses
                .iter()
                .all(|address| address.ip().to_canonical().is_loopback())
        };
        if resolved.is_ok_and(|resolved| resolved.is_ok_and(is_loopback)) {
            // No other node can deliver it.
            self.may_deliver(hook.resource())
                .map_err(|error| ApiError::new(ApiErrorKind::Forbidden, error.to_string()))?;
        }
        Ok(())
    }

    /// Writes a hook, and creates its consumer before.
    async fn write_hook(
        &self,
        hook: &mut WebHook,
        secrets: HookSecrets,
        former: Option<&WebHook>,
    ) -> Result<Revision, ApiError> {
        let expected = self.request.expected;
        // The record has the time of the request, so only what the client has sent identifies a
        // retry.
        let sent = NewRecord {
            expected,
            ..NewRecord::new(hook.key(), self.request.body.clone().into())
        };
        let batch = self.region.batch_of(&self.table, &[sent]);
        if let Err(refusal) = self.write_consumer(hook, secrets, former, expected).await {
            return self.region.written_or(&self.table, batch, refusal).await;
        }
        let record = NewRecord {
            expected,
            ..NewRecord::new(hook.key(), hook.body())
        };
        let revision = self
            .region
            .write_as(&self.table, vec![record], batch)
            .await?
            .last()
            .ok_or_else(not_written)?;
        self.request.app.web_hooks.on_registration();
        Ok(revision)
    }

    /// Creates or changes the consumer of a hook, which has its secrets.
    async fn write_consumer(
        &self,
        hook: &mut WebHook,
        secrets: HookSecrets,
        former: Option<&WebHook>,
        expected: Option<Revision>,
    ) -> Result<(), ApiError> {
        let stream = self.table.clone();
        let consumer = hook.consumer();
        // The consumer must not get the secrets of a request that is refused.
        let found = former.map(|former| former.revision).unwrap_or_default();
        if expected.is_some_and(|expected| !found.matches(expected)) {
            return Err(api_error(
                Refusal::Conflict {
                    subject: hook.key(),
                    found,
                }
                .into(),
            ));
        }
        let former_secrets = match former {
            None => HookSecrets::default(),
            Some(former) => self.secrets(former).await?,
        };
        let mut secrets = secrets
            .or(former_secrets, self.request.app.handle.wall_time())
            .map_err(bad_body)?;
        hook.set_secrets(&secrets, former).map_err(bad_body)?;
        if hook.shows_query() {
            hook.hide_query(&mut secrets);
        }
        // An existing hook keeps its position.
        let start = former.is_none().then_some(ReadStart::Newest);
        let command = requests::ConfigureConsumer {
            stream,
            consumer,
            config: hook.consumer_config(&secrets),
            start,
        };
        if none_without_table(self.region.propose(command.clone()).await)?.is_none() {
            self.create_table().await?;
            self.region.propose(command).await?;
        }
        Ok(())
    }
}
