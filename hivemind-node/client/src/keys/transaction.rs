//! Reads, checks and writes several keys at once.

use std::sync::Arc;

use bytes::Bytes;
use data_encoding::BASE64;
use hivemind_api::model::{ApiErrorKind, Content, KeyEntries, StepBody, TransactionBody};
use serde::Serialize;

use super::fenced_transaction::{FencedTransaction, LockStep};
use crate::keys::to_json;
use crate::registry_names::lock_name;
use crate::transport::http_client::parse;
use crate::transport::http_records::{check_sizes, record};
use crate::unique_id::unique_id;
use crate::{
    ClientError, Consistency, HttpClient, Record, RegionClient, Revision, Session, Subject, routes,
};
use hivemind_records::{Condition, Step, Value};

/// Up to 128 steps on the keys of one table. Each sees the earlier ones. If one fails, nothing is
/// written.
#[derive(Clone, Debug)]
#[must_use = "a transaction runs only with `commit`"]
pub struct Transaction {
    client: RegionClient,
    steps: FencedTransaction,
    /// The first invalid argument.
    error: Option<ClientError>,
}

impl RegionClient {
    /// Begins a transaction.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// let stock = region.get_json::<u32>("stock/lamps").await?.expect("the key exists");
    /// let sale = region.transaction().check("stock/lamps", stock.revision).put_json("stock/lamps", &(stock.value - 1));
    /// match sale.put("sold/17", "lamp").commit().await {
    ///     Err(ClientError::StepFailed { key, .. }) => println!("{key} has changed; read it again"),
    ///     result => drop(result?),
    /// }
    /// # Ok(())
    /// # }
    /// ```
    pub fn transaction(&self) -> Transaction {
        Transaction {
            client: self.clone(),
            steps: FencedTransaction::new(self.table()),
            error: None,
        }
    }
}

impl Transaction {
    fn step(mut self, key: &str, step: Step) -> Self {
        if !matches!(step, Step::List | Step::DeleteAll) {
            self.error = self
                .error
                .or(Subject::key(key).err().map(ClientError::from));
        }
        self.steps.keys.steps.push((key.to_owned(), step));
        self
    }

    /// Reads a key. Fails if it does not exist.
    pub fn get(self, key: &str) -> Self {
        self.step(key, Step::Get)
    }

    /// Reads the keys with a prefix. A transaction returns at most 300 keys.
    pub fn list(self, prefix: &str) -> Self {
        self.step(prefix, Step::List)
    }

    /// Fails unless a key has this revision. `Revision(0)`: it must not exist.
    pub fn check(self, key: &str, revision: Revision) -> Self {
        self.step(key, Step::Check(Condition::Revision(revision)))
    }

    /// Fails unless the session holds a key.
    pub fn check_holder(self, key: &str, session: &Session) -> Self {
        self.step(key, Step::Check(Condition::Holder(Some(session.id()))))
    }

    /// Fails with [`ClientError::LockLost`] unless a lock of this region is held with this
    /// [token](crate::Lock::token). So a former holder cannot write, however long it was paused.
    pub fn check_lock(mut self, name: &str, token: u64) -> Self {
        match lock_name(name) {
            Ok(name) => self.steps.check_lock(name, Revision(token)),
            Err(error) => self.error = self.error.or(Some(error)),
        }
        self
    }

    /// Sets a key. If it has this value already, it keeps its revision.
    pub fn put(self, key: &str, body: impl Into<Bytes>) -> Self {
        self.step(key, Step::Set(value(body.into()), None))
    }

    /// Sets a key to the JSON of a value.
    pub fn put_json(self, key: &str, value: &impl Serialize) -> Self {
        match to_json(key, value) {
            Ok(json) => self.put(key, json),
            Err(error) => Transaction {
                error: self.error.or(Some(error)),
                ..self
            },
        }
    }

    /// Sets a key, and lets a session hold it. Fails if another one does.
    pub fn acquire(self, key: &str, body: impl Into<Bytes>, session: &Session) -> Self {
        self.step(key, Step::Acquire(value(body.into()), session.id()))
    }

    /// Sets a key, and releases it. Fails unless the session holds it.
    pub fn release(self, key: &str, body: impl Into<Bytes>, session: &Session) -> Self {
        self.step(key, Step::Release(value(body.into()), session.id()))
    }

    /// Deletes a key, if it exists.
    pub fn delete(self, key: &str) -> Self {
        self.step(key, Step::Delete(None))
    }

    /// Deletes the keys with a prefix.
    pub fn delete_all(self, prefix: &str) -> Self {
        self.step(prefix, Step::DeleteAll)
    }

    /// Runs the steps. Returns their keys in order, except those that are deleted or missing. Only
    /// `get` and `list` return values.
    ///
    /// # Errors
    /// [`ClientError::StepFailed`], [`ClientError::LockLost`], and the other [errors](ClientError)
    /// of a request.
    pub async fn commit(self) -> Result<Vec<Arc<Record>>, ClientError> {
        let Transaction {
            client,
            steps,
            error,
        } = self;
        if let Some(error) = error {
            return Err(error);
        }
        if let Some(http) = client.http() {
            return Box::pin(commit_over_http(&client, http, &steps)).await;
        }
        let outcome = steps
            .run(&client.key_client()?, Consistency::Latest)
            .await?;
        if let Some(error) = steps.failure(&outcome) {
            return Err(error);
        }
        Ok(outcome
            .returned
            .into_iter()
            .filter_map(|returned| Some(returned.entry?.record))
            .collect())
    }
}

fn value(body: Bytes) -> Value {
    Value { body, flags: 0 }
}

async fn commit_over_http(
    client: &RegionClient,
    http: &HttpClient,
    FencedTransaction { keys, locks }: &FencedTransaction,
) -> Result<Vec<Arc<Record>>, ClientError> {
    check_sizes(keys.steps.iter().filter_map(|(_, step)| body_of(step)))?;
    let mut steps: Vec<StepBody> = keys
        .steps
        .iter()
        .map(|(key, step)| step_json(key, step))
        .collect();
    for LockStep { index, name, token } in locks {
        let step = StepBody {
            action: "check_lock".to_owned(),
            key: name.to_string(),
            revision: Some(token.0),
            ..StepBody::default()
        };
        steps.insert(*index, step);
    }
    let request = routes::transactions(&keys.table)
        .in_region(&client.region)
        .post()
        .json(&TransactionBody { steps });
    let http = if locks.is_empty() {
        http
    } else {
        &http.for_leader()
    };
    match http
        .send_until_decided(&request.idempotency_key(unique_id()))
        .await
    {
        Err(ClientError::Rejected(problem))
            if problem.error_kind() == Some(ApiErrorKind::Changed) =>
        {
            Err(ClientError::StepFailed {
                key: problem.subject.unwrap_or_default(),
                reason: problem.detail,
            })
        }
        Err(ClientError::Rejected(problem)) => {
            let is_named = |lock: &&LockStep| {
                problem.subject.as_deref() == Some(lock.name.as_str())
                    && problem.revision == Some(lock.token.0)
            };
            let lost = locks.iter().find(is_named);
            Err(lost.map_or(ClientError::Rejected(problem), LockStep::lost))
        }
        response => parse::<KeyEntries>(&response?)?
            .records
            .into_iter()
            .map(|entry| record(entry.record))
            .collect(),
    }
}

fn body_of(step: &Step) -> Option<&Bytes> {
    match step {
        Step::Set(value, _) | Step::Acquire(value, _) | Step::Release(value, _) => {
            Some(&value.body)
        }
        Step::Get | Step::List | Step::Check(_) | Step::Delete(_) | Step::DeleteAll => None,
    }
}

fn step_json(key: &str, step: &Step) -> StepBody {
    let (action, condition) = match step {
        Step::Get => ("get", None),
        Step::List => ("list", None),
        Step::Check(condition) => ("check", Some(*condition)),
        Step::Set(_, condition) => ("set", *condition),
        Step::Acquire(_, session) => ("acquire", Some(Condition::Holder(Some(*session)))),
        Step::Release(_, session) => ("release", Some(Condition::Holder(Some(*session)))),
        Step::Delete(condition) => ("delete", *condition),
        Step::DeleteAll => ("delete_all", None),
    };
    // As a text, a control character would take six bytes.
    let value = body_of(step).map(|body| Content::Bytes {
        base64: BASE64.encode(body),
    });
    let mut json = StepBody {
        action: action.to_owned(),
        key: key.to_owned(),
        value,
        ..StepBody::default()
    };
    match condition {
        Some(Condition::Revision(revision)) => json.revision = Some(revision.0),
        Some(Condition::Holder(session)) => json.session = session.map(|id| id.to_string()),
        None => {}
    }
    json
}
