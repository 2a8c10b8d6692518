//! What this server requests from other members.

pub(crate) mod call;
pub(crate) mod forwarding;
pub(crate) mod outdated_proxies;
pub(crate) mod proxy_states;
pub(crate) mod selection;
pub(crate) mod use_reports;
