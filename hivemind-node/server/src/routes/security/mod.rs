//! The routes for credentials, grants, join tokens and the certificate authority.

pub(crate) mod access;
pub(crate) mod ca;
pub(crate) mod credentials;
pub(crate) mod grants;
pub(crate) mod tokens;
pub(crate) mod use_reports;
