//! The disguises of eighteen operations, and the conversions between [`ControlOperation`] and
//! [`Command`].
//!
//! | operation | is encoded as |
//! |---|---|
//! | a hold on a feature, and its release | an operation on a credential, because every version must apply it (`feature_hold.rs`) |
//! | an [`Extension`] | `AnnounceCa`, in its fields. It needs a feature, so an older voter never sees it |
//! | any other | itself ([`OperationLayout`]) |

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::ids::{Digest256, GroupId, Index, NodeId, PublicKey};
use crate::wire::access::{Credential, CredentialId, Label, NodePermissions};
use crate::wire::certificate_authority::{CertificateBytes, NextCa};
use crate::wire::command::{Command, Refusal};
use crate::wire::control_operation::ControlOperation;
use crate::wire::operation_layout::OperationLayout;
use crate::wire::region::RegionName;
use crate::wire::site::SiteName;
use crate::wire::timing::{Reboot, Timing};
use crate::wire::{codec, feature, feature_hold};

/// Marks an [`Extension`]. A certificate in DER begins with another byte.
const MARKER: &[u8] = b"later command";

/// The layout of the operations that versions 0.1.1 and 0.1.2 added. It gets no further variants.
#[derive(Debug, Serialize, Deserialize)]
enum Extension {
    AdoptRegion {
        node: NodeId,
        name: RegionName,
        size: u8,
        group: GroupId,
        voters: BTreeSet<NodeId>,
    },
    ContinueRegion {
        node: NodeId,
        name: RegionName,
        size: u8,
        replaces: Option<GroupId>,
    },
    IssueCredential {
        id: CredentialId,
        credential: Credential,
        ttl: Option<Duration>,
        is_for_monitoring: bool,
    },
    RenewCredential {
        id: CredentialId,
        ttl: Option<Duration>,
    },
    RotateCredential {
        id: CredentialId,
        hash: Digest256,
        overlap: Duration,
    },
    ExpireCredential {
        id: CredentialId,
    },
    SetTiming {
        timing: Timing,
    },
    ReleaseTies {
        node: NodeId,
        down_since: Index,
    },
    ReportReboot {
        node: NodeId,
        reboot: Reboot,
    },
    CreateEphemeralToken {
        id: PublicKey,
        label: Label,
        permissions: NodePermissions,
        ttl: Duration,
        uses: u32,
        forget_after: Duration,
    },
    ForgetHost {
        key: PublicKey,
        absence: u64,
    },
    ConfirmRunsEnded {
        through: u64,
    },
    MarkCutOff {
        node: NodeId,
    },
    SetLeaderSite {
        region: RegionName,
        site: Option<SiteName>,
    },
    FixTokenSite {
        id: PublicKey,
        site: SiteName,
    },
    FixHostSite {
        key: PublicKey,
        site: Option<SiteName>,
    },
}

impl Serialize for ControlOperation {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let disguised = disguise(self).map_err(serde::ser::Error::custom)?;
        OperationLayout::serialize(disguised.as_ref().unwrap_or(self), serializer)
    }
}

impl<'de> Deserialize<'de> for ControlOperation {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        OperationLayout::deserialize(deserializer).map(reveal)
    }
}

impl From<Command> for ControlOperation {
    fn from(command: Command) -> Self {
        reveal(match command {
            Command::Join(signed) => Self::Join(signed),
            Command::Leave { node, reason } => Self::Leave { node, reason },
            Command::AnnounceRestart { node, grace } => Self::AnnounceRestart { node, grace },
            Command::FinishRestart { node } => Self::FinishRestart { node },
            Command::UpdateAddresses {
                node,
                seq,
                addresses,
            } => Self::UpdateAddresses {
                node,
                seq,
                addresses,
            },
            Command::AdvanceEpoch { floor } => Self::AdvanceEpoch { floor },
            Command::CreateToken {
                id,
                label,
                permissions,
                ttl,
                uses,
            } => Self::CreateToken {
                id,
                label,
                permissions,
                ttl,
                uses,
            },
            Command::RevokeToken { id } => Self::RevokeToken { id },
            Command::Enroll(signed) => Self::Enroll(signed),
            Command::RevokeEnrollment { key } => Self::RevokeEnrollment { key },
            Command::CreateCredential { id, credential } => {
                Self::CreateCredential { id, credential }
            }
            Command::RevokeCredential { id } => Self::RevokeCredential { id },
            Command::EnableFeature { feature } => Self::EnableFeature { feature },
            Command::UpdateMember {
                node,
                roles,
                voter_eligible,
                features,
            } => Self::UpdateMember {
                node,
                roles,
                voter_eligible,
                features,
            },
            Command::SetPermissions { key, permissions } => {
                Self::SetPermissions { key, permissions }
            }
            Command::SetDrained {
                key,
                is_drained,
                reason,
            } => Self::SetDrained {
                key,
                is_drained,
                reason,
            },
            Command::AddVoter { node } => Self::AddVoter { node },
            Command::RemoveVoter { node } => Self::RemoveVoter { node },
            Command::TransferLeadership { target } => Self::TransferLeadership { target },
            Command::AnnounceCa { present, next } => Self::AnnounceCa { present, next },
            Command::ReportCaKey { node, authority } => Self::ReportCaKey { node, authority },
            Command::RetireCa { early } => Self::RetireCa { early },
            Command::ExpireRestart { node } => Self::ExpireRestart { node },
            Command::ReplaceRecoveryKey { key } => Self::ReplaceRecoveryKey { key },
            Command::ChangeCredential { id, right, grants } => {
                Self::ChangeCredential { id, right, grants }
            }
            Command::CreateRegion { name, voters } => Self::CreateRegion { name, voters },
            Command::DeleteRegion { name } => Self::DeleteRegion { name },
            Command::SetRegionVoters { group, voters } => Self::SetRegionVoters { group, voters },
            Command::ConfirmRegionVoters {
                node,
                group,
                voters,
            } => Self::ConfirmRegionVoters {
                node,
                group,
                voters,
            },
            Command::RecoverRegion { node, group } => Self::RecoverRegion { node, group },
            Command::AcknowledgeRecovery => Self::AcknowledgeRecovery,
            Command::SwitchGrants { are_on } => Self::SwitchGrants { are_on },
            Command::SetClockBack { to } => Self::SetClockBack { to },
        })
    }
}

impl TryFrom<ControlOperation> for Command {
    /// [`Refusal::Invalid`]: the operation is too large for its disguise, or newer than version 0.1.2. The caller is at fault.
    type Error = Refusal;

    fn try_from(operation: ControlOperation) -> Result<Self, Refusal> {
        Ok(match operation {
            ControlOperation::Join(signed) => Self::Join(signed),
            ControlOperation::Leave { node, reason } => Self::Leave { node, reason },
            ControlOperation::AnnounceRestart { node, grace } => {
                Self::AnnounceRestart { node, grace }
            }
            ControlOperation::FinishRestart { node } => Self::FinishRestart { node },
            ControlOperation::UpdateAddresses {
                node,
                seq,
                addresses,
            } => Self::UpdateAddresses {
                node,
                seq,
                addresses,
            },
            ControlOperation::AdvanceEpoch { floor } => Self::AdvanceEpoch { floor },
            ControlOperation::CreateToken {
                id,
                label,
                permissions,
                ttl,
                uses,
            } => Self::CreateToken {
                id,
                label,
                permissions,
                ttl,
                uses,
            },
            ControlOperation::RevokeToken { id } => Self::RevokeToken { id },
            ControlOperation::Enroll(signed) => Self::Enroll(signed),
            ControlOperation::RevokeEnrollment { key } => Self::RevokeEnrollment { key },
            ControlOperation::CreateCredential { id, credential } => {
                Self::CreateCredential { id, credential }
            }
            ControlOperation::RevokeCredential { id } => Self::RevokeCredential { id },
            ControlOperation::EnableFeature { feature } => Self::EnableFeature { feature },
            ControlOperation::UpdateMember {
                node,
                roles,
                voter_eligible,
                features,
            } => Self::UpdateMember {
                node,
                roles,
                voter_eligible,
                features,
            },
            ControlOperation::SetPermissions { key, permissions } => {
                Self::SetPermissions { key, permissions }
            }
            ControlOperation::SetDrained {
                key,
                is_drained,
                reason,
            } => Self::SetDrained {
                key,
                is_drained,
                reason,
            },
            ControlOperation::AddVoter { node } => Self::AddVoter { node },
            ControlOperation::RemoveVoter { node } => Self::RemoveVoter { node },
            ControlOperation::TransferLeadership { target } => Self::TransferLeadership { target },
            ControlOperation::AnnounceCa { present, next } => Self::AnnounceCa { present, next },
            ControlOperation::ReportCaKey { node, authority } => {
                Self::ReportCaKey { node, authority }
            }
            ControlOperation::RetireCa { early } => Self::RetireCa { early },
            ControlOperation::ExpireRestart { node } => Self::ExpireRestart { node },
            ControlOperation::ReplaceRecoveryKey { key } => Self::ReplaceRecoveryKey { key },
            ControlOperation::ChangeCredential { id, right, grants } => {
                Self::ChangeCredential { id, right, grants }
            }
            ControlOperation::CreateRegion { name, voters } => Self::CreateRegion { name, voters },
            ControlOperation::DeleteRegion { name } => Self::DeleteRegion { name },
            ControlOperation::SetRegionVoters { group, voters } => {
                Self::SetRegionVoters { group, voters }
            }
            ControlOperation::ConfirmRegionVoters {
                node,
                group,
                voters,
            } => Self::ConfirmRegionVoters {
                node,
                group,
                voters,
            },
            ControlOperation::RecoverRegion { node, group } => Self::RecoverRegion { node, group },
            ControlOperation::AcknowledgeRecovery => Self::AcknowledgeRecovery,
            ControlOperation::SwitchGrants { are_on } => Self::SwitchGrants { are_on },
            ControlOperation::SetClockBack { to } => Self::SetClockBack { to },
            later => match disguise(&later)? {
                Some(disguised) => Self::try_from(disguised)?,
                None => {
                    return Err(Refusal::Invalid {
                        reason: "this operation has no `Command`; propose the `ControlOperation`"
                            .into(),
                    });
                }
            },
        })
    }
}

/// Checks that an operation can be encoded.
///
/// # Errors
/// [`Refusal::Invalid`]: it is too large for its disguise. The caller is at fault.
pub fn check_encoding(operation: &ControlOperation) -> Result<(), Refusal> {
    disguise(operation)?;
    Ok(())
}

/// The operation whose bytes this one has. `None` if it is encoded as what it is.
fn disguise(operation: &ControlOperation) -> Result<Option<ControlOperation>, Refusal> {
    let disguised = match operation.clone() {
        ControlOperation::AdoptRegion {
            node,
            name,
            size,
            group,
            voters,
        } => encode_extension(&Extension::AdoptRegion {
            node,
            name,
            size,
            group,
            voters,
        })?,
        ControlOperation::ContinueRegion {
            node,
            name,
            size,
            replaces,
        } => encode_extension(&Extension::ContinueRegion {
            node,
            name,
            size,
            replaces,
        })?,
        ControlOperation::IssueCredential {
            id,
            credential,
            ttl,
            is_for_monitoring,
        } => encode_extension(&Extension::IssueCredential {
            id,
            credential,
            ttl,
            is_for_monitoring,
        })?,
        ControlOperation::RenewCredential { id, ttl } => {
            encode_extension(&Extension::RenewCredential { id, ttl })?
        }
        ControlOperation::RotateCredential { id, hash, overlap } => {
            encode_extension(&Extension::RotateCredential { id, hash, overlap })?
        }
        ControlOperation::ExpireCredential { id } => {
            encode_extension(&Extension::ExpireCredential { id })?
        }
        ControlOperation::SetTiming { timing } => {
            encode_extension(&Extension::SetTiming { timing })?
        }
        ControlOperation::ReleaseTies { node, down_since } => {
            encode_extension(&Extension::ReleaseTies { node, down_since })?
        }
        ControlOperation::ReportReboot { node, reboot } => {
            encode_extension(&Extension::ReportReboot { node, reboot })?
        }
        ControlOperation::CreateEphemeralToken {
            id,
            label,
            permissions,
            ttl,
            uses,
            forget_after,
        } => encode_extension(&Extension::CreateEphemeralToken {
            id,
            label,
            permissions,
            ttl,
            uses,
            forget_after,
        })?,
        ControlOperation::ForgetHost { key, absence } => {
            encode_extension(&Extension::ForgetHost { key, absence })?
        }
        ControlOperation::ConfirmRunsEnded { through } => {
            encode_extension(&Extension::ConfirmRunsEnded { through })?
        }
        ControlOperation::MarkCutOff { node } => encode_extension(&Extension::MarkCutOff { node })?,
        ControlOperation::SetLeaderSite { region, site } => {
            encode_extension(&Extension::SetLeaderSite { region, site })?
        }
        ControlOperation::FixTokenSite { id, site } => {
            encode_extension(&Extension::FixTokenSite { id, site })?
        }
        ControlOperation::FixHostSite { key, site } => {
            encode_extension(&Extension::FixHostSite { key, site })?
        }
        ControlOperation::HoldFeature { feature } => ControlOperation::CreateCredential {
            id: feature_hold::id(&feature),
            credential: feature_hold::credential(&feature),
        },
        ControlOperation::ReleaseFeature { feature } => ControlOperation::RevokeCredential {
            id: feature_hold::id(&feature),
        },
        _ => return Ok(None),
    };
    Ok(Some(disguised))
}

/// The reverse of [`disguise`].
fn reveal(operation: ControlOperation) -> ControlOperation {
    let revealed = match &operation {
        ControlOperation::AnnounceCa { present, next } => decode_extension(present, next),
        ControlOperation::CreateCredential { id, credential } => decode_hold(*id, credential),
        ControlOperation::RevokeCredential { id } => decode_release(*id),
        _ => None,
    };
    revealed.unwrap_or(operation)
}

fn encode_extension(extension: &Extension) -> Result<ControlOperation, Refusal> {
    let bytes = codec::encode(extension);
    let Ok(body) = CertificateBytes::new(&bytes) else {
        return Err(Refusal::Invalid {
            reason: format!(
                "the command has {} bytes, more than {}",
                bytes.len(),
                CertificateBytes::MAX
            ),
        });
    };
    let marker = CertificateBytes::new(MARKER).expect("the marker has a few bytes");
    Ok(ControlOperation::AnnounceCa {
        present: marker.clone(),
        next: NextCa {
            certificate: body,
            cross_certificate: marker,
        },
    })
}

fn decode_extension(present: &CertificateBytes, next: &NextCa) -> Option<ControlOperation> {
    if present.as_bytes() != MARKER {
        return None;
    }
    let extension =
        codec::decode::<Extension, { 4 * CertificateBytes::MAX }>(next.certificate.as_bytes())
            .ok()?;
    Some(match extension {
        Extension::AdoptRegion {
            node,
            name,
            size,
            group,
            voters,
        } => ControlOperation::AdoptRegion {
            node,
            name,
            size,
            group,
            voters,
        },
        Extension::ContinueRegion {
            node,
            name,
            size,
            replaces,
        } => ControlOperation::ContinueRegion {
            node,
            name,
            size,
            replaces,
        },
        Extension::IssueCredential {
            id,
            credential,
            ttl,
            is_for_monitoring,
        } => ControlOperation::IssueCredential {
            id,
            credential,
            ttl,
            is_for_monitoring,
        },
        Extension::RenewCredential { id, ttl } => ControlOperation::RenewCredential { id, ttl },
        Extension::RotateCredential { id, hash, overlap } => {
            ControlOperation::RotateCredential { id, hash, overlap }
        }
        Extension::ExpireCredential { id } => ControlOperation::ExpireCredential { id },
        Extension::SetTiming { timing } => ControlOperation::SetTiming { timing },
        Extension::ReleaseTies { node, down_since } => {
            ControlOperation::ReleaseTies { node, down_since }
        }
        Extension::ReportReboot { node, reboot } => ControlOperation::ReportReboot { node, reboot },
        Extension::CreateEphemeralToken {
            id,
            label,
            permissions,
            ttl,
            uses,
            forget_after,
        } => ControlOperation::CreateEphemeralToken {
            id,
            label,
            permissions,
            ttl,
            uses,
            forget_after,
        },
        Extension::ForgetHost { key, absence } => ControlOperation::ForgetHost { key, absence },
        Extension::ConfirmRunsEnded { through } => ControlOperation::ConfirmRunsEnded { through },
        Extension::MarkCutOff { node } => ControlOperation::MarkCutOff { node },
        Extension::SetLeaderSite { region, site } => {
            ControlOperation::SetLeaderSite { region, site }
        }
        Extension::FixTokenSite { id, site } => ControlOperation::FixTokenSite { id, site },
        Extension::FixHostSite { key, site } => ControlOperation::FixHostSite { key, site },
    })
}

fn decode_hold(id: CredentialId, credential: &Credential) -> Option<ControlOperation> {
    let feature = feature_hold::held_feature(id, credential)?;
    // An older voter stores the credential as it is. Any difference would make the states differ.
    (*credential == feature_hold::credential(&feature))
        .then_some(ControlOperation::HoldFeature { feature })
}

/// The id is a hash, so this finds only the features of this version. For any other, the revocation
/// has the same effect.
fn decode_release(id: CredentialId) -> Option<ControlOperation> {
    let feature = feature::known()
        .into_iter()
        .find(|feature| feature_hold::id(feature) == id)?;
    Some(ControlOperation::ReleaseFeature { feature })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Format, Sampler};
    use crate::wire::access::Right;
    use crate::wire::later_command::LaterCommand;

    fn assert_encoded_as(operation: &ControlOperation, command: &Command) {
        let bytes = codec::encode(command);
        assert_eq!(codec::encode(operation), bytes, "{operation:?}");
        assert_eq!(
            &codec::decode::<ControlOperation, { 1 << 20 }>(&bytes).unwrap(),
            operation
        );
    }

    #[test]
    fn each_command_is_the_operation_with_the_same_name_fields_and_bytes() {
        for (_, command) in Sampler::new(&[]).samples::<Command>() {
            let operation = ControlOperation::from(command.clone());
            assert_eq!(format!("{operation:?}"), format!("{command:?}"));
            assert_encoded_as(&operation, &command);
        }
    }

    #[test]
    #[expect(
        deprecated,
        reason = "the released functions must agree with the codec"
    )]
    fn each_later_command_keeps_its_released_bytes() {
        let marker = CertificateBytes::new(b"later command").unwrap();
        for (_, later) in Sampler::new(&[]).samples::<LaterCommand>() {
            let certificate = CertificateBytes::new(&codec::encode(&later)).unwrap();
            let released = Command::AnnounceCa {
                present: marker.clone(),
                next: NextCa {
                    certificate,
                    cross_certificate: marker.clone(),
                },
            };
            assert_encoded_as(&later.clone().into(), &released);
            assert_eq!(Command::carrying(&later), released);
            assert_eq!(released.later(), Some(later));
        }
    }

    #[test]
    fn the_encoding_of_extensions_is_as_released() {
        Format::new("control-extensions", crate::wire::PROTOCOL_VERSION)
            .with::<Extension>("Extension")
            .assert_unchanged();
    }

    #[test]
    fn each_extension_keeps_the_bytes_of_an_announcement() {
        let samples = Sampler::new(&[]).samples::<Extension>();
        let kinds: BTreeSet<u8> = samples
            .iter()
            .map(|(_, extension)| codec::encode(extension)[0])
            .collect();
        assert_eq!(
            kinds.len(),
            16,
            "a new operation belongs in `OperationLayout`"
        );
        for (name, extension) in samples {
            let body = codec::encode(&codec::encode(&extension));
            let bytes = [b"\x13\x0dlater command", &body[..], b"\x0dlater command"].concat();
            let operation = codec::decode::<ControlOperation, { 1 << 20 }>(&bytes).unwrap();
            assert_eq!(format!("{operation:?}"), format!("{extension:?}"));
            assert_eq!(codec::encode(&operation), bytes, "{name}");
            assert_eq!(
                codec::encode(&Command::try_from(operation).unwrap()),
                bytes,
                "{name}"
            );
        }
    }

    #[test]
    fn a_hold_keeps_the_bytes_of_a_credential() {
        let feature = feature::FeatureName::new("region-copies").unwrap();
        let id = b"\xfd\xf0\xf0\xf9\x8d\xab\xd7\xda\x0a";
        let hold = [
            b"\x0a",
            &id[..],
            b"\x21hold on the feature region-copies",
            b"region-copies",
            &[0; 21],
        ]
        .concat();
        assert_eq!(
            codec::encode(&ControlOperation::HoldFeature {
                feature: feature.clone()
            }),
            hold
        );
        assert_eq!(
            codec::encode(&ControlOperation::ReleaseFeature { feature }),
            [b"\x0b", &id[..]].concat()
        );
    }

    #[test]
    fn each_extension_needs_a_known_feature() {
        for (name, extension) in Sampler::new(&[]).samples::<Extension>() {
            let required = reveal(encode_extension(&extension).unwrap()).required_feature();
            assert!(
                feature::ALL
                    .iter()
                    .any(|(known, _)| Some(*known) == required),
                "{name}"
            );
        }
    }

    #[test]
    fn only_the_exact_credential_of_a_hold_is_a_hold() {
        for feature in feature::known() {
            let id = feature_hold::id(&feature);
            let credential = feature_hold::credential(&feature);
            let other = Credential {
                right: Some(Right::Read),
                ..credential.clone()
            };
            assert_eq!(decode_hold(id, &other), None);
            assert_encoded_as(
                &ControlOperation::HoldFeature {
                    feature: feature.clone(),
                },
                &Command::CreateCredential { id, credential },
            );
            assert_encoded_as(
                &ControlOperation::ReleaseFeature { feature },
                &Command::RevokeCredential { id },
            );
        }
    }

    #[test]
    fn an_extension_that_is_too_large_is_refused() {
        let name = RegionName::new("eu").unwrap();
        let voters = (1..3000).map(NodeId::from_u64).collect();
        let operation = ControlOperation::AdoptRegion {
            node: NodeId::NONE,
            name,
            size: 3,
            group: GroupId(2),
            voters,
        };
        assert!(matches!(
            check_encoding(&operation),
            Err(Refusal::Invalid { .. })
        ));
        assert!(matches!(
            Command::try_from(operation),
            Err(Refusal::Invalid { .. })
        ));
    }
}
