//! The former names in the output of `--json`.

use std::sync::atomic::{AtomicBool, Ordering};

use hivemind_api::legacy::{NAMES, add_to_json};
use http::{HeaderMap, HeaderValue};

/// Whether the command existed in the old version, and prints responses of a node.
pub(crate) static IS_OLD_COMMAND: AtomicBool = AtomicBool::new(false);
/// Whether the node serves the former names, or the command was called by its former name.
pub(crate) static HAS_FORMER_NAMES: AtomicBool = AtomicBool::new(false);

/// The CLI reads today's names.
pub(crate) fn decline_former_names(request: &mut HeaderMap) {
    request.insert(NAMES, HeaderValue::from_static("current"));
}

/// Notes whether the node serves the former names to other clients.
pub(crate) fn note_former_names(response: &HeaderMap) {
    HAS_FORMER_NAMES.fetch_or(response.contains_key(NAMES), Ordering::Relaxed);
}

/// Adds the former names to the output if other clients of the node get them.
pub(crate) fn add_former_names(json: String) -> serde_json::Result<String> {
    if !(IS_OLD_COMMAND.load(Ordering::Relaxed) && HAS_FORMER_NAMES.load(Ordering::Relaxed)) {
        return Ok(json);
    }
    let mut value = serde_json::from_str(&json)?;
    add_to_json(&mut value);
    Ok(value.to_string())
}
