//! Webhooks: after each change of an entry, a node sends an HTTP request to the URL of the hook.
//!
//! A webhook is a record of the registry ([`WebHook`]), and a consumer of the table, which
//! remembers what was delivered. The consumer is created before the record, and deleted after it.
//! If a node fails in between, only a consumer is left over, and a voter deletes it. The consumer
//! also keeps the secrets of the hook, so every client may see the record.
//!
//! A hook for problems has the same record, secrets and requests. The module `problems` decides
//! what it sends.

mod assignment;
mod deliverer;
mod hook;
mod maintenance;
mod problem_filter;
mod problems;
mod proxy;
mod receiver_url;
mod request;
mod secrets;
mod sender;
mod shared;
mod task;
mod worker;

use hivemind_core::regions::StreamName;

pub use deliverer::{WebHookDeliveries, is_reported_as_failing};
pub use hook::{Origin, WebHook};
pub use proxy::HttpProxy;
pub use receiver_url::{AddressRules, ConnectError, ReceiverUrl, ReceiverUrlError};
pub use request::REVISION_HEADER;
pub use secrets::HookSecrets;
pub use shared::DelivererSettings;
pub use task::WebHookTask;

/// The table of the registry.
fn table() -> StreamName {
    StreamName::new(hivemind_api::registry::TABLE).expect("a valid name")
}
