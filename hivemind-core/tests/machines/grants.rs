//! Members and credentials reach only the records for which they have a grant, whatever the
//! member's software sends.

use std::time::Duration;

use hivemind_core::groups::AccessError;
use hivemind_core::ids::{GroupId, NodeId, NodeName, RequestId};
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::regions::{GLOBAL, NewRecord, Revision, StreamConfig, StreamName, Subject};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::access::{
    AdmissionPolicy, Credential, CredentialId, Label, NodePermissions, PresentedSecret,
    RolePermissions,
};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature::{CREDENTIALS_2, FeatureName, HOSTS_2, V0_1_3};
use hivemind_core::wire::grants::{Grant, Grants};
use hivemind_core::wire::region::RegionName;
use hivemind_records::{Operation, Query, QueuedBatch, QueuedEvent, Refusal, wire};
use hivemind_types::testing::fixture::{member, view_of};

use super::enrollment::enroll;
use super::network::{Network, NodeKind, keys_of, kind};

const SECOND: Duration = Duration::from_secs(1);
const SHOP: CredentialId = CredentialId(5);

/// What a region decides about an operation or a query.
type Response = Result<hivemind_records::Reply, Refusal>;

fn grants(texts: &[&str]) -> Grants {
    Grants::new(
        texts
            .iter()
            .map(|text| text.parse::<Grant>().expect("a valid grant")),
    )
    .expect("few grants")
}

fn permissions(texts: &[&str]) -> NodePermissions {
    let roles = ["host", "region-eu"]
        .map(|role| RolePermissions::unrestricted(kind(role)))
        .into();
    NodePermissions {
        roles,
        voter: true,
        grants: grants(texts),
    }
}

fn write(stream: &str, author: &str) -> Operation {
    let records = vec![NewRecord::new(
        Subject::new("a").expect("a valid subject"),
        "1".into(),
    )];
    Operation::Write {
        stream: name(stream),
        records: records.into(),
        author: author.into(),
        batch: None,
    }
}

fn name(stream: &str) -> StreamName {
    StreamName::new(stream).expect("a valid name")
}

/// A cluster with three voters and the host `h1`, which may write to `orders`.
struct Cluster {
    net: Network,
    requests: u64,
    /// The region to which [`Cluster::change`] and [`Cluster::ask`] send requests.
    region: GroupId,
}

impl Cluster {
    fn new() -> Self {
        let mut net = Network::new();
        net.has_region = true;
        net.settings.control.admission = AdmissionPolicy::Enrolled;
        net.settings.control.neighborhoods.max_members = 4;
        net.settings.control.neighborhoods.min_members = 1;
        net.bootstrap("v1", NodeKind::Voter);
        net.run(2 * SECOND);
        let mut cluster = Cluster {
            net,
            requests: 0,
            region: GLOBAL,
        };
        let label = Label::new("t").expect("a valid label");
        let permissions = permissions(&["write global/orders"]);
        cluster.commit(ControlOperation::CreateToken {
            id: keys_of("t").public(),
            label,
            permissions,
            ttl: 100 * SECOND,
            uses: 9,
        });
        for (node, node_kind) in [
            ("v2", NodeKind::Voter),
            ("v3", NodeKind::Voter),
            ("h1", NodeKind::Host),
        ] {
            cluster.commit(enroll("t", node, node_kind));
            cluster.net.start(node, node_kind, &["v1"]);
            cluster.net.run(3 * SECOND);
        }
        let create = |stream| Operation::ConfigureStream {
            stream: name(stream),
            config: StreamConfig::log(None),
            is_new: true,
        };
        for stream in ["orders", "invoices"] {
            assert_eq!(
                cluster.change("v2", &create(stream), None),
                Ok(Ok(hivemind_records::Reply::Done))
            );
        }
        cluster
    }

    fn reply(&mut self, to: &str, input: impl FnOnce(RequestId) -> MachineInput) -> Reply {
        self.requests += 1;
        let request = RequestId(self.requests);
        self.net.handle(to, input(request));
        self.net.run(SECOND);
        self.net.nodes[to]
            .replies
            .get(&request)
            .expect("a reply within a second")
            .clone()
    }

    fn commit(&mut self, operation: ControlOperation) {
        let reply = self.reply("v1", |request| MachineInput::Propose { request, operation });
        let Reply::Proposed(Outcome::Committed { position }) = reply else {
            panic!("{reply:?}")
        };
        let confirmed = self.reply("v1", |request| MachineInput::ConfirmAtVoters {
            request,
            index: position.index,
        });
        assert_eq!(
            confirmed,
            Reply::ConfirmedAtVoters {
                missing: Vec::new()
            }
        );
    }

    /// Sends an operation through a node, like a client that ignores all checks there.
    fn change(
        &mut self,
        through: &str,
        operation: &Operation,
        secret: Option<&str>,
    ) -> Result<Response, GroupOutcome> {
        let command = GroupRequest {
            body: wire::encode_operation(operation).into(),
            credential: secret.map(PresentedSecret::from),
        };
        let group = self.region;
        match self.reply(through, |request| MachineInput::ProposeToGroup {
            request,
            group,
            command,
        }) {
            Reply::GroupOutcome(
                GroupOutcome::Applied { result, .. } | GroupOutcome::Denied { result },
            ) => Ok(wire::decode_result(&result).expect("results decode")),
            Reply::GroupOutcome(outcome) => Err(outcome),
            reply => panic!("{reply:?}"),
        }
    }

    /// Delivers a new event from the queue of `h1`.
    fn deliver(&mut self, subject: &str, secret: &str) -> Result<Response, GroupOutcome> {
        let mut batch = QueuedBatch::new(
            NodeName::new("h1").expect("a valid name"),
            name("invoices"),
            "shop".into(),
            self.requests.into(),
        );
        batch.events.push(QueuedEvent::new(
            Subject::new(subject).expect("a valid subject"),
            "1".into(),
            Timestamp(1),
        ));
        self.change(
            "h1",
            &Operation::WriteQueued {
                batch: Box::new(batch),
            },
            Some(secret),
        )
    }

    /// Rotates the credential [`SHOP`], and waits for a second.
    fn rotate(&mut self, secret: &str, overlap: Duration) {
        self.requests += 1;
        let hash = PresentedSecret::from(secret).hash();
        self.net.propose(
            "v1",
            self.requests,
            ControlOperation::RotateCredential {
                id: SHOP,
                hash,
                overlap,
            },
        );
        self.net.run(SECOND);
        assert!(matches!(
            self.net.outcome("v1", self.requests),
            Some(Outcome::Committed { .. })
        ));
    }

    fn ask(&mut self, through: &str, query: &Query, secret: Option<&str>) -> Response {
        let encoded = GroupRequest {
            body: wire::encode_query(query).into(),
            credential: secret.map(PresentedSecret::from),
        };
        let group = self.region;
        match self.reply(through, |request| MachineInput::QueryGroup {
            request,
            group,
            query: encoded,
            is_linearizable: true,
        }) {
            Reply::GroupAnswer(Some(answer)) => {
                wire::decode_answer(query, &answer).expect("answers decode")
            }
            reply => panic!("{reply:?}"),
        }
    }
}

fn is_written(result: &Result<Response, GroupOutcome>) -> bool {
    matches!(result, Ok(Ok(hivemind_records::Reply::Written(_))))
}

#[test]
fn a_host_reaches_only_the_records_of_its_grants() {
    let mut cluster = Cluster::new();
    assert!(is_written(&cluster.change(
        "h1",
        &write("orders", "h1"),
        None
    )));
    assert!(is_written(&cluster.change(
        "h1",
        &write("orders", "user 7 on h1"),
        None
    )));
    for forged in ["v1", "", "user 7 on h2", "xh1", "on h1"] {
        assert_eq!(
            cluster.change("h1", &write("orders", forged), None),
            Err(GroupOutcome::Invalid),
            "{forged}"
        );
    }
    // Only the leader itself sends these.
    for operation in [Operation::Expire {}, Operation::BeginTerm {}] {
        assert_eq!(
            cluster.change("h1", &operation, None),
            Err(GroupOutcome::Invalid)
        );
    }
    let refusal = |needed: &str| {
        let needed = needed.parse().expect("a valid grant");
        Refusal::Denied(AccessError::Host {
            name: NodeName::new("h1").expect("a valid name"),
            needed,
        })
    };
    assert_eq!(
        cluster.change("h1", &write("invoices", "h1"), None),
        Ok(Err(refusal("write global/invoices")))
    );
    let delete = Operation::DeleteStream {
        stream: name("orders"),
    };
    assert_eq!(
        cluster.change("h1", &delete, None),
        Ok(Err(refusal("admin global/orders")))
    );
    let consumers = |stream| Query::Consumers {
        stream: name(stream),
    };
    assert_eq!(
        cluster.ask("h1", &consumers("orders"), None),
        Ok(hivemind_records::Reply::Consumers(Vec::new()))
    );
    assert_eq!(
        cluster.ask("h1", &consumers("invoices"), None),
        Err(refusal("read global/invoices"))
    );
    let Ok(hivemind_records::Reply::Streams(streams)) = cluster.ask("h1", &Query::Streams {}, None)
    else {
        panic!("no list")
    };
    assert_eq!(
        streams
            .iter()
            .map(|stream| stream.name.as_str())
            .collect::<Vec<_>>(),
        ["orders"]
    );

    let key = cluster.net.nodes["h1"].keys.public();
    let no_vote = |texts| NodePermissions {
        voter: false,
        ..permissions(texts)
    };
    cluster.commit(ControlOperation::SetPermissions {
        key,
        permissions: no_vote(&["write global/invoices"]),
    });
    assert!(is_written(&cluster.change(
        "h1",
        &write("invoices", "h1"),
        None
    )));
    assert_eq!(
        cluster.change("h1", &write("orders", "h1"), None),
        Ok(Err(refusal("write global/orders")))
    );
    // Voters may do everything.
    assert!(is_written(&cluster.change(
        "v3",
        &write("orders", "anybody"),
        None
    )));
}

#[test]
fn a_host_needs_no_grant_for_events_under_its_own_name() {
    let mut cluster = Cluster::new();
    let is_denied = |result| matches!(result, Ok(Err(Refusal::Denied(_))));
    let configure = |config, is_new| Operation::ConfigureStream {
        stream: name("events"),
        config,
        is_new,
    };
    let append = |stream, subjects: &[&str], author: &str| {
        let records = subjects
            .iter()
            .map(|text| NewRecord::new(Subject::new(text).expect("a valid subject"), "1".into()))
            .collect();
        Operation::Write {
            stream: name(stream),
            records,
            author: author.into(),
            batch: None,
        }
    };
    assert!(
        is_denied(cluster.change("h1", &configure(StreamConfig::log(None), true), None)),
        "other limits"
    );
    assert_eq!(
        cluster.change("h1", &configure(StreamConfig::events(), true), None),
        Ok(Ok(hivemind_records::Reply::Done))
    );
    assert!(
        is_denied(cluster.change("h1", &configure(StreamConfig::events(), false), None)),
        "an operator may have changed the limits"
    );
    assert!(is_written(&cluster.change(
        "h1",
        &append("events", &["h1.event.a", "h1.b"], "h1"),
        None
    )));
    for subjects in [
        &["v1.event.a"][..],
        &["h11.event.a"],
        &["x.h1"],
        &["h1.event.a", "v1.event.a"],
    ] {
        assert!(
            is_denied(cluster.change("h1", &append("events", subjects, "h1"), None)),
            "{subjects:?}"
        );
    }
    assert!(is_denied(cluster.change(
        "h1",
        &append("invoices", &["h1.event.a"], "h1"),
        None
    )));
    assert!(
        is_denied(cluster.change(
            "h1",
            &append("events", &["h1.event.a"], "h1"),
            Some("unknown")
        )),
        "a credential has only its grants"
    );
    assert_eq!(
        cluster.change("h1", &append("events", &["h1.event.a"], "v1"), None),
        Err(GroupOutcome::Invalid),
        "a forged author"
    );
    for node in ["h1", "v1"] {
        let refused = cluster.change(node, &append("events", &["H1.event.A"], node), None);
        let Ok(Err(Refusal::InvalidSubject { reason, .. })) = refused else {
            panic!("{refused:?}")
        };
        assert!(reason.ends_with("h1.event.A"), "{reason}");
    }
}

#[test]
fn a_credential_has_the_same_grants_on_every_host_until_it_is_revoked() {
    let mut cluster = Cluster::new();
    let id = CredentialId(5);
    let secret = "s3cret";
    let hash = PresentedSecret::from(secret).hash();
    let credential = Credential {
        label: Label::new("shop").expect("a valid label"),
        hash,
        right: None,
        grants: grants(&["write */invoices"]),
    };
    cluster.commit(ControlOperation::CreateCredential { id, credential });
    for node in ["v1", "v2", "v3", "h1"] {
        assert!(
            is_written(&cluster.change(node, &write("invoices", "shop"), Some(secret))),
            "{node}"
        );
        let orders = cluster.change(node, &write("orders", "shop"), Some(secret));
        assert!(
            matches!(
                orders,
                Ok(Err(Refusal::Denied(AccessError::Credential { .. })))
            ),
            "{node}: {orders:?}"
        );
    }
    assert_eq!(
        cluster.change("h1", &write("invoices", "h1"), Some(secret)),
        Err(GroupOutcome::Invalid),
        "a forged author"
    );
    cluster.commit(ControlOperation::RevokeCredential { id });
    let unknown = Refusal::Denied(AccessError::UnknownCredential);
    for node in ["v1", "v2", "v3", "h1"] {
        assert_eq!(
            cluster.change(node, &write("invoices", "shop"), Some(secret)),
            Ok(Err(unknown.clone())),
            "{node}"
        );
        assert_eq!(
            cluster.ask(
                node,
                &Query::Consumers {
                    stream: name("invoices")
                },
                Some(secret)
            ),
            Err(unknown.clone())
        );
    }
}

fn lacks_right(result: &Result<Response, GroupOutcome>) -> bool {
    matches!(result, Ok(Err(Refusal::Denied(_))))
}

/// A credential that may append the subject `a` to `invoices`.
fn appender(secret: &str) -> Credential {
    let label = Label::new("shop").expect("a valid label");
    Credential {
        label,
        hash: PresentedSecret::from(secret).hash(),
        right: None,
        grants: grants(&["append global/invoices/a"]),
    }
}

#[test]
fn a_grant_to_append_permits_plain_records_below_its_prefix_and_nothing_else() {
    let mut cluster = Cluster::new();
    let key = cluster.net.nodes["h1"].keys.public();
    let permissions = NodePermissions {
        voter: false,
        ..permissions(&[
            "append global/invoices/a",
            "append global/kv",
            "append global/new",
        ])
    };
    cluster.commit(ControlOperation::SetPermissions { key, permissions });
    cluster.commit(ControlOperation::CreateCredential {
        id: SHOP,
        credential: appender("s3cret"),
    });
    let record =
        |subject| NewRecord::new(Subject::new(subject).expect("a valid subject"), "1".into());
    for (author, secret) in [("h1", None), ("shop", Some("s3cret"))] {
        let append = |records: Vec<NewRecord>, batch| Operation::Write {
            stream: name("invoices"),
            records: records.into(),
            author: author.into(),
            batch,
        };
        assert!(is_written(&cluster.change(
            "h1",
            &append(vec![record("a"), record("a.b")], None),
            secret
        )));
        for command in [
            append(vec![record("a"), record("ab")], None),
            append(vec![record("a")], Some(7)),
            append(
                vec![NewRecord {
                    expected: Some(Revision(0)),
                    ..record("a")
                }],
                None,
            ),
            write("orders", author),
            write("kv", author),
            Operation::ConfigureStream {
                stream: name("invoices"),
                config: StreamConfig::log(Some(SECOND)),
                is_new: false,
            },
            Operation::ConfigureStream {
                stream: name("new"),
                config: StreamConfig::log(None),
                is_new: true,
            },
            Operation::DeleteConsumer {
                stream: name("invoices"),
                consumer: name("billing"),
            },
            Operation::DeleteStream {
                stream: name("invoices"),
            },
        ] {
            assert!(
                lacks_right(&cluster.change("h1", &command, secret)),
                "{command:?}"
            );
        }
        let consumers = cluster.ask(
            "h1",
            &Query::Consumers {
                stream: name("invoices"),
            },
            secret,
        );
        assert!(
            matches!(consumers, Err(Refusal::Denied(_))),
            "{consumers:?}"
        );
        assert_eq!(
            cluster.ask("h1", &Query::Streams {}, secret),
            Ok(hivemind_records::Reply::Streams(Vec::new()))
        );
    }
}

#[test]
fn each_operation_with_a_grant_to_append_waits_for_its_feature() {
    let credential = appender("s3cret");
    let permissions = permissions(&["append */*"]);
    let id = keys_of("t").public();
    let label = credential.label.clone();
    let mut first = member(1, false, 0);
    first.features = [CREDENTIALS_2, HOSTS_2].map(FeatureName::known).into();
    let state = view_of([first]).cluster_state;
    for operation in [
        ControlOperation::CreateCredential {
            id: SHOP,
            credential: credential.clone(),
        },
        ControlOperation::ChangeCredential {
            id: SHOP,
            right: None,
            grants: credential.grants.clone(),
        },
        ControlOperation::IssueCredential {
            id: SHOP,
            credential,
            ttl: Some(SECOND),
            is_for_monitoring: false,
        },
        ControlOperation::SetPermissions {
            key: id,
            permissions: permissions.clone(),
        },
        ControlOperation::CreateToken {
            id,
            label: label.clone(),
            permissions: permissions.clone(),
            ttl: SECOND,
            uses: 1,
        },
        ControlOperation::CreateEphemeralToken {
            id,
            label,
            permissions,
            ttl: SECOND,
            uses: 1,
            forget_after: SECOND,
        },
    ] {
        let refusal = state.require_features_of(&operation);
        let feature = FeatureName::known(V0_1_3);
        assert_eq!(
            refusal,
            Err(hivemind_core::wire::command::Refusal::FeatureDisabled { feature }),
            "{operation:?}"
        );
    }
}

#[test]
fn a_former_secret_delivers_only_queued_events_until_a_rotation_without_overlap_or_a_revocation() {
    let mut cluster = Cluster::new();
    cluster.commit(ControlOperation::CreateCredential {
        id: SHOP,
        credential: appender("0"),
    });
    for number in 1..=6 {
        cluster.rotate(&number.to_string(), SECOND / 10);
    }
    assert!(is_written(&cluster.deliver("a", "0")));
    assert!(
        lacks_right(&cluster.deliver("b", "0")),
        "the grants still count"
    );
    assert!(
        lacks_right(&cluster.change("h1", &write("invoices", "shop"), Some("0"))),
        "the overlap is over"
    );
    assert!(
        lacks_right(&cluster.deliver("a", &SHOP.to_string())),
        "an id proves nothing"
    );

    cluster.rotate("7", Duration::ZERO);
    cluster.rotate("8", SECOND / 10);
    for stolen in ["0", "5", "6"] {
        assert!(lacks_right(&cluster.deliver("a", stolen)), "{stolen}");
    }
    assert!(is_written(&cluster.deliver("a", "7")));
    cluster.commit(ControlOperation::RevokeCredential { id: SHOP });
    assert!(lacks_right(&cluster.deliver("a", "7")));
}

#[test]
fn grants_on_one_region_open_no_other() {
    let mut cluster = Cluster::new();
    let eu = RegionName::new("eu").expect("a valid name");
    cluster.commit(ControlOperation::CreateRegion {
        name: eu.clone(),
        voters: 1,
    });
    // More members than a neighborhood has, so most of them are in another one than the voter of
    // the region.
    for node in ["r1", "h2", "h3", "h4", "h5", "h6"] {
        let node_kind = if node == "r1" {
            NodeKind::RegionHost
        } else {
            NodeKind::Host
        };
        cluster.commit(enroll("t", node, node_kind));
        cluster.net.start(node, node_kind, &["v1"]);
        cluster.net.run(3 * SECOND);
    }
    let hosts = ["h1", "h2", "h3", "h4", "h5", "h6"];
    let id = CredentialId(5);
    let secret = "s3cret";
    let label = Label::new("shop").expect("a valid label");
    let hash = PresentedSecret::from(secret).hash();
    let on_global = grants(&["write global/*"]);
    cluster.commit(ControlOperation::CreateCredential {
        id,
        credential: Credential {
            label: label.clone(),
            hash,
            right: None,
            grants: on_global,
        },
    });
    let set_grants = |cluster: &mut Cluster, host: &str, texts| {
        let key = cluster.net.nodes[host].keys.public();
        cluster.commit(ControlOperation::SetPermissions {
            key,
            permissions: NodePermissions {
                voter: false,
                ..permissions(texts)
            },
        });
    };
    hosts
        .iter()
        .for_each(|host| set_grants(&mut cluster, host, &["write global/*"]));
    let view = cluster.net.machine("v1").view().expect("a member");
    let in_eu = view.cluster_state.region(&eu).expect("it exists").0;

    let consumers = Query::Consumers { stream: name("kv") };
    for host in hosts {
        cluster.region = GLOBAL;
        assert!(
            is_written(&cluster.change(host, &write("kv", host), None)),
            "{host}"
        );
        assert!(
            is_written(&cluster.change(host, &write("kv", "shop"), Some(secret))),
            "{host}"
        );
        cluster.region = in_eu;
        let needed = |text: &str| text.parse::<Grant>().expect("a valid grant");
        let of_host = |text| {
            Refusal::Denied(AccessError::Host {
                name: NodeName::new(host).expect("a valid name"),
                needed: needed(text),
            })
        };
        let of_credential = |text| {
            Refusal::Denied(AccessError::Credential {
                id,
                label: label.clone(),
                needed: needed(text),
            })
        };
        assert_eq!(
            cluster.change(host, &write("kv", host), None),
            Ok(Err(of_host("write eu/kv")))
        );
        assert_eq!(
            cluster.change(host, &write("kv", "shop"), Some(secret)),
            Ok(Err(of_credential("write eu/kv")))
        );
        assert_eq!(
            cluster.ask(host, &consumers, None),
            Err(of_host("read eu/kv"))
        );
        assert_eq!(
            cluster.ask(host, &consumers, Some(secret)),
            Err(of_credential("read eu/kv"))
        );
        assert_eq!(
            cluster.ask(host, &Query::Streams {}, None),
            Ok(hivemind_records::Reply::Streams(Vec::new()))
        );
    }
    set_grants(&mut cluster, "h6", &["write eu/kv"]);
    assert!(is_written(&cluster.change("h6", &write("kv", "h6"), None)));
}

#[test]
fn a_voter_that_does_not_answer_is_named() {
    let mut cluster = Cluster::new();
    cluster.net.isolate("v3", true);
    let node: NodeId = cluster.net.node("v3");
    cluster.requests += 1;
    let request = RequestId(cluster.requests);
    let index = cluster
        .net
        .machine("v1")
        .status()
        .position
        .expect("a member")
        .index
        .next();
    cluster.net.propose(
        "v1",
        900,
        ControlOperation::SetDrained {
            key: cluster.net.nodes["h1"].keys.public(),
            is_drained: true,
            reason: None,
        },
    );
    cluster
        .net
        .handle("v1", MachineInput::ConfirmAtVoters { request, index });
    cluster.net.run(2 * SECOND);
    assert!(
        !cluster.net.nodes["v1"].replies.contains_key(&request),
        "it waits for the voter"
    );
    cluster.net.run(2 * SECOND);
    assert_eq!(
        cluster.net.nodes["v1"].replies.get(&request),
        Some(&Reply::ConfirmedAtVoters {
            missing: vec![node]
        })
    );
}

#[test]
fn only_the_first_unique_credential_gets_its_label() {
    let mut net = crate::regions::cluster(&[]);
    let issue = |id, secret| ControlOperation::IssueUniqueCredential {
        id,
        credential: appender(secret),
        ttl: None,
        is_for_monitoring: false,
    };
    crate::regions::commit(&mut net, "v1", issue(SHOP, "first"));
    assert!(matches!(
        crate::regions::propose(&mut net, "v2", issue(CredentialId(6), "second")),
        Outcome::Refused(_)
    ));
    crate::regions::commit(
        &mut net,
        "v1",
        ControlOperation::RevokeCredential { id: SHOP },
    );
    crate::regions::commit(&mut net, "v2", issue(CredentialId(6), "second"));
}
