//! `/v1/txn`: transactions over keys.

use data_encoding::BASE64;
use hivemind_client::internal::{Condition, Failure, MAX_STEPS, Step, Transaction, Value};
use hivemind_types::wire::grants::Right;
use http::StatusCode;
use serde_json::json;

use super::fields::{Fields, decode};
use super::key_reader::{index_of, revision_of};
use super::keys::{KeyJson, condition, escaped, session_id, table};
use super::reply::{Refusal, Reply, encoded_json};
use super::request::Request;

struct Operation {
    verb: String,
    key: String,
    value: Value,
    index: u64,
    session: String,
}

impl Operation {
    fn read(outer: &Fields) -> Result<Self, Refusal> {
        let fields = outer
            .get::<Option<Fields>>("KV")?
            .ok_or_else(|| Refusal::bad("hivemind has only operations of the type KV"))?;
        let body = BASE64.decode(
            fields
                .get::<String>("Value")?
                .replace(['\r', '\n'], "")
                .as_bytes(),
        );
        let value = Value {
            body: body
                .map_err(|_| Refusal::bad("Failed to parse body: a Value is not Base64"))?
                .into(),
            flags: fields.get("Flags")?,
        };
        Ok(Operation {
            verb: fields.get("Verb")?,
            key: fields.get("Key")?,
            value,
            index: fields.get("Index")?,
            session: fields.get("Session")?,
        })
    }

    fn step(&self) -> Result<(String, Step), String> {
        let value = self.value.clone();
        let session = session_id(&self.session);
        let step = match self.verb.as_str() {
            "get" => Step::Get,
            "get-tree" => Step::List,
            "set" => Step::Set(value, None),
            "cas" => Step::Set(value, Some(condition(self.index))),
            "lock" => Step::Acquire(value, session),
            "unlock" => Step::Release(value, session),
            "delete" => Step::Delete(None),
            "delete-cas" => Step::Delete(Some(condition(self.index))),
            "delete-tree" => Step::DeleteAll,
            "check-index" => Step::Check(Condition::Revision(revision_of(self.index))),
            "check-session" => Step::Check(Condition::Holder(
                (!self.session.is_empty()).then_some(session),
            )),
            "check-not-exists" => Step::Check(condition(0)),
            other => return Err(format!("unknown KV verb {other:?}")),
        };
        Ok((
            escaped(&self.key, matches!(step, Step::List | Step::DeleteAll))
                .map_err(|refusal| refusal.1)?,
            step,
        ))
    }

    fn explain(&self, failure: Failure) -> String {
        let Operation {
            key,
            index,
            session,
            ..
        } = self;
        match (self.verb.as_str(), failure) {
            (_, Failure::NoSession) => format!("invalid session {session:?}"),
            (_, Failure::Delayed) => format!("failed to lock key {key:?} due to lock delay"),
            ("lock", _) => format!("failed to lock key {key:?}, lock is already held"),
            ("unlock", _) => format!(
                "failed to unlock key {key:?}, lock isn't held, or is held by another session"
            ),
            ("cas", _) => format!("failed to set key {key:?}, index is stale"),
            ("delete-cas", _) => format!("failed to delete key {key:?}, index is stale"),
            ("check-not-exists", _) => format!("key {key:?} exists"),
            ("get", _) => format!("key {key:?} doesn't exist"),
            (verb, Failure::Missing) => format!(
                "failed to {}, key {key:?} doesn't exist",
                verb.replace('-', " ")
            ),
            (_, Failure::Revision(found)) => {
                format!(
                    "failed index check for key {key:?}, current modify index {} != {index}",
                    index_of(found)
                )
            }
            (_, Failure::Holder(found)) => {
                format!(
                    "failed session check for key {key:?}, current session {:?} != {session:?}",
                    found.map(|id| id.to_string()).unwrap_or_default()
                )
            }
        }
    }
}

fn rolled_back(errors: impl IntoIterator<Item = (usize, String)>) -> Reply {
    let errors: Vec<_> = errors
        .into_iter()
        .map(|(at, what)| json!({ "OpIndex": at, "What": what }))
        .collect();
    Ok(encoded_json(
        StatusCode::CONFLICT,
        json!({ "Results": null, "Errors": errors }).to_string(),
    ))
}

pub(super) async fn run(request: &Request<'_>) -> Reply {
    let given: Vec<Fields> = decode(&request.body)?;
    if given.len() > MAX_STEPS {
        return Err(Refusal::too_large(format!(
            "Transaction contains too many operations ({} > {MAX_STEPS})",
            given.len()
        )));
    }
    let operations: Vec<_> = given
        .iter()
        .map(Operation::read)
        .collect::<Result<_, _>>()?;
    let transaction = match operations
        .iter()
        .enumerate()
        .map(|(at, operation)| operation.step().map_err(|what| (at, what)))
        .collect()
    {
        Ok(steps) => Transaction {
            table: table(),
            steps,
            returns_keys: true,
        },
        Err(error) => return rolled_back([error]),
    };
    let keys = request.keys(if transaction.only_reads() {
        Right::Read
    } else {
        Right::Write
    })?;
    let outcome = keys.transact(transaction, request.consistency()).await?;
    if !outcome.failures.is_empty() {
        return rolled_back(outcome.failures.iter().filter_map(|&(at, failure)| {
            Some((at.into(), operations.get(usize::from(at))?.explain(failure)))
        }));
    }
    let index = outcome
        .returned
        .iter()
        .map(|returned| index_of(returned.revision))
        .max()
        .unwrap_or(1);
    let mut found: Vec<_> = outcome
        .returned
        .into_iter()
        .map(|returned| (returned.step, returned.entry.map(KeyJson::new)))
        .collect();
    // Escaped keys have another order.
    found
        .sort_by_cached_key(|(step, entry)| (*step, entry.as_ref().map(|entry| entry.key.clone())));
    let results: Vec<_> = found
        .iter()
        .map(|(_, entry)| json!({ "KV": entry }))
        .collect();
    Ok(request.with_index(
        index,
        encoded_json(
            StatusCode::OK,
            json!({ "Results": results, "Errors": null }).to_string(),
        ),
    ))
}
