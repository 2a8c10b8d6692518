//! Catches panics of code that others supply, so that the node continues.

use std::panic::{AssertUnwindSafe, catch_unwind};

/// Runs `call`. Returns the message of a panic. What `call` changed may be inconsistent then.
pub fn catch_panic<T>(call: impl FnOnce() -> T) -> Result<T, String> {
    catch_unwind(AssertUnwindSafe(call)).map_err(|payload| {
        let text = payload
            .downcast_ref::<&str>()
            .map(|text| (*text).to_owned());
        text.or_else(|| payload.downcast_ref::<String>().cloned())
            .unwrap_or_else(|| "a panic without a message".to_owned())
    })
}
