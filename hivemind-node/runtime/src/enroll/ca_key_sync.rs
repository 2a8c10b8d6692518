//! Keeps the private key of the CA on all voters, and only there.
//!
//! A new voter requests the key from another one, over a connection on which both have proven their
//! identity. The key of the next CA is distributed in the same way. A former voter deletes its keys
//! when a majority of the voters has them.

use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::{Digest256, NodeName};
use hivemind_core::view::View;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_pki::CertificateAuthority;
use tokio::time::timeout;

use super::ca_key_store::CaKeyStore;
use super::trusted_roots::is_trusted;
use crate::NodeHandle;
use crate::rpc::client::{RpcClient, voter_addresses};
use crate::rpc::enroll_error::EnrollError;
use crate::rpc::protocol::{EnrollmentRequest, EnrollmentResponse, MAX_VOTERS};

const RETRY_DELAY: Duration = Duration::from_secs(5);

/// Task that fetches, switches and deletes the CA keys of this node.
pub(crate) struct CaKeySync {
    pub(crate) name: NodeName,
    pub(crate) ca_keys: Arc<CaKeyStore>,
    pub(crate) handle: NodeHandle,
}

/// The next step that brings the stored keys in line with the cluster state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SyncStep {
    /// Fetch the key of the current CA. `None`: the CA that the cluster was bootstrapped with.
    Fetch(Option<Digest256>),
    FetchNext(Digest256),
    /// Use the next CA, since it is now the current one.
    SwitchToNext,
    /// Report to the cluster that this voter has the key of this CA.
    ReportKey(Digest256),
    /// Delete all keys, since this node is no longer a voter.
    DeleteKeys,
}

impl CaKeySync {
    pub(crate) async fn run(&self) {
        while let Some(view) = self
            .handle
            .wait_for_view(|view| self.next_step(view).is_some())
            .await
        {
            let Some(step) = self.next_step(&view) else {
                continue;
            };
            if let Err(error) = self.run_step(step, &view).await {
                tracing::warn!(node = %self.name, "cannot synchronize the CA key: {error}");
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
    }

    fn next_step(&self, view: &View) -> Option<SyncStep> {
        let cluster_state = &view.cluster_state;
        let trusted_cas = view.cluster_state.trusted_cas();
        let stored = self.ca_keys.current().map(|ca| ca.digest());
        if !cluster_state.raft_members().contains_key(&view.node) {
            return (stored.is_some() && cluster_state.majority_holds_ca_key())
                .then_some(SyncStep::DeleteKeys);
        }
        let report_step = |ca| {
            (trusted_cas.ca_key_held_by(view.node) != Some(ca)).then_some(SyncStep::ReportKey(ca))
        };
        // Keep the key of a trusted CA rather than replace it with the key of a CA that this node
        // does not trust.
        let roots = self.handle.identity().roots().to_vec();
        let current = trusted_cas
            .current()
            .filter(|current| is_trusted(current, trusted_cas.cross_certificate(), &roots))
            .map(|current| current.digest());
        match current.filter(|current| stored != Some(*current)) {
            Some(current) if self.ca_keys.find(current).is_some() => {
                return Some(SyncStep::SwitchToNext);
            }
            Some(current) => return Some(SyncStep::Fetch(Some(current))),
            None if stored.is_none() && trusted_cas.current().is_none() => {
                return Some(SyncStep::Fetch(None));
            }
            None => {}
        }
        let next = trusted_cas
            .next()
            .filter(|next| is_trusted(&next.certificate, Some(&next.cross_certificate), &roots));
        match next.map(|next| next.certificate.digest()) {
            Some(next) if self.ca_keys.find(next).is_none() => Some(SyncStep::FetchNext(next)),
            Some(next) => report_step(next),
            // A single voter does not need to report its key.
            None if cluster_state.raft_members().len() > 1 => stored.and_then(report_step),
            None => None,
        }
    }

    async fn run_step(&self, step: SyncStep, view: &View) -> Result<(), EnrollError> {
        match step {
            SyncStep::Fetch(digest) => {
                let fetched = self.fetch(view, digest).await?;
                self.ca_keys
                    .change(move |ca_keys| {
                        // Store it as the next key first, so that a crash always leaves one complete
                        // key.
                        if ca_keys.current().is_none() {
                            return ca_keys.set_current(fetched);
                        }
                        ca_keys.set_next(fetched)?;
                        ca_keys.switch_to_next()
                    })
                    .await?;
                tracing::info!(node = %self.name, "received the CA key; this voter can now issue certificates");
            }
            SyncStep::FetchNext(digest) => {
                let fetched = self.fetch(view, Some(digest)).await?;
                self.ca_keys
                    .change(move |ca_keys| ca_keys.set_next(fetched))
                    .await?;
            }
            SyncStep::SwitchToNext => {
                self.ca_keys.change(CaKeyStore::switch_to_next).await?;
                tracing::info!(node = %self.name, "this voter now issues certificates with the new CA");
            }
            SyncStep::ReportKey(ca) => self.report_key(view, ca).await,
            SyncStep::DeleteKeys => {
                self.ca_keys.change(CaKeyStore::clear).await?;
                tracing::info!(node = %self.name, "deleted the CA key, because this node is no longer a voter");
            }
        }
        Ok(())
    }

    /// Proposes the report and waits until the cluster state shows it.
    async fn report_key(&self, view: &View, ca: Digest256) {
        let node = view.node;
        let is_reported = |view: &View| {
            view.cluster_state.trusted_cas().ca_key_held_by(node) == Some(ca)
                || !view.cluster_state.raft_members().contains_key(&node)
        };
        if let Outcome::Committed { .. } = self
            .handle
            .propose(ControlOperation::ReportCaKey {
                node,
                authority: ca,
            })
            .await
        {
            // After a timeout the report is retried, which is harmless.
            let _ = timeout(RETRY_DELAY, self.handle.wait_for_view(is_reported)).await;
        } else {
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    async fn fetch(
        &self,
        view: &View,
        digest: Option<Digest256>,
    ) -> Result<Arc<CertificateAuthority>, EnrollError> {
        let client = RpcClient::member(&self.handle.identity())?;
        // Former voters still have the key until the other voters have it.
        let eligible = view
            .cluster_state
            .members()
            .values()
            .filter(|member| member.voter_eligible && member.node != view.node);
        let mut addresses = voter_addresses(view);
        addresses.extend(
            eligible
                .filter_map(|member| member.addresses.first().copied())
                .filter(|address| !addresses.contains(address))
                .collect::<Vec<_>>(),
        );
        addresses.truncate(MAX_VOTERS);
        let (response, server) = client
            .request(&addresses, |_| EnrollmentRequest::CaKey { ca: digest })
            .await?;
        tracing::debug!(address = %server.address, "got a response to the request for the CA key");
        let pem = match response {
            EnrollmentResponse::CaKey { pem } => pem,
            EnrollmentResponse::Refused(refusal) => return Err(EnrollError::Refused(refusal)),
            _ => return Err(EnrollError::UnexpectedResponse),
        };
        let ca = CertificateAuthority::from_pem_with_key(&pem)
            .map_err(|_| EnrollError::UnexpectedResponse)?;
        let is_expected = match digest {
            Some(digest) => ca.digest() == digest,
            None => self.handle.identity().roots().contains(ca.certificate()),
        };
        if is_expected {
            Ok(Arc::new(ca))
        } else {
            Err(EnrollError::UnexpectedResponse)
        }
    }
}
