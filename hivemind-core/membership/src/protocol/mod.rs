//! What nodes send to each other. A [frame] has a header and one
//! [`NodeMessage`](node_message::NodeMessage), whose variant selects the subsystem.

pub(crate) mod batch_verification;
pub mod codec;
pub mod frame;
pub mod message;
pub mod node_message;
