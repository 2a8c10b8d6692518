//! The shapes of services that 0.1.1 has released, and their conversions to and from the
//! [catalog](crate::catalog). They cannot grow. Only codecs and released functions use them, so a
//! reader can skip this directory.

mod convert;
mod instance_change;
mod instance_list;
mod requests;
mod service_change;
mod service_host;

pub use instance_change::{CheckDefinition, InstanceChange, InstanceRequest, InstanceResponse};
pub use instance_list::{Instance, InstanceList};
pub use service_change::{ServiceChange, ServiceRequest};
pub use service_host::{RegisteredHost, RegisteredService, ServiceHost};
