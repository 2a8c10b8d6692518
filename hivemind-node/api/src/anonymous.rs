//! The permissions of clients without a credential.

use hivemind_types::wire::access::Right;

/// What clients without a credential may do from the same computer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Anonymous {
    /// Nothing: each request needs a credential.
    None,
    /// Read the state of the cluster, and all records but logs and runs.
    #[default]
    Read,
    /// Also write records, make dry runs of changes, and report the health of services.
    Write,
}

impl Anonymous {
    /// The highest permission of such a client.
    pub fn right(self) -> Option<Right> {
        match self {
            Anonymous::None => None,
            Anonymous::Read => Some(Right::Read),
            Anonymous::Write => Some(Right::Write),
        }
    }
}
