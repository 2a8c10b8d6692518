//! Sessions, transactions, and keys with their attributes, through this node.

use std::sync::Arc;

use crate::node_access::NodeSide as _;
use crate::sending::{Link, Requests};
use crate::{ClientError, Consistency, RegionClient, Revision, StreamName};
use hivemind_pki::random_bytes;
use hivemind_records::{
    CredentialTie, Entries, EntryQuery, MemberTie, Outcome, Refusal, SESSIONS_TABLE, Session,
    SessionCommand, SessionId, Transaction, requests,
};

use crate::role_api::ApiNode;

/// A client for sessions, transactions, and keys with their attributes.
#[derive(Clone, Debug)]
pub struct KeyClient<'a> {
    /// The node that sends the requests.
    pub node: &'a dyn ApiNode,
    /// The region, the permissions and the author.
    pub region: RegionClient,
}

impl Requests for KeyClient<'_> {
    fn sender(&self) -> (&RegionClient, &dyn Link) {
        self.region.sender()
    }
}

impl KeyClient<'_> {
    /// Runs a transaction. The consistency matters only if it does not write.
    pub async fn transact(
        &self,
        transaction: Transaction,
        consistency: Consistency,
    ) -> Result<Outcome, ClientError> {
        if !transaction.only_reads() {
            let outcome = self
                .propose(requests::Transact {
                    transaction,
                    author: Arc::clone(self.region.author()),
                })
                .await?;
            return whole(outcome);
        }
        self.read(requests::ReadTransaction { transaction }, consistency)
            .await
    }

    /// Reads a page of keys. The table of sessions is empty until it exists.
    pub async fn entries(
        &self,
        query: EntryQuery,
        consistency: Consistency,
    ) -> Result<Entries, ClientError> {
        let is_about_sessions = query.table.as_str() == SESSIONS_TABLE;
        match self
            .read(requests::ListEntries { query }, consistency)
            .await
        {
            Err(error) if is_about_sessions && error.is_missing_stream() => Ok(Entries::default()),
            entries => entries,
        }
    }

    /// The credential that owns the sessions of this client.
    async fn owner(&self) -> Result<Option<CredentialTie>, ClientError> {
        let Some(secret) = self.region.credential() else {
            return Ok(None);
        };
        let find = || {
            let view = self.node.view()?;
            let (id, _) = view.cluster_state.credential_of(&secret.hash())?;
            Some(CredentialTie::new(id, &view.cluster_state))
        };
        // The credential may be new. If it is unknown after this, the region refuses it.
        if find().is_none() && !self.node.read_with_quorum().await {
            return Err(ClientError::Unavailable);
        }
        Ok(find())
    }

    /// The query for one session, or for all.
    pub fn session_query(id: Option<SessionId>) -> EntryQuery {
        let text = id.map(|id| id.to_string()).unwrap_or_default();
        EntryQuery {
            with_values: true,
            ..EntryQuery::new(StreamName::sessions(), text, id.is_none())
        }
    }

    async fn change_session(&self, command: SessionCommand) -> Result<(), ClientError> {
        self.propose(requests::Session {
            command,
            author: Arc::clone(self.region.author()),
            owner: None,
        })
        .await
    }

    /// Creates a session, which belongs to the credential of this client. `None` if this node knows
    /// no running member with the name [`Session::host`].
    pub async fn create_session(&self, session: Session) -> Result<Option<SessionId>, ClientError> {
        // The report of a reboot ends all earlier sessions of this host.
        if session.host.is_some() && !self.node.until_boot_reported(self.region.region()).await {
            return Err(ClientError::Unavailable);
        }
        let view = self.node.view().ok_or(ClientError::Unavailable)?;
        let mut id = SessionId([0; 16]);
        let member = session
            .host
            .as_ref()
            .and_then(|host| view.member_by_name(&hivemind_types::ids::NodeName::new(host).ok()?));
        let state = &view.cluster_state;
        let is_only_cut_off = |node| {
            state.may_run_in_its_site(node)
                && state.local_region(self.region.region(), node).is_some()
        };
        let tie = member
            .filter(|member| !state.has_failed(member.node) || is_only_cut_off(member.node))
            .map(|member| MemberTie::new(member.node, &view.cluster_state));
        if session.host.is_some() && tie.is_none() {
            return Ok(None);
        }
        match self.region.retry() {
            Some(retry) => id = SessionId(retry.key().digest().to_be_bytes()),
            None => id.0 = random_bytes(),
        }
        let create = SessionCommand::Create(id, session, tie);
        let author = Arc::clone(self.region.author());
        let owner = self.owner().await?;
        self.propose(requests::Session {
            command: create,
            author,
            owner,
        })
        .await?;
        Ok(Some(id))
    }

    /// Restarts the TTL of a session. Returns false if it has ended.
    pub async fn renew_session(&self, id: SessionId) -> Result<bool, ClientError> {
        match self.change_session(SessionCommand::Renew(id)).await {
            Err(error)
                if matches!(
                    error.refusal(),
                    Some(Refusal::Conflict {
                        found: Revision(0),
                        ..
                    })
                ) =>
            {
                Ok(false)
            }
            result => result.map(|()| true),
        }
    }

    /// Ends a session, if it exists.
    pub async fn end_session(&self, id: SessionId) -> Result<(), ClientError> {
        self.change_session(SessionCommand::End(vec![id])).await
    }
}

/// Refuses an outcome that lacks values, because a part must not pass for the whole response.
pub(crate) fn whole(outcome: Outcome) -> Result<Outcome, ClientError> {
    let is_whole = outcome
        .returned
        .iter()
        .all(|returned| returned.entry.is_some());
    if is_whole {
        Ok(outcome)
    } else {
        Err(ClientError::AnswerForgotten)
    }
}
