//! What a key does if its operations run one after the other. The test of real nodes uses this file
//! too.

use stateright::semantics::SequentialSpec;

/// A key. Each value is written at most once, so it also identifies its record.
#[derive(Clone, Debug, Default)]
pub(crate) struct Key {
    value: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Put(u64),
    /// Sets the value if the key has the expected one.
    Replace {
        expected: Option<u64>,
        value: u64,
    },
    Delete,
    Get,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Response {
    Written,
    Conflict,
    Deleted { existed: bool },
    Found(Option<u64>),
}

impl SequentialSpec for Key {
    type Op = Operation;
    type Ret = Response;

    fn invoke(&mut self, operation: &Operation) -> Response {
        match *operation {
            Operation::Replace { expected, .. } if expected != self.value => Response::Conflict,
            Operation::Put(value) | Operation::Replace { value, .. } => {
                self.value = Some(value);
                Response::Written
            }
            Operation::Delete => Response::Deleted {
                existed: self.value.take().is_some(),
            },
            Operation::Get => Response::Found(self.value),
        }
    }
}
