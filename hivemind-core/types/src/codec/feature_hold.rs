//! An operator's hold on a feature: the cluster does not enable the feature before the hold is
//! released.
//!
//! A hold matters while older versions share the log, so it cannot have a new encoding. It is
//! stored as a credential without permissions and without a secret, which every version keeps.

use crate::ids::Digest256;
use crate::keys::hash;
use crate::wire::access::{Credential, CredentialId, Label};

use crate::wire::feature::FeatureName;
use crate::wire::grants::Grants;

/// The label of a hold is this text and the name of the feature.
const LABEL_PREFIX: &str = "hold on the feature ";

/// The id of the credential that stands for the hold on a feature.
pub fn id(feature: &FeatureName) -> CredentialId {
    CredentialId(hash(&[LABEL_PREFIX.as_bytes(), feature.as_str().as_bytes()]).prefix())
}

/// The credential as which the cluster state stores the hold on a feature.
pub fn credential(feature: &FeatureName) -> Credential {
    let label = Label::new(&format!("{LABEL_PREFIX}{feature}"))
        .expect("the name of a feature is short and printable");
    // The name takes the place of the hash, so no known secret matches.
    let mut hash = Digest256::default();
    for (byte, of_name) in hash.0.iter_mut().zip(feature.as_str().bytes()) {
        *byte = of_name;
    }
    Credential {
        label,
        hash,
        right: None,
        grants: Grants::default(),
    }
}

/// The feature that this credential holds back. `None` for an ordinary credential.
pub fn held_feature(credential_id: CredentialId, credential: &Credential) -> Option<FeatureName> {
    let feature = FeatureName::new(credential.label.as_str().strip_prefix(LABEL_PREFIX)?).ok()?;
    (id(&feature) == credential_id).then_some(feature)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hold_is_recognized_by_its_id_and_not_by_its_label_alone() {
        let feature = FeatureName::new(&"x".repeat(32)).unwrap();
        let credential = credential(&feature);
        assert_eq!(held_feature(id(&feature), &credential), Some(feature));
        assert_eq!(held_feature(CredentialId(1), &credential), None);
    }

    #[test]
    fn the_id_of_a_stored_hold_never_changes() {
        assert_eq!(
            id(&FeatureName::new("region-copies").unwrap()).to_string(),
            "0adad7ab8df9f0f0"
        );
    }
}
