//! Connects the role `nginx` of one proxy with the table: writes what the proxy needs, and passes
//! the certificates on.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use hivemind_client::ClientError;
use hivemind_runtime::NodeHandle;
use hivemind_sections::{
    AutomaticCertificate, AutomaticCertificates, CertificateDemand, IssuedCertificate, ProxyHandle,
    why_not_ordered,
};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::acme::lasting_error::LastingError;
use crate::acme::records::{Failure, NameRecord, ProxyRecord};
use crate::acme::schedule::Job;
use crate::acme::store::Store;
use crate::acme::system::now;
use crate::acme::table::{Table, name_key, proxy_key};

/// Each new certificate reloads nginx. So it waits this long for each other order that is due.
const WAIT_PER_ORDER: Duration = Duration::from_secs(1);
/// It waits for at most this many orders.
const MAX_AWAITED_ORDERS: usize = 10;

pub(crate) struct Follower {
    node: NodeHandle,
    store: Store,
    /// The name of this proxy.
    proxy: String,
    role: Arc<Box<dyn ProxyHandle>>,
    /// `None` until nginx has a configuration. The table then keeps the last one.
    demand: Option<CertificateDemand>,
    /// For the orderer.
    tables: watch::Sender<Table>,
    /// Since when the role lacks a change.
    held_since: Option<Instant>,
}

impl Follower {
    pub(crate) fn new(
        node: NodeHandle,
        proxy: String,
        role: Arc<Box<dyn ProxyHandle>>,
        tables: watch::Sender<Table>,
    ) -> Self {
        Follower {
            store: Store::new(&node),
            demand: None,
            node,
            proxy,
            role,
            tables,
            held_since: None,
        }
    }

    pub(crate) async fn run(mut self) -> Infallible {
        let mut errors = LastingError::new(&self.node, "acme-table");
        loop {
            let result = self.follow(&mut errors).await;
            errors.pause_after(result).await;
        }
    }

    /// Lists the table, and follows it until it must be listed again.
    async fn follow(&mut self, errors: &mut LastingError) -> Result<(), ClientError> {
        let (mut table, mut watcher) = loop {
            if let Some(listed) = self.store.list_and_watch().await? {
                break listed;
            }
            errors.clear();
            // No pause follows, because a route can change right after `hivemind acme enable`.
            self.wait_for_table().await?;
        };
        if self.put_back_newer(&table).await? {
            return Ok(());
        }
        let mut written = None;
        loop {
            let held_until = self.pass_on(&table);
            self.tables.send_replace(table.clone());
            let own = self.own_record();
            if table.proxies.get(&self.proxy).map(|one| &**one) == own.as_ref() {
                written = None;
            } else if let Some(record) = &own
                && written != own
            {
                self.store.put(&proxy_key(&self.proxy), record).await?;
                written = own;
            }
            errors.clear();
            tokio::select! {
                changes = watcher.next() => match changes {
                    Ok(changes) if !changes.has_gap => table.apply(&changes.records),
                    // The watcher cannot list a hidden table itself.
                    Ok(_) | Err(_) => return Ok(()),
                },
                demand = self.role.next_demand(self.demand.as_ref()) => self.demand = Some(demand),
                () = sleep_until(held_until.unwrap_or_else(Instant::now)), if held_until.is_some() => {}
            }
        }
    }

    fn own_record(&self) -> Option<ProxyRecord> {
        let addresses = self.role.listen().iter().map(|address| address.ip());
        Some(ProxyRecord {
            demand: self.demand.clone()?,
            addresses: addresses.filter(|ip| !ip.is_unspecified()).collect(),
        })
    }

    async fn wait_for_table(&mut self) -> Result<(), ClientError> {
        let table = Table::default();
        self.pass_on(&table);
        self.tables.send_replace(table);
        // The wait can miss a table that was created just before it. A route must not wait for that.
        tokio::select! {
            created = self.store.wait_until_created() => return created,
            demand = self.role.next_demand(self.demand.as_ref()) => self.demand = Some(demand),
        }
        Ok(())
    }

    /// A restored backup lacks the later certificates. They are written again, which saves orders.
    /// Returns whether there were any.
    async fn put_back_newer(&self, table: &Table) -> Result<bool, ClientError> {
        let newer = self.newer_than(table);
        for (name, issued) in &newer {
            let mut record = table.names.get(name).cloned().unwrap_or_default();
            record.value = NameRecord::with(Arc::clone(issued));
            self.store.update(&name_key(name), &mut record).await?;
        }
        Ok(!newer.is_empty())
    }

    /// The valid certificates of the role that outlast those of the table.
    fn newer_than(&self, table: &Table) -> BTreeMap<String, Arc<IssuedCertificate>> {
        let now = now();
        let own = self.role.certificates().unwrap_or_default();
        let mut newer = BTreeMap::new();
        for (name, certificate) in &own.names {
            let stored = table
                .names
                .get(name)
                .and_then(|one| one.value.issued.as_ref());
            if let Some(issued) = &certificate.issued
                && issued.not_after > now
                && stored.is_none_or(|stored| stored.obtained < issued.obtained)
            {
                newer.insert(name.clone(), Arc::clone(issued));
            }
        }
        newer
    }

    /// Gives the role the state of the table. If that waits for further orders, returns until when.
    fn pass_on(&mut self, table: &Table) -> Option<Instant> {
        let current = self.role.certificates();
        // Before `hivemind acme enable`, the role must behave as without automatic certificates.
        if current.is_none() && table.settings().main.directory.is_empty() {
            return None;
        }
        let next = self.certificates_in(table);
        if let Some(current) = current
            && *current != next
            && current.thumbprint == next.thumbprint
            && current.domains == next.domains
        {
            let orders = self.due_orders(table).min(MAX_AWAITED_ORDERS);
            let since = *self.held_since.get_or_insert_with(Instant::now);
            let until = since + WAIT_PER_ORDER * orders as u32;
            if Instant::now() < until {
                return Some(until);
            }
        }
        self.held_since = None;
        self.role.set_certificates(next);
        None
    }

    fn certificates_in(&self, table: &Table) -> AutomaticCertificates {
        let now = now();
        let settings = table.settings();
        let new_name = NameRecord::default();
        let mut names = BTreeMap::new();
        for name in table.names.keys().chain(self.demanded_names()) {
            let record = table.names.get(name).map_or(&new_name, |one| &one.value);
            let failure = table.failure_of(name, record, now);
            let is_renewed =
                record.issued.is_some() && why_not_ordered(name, &settings.domains).is_none();
            let certificate = AutomaticCertificate {
                issued: record.issued.clone(),
                is_staging: settings.has_staging_certificate(record),
                renewal: is_renewed.then_some(record.renewal),
                failure: failure.map(Failure::describe),
            };
            if certificate != AutomaticCertificate::default() {
                names.insert(name.clone(), certificate);
            }
        }
        // Until the table has them again.
        for (name, issued) in self.newer_than(table) {
            let certificate: &mut AutomaticCertificate = names.entry(name).or_default();
            certificate.is_staging = settings.is_staging(&issued.directory);
            certificate.issued = Some(issued);
        }
        AutomaticCertificates {
            domains: settings.domains.clone(),
            thumbprint: table.thumbprint().cloned(),
            names,
            deactivation_failure: table.deactivation_failure().map(Failure::describe),
        }
    }

    fn demanded_names(&self) -> impl Iterator<Item = &String> {
        self.demand.iter().flat_map(|demand| &demand.names)
    }

    fn due_orders(&self, table: &Table) -> usize {
        let now = now();
        let settings = table.settings();
        let is_due = |name: &&String| match table.names.get(*name) {
            Some(record) => {
                let directory = settings.directory_for(name, &record.value);
                record.value.due_job(directory, now) == Some(Job::Order)
            }
            None => true,
        };
        let due = self.demanded_names().filter(is_due);
        due.filter(|name| why_not_ordered(name, &settings.domains).is_none())
            .count()
    }
}
