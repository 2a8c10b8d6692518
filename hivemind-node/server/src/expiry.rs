//! The list of everything that expires. The problems and the metric of the node both come
//! from it.
//!
//! Sessions, leases, keys with a TTL and runs are not in it: their end is what their owner has
//! asked for. The role `nginx` reports the certificates of its routes itself, because only root can
//! read them.

use std::time::{Duration, SystemTime};

use hivemind_api::rfc3339;
use hivemind_core::problem::ProblemKind;
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use hivemind_core::wire::credential_terms::Period;
use hivemind_core::{ProblemSubject, Symptom};
use hivemind_pki::{Validity, certificate_validity};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use crate::conversions::fingerprint;
use crate::peers::use_reports;
use crate::state::AppState;

/// An end is near in the last quarter of its period, but at most this long before: 14 days.
const MAX_WARNING: Duration = Duration::from_hours(14 * 24);
/// A credential or token with at most this TTL is meant to end soon.
const SHORT_LIFETIME: Duration = Duration::from_hours(24);
/// The time after its start in which a node may still have an old certificate.
const RENEWAL_TIME: Duration = Duration::from_mins(5);
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// A busy node or disk must not delay the metrics for long.
const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// The kinds of things that expire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Credential,
    FormerSecret,
    JoinToken,
    CertificateAuthority,
    NodeCertificate,
    HttpsCertificate,
}

impl Kind {
    pub(super) const ALL: [Kind; 6] = [
        Kind::Credential,
        Kind::FormerSecret,
        Kind::JoinToken,
        Kind::CertificateAuthority,
        Kind::NodeCertificate,
        Kind::HttpsCertificate,
    ];

    /// The label in the metric.
    pub(super) fn name(self) -> &'static str {
        match self {
            Kind::Credential => "credential",
            Kind::FormerSecret => "former_secret",
            Kind::JoinToken => "join_token",
            Kind::CertificateAuthority => "ca",
            Kind::NodeCertificate => "node_certificate",
            Kind::HttpsCertificate => "https_certificate",
        }
    }

    /// Whether all nodes have the same ones. Only voters have their metric, and only the leader has
    /// their problems.
    fn is_of_cluster(self) -> bool {
        !matches!(self, Kind::NodeCertificate | Kind::HttpsCertificate)
    }
}

/// Something that expires.
pub(super) struct Expiry {
    /// Unique within its kind.
    pub(super) id: String,
    /// The text of a user.
    pub(super) name: String,
    pub(super) period: Period,
    /// Only secrets of credentials have one.
    last_use: Option<Timestamp>,
}

impl Expiry {
    fn of_certificate(id: String, name: String, validity: Validity) -> Self {
        let start = validity
            .from
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default();
        let length = validity
            .until
            .duration_since(validity.from)
            .unwrap_or_default();
        Expiry {
            id,
            name,
            period: Period::new(Timestamp(start.as_secs() * 1000), length),
            last_use: None,
        }
    }

    fn symptom(&self, kind: Kind, message: String) -> Symptom {
        let named = |name: &str| Symptom::new(ProblemKind::Certificate, name, message);
        match kind {
            Kind::Credential => named("expiry").about(ProblemSubject::Credential(self.id.clone())),
            Kind::FormerSecret => {
                let (credential, _number) = self.id.rsplit_once('-').unwrap_or((&self.id, ""));
                named("former-secret").about(ProblemSubject::Credential(credential.to_owned()))
            }
            Kind::JoinToken => named("expiry").about(ProblemSubject::Token(self.id.clone())),
            Kind::CertificateAuthority => named("ca-expiry").about(ProblemSubject::Cluster),
            // Only voters renew it.
            Kind::NodeCertificate => named("certificate").explained_by([ProblemSubject::Cluster]),
            Kind::HttpsCertificate => named("https-expiry"),
        }
    }

    /// What an operator should do now. The node learns of a use after at most `use_delay`.
    fn problem(&self, kind: Kind, now: Timestamp, use_delay: Duration) -> Option<String> {
        let Expiry {
            id,
            name,
            period,
            last_use,
        } = self;
        let warning = MAX_WARNING.min(period.length() / 4);
        if Period::new(now, warning).end < period.end {
            return None;
        }
        let has_ended = now >= period.end;
        let is_lasting = period.length() > SHORT_LIFETIME;
        let is_in_use = !has_ended
            && last_use.is_some_and(|time| {
                time >= period.start && Period::new(time, warning + use_delay).end >= now
            });
        let ends = format!(
            "{} at {}",
            if has_ended { "has expired" } else { "expires" },
            rfc3339(period.end)
        );
        match kind {
            Kind::Credential if is_lasting || is_in_use => Some(format!(
                "the credential {name:?} {ends}; run `hivemind credential rotate {id}` and give its clients the new secret, or delete it"
            )),
            Kind::FormerSecret if is_in_use => Some(format!(
                "a former secret of the credential {name:?} is still used, and {ends}; give the new one to its clients. \
                 `hivemind credential list` shows the host"
            )),
            Kind::JoinToken if is_lasting && !has_ended => Some(format!(
                "the join token {name:?} {ends}; if hosts still need it, give them a new one from `hivemind token create`. This problem ends \
                 when the token {id} expires or is deleted"
            )),
            Kind::Credential | Kind::FormerSecret | Kind::JoinToken => None,
            Kind::CertificateAuthority => Some(format!(
                "the certificate authority {ends}; run `hivemind ca rotate`"
            )),
            Kind::NodeCertificate => Some(format!(
                "the certificate of this host {ends}, and is not renewed yet; run `hivemind doctor`"
            )),
            Kind::HttpsCertificate => Some(format!("http.certificate: {name} {ends}; renew it")),
        }
    }
}

/// The expiries of one kind that this node reports. `None`: it cannot read them now.
pub(super) async fn list(app: &AppState, view: &View, kind: Kind) -> Option<Vec<Expiry>> {
    if kind.is_of_cluster() && !view.cluster_state.is_voter(view.node) {
        return Some(Vec::new());
    }
    let now = app.handle.wall_time();
    match kind {
        Kind::Credential => Some(of_credentials(app, view, now)),
        Kind::FormerSecret => Some(of_former_secrets(app, view, now)),
        Kind::JoinToken => of_join_tokens(app, now).await,
        Kind::CertificateAuthority => {
            let identity = app.handle.identity();
            let root = identity.roots().first()?;
            Some(vec![Expiry::of_certificate(
                fingerprint(root),
                String::new(),
                certificate_validity(root)?,
            )])
        }
        Kind::NodeCertificate => {
            let validity = app.handle.certificate()?;
            // The period begins before the issue, for clocks that are behind.
            let since_issue = Validity::new(validity.until - validity.lifetime(), validity.until);
            Some(vec![Expiry::of_certificate(
                String::new(),
                String::new(),
                since_issue,
            )])
        }
        Kind::HttpsCertificate => {
            let Some(files) = app.certificate_files.clone() else {
                return Some(Vec::new());
            };
            let name = files.certificate.display().to_string();
            let validity = timeout(READ_TIMEOUT, spawn_blocking(move || files.validity()))
                .await
                .ok()?
                .ok()??;
            Some(vec![Expiry::of_certificate(String::new(), name, validity)])
        }
    }
}

fn of_credentials(app: &AppState, view: &View, now: Timestamp) -> Vec<Expiry> {
    let credentials = view.cluster_state.credential_table();
    let mut expiries = Vec::new();
    for known in credentials.iter() {
        // An alert must not stay for a credential that was meant to end.
        let lifetime = known
            .terms
            .lifetime
            .filter(|period| period.length() > SHORT_LIFETIME || !known.has_expired(now));
        let Some(period) = lifetime else { continue };
        let last_use = app
            .credential_uses
            .of_credential(known)
            .map(|last| last.time);
        expiries.push(Expiry {
            id: known.id.to_string(),
            name: known.credential.label.to_string(),
            period,
            last_use,
        });
    }
    expiries
}

fn of_former_secrets(app: &AppState, view: &View, now: Timestamp) -> Vec<Expiry> {
    let credentials = view.cluster_state.credential_table();
    let mut expiries = Vec::new();
    for known in credentials.iter().filter(|known| !known.has_expired(now)) {
        for (number, former) in known
            .terms
            .former_secrets
            .iter()
            .enumerate()
            .filter(|(_, former)| former.is_valid(now))
        {
            let last_use = app
                .credential_uses
                .of_secret(former.hash)
                .map(|last| last.time);
            let id = format!("{}-{number}", known.id);
            expiries.push(Expiry {
                id,
                name: known.credential.label.to_string(),
                period: former.overlap,
                last_use,
            });
        }
    }
    expiries
}

async fn of_join_tokens(app: &AppState, now: Timestamp) -> Option<Vec<Expiry>> {
    let tokens = match timeout(READ_TIMEOUT, app.handle.tokens()).await {
        Ok(tokens) => tokens?,
        Err(_elapsed) => {
            tracing::debug!("reading the expiry of join tokens timed out");
            return None;
        }
    };
    // An ephemeral token gets its uses back.
    let ephemeral = timeout(
        READ_TIMEOUT,
        app.handle
            .query(|machine| machine.queries().ephemeral_tokens()),
    )
    .await
    .ok()?
    .ok()??;
    let mut expiries = Vec::new();
    for info in tokens.iter().filter(|info| {
        (info.token.uses > 0 || ephemeral.contains_key(&info.id)) && info.token.expires > now
    }) {
        let token = &info.token;
        let period = Period::new(
            token.created,
            Duration::from_millis(token.expires.0.saturating_sub(token.created.0)),
        );
        expiries.push(Expiry {
            id: format!("{:.12}", info.id.to_string()),
            name: token.label.to_string(),
            period,
            last_use: None,
        });
    }
    Some(expiries)
}

/// Keeps the problems of the node up to date. Never returns.
pub(super) async fn watch(app: &AppState) {
    loop {
        sleep(CHECK_INTERVAL).await;
        let Some(view) = app.handle.view() else {
            continue;
        };
        let is_leader = app.handle.status().machine.leader == Some(view.node);
        for kind in Kind::ALL {
            let is_reported = match kind {
                // After a long stop, the renewal needs a moment.
                Kind::NodeCertificate => app.handle.uptime() > RENEWAL_TIME,
                _ => is_leader || !kind.is_of_cluster(),
            };
            let expiries = if is_reported {
                list(app, &view, kind).await
            } else {
                Some(Vec::new())
            };
            let Some(expiries) = expiries else { continue };
            let symptom = |end: &Expiry| {
                Some(end.symptom(
                    kind,
                    end.problem(kind, app.handle.wall_time(), use_reports::max_delay(&view))?,
                ))
            };
            app.handle
                .report_symptoms(kind.name(), expiries.iter().filter_map(symptom).collect());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn has_problem(
        kind: Kind,
        lifetime_hours: u64,
        used_at_hour: Option<u64>,
        at_hour: u64,
    ) -> bool {
        let time = |hour: u64| Timestamp(hour * 3_600_000);
        let period = Period::new(time(0), Duration::from_hours(lifetime_hours));
        let end = Expiry {
            id: "1".into(),
            name: "shop".into(),
            period,
            last_use: used_at_hour.map(time),
        };
        end.problem(kind, time(at_hour), Duration::ZERO).is_some()
    }

    #[test]
    fn each_kind_is_a_problem_well_before_its_end_and_is_in_the_manual() {
        for kind in Kind::ALL {
            assert!(
                !has_problem(kind, 90 * 24, Some(75 * 24), 75 * 24),
                "{kind:?}"
            );
            assert!(
                has_problem(kind, 90 * 24, Some(75 * 24), 76 * 24),
                "{kind:?}"
            );
            assert!(
                include_str!("../../../docs/guides/access.md")
                    .contains(&format!("| `{}` |", kind.name())),
                "{kind:?}"
            );
        }
    }

    #[test]
    fn what_is_meant_to_end_is_a_problem_only_while_it_is_used() {
        for kind in [Kind::Credential, Kind::FormerSecret] {
            assert!(has_problem(kind, 24, Some(17), 19));
            assert!(!has_problem(kind, 24, Some(1), 19));
            assert!(!has_problem(kind, 24, Some(23), 24));
        }
        assert!(!has_problem(Kind::JoinToken, 24, None, 23));
        assert!(
            has_problem(Kind::Credential, 48, None, 1000),
            "until it is rotated or deleted"
        );
    }
}
