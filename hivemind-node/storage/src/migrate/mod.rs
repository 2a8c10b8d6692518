//! Converts the directories of version 96024b3.

mod data_folder;
mod lite;
mod sections;
#[cfg(test)]
mod tests;

pub use data_folder::{ORIGINAL, remove_folder};
pub(crate) use data_folder::{convert_data_folder, read_identity};
pub use lite::convert_lite_folder;
