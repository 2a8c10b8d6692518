//! The role `nginx`: sends HTTP requests to the services of the cluster with the nginx of the
//! machine.
//!
//! | step | where |
//! |---|---|
//! | the node's view becomes routes and instances | [`Nginx`], [`ProxyData`] |
//! | these become the data of a template, without conflicts | [`ProxyConfig`] |
//! | the template becomes a configuration file | [`render`], [`IncrementalRenderer`] |
//! | nginx tests and loads it | [`Installer`] |
//!
//! Only the last step has effects. It needs the feature `io`. `docs/guides/nginx.md` is the
//! manual.

mod buffer_sizes;
mod claim;
mod config;
mod data;
#[cfg(feature = "io")]
mod descriptor;
mod dry_run;
mod forwarding_headers;
mod guards;
#[cfg(feature = "io")]
mod handle;
mod hash;
mod http_block;
mod include;
mod includes;
mod incremental_render;
#[cfg(feature = "io")]
mod install;
mod options;
#[cfg(feature = "io")]
mod private_nginx;
mod protections;
#[cfg(feature = "io")]
mod proxy;
mod render;
#[cfg(feature = "io")]
mod request_counts;
mod request_log;
#[cfg(feature = "io")]
mod request_socket;
mod role;
mod route_faults;
#[cfg(feature = "io")]
mod saved_certificates;
#[cfg(feature = "io")]
mod saved_guards;
#[cfg(feature = "io")]
mod service;
mod settings;
mod syntax;
#[cfg(feature = "io")]
mod working_routes;

pub use config::ProxyConfig;
pub use data::{HostRoutes, Instance, LocalInstance, NearRoutes, ProxyData};
#[cfg(feature = "io")]
pub use descriptor::{DEFAULT_CERTIFICATES, DEFAULT_TEMPLATE_FILE, ROLE, check_includes};
pub use dry_run::configure;
pub use guards::Guards;
pub use incremental_render::IncrementalRenderer;
#[cfg(feature = "io")]
pub use install::include_check::IncludeCheck;
#[cfg(feature = "io")]
pub use install::program::ProgramError;
#[cfg(feature = "io")]
pub use install::{InstallError, InstallFiles, Installed, Installer};
pub use options::{ClientSettings, Network};
#[cfg(feature = "io")]
pub use private_nginx::PrivateNginx;
#[cfg(feature = "io")]
pub use proxy::{Delays, InstalledBy, Proxy};
pub use render::{ConfigText, DEFAULT_TEMPLATE, RenderError, load_template, render};
pub use role::{Nginx, ProxyState};
#[cfg(feature = "io")]
pub use service::{RESPONSE_FILE, serve_requests};
pub use settings::{Certificate, ConfigSettings, Exclusions, RefusedRoutes};
