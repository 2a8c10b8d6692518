//! Reserves the decision about the switch from Consul for operators.
//!
//! Hosts open and close Consul's ports by that decision. A client with `write */*` must not change
//! it.

use hivemind_types::wire::region::RegionName;

use super::admin_keys::require_admin;
use crate::request::access::Access;
use crate::request::{NeededRight, Operation, Refusal};

/// The table with that decision, in the region `global`.
pub const CONSUL_SWITCH_TABLE: &str = "consul-switch";

pub(crate) fn check_operation(operation: &Operation, access: &Access<'_>) -> Result<(), Refusal> {
    let table = match (operation, operation.needed_right()) {
        (Operation::Transact { transaction, .. }, _) => &transaction.table,
        (_, NeededRight::On(stream, _)) => stream,
        (_, NeededRight::OwnRules | NeededRight::Leader) => return Ok(()),
    };
    if table.as_str() != CONSUL_SWITCH_TABLE || access.region() != RegionName::GLOBAL {
        return Ok(());
    }
    require_admin(table, operation, access)
}
