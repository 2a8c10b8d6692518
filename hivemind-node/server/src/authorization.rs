//! Checks the credential of a request against the right that the operation needs.

use std::sync::Arc;

use axum::http::{HeaderMap, header};
use hivemind_api::model::ApiErrorKind;
use hivemind_core::groups::AccessError;
use hivemind_core::view::View;
use hivemind_core::wire::access::{CredentialId, Right};

use super::api_error::ApiError;
use super::settings::Anonymous;

/// A credential that authorized a request.
#[derive(Clone)]
pub(super) struct AuthorizedCredential {
    pub(super) id: CredentialId,
    /// The secret, for requests to regions.
    pub(super) secret: Arc<str>,
    /// The right that the request needed.
    needed: NeededRight,
}

/// What a request needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NeededRight {
    /// The right of a credential.
    Cluster(Right),
    /// A grant on a stream. The region checks it, and clients without a credential need this right.
    Records(Right),
}

impl AuthorizedCredential {
    /// Whether the credential still exists and still has the right.
    pub(super) fn is_valid_in(&self, view: &View) -> bool {
        view.cluster_state.credentials().get(&self.id).is_some_and(|credential| self.needed.is_included_in(credential.right))
    }
}

impl NeededRight {
    fn of_anonymous(self) -> Right {
        match self {
            NeededRight::Cluster(right) | NeededRight::Records(right) => right,
        }
    }

    /// Whether a credential with this right may send the request.
    fn is_included_in(self, right: Option<Right>) -> bool {
        match self {
            NeededRight::Cluster(needed) => right >= Some(needed),
            NeededRight::Records(_) => true,
        }
    }
}

/// Checks that a request has the right `needed`. Returns the credential, or `None` if `anonymous` is enough. `find_right` looks up the
/// credential of a secret. It runs for every request, so that a revoked credential stops working at once. It fails if the node has no view.
/// `setting` is the name of the setting for `anonymous`.
pub(super) fn check(
    find_right: impl FnOnce(&str) -> Result<Option<(CredentialId, Option<Right>)>, ApiError>,
    (anonymous, setting): (Anonymous, &str),
    headers: &HeaderMap,
    needed: NeededRight,
) -> Result<Option<AuthorizedCredential>, ApiError> {
    let mut headers_found = headers.get_all(header::AUTHORIZATION).iter();
    let (first, second) = (headers_found.next(), headers_found.next());
    let unauthorized = |detail: String| Err(ApiError::new(ApiErrorKind::Unauthorized, detail));
    let right = needed.of_anonymous();
    match (first, second) {
        (None, _) if anonymous.right() >= Some(right) => Ok(None),
        (None, _) => {
            let required = format!("a credential with the right `{}` is required; send it as `Authorization: Bearer SECRET`", right.name());
            match needed {
                NeededRight::Records(Right::Write) if anonymous == Anonymous::Read => unauthorized(format!(
                    "{required}; or set {setting} = \"write\" in the settings of the node, to allow writes without one"
                )),
                _ => unauthorized(required),
            }
        }
        (Some(_), Some(_)) => unauthorized("the request has more than one `Authorization` header; send only one".to_owned()),
        (Some(value), None) => {
            let Some(secret) = value.to_str().ok().and_then(bearer) else {
                return unauthorized("the `Authorization` header is invalid; send `Bearer SECRET`".to_owned());
            };
            match find_right(secret)? {
                None => unauthorized(AccessError::UnknownCredential.to_string()),
                Some((id, found)) if needed.is_included_in(found) => Ok(Some(AuthorizedCredential { id, secret: secret.into(), needed })),
                Some((id, found)) => Err(ApiError::new(
                    ApiErrorKind::Forbidden,
                    format!(
                        "this operation needs the right `{right}`, but the credential has {}; to change that, run: hivemind \
                         credential set {id} --right {right}",
                        found.map_or_else(|| "only grants on records".to_owned(), |found| format!("`{found}`"))
                    ),
                )),
            }
        }
    }
}

/// The secret in `Bearer SECRET` (RFC 6750 section 2.1).
fn bearer(value: &str) -> Option<&str> {
    let (scheme, secret) = value.split_once(' ')?;
    let is_token = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~+/=".contains(&byte);
    (scheme.eq_ignore_ascii_case("bearer") && !secret.is_empty() && secret.bytes().all(is_token)).then_some(secret)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn find_test_credential(secret: &str) -> Option<(CredentialId, Option<Right>)> {
        match secret {
            "s3cret" => Some((CredentialId(1), Some(Right::Write))),
            "records" => Some((CredentialId(2), None)),
            _ => None,
        }
    }

    fn check_request(authorization: &[&str], anonymous: Anonymous, needed: Right) -> Option<ApiErrorKind> {
        let mut headers = HeaderMap::new();
        for value in authorization {
            headers.append(header::AUTHORIZATION, value.parse().unwrap());
        }
        let needed = NeededRight::Cluster(needed);
        check(|secret| Ok(find_test_credential(secret)), (anonymous, "x"), &headers, needed).err().map(|error| error.kind)
    }

    #[test]
    fn a_credential_with_grants_alone_reaches_only_records() {
        assert_eq!(check_request(&["Bearer records"], Anonymous::Read, Right::Read), Some(ApiErrorKind::Forbidden));
        let headers = HeaderMap::from_iter([(header::AUTHORIZATION, "Bearer records".parse().unwrap())]);
        let needed = NeededRight::Records(Right::Admin);
        let found = check(|secret| Ok(find_test_credential(secret)), (Anonymous::None, "x"), &headers, needed);
        assert_eq!(found.unwrap().map(|credential| credential.id), Some(CredentialId(2)));
    }

    #[test]
    fn a_credential_includes_lower_rights() {
        assert_eq!(check_request(&["Bearer s3cret"], Anonymous::None, Right::Read), None);
        assert_eq!(check_request(&["bearer s3cret"], Anonymous::None, Right::Write), None);
        assert_eq!(check_request(&["Bearer s3cret"], Anonymous::None, Right::Admin), Some(ApiErrorKind::Forbidden));
    }

    #[test]
    fn a_node_without_a_view_does_not_reject_credentials_as_unknown() {
        let headers = HeaderMap::from_iter([(header::AUTHORIZATION, "Bearer s3cret".parse().unwrap())]);
        let starting = |_: &str| Err(ApiError::new(ApiErrorKind::Unavailable, "the node starts"));
        let error = check(starting, (Anonymous::None, "x"), &headers, NeededRight::Cluster(Right::Read)).err().unwrap();
        assert_eq!(error.kind, ApiErrorKind::Unavailable);
    }

    #[test]
    fn an_invalid_credential_is_rejected_even_if_none_is_needed() {
        for wrong in
            [&["Bearer s3creT"][..], &["Basic s3cret"], &["Bearer"], &["Bearer "], &["Bearer a b"], &["Bearer s3cret", "Bearer s3cret"]]
        {
            assert_eq!(check_request(wrong, Anonymous::Write, Right::Read), Some(ApiErrorKind::Unauthorized), "{wrong:?}");
        }
        assert_eq!(check_request(&[], Anonymous::Write, Right::Write), None);
        assert_eq!(check_request(&[], Anonymous::Write, Right::Admin), Some(ApiErrorKind::Unauthorized));
        assert_eq!(check_request(&[], Anonymous::None, Right::Read), Some(ApiErrorKind::Unauthorized));
    }
}
