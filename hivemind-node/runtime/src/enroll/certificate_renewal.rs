//! Renews a node's certificate without closing connections.
//!
//! A certificate is normally renewed after half of its lifetime. It is renewed earlier if:
//!
//! - the wall clock jumps, so that its dates must be compared again;
//! - it lacks an address that the node advertises;
//! - a CA rotation has replaced its issuer, or it has the form of an older version;
//! - handshakes fail because of the CA while the leader is silent, which suggests a missed
//!   rotation.
//!
//! A voter with the CA key signs its own certificate, unless it doubts its clock or its CA. Other
//! nodes send a request to the voters. After a failure, the node keeps its certificate and retries
//! with backoff. A ship without a quorum waits much longer, to save traffic, but retries as soon as
//! the quorum is back.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use hivemind_base::supervisor::Backoff;
use hivemind_core::cluster_state::TrustedCas;
use hivemind_core::context::Report;
use hivemind_core::ids::{NodeName, PublicKey};
use hivemind_core::machine::Phase;
use hivemind_core::problem::ProblemKind;
use hivemind_core::rng::Rng;
use hivemind_core::view::View;
use hivemind_core::{ProblemSubject, Symptom};
use hivemind_pki::{
    CERTIFICATE_GRACE, CLOCK_TOLERANCE, CertificateAuthority, Fingerprint, NodeIdentity, Validity,
    has_authority_key_id,
};
use hivemind_transport::ConnectionRefusal;
use rustls::pki_types::CertificateDer;
use tokio::time::Instant;

use super::ca_key_store::CaKeyStore;
use super::certificate_addresses::{certificate_addresses, missing_addresses};
use super::distrust::{self, distrusted_server};
use super::trusted_roots::{ca_certificate, is_issued_by, updated_roots};
use super::{renew_certificate, save_certificate};
use crate::NodeHandle;
use crate::feed::FeedItem;
use crate::rpc::client::voter_addresses;
use crate::rpc::enroll_error::EnrollError;
use crate::seeds::{Seed, resolve_all};

const RETRIES: Backoff =
    Backoff::new(Duration::from_secs(2), MAX_RETRY_DELAY).with_jitter(100, 200);
const MAX_RETRY_DELAY: Duration = Duration::from_secs(600);
/// A ship without a leader waits this long after the shore has refused it. Each attempt costs tens
/// of kilobytes.
const REFUSED_DELAY: Duration = Duration::from_mins(15);
/// It waits this long after an attempt without a response. A leader or a refused handshake ends the
/// wait.
const OFFLINE_DELAY: Duration = Duration::from_hours(2);
const DISTRUST_PROBLEM: &str = "this host does not trust the CA of the voters, because it has \
    missed two rotations or a restore; stop its daemon, and run `hivemind join TOKEN` with a new \
    token. Keep its data directory, which has its queued events";

/// Interval of the checks for a changed wall clock, and for a missed CA rotation.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Minimum time without contact to the leader before a refused certificate counts as a missed CA
/// rotation.
const MIN_SILENCE: Duration = Duration::from_secs(5);
/// If the wall clock differs from the monotonic clock by this much, it was set.
const MIN_CLOCK_JUMP: Duration = CLOCK_TOLERANCE;
/// Maximum number of retries if a new certificate lacks an address of the node. Another member may
/// use the same address permanently.
const MAX_ADDRESS_RETRIES: u32 = 3;
/// After a CA rotation or an upgrade, the members spread their renewals over this time, multiplied
/// by the number of members.
const RENEWAL_SPREAD_PER_MEMBER: Duration = Duration::from_millis(20);
/// Minimum time between renewals, even for very short lifetimes.
const MIN_RENEWAL_INTERVAL: Duration = Duration::from_millis(500);

/// If the clock is behind the issue of the node's certificate by less than this, the certificate
/// may have been issued while the clock was ahead. And if the clock really is behind, others accept
/// the certificates that it issues: expired ones are valid for twice as long.
const MAX_CLOCK_CORRECTION: Duration = Duration::from_secs(CERTIFICATE_GRACE.as_secs() / 2);

/// A node whose clock is this far beyond the end of its certificate still accepts peers whose
/// certificates are two days older.
const MAX_CLOCK_LEAD: Duration = CERTIFICATE_GRACE.saturating_sub(Duration::from_hours(48));

/// Returns whether this machine's clock is far behind the issue of its own certificate, for example
/// after a boot in 1970. Other machines would refuse certificates that are issued with such a
/// clock.
#[expect(clippy::disallowed_methods, reason = "a certificate has dates")]
pub(super) fn is_clock_behind(validity: Option<Validity>) -> bool {
    validity.is_some_and(|validity| is_far_behind(validity, SystemTime::now()))
}

/// Returns whether this machine's clock is far beyond its own certificate. If that clock is wrong,
/// a certificate with its date would make this node refuse all peers.
#[expect(clippy::disallowed_methods, reason = "a certificate has dates")]
pub(super) fn is_clock_ahead(validity: Option<Validity>) -> bool {
    validity.is_some_and(|validity| SystemTime::now() > validity.until + MAX_CLOCK_LEAD)
}

fn is_far_behind(validity: Validity, wall: SystemTime) -> bool {
    wall + MAX_CLOCK_CORRECTION < validity.from
}

/// Decides when to renew the certificate.
///
/// After a renewal it uses the monotonic clock, so that a wrong wall clock cannot cause endless
/// renewals. If the wall clock is set, it renews immediately, because the dates must be compared
/// again.
#[derive(Debug)]
struct RenewalSchedule {
    due_at: Instant,
    retries: Backoff,
    /// Values of both clocks at the start, the last renewal or the last clock change.
    last_clocks: (Instant, SystemTime),
}

impl RenewalSchedule {
    /// Schedules the renewal of a loaded certificate after half of its lifetime. If the wall clock
    /// is outside that time, the certificate is renewed immediately.
    fn new(validity: Option<Validity>, now: Instant, wall: SystemTime) -> Self {
        let remaining = match validity {
            Some(validity) if wall >= validity.from => validity
                .renewal_time()
                .duration_since(wall)
                .unwrap_or_default(),
            Some(_) | None => Duration::ZERO,
        };
        RenewalSchedule {
            due_at: now + remaining,
            retries: RETRIES,
            last_clocks: (now, wall),
        }
    }

    fn time_until_check(&self, now: Instant) -> Duration {
        self.due_at.duration_since(now).min(CHECK_INTERVAL)
    }

    fn is_due(&mut self, now: Instant, wall: SystemTime) -> bool {
        let (then, wall_then) = self.last_clocks;
        let expected = wall_then + now.duration_since(then);
        let difference = wall
            .duration_since(expected)
            .unwrap_or_else(|behind| behind.duration());
        if difference >= MIN_CLOCK_JUMP {
            self.due_at = now;
            self.last_clocks = (now, wall);
        }
        now >= self.due_at
    }

    fn renewed(&mut self, validity: Option<Validity>, now: Instant, wall: SystemTime) {
        let life = validity
            .map(|validity| validity.lifetime())
            .unwrap_or_default();
        *self = RenewalSchedule {
            due_at: now + (life / 2).max(MIN_RENEWAL_INTERVAL),
            retries: RETRIES,
            last_clocks: (now, wall),
        };
    }

    fn renew_within(&mut self, delay: Duration) {
        self.due_at = self.due_at.min(Instant::now() + delay);
    }

    fn failed(&mut self, now: Instant) {
        self.due_at = now + self.retries.next_delay();
    }
}

/// Detects that the node missed a CA rotation: peers refuse its certificate, and it has no contact
/// to the leader.
#[derive(Debug)]
struct MissedRotationDetector {
    refused: u64,
    /// When it noticed a refusal that it has not reported yet. A ship gets the next one only after
    /// minutes.
    refused_at: Option<Instant>,
    /// Time before which it does not report again. The interval doubles each time.
    next_report: Option<Instant>,
    intervals: Backoff,
}

impl Default for MissedRotationDetector {
    fn default() -> Self {
        MissedRotationDetector {
            refused: 0,
            refused_at: None,
            next_report: None,
            intervals: Backoff::new(CHECK_INTERVAL, MAX_RETRY_DELAY),
        }
    }
}

impl MissedRotationDetector {
    /// Returns whether the node probably missed a CA rotation. `refused` is the total number of
    /// refused connections, and `silence` the time since the last contact to the leader.
    fn check(&mut self, refused: u64, silence: Duration, now: Instant) -> bool {
        if silence < MIN_SILENCE {
            self.next_report = None;
            self.intervals.reset();
        }
        if refused > std::mem::replace(&mut self.refused, refused) {
            self.refused_at = Some(now);
        }
        // The leader was heard after the refusal.
        self.refused_at
            .take_if(|refused_at| now.duration_since(*refused_at) >= silence);
        if silence < MIN_SILENCE
            || self.refused_at.is_none()
            || self
                .next_report
                .is_some_and(|next_report| now < next_report)
        {
            return false;
        }
        self.refused_at = None;
        self.next_report = Some(now + self.intervals.next_delay());
        true
    }
}

/// The trusted CAs and the recovery key.
fn cas_of(view: &View) -> (TrustedCas, Option<PublicKey>) {
    (
        view.cluster_state.trusted_cas().clone(),
        view.cluster_state.recovery_key(),
    )
}

pub(crate) struct CertificateRenewal {
    pub(crate) name: NodeName,
    pub(crate) identity: NodeIdentity,
    pub(crate) ca_keys: Arc<CaKeyStore>,
    pub(crate) handle: NodeHandle,
    /// Directory of the certificate file, or `None` if the certificate is only in memory.
    pub(crate) folder: Option<PathBuf>,
    /// Where to find voters before the node is a member.
    pub(crate) seeds: Vec<Seed>,
    pub(crate) rng: Rng,
    pub(crate) certify_addresses: bool,
}

impl CertificateRenewal {
    #[expect(clippy::disallowed_methods, reason = "a certificate has dates")]
    pub(crate) async fn run(&mut self) {
        let started = Instant::now();
        let mut schedule =
            RenewalSchedule::new(self.identity.validity(), Instant::now(), SystemTime::now());
        // The addresses of the last request, and the number of retries until the certificate
        // contains them.
        let mut requested_addresses = Vec::new();
        let mut address_retries = 0;
        let mut known_cas = (TrustedCas::default(), None);
        let mut reports = self.handle.reports();
        // Whether the last attempt has failed on a ship without a link. The link may return for
        // less than the delay of a retry.
        let mut awaits_link = false;
        let mut missed_rotation = MissedRotationDetector::default();
        let mut paused_until = started;

        // A certificate of an older version is replaced early, but only once: the issuer may have
        // been downgraded to that version.
        let mut may_upgrade = true;
        loop {
            tokio::select! {
                () = tokio::time::sleep(schedule.time_until_check(Instant::now())) => {}
                Some(addresses) = self.wait_for_missing_addresses(&requested_addresses), if self.certify_addresses => {
                    requested_addresses = addresses;
                    address_retries = MAX_ADDRESS_RETRIES;
                    schedule.due_at = Instant::now();
                }
                Some(report) = reports.next() => {
                    if let FeedItem::New(report) = report
                        && let Report::NewGeneration { new_ca: Some(new_ca), .. } = &*report
                    {
                        self.trust_new_ca(ca_certificate(new_ca));
                        missed_rotation = MissedRotationDetector::default();
                        paused_until = started;
                    }
                }
                Some(view) = self.handle.wait_for_view(|view| cas_of(view) != known_cas) => {
                    known_cas = cas_of(&view);
                    self.update_trusted_cas(&known_cas.0, known_cas.1);
                    if self.is_superseded() {
                        schedule.renew_within(self.renewal_delay(&view));
                    }
                }
            }
            if may_upgrade
                && let Some(view) = self.handle.view()
                && self.can_upgrade_certificate()
            {
                may_upgrade = false;
                schedule.renew_within(self.renewal_delay(&view));
            }
            let refused = self.refused_handshakes();
            let missed_rotation =
                missed_rotation.check(refused, self.time_without_leader(started), Instant::now());
            if awaits_link && self.has_quorum() {
                awaits_link = false;
                schedule.due_at = Instant::now();
            }
            if awaits_link && Instant::now() < paused_until {
                schedule.due_at = paused_until;
                continue;
            }
            if !schedule.is_due(Instant::now(), SystemTime::now()) && !missed_rotation {
                continue;
            }
            match self.renew(missed_rotation).await {
                // The voter may not know the node's addresses yet.
                Ok(()) if address_retries > 0 && self.missing_addresses().is_some() => {
                    address_retries -= 1;
                    schedule.failed(Instant::now());
                }
                // The voter does not issue with the new CA yet.
                Ok(()) if self.is_superseded() => schedule.failed(Instant::now()),
                Ok(()) => {
                    awaits_link = false;
                    self.handle.report_symptoms("renewal", Vec::new());
                    schedule.renewed(self.identity.validity(), Instant::now(), SystemTime::now());
                }
                Err(error) => {
                    tracing::warn!(node = %self.name, "cannot renew the certificate: {error}");
                    awaits_link = !self.has_quorum() && self.handle.is_aboard();
                    let distrusted = if awaits_link {
                        distrusted_server(&error)
                    } else {
                        None
                    };
                    if distrusted.is_some() || matches!(error, EnrollError::Refused(_)) {
                        paused_until = Instant::now() + REFUSED_DELAY;
                    }
                    self.report_failure(&error, distrusted).await;
                    schedule.failed(Instant::now());
                    if awaits_link && !missed_rotation && paused_until <= Instant::now() {
                        schedule.due_at = Instant::now() + OFFLINE_DELAY;
                    }
                }
            }
        }
    }

    /// Reports a problem if this node does not trust a server's CA, or if the renewal is overdue.
    #[expect(clippy::disallowed_methods, reason = "a certificate has dates")]
    async fn report_failure(&self, error: &EnrollError, distrusted: Option<SocketAddr>) {
        if let Some(address) = distrusted {
            distrust::report(&self.identity, address).await;
            self.handle.report_symptoms(
                "renewal",
                vec![Symptom::new(
                    ProblemKind::Certificate,
                    "distrust",
                    DISTRUST_PROBLEM,
                )],
            );
        } else if self
            .identity
            .validity()
            .is_none_or(|validity| validity.is_renewal_overdue(SystemTime::now()))
        {
            let message = format!("cannot renew the certificate of this host: {error}");
            let symptom = Symptom::new(ProblemKind::Certificate, "certificate", message);
            self.handle.report_symptoms(
                "renewal",
                vec![symptom.explained_by([ProblemSubject::Cluster])],
            );
        }
    }

    /// The total number of handshakes that have failed because of a CA.
    fn refused_handshakes(&self) -> u64 {
        self.handle
            .transport
            .stats()
            .refused
            .get(&ConnectionRefusal::OtherCa)
            .copied()
            .unwrap_or_default()
    }

    /// Time since the last contact to the leader, or since the start.
    fn time_without_leader(&self, started: Instant) -> Duration {
        self.handle
            .time_since_leader_contact()
            .unwrap_or_else(|| started.elapsed())
    }

    fn missing_addresses(&self) -> Option<Vec<IpAddr>> {
        missing_addresses(&*self.handle.view()?, self.identity.chain().first()?)
    }

    /// Waits until the certificate lacks an address, and the node's addresses differ from those of
    /// the last request. Returns `None` once the node has stopped.
    async fn wait_for_missing_addresses(
        &self,
        requested_addresses: &[IpAddr],
    ) -> Option<Vec<IpAddr>> {
        let certificate = self.identity.chain().first()?;
        let view = self
            .handle
            .wait_for_view(|view| {
                missing_addresses(view, certificate)
                    .is_some_and(|addresses| addresses != requested_addresses)
            })
            .await?;
        missing_addresses(&view, certificate)
    }

    /// This node follows a restored cluster with a new CA. The recovery key signed that, or the
    /// node's operator asked for it.
    fn trust_new_ca(&mut self, new_ca: CertificateDer<'static>) {
        let mut roots = self.identity.roots().to_vec();
        if !roots.contains(&new_ca) {
            roots.push(new_ca);
            self.set_roots(roots);
        }
    }

    fn update_trusted_cas(&mut self, cas: &TrustedCas, recovery_key: Option<PublicKey>) {
        let roots = updated_roots(cas, self.identity.roots());
        if self.identity.recovery_key() != recovery_key {
            self.identity = self.identity.clone().with_recovery_key(recovery_key);
            if roots.is_none()
                && let Err(error) = self.handle.transport.replace_identity(&self.identity)
            {
                tracing::warn!(node = %self.name, "cannot save the changed list of trusted CAs: {error}");
            }
        }
        if let Some(roots) = roots {
            self.set_roots(roots);
        }
    }

    fn set_roots(&mut self, roots: Vec<CertificateDer<'static>>) {
        let identity = NodeIdentity::from_parts(
            self.identity.keys().clone(),
            self.identity.chain().to_vec(),
            roots,
        );
        match self.apply_identity(identity) {
            Ok(()) => {
                tracing::info!(node = %self.name, "the trusted CAs have changed to {}", self.trusted_fingerprints())
            }
            Err(error) => {
                tracing::warn!(node = %self.name, "cannot save the changed list of trusted CAs: {error}")
            }
        }
    }

    fn trusted_fingerprints(&self) -> String {
        let fingerprints = self
            .identity
            .roots()
            .iter()
            .filter_map(|root| Fingerprint::of_certificate(root));
        fingerprints
            .map(|fingerprint| fingerprint.to_string())
            .collect::<Vec<_>>()
            .join(", ")
    }

    /// Returns whether a newer CA than the one that issued this node's certificate is the current
    /// one.
    fn is_superseded(&self) -> bool {
        let current = self.handle.view().and_then(|view| {
            view.cluster_state
                .trusted_cas()
                .current()
                .map(ca_certificate)
        });
        current.is_some_and(|current| {
            self.identity.roots().contains(&current) && !is_issued_by(&self.identity, &current)
        })
    }

    /// Returns whether strict clients refuse this node's certificate, and would accept a renewed
    /// one.
    fn can_upgrade_certificate(&self) -> bool {
        if self
            .identity
            .chain()
            .first()
            .is_none_or(has_authority_key_id)
        {
            return false;
        }
        self.ca_keys.current().is_some() || self.has_quorum()
    }

    /// Returns a random delay before an early renewal, so that the members do not all send requests
    /// at once. Voters with the CA key do not wait.
    fn renewal_delay(&mut self, view: &View) -> Duration {
        let has_ca_key = self.ca_keys.current().is_some();
        let members = u32::try_from(view.cluster_state.member_ids().len()).unwrap_or(u32::MAX);
        let lifetime = self
            .identity
            .validity()
            .map(|validity| validity.lifetime())
            .unwrap_or_default();
        if has_ca_key {
            Duration::ZERO
        } else {
            self.rng
                .duration_below((RENEWAL_SPREAD_PER_MEMBER * members).min(lifetime / 4))
        }
    }

    /// Renews the certificate. With `from_other_voter`, does not use this node's own CA key,
    /// because the peers do not trust that CA. If the clock may be wrong, asks another voter too.
    async fn renew(&mut self, from_other_voter: bool) -> Result<(), EnrollError> {
        let is_trusted = |ca: &Arc<_>| {
            !from_other_voter
                && self
                    .identity
                    .roots()
                    .contains(CertificateAuthority::certificate(ca))
        };
        let own_ca = self.ca_keys.current().filter(is_trusted);
        let validity = self.identity.validity();
        let renewed = match own_ca {
            None => self.ask_voters().await?,
            Some(_) if is_clock_behind(validity) => self
                .ask_voters()
                .await
                .inspect_err(
                    |error| tracing::debug!(%error, "no other voter renews the certificate"),
                )
                .map_err(|_| EnrollError::ClockBehind)?,
            Some(ca) if is_clock_ahead(validity) => {
                let had_quorum = self.has_quorum();
                match self.ask_voters().await {
                    // A majority runs, and has the same doubt. So the cluster really was off for
                    // that long.
                    Err(EnrollError::NoDecision(_)) if had_quorum && self.has_quorum() => {
                        self.issue(&ca)?
                    }
                    renewed => renewed?,
                }
            }
            Some(ca) => self.issue(&ca)?,
        };
        self.apply_identity(renewed)?;
        tracing::info!(node = %self.name, "renewed the certificate");
        Ok(())
    }

    fn has_quorum(&self) -> bool {
        self.handle
            .view()
            .is_some_and(|view| !view.condition.degraded && !view.condition.stale)
    }

    fn issue(&self, ca: &CertificateAuthority) -> Result<NodeIdentity, EnrollError> {
        let certificate = self.identity.chain().first();
        let addresses = self
            .handle
            .view()
            .map(|view| certificate_addresses(&view, &self.identity.public(), certificate))
            .unwrap_or_default();
        let issued =
            ca.issue_for_addresses(self.identity.keys().clone(), &self.name, &addresses)?;
        Ok(NodeIdentity::from_parts(
            issued.keys().clone(),
            issued.chain().to_vec(),
            self.identity.roots().to_vec(),
        ))
    }

    async fn ask_voters(&self) -> Result<NodeIdentity, EnrollError> {
        let mut addresses = self
            .handle
            .view()
            .map(|view| voter_addresses(&view))
            .unwrap_or_default();
        if self.handle.status().machine.phase == Phase::Resyncing {
            let recovered = self
                .handle
                .query(|machine| machine.queries().recovered_voter())
                .await
                .ok()
                .flatten();
            addresses.splice(..0, recovered);
        }
        addresses.extend(
            resolve_all(&self.seeds)
                .await
                .into_iter()
                .filter(|seed| !addresses.contains(seed))
                .collect::<Vec<_>>(),
        );
        renew_certificate(&self.identity, &self.name, &addresses).await
    }

    /// Uses a new identity for new connections, and saves its certificates.
    fn apply_identity(&mut self, identity: NodeIdentity) -> Result<(), EnrollError> {
        let identity = identity.with_recovery_key(self.identity.recovery_key());
        self.handle.transport.replace_identity(&identity)?;
        self.identity = identity;
        if let Some(folder) = &self.folder {
            save_certificate(folder, &self.identity)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hivemind_pki::CERTIFICATE_LIFETIME;

    const HOUR: Duration = Duration::from_secs(3600);

    /// Returns the validity of a certificate with a lifetime of a day.
    fn issued(at: SystemTime) -> Option<Validity> {
        Some(Validity::new(at - CLOCK_TOLERANCE, at + 24 * HOUR))
    }

    fn now() -> (Instant, SystemTime) {
        (
            Instant::now(),
            SystemTime::UNIX_EPOCH + Duration::from_secs(1_800_000_000),
        )
    }

    #[tokio::test]
    async fn a_loaded_certificate_is_renewed_after_half_of_its_lifetime() {
        let (start, wall) = now();
        let mut schedule = RenewalSchedule::new(issued(wall), start, wall);
        assert!(!schedule.is_due(start + 11 * HOUR, wall + 11 * HOUR));
        assert!(schedule.is_due(start + 12 * HOUR, wall + 12 * HOUR));
        assert!(
            RenewalSchedule::new(issued(wall), start, wall + 13 * HOUR)
                .is_due(start, wall + 13 * HOUR),
            "loaded after the renewal time"
        );
        assert!(
            RenewalSchedule::new(issued(wall), start, SystemTime::UNIX_EPOCH)
                .is_due(start, SystemTime::UNIX_EPOCH),
            "with a clock that shows 1970"
        );
        assert!(RenewalSchedule::new(None, start, wall).is_due(start, wall));
    }

    #[tokio::test]
    async fn a_wrong_clock_causes_one_renewal_and_setting_it_another_one() {
        let (start, wall) = now();
        let wrong_wall = wall + 1_000 * HOUR;
        let mut schedule = RenewalSchedule::new(issued(wall), start, wrong_wall);
        assert!(schedule.is_due(start, wrong_wall));
        schedule.renewed(issued(wall), start, wrong_wall);
        assert!(
            !schedule.is_due(start + 11 * HOUR, wrong_wall + 11 * HOUR),
            "a wrong clock does not cause another renewal"
        );
        assert!(
            schedule.is_due(start + 11 * HOUR, wall + 11 * HOUR),
            "the clock was set"
        );
        schedule.renewed(issued(wall), start + 11 * HOUR, wall + 11 * HOUR);
        assert!(!schedule.is_due(start + 12 * HOUR, wall + 12 * HOUR));
    }

    #[test]
    fn a_clock_that_was_ahead_and_is_set_is_not_behind() {
        let (_, wall) = now();
        let issued_ahead = issued(wall + 100 * HOUR).unwrap();
        assert!(!is_far_behind(issued_ahead, wall));
        assert!(
            is_far_behind(issued_ahead, SystemTime::UNIX_EPOCH + HOUR),
            "a machine without a battery"
        );
        assert!(
            MAX_CLOCK_CORRECTION + CERTIFICATE_LIFETIME < CERTIFICATE_GRACE,
            "others accept what a clock issues that is behind"
        );
    }

    #[tokio::test]
    async fn a_missed_rotation_is_reported_with_growing_intervals() {
        let (start, _) = now();
        let mut missed_rotation = MissedRotationDetector::default();
        assert!(
            !missed_rotation.check(3, Duration::ZERO, start),
            "the node has contact to the leader"
        );
        assert!(!missed_rotation.check(3, HOUR, start), "no new refusal");
        assert!(missed_rotation.check(4, HOUR, start));
        assert!(
            !missed_rotation.check(5, HOUR, start + CHECK_INTERVAL / 2),
            "too soon after the last report"
        );
        let reports = (1..=720).filter(|number| {
            missed_rotation.check(
                5 + number,
                HOUR,
                start + CHECK_INTERVAL * u32::try_from(*number).unwrap(),
            )
        });
        assert_eq!(reports.count(), 11, "reports in an hour");
        missed_rotation.check(1_000, Duration::ZERO, start + HOUR);
        assert!(
            missed_rotation.check(1_001, HOUR, start + HOUR),
            "contact to the leader resets the interval"
        );

        let restart = start + 2 * HOUR;
        assert!(!missed_rotation.check(1_002, MIN_SILENCE / 2, restart + MIN_SILENCE / 2));
        assert!(
            missed_rotation.check(1_002, MIN_SILENCE, restart + MIN_SILENCE),
            "an early refusal counts later"
        );
    }

    #[tokio::test]
    async fn the_retry_delay_grows_up_to_a_maximum() {
        let (start, wall) = now();
        let mut schedule = RenewalSchedule::new(None, start, wall);
        for _ in 0..20 {
            schedule.failed(start);
        }
        assert!(
            schedule.due_at >= start + MAX_RETRY_DELAY
                && schedule.due_at <= start + 2 * MAX_RETRY_DELAY
        );
        assert_eq!(schedule.time_until_check(start), CHECK_INTERVAL);
    }
}
