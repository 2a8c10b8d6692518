//! Tests of data from several subsystems.

mod encodings;
mod released_format;
mod sampler;

pub(crate) use released_format::Format;

use crate::wire::codec::{self, decode_seed};
