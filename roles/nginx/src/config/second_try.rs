//! Makes the second try of a request go to another host, because the instances of one host often
//! fail together.
//!
//! nginx retries a request at any other instance of the same upstream. The order of the instances
//! does not help: concurrent requests take their turns between the two tries. So the instances are
//! divided into groups, in which no host occurs twice. Each group is an upstream, and gets a random
//! share of the requests that matches its weights.
//!
//! With the instances a1, a2, a3 on one host and b1, b2 on another:
//!
//! | group | share | instances | backups |
//! |---|---|---|---|
//! | 1 | 40 % | a1, b1 | |
//! | 2 | 40 % | a2, b2 | |
//! | 3 | 20 % | a3 | b1, b2 |

use std::collections::HashMap;
use std::net::IpAddr;

use hivemind_types::ids::NodeName;
use serde::Serialize;

use super::backends::{Backend, Backends};
use crate::data::Layout;
use crate::hash::short_hash;

/// nginx divides requests in steps of 0.01 %.
const SHARE_STEPS: u64 = 10_000;
/// As many as a host can publish instances. Further ones, from the registry, share these groups.
const MAX_GROUPS: usize = 1024;
/// The most backups of one group. Without a limit, the configuration would grow with the square of
/// the instances.
const MAX_BACKUPS: usize = 8;

/// Instances on different hosts.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) struct Group {
    /// Its share of the requests, as `split_clients` takes it: `12.50%`, or `*` for the rest.
    share: String,
    #[serde(flatten)]
    backends: Backends,
}

/// Identifies the host of an instance.
#[derive(PartialEq, Eq, Hash)]
enum Host<'a> {
    Named(&'a NodeName),
    At(IpAddr),
}

fn host_of<'a>(instance: &Backend, layout: &'a Layout) -> Host<'a> {
    layout
        .shared_hosts
        .get(&instance.address)
        .map_or(Host::At(instance.address.ip()), Host::Named)
}

/// The first instance of each host, then the second of each, and so on. `None` if a second try has
/// no other host.
fn divide(
    instances: &[Backend],
    backups: &[Backend],
    layout: &Layout,
) -> Option<Vec<Vec<Backend>>> {
    let mut counts: HashMap<Host<'_>, usize> = HashMap::with_capacity(instances.len());
    let mut groups: Vec<Vec<Backend>> = Vec::new();
    for instance in instances {
        let count = counts.entry(host_of(instance, layout)).or_default();
        match groups.get_mut(*count % MAX_GROUPS) {
            Some(group) => group.push(*instance),
            None => groups.push(vec![*instance]),
        }
        *count += 1;
    }
    if counts.len() == 1 && backups.is_empty() {
        None
    } else {
        Some(groups)
    }
}

/// After how many tries in a single upstream a request has reached two hosts. `None` if there is
/// only one.
pub(crate) fn tries_to_leave_a_host(
    instances: &[Backend],
    backups: &[Backend],
    layout: &Layout,
) -> Option<usize> {
    Some(divide(instances, backups, layout)?.len() + 1)
}

/// The groups of a service, or none if a single upstream does the same. `backups` are on other
/// hosts than `instances`.
pub(crate) fn groups(instances: &[Backend], backups: &[Backend], layout: &Layout) -> Vec<Group> {
    let divided = divide(instances, backups, layout).unwrap_or_default();
    let [_, .., last] = &divided[..] else {
        return Vec::new();
    };
    // Only the host with the most instances can be alone in a group, and it is in the last one.
    let largest_host = host_of(&last[0], layout);
    let others: Vec<Backend> = instances
        .iter()
        .filter(|one| host_of(one, layout) != largest_host)
        .chain(backups)
        .copied()
        .collect();
    let mut groups = Vec::new();
    for (number, share) in shares(&divided).into_iter().enumerate() {
        let instances = divided[number].clone();
        let backup_count = if instances.len() == 1 {
            others.len().min(MAX_BACKUPS)
        } else {
            0
        };
        let backups = (0..backup_count)
            .map(|offset| others[(number * MAX_BACKUPS + offset) % others.len()])
            .collect();
        groups.push(Group {
            share,
            backends: Backends {
                instances: instances.into(),
                backups,
            },
        });
    }
    groups
}

/// The variable of nginx that has the number of a request's group. `None` without groups.
///
/// nginx warns about many variables, above all with long names. So services with equal shares
/// define the same one.
pub(crate) fn variable(groups: &[Group]) -> Option<String> {
    if groups.is_empty() {
        return None;
    }
    let shares: String = groups.iter().map(|group| group.share.as_str()).collect();
    Some(format!("$hm_{:.11}", short_hash(shares.as_bytes())))
}

fn shares(groups: &[Vec<Backend>]) -> Vec<String> {
    let weights: Vec<u64> = groups
        .iter()
        .map(|group| group.iter().map(|one| u64::from(one.weight.max(1))).sum())
        .collect();
    let mut weight_left: u64 = weights.iter().sum();
    // nginx refuses a share of zero, so each group gets one step in advance.
    let mut steps_left = SHARE_STEPS - groups.len() as u64;
    let mut shares = Vec::new();
    for weight in &weights[..weights.len() - 1] {
        let steps = steps_left * weight / weight_left;
        steps_left -= steps;
        weight_left -= weight;
        shares.push(format!("{}.{:02}%", (steps + 1) / 100, (steps + 1) % 100));
    }
    shares.push("*".to_owned());
    shares
}
