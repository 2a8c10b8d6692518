//! The released methods of [`ServiceRegistry`]: for applications that send released requests, and
//! for roles that handle only those.

use std::sync::Arc;
use std::time::Duration;

use hivemind_types::wire::access::Label;
use serde_json::{Map, Value};

use super::instance_change::{CheckDefinition, InstanceChange, InstanceRequest, InstanceResponse};
use super::instance_list::{Instance, InstanceList};
use super::service_change::{ServiceChange, ServiceRequest};
use crate::catalog::{
    Change, ChangeRequest, ChangeResponse, CheckKey, Requester, ServiceRequestError,
    ServiceSelector, Target,
};
use crate::service_registry::{ResponseFuture, ServiceRegistry};

impl ServiceRegistry {
    /// Creates a registry that calls `handle` for the requests about names.
    #[deprecated(
        since = "0.1.2",
        note = "use `with_handler`, which covers the services of all sources"
    )]
    pub fn new<F>(handle: impl Fn(ServiceRequest) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<Vec<ServiceSelector>, ServiceRequestError>> + Send + 'static,
    {
        ServiceRegistry::with_handler(move |request| {
            let response = by_name(&request).map(&handle);
            Box::pin(async move {
                let response = response.ok_or_else(|| {
                    ServiceRequestError::NotFound("this host has no services with an id".to_owned())
                })?;
                Ok(ChangeResponse {
                    concerned: response.await?,
                    ..ChangeResponse::default()
                })
            })
        })
    }

    /// Lets `handle` carry out the requests about instances with an id.
    #[must_use]
    #[deprecated(
        since = "0.1.2",
        note = "use `with_handler`, which covers the services of all sources"
    )]
    pub fn with_instances(
        self,
        handle: impl Fn(InstanceRequest) -> ResponseFuture<InstanceResponse> + Send + Sync + 'static,
    ) -> Self {
        let handlers = Arc::new((self, handle));
        ServiceRegistry::with_handler(move |request| {
            let handlers = Arc::clone(&handlers);
            Box::pin(async move { call_both(&handlers.0, &handlers.1, request).await })
        })
    }

    /// Changes or reads the instances with an id. A change survives restarts.
    ///
    /// # Errors
    /// [`ServiceRequestError`]. Nothing was changed.
    #[deprecated(
        since = "0.1.2",
        note = "use `change`, which covers the services of all sources"
    )]
    pub async fn instances(
        &self,
        request: InstanceRequest,
    ) -> Result<InstanceResponse, ServiceRequestError> {
        let changes: Vec<Change> = request.changes.into_iter().map(Change::from).collect();
        let only_reads = changes.is_empty();
        let requester = Requester {
            grants: request.grants,
            is_limited: true,
            ..Requester::default()
        };
        let mut response = self
            .change(ChangeRequest {
                requester,
                dry_run: request.dry_run,
                ..ChangeRequest::new(changes)
            })
            .await?;
        if !only_reads && response.services.entries.is_empty() {
            response.services = self.change(ChangeRequest::default()).await?.services;
        }
        Ok(InstanceResponse {
            list: InstanceList::from(&response.services),
            seq: response.seq,
        })
    }

    /// Carries out a request. Returns the services that it concerned, each with its port. The
    /// change survives restarts.
    ///
    /// # Errors
    /// [`ServiceRequestError`]. Nothing was changed.
    pub async fn request(
        &self,
        request: ServiceRequest,
    ) -> Result<Vec<ServiceSelector>, ServiceRequestError> {
        let requester = Requester {
            user: request.user,
            ..Requester::default()
        };
        let request = ChangeRequest {
            requester,
            dry_run: request.dry_run,
            ..ChangeRequest::new(vec![request.change.into()])
        };
        Ok(self.change(request).await?.concerned)
    }
}

impl From<ServiceChange> for Change {
    fn from(change: ServiceChange) -> Self {
        match change {
            ServiceChange::Add(keys) => Change::Define(keys),
            ServiceChange::Remove(name) => Change::Remove(Target::Named(name)),
            ServiceChange::Drain(name, reason) => Change::Drain(
                Target::Named(name),
                Some(reason.as_ref().map_or("", Label::as_str).to_owned()),
            ),
            ServiceChange::Resume(name) => Change::Drain(Target::Named(name), None),
            ServiceChange::Report(name, health) => Change::Report(Target::Named(name), health),
        }
    }
}

impl From<InstanceChange> for Change {
    fn from(change: InstanceChange) -> Self {
        match change {
            InstanceChange::Put(id, instance) => Change::Put(Box::new(instance.to_entry(&id))),
            InstanceChange::Remove(id) => Change::Remove(Target::Id(id)),
            InstanceChange::Drain(id, reason) => Change::Drain(Target::Id(id), reason),
            InstanceChange::PutCheck(id, check) => Change::PutCheck(
                CheckKey::with_id(id, &check.instance),
                Box::new(check.into()),
            ),
            InstanceChange::RemoveCheck(id) => Change::RemoveCheck(id),
            InstanceChange::ClearChecks(id) => Change::ClearChecks(id),
            InstanceChange::Report(id, health) => Change::ReportCheck(id, health),
        }
    }
}

/// Passes a request to the two handlers of a released role. One about a name goes to both.
async fn call_both(
    names: &ServiceRegistry,
    ids: &impl Fn(InstanceRequest) -> ResponseFuture<InstanceResponse>,
    request: ChangeRequest,
) -> Result<ChangeResponse, ServiceRequestError> {
    let needs_list = |change: &Change| {
        matches!(
            change,
            Change::Report(..)
                | Change::Remove(Target::Named(_))
                | Change::Drain(Target::Named(_), _)
        )
    };
    let mut list = InstanceList::default();
    if request.changes.iter().any(needs_list) {
        list = ids(InstanceRequest::default())
            .await
            .map(|response| response.list)
            .unwrap_or_default();
    }
    let mut concerned = Vec::new();
    let mut changes = Vec::new();
    for change in &request.changes {
        changes.extend(by_id(
            change.clone(),
            &request.requester,
            &list,
            &mut concerned,
        )?);
    }
    if by_name(&request).is_some() || (changes.is_empty() && !request.changes.is_empty()) {
        match names.change(request.clone()).await {
            response if changes.is_empty() => return response,
            Err(ServiceRequestError::NotFound(_)) => {}
            response => concerned.extend(response?.concerned),
        }
    }
    let InstanceResponse { list, seq } = ids(InstanceRequest {
        changes,
        grants: request.requester.grants,
        dry_run: request.dry_run,
    })
    .await?;
    Ok(ChangeResponse {
        concerned,
        seq,
        services: list.into(),
        ..ChangeResponse::default()
    })
}

fn by_name(request: &ChangeRequest) -> Option<ServiceRequest> {
    let [change] = &request.changes[..] else {
        return None;
    };
    let change = match change.clone() {
        Change::Define(keys) if !keys.contains_key("id") => ServiceChange::Add(keys),
        Change::Remove(Target::Named(name)) => ServiceChange::Remove(name),
        Change::Drain(Target::Named(name), Some(reason)) => {
            ServiceChange::Drain(name, Label::new(&reason).ok())
        }
        Change::Drain(Target::Named(name), None) => ServiceChange::Resume(name),
        Change::Report(Target::Named(name), health) => ServiceChange::Report(name, health),
        _ => return None,
    };
    Some(ServiceRequest {
        change,
        user: request.requester.user,
        dry_run: request.dry_run,
    })
}

fn by_id(
    change: Change,
    requester: &Requester,
    list: &InstanceList,
    concerned: &mut Vec<ServiceSelector>,
) -> Result<Vec<InstanceChange>, ServiceRequestError> {
    let mut ids_of = |target| match target {
        Target::Id(id) => vec![id],
        Target::Named(name) => {
            let selected = list
                .instances
                .iter()
                .filter(|(_, instance)| name.selects(&instance.name, instance.port));
            concerned.extend(
                selected
                    .clone()
                    .map(|(id, instance)| ServiceSelector::from(&instance.to_entry(id))),
            );
            selected.map(|(id, _)| id.clone()).collect()
        }
    };
    Ok(match change {
        Change::Define(keys) => define_by_id(keys, requester)?,
        Change::Put(entry) => vec![InstanceChange::Put(
            entry.key().to_string(),
            Instance::from(&*entry),
        )],
        Change::Remove(target) => ids_of(target)
            .into_iter()
            .map(InstanceChange::Remove)
            .collect(),
        Change::Drain(target, reason) => ids_of(target)
            .into_iter()
            .map(|id| InstanceChange::Drain(id, reason.clone()))
            .collect(),
        Change::Report(target, health) => {
            let ids = ids_of(target);
            let waiting = list
                .checks
                .iter()
                .filter(|(_, check)| check.kind == "ttl" && ids.contains(&check.instance));
            waiting
                .map(|(id, _)| InstanceChange::Report(id.clone(), health.clone()))
                .collect()
        }
        Change::PutCheck(key, check) => vec![InstanceChange::PutCheck(
            key.id.clone(),
            CheckDefinition::of(&key, &check),
        )],
        Change::RemoveCheck(id) => vec![InstanceChange::RemoveCheck(id)],
        Change::ClearChecks(id) => vec![InstanceChange::ClearChecks(id)],
        Change::ReportCheck(id, health) => vec![InstanceChange::Report(id, health)],
        Change::Rollout(..) | Change::PartialRollout(..) => {
            return Err(ServiceRequestError::Invalid(
                "the role of this host does not support rollouts".to_owned(),
            ));
        }
        Change::Recheck(_) | Change::ResumeChecked(_) => {
            return Err(ServiceRequestError::Invalid(
                "the role of this host cannot repeat a check".to_owned(),
            ));
        }
    })
}

/// The changes that 0.1.1 made for an instance with an id.
fn define_by_id(
    mut keys: Map<String, Value>,
    requester: &Requester,
) -> Result<Vec<InstanceChange>, ServiceRequestError> {
    let Some(Value::String(id)) = keys.remove("id") else {
        return Ok(Vec::new());
    };
    let unsupported = || {
        ServiceRequestError::Invalid(
            "the role of this host does not know these options; leave them out".to_owned(),
        )
    };
    let checks: Vec<String> = keys
        .remove("checks")
        .map(serde_json::from_value)
        .transpose()
        .map_err(|_| unsupported())?
        .unwrap_or_default();
    let interval = keys
        .remove("check_interval")
        .and_then(|seconds| seconds.as_u64());
    if keys
        .keys()
        .any(|key| key.starts_with("check") || key == "when_all_fail")
    {
        return Err(unsupported());
    }
    keys.entry("weight").or_insert(1.into());
    let instance: Instance = serde_json::from_value(keys.into()).map_err(|_| unsupported())?;
    let mut changes = vec![
        InstanceChange::Put(id.clone(), instance.registered_by(requester.credential)),
        InstanceChange::ClearChecks(id.clone()),
    ];
    for (number, text) in (1..).zip(checks) {
        let ttl = text
            .strip_suffix('s')
            .and_then(|digits| digits.parse().ok());
        let check = CheckDefinition {
            instance: id.clone(),
            url: if ttl.is_some() { String::new() } else { text },
            interval: Duration::from_secs(ttl.or(interval).unwrap_or(5)),
            timeout: Some(Duration::from_secs(2)),
            failures: 2,
            ..CheckDefinition::default()
        };
        changes.push(InstanceChange::PutCheck(
            format!("service:{id}:{number}"),
            check,
        ));
    }
    Ok(changes)
}

#[cfg(test)]
#[expect(deprecated, reason = "a released role uses these methods")]
mod tests {
    use std::future::ready;
    use std::pin::pin;
    use std::sync::Mutex;
    use std::task::{Context, Poll, Waker};

    use serde_json::json;

    use super::*;

    fn at_once<T>(response: impl Future<Output = T>) -> T {
        let Poll::Ready(response) = pin!(response).poll(&mut Context::from_waker(Waker::noop()))
        else {
            panic!("no handler waits")
        };
        response
    }

    #[test]
    fn a_role_with_the_released_handlers_gets_the_requests_of_today() {
        let web = Instance {
            name: "web".to_owned(),
            port: 81,
            weight: 1,
            ..Instance::default()
        };
        let list = InstanceList {
            instances: [("a".to_owned(), web.clone())].into(),
            ..InstanceList::default()
        };
        let received = Arc::new(Mutex::new(Vec::new()));
        let log = Arc::clone(&received);
        let registry = ServiceRegistry::new(|_| ready(Ok(vec!["web:80".parse().unwrap()])))
            .with_instances(move |request| {
                log.lock().unwrap().extend(request.changes);
                Box::pin(ready(Ok(InstanceResponse {
                    list: list.clone(),
                    ..InstanceResponse::default()
                })))
            });
        let send = |change| at_once(registry.change(ChangeRequest::new(vec![change]))).unwrap();

        assert_eq!(
            send(Change::Drain(Target::Named("web".parse().unwrap()), None))
                .concerned
                .len(),
            2
        );
        send(Change::Define(
            json!({ "id": "b", "name": "web", "port": 81, "checks": ["30s"] })
                .as_object()
                .unwrap()
                .clone(),
        ));
        assert_eq!(
            at_once(registry.instances(InstanceRequest::default()))
                .unwrap()
                .list
                .instances["a"],
            web
        );
        let received = received.lock().unwrap();
        assert_eq!(
            received[..2],
            [
                InstanceChange::Drain("a".to_owned(), None),
                InstanceChange::Put("b".to_owned(), web)
            ]
        );
        assert!(
            matches!(&received[3], InstanceChange::PutCheck(_, check) if check.interval.as_secs() == 30 && check.url.is_empty())
        );
    }
}
