//! Rotates the cluster's certificate authority: announces a new CA, and retires the former one.

use std::sync::Arc;

use hivemind_core::ids::Position;
use hivemind_core::wire::certificate_authority::{
    CertificateBytes, CertificateLengthError, NextCa,
};
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_pki::{
    CaError, CertificateAuthority, CertificateFileError, Fingerprint, is_cross_certificate,
};
use thiserror::Error;

use crate::NodeHandle;

/// Why no new CA was announced. Nothing changed unless the variant says so.
#[derive(Debug, Error)]
pub enum CaRotationError {
    /// This node does not have the CA's key.
    #[error("this node does not have the CA's key; send the request to a voter")]
    NotHeld,
    /// The application that embeds this node keeps the CA.
    #[error("the program that started this node keeps the certificate authority; rotate it there")]
    External,
    /// A rotation to this CA is in progress.
    #[error(
        "a rotation to the new CA {0} is in progress; it finishes when a majority of the voters has its key"
    )]
    InProgress(Fingerprint),
    /// The new CA could not be created.
    #[error(transparent)]
    Create(#[from] CaError),
    /// The new CA's certificate is too long for a command.
    #[error(transparent)]
    Length(#[from] CertificateLengthError),
    /// The new CA's key could not be written to disk.
    #[error(transparent)]
    Store(#[from] CertificateFileError),
    /// The control plane refused the command.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The command may have been committed, or may still be.
    #[error(
        "it is unknown whether the new CA was announced; check with `hivemind ca show` before you try again"
    )]
    OutcomeUnknown,
}

#[doc(hidden)]
impl NodeHandle {
    /// Creates a new CA and announces it. All nodes then trust both CAs. The new one starts to
    /// issue certificates when a majority of the voters has its key, and every node soon gets a new
    /// certificate. The former CA stays trusted until [`retire_former_ca`](Self::retire_former_ca).
    ///
    /// # Errors
    /// [`CaRotationError`].
    pub async fn rotate_ca(&self) -> Result<(Fingerprint, Position), CaRotationError> {
        let ca_keys = self.ca_keys.clone().ok_or(CaRotationError::NotHeld)?;
        let _guard = ca_keys.rotation_lock.lock().await;
        let current = self.current_ca_for_rotation()?;
        // An earlier attempt may have created a CA that can still be announced. Its key must not be
        // lost, so use it again.
        let unannounced = ca_keys.next().filter(|next| {
            next.cross_certificate().is_some_and(|cross_certificate| {
                is_cross_certificate(cross_certificate, current.certificate(), next.certificate())
            })
        });
        let next = match unannounced {
            Some(unannounced) => unannounced,
            None => {
                let next = Arc::new(current.successor()?);
                // The key reaches the disk before the announcement, so that it cannot be lost.
                let stored = Arc::clone(&next);
                ca_keys.change(move |keys| keys.set_next(stored)).await?;
                next
            }
        };
        let command = announce_command(&current, &next)?;
        let fingerprint = next.fingerprint();
        match self.propose(command).await {
            Outcome::Committed { position } => Ok((fingerprint, position)),
            Outcome::Refused(refusal) => Err(refusal.into()),
            Outcome::OutcomeUnknown => Err(CaRotationError::OutcomeUnknown),
        }
    }

    /// The current CA, if a rotation can start now as far as this node knows.
    ///
    /// # Errors
    /// Why no rotation can start.
    pub fn current_ca_for_rotation(&self) -> Result<Arc<CertificateAuthority>, CaRotationError> {
        let ca_keys = self.ca_keys.as_ref().ok_or(CaRotationError::NotHeld)?;
        let (Some(current), Some(view)) = (ca_keys.current(), self.view()) else {
            return Err(CaRotationError::NotHeld);
        };
        let cas = view.cluster_state.trusted_cas();
        if ca_keys.is_external() {
            return Err(CaRotationError::External);
        }
        if cas.former().is_some() {
            return Err(Refusal::FormerCaTrusted.into());
        }
        match cas
            .next()
            .and_then(|next| ca_keys.find(next.certificate.digest()))
        {
            Some(pending) => Err(CaRotationError::InProgress(pending.fingerprint())),
            None => Ok(current),
        }
    }

    /// Stops trusting the former CA. Nodes with a certificate from it can no longer connect. The
    /// control plane refuses this before [`CA_OVERLAP`](hivemind_core::wire::command::CA_OVERLAP)
    /// has passed, unless `early` is set.
    pub async fn retire_former_ca(&self, early: bool) -> Outcome {
        self.propose(ControlOperation::RetireCa { early }).await
    }
}

fn announce_command(
    current: &CertificateAuthority,
    next: &CertificateAuthority,
) -> Result<ControlOperation, CaRotationError> {
    let cross_certificate = next
        .cross_certificate()
        .expect("a successor is created with a cross certificate");
    let next = NextCa {
        certificate: CertificateBytes::new(next.certificate())?,
        cross_certificate: CertificateBytes::new(cross_certificate)?,
    };
    Ok(ControlOperation::AnnounceCa {
        present: CertificateBytes::new(current.certificate())?,
        next,
    })
}
