//! The role that passes the services of the whole cluster to a function of the application.

use std::sync::Arc;

use hivemind_core::role::{Apply, BoxError, InstalledRole, Role, RoleSpec};
use hivemind_core::view::{View, ViewChanges};
use hivemind_sections::{HostSection, Section, ServiceInstance, ServiceInstances, ServiceSection};
use parking_lot::Mutex;
use thiserror::Error;

/// A role that calls a function with all [instances](ServiceInstance) that are served now, sorted
/// by service and host: first when the node has the data of all hosts, and then after each change.
/// If the function fails, the node reports the error and calls it again.
///
/// The function may block. It is only called again when it has returned.
///
/// ```
/// # use hivemind_runtime as hivemind_node;
/// use hivemind_node::Services;
///
/// let upstreams = Services::new(|list| {
///     let lines: String = list.iter().filter(|web| web.service == "web").map(|web| format!("server {};\n", web.address)).collect();
///     std::fs::write("upstreams.conf", lines)
/// });
/// ```
pub struct Services<F>(F);

impl<F, E> Services<F>
where
    F: FnMut(&[ServiceInstance]) -> Result<(), E> + Send + 'static,
    E: Into<BoxError>,
{
    /// Creates the role from the function to call.
    pub fn new(function: F) -> Self {
        Services(function)
    }
}

impl<F, E> From<Services<F>> for InstalledRole
where
    F: FnMut(&[ServiceInstance]) -> Result<(), E> + Send + 'static,
    E: Into<BoxError> + 'static,
{
    fn from(services: Services<F>) -> Self {
        (
            ServiceList,
            CallFunction {
                function: Arc::new(Mutex::new(services.0)),
            },
        )
            .into()
    }
}

/// Lists the instances of all hosts. It has the name of the role `observer`, which reads the same
/// data, so that a join token for observers admits it.
struct ServiceList;

impl Role for ServiceList {
    type Desired = ServiceInstances;

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("observer").subscribing([HostSection::kind(), ServiceSection::kind()])
    }

    fn desired(&self, view: &View) -> ServiceInstances {
        ServiceInstances::new(view)
    }

    fn update(
        &self,
        view: &View,
        changed: &ViewChanges,
        last: &ServiceInstances,
    ) -> ServiceInstances {
        last.update(view, changed)
    }
}

/// The error of an application's function.
#[derive(Debug, Error)]
#[error(transparent)]
struct FunctionError(BoxError);

/// Calls the application's function.
struct CallFunction<F> {
    function: Arc<Mutex<F>>,
}

impl<F, E> Apply<ServiceInstances> for CallFunction<F>
where
    F: FnMut(&[ServiceInstance]) -> Result<(), E> + Send + 'static,
    E: Into<BoxError> + 'static,
{
    type Error = FunctionError;

    async fn apply(&mut self, desired: Arc<ServiceInstances>) -> Result<(), FunctionError> {
        let function = Arc::clone(&self.function);
        let call = move || {
            let instances = desired.served();
            let mut function = function.lock();
            function(&instances).map_err(|error| FunctionError(error.into()))
        };
        match tokio::task::spawn_blocking(call).await {
            Ok(result) => result,
            Err(ended) => match ended.try_into_panic() {
                Ok(panic) => std::panic::resume_unwind(panic),
                // The runtime shuts down.
                Err(_) => Ok(()),
            },
        }
    }
}
