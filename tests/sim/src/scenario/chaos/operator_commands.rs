//! What an operator does during a chaos run: changes voters, transfers leadership, manages
//! credentials and tokens, and rotates the CA.
//!
//! The operator has its own random generator, so that all other choices are the same with and
//! without it.

use std::time::Duration;

use hivemind_core::ids::{Digest256, NodeId, PublicKey};
use hivemind_core::rng::Rng;
use hivemind_core::wire::access::{Credential, CredentialId, Label, NodePermissions, Right};
use hivemind_core::wire::certificate_authority::{CertificateBytes, NextCa};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::grants::Grants;

use super::is_running_voter;
use crate::checkers::Violation;
use crate::node::SimNode;
use crate::scenario::ScenarioRun;

/// The operator acts after one in this many actions of the run.
const ACTS_ONE_IN: u64 = 12;

impl ScenarioRun<'_> {
    /// Starts the operator.
    pub(super) fn start_operator(&mut self) {
        self.chaos.operator_rng = Some(Rng::new(self.options.seed ^ 0x0BE2_A702));
    }

    /// Sometimes sends a command to a random voter, about itself or another one.
    pub(super) fn run_operator(&mut self) -> Result<(), Violation> {
        let voters = self.slots(is_running_voter);
        if voters.is_empty() {
            return Ok(());
        }
        let Some(rng) = &mut self.chaos.operator_rng else {
            return Ok(());
        };
        if rng.below(ACTS_ONE_IN) > 0 {
            return Ok(());
        }
        let mut pick = || voters[rng.below(voters.len() as u64) as usize];
        let proposer = pick();
        let target_slot = pick();
        let choice = rng.below(10);
        let random = rng.next();
        let Some(node) = self.world.node(target_slot).id() else {
            return Ok(());
        };
        let command = match choice {
            0 | 1 => ControlOperation::RemoveVoter { node },
            2 => ControlOperation::AddVoter { node },
            3 => ControlOperation::TransferLeadership { target: Some(node) },
            4 => ControlOperation::TransferLeadership { target: None },
            5 => credential_command(random, self.world.node(proposer)),
            _ => ca_command(random, node, self.world.node(proposer)),
        };
        if matches!(command, ControlOperation::RemoveVoter { .. }) {
            self.chaos.voter_removal_until =
                Some(self.world.now() + self.settings().raft.proposal_timeout);
        }
        self.world.propose(proposer, command).map(drop)
    }
}

/// Returns a command that creates a token or credential, or revokes a credential that the proposer
/// knows.
fn credential_command(random: u64, proposer: &SimNode) -> ControlOperation {
    let known = proposer
        .view()
        .and_then(|view| view.cluster_state.credentials().keys().next().copied());
    let hash = Digest256(bytes_of(random));
    match (random % 3, known) {
        (0, Some(id)) => ControlOperation::RevokeCredential { id },
        (0 | 1, _) => {
            let credential = Credential {
                label: label(),
                hash,
                right: Some(Right::Read),
                grants: Grants::default(),
            };
            ControlOperation::CreateCredential {
                id: CredentialId(random),
                credential,
            }
        }
        _ => {
            let id = PublicKey(hash.0);
            let permissions = NodePermissions::default();
            ControlOperation::CreateToken {
                id,
                label: label(),
                permissions,
                ttl: Duration::from_secs(60),
                uses: 1,
            }
        }
    }
}

fn label() -> Label {
    Label::new("chaos").expect("a short text")
}

/// Returns the next step of a CA rotation, as far as the proposer knows.
fn ca_command(random: u64, holder: NodeId, proposer: &SimNode) -> ControlOperation {
    let trust = proposer
        .view()
        .map(|view| view.cluster_state.trusted_cas().clone())
        .unwrap_or_default();
    let certificate = |number: u64| CertificateBytes::new(&bytes_of(number)).expect("32 bytes");
    let present = trust.current().cloned().unwrap_or_else(|| certificate(0));
    let report_key = |held: &CertificateBytes| ControlOperation::ReportCaKey {
        node: holder,
        authority: held.digest(),
    };
    match (trust.former(), trust.next()) {
        (Some(_), _) => ControlOperation::RetireCa { early: true },
        (None, Some(next)) => report_key(&next.certificate),
        (None, None) if trust.ca_key_held_by(holder) != Some(present.digest()) => {
            report_key(&present)
        }
        (None, None) => ControlOperation::AnnounceCa {
            present,
            next: NextCa {
                certificate: certificate(random),
                cross_certificate: certificate(1),
            },
        },
    }
}

fn bytes_of(number: u64) -> [u8; 32] {
    std::array::from_fn(|at| number.to_be_bytes()[at % 8])
}
