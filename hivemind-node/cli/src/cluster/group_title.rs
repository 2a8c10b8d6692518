//! What the output of the CLI calls a Raft group.

use hivemind_api::model::StateMachineReport;

/// The kind and the name of a group. `name` is `None` for the control plane.
pub(crate) fn title_of(name: Option<&str>, machines: &[StateMachineReport]) -> String {
    match name {
        None => "the control plane".to_owned(),
        // Most users have no other region, and need not learn the term.
        Some("global") => "the global data store".to_owned(),
        Some(name) if machines.iter().any(|machine| machine.name == name) => {
            format!("the state machine {name}")
        }
        Some(name) => format!("the region {name}"),
    }
}
