//! Reserves the webhooks for problems for admins.
//!
//! Many clients may write to the registry, for example for their locks. They must not redirect or
//! silence the reports of problems.

use hivemind_types::wire::grants::Right;

use super::admin_keys::require_admin;
use super::protection::changed_keys;
use crate::model::{REGISTRY, StreamName};
use crate::request::access::{Access, AccessError};
use crate::request::transaction::Step;
use crate::request::{Operation, Refusal};
use crate::stream::map::StreamMap;

/// The keys of the webhooks for problems start with this, in the registry.
pub const PROBLEM_HOOK_KEYS: &str = "problems/web-hooks/";
/// The names of their consumers, which have their secrets, start with this.
pub const PROBLEM_HOOK_CONSUMERS: &str = "web-hook-problems-";

pub(crate) fn check_operation(
    streams: &StreamMap,
    operation: &Operation,
    access: &Access<'_>,
) -> Result<(), Refusal> {
    let check_key = |table: &StreamName, key: &str| {
        if table.as_str() == REGISTRY && key.starts_with(PROBLEM_HOOK_KEYS) {
            return require_admin(table, operation, access);
        }
        Ok(())
    };
    changed_keys(operation).try_for_each(|change| check_key(change.table, change.key))?;
    match operation {
        Operation::Renew {
            stream,
            subject: key,
            ..
        }
        | Operation::Purge { stream, key, .. } => check_key(stream, key.as_str()),
        Operation::ConfigureConsumer {
            stream, consumer, ..
        }
        | Operation::DeleteConsumer { stream, consumer } => {
            check_consumer(stream, consumer, access).map_err(Refusal::from)
        }
        Operation::Transact { transaction, .. } => {
            let table = &transaction.table;
            let has_hooks = || {
                streams
                    .get(table)
                    .is_some_and(|found| found.has_consumer_with_prefix(PROBLEM_HOOK_CONSUMERS))
            };
            transaction
                .steps
                .iter()
                .try_for_each(|(key, step)| match step {
                    Step::Get | Step::List | Step::Check(_) => Ok(()),
                    Step::DeleteAll
                        if PROBLEM_HOOK_KEYS.starts_with(key.as_str()) && has_hooks() =>
                    {
                        check_key(table, PROBLEM_HOOK_KEYS)
                    }
                    _ => check_key(table, key),
                })
        }
        _ => Ok(()),
    }
}

/// Checks a change of a consumer, or a read of its secret.
pub(crate) fn check_consumer(
    stream: &StreamName,
    consumer: &StreamName,
    access: &Access<'_>,
) -> Result<(), AccessError> {
    if stream.as_str() == REGISTRY && consumer.as_str().starts_with(PROBLEM_HOOK_CONSUMERS) {
        return access.check(Right::Admin, REGISTRY);
    }
    Ok(())
}
