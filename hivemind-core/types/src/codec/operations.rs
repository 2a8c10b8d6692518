//! The encoding of a [`ControlOperation`].
//!
//! | operation | is encoded as |
//! |---|---|
//! | a hold on a feature, and its release | an operation on a credential (`feature_hold.rs`) |
//! | an [`Extension`] | `AnnounceCa`, in its fields |
//! | any other | itself |

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::ids::{Digest256, GroupId, Index, NodeId, PublicKey};
use crate::wire::access::{Credential, CredentialId, Label, NodePermissions};
use crate::wire::certificate_authority::{CertificateBytes, NextCa};
use crate::wire::command::Refusal;
use crate::wire::control_operation::ControlOperation;

use crate::codec::feature_hold;
use crate::wire::region::RegionName;
use crate::wire::site::SiteName;
use crate::wire::timing::{Reboot, Timing};
use crate::wire::{codec, feature};

/// Marks an [`Extension`]. A certificate in DER begins with another byte.
const MARKER: &[u8] = b"later command";

/// Defines [`Extension`] with some variants of [`ControlOperation`], and the conversions.
macro_rules! extensions {
    ($($name:ident { $($field:ident: $type:ty),* })*) => {
        /// The position of a variant is its number. The enum gets no further variants.
        #[derive(Debug, Serialize, Deserialize)]
        enum Extension {
            $($name { $($field: $type),* }),*
        }

        impl Extension {
            fn of(operation: &ControlOperation) -> Option<Self> {
                match operation {
                    $(ControlOperation::$name { $($field),* } => {
                        Some(Self::$name { $($field: Clone::clone($field)),* })
                    })*
                    _ => None,
                }
            }

            fn into_operation(self) -> ControlOperation {
                match self {
                    $(Self::$name { $($field),* } => ControlOperation::$name { $($field),* }),*
                }
            }
        }
    };
}

extensions! {
    AdoptRegion { node: NodeId, name: RegionName, size: u8, group: GroupId, voters: BTreeSet<NodeId> }
    ContinueRegion { node: NodeId, name: RegionName, size: u8, replaces: Option<GroupId> }
    IssueCredential { id: CredentialId, credential: Credential, ttl: Option<Duration>, is_for_monitoring: bool }
    RenewCredential { id: CredentialId, ttl: Option<Duration> }
    RotateCredential { id: CredentialId, hash: Digest256, overlap: Duration }
    ExpireCredential { id: CredentialId }
    SetTiming { timing: Timing }
    ReleaseTies { node: NodeId, down_since: Index }
    ReportReboot { node: NodeId, reboot: Reboot }
    CreateEphemeralToken { id: PublicKey, label: Label, permissions: NodePermissions, ttl: Duration, uses: u32, forget_after: Duration }
    ForgetHost { key: PublicKey, absence: u64 }
    ConfirmRunsEnded { through: u64 }
    MarkCutOff { node: NodeId }
    SetLeaderSite { region: RegionName, site: Option<SiteName> }
    FixTokenSite { id: PublicKey, site: SiteName }
    FixHostSite { key: PublicKey, site: Option<SiteName> }
}

// `ControlOperation::serialize` and `deserialize` are the derived functions, not these.
impl Serialize for ControlOperation {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let disguised = disguise(self).map_err(serde::ser::Error::custom)?;
        ControlOperation::serialize(disguised.as_ref().unwrap_or(self), serializer)
    }
}

impl<'de> Deserialize<'de> for ControlOperation {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        ControlOperation::deserialize(deserializer).map(reveal)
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
    match operation {
        ControlOperation::HoldFeature { feature } => Ok(Some(ControlOperation::CreateCredential {
            id: feature_hold::id(feature),
            credential: feature_hold::credential(feature),
        })),
        ControlOperation::ReleaseFeature { feature } => {
            Ok(Some(ControlOperation::RevokeCredential {
                id: feature_hold::id(feature),
            }))
        }
        _ => Extension::of(operation)
            .as_ref()
            .map(encode_extension)
            .transpose(),
    }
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
    codec::decode::<Extension, { 4 * CertificateBytes::MAX }>(next.certificate.as_bytes())
        .ok()
        .map(Extension::into_operation)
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

    fn assert_encoded_as(operation: &ControlOperation, command: &ControlOperation) {
        let bytes = codec::encode(command);
        assert_eq!(codec::encode(operation), bytes, "{operation:?}");
        assert_eq!(
            &codec::decode::<ControlOperation, { 1 << 20 }>(&bytes).unwrap(),
            operation
        );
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
            "a new operation gets a number in `ControlOperation`"
        );
        for (name, extension) in samples {
            let body = codec::encode(&codec::encode(&extension));
            let bytes = [b"\x13\x0dlater command", &body[..], b"\x0dlater command"].concat();
            let operation = codec::decode::<ControlOperation, { 1 << 20 }>(&bytes).unwrap();
            assert_eq!(format!("{operation:?}"), format!("{extension:?}"));
            assert_eq!(codec::encode(&operation), bytes, "{name}");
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
                &ControlOperation::CreateCredential { id, credential },
            );
            assert_encoded_as(
                &ControlOperation::ReleaseFeature { feature },
                &ControlOperation::RevokeCredential { id },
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
    }
}
