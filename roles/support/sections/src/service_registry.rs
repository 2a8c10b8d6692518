//! How programs change the services of a node's own host, without knowing the role that publishes them.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use crate::catalog::{ChangeRequest, ChangeResponse, ServiceRequestError};

/// The response of a [`ServiceRegistry`].
pub type ResponseFuture<A> = Pin<Box<dyn Future<Output = Result<A, ServiceRequestError>> + Send>>;

/// Changes the services of a node's own host. Cheap to clone. The role that publishes the services creates it.
#[derive(Clone)]
pub struct ServiceRegistry(Arc<dyn Fn(ChangeRequest) -> ResponseFuture<ChangeResponse> + Send + Sync>);

impl ServiceRegistry {
    /// Creates a registry that calls `handle`.
    pub fn with_handler(handle: impl Fn(ChangeRequest) -> ResponseFuture<ChangeResponse> + Send + Sync + 'static) -> Self {
        ServiceRegistry(Arc::new(handle))
    }

    /// Carries out a request. Its changes survive restarts.
    ///
    /// # Errors
    /// [`ServiceRequestError`].
    pub async fn change(&self, request: ChangeRequest) -> Result<ChangeResponse, ServiceRequestError> {
        (self.0)(request).await
    }
}

impl fmt::Debug for ServiceRegistry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ServiceRegistry")
    }
}
