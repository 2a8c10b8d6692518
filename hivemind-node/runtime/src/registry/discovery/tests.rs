//! What the roles get of the entries of the registry.

use std::sync::Arc;

use hivemind_api::registry::OutsideService;
use hivemind_core::ids::Seq;
use hivemind_core::regions::Record;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::event::{Event, EventDetail, LeaveReason, LogEvent};
use hivemind_core::wire::feature;
use hivemind_core::wire::host_config::{HostConfig, Section, SignedConfig};
use hivemind_sections::catalog::{CatalogHost, CheckState, HostServices};
use hivemind_sections::{Health, HealthStatus, Registration, Section as _, ServiceInstances};
use hivemind_types::testing::fixture::{add, apply, id, in_site, named_member, role, view_of};

use super::*;

fn member(counter: u64) -> MemberInfo {
    MemberInfo {
        addresses: vec![format!("192.0.2.{counter}:6550").parse().unwrap()],
        features: feature::known(),
        ..named_member(counter, &format!("web{counter}"))
    }
}

struct Cluster {
    copy: TableCopy,
    registered: RegisteredServices,
    view: View,
    revision: u64,
}

impl Cluster {
    fn new() -> Self {
        let view = view_of([member(1)]);
        let copy = TableCopy::new(StreamName::new(TABLE).unwrap());
        Cluster {
            copy,
            registered: RegisteredServices::default(),
            view,
            revision: 0,
        }
    }

    /// Writes an entry, or deletes it if the text is empty. Returns the number of hosts that
    /// changed.
    fn write(&mut self, key: &str, body: &str) -> usize {
        self.write_as("ci", key, body)
    }

    fn write_as(&mut self, author: &str, key: &str, body: &str) -> usize {
        self.revision += 1;
        let before = self.copy.clone();
        self.copy.add(&Arc::new(Record {
            revision: Revision(self.revision),
            subject: Subject::new(key).unwrap(),
            body: body.as_bytes().to_vec().into(),
            author: author.into(),
            time: Timestamp(1),
            expires: None,
            is_deletion: body.is_empty(),
        }));
        self.copy.set_revision(Revision(self.revision));
        self.update(&before)
    }

    /// Lets a host publish one notice for `srv/dm/x`. Without an endpoint, the entry has ended.
    fn announce(&mut self, host: u64, endpoint: Option<&str>, revision: Option<u64>) {
        let entry =
            endpoint.map(|endpoint| format!(r#"{{"name":"x","endpoints":{{"x":"{endpoint}"}}}}"#));
        let body = serde_json::json!({ "srv/dm/x": { "entry": entry, "author": "ci", "revision": revision } }).to_string();
        let sections = vec![Section {
            kind: crate::announcements::section::kind(),
            body: body.into(),
        }];
        let config = HostConfig {
            node: id(host),
            seq: Seq(1),
            sections,
        };
        self.view.configs.insert(
            id(host),
            Arc::new(SignedConfig {
                config,
                signature: keys::Signature([0; 64]),
            }),
        );
        self.update(&self.copy.clone());
    }

    fn update(&mut self, before: &TableCopy) -> usize {
        let changes =
            self.registered
                .update(&self.copy, &self.copy.changed_since(before), &self.view);
        let count = changes.len();
        for (node, registered) in changes {
            match registered {
                Some(registered) => self.view.registered.insert(node, registered),
                None => self.view.registered.remove(&node),
            };
        }
        count
    }

    /// The instances that clients get: `service host address tags`.
    fn instances(&self) -> Vec<String> {
        let instances = ServiceInstances::new(&self.view).served();
        instances
            .iter()
            .map(|one| {
                format!(
                    "{} {} {} {}",
                    one.service,
                    one.host,
                    one.address,
                    one.tags.join(",")
                )
            })
            .collect()
    }
}

#[test]
fn an_endpoint_belongs_to_the_member_that_it_leads_to() {
    let mut cluster = Cluster::new();
    assert_eq!(cluster.write("app/dm", r#"{"name":"dm","config":{}}"#), 0);
    let local = r#"{"name":"host1","endpoints":{"http":"http://localhost:5432/","admin":"http://127.0.0.1:99/"},"@member":"web1"}"#;
    assert_eq!(cluster.write("srv/DM/host1", local), 1);
    assert_eq!(
        cluster.instances(),
        [
            "dm web1 192.0.2.1:5432 http",
            "dm-admin web1 192.0.2.1:99 admin"
        ]
    );
    assert_eq!(
        cluster.write("srv/DM/host1", local),
        0,
        "a renewed entry does not change the view"
    );
    cluster.write("srv/DM/host1", "");
    for (endpoint, expected) in [
        ("http://web1:80/", "dm web1 192.0.2.1:80 x"),
        ("web1.node.hive:80", "dm web1 192.0.2.1:80 x"),
        ("http://192.0.2.1/", "dm web1 192.0.2.1:80 x"),
        ("http://198.51.100.9/", "dm c6336409 198.51.100.9:80 x"),
        (
            "http://[2001:db8::1]:81/",
            "dm 20010db8000000000000000000000001 [2001:db8::1]:81 x",
        ),
    ] {
        cluster.write(
            "srv/dm/x",
            &format!(r#"{{"name":"x","endpoints":{{"x":"{endpoint}"}}}}"#),
        );
        assert_eq!(cluster.instances(), [expected], "{endpoint}");
    }
    assert_eq!(cluster.registered.problems(), Vec::<String>::new());
    for unusable in [
        "http://10.0.0.256/",
        "web1",
        "http://localhost:1/",
        "http://web9:80/",
        "http://web1:0/",
        "255.255.255.255:1",
        "unix:///a",
    ] {
        cluster.write(
            "srv/dm/x",
            &format!(r#"{{"name":"x","endpoints":{{"x":"{unusable}"}}}}"#),
        );
        assert_eq!(cluster.instances(), Vec::<String>::new(), "{unusable}");
        assert!(
            matches!(&cluster.registered.problems()[..], [problem] if problem.contains("/srv/dm/x")),
            "{unusable}"
        );
    }
    assert!(cluster.view.registered.is_empty());
}

#[test]
fn an_entry_with_an_outside_node_cannot_speak_for_other_services_or_for_a_host() {
    let mut cluster = Cluster::new();
    let entry = |node: &str, address: &str, service: &str| {
        let outside = OutsideService::new(
            OutsideNode::new(node, address),
            Some(ServiceEntry::new(service, 80)),
        );
        let (path, entry) = outside.to_entry().unwrap();
        (
            path.to_string(),
            String::from_utf8(entry.into_body(None).to_vec()).unwrap(),
        )
    };
    let addresses = |cluster: &Cluster| -> Vec<String> {
        let instances = ServiceInstances::new(&cluster.view).served();
        instances
            .iter()
            .map(|one| format!("{} {}", one.service, one.address))
            .collect()
    };
    for (path, body) in [
        entry("ext", "192.0.2.8", "db"),
        entry("EXT", "192.0.2.9", "web"),
    ] {
        cluster.write(&path, &body);
    }
    assert_eq!(cluster.view.registered.len(), 1);
    assert_eq!(addresses(&cluster), ["db 192.0.2.8:80", "web 192.0.2.9:80"]);
    cluster.write("srv/web/x", &entry("other", "192.0.2.7", "db").1);
    let (path, body) = entry("web1", "192.0.2.7", "db");
    cluster.write(&path, &body);
    assert_eq!(addresses(&cluster).len(), 2);
    assert_eq!(cluster.registered.problems().len(), 3);
}

#[test]
fn one_entry_never_moves_the_name_of_its_node() {
    let mut cluster = Cluster::new();
    let write = |cluster: &mut Cluster, service: &str, address: &str| {
        let (path, entry) = OutsideService::new(
            OutsideNode::new("ext", address),
            Some(ServiceEntry::new(service, 80)),
        )
        .to_entry()
        .unwrap();
        cluster.write(
            &path.to_string(),
            str::from_utf8(&entry.into_body(None)).unwrap(),
        );
    };
    let address = |cluster: &Cluster| {
        let host = RegistryHost::of(
            &cluster.view,
            *cluster.view.registered.keys().next().unwrap(),
        )
        .unwrap();
        if host.is_disputed {
            String::new()
        } else {
            host.outside_node.unwrap().address
        }
    };
    for (service, written) in [
        ("web", "192.0.2.8"),
        ("pay", "192.0.2.8"),
        ("web", "192.0.2.66"),
        ("pay", "192.0.2.8"),
    ] {
        write(&mut cluster, service, written);
        assert_eq!(address(&cluster), "192.0.2.8");
    }
    // The daemon restarts.
    cluster.registered = RegisteredServices::default();
    cluster.update(&TableCopy::new(StreamName::new(TABLE).unwrap()));
    assert_eq!(address(&cluster), "");
    assert_eq!(cluster.registered.problems().len(), 1);

    write(&mut cluster, "pay", "192.0.2.66");
    assert_eq!(address(&cluster), "192.0.2.66");
    assert_eq!(cluster.registered.problems().len(), 0);
}

#[test]
fn a_check_or_an_id_in_one_entry_stops_no_other_service_of_its_node() {
    let mut cluster = Cluster::new();
    let mut write = |service: &str, status| {
        let mut node = OutsideNode::new("ext", "192.0.2.8");
        let health = Health {
            status,
            output: String::new(),
        };
        let check = CheckState {
            name: String::new(),
            notes: String::new(),
            instance: String::new(),
            kind: String::new(),
            health,
        };
        node.checks.insert("ping".to_owned(), check);
        let (path, entry) =
            OutsideService::new(node, Some(OutsideService::instance("same", service, 80)))
                .to_entry()
                .unwrap();
        cluster.write(
            &path.to_string(),
            str::from_utf8(&entry.into_body(None)).unwrap(),
        );
        cluster
            .instances()
            .iter()
            .map(|line| line.split(' ').next().unwrap())
            .collect::<Vec<_>>()
            .join(" ")
    };
    write("pay", HealthStatus::Passing);
    assert_eq!(write("app", HealthStatus::Passing), "app pay");
    assert_eq!(write("app", HealthStatus::Failing), "pay");
    assert_eq!(write("pay", HealthStatus::Failing), "");
    assert_eq!(write("app", HealthStatus::Passing), "app");
}

#[test]
fn a_derived_name_stays_unless_another_owner_publishes_that_service() {
    let mut cluster = Cluster::new();
    let is_served = |cluster: &Cluster| {
        cluster
            .instances()
            .iter()
            .any(|line| line.ends_with(":99 admin"))
    };
    cluster.write(
        "srv/dm/x",
        r#"{"name":"x","endpoints":{"http":"198.51.100.9:80","admin":"198.51.100.9:99"}}"#,
    );
    let direct = r#"{"name":"x","endpoints":{"http":"198.51.100.7:80"}}"#;
    for (author, body, stays) in [
        ("ci", direct, true),
        ("other", direct, false),
        ("other", "", true),
    ] {
        cluster.write_as(author, "srv/dm_admin/x", body);
        assert_eq!(is_served(&cluster), stays, "{author} {body}");
        assert_eq!(cluster.registered.problems().is_empty(), stays);
    }

    let mut services = HostServices::default();
    services.entries.push(ServiceEntry::new("dm-admin", 80));
    let sections = vec![Section {
        kind: HostServices::kind(),
        body: services.encode().into(),
    }];
    let config = HostConfig {
        node: id(1),
        seq: Seq(1),
        sections,
    };
    cluster.view.configs.insert(
        id(1),
        Arc::new(SignedConfig {
            config,
            signature: keys::Signature([0; 64]),
        }),
    );
    cluster.update(&cluster.copy.clone());
    assert!(!is_served(&cluster));
}

#[test]
fn an_entry_leaves_with_its_member_and_returns_with_it() {
    let mut cluster = Cluster::new();
    cluster.write(
        "srv/dm/host2",
        r#"{"name":"host2","endpoints":{"http":"http://localhost:80/"},"@member":"web2"}"#,
    );
    assert_eq!(cluster.instances(), Vec::<String>::new());
    let before = cluster.copy.clone();
    let without_web2 = cluster.view.cluster_state.clone();
    add(&mut cluster.view.cluster_state, member(2));
    assert_eq!(cluster.update(&before), 1);
    assert_eq!(cluster.instances(), ["dm web2 192.0.2.2:80 http"]);
    let host = CatalogHost::of(&cluster.view, NodeId::new(1, 2)).unwrap();
    assert_eq!(
        host.services.entries[0].registration,
        Some(Registration {
            entry: "srv/dm/host2".to_owned(),
            author: "ci".to_owned()
        })
    );
    cluster.view.cluster_state = without_web2;
    assert_eq!(
        (cluster.update(&before), cluster.view.registered.len()),
        (1, 0)
    );
}

#[test]
fn an_endpoint_stays_with_a_host_that_is_down_until_a_member_has_its_address() {
    let mut cluster = Cluster::new();
    add(&mut cluster.view.cluster_state, member(2));
    cluster.write(
        "srv/dm/x",
        r#"{"name":"x","endpoints":{"http":"192.0.2.2:80","admin":"web2:81"}}"#,
    );
    let before = cluster.copy.clone();
    let reason = LeaveReason::Failed {
        reporters: Vec::new(),
    };
    apply(
        &mut cluster.view.cluster_state,
        &Event::Left {
            node: id(2),
            reason,
            listed: Vec::new(),
        },
    );
    cluster.update(&before);
    assert_eq!(cluster.instances(), Vec::<String>::new());
    assert_eq!(
        CatalogHost::last_known(&cluster.view, id(2))
            .unwrap()
            .instances()
            .count(),
        2
    );
    add(
        &mut cluster.view.cluster_state,
        MemberInfo {
            addresses: member(2).addresses,
            ..member(3)
        },
    );
    cluster.update(&before);
    assert_eq!(cluster.instances(), ["dm web3 192.0.2.2:80 http"]);
}

#[test]
fn a_bound_entry_is_shown_while_its_host_is_down_and_does_not_return_with_it() {
    let mut cluster = Cluster::new();
    add(&mut cluster.view.cluster_state, member(2));
    cluster.write(
        "srv/dm/x",
        r#"{"name":"x","endpoints":{"http":"localhost:80"},"bound_to_member":true,"@member":"web2"}"#,
    );
    let reason = LeaveReason::Failed {
        reporters: Vec::new(),
    };
    apply(
        &mut cluster.view.cluster_state,
        &Event::Left {
            node: id(2),
            reason,
            listed: Vec::new(),
        },
    );
    cluster.write("srv/dm/x", "");
    assert_eq!(cluster.instances(), Vec::<String>::new());
    assert_eq!(
        CatalogHost::last_known(&cluster.view, id(2))
            .unwrap()
            .instances()
            .count(),
        1
    );
    add(
        &mut cluster.view.cluster_state,
        MemberInfo {
            node: id(3),
            ..member(2)
        },
    );
    cluster.update(&cluster.copy.clone());
    assert!(cluster.view.registered.is_empty());
}

#[test]
fn a_bound_entry_does_not_return_with_a_dormant_host() {
    let mut cluster = Cluster::new();
    add(
        &mut cluster.view.cluster_state,
        in_site(member(2), "oslo", false),
    );
    cluster.write(
        "srv/dm/x",
        r#"{"name":"x","endpoints":{"http":"localhost:80"},"bound_to_member":true,"@member":"web2"}"#,
    );
    let index = cluster.view.cluster_state.position().index.next();
    let dormant = EventDetail::Dormant {
        reporters: Vec::new(),
    };
    let failure = LogEvent::with_detail(
        index,
        Timestamp(0),
        &Event::RestartOverdue { node: id(2) },
        Some(&dormant),
    );
    cluster.view.cluster_state.apply(&failure).unwrap();
    cluster.write("srv/dm/x", "");
    assert_eq!(
        CatalogHost::last_known(&cluster.view, id(2))
            .unwrap()
            .instances()
            .count(),
        1
    );
    apply(
        &mut cluster.view.cluster_state,
        &Event::Restarted { node: id(2) },
    );
    cluster.update(&cluster.copy.clone());
    assert!(cluster.view.registered.is_empty());
}

#[test]
fn an_entry_that_is_left_out_is_a_problem_until_it_is_deleted_or_says_that_this_is_intended() {
    let mut cluster = Cluster::new();
    let with_bad_name =
        r#"{"name":"x","endpoints":{"http":"192.0.2.9:80","admin ui":"192.0.2.9:81"}}"#;
    let entries = [
        ("srv/_db/x", with_bad_name),
        ("srv/dm/x", with_bad_name),
        ("srv/a/x", "junk"),
        ("srv/b/x", r#"{"name":"x"}"#),
    ];
    for (key, body) in entries {
        cluster.write(key, body);
        assert!(std::mem::take(&mut cluster.registered.has_new_problems));
        assert!(
            cluster
                .registered
                .problems()
                .iter()
                .any(|problem| problem.contains(key)),
            "{key}"
        );
    }
    assert_eq!(cluster.instances(), ["dm c0000209 192.0.2.9:80 http"]);
    cluster.write(
        "srv/dm/x",
        &with_bad_name.replacen('{', r#"{"ignore_dns_problems":true,"#, 1),
    );
    cluster.write("srv/dm/leader", r#"{"name":"x"}"#);
    for key in ["srv/_db/x", "srv/a/x", "srv/b/x"] {
        cluster.write(key, "");
    }
    assert_eq!(
        (cluster.registered.problems(), cluster.instances().len()),
        (Vec::new(), 1)
    );
}

#[test]
fn an_entry_for_which_its_host_has_no_room_is_a_problem_and_displaces_no_other() {
    let mut cluster = Cluster::new();
    let entry = |count: usize| {
        let endpoints: BTreeMap<_, _> = (1..=count)
            .map(|port| (format!("e{port}"), format!("web1:{port}")))
            .collect();
        serde_json::json!({ "name": "x", "endpoints": endpoints }).to_string()
    };
    for (key, count) in [
        ("srv/old/x", 300),
        ("srv/large/x", MAX_ENDPOINTS_PER_HOST),
        ("srv/new/x", 1),
        ("srv/old/x", 300),
    ] {
        cluster.write(key, &entry(count));
    }
    assert_eq!(cluster.instances().len(), 301);
    assert!(
        matches!(&cluster.registered.problems()[..], [problem] if problem.contains("/srv/large/x"))
    );
    cluster.write("srv/old/x", "");
    cluster.write("srv/new/x", "");
    assert_eq!(
        (cluster.instances().len(), cluster.registered.problems()),
        (MAX_ENDPOINTS_PER_HOST, Vec::new())
    );
}

#[test]
fn only_changes_of_a_host_with_many_endpoints_are_paced() {
    let mut cluster = Cluster::new();
    let mut pause_after = |name: &str, address: &str, port: usize| {
        let body = format!(r#"{{"name":"{name}","endpoints":{{"x":"{address}:{port}"}}}}"#);
        cluster.write(&format!("srv/dm/{name}"), &body);
        std::mem::take(&mut cluster.registered.pause)
    };
    for count in 1..=UNPACED_ENDPOINTS + 3 {
        let further = count.saturating_sub(UNPACED_ENDPOINTS) as u32;
        let pause = pause_after(&format!("x{count}"), "192.0.2.1", count);
        assert_eq!(pause, PAUSE_PER_ENDPOINT * further);
    }
    assert_eq!(pause_after("other", "192.0.2.9", 80), Duration::ZERO);
}

/// The reader `web1` and `web2` are in one site, and `web3` is in another one.
fn with_sites() -> Cluster {
    let members = [(1, "bergen"), (2, "bergen"), (3, "oslo")].map(|(counter, site)| {
        in_site(
            MemberInfo {
                roles: vec![role("host", &["service"], &[])],
                ..member(counter)
            },
            site,
            false,
        )
    });
    Cluster {
        view: view_of(members),
        ..Cluster::new()
    }
}

const ON_WEB2: &str = r#"{"name":"x","endpoints":{"x":"localhost:80"},"@member":"web2"}"#;

#[test]
fn an_announced_instance_is_served_once_whenever_its_commit_reaches_the_reader() {
    for notice_step in 0..3 {
        let mut cluster = with_sites();
        cluster.write("srv/dm/x", ON_WEB2);
        cluster.announce(2, Some("localhost:80"), None);
        // The voters have deleted the entry during the outage.
        let mut records = ["", ON_WEB2].into_iter();
        for step in 0..3 {
            if step == notice_step {
                cluster.announce(2, Some("localhost:80"), Some(3));
            } else {
                cluster.write("srv/dm/x", records.next().unwrap());
            }
            assert_eq!(
                cluster.instances(),
                ["dm web2 192.0.2.2:80 x"],
                "{notice_step} {step}"
            );
            assert_eq!(cluster.registered.entries.len(), 1);
        }
        cluster.write("srv/dm/x", "");
        assert!(cluster.instances().is_empty());
    }
}

#[test]
fn a_notice_counts_only_for_its_host_and_in_its_site() {
    let mut cluster = with_sites();
    cluster.write("srv/dm/x", ON_WEB2);
    cluster.announce(1, None, None);
    cluster.announce(3, Some("localhost:81"), None);
    assert_eq!(cluster.instances(), ["dm web2 192.0.2.2:80 x"]);
    cluster.announce(2, None, Some(2));
    assert!(cluster.instances().is_empty());
    cluster.announce(1, Some("web2:82"), None);
    assert_eq!(cluster.instances(), ["dm web1 192.0.2.1:82 x"]);

    let without_rights = MemberInfo {
        roles: Vec::new(),
        grants: Default::default(),
        ..member(4)
    };
    add(
        &mut cluster.view.cluster_state,
        in_site(without_rights, "bergen", false),
    );
    cluster.announce(4, Some("localhost:83"), None);
    assert_eq!(cluster.instances().len(), 1);
}

#[test]
fn a_task_that_starts_again_removes_what_was_deleted_meanwhile() {
    let mut cluster = Cluster::new();
    cluster.write(
        "srv/dm/x",
        r#"{"name":"x","endpoints":{"http":"192.0.2.9:80"}}"#,
    );
    cluster.registered = RegisteredServices::default();
    cluster.write("srv/dm/x", "");
    assert!(cluster.view.registered.is_empty());
}
