//! Gives each node, instance and check the indexes by which Consul's clients detect its changes.
//!
//! The cluster has no number that orders all configs. So an index is the time at which this node
//! has seen a directory, which also rises across restarts. As with Consul's Raft index, objects and
//! responses share this one sequence: what changes after a response gets a higher index than it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_sections::catalog::ServiceEntry;
use hivemind_sections::own_node;
use hivemind_types::map_changes::differences;

use crate::api::objects;
use crate::directory::{Directory, Host, HostIndexes, Indexes};

/// Lua prints numbers with 14 digits. With this many indexes in a millisecond, that is enough until
/// the year 2286.
const INDEXES_PER_MILLISECOND: u64 = 10;

/// Follows the directories that the role computes from the view.
#[derive(Default)]
pub(crate) struct Indexer {
    /// The last directory, as the role has computed it.
    plain: Arc<Directory>,
    /// The same with indexes.
    indexed: Directory,
}

impl Indexer {
    /// The next directory with its indexes. `now` counts from 1970, and may go back.
    pub(crate) fn advance(&mut self, next: Arc<Directory>, now: Duration) -> Directory {
        let index = (now.as_millis() as u64 * INDEXES_PER_MILLISECOND).max(self.indexed.index + 1);
        for (node, _, host) in differences(&self.plain.by_id, &next.by_id) {
            let host = host.map(|host| {
                let indexes = indexes_of(host, self.indexed.by_id.get(node), index);
                Arc::new(Host {
                    indexes,
                    ..Host::clone(host)
                })
            });
            self.indexed.set_host(*node, host);
        }
        self.indexed.index = index;
        self.indexed.datacenters = next.datacenters.clone();
        self.indexed.own_seq = next.own_seq;
        self.indexed.is_complete = next.is_complete;
        self.plain = next;
        self.indexed.clone()
    }
}

/// The objects are compared as JSON, because a host also has state that Consul's clients never see.
fn indexes_of(new: &Host, old: Option<&Arc<Host>>, index: u64) -> HostIndexes {
    let created = Indexes {
        create: index,
        modify: index,
    };
    let updated = |known: Indexes, is_same: bool| Indexes {
        create: known.create,
        modify: if is_same { known.modify } else { index },
    };
    let node = old.map_or(created, |old| {
        let is_same =
            old.datacenter == new.datacenter && objects::node(old, "") == objects::node(new, "");
        updated(old.indexes.node, is_same)
    });
    let mut instances = BTreeMap::new();
    for (id, instance) in &new.instances {
        let known = old.and_then(|old| {
            let is_same = is_same_instance(id, old.instances.get(id)?, instance);
            Some(updated(old.indexes.of_instance(id), is_same))
        });
        instances.insert(id.clone(), known.unwrap_or(created));
    }
    let mut checks = BTreeMap::new();
    for (id, check) in &new.checks {
        let known = old.and_then(|old| {
            let former = objects::check(old, (id, old.checks.get(id)?));
            let is_same = former == objects::check(new, (id, check));
            Some(updated(old.indexes.of_check(id), is_same))
        });
        checks.insert(id.clone(), known.unwrap_or(created));
    }
    HostIndexes {
        node,
        instances,
        checks,
    }
}

fn is_same_instance(id: &str, old: &ServiceEntry, new: &ServiceEntry) -> bool {
    old == new
        || (objects::service(id, old) == objects::service(id, new)
            && own_node(old) == own_node(new))
}

#[cfg(test)]
mod tests {
    use hivemind_types::ids::NodeId;

    use super::*;

    fn directory(port: u16, drain: Option<&str>) -> Arc<Directory> {
        let mut entry = ServiceEntry::new("web", port);
        entry.drain = drain.map(str::to_owned);
        let mut host = Host::default();
        host.instances.insert("web".to_owned(), Arc::new(entry));
        let mut directory = Directory::default();
        directory.set_host(NodeId::NONE, Some(Arc::new(host)));
        Arc::new(directory)
    }

    #[test]
    fn only_a_visible_change_raises_an_index_also_if_the_clock_goes_back() {
        let mut indexer = Indexer::default();
        let mut advance = |directory, seconds| {
            let indexed = indexer.advance(directory, Duration::from_secs(seconds));
            let host = indexed.by_id.get(&NodeId::NONE).unwrap();
            (indexed.index, host.indexes.of_instance("web"))
        };
        let (_, first) = advance(directory(80, None), 100);
        let (seen, drained) = advance(directory(80, Some("repair")), 200);
        assert_eq!(drained, first);
        let (last, moved) = advance(directory(81, None), 50);
        assert_eq!(moved.create, first.create);
        assert_eq!(moved.modify, last);
        assert!(last > seen);
    }
}
