//! The parts of the registry that a reader of services, or a host of a ship, caches.
//!
//! Roles need only the instances. Applications can have passwords, and locks change often, so each
//! of these is copied only after a client of the host has read it. A *part* is one filter without
//! spaces, such as `app/dm`.

use std::collections::BTreeSet;

use hivemind_api::registry::TABLE;
use hivemind_client::internal::Query;
use hivemind_core::regions::{ReadStart, SubjectFilter};
use hivemind_core::view::View;
use hivemind_core::wire::grants::Right;
use hivemind_core::wire::region::RegionName;
use hivemind_records::InstanceFilter;
use hivemind_sections::RemoteServices;

/// The marks of services with leases. They decide the field `master`, so a cache has them exactly
/// if it has instances.
const LEASE_MARKS: &str = "srv/*/leader/used";
/// Beyond this size of all parts, a cache takes whole directories. Each voter accepts a filter of
/// 512 bytes and 32 tokens.
const MAX_BYTES: usize = 400;
const MAX_TOKENS: usize = 32;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct RegistryParts(BTreeSet<String>);

impl RegistryParts {
    /// The parts in the result of [`RegistryParts::filters`]. `None` for any other list.
    pub(super) fn of(filters: &[String]) -> Option<Self> {
        let (first, parts) = filters.split_first()?;
        first
            .starts_with(InstanceFilter::START)
            .then(|| RegistryParts(parts.iter().cloned().collect()))
    }

    pub(super) fn add_instances(&mut self) {
        self.0.insert(LEASE_MARKS.to_owned());
    }

    /// Adds what a query reads. Returns whether something is new.
    pub(super) fn add(&mut self, query: &Query) -> bool {
        // Such a reader only waits for the table, or for any change. A watcher of keys lists them
        // first.
        if matches!(query, Query::Records { filter, from, .. } if *from == ReadStart::Newest || *filter == SubjectFilter::all())
        {
            return false;
        }
        let before = self.clone();
        for part in parts_of(query) {
            if is_about_instances(&part) {
                self.add_instances();
            } else if is_valid(&part) && !self.has(&part) {
                self.insert(&part);
            }
        }
        *self != before
    }

    fn insert(&mut self, part: &str) {
        let folder = part
            .split_once('/')
            .map(|(folder, _)| format!("{folder}/>"));
        for wider in [part].into_iter().chain(folder.as_deref()).chain([">"]) {
            self.0
                .retain(|known| known == LEASE_MARKS || !includes(wider, known));
            self.0.insert(wider.to_owned());
            if self.0.iter().map(|known| known.len() + 1).sum::<usize>() <= MAX_BYTES {
                return;
            }
        }
    }

    fn has(&self, part: &str) -> bool {
        self.0.iter().any(|known| includes(known, part))
    }

    /// Whether a cache can serve a query. A list of instances also has their lease, which counts
    /// only while a voter responds.
    pub(super) fn covers(&self, query: &Query, is_offline: bool) -> bool {
        let lists_instances = is_offline && self.0.contains(LEASE_MARKS);
        parts_of(query)
            .iter()
            .all(|part| self.has(part) || (lists_instances && is_about_instances(part)))
    }

    /// The parts that this node may read, after the [`InstanceFilter`].
    pub(super) fn filters(&self, remote: &RemoteServices, view: &View) -> Vec<String> {
        let parts: Vec<String> = self
            .0
            .iter()
            .filter(|part| may_read(part, view))
            .cloned()
            .collect();
        let ship = match view.site() {
            Some(site) if view.cluster_state.is_aboard(view.node) => format!("!{site},"),
            _ => String::new(),
        };
        let with_list = |list: &str| {
            [
                &[format!("{}{ship}{list}", InstanceFilter::START)][..],
                &parts[..],
            ]
            .concat()
        };
        if !parts.iter().any(|part| part == LEASE_MARKS) {
            return with_list("");
        }
        let Some(labels) = remote.labels() else {
            return with_list("*");
        };
        let own_hosts = view
            .cluster_state
            .hosts()
            .filter(|host| host.site() == view.site());
        let items: BTreeSet<String> = own_hosts
            .map(|host| format!("@{}", host.name))
            .chain(labels.iter().cloned())
            .collect();
        let limited = with_list(&Vec::from_iter(items).join(","));
        // With too many names, all instances cross, and the host selects among them.
        if SubjectFilter::new(&limited.join(" ")).is_ok() {
            limited
        } else {
            with_list("*")
        }
    }
}

/// Whether this node may read all instances.
pub(super) fn may_read_instances(view: &View) -> bool {
    may_read(LEASE_MARKS, view)
}

/// Whether the voters send all keys of a part. Otherwise, a cache would give wrong responses to
/// readers with more permissions.
fn may_read(part: &str, view: &View) -> bool {
    let Some(own) = view.member(view.node) else {
        return true;
    };
    let mut paths = own.grants.paths(Right::Read, RegionName::GLOBAL, TABLE);
    view.cluster_state
        .allows(&own.grants, Right::Read, RegionName::GLOBAL, TABLE)
        || paths.any(|path| {
            path == hivemind_records::ALL_KEYS
                || part == path
                || includes(&format!("{path}/>"), part)
        })
}

fn parts_of(query: &Query) -> Vec<String> {
    match query {
        // The registry has no protected paths.
        Query::Newest { prefix, .. }
            if prefix.starts_with(hivemind_client::internal::PROTECTED) =>
        {
            Vec::new()
        }
        Query::Newest { filter, prefix, .. } if *filter == SubjectFilter::all() => {
            let folder = prefix.rfind('/').map_or("", |end| &prefix[..=end]);
            vec![format!("{folder}>")]
        }
        Query::Newest { filter, .. } | Query::Records { filter, .. } => {
            filter.as_str().split(' ').map(str::to_owned).collect()
        }
        _ => Vec::new(),
    }
}

fn is_about_instances(part: &str) -> bool {
    (includes("srv/*/*", part) && !part.ends_with("/leader")) || includes(LEASE_MARKS, part)
}

/// The invalid filter of a client must not make the voters refuse the cache.
fn is_valid(part: &str) -> bool {
    let tokens: Vec<&str> = part.split('/').collect();
    let is_well_formed = !tokens.contains(&"") && !tokens[..tokens.len() - 1].contains(&">");
    is_well_formed
        && tokens.len() <= MAX_TOKENS
        && !part.contains(' ')
        && SubjectFilter::new(part).is_ok()
}

/// Whether `wide` selects each key that `narrow` selects.
fn includes(wide: &str, narrow: &str) -> bool {
    let mut tokens = narrow.split('/');
    for wanted in wide.split('/') {
        match (wanted, tokens.next()) {
            (">", Some(_)) => return true,
            (_, None | Some(">")) => return false,
            (_, Some(token)) if wanted != "*" && wanted != token => return false,
            _ => {}
        }
    }
    tokens.next().is_none()
}

#[cfg(test)]
mod tests {
    use hivemind_core::regions::StreamName;

    use super::*;

    fn read(filter: &str, prefix: &str) -> Query {
        let filter = SubjectFilter::new(filter).unwrap();
        Query::Newest {
            stream: StreamName::new(TABLE).unwrap(),
            filter,
            prefix: prefix.to_owned(),
            after: None,
            limit: 1,
        }
    }

    #[test]
    fn a_copy_has_only_the_applications_and_locks_that_were_read() {
        let mut parts = RegistryParts::default();
        for filter in [
            "srv/*/*",
            "srv/dm/*",
            "srv/dm/a",
            "app/dm",
            "srv/job/leader",
            "a//b",
            ">/a",
        ] {
            parts.add(&read(filter, ""));
        }
        assert!(!parts.add(&read(">", "a b/")));
        assert_eq!(
            Vec::from_iter(&parts.0),
            ["app/dm", LEASE_MARKS, "srv/job/leader"]
        );
        assert!(parts.covers(&read("app/dm", ""), false));
        assert!(parts.covers(&read("srv/dm/*", ""), true));
        assert!(!parts.covers(&read("srv/dm/*", ""), false));
        for missing in ["app/*", "srv/dm/leader", "srv/dm/>", ">"] {
            assert!(!parts.covers(&read(missing, ""), true), "{missing}");
        }
    }

    #[test]
    fn many_locks_become_one_part_without_the_applications() {
        let mut parts = RegistryParts::default();
        parts.add_instances();
        for number in 0..100 {
            parts.add(&read(&format!("srv/job{number}/leader"), ""));
        }
        assert_eq!(Vec::from_iter(&parts.0), [LEASE_MARKS, "srv/>"]);
    }
}
