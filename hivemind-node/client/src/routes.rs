//! The paths of the HTTP API for data. The client and the CLI spell them only here.

use std::fmt::Display;
use std::ops::Deref;
use std::time::Duration;

use hivemind_types::wire::region::RegionName;
use http::Method;

use crate::request::{ApiRequest, duration_parameter, percent_encoded};

/// A path with its query. As a text, it is encoded for a URL.
#[derive(Clone, Debug)]
#[must_use]
pub struct Route {
    text: String,
    wait: Duration,
}

impl Route {
    fn new(text: impl Into<String>) -> Self {
        Route {
            text: text.into(),
            wait: Duration::ZERO,
        }
    }

    /// Adds a query parameter.
    pub fn with(mut self, name: &str, value: impl Display) -> Self {
        let separator = if self.text.contains('?') { '&' } else { '?' };
        self.text += &format!("{separator}{name}={}", encoded(value));
        self
    }

    /// Adds a query parameter, if it has a value.
    pub fn with_optional(self, name: &str, value: Option<impl Display>) -> Self {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }

    /// Names the region, unless it is the default one.
    pub fn in_region(self, region: &str) -> Self {
        self.with_optional("region", (region != RegionName::GLOBAL).then_some(region))
    }

    /// Sets the TTL of what the request writes.
    pub fn with_ttl(self, ttl: impl Into<Option<Duration>>) -> Self {
        self.with_optional("ttl", ttl.into().map(duration_parameter))
    }

    /// Lets the node wait for something new.
    pub fn waiting(self, wait: Duration) -> Self {
        Route {
            wait,
            ..self.with("wait", duration_parameter(wait))
        }
    }

    /// For [`records`] and [`queue`]: the route that takes the content of one record.
    pub fn for_subject(mut self, subject: impl Display) -> Self {
        let end_of_path = self.text.find('?').unwrap_or(self.text.len());
        self.text
            .insert_str(end_of_path, &format!("/{}", encoded(subject)));
        self
    }

    /// A GET request without a body.
    pub fn get(self) -> ApiRequest {
        self.request(Method::GET)
    }

    /// A POST request without a body.
    pub fn post(self) -> ApiRequest {
        self.request(Method::POST)
    }

    /// A PUT request without a body.
    pub fn put(self) -> ApiRequest {
        self.request(Method::PUT)
    }

    /// A DELETE request without a body.
    pub fn delete(self) -> ApiRequest {
        self.request(Method::DELETE)
    }

    fn request(self, method: Method) -> ApiRequest {
        ApiRequest {
            wait: self.wait,
            ..ApiRequest::new(method, self.text)
        }
    }
}

impl Deref for Route {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

fn encoded(value: impl Display) -> String {
    percent_encoded(&value.to_string())
}

/// The state of the node.
pub fn status() -> Route {
    Route::new("/api/v1/status")
}

/// The problems of all members.
pub fn problems() -> Route {
    Route::new("/api/v1/problems")
}

/// Whether the process runs.
pub fn health() -> Route {
    Route::new("/healthz")
}

/// All regions.
pub fn regions() -> Route {
    Route::new("/api/v1/regions")
}

/// One region.
pub fn region(name: impl Display) -> Route {
    Route::new(format!("/api/v1/regions/{}", encoded(name)))
}

/// The number of voters that a region should have.
pub fn region_size(name: impl Display) -> Route {
    Route::new(format!("/api/v1/regions/{}/size", encoded(name)))
}

/// The keys of a table.
pub fn keys(table: impl Display) -> Route {
    Route::new(format!("/api/v1/kv?table={}", encoded(table)))
}

/// The keys of a table, with their attributes.
pub fn entries(table: impl Display) -> Route {
    Route::new(format!("/api/v1/entries?table={}", encoded(table)))
}

/// The names of keys and directories in a table, without values.
pub fn folder(table: impl Display) -> Route {
    Route::new(format!("/api/v1/folder?table={}", encoded(table)))
}

/// One key.
pub fn key(table: impl Display, key: impl Display) -> Route {
    Route::new(format!(
        "/api/v1/kv/{}?table={}",
        encoded(key),
        encoded(table)
    ))
}

/// Gives a key a new TTL.
pub fn renew_key(table: impl Display, key: impl Display) -> Route {
    Route::new(format!(
        "/api/v1/renew/{}?table={}",
        encoded(key),
        encoded(table)
    ))
}

/// Erases all values of a key.
pub fn purge(table: impl Display, key: impl Display) -> Route {
    Route::new(format!(
        "/api/v1/purge/{}?table={}",
        encoded(key),
        encoded(table)
    ))
}

/// Runs a transaction.
pub fn transactions(table: impl Display) -> Route {
    Route::new(format!("/api/v1/transactions?table={}", encoded(table)))
}

/// All sessions.
pub fn sessions() -> Route {
    Route::new("/api/v1/sessions")
}

/// One session.
pub fn session(id: impl Display) -> Route {
    Route::new(format!("/api/v1/sessions/{}", encoded(id)))
}

/// Restarts the TTL of a session.
pub fn renew_session(id: impl Display) -> Route {
    Route::new(format!("/api/v1/sessions/{}/renew", encoded(id)))
}

/// All streams and tables.
pub fn streams() -> Route {
    Route::new("/api/v1/streams")
}

/// One stream or table.
pub fn stream(name: impl Display) -> Route {
    Route::new(format!("/api/v1/streams/{}", encoded(name)))
}

/// The number of former values that a table keeps.
pub fn versions(table: impl Display) -> Route {
    Route::new(format!("/api/v1/streams/{}/versions", encoded(table)))
}

/// Whether a log is protected.
pub fn protection(log: impl Display) -> Route {
    Route::new(format!("/api/v1/streams/{}/protection", encoded(log)))
}

/// The records of a stream.
pub fn records(stream: impl Display) -> Route {
    Route::new(format!("/api/v1/streams/{}/records", encoded(stream)))
}

/// The consumers of a stream.
pub fn consumers(stream: impl Display) -> Route {
    Route::new(format!("/api/v1/streams/{}/consumers", encoded(stream)))
}

/// One consumer.
pub fn consumer(stream: impl Display, name: impl Display) -> Route {
    Route::new(format!(
        "/api/v1/streams/{}/consumers/{}",
        encoded(stream),
        encoded(name)
    ))
}

/// Settles records of a consumer, and gets new ones.
pub fn fetch(stream: impl Display, consumer: impl Display) -> Route {
    Route::new(format!(
        "/api/v1/streams/{}/consumers/{}/fetch",
        encoded(stream),
        encoded(consumer)
    ))
}

/// Starts the timeout of delivered records again.
pub fn extend(stream: impl Display, consumer: impl Display) -> Route {
    Route::new(format!(
        "/api/v1/streams/{}/consumers/{}/extend",
        encoded(stream),
        encoded(consumer)
    ))
}

/// The lengths of the queues of all hosts.
pub fn queues() -> Route {
    Route::new("/api/v1/queues")
}

/// The queue of this host.
pub fn own_queue() -> Route {
    Route::new("/api/v1/host/queue")
}

/// Queues events for a stream.
pub fn queue(stream: impl Display) -> Route {
    Route::new(format!("/api/v1/host/queue/{}", encoded(stream)))
}

/// Queues refused events again.
pub fn retry_set_aside() -> Route {
    Route::new("/api/v1/host/set-aside/retry")
}

/// Deletes refused events.
pub fn drop_set_aside() -> Route {
    Route::new("/api/v1/host/set-aside/drop")
}

/// The instances of all services.
pub fn services() -> Route {
    Route::new("/api/v1/services")
}

/// The applications of the registry.
pub fn applications() -> Route {
    Route::new("/app")
}

/// The services of the registry.
pub fn registered_services() -> Route {
    Route::new("/srv")
}

/// The registered instances of a service.
pub fn registered_service(name: impl Display) -> Route {
    Route::new(format!("/srv/{}", encoded(name)))
}

/// What the registry has at a key, such as `app/dm`.
pub fn registry_entry(key: impl Display) -> Route {
    Route::new(format!("/{}", encoded(key)))
}

/// The lease of a lock, or of the leader of a service.
pub fn lease(name: impl Display) -> Route {
    // The name is one part of the path, also if it has slashes.
    Route::new(format!("/srv/{}/leader", encoded(name).replace('/', "%2F")))
}

/// A position in the wait queue for a lease.
pub(crate) fn lock_turn(name: impl Display) -> Route {
    Route::new(format!("{}/turn", lease(name).text))
}

/// The webhooks of a resource, such as `app/dm`.
pub fn web_hooks(resource: impl Display) -> Route {
    Route::new(format!("/{}/web-hooks", encoded(resource)))
}

/// One webhook.
pub fn web_hook(resource: impl Display, id: impl Display) -> Route {
    Route::new(format!("/{}/web-hooks/{}", encoded(resource), encoded(id)))
}

/// Finds the hosts for a run.
pub fn select_targets() -> Route {
    Route::new("/api/v1/targets/select")
}

/// All runs.
pub fn runs() -> Route {
    Route::new("/api/v1/runs")
}

/// One run.
pub fn run(id: impl Display) -> Route {
    Route::new(format!("/api/v1/runs/{}", encoded(id)))
}

/// The upload of a file for a run.
pub fn upload(id: u128) -> Route {
    Route::new(format!("/api/v1/uploads/{id:032x}"))
}

/// Cancels a run.
pub fn cancel_run(id: impl Display) -> Route {
    Route::new(format!("/api/v1/runs/{}/cancel", encoded(id)))
}

/// The output of one target of a run.
pub fn run_output(id: impl Display, host: impl Display) -> Route {
    Route::new(format!(
        "/api/v1/runs/{}/output/{}",
        encoded(id),
        encoded(host)
    ))
}
