//! A transaction with the locks that it requires, as the library and the server send it through a
//! node.

use std::sync::Arc;

use hivemind_api::LockName;
use hivemind_records::{Fence, Refusal, requests};

use super::key_client::whole;
use crate::keys::key_client::KeyClient;
use crate::registry_names::registry;
use crate::sending::Requests as _;
use crate::{ClientError, Consistency, Revision, StreamName};
use hivemind_records::{MAX_STEPS, Outcome, Transaction};

/// The step `check_lock`.
#[derive(Clone, Debug)]
pub(crate) struct LockStep {
    /// Its index among all steps, from 0.
    pub(crate) index: usize,
    pub(crate) name: LockName,
    pub(crate) token: Revision,
}

impl LockStep {
    pub(crate) fn lost(&self) -> ClientError {
        ClientError::LockLost {
            name: self.name.to_string(),
            token: self.token.0,
        }
    }
}

/// Steps on keys, and steps that require locks. The region checks the locks first.
#[derive(Clone, Debug)]
pub struct FencedTransaction {
    /// The steps on keys.
    pub keys: Transaction,
    pub(crate) locks: Vec<LockStep>,
}

impl FencedTransaction {
    /// A transaction without steps.
    pub fn new(table: StreamName) -> Self {
        FencedTransaction {
            keys: Transaction {
                table,
                steps: Vec::new(),
                returns_keys: true,
            },
            locks: Vec::new(),
        }
    }

    /// Adds a step that requires a lock.
    pub fn check_lock(&mut self, name: LockName, token: Revision) {
        let index = self.keys.steps.len() + self.locks.len();
        self.locks.push(LockStep { index, name, token });
    }

    /// Whether a step requires a lock.
    pub fn has_locks(&self) -> bool {
        !self.locks.is_empty()
    }

    /// Like [`KeyClient::transact`].
    ///
    /// # Errors
    /// Also [`ClientError::LockLost`].
    pub async fn run(
        &self,
        client: &KeyClient<'_>,
        consistency: Consistency,
    ) -> Result<Outcome, ClientError> {
        if !self.has_locks() {
            return client.transact(self.keys.clone(), consistency).await;
        }
        if self.keys.steps.len() + self.locks.len() > MAX_STEPS {
            return Err(ClientError::invalid(format!(
                "a transaction has at most {MAX_STEPS} steps, including those for locks; split it"
            )));
        }
        if self.keys.only_reads() {
            Box::pin(self.read(client)).await
        } else {
            Box::pin(self.write(client)).await
        }
    }

    /// A lost lock never returns. So a lock that is held after the read was also held during it.
    async fn read(&self, client: &KeyClient<'_>) -> Result<Outcome, ClientError> {
        let outcome = client
            .transact(self.keys.clone(), Consistency::Latest)
            .await?;
        for lock in &self.locks {
            let found = client
                .region
                .read_registry(lock.name.lease_key().as_str(), 1)
                .await?;
            if found.records.first().map(|lease| lease.revision) != Some(lock.token) {
                return Err(lock.lost());
            }
        }
        Ok(outcome)
    }

    async fn write(&self, client: &KeyClient<'_>) -> Result<Outcome, ClientError> {
        let fences = self
            .locks
            .iter()
            .map(|lock| Fence {
                table: registry(),
                key: lock.name.lease_key(),
                token: lock.token,
            })
            .collect();
        let request = requests::TransactFenced {
            fences,
            transaction: self.keys.clone(),
            author: Arc::clone(&client.region.author),
        };
        let error = match client.propose(request).await {
            Ok(outcome) => return whole(outcome),
            Err(error) => error,
        };
        let Some(Refusal::Conflict { subject, found }) = error.refusal() else {
            return Err(error);
        };
        let lost = self.locks.iter().find(|lock| {
            lock.name.lease_key() == *subject && (lock.token != *found || *found == Revision(0))
        });
        Err(lost.map_or(error, LockStep::lost))
    }

    /// The error for the first step on a key that has failed.
    pub fn failure(&self, outcome: &Outcome) -> Option<ClientError> {
        first_failure(&self.keys, &self.locks, outcome)
    }
}

fn first_failure(keys: &Transaction, locks: &[LockStep], outcome: &Outcome) -> Option<ClientError> {
    let (step, failure) = outcome.failures.first()?;
    let mut index = usize::from(*step);
    let key = keys
        .steps
        .get(index)
        .map(|(key, _)| key.clone())
        .unwrap_or_default();
    // The region numbers only the steps on keys.
    for lock in locks {
        if lock.index <= index {
            index += 1;
        }
    }
    Some(ClientError::StepFailed {
        key,
        reason: format!(
            "step {} fails, so nothing was changed: {failure}",
            index + 1
        ),
    })
}
