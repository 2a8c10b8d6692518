//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! What the node and the roles need from the operating system: files, sockets, processes and tasks.

pub mod atomic_file;
pub mod config_file;
pub mod net;
pub mod process;
pub mod supervisor;
#[cfg(feature = "template")]
pub mod template;
pub mod text_file;
#[cfg(feature = "toml")]
pub mod toml_reader;
