//! Does the job of one server name at the CA.
//!
//! An order and its key are stored before the CA validates or issues anything. If this proxy dies,
//! the next one reads the state of that order, and continues it. So each failed validation is
//! counted, and no certificate is issued twice.

use std::sync::Arc;
use std::time::Duration;

use hivemind_client::ClientError;
use hivemind_runtime::NodeHandle;
use hivemind_sections::PrivateKey;
use instant_acme::{
    Account, AuthorizationStatus, ChallengeStatus, ChallengeType, Identifier, NewOrder, Order,
    OrderStatus, Problem, RetryPolicy,
};
use tokio::sync::watch;

use crate::acme::advice::failed_validation;
use crate::acme::fault::{AttemptError, Fault, FaultKind, quoted};
use crate::acme::probe::Probe;
use crate::acme::proxies::known_proxies;
use crate::acme::records::{AccountRecord, NameRecord, OpenOrder};
use crate::acme::schedule::{Job, next_check};
use crate::acme::settings::Settings;
use crate::acme::store::Store;
use crate::acme::system::{now, random};
use crate::acme::table::{Stored, Table, account_key, name_key};
use crate::acme::{account, certificate};

/// How an order is polled while the CA validates or issues, unless it sends `Retry-After`.
const POLLING: RetryPolicy = RetryPolicy::new()
    .initial_delay(Duration::from_millis(250))
    .backoff(1.2)
    .timeout(Duration::from_secs(60));

/// A CA may respond with an internal error if it does not know the replaced certificate. So later
/// attempts name none.
const MAX_OUTAGES_WITH_REPLACES: u32 = 3;
/// A replica of the CA may not know an order yet. So a refusal to show it counts as an outage this
/// often, before the order is given up.
const MAX_OUTAGES_WITH_UNKNOWN_ORDER: u32 = 3;

/// What the jobs of one round at one CA share.
#[derive(Clone)]
pub(crate) struct Session {
    pub(crate) node: NodeHandle,
    pub(crate) store: Store,
    pub(crate) tables: watch::Receiver<Table>,
    /// Those of this round. It ends when they change.
    pub(crate) settings: Arc<Settings>,
    pub(crate) account: Account,
    /// The key of `account`.
    pub(crate) key: PrivateKey,
    /// The URL of the CA's directory.
    pub(crate) directory: String,
    /// The name of this proxy.
    pub(crate) proxy: String,
}

impl Session {
    /// Does what is due for a name, and writes the result. A fault of the CA is such a result.
    pub(crate) async fn work_on(&self, name: &str) -> Result<(), ClientError> {
        let key = name_key(name);
        // The proxy's cache of the table may lack the result of the last job.
        let mut record: Stored<NameRecord> = self.store.get(&key).await?;
        if self.settings.directory_for(name, &record.value) != self.directory {
            return Ok(());
        }
        match record.value.due_job(&self.directory, now()) {
            None => return Ok(()),
            Some(Job::CheckRenewal) => self.check_renewal(name, &mut record.value).await,
            Some(Job::Order) => match self.obtain(name, &mut record).await {
                Ok(()) => tracing::info!(name, "got a certificate"),
                Err(AttemptError::Store(error)) => return Err(error),
                Err(AttemptError::Ca(fault)) => {
                    let fault = self.repair_account(fault).await?;
                    tracing::warn!(name, %fault, "got no certificate");
                    record.value.fail(&fault, &self.proxy, now());
                }
            },
        }
        self.store.update(&key, &mut record).await
    }

    async fn obtain(
        &self,
        name: &str,
        record: &mut Stored<NameRecord>,
    ) -> Result<(), AttemptError> {
        let (mut order, open) = match record.value.open_order(&self.directory, now()) {
            Some(open) => (self.resume(open, &record.value).await?, open.clone()),
            None => self.begin(name, record).await?,
        };
        if order.state().status == OrderStatus::Pending {
            ask_for_validation(&mut order).await?;
            if let Err(error) = order.poll_ready(&POLLING).await
                && order.state().status != OrderStatus::Invalid
            {
                return Err(error.into());
            }
        }
        if order.state().status == OrderStatus::Ready {
            let request = certificate::signing_request(name, &open.key)?;
            order.finalize_csr(&request).await?;
        }
        if order.state().status == OrderStatus::Invalid {
            return Err(self.why_invalid(name, &mut order).await.into());
        }
        let chain = match order.poll_certificate(&POLLING).await {
            Ok(chain) => chain,
            Err(error) if order.state().status == OrderStatus::Invalid => return Err(error.into()),
            // The CA may have issued the certificate, and another order would cost a second one.
            Err(error) => return Err(Fault::from(error).keeping_the_order().into()),
        };
        let mut issued = certificate::accept(chain, name, &open, now())?;
        // The proxies keep the later of two certificates, and their clocks can differ.
        if let Some(former) = &record.value.issued {
            issued.obtained = issued.obtained.max(former.obtained + 1);
        }
        record.value = NameRecord::with(Arc::new(issued));
        Ok(())
    }

    async fn resume(&self, open: &OpenOrder, record: &NameRecord) -> Result<Order, Fault> {
        let outages = record.failure.as_ref().map_or(0, |one| one.outages);
        let order = self.account.order(open.url.clone()).await;
        match order.map_err(Fault::from) {
            Err(fault) if outages < MAX_OUTAGES_WITH_UNKNOWN_ORDER => {
                Err(fault.keeping_the_order())
            }
            order => order,
        }
    }

    /// Creates an order, and stores it.
    async fn begin(
        &self,
        name: &str,
        record: &mut Stored<NameRecord>,
    ) -> Result<(Order, OpenOrder), AttemptError> {
        let key = certificate::new_key()?;
        let order = self.new_order(name, &record.value).await?;
        let open = OpenOrder {
            url: order.url().to_owned(),
            key,
            directory: self.directory.clone(),
            started: now(),
        };
        record.value.order = Some(open.clone());
        self.store.update(&name_key(name), record).await?;
        Ok((order, open))
    }

    /// A renewal names the certificate that it replaces, which exempts it from rate limits (RFC
    /// 9773, section 5).
    async fn new_order(&self, name: &str, record: &NameRecord) -> Result<Order, Fault> {
        let identifiers = [Identifier::Dns(name.to_owned())];
        let outages = record.failure.as_ref().map_or(0, |one| one.outages);
        if let Some(issued) = &record.issued
            && issued.directory == self.directory
            && outages < MAX_OUTAGES_WITH_REPLACES
            && let Some(replaced) = certificate::identifier(issued)
        {
            let renewal = NewOrder::new(&identifiers).replaces(replaced);
            match self.account.new_order(&renewal).await {
                Err(instant_acme::Error::Unsupported(_)) => {}
                // An order whose response was lost may have replaced it already.
                Err(instant_acme::Error::Api(problem))
                    if matches!(
                        Fault::of_problem(&problem).kind,
                        FaultKind::Refused | FaultKind::Unauthorized
                    ) => {}
                ordered => return Ok(ordered?),
            }
        }
        Ok(self.account.new_order(&NewOrder::new(&identifiers)).await?)
    }

    async fn check_renewal(&self, name: &str, record: &mut NameRecord) {
        let Some(identifier) = record.issued.as_deref().and_then(certificate::identifier) else {
            record.next_check = None;
            return;
        };
        record.next_check = match self.account.renewal_info(&identifier).await {
            Ok((info, wish)) => {
                if let Some(url) = info.explanation_url {
                    tracing::info!(name, url = quoted(&url), "the CA explains its renewal time");
                }
                let window = info.suggested_window;
                let [start, end] = [window.start, window.end]
                    .map(|time| u64::try_from(time.unix_timestamp()).unwrap_or(0));
                record.follow_suggestion(start..end, random());
                Some(next_check(Some(wish.as_secs()), now()))
            }
            Err(instant_acme::Error::Unsupported(_)) => None,
            // The renewal keeps its time, so no operator must act.
            Err(error) => {
                let fault = Fault::from(error);
                tracing::debug!(%fault, "the CA suggests no time for a renewal");
                let wish = fault.retry_after.map(|time| time.as_secs());
                Some(next_check(wish, now()))
            }
        };
    }

    /// It is always a refusal, because such an order cannot continue.
    async fn why_invalid(&self, name: &str, order: &mut Order) -> Fault {
        let of_challenge = problem_of_challenge(order).await;
        let Some(problem) = of_challenge.or_else(|| order.state().error.clone()) else {
            return Fault::refused("the CA has ended the order without a reason");
        };
        let probe = Probe::run(name, self.account.key_thumbprint()).await;
        let view = self.node.view();
        let proxies = view.map(|view| known_proxies(&self.tables.borrow(), &view));
        failed_validation(&problem, &probe, &self.proxy, &proxies.unwrap_or_default())
    }

    /// Prepares a new registration if a fault shows that the account is gone. Returns the fault to
    /// report.
    async fn repair_account(&self, fault: Fault) -> Result<Fault, ClientError> {
        if fault.kind == FaultKind::UnknownAccount {
            self.register_again().await;
        } else if fault.kind == FaultKind::Unauthorized
            // A CA also refuses single names in this way.
            && let Ok(false) = account::is_active(&self.account, &self.settings).await
        {
            return account::recover(&self.store, &self.settings, &self.key).await;
        }
        Ok(fault)
    }

    /// Lets the next round register the same key, so that the proxies keep its thumbprint.
    async fn register_again(&self) {
        let key = account_key(&self.directory);
        let Ok(mut record) = self.store.get::<AccountRecord>(&key).await else {
            return;
        };
        if record.value.url.take().is_some() {
            // If this fails, the next attempt finds the same fault.
            let _ = self.store.update(&key, &mut record).await;
        }
    }
}

/// Each nginx responds to the challenge from its configuration, so there is nothing to prepare.
async fn ask_for_validation(order: &mut Order) -> Result<(), Fault> {
    let mut authorizations = order.authorizations();
    while let Some(authorization) = authorizations.next().await {
        let mut authorization = authorization?;
        if authorization.status != AuthorizationStatus::Pending {
            continue;
        }
        let Some(mut challenge) = authorization.challenge(ChallengeType::Http01) else {
            return Err(Fault::refused(
                "the CA offers no challenge over HTTP; use another CA",
            ));
        };
        if challenge.status == ChallengeStatus::Pending {
            challenge.set_ready().await?;
        }
    }
    Ok(())
}

/// Why the validation has failed, if it has.
async fn problem_of_challenge(order: &mut Order) -> Option<Problem> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await?.ok()?;
    let state = authorization.refresh().await.ok()?;
    state.challenges.iter().find_map(|one| one.error.clone())
}
