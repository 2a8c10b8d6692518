//! The one model of services. Each source produces a [`ServiceEntry`], and each reader gets its
//! instances from a [`CatalogHost`].
//!
//! | source | way to the readers |
//! |---|---|
//! | host files, `hivemind service`, Consul's API | the role `host` publishes [`HostServices`] |
//! | the registry | each node that reads services computes a [`RegistryHost`] |

mod change;
mod check;
pub(crate) mod choice;
pub(crate) mod datacenters;
mod entry;
mod host;
mod host_services;
pub mod names;
mod placement;
pub(crate) mod probe_plan;
pub(crate) mod probe_schedule;
pub(crate) mod registry_host;
mod release;
pub(crate) mod remote_services;
mod selector;
pub(crate) mod silent_host;

pub use change::{
    Change, ChangeRequest, ChangeResponse, Requester, RolloutStage, ServiceRequestError, Target,
};
pub use check::{CheckSpec, CheckState, Probe, Redirects, UrlProbe};
pub use choice::Readiness;
pub use entry::{CheckKey, Registration, ServiceEntry, ServiceKey};
pub use host::{CatalogHost, CatalogInstance, name_of_address};
pub use host_services::HostServices;
pub use placement::{Distance, Placement, Viewpoint, is_absent, is_site_local, nearest};
pub use registry_host::{OutsideNode, RegistryHost};
pub use release::{InstalledRelease, ServiceReleases};
pub use selector::{ServiceSelector, ServiceSelectorError};

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
