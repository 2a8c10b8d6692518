//! Describes the table for `hivemind acme`, without any key.

use hivemind_api::model::{AcmeName, AcmeStatus};
use hivemind_sections::internal::why_not_ordered;
use hivemind_types::view::View;

use crate::orderer::is_proxy;
use crate::records::NameRecord;
use crate::table::{Table, failure_of};

pub(crate) fn status(table: &Table, view: &View, now: u64) -> AcmeStatus {
    let settings = table.settings();
    let account = table.account().value;
    let mut status = AcmeStatus::default();
    if !settings.domains.is_empty() {
        status.domains = settings.domains.iter().cloned().collect();
        status.directory = Some(settings.directory.clone());
        status.email.clone_from(&settings.email);
        status.account_error = account.failure.as_ref().map(|one| one.describe());
    }
    status.has_proxy = view
        .cluster_state
        .hosts()
        .any(|host| host.performs("nginx"));
    for (proxy, demand) in &table.demands {
        if demand.has_own_certificate && is_proxy(proxy, view) {
            status.own_certificate_on.push(proxy.clone());
        }
    }
    let new_name = NameRecord::default();
    for name in table.demanded_names(|proxy| is_proxy(proxy, view)) {
        let record = table.names.get(name).map_or(&new_name, |one| &one.value);
        let mut listed = AcmeName::default();
        listed.name.clone_from(name);
        listed.expires_ms = record
            .issued
            .as_ref()
            .map(|one| milliseconds(one.not_after));
        listed.error = why_not_ordered(name, &settings.domains);
        if listed.error.is_none() {
            if record.issued.is_some() {
                let renewal = record.renewal_at(&settings.directory);
                listed.renewal_ms = Some(milliseconds(if renewal == 0 { now } else { renewal }));
            }
            if let Some(failure) = failure_of(record, &account, &settings.directory, now) {
                listed.error = Some(failure.reason.clone());
                listed.next_attempt_ms = Some(milliseconds(failure.next_attempt));
            }
        }
        status.names.push(listed);
    }
    status
}

fn milliseconds(seconds: u64) -> u64 {
    seconds.saturating_mul(1000)
}
