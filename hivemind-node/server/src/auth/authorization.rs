//! Checks the credential of a request against the permission that the operation needs.

use std::sync::Arc;

use axum::http::{HeaderMap, header};
use hivemind_api::Anonymous;
use hivemind_api::model::ApiErrorKind;
use hivemind_core::cluster_state::SecretStatus;
use hivemind_core::groups::AccessError;
use hivemind_core::ids::Digest256;
use hivemind_core::wire::access::{CredentialId, Label, Right};
use hivemind_runtime::{CredentialSecret, NodeHandle};

use crate::api_error::ApiError;

/// The credential whose secret a request presents, as the node knew it at one moment. The secret
/// may have ended.
#[derive(Clone)]
pub(crate) struct PresentedCredential {
    pub(crate) id: CredentialId,
    pub(crate) label: Label,
    /// The hash of the presented secret.
    pub(crate) hash: Digest256,
    pub(crate) status: SecretStatus,
    right: Option<Right>,
    is_for_monitoring: bool,
}

/// A credential that authorized a request.
#[derive(Clone)]
pub(crate) struct AuthorizedCredential {
    pub(crate) id: CredentialId,
    /// The secret, for requests to regions.
    pub(crate) secret: Arc<str>,
    pub(crate) hash: Digest256,
    /// The permission that the request needed.
    needed: NeededRight,
}

/// What a request needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NeededRight {
    /// The permission of a credential.
    Cluster(Right),
    /// A grant on a stream. The region checks it, and clients without a credential need this
    /// permission.
    Records(Right),
    /// The `read` permission, or a credential for monitoring.
    Monitoring,
}

impl PresentedCredential {
    /// `None` if the node does not know the secret.
    pub(crate) fn find(node: &NodeHandle, secret: &str) -> Option<Self> {
        Self::with_hash(node, CredentialSecret::hash_of(secret))
    }

    pub(crate) fn with_hash(node: &NodeHandle, hash: Digest256) -> Option<Self> {
        let view = node.view()?;
        let (known, status) = view
            .cluster_state
            .credential_table()
            .find(&hash, node.wall_time())?;
        Some(PresentedCredential {
            id: known.id,
            label: known.credential.label.clone(),
            hash,
            status,
            right: known.credential.right,
            is_for_monitoring: known.terms.is_for_monitoring,
        })
    }

    /// Refuses a credential for monitoring.
    pub(crate) fn check_beyond_monitoring(&self) -> Result<(), ApiError> {
        if self.is_for_monitoring {
            let detail = "this credential is for monitoring: it reads only /metrics and /api/v1/prometheus; use another one";
            return Err(ApiError::new(ApiErrorKind::Forbidden, detail));
        }
        Ok(())
    }

    fn check(&self, needed: NeededRight) -> Result<(), ApiError> {
        let PresentedCredential { id, label, .. } = self;
        if !self.status.is_valid() {
            let detail = match self.status {
                SecretStatus::Replaced => {
                    format!(
                        "the credential {label} was rotated, and this secret has ended; use the new one"
                    )
                }
                _ => format!(
                    "the credential {label} has expired; for a new secret, run on a voter: hivemind credential rotate {id}"
                ),
            };
            return Err(ApiError::new(ApiErrorKind::Unauthorized, detail));
        }
        if needed == NeededRight::Monitoring && self.is_for_monitoring {
            return Ok(());
        }
        self.check_beyond_monitoring()?;
        let right = needed.right();
        if matches!(needed, NeededRight::Records(_)) || self.right >= Some(right) {
            return Ok(());
        }
        let found = self.right.map_or_else(
            || "only grants on records".to_owned(),
            |found| format!("`{found}`"),
        );
        let detail = format!(
            "this operation needs the `{right}` permission, but the credential has {found}; to \
             change that, run: hivemind credential set {id} --right {right}"
        );
        Err(ApiError::new(ApiErrorKind::Forbidden, detail))
    }
}

impl AuthorizedCredential {
    /// Checks that the credential also has a permission on the cluster, if the router has left the
    /// decision to a region.
    pub(crate) fn check_cluster_right(
        &self,
        node: &NodeHandle,
        right: Right,
    ) -> Result<(), ApiError> {
        PresentedCredential::with_hash(node, self.hash)
            .ok_or_else(unknown_credential)?
            .check(NeededRight::Cluster(right))
    }

    /// Checks that the secret is still valid, and that its credential still has the permission.
    pub(crate) fn check_again(&self, node: &NodeHandle) -> Result<(), ApiError> {
        PresentedCredential::with_hash(node, self.hash)
            .ok_or_else(unknown_credential)?
            .check(self.needed)
    }
}

impl NeededRight {
    fn right(self) -> Right {
        match self {
            NeededRight::Cluster(right) | NeededRight::Records(right) => right,
            NeededRight::Monitoring => Right::Read,
        }
    }
}

fn unknown_credential() -> ApiError {
    ApiError::new(
        ApiErrorKind::Unauthorized,
        AccessError::UnknownCredential.to_string(),
    )
}

/// Checks that a request has the permission `needed`. Returns the credential, or `None` if
/// `anonymous` is enough. `find` looks up the credential of a secret. It runs for every request, so
/// that a revoked credential stops working at once. It fails if the node has no view. `setting` is
/// the name of the setting for `anonymous`.
pub(crate) fn check(
    find: impl FnOnce(&str) -> Result<Option<PresentedCredential>, ApiError>,
    (anonymous, setting): (Anonymous, &str),
    headers: &HeaderMap,
    needed: NeededRight,
) -> Result<Option<AuthorizedCredential>, ApiError> {
    let mut headers_found = headers.get_all(header::AUTHORIZATION).iter();
    let first = headers_found.next();
    let second = headers_found.next();
    let unauthorized = |detail: String| Err(ApiError::new(ApiErrorKind::Unauthorized, detail));
    let right = needed.right();
    match (first, second) {
        (None, _) if anonymous.right() >= Some(right) => Ok(None),
        (None, _) => {
            let required = format!(
                "a credential with the `{}` permission is required; send it as `Authorization: \
                 Bearer SECRET`",
                right.name()
            );
            match needed {
                NeededRight::Records(Right::Write) if anonymous == Anonymous::Read => {
                    unauthorized(format!(
                        "{required}; or set {setting} = \"write\" in the settings of the node, to allow writes without one"
                    ))
                }
                _ => unauthorized(required),
            }
        }
        (Some(_), Some(_)) => unauthorized(
            "the request has more than one `Authorization` header; send only one".to_owned(),
        ),
        (Some(_), None) => {
            let Some(secret) = bearer(headers) else {
                return unauthorized(
                    "the `Authorization` header is invalid; send `Bearer SECRET`".to_owned(),
                );
            };
            let found = find(secret)?.ok_or_else(unknown_credential)?;
            found.check(needed)?;
            Ok(Some(AuthorizedCredential {
                id: found.id,
                secret: secret.into(),
                hash: found.hash,
                needed,
            }))
        }
    }
}

/// The secret in `Authorization: Bearer SECRET` (RFC 6750 section 2.1).
pub(crate) fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, secret) = headers
        .get(header::AUTHORIZATION)?
        .to_str()
        .ok()?
        .split_once(' ')?;
    let is_token = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~+/=".contains(&byte);
    (scheme.eq_ignore_ascii_case("bearer") && !secret.is_empty() && secret.bytes().all(is_token))
        .then_some(secret)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find_test_credential(secret: &str) -> Option<PresentedCredential> {
        let (id, right) = match secret {
            "s3cret" => (CredentialId(1), Some(Right::Write)),
            "records" => (CredentialId(2), None),
            _ => return None,
        };
        let label = Label::new("test").unwrap();
        Some(PresentedCredential {
            id,
            label,
            hash: Digest256::default(),
            status: SecretStatus::Current,
            right,
            is_for_monitoring: false,
        })
    }

    fn check_request(
        authorization: &[&str],
        anonymous: Anonymous,
        needed: Right,
    ) -> Option<ApiErrorKind> {
        let mut headers = HeaderMap::new();
        for value in authorization {
            headers.append(header::AUTHORIZATION, value.parse().unwrap());
        }
        let needed = NeededRight::Cluster(needed);
        check(
            |secret| Ok(find_test_credential(secret)),
            (anonymous, "x"),
            &headers,
            needed,
        )
        .err()
        .map(|error| error.kind)
    }

    #[test]
    fn a_credential_with_grants_alone_reaches_only_records() {
        assert_eq!(
            check_request(&["Bearer records"], Anonymous::Read, Right::Read),
            Some(ApiErrorKind::Forbidden)
        );
        let headers =
            HeaderMap::from_iter([(header::AUTHORIZATION, "Bearer records".parse().unwrap())]);
        let needed = NeededRight::Records(Right::Admin);
        let found = check(
            |secret| Ok(find_test_credential(secret)),
            (Anonymous::None, "x"),
            &headers,
            needed,
        );
        assert_eq!(
            found.unwrap().map(|credential| credential.id),
            Some(CredentialId(2))
        );
    }

    #[test]
    fn a_credential_includes_lower_rights() {
        assert_eq!(
            check_request(&["Bearer s3cret"], Anonymous::None, Right::Read),
            None
        );
        assert_eq!(
            check_request(&["bearer s3cret"], Anonymous::None, Right::Write),
            None
        );
        assert_eq!(
            check_request(&["Bearer s3cret"], Anonymous::None, Right::Admin),
            Some(ApiErrorKind::Forbidden)
        );
    }

    #[test]
    fn a_node_without_a_view_does_not_reject_credentials_as_unknown() {
        let headers =
            HeaderMap::from_iter([(header::AUTHORIZATION, "Bearer s3cret".parse().unwrap())]);
        let starting = |_: &str| Err(ApiError::unavailable("the node starts"));
        let error = check(
            starting,
            (Anonymous::None, "x"),
            &headers,
            NeededRight::Cluster(Right::Read),
        )
        .err()
        .unwrap();
        assert_eq!(error.kind, ApiErrorKind::Unavailable);
    }

    #[test]
    fn an_invalid_credential_is_rejected_even_if_none_is_needed() {
        for wrong in [
            &["Bearer s3creT"][..],
            &["Basic s3cret"],
            &["Bearer"],
            &["Bearer "],
            &["Bearer a b"],
            &["Bearer s3cret", "Bearer s3cret"],
        ] {
            assert_eq!(
                check_request(wrong, Anonymous::Write, Right::Read),
                Some(ApiErrorKind::Unauthorized),
                "{wrong:?}"
            );
        }
        assert_eq!(check_request(&[], Anonymous::Write, Right::Write), None);
        assert_eq!(
            check_request(&[], Anonymous::Write, Right::Admin),
            Some(ApiErrorKind::Unauthorized)
        );
        assert_eq!(
            check_request(&[], Anonymous::None, Right::Read),
            Some(ApiErrorKind::Unauthorized)
        );
    }
}
