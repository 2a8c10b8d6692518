//! How programs change the services of a node's own host, without knowing the role that publishes them.

use std::fmt;
use std::pin::Pin;
use std::str::FromStr;
use std::sync::Arc;

use hivemind_types::wire::access::Label;
use serde_json::{Map, Value};
use thiserror::Error;

use crate::dns_names::{DnsNameError, MAX_SERVICE_LABEL, parse_label};
use crate::instance_change::{InstanceChange, InstanceRequest, InstanceResponse};
use crate::instance_list::InstanceList;
use crate::{Health, Service};

/// The response of a [`ServiceRegistry`].
pub type ResponseFuture<A> = Pin<Box<dyn Future<Output = Result<A, ServiceRequestError>> + Send>>;

type Handler<Q, A> = Arc<dyn Fn(Q) -> ResponseFuture<A> + Send + Sync>;

/// Changes the services of a node's own host. Cheap to clone. The role that publishes the services creates it.
#[derive(Clone)]
pub struct ServiceRegistry {
    services: Handler<ServiceRequest, Vec<ServiceSelector>>,
    instances: Option<Handler<InstanceRequest, InstanceResponse>>,
}

impl ServiceRegistry {
    /// Creates a registry that calls `handle`.
    pub fn new<F>(handle: impl Fn(ServiceRequest) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<Vec<ServiceSelector>, ServiceRequestError>> + Send + 'static,
    {
        ServiceRegistry { services: Arc::new(move |request| Box::pin(handle(request))), instances: None }
    }

    /// Lets `handle` carry out the requests about instances with an id.
    #[must_use]
    pub fn with_instances(self, handle: impl Fn(InstanceRequest) -> ResponseFuture<InstanceResponse> + Send + Sync + 'static) -> Self {
        ServiceRegistry { instances: Some(Arc::new(handle)), ..self }
    }

    /// Changes or reads the instances with an id. A change survives restarts.
    ///
    /// # Errors
    /// [`ServiceRequestError`]. Nothing was changed.
    pub async fn instances(&self, request: InstanceRequest) -> Result<InstanceResponse, ServiceRequestError> {
        self.instances.as_ref().ok_or_else(|| ServiceRequestError::NotFound("this host has no services with an id".to_owned()))?(request)
            .await
    }

    /// Carries out a request. Returns the services that it concerned, each with its port. The change survives restarts.
    /// If it selects no other services, it concerns the instances with an id that have this name.
    ///
    /// # Errors
    /// [`ServiceRequestError`]. Nothing was changed.
    pub async fn request(&self, request: ServiceRequest) -> Result<Vec<ServiceSelector>, ServiceRequestError> {
        let response = (self.services)(request.clone()).await;
        if matches!(response, Err(ServiceRequestError::NotFound(_)))
            && let Ok(InstanceResponse { list, .. }) = self.instances(InstanceRequest::default()).await
        {
            let (services, changes): (Vec<_>, _) = request.change.on_instances(&list).into_iter().unzip();
            if !services.is_empty() {
                return self.instances(InstanceRequest { changes, grants: None, dry_run: request.dry_run }).await.map(|_| services);
            }
        }
        response
    }
}

impl fmt::Debug for ServiceRegistry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ServiceRegistry")
    }
}

/// A request to a [`ServiceRegistry`].
#[derive(Clone, Debug, PartialEq)]
pub struct ServiceRequest {
    /// What to change.
    pub change: ServiceChange,
    /// The user who sent the request, if it was a process on this machine. It decides whether the service may run programs as a check.
    pub user: Option<u32>,
    /// Whether to only check the request.
    pub dry_run: bool,
}

/// A change of the services of a host.
#[derive(Clone, Debug, PartialEq)]
pub enum ServiceChange {
    /// Registers a service, or replaces the registered one with this name and port. The fields are the keys of `[[service]]` in a host file.
    Add(Map<String, Value>),
    /// Removes registered services.
    Remove(ServiceSelector),
    /// Takes services out of all answers, perhaps for a reason that other operators see.
    Drain(ServiceSelector, Option<Label>),
    /// Puts drained services back into the answers.
    Resume(ServiceSelector),
    /// Reports the health of services that have no other check.
    Report(ServiceSelector, Health),
}

impl ServiceChange {
    fn on_instances(&self, list: &InstanceList) -> Vec<(ServiceSelector, InstanceChange)> {
        let mut all = Vec::new();
        for (id, _, service) in list.services() {
            let reporting = list.checks.iter().filter(|(_, check)| check.instance == *id && check.kind == "ttl");
            let drain = |reason: Option<&str>| vec![InstanceChange::Drain(id.clone(), reason.map(str::to_owned))];
            let (selector, changes) = match self {
                ServiceChange::Add(_) => break,
                ServiceChange::Remove(selector) => (selector, vec![InstanceChange::Remove(id.clone())]),
                ServiceChange::Drain(selector, reason) => (selector, drain(Some(reason.as_ref().map_or("", Label::as_str)))),
                ServiceChange::Resume(selector) => (selector, drain(None)),
                ServiceChange::Report(selector, health) => {
                    (selector, reporting.map(|(id, _)| InstanceChange::Report(id.clone(), health.clone())).collect())
                }
            };
            all.extend(
                changes.into_iter().filter(|_| selector.selects(&service.name, service.port)).map(|change| ((&service).into(), change)),
            );
        }
        all
    }
}

/// Selects services of one host: `web`, or `web:8080` for one port.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServiceSelector {
    /// The name of the services.
    pub name: String,
    /// The port. `None`: any.
    pub port: Option<u16>,
}

impl ServiceSelector {
    /// Whether this selects the service with this name and port.
    pub fn selects(&self, name: &str, port: u16) -> bool {
        self.name == name && self.port.is_none_or(|selected| selected == port)
    }
}

impl From<&Service> for ServiceSelector {
    fn from(service: &Service) -> Self {
        ServiceSelector { name: service.name.clone(), port: Some(service.port) }
    }
}

impl fmt::Display for ServiceSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.port {
            Some(port) => write!(f, "{}:{port}", self.name),
            None => f.write_str(&self.name),
        }
    }
}

/// Why a text selects no services.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ServiceSelectorError {
    /// The name is not valid.
    #[error(transparent)]
    Name(#[from] DnsNameError),
    /// The port is not valid.
    #[error("`{0}` is not a port; write 1 to 65535, for example `web:8080`")]
    Port(String),
}

impl FromStr for ServiceSelector {
    type Err = ServiceSelectorError;

    fn from_str(text: &str) -> Result<Self, ServiceSelectorError> {
        let (name, port) = match text.split_once(':') {
            Some((name, port)) => {
                let parsed = port.parse().ok().filter(|port| *port != 0);
                (name, Some(parsed.ok_or_else(|| ServiceSelectorError::Port(port.chars().take(20).collect()))?))
            }
            None => (text, None),
        };
        Ok(ServiceSelector { name: parse_label(name, MAX_SERVICE_LABEL)?.into(), port })
    }
}

/// Why a [`ServiceRegistry`] refused a request. Each text says what is wrong and what to do.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ServiceRequestError {
    /// The service is not valid.
    #[error("{0}")]
    Invalid(String),
    /// The client may not do this.
    #[error("{0}")]
    Forbidden(String),
    /// The host has no such service.
    #[error("{0}")]
    NotFound(String),
    /// The request contradicts the host files.
    #[error("{0}")]
    Conflict(String),
    /// The node has stopped, or cannot write to its data folder.
    #[error("{0}")]
    Unavailable(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_selector_is_a_name_with_an_optional_port() {
        let web: ServiceSelector = "Web".parse().unwrap();
        assert!(web.selects("web", 80) && web.selects("web", 81) && !web.selects("db", 80));
        let one: ServiceSelector = "web:80".parse().unwrap();
        assert!(one.selects("web", 80) && !one.selects("web", 81));
        assert_eq!((web.to_string(), one.to_string()), ("web".to_owned(), "web:80".to_owned()));
        for invalid in ["", ":80", "web:", "web:0", "web:65536", "web:80:80", "a.b"] {
            assert!(invalid.parse::<ServiceSelector>().is_err(), "{invalid}");
        }
    }
}
