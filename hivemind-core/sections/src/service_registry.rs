//! How applications change the services of a node's own host, without knowing the role that
//! publishes them.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use hivemind_types::ids::Seq;

use crate::catalog::{ChangeRequest, ChangeResponse, ServiceRequestError};

/// The response of a [`ServiceRegistry`].
pub type ResponseFuture<A> = Pin<Box<dyn Future<Output = Result<A, ServiceRequestError>> + Send>>;

/// Changes the services of a node's own host. Cheap to clone. The role that publishes the services
/// creates it.
#[derive(Clone)]
pub struct ServiceRegistry {
    handle: Arc<dyn Fn(ChangeRequest) -> ResponseFuture<ChangeResponse> + Send + Sync>,
    /// The number of deferred responses.
    deferred: Arc<AtomicU64>,
    /// How many of these are known to be published.
    published: Arc<AtomicU64>,
}

impl ServiceRegistry {
    /// Creates a registry that calls `handle`.
    pub fn with_handler(
        handle: impl Fn(ChangeRequest) -> ResponseFuture<ChangeResponse> + Send + Sync + 'static,
    ) -> Self {
        ServiceRegistry {
            handle: Arc::new(handle),
            deferred: Arc::default(),
            published: Arc::default(),
        }
    }

    /// Carries out a request. Its changes survive restarts.
    ///
    /// # Errors
    /// [`ServiceRequestError`].
    pub async fn change(
        &self,
        request: ChangeRequest,
    ) -> Result<ChangeResponse, ServiceRequestError> {
        let response = (self.handle)(request).await?;
        if response.is_deferred {
            self.deferred.fetch_add(1, Ordering::SeqCst);
        }
        Ok(response)
    }

    /// Publishes the deferred registrations, so that a client can read its own. If there were any,
    /// `until_visible` gets the version of the config. Other readers skip this only when that has
    /// ended.
    pub async fn publish_deferred<F: Future>(&self, until_visible: impl FnOnce(Seq) -> F) {
        let deferred = self.deferred.load(Ordering::SeqCst);
        if self.published.load(Ordering::SeqCst) >= deferred {
            return;
        }
        // The host publishes before it responds to any other request.
        let Ok(response) = self.change(ChangeRequest::default()).await else {
            return;
        };
        until_visible(response.seq).await;
        self.published.fetch_max(deferred, Ordering::SeqCst);
    }
}

impl fmt::Debug for ServiceRegistry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ServiceRegistry")
    }
}
