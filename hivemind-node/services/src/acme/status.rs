//! Describes the table for `hivemind acme`, without any key.

use hivemind_api::model::{AcmeName, AcmeStatus};
use hivemind_sections::why_not_ordered;
use hivemind_types::view::View;

use crate::acme::proxies::is_proxy;
use crate::acme::records::{Failure, NameRecord};
use crate::acme::table::Table;

pub(crate) fn status(table: &Table, view: &View, now: u64) -> AcmeStatus {
    let settings = table.settings();
    let mut status = AcmeStatus::default();
    if let Some(first) = settings.domains.first() {
        let mut common = settings.main.directory.as_str();
        if !settings.is_in_use(common) {
            common = settings.directory_of(first);
        }
        status.directory = Some(common.to_owned());
        for domain in &settings.domains {
            let directory = settings.directory_of(domain);
            status.domains.push(domain.clone());
            if directory != common {
                let others = &mut status.other_directories;
                others.insert(domain.clone(), directory.to_owned());
            }
            if settings.is_staging(directory) {
                status.staging_domains.push(domain.clone());
            }
        }
        status.email.clone_from(&settings.email);
        let in_use = settings
            .cas()
            .filter(|ca| settings.is_in_use(&ca.directory));
        let mut accounts = in_use.map(|ca| table.account(&ca.directory).value);
        status.account_error = accounts.find_map(|one| Some(one.failure?.describe()));
        status.deactivation_error = table.deactivation_failure().map(Failure::describe);
    }
    status.has_proxy = view
        .cluster_state
        .hosts()
        .any(|host| host.performs("nginx"));
    for (proxy, record) in &table.proxies {
        if record.demand.has_own_certificate && is_proxy(proxy, view) {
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
        listed.staging = settings.has_staging_certificate(record);
        listed.error = why_not_ordered(name, &settings.domains);
        if listed.error.is_none() {
            if record.issued.is_some() {
                let renewal = record.renewal_at(settings.directory_for(name, record));
                listed.renewal_ms = Some(milliseconds(if renewal == 0 { now } else { renewal }));
            }
            if let Some(failure) = table.failure_of(name, record, now) {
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
