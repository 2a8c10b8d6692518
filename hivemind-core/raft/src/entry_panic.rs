//! A panic while an entry is applied. It repeats on each voter and after each restart, so the
//! operator needs the index of that entry.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use hivemind_types::caught_panic::catch_panic;
use hivemind_types::ids::GroupId;

/// The name of the control plane in the option `--stop-before`. No region can have it.
pub const CONTROL_PLANE_NAME: &str = "@control";

/// A caught panic of a Raft group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupPanic {
    /// The Raft index of the entry that was being applied, if any.
    pub entry: Option<u64>,
    /// The message of the panic.
    pub message: String,
}

impl GroupPanic {
    /// Like [`catch_panic`], with the entry from [`GroupPanic::name_entry`].
    pub fn catch<T>(call: impl FnOnce() -> T) -> Result<T, GroupPanic> {
        match catch_unwind(AssertUnwindSafe(call))
            .map_err(|payload| payload.downcast::<GroupPanic>())
        {
            Ok(result) => Ok(result),
            Err(Ok(panic)) => Err(*panic),
            Err(Err(other)) => catch_panic(|| resume_unwind(other)).map_err(|message| GroupPanic {
                entry: None,
                message,
            }),
        }
    }

    /// Applies the entry `index` with a function. If that panics, the panic continues with the
    /// index.
    pub(crate) fn name_entry<T>(group: GroupId, index: u64, apply: impl FnOnce() -> T) -> T {
        catch_panic(apply).unwrap_or_else(|message| {
            let panic = GroupPanic {
                entry: Some(index),
                message,
            };
            // This ends the node, and the driver reports only a text.
            if group == GroupId::CONTROL {
                resume_unwind(Box::new(format!(
                    "the control plane stopped: {}; {}",
                    panic.cause(),
                    way_out(CONTROL_PLANE_NAME, index)
                )));
            }
            resume_unwind(Box::new(panic))
        })
    }

    /// Why the group has stopped, for operators.
    pub fn cause(&self) -> String {
        match self.entry {
            Some(index) => format!("it panicked at entry {index}: {}", self.message),
            None => format!("it panicked: {}", self.message),
        }
    }
}

/// What an operator can do if an entry of a region, or of the control plane, panics on all voters.
pub fn way_out(name: &str, index: u64) -> String {
    format!(
        "if no voter gets past it, stop their daemons, run `hivemind backup FILE --data-dir DIR --stop-before {name}:{index}`, and restore \
         that file: see docs/reference/recovery.md"
    )
}
