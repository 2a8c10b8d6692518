//! Assigns the counts of this node's proxy to instances, and reports those whose requests keep
//! failing.
//!
//! Such an instance stays in rotation. Otherwise one poisonous request could empty a service.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use hivemind_api::model::{InstanceRequests, ListedInstance, RequestStep};
use hivemind_core::problem::ProblemKind;
use hivemind_core::{ProblemSubject, Symptom, host_list};
use hivemind_runtime::NodeHandle;
use hivemind_sections::{ProxyHandle, RequestCount, RequestHistory};
use tokio::time::sleep;

use crate::catalog::SharedCatalog;

const INTERVAL: Duration = Duration::from_secs(5);
/// Errors last if each of these periods has some. In seconds.
const PERIODS: [u32; 3] = [20, 40, 60];
/// Fewer errors in all periods together are no problem.
const MIN_ERRORS: u64 = 10;
const MAX_SYMPTOMS: usize = 16;

/// The requests that a proxy has sent to any address of an instance.
pub fn history_of(proxy: &dyn ProxyHandle, listed: &ListedInstance) -> RequestHistory {
    let mut all = RequestHistory::default();
    for address in addresses_of(listed) {
        let own = proxy.requests_to(address).unwrap_or_default();
        all.total += own.total;
        all.seconds.extend(own.seconds);
    }
    all
}

fn addresses_of(listed: &ListedInstance) -> impl Iterator<Item = SocketAddr> {
    let addresses = listed.addresses.iter();
    addresses.map(|ip| SocketAddr::new(*ip, listed.port))
}

/// Sums the steps of instances, from several addresses, hosts or proxies.
#[derive(Default)]
pub struct RequestSums(BTreeMap<SumKey, (InstanceRequests, BTreeMap<u32, RequestCount>)>);

/// The service, the host and the id. A sum of several instances also has their rollout, and whether
/// they are in rotation.
type SumKey = (String, String, String, Option<(Option<String>, bool)>);

impl RequestSums {
    /// Adds the steps to those with the same instance and age.
    pub fn add(&mut self, mut instance: InstanceRequests) {
        let steps = std::mem::take(&mut instance.steps);
        if steps.is_empty() {
            return;
        }
        let InstanceRequests {
            service, host, id, ..
        } = instance.clone();
        let group = host
            .is_empty()
            .then(|| (instance.release_run.clone(), instance.served));
        let key = (service, host, id, group);
        let (_, sums) = self.0.entry(key).or_insert((instance, BTreeMap::new()));
        for step in steps {
            *sums.entry(step.age_s).or_default() += step.count();
        }
    }

    /// The instances in the order of the API.
    pub fn finish(self) -> Vec<InstanceRequests> {
        let with_steps = |(instance, sums): (InstanceRequests, BTreeMap<_, _>)| {
            let steps = sums.into_iter();
            InstanceRequests {
                steps: steps.map(|(age, sum)| RequestStep::new(age, sum)).collect(),
                ..instance
            }
        };
        self.0.into_values().map(with_steps).collect()
    }
}

/// Keeps these problems of the node up to date. Never returns.
pub async fn report(node: &NodeHandle, catalog: &SharedCatalog) {
    let Some(proxy) = node.role_handle::<Box<dyn ProxyHandle>>() else {
        return std::future::pending().await;
    };
    let mut failing = BTreeSet::new();
    loop {
        sleep(INTERVAL).await;
        let keeps_failing = |address: &SocketAddr| {
            let history = proxy.requests_to(*address).unwrap_or_default();
            has_lasting_errors(&history, failing.contains(address))
        };
        let addresses = proxy.requested_addresses().unwrap_or_default();
        failing = addresses.into_iter().filter(keeps_failing).collect();
        // A proxy builds no catalog without need.
        let mut services: BTreeMap<String, Vec<String>> = BTreeMap::new();
        if !failing.is_empty()
            && let Some(catalog) = catalog.current()
        {
            for listed in catalog.listed.values().filter(|listed| listed.served) {
                if addresses_of(listed).any(|address| failing.contains(&address)) {
                    let place = format!("{}:{}", listed.host, listed.port);
                    services.entry(listed.name.clone()).or_default().push(place);
                }
            }
        }
        let symptoms = services.into_iter().take(MAX_SYMPTOMS).map(symptom);
        node.report_symptoms("failing requests", symptoms.collect());
    }
}

/// The text has no counts, because it must stay the same while the problem lasts.
fn symptom((service, places): (String, Vec<String>)) -> Symptom {
    let message = format!(
        "requests to the service `{service}` keep failing on {}; `hivemind services {service}` shows the errors, and \
         `hivemind releases {service}` what has changed",
        host_list(places.iter().map(String::as_str))
    );
    Symptom::new(ProblemKind::Role, "errors", message).about(ProblemSubject::Service(service))
}

/// The problem begins if a tenth of the requests fail in each period. It ends below half of that in
/// all periods together, so that it does not flap.
fn has_lasting_errors(history: &RequestHistory, is_reported: bool) -> bool {
    let mut periods = PERIODS.map(|_| RequestCount::default());
    for (age, count) in &history.seconds {
        if let Some(period) = PERIODS.iter().position(|end| age < end) {
            periods[period] += *count;
        }
    }
    let has_one_error_in = |count: &RequestCount, requests| {
        count.errors > 0 && count.errors * requests >= count.requests
    };
    let all: RequestCount = periods.into_iter().sum();
    if is_reported {
        return has_one_error_in(&all, 20);
    }
    all.errors >= MIN_ERRORS && periods.iter().all(|count| has_one_error_in(count, 10))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The errors of a second, by its age.
    type Errors = fn(u32) -> u64;

    /// Ten requests in each second.
    fn history(errors: Errors) -> RequestHistory {
        let second = |age| {
            let count = RequestCount {
                requests: 10,
                errors: errors(age),
                ..RequestCount::default()
            };
            (age, count)
        };
        RequestHistory {
            seconds: (0..300).map(second).collect(),
            ..RequestHistory::default()
        }
    }

    #[test]
    fn errors_are_a_problem_if_they_last_and_until_they_have_become_rare() {
        let cases: [(Errors, bool, bool); 5] = [
            (|_| 1, true, true),
            (|age| if age < 45 { 10 } else { 0 }, true, true),
            (
                |age| if (10..30).contains(&age) { 10 } else { 0 },
                false,
                true,
            ),
            (|age| u64::from(age % 5 == 0), false, false),
            (|age| if age >= 60 { 10 } else { 0 }, false, false),
        ];
        for (number, (errors, begins, goes_on)) in cases.into_iter().enumerate() {
            let found = [false, true].map(|known| has_lasting_errors(&history(errors), known));
            assert_eq!(found, [begins, goes_on], "case {number}");
        }
    }
}
