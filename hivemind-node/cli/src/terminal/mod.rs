//! Output, progress and prompts.

pub(crate) mod input;
mod pipe;
pub(crate) mod printer;
pub(crate) mod private_output;
pub(crate) mod progress;
