//! What only other crates of hivemind need. It is not offered to applications, and may change with
//! any version.

pub use crate::mistaken_files::mistaken_files;
pub use crate::settings_file::interfaces::lasting_addresses;
pub use crate::unused_host_files::unused_host_files;
