//! Commands for access control: join tokens, API credentials and grants.

mod credential_text;
pub(crate) mod credentials;
pub(crate) mod grants;
pub(crate) mod id_prefix;
mod leftovers;
mod secret_file;
pub(crate) mod tokens;
