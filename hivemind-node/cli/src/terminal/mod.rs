//! Output, progress and questions.

pub(crate) mod input;
mod pipe;
pub(crate) mod printer;
pub(crate) mod progress;
