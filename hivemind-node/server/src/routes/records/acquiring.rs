//! Runs a transaction again while another session holds a key that it acquires.

use std::time::Duration;

use hivemind_api::model::ApiErrorKind;
use hivemind_client::internal::{
    Condition, EntryQuery, Failure, FencedTransaction, KeyClient, NodeSide as _, Outcome,
    Requests as _, Step, Transaction, Value, Waiter, Wanted, has_wait_queues, requests,
};
use hivemind_client::{Consistency, Revision, SessionId, Subject, SubjectFilter};
use tokio::time::sleep;

use super::{RegionAccess, Waiting, bad_path};
use crate::api_error::ApiError;

/// The end of a lock delay changes no key, so it wakes no reader.
const DELAY_POLL: Duration = Duration::from_millis(500);

/// The outcome of the last attempt. Without the parameter `wait`, that is the first one.
pub(super) async fn transact(
    region: &RegionAccess<'_>,
    keys: &KeyClient<'_>,
    fenced: &FencedTransaction,
) -> Result<Outcome, ApiError> {
    let transaction = &fenced.keys;
    let waiting = Waiting::start(region.request, async { true }).await?;
    let mut outcome = match Box::pin(foreseen_refusal(region, keys, fenced)).await? {
        Some(refusal) => refusal,
        None => run(region, keys, fenced).await?,
    };
    let mut queued: Option<(&str, Waiter)> = None;
    while !region.request.options.wait.is_zero()
        && let Some((key, session)) = taken_key(transaction, &outcome)
    {
        let continues = if region.client.was_repeated() {
            // An earlier request with this `Idempotency-Key` may have made further attempts.
            true
        } else if has_wait_queues(&region.client)
            && !matches!(outcome.failures[0], (_, Failure::Delayed))
        {
            // The transaction may acquire several keys.
            queued.take_if(|(awaited, _)| *awaited != key);
            let wanted = Wanted::Unheld {
                table: transaction.table.clone(),
                key: Subject::new(key).map_err(bad_path)?,
            };
            let id = region.waiter_id(&session.to_string());
            let (_, waiter) = queued
                .get_or_insert_with(|| (key, Waiter::resume(&region.client, wanted, id, None)));
            Box::pin(waiting.until_turn(region.request, waiter)).await?
        } else {
            Box::pin(until_free(region, keys, &waiting, transaction, key)).await?
        };
        if !continues && region.client.retry().is_none() {
            break;
        }
        // The last attempt keeps the locks, because the region counts the attempts of each kind of
        // operation.
        let mut attempt = fenced.clone();
        if !continues {
            attempt.keys = last_attempt(transaction, key);
        }
        let next = run(region, keys, &attempt).await?;
        // The failure of a last attempt means nothing to the client.
        let may_be_last = !continues || region.client.was_repeated();
        if may_be_last
            && matches!(
                next.failures[..],
                [(0, Failure::Missing | Failure::Revision(_))]
            )
        {
            break;
        }
        outcome = next;
    }
    // The next request of the session continues there.
    if let Some((_, waiter)) = queued {
        waiter.detach();
    }
    Ok(outcome)
}

/// The outcome of a first attempt that would find its key held. A read tells that, so a client that
/// waits in vain writes nothing.
async fn foreseen_refusal(
    region: &RegionAccess<'_>,
    keys: &KeyClient<'_>,
    fenced: &FencedTransaction,
) -> Result<Option<Outcome>, ApiError> {
    let may_wait = !region.request.options.wait.is_zero()
        && fenced
            .keys
            .steps
            .iter()
            .any(|(_, step)| matches!(step, Step::Acquire(..)));
    // Only the log can replay the response for an `Idempotency-Key`, and the read checks no locks.
    if !may_wait
        || region.client.retry().is_some()
        || fenced.has_locks()
        || !has_wait_queues(&region.client)
    {
        return Ok(None);
    }
    let probe = requests::ReadTransaction {
        transaction: Transaction {
            returns_keys: false,
            ..fenced.keys.clone()
        },
    };
    match region
        .read_in_time(keys.read(probe, Consistency::Latest))
        .await
    {
        // The end of a delay depends on the time of the log, which only a write advances.
        Ok(outcome) if matches!(outcome.failures[..], [(_, Failure::Holder(_)), ..]) => {
            Ok(Some(outcome))
        }
        Err(error) if error.kind == ApiErrorKind::NoQuorum => Err(error),
        _ => Ok(None),
    }
}

async fn run(
    region: &RegionAccess<'_>,
    keys: &KeyClient<'_>,
    attempt: &FencedTransaction,
) -> Result<Outcome, ApiError> {
    region
        .write_in_time(attempt.run(keys, region.consistency()))
        .await
}

/// The key for which a transaction can wait, and its session: its first failure is that it cannot
/// acquire it yet.
fn taken_key<'a>(transaction: &'a Transaction, outcome: &Outcome) -> Option<(&'a str, SessionId)> {
    let (index, failure) = outcome.failures.first()?;
    let (key, step) = transaction.steps.get(usize::from(*index))?;
    match (step, failure) {
        (Step::Acquire(_, session), Failure::Holder(_) | Failure::Delayed) => {
            Some((key.as_str(), *session))
        }
        _ => None,
    }
}

/// A transaction that always fails. It takes the place of the next attempt, so that no other
/// request with the same `Idempotency-Key` can succeed after this one has said that nothing was
/// changed.
fn last_attempt(transaction: &Transaction, key: &str) -> Transaction {
    let never = Step::Set(
        Value::default(),
        Some(Condition::Revision(Revision(Revision::ANY.0 - 1))),
    );
    Transaction {
        table: transaction.table.clone(),
        steps: vec![(key.to_owned(), never)],
        returns_keys: false,
    }
}

/// Waits until another attempt is useful. Returns `false` if the time is over.
async fn until_free(
    region: &RegionAccess<'_>,
    keys: &KeyClient<'_>,
    waiting: &Waiting,
    transaction: &Transaction,
    key: &str,
) -> Result<bool, ApiError> {
    let query = EntryQuery::new(transaction.table.clone(), key.to_owned(), false);
    let found = region
        .read_in_time(keys.entries(query, region.consistency()))
        .await?;
    if found
        .entries
        .iter()
        .all(|entry| entry.attributes.holder.is_none())
    {
        return Ok(waiting
            .wait_for(region.request, sleep(DELAY_POLL))
            .await
            .is_some());
    }
    Ok(waiting
        .until_changed(
            region,
            &transaction.table,
            &SubjectFilter::new(key).map_err(bad_path)?,
            found.through,
        )
        .await)
}
