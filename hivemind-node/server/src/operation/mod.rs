//! How a route is declared: an [`Operation`] describes it, and [`Operation::handled_by`] adds the
//! function that handles it.
//!
//! The router checks each request against the description, and the OpenAPI document is made from
//! it.

pub(crate) mod conditions;
pub(crate) mod handler;
pub(crate) mod openapi;

use hivemind_api::model::ApiErrorKind::{
    self, BadBody, Changed, Conflict, MediaType, NoQuorum, NotFound, OutcomeUnknown, TooSlow,
    Unavailable,
};
use hivemind_core::wire::access::Right;
use schemars::{JsonSchema, Schema, SchemaGenerator};

use self::handler::{BoundHandler, Handler, WithQuery, WithoutQuery};
use crate::api_error::ApiError;
use crate::query::parameter::{CONSISTENCY, DRY_RUN, Parameter, RECORD_CONSISTENCY, REGION};
use crate::query::{QueryText, RequestOptions, RouteQuery};

/// An HTTP method. `Get` also allows HEAD.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Method {
    Get,
    Post,
    Put,
    Delete,
    Options,
}

impl Method {
    /// The names that a request can use, the main one first.
    pub(crate) fn names(self) -> &'static [&'static str] {
        match self {
            Method::Get => &["GET", "HEAD"],
            Method::Post => &["POST"],
            Method::Put => &["PUT"],
            Method::Delete => &["DELETE"],
            Method::Options => &["OPTIONS"],
        }
    }
}

/// Returns the schema of a JSON body.
pub(crate) type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

/// The body of a successful response.
#[derive(Clone, Copy)]
pub(crate) enum ResponseBody {
    Json(SchemaOf),
    /// Text of this media type.
    Text(&'static str),
    /// The content of a record.
    Content,
}

/// A request body.
#[derive(Clone, Copy)]
pub(crate) enum RequestBody {
    /// A JSON object of at most [`crate::HttpLimits::body_bytes`].
    Json { schema: SchemaOf, required: bool },
    /// A JSON object with the contents of records.
    Batch(SchemaOf),
    /// The content of a record.
    Content,
    /// The JSON object of an entry in the registry, of any media type.
    Entry(SchemaOf),
}

/// The members that can handle an operation if the node of the client cannot. See `forwarding.rs`.
#[derive(Clone, Copy)]
pub(crate) enum Responder {
    Voter,
    /// A node with the details of all members.
    KnowsMembers,
    /// A node with the configs of all hosts.
    KnowsConfigs,
    /// A node with the role `nginx`.
    Proxy,
    /// An observer, or else a voter. The handler asks it only for a part of the response.
    KeepsJournal,
    /// A node with ports for clients, such as a DNS server or a proxy. The handler asks each one for its own part.
    Listener,
}

/// The description of an API operation.
#[derive(Clone, Copy)]
pub(crate) struct Operation {
    pub(crate) method: Method,
    /// The path, with the parameters of axum. OpenAPI uses the same braces, but has no `*` for parameters that can contain a slash.
    pub(crate) path: &'static str,
    /// The operation id in the OpenAPI document.
    pub(crate) id: &'static str,
    pub(crate) summary: &'static str,
    /// The permission that the client needs. `None`: no credential is needed.
    pub(crate) right: Option<Right>,
    /// Whether a credential needs a grant on the stream instead of the permission. The region
    /// checks it.
    pub(crate) is_about_records: bool,
    /// Whether a credential for monitoring may send it.
    pub(crate) is_for_monitoring: bool,
    /// `None`: the node handles it itself, and other members cannot send it this request.
    pub(crate) responder: Option<Responder>,
    /// The parameters in the path, in its order.
    pub(crate) path_parameters: &'static [Parameter],
    /// The fields of the handler's query. [`Operation::handled`] takes them from its type.
    pub(crate) query: &'static [Parameter],
    /// The [`RequestOptions`] and headers that it offers.
    pub(crate) parameters: &'static [Parameter],
    pub(crate) body: Option<RequestBody>,
    /// A description of the event stream, if the client can request one with `Accept: text/event-stream`.
    pub(crate) stream: Option<&'static str>,
    pub(crate) response: ResponseBody,
    /// Whether a successful response has the status 201 if the object is new.
    pub(crate) creates: bool,
    /// Whether a host in a site that is partitioned can accept the change of an instance itself,
    /// with the status 202.
    pub(crate) announces: bool,
    /// Whether the response to a write depends only on the results of its commands. Then a retry
    /// needs no saved response.
    pub(crate) answers_from_results: bool,
    /// Possible problems besides those of every operation.
    pub(crate) problems: &'static [ApiErrorKind],
}

/// An operation and its handler.
#[derive(Clone, Copy)]
pub(crate) struct Route {
    pub(crate) operation: Operation,
    handler: Handler,
}

/// A route with the query of one request.
pub(crate) struct BoundRoute {
    pub(crate) operation: &'static Operation,
    pub(crate) handler: Box<dyn BoundHandler>,
}

/// Problems of a read of one named object.
pub(crate) const LOOKUP_PROBLEMS: &[ApiErrorKind] = &[NotFound, Unavailable, NoQuorum];
/// Problems of a list that some nodes do not have.
pub(crate) const PARTIAL_LIST_PROBLEMS: &[ApiErrorKind] = &[Conflict, Unavailable, NoQuorum];

impl Operation {
    /// A GET that returns text, and needs no credential.
    pub(crate) const fn text(
        path: &'static str,
        id: &'static str,
        summary: &'static str,
        media_type: &'static str,
    ) -> Self {
        Operation {
            method: Method::Get,
            path,
            id,
            summary,
            right: None,
            is_about_records: false,
            is_for_monitoring: false,
            responder: None,
            path_parameters: &[],
            query: &[],
            parameters: &[],
            body: None,
            stream: None,
            response: ResponseBody::Text(media_type),
            creates: false,
            announces: false,
            answers_from_results: false,
            problems: &[],
        }
    }

    /// A GET that returns a `T` from the state of the cluster.
    pub(crate) const fn read<T: JsonSchema>(
        path: &'static str,
        id: &'static str,
        summary: &'static str,
    ) -> Self {
        let json = Self::text(path, id, summary, "")
            .response(ResponseBody::Json(SchemaGenerator::subschema_for::<T>));
        json.right(Right::Read)
            .parameters(&[CONSISTENCY])
            .problems(&[Unavailable, NoQuorum])
    }

    /// A POST of an administrator that changes the cluster, and returns a `T`.
    pub(crate) const fn change<T: JsonSchema>(
        path: &'static str,
        id: &'static str,
        summary: &'static str,
    ) -> Self {
        let problems = &[
            NotFound,
            BadBody,
            MediaType,
            TooSlow,
            Conflict,
            Unavailable,
            NoQuorum,
            OutcomeUnknown,
        ];
        Self::read::<T>(path, id, summary)
            .method(Method::Post)
            .right(Right::Admin)
            .parameters(&[DRY_RUN])
            .problems(problems)
    }

    /// A GET that returns a `T` from the records of a region.
    pub(crate) const fn read_records<T: JsonSchema>(
        path: &'static str,
        id: &'static str,
        summary: &'static str,
    ) -> Self {
        let problems = &[
            NotFound,
            BadBody,
            MediaType,
            TooSlow,
            Conflict,
            Changed,
            Unavailable,
            NoQuorum,
            OutcomeUnknown,
        ];
        Operation {
            is_about_records: true,
            parameters: &[REGION, RECORD_CONSISTENCY],
            problems,
            ..Self::read::<T>(path, id, summary)
        }
    }

    /// A request that changes the records of a region, and returns a `T`.
    pub(crate) const fn write_records<T: JsonSchema>(
        method: Method,
        path: &'static str,
        id: &'static str,
        summary: &'static str,
    ) -> Self {
        Self::read_records::<T>(path, id, summary)
            .method(method)
            .right(Right::Write)
            .parameters(&[REGION])
    }

    /// Like [`Operation::change`], if only a voter can make the change.
    pub(crate) const fn voter_change<T: JsonSchema>(
        path: &'static str,
        id: &'static str,
        summary: &'static str,
    ) -> Self {
        Self::change::<T>(path, id, summary).responder(Responder::Voter)
    }

    pub(crate) const fn responder(self, responder: Responder) -> Self {
        Operation {
            responder: Some(responder),
            ..self
        }
    }

    /// Whether it changes records, and so obeys `Idempotency-Key`.
    pub(crate) fn writes_records(&self) -> bool {
        // Grants also decide about the services and the queue of the own host. But these are on its
        // disk, and need no quorum.
        self.is_about_records
            && !self.path.starts_with("/api/v1/host/")
            && self.method != Method::Get
            && self.right > Some(Right::Read)
    }

    pub(crate) const fn answers_from_results(self) -> Self {
        Operation {
            answers_from_results: true,
            ..self
        }
    }

    pub(crate) const fn announcing(self) -> Self {
        Operation {
            announces: true,
            ..self
        }
    }

    pub(crate) const fn method(self, method: Method) -> Self {
        Operation { method, ..self }
    }

    pub(crate) const fn right(self, right: Right) -> Self {
        Operation {
            right: Some(right),
            ..self
        }
    }

    pub(crate) const fn for_monitoring(self) -> Self {
        Operation {
            is_for_monitoring: true,
            ..self
        }
    }

    pub(crate) const fn path_parameters(self, path_parameters: &'static [Parameter]) -> Self {
        Operation {
            path_parameters,
            ..self
        }
    }

    pub(crate) const fn parameters(self, parameters: &'static [Parameter]) -> Self {
        Operation { parameters, ..self }
    }

    pub(crate) const fn body(self, body: RequestBody) -> Self {
        Operation {
            body: Some(body),
            ..self
        }
    }

    pub(crate) const fn required_json<T: JsonSchema>(self) -> Self {
        self.body(RequestBody::Json {
            schema: SchemaGenerator::subschema_for::<T>,
            required: true,
        })
    }

    pub(crate) const fn optional_json<T: JsonSchema>(self) -> Self {
        self.body(RequestBody::Json {
            schema: SchemaGenerator::subschema_for::<T>,
            required: false,
        })
    }

    pub(crate) const fn batch_json<T: JsonSchema>(self) -> Self {
        self.body(RequestBody::Batch(SchemaGenerator::subschema_for::<T>))
    }

    pub(crate) const fn entry_json<T: JsonSchema>(self) -> Self {
        self.body(RequestBody::Entry(SchemaGenerator::subschema_for::<T>))
    }

    pub(crate) const fn stream(self, description: &'static str) -> Self {
        Operation {
            stream: Some(description),
            ..self
        }
    }

    pub(crate) const fn response(self, response: ResponseBody) -> Self {
        Operation { response, ..self }
    }

    pub(crate) const fn problems(self, problems: &'static [ApiErrorKind]) -> Self {
        Operation { problems, ..self }
    }

    /// All query parameters and headers, from the place of the data to the way of reading it.
    pub(crate) fn query_and_headers(&self) -> impl Iterator<Item = &'static Parameter> + Clone {
        let has_region = self
            .parameters
            .first()
            .is_some_and(|first| first.name == REGION.name);
        let (region, others) = self.parameters.split_at(usize::from(has_region));
        region.iter().chain(self.query).chain(others)
    }

    pub(crate) const fn handled_by(self, handler: WithoutQuery) -> Route {
        Route {
            operation: self,
            handler: Handler::WithoutQuery(handler),
        }
    }

    /// Adds a handler that reads a query. The route accepts and describes exactly the fields of that type, and its options.
    pub(crate) const fn handled<Q: RouteQuery>(self, handler: &'static WithQuery<Q>) -> Route {
        Route {
            operation: Operation {
                query: Q::PARAMETERS,
                ..self
            },
            handler: Handler::WithQuery(handler),
        }
    }
}

impl Route {
    /// The same route with the method OPTIONS, which HAProxy uses for health checks by default.
    pub(crate) const fn as_health_check(self, id: &'static str) -> Self {
        let operation = Operation {
            method: Method::Options,
            id,
            summary: "The same as GET, for health checks",
            ..self.operation
        };
        Route { operation, ..self }
    }

    /// Checks and parses the query of a request.
    pub(crate) fn bind(
        &'static self,
        query: &str,
    ) -> Result<(BoundRoute, RequestOptions), ApiError> {
        let text = QueryText::split(query, self.operation.query_and_headers())?;
        let route = BoundRoute {
            operation: &self.operation,
            handler: self.handler.bind(&text)?,
        };
        Ok((route, RequestOptions::parse(&text)?))
    }
}
