//! The function that handles a route, and the query that it reads.

use std::any::Any;

use axum::response::Response;
use hivemind_client::internal::BoxFuture;

use crate::api_error::ApiError;
use crate::query::{QueryText, RouteQuery};
use crate::request::context::RequestContext;

/// The future is boxed, so that the router does not contain the state of all handlers.
pub(crate) type Answer<'a> = BoxFuture<'a, Result<Response, ApiError>>;

/// A handler that needs only the options of a request.
pub(crate) type WithoutQuery = for<'a> fn(&'a RequestContext) -> Answer<'a>;

/// A handler that reads a query of the type `Q`.
pub(crate) struct WithQuery<Q>(pub(crate) for<'a> fn(&'a RequestContext, &'a Q) -> Answer<'a>);

/// Any handler. It hides the type of the query, so that all routes fit in one list.
#[derive(Clone, Copy)]
pub(crate) enum Handler {
    WithoutQuery(WithoutQuery),
    WithQuery(&'static dyn BindQuery),
}

impl Handler {
    /// Parses the query. This is a step of its own, because an invalid query is refused before a
    /// request waits or is passed on.
    pub(crate) fn bind(self, text: &QueryText<'_>) -> Result<Box<dyn BoundHandler>, ApiError> {
        match self {
            Handler::WithoutQuery(function) => Ok(Box::new(function)),
            Handler::WithQuery(handler) => handler.bind(text),
        }
    }
}

/// A [`WithQuery`] of any type.
pub(crate) trait BindQuery: Sync {
    fn bind(&'static self, text: &QueryText<'_>) -> Result<Box<dyn BoundHandler>, ApiError>;
}

impl<Q: RouteQuery> BindQuery for WithQuery<Q> {
    fn bind(&'static self, text: &QueryText<'_>) -> Result<Box<dyn BoundHandler>, ApiError> {
        Ok(Box::new(Bound {
            handler: self,
            query: Q::parse(text)?,
        }))
    }
}

/// A handler with the query of one request. The router may call it several times.
pub(crate) trait BoundHandler: Send + Sync {
    fn call<'a>(&'a self, request: &'a RequestContext) -> Answer<'a>;

    /// The query that the handler reads.
    fn query(&self) -> &dyn Any {
        &()
    }
}

impl BoundHandler for WithoutQuery {
    fn call<'a>(&'a self, request: &'a RequestContext) -> Answer<'a> {
        self(request)
    }
}

struct Bound<Q: RouteQuery> {
    handler: &'static WithQuery<Q>,
    query: Q,
}

impl<Q: RouteQuery> BoundHandler for Bound<Q> {
    fn call<'a>(&'a self, request: &'a RequestContext) -> Answer<'a> {
        (self.handler.0)(request, &self.query)
    }

    fn query(&self) -> &dyn Any {
        &self.query
    }
}
