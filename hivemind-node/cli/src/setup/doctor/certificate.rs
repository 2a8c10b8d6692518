//! Checks the node's key and certificate, and the system clock against the certificate's dates.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use hivemind_base::net::accepts_remote_clients;
use hivemind_daemon::settings_file::NodeSettings;
use hivemind_pki::node_keys::Ed25519Keys;
use hivemind_pki::{NodeIdentity, Validity, is_valid_for_address};
use hivemind_runtime::enroll;

use super::{CheckResult, fail, ok, warn};

/// Runs the checks, and returns the node's identity if it is complete.
pub(super) fn check(
    settings: &NodeSettings,
    checks: &mut Vec<CheckResult>,
) -> Option<NodeIdentity> {
    let (_, key) = hivemind_storage::read_identity(&settings.data_dir)
        .ok()
        .flatten()?;
    let keys = match Ed25519Keys::from_pkcs8(key.as_pkcs8()) {
        Ok(keys) => Arc::new(keys),
        Err(error) => {
            checks.push(fail(
                "key",
                format!("{error}; restore the data directory, or move its content aside and run `hivemind join TOKEN`"),
            ));
            return None;
        }
    };
    checks.push(ok(
        "key",
        format!("public key {}", hivemind_core::keys::Keys::public(&*keys)),
    ));
    let fault = match enroll::load_certificate(&settings.data_dir, &keys) {
        Ok(Some(identity)) => {
            checks.extend(identity.validity().into_iter().flat_map(check_validity));
            checks.extend(check_https_addresses(settings, &identity));
            return Some(identity);
        }
        Ok(None) if enroll::is_ephemeral(&settings.data_dir) => {
            "this ephemeral host is not admitted now; its daemon joins with the token file when \
             its name is free"
                .to_owned()
        }
        Ok(None) => "the certificate is missing; run `hivemind join TOKEN`".to_owned(),
        Err(error) => error.to_string(),
    };
    checks.push(fail("certificate", fault));
    None
}

/// If the node serves HTTPS, checks that its certificate is valid for all its addresses.
fn check_https_addresses(settings: &NodeSettings, identity: &NodeIdentity) -> Option<CheckResult> {
    // A node that listens only locally serves no HTTPS.
    if !accepts_remote_clients(settings.http.listen) {
        return None;
    }
    let certificate = identity.chain().first()?;
    if settings.behind_nat {
        return Some(ok(
            "https",
            format!(
                "the certificate is valid for {}; behind NAT, it has no addresses",
                settings.name
            ),
        ));
    }
    let addresses = if settings.addresses.is_empty() {
        std::slice::from_ref(&settings.listen)
    } else {
        &settings.addresses
    };
    let missing = enroll::certifiable_addresses(addresses)
        .into_iter()
        .find(|ip| !is_valid_for_address(certificate, *ip));
    Some(match missing {
        None => ok(
            "https",
            format!(
                "the certificate is valid for {} and its addresses",
                settings.name
            ),
        ),
        Some(ip) => {
            let message = format!(
                "the certificate is valid for {}, but not for {ip}: it will be, soon after the daemon becomes a member, unless another member has \
                 this address; until then use the name",
                settings.name
            );
            warn("https", message)
        }
    })
}

#[expect(clippy::disallowed_methods, reason = "a certificate has dates")]
fn check_validity(validity: Validity) -> [CheckResult; 2] {
    check_validity_at(validity, SystemTime::now())
}

/// Compares the certificate's dates with the clock. Either of them may be wrong.
fn check_validity_at(validity: Validity, now: SystemTime) -> [CheckResult; 2] {
    if let Ok(behind) = validity.from.duration_since(now)
        && !behind.is_zero()
    {
        let message = format!(
            "the clock is {} before the issue of the certificate: set it, for example with NTP",
            format_rough(behind)
        );
        return [
            warn("certificate", "not valid yet, because the clock is wrong"),
            fail("clock", message),
        ];
    }
    let clock = ok("clock", "the clock is not behind the certificate");
    match validity.until.duration_since(now) {
        Ok(left) if validity.is_renewal_overdue(now) => {
            let message = format!(
                "valid for {} more, but the renewal is overdue: see the daemon's log",
                format_rough(left)
            );
            [warn("certificate", message), clock]
        }
        Ok(left) => [
            ok(
                "certificate",
                format!("valid for {} more", format_rough(left)),
            ),
            clock,
        ],
        Err(_) => {
            let expired_for = now.duration_since(validity.until).unwrap_or_default();
            let message = format!(
                "expired {} ago, or the clock is ahead: the daemon renews it as soon as it reaches a voter",
                format_rough(expired_for)
            );
            [
                warn("certificate", message),
                warn(
                    "clock",
                    "the clock is later than the end of the certificate: check it, for example with NTP",
                ),
            ]
        }
    }
}

fn format_rough(duration: Duration) -> String {
    let minutes = duration.as_secs() / 60;
    match minutes {
        0..120 => format!("{minutes} min"),
        120..2880 => format!("{} h", minutes / 60),
        2880.. => format!("{} days", minutes / 1440),
    }
}

#[cfg(test)]
mod tests {
    use super::super::CheckStatus;
    use super::*;

    #[test]
    fn the_certificate_and_the_clock_are_compared() {
        let hour = Duration::from_secs(3600);
        let from = SystemTime::UNIX_EPOCH + hour * 1000;
        let validity = Validity::new(from, from + hour * 25);
        let statuses = |now| check_validity_at(validity, now).map(|result| result.status);
        assert_eq!(
            statuses(SystemTime::UNIX_EPOCH),
            [CheckStatus::Warn, CheckStatus::Fail],
            "a machine without a battery"
        );
        assert_eq!(statuses(from + hour), [CheckStatus::Ok, CheckStatus::Ok]);
        assert_eq!(
            statuses(from + hour * 24),
            [CheckStatus::Warn, CheckStatus::Ok],
            "renewal overdue"
        );
        assert_eq!(
            statuses(from + hour * 9000),
            [CheckStatus::Warn, CheckStatus::Warn],
            "either may be wrong"
        );
    }
}
