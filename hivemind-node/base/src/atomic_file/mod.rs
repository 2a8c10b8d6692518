//! Reads small files, and replaces and removes files durably. All functions block, and return the
//! errors of the operating system.

mod descriptors;
mod read;
mod replace;
mod rewrite;

pub use descriptors::{lacks_descriptor, open_patiently};
pub use read::{read, read_text};
pub use replace::{
    Replacement, TEMPORARY_SUFFIX, remove, replace, replace_with_mode, replace_with_parts,
    sync_folder, sync_parent,
};
pub use rewrite::{Rewrite, follow_links, hidden_neighbor, open_in_place, rewrite, rewrite_advice};
