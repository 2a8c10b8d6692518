//! What only other crates of hivemind need. It is not a public API, and may change with any version.

pub use crate::descriptor::role_for_supplied_host;
