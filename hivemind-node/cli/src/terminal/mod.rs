//! Output, progress and questions.

pub(crate) mod input;
pub(crate) mod printer;
pub(crate) mod progress;
