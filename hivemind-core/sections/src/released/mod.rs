//! The shapes in which services are stored and published, and their conversions to and from the
//! [catalog](crate::catalog). They cannot grow. Only codecs use them, so a reader can skip this
//! directory.

mod check_definition;
mod convert;
mod instance_list;
mod registered_host;

pub use check_definition::CheckDefinition;
pub use instance_list::{Instance, InstanceList};
pub use registered_host::{RegisteredHost, RegisteredService};
