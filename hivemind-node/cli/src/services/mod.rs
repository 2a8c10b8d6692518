//! Commands for what hosts publish.

pub(crate) mod acme;
mod checked_resume;
pub(crate) mod configs;
pub(crate) mod explain;
pub(crate) mod own_services;
mod request_columns;
pub(crate) mod routes;
mod similar_name;
pub(crate) mod watch;
