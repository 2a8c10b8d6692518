//! A cluster of real nodes whose first voter serves the HTTP API.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use hivemind_basic_roles::observer::Observer;
use hivemind_core::ids::{ClusterId, NodeName};
use hivemind_core::machine::Phase;
use hivemind_core::role::{Role, RoleSpec};
use hivemind_core::settings::Settings;
use hivemind_core::view::View;
use hivemind_core::wire::access::{
    AdmissionPolicy, Credential, CredentialId, Label, NodePermissions, Right,
};
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::VotingStatus;
use hivemind_core::wire::feature::FeatureName;
use hivemind_core::wire::grants::Grants;
use hivemind_core::wire::host_config::Section;
use hivemind_node::http::{Anonymous, HttpLimits, HttpListener, HttpServer, HttpSettings};
use hivemind_node::{CredentialSecret, JoinToken, JoinTokenRequest, Node, NodeBuilder};
use hivemind_pki::CertificateAuthority;
use hivemind_sections::{DnsSection, HostSection, Section as _, Service, ServiceSection};
use tempfile::TempDir;

use crate::http::{ADMIN, HttpResponse, JSON, get, send_request};
use crate::wait::within;

pub const CLUSTER: ClusterId = ClusterId(0xfeed);

pub fn name(text: &str) -> NodeName {
    NodeName::new(text).unwrap()
}

/// A role that publishes sections.
struct Host;

impl Role for Host {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        let publishes = vec![
            DnsSection::kind(),
            HostSection::kind(),
            ServiceSection::kind(),
        ];
        let name = hivemind_core::ids::SectionKind::new("host").unwrap();
        RoleSpec {
            name,
            requires: Vec::new(),
            bootstraps_from: Vec::new(),
            publishes,
            subscribes: Vec::new(),
        }
    }

    fn desired(&self, _view: &View) {}
}

pub fn sections(port: u16) -> Vec<Section> {
    let host = HostSection {
        addresses: vec!["10.0.0.1".parse().unwrap()],
    };
    let service = Service::new("web", port).tag("v1");
    let service = ServiceSection {
        services: vec![service],
    };
    let section = |kind, body: Vec<u8>| Section {
        kind,
        body: body.into(),
    };
    vec![
        section(HostSection::kind(), host.encode()),
        section(ServiceSection::kind(), service.encode()),
    ]
}

/// A credential for each permission: secret and permission.
const CREDENTIALS: [(&str, Right); 3] = [
    ("reader", Right::Read),
    ("writer", Right::Write),
    ("admin", Right::Admin),
];

/// A cluster and the HTTP server of its first voter.
pub struct Cluster {
    pub authority: Arc<CertificateAuthority>,
    settings: Settings,
    pub voter: Node,
    pub http: HttpServer,
    pub at: SocketAddr,
    /// The data directory of the first voter, if the cluster has enrollment.
    pub folder: TempDir,
}

pub fn loopback() -> HttpSettings {
    HttpSettings {
        listen: "127.0.0.1:0".parse().unwrap(),
        limits: limits(),
        ..HttpSettings::default()
    }
}

/// Limits without a rate limit.
pub fn limits() -> HttpLimits {
    HttpLimits {
        requests_per_second: u32::MAX,
        request_burst: u32::MAX,
        ..HttpLimits::default()
    }
}

pub fn builder(authority: &Arc<CertificateAuthority>, node: &str) -> NodeBuilder {
    Node::builder(name(node))
        .in_memory()
        .certificate_authority(authority.clone())
        .listen("127.0.0.1:0".parse().unwrap())
}

/// A node that has its data and its certificate in a directory.
pub fn in_folder(folder: &Path, node: &str) -> NodeBuilder {
    Node::join(node, folder).listen("127.0.0.1:0".parse().unwrap())
}

pub fn authority() -> Arc<CertificateAuthority> {
    Arc::new(CertificateAuthority::new(CLUSTER).unwrap())
}

pub async fn wait_until_member(node: &Node) {
    let reached = within(
        "the node is a member",
        node.handle()
            .wait_for_status(|status| status.machine.phase == Phase::Member),
    )
    .await;
    reached.unwrap_or_else(|| panic!("stopped: {:?}", node.handle().status()));
}

pub async fn wait_for_leader(node: &Node) {
    within(
        "there is a leader",
        node.handle()
            .wait_for_status(|status| status.machine.leader.is_some()),
    )
    .await
    .unwrap();
}

/// Creates a credential for each permission.
pub async fn with_credentials(voter: &Node) {
    for (number, (secret, right)) in (1..).zip(CREDENTIALS) {
        let credential = Credential {
            label: Label::new(secret).unwrap(),
            hash: CredentialSecret::hash_of(secret),
            right: Some(right),
            grants: Grants::on_everything(right),
        };
        let create = ControlOperation::CreateCredential {
            id: CredentialId(number),
            credential,
        };
        let outcome = within("a credential", voter.handle().propose(create)).await;
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    }
    let known = |view: &View| view.cluster_state.credentials().len() == CREDENTIALS.len();
    within(
        "the node has all credentials",
        voter.handle().wait_for_view(known),
    )
    .await
    .unwrap();
}

impl Cluster {
    pub async fn bootstrap(http: HttpSettings) -> Self {
        Cluster::with_settings(http, Settings::default()).await
    }

    /// A cluster whose nodes support these optional features.
    pub async fn with_features(http: HttpSettings, features: &[&str]) -> Self {
        let features = features
            .iter()
            .map(|feature| FeatureName::new(feature).unwrap())
            .collect();
        Cluster::with_settings(
            http,
            Settings {
                features,
                ..Settings::default()
            },
        )
        .await
    }

    /// A cluster with a credential for each permission.
    pub async fn with_credentials(http: HttpSettings) -> Self {
        let cluster = Cluster::bootstrap(http).await;
        with_credentials(&cluster.voter).await;
        cluster
    }

    /// A cluster with credentials, in which requests without one may write.
    pub async fn open_for_writes() -> Self {
        Cluster::with_credentials(HttpSettings {
            anonymous: Anonymous::Write,
            ..loopback()
        })
        .await
    }

    pub async fn with_settings(http: HttpSettings, mut settings: Settings) -> Self {
        let authority = authority();
        settings.raft.tick = Duration::from_millis(20);
        settings.configs.offer_retry = Duration::from_millis(100);
        let voter = builder(&authority, "voter1").bootstrap().role(Observer);
        Cluster::start(authority, settings, http, |_| voter).await
    }

    /// A cluster that admits only nodes with a join token, and issues certificates of this
    /// lifetime.
    pub async fn with_enrollment(lifetime: Duration) -> Self {
        let authority = Arc::new(
            CertificateAuthority::new(CLUSTER)
                .unwrap()
                .with_lifetime(lifetime),
        );
        let mut settings = Settings::default();
        settings.control.admission = AdmissionPolicy::Enrolled;
        Cluster::start(authority.clone(), settings, loopback(), |folder| {
            in_folder(folder, "voter1").new_cluster(authority)
        })
        .await
    }

    async fn start(
        authority: Arc<CertificateAuthority>,
        settings: Settings,
        http: HttpSettings,
        voter: impl FnOnce(&Path) -> NodeBuilder,
    ) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let voter = voter(folder.path())
            .settings(settings.clone())
            .start()
            .await
            .unwrap();
        let listener = HttpListener::bind(http).unwrap();
        let at = listener.local_addr();
        let http = listener.serve(voter.handle().clone());
        wait_until_member(&voter).await;
        wait_for_leader(&voter).await;
        within(
            "the voter is ready",
            voter
                .handle()
                .wait_for_view(|view| !view.condition.incomplete),
        )
        .await
        .unwrap();
        Cluster {
            authority,
            settings,
            voter,
            http,
            at,
            folder,
        }
    }

    pub async fn token(&self, permissions: NodePermissions, uses: u32) -> JoinToken {
        let request = JoinTokenRequest {
            label: Label::new("test").unwrap(),
            permissions,
            ttl: Duration::from_secs(600),
            uses,
        };
        self.voter.create_token(request).await.unwrap()
    }

    pub async fn post(&self, path: &str, body: &str) -> HttpResponse {
        send_request(self.at, "POST", path, &[ADMIN, JSON], body).await
    }

    /// The address of the first voter for other nodes.
    pub fn address(&self) -> SocketAddr {
        self.voter.local_addr()
    }

    async fn joined(&self, builder: NodeBuilder) -> Node {
        let node = self.started(builder, self.settings.clone()).await;
        wait_until_member(&node).await;
        node
    }

    async fn started(&self, builder: NodeBuilder, settings: Settings) -> Node {
        builder
            .settings(settings)
            .seeds([self.voter.local_addr()])
            .start()
            .await
            .unwrap()
    }

    /// Starts a node of an older version, without optional features. The cluster may refuse it.
    pub async fn old_version_node(&self, name_text: &str) -> Node {
        self.started(
            builder(&self.authority, name_text),
            Settings {
                features: BTreeSet::new(),
                ..self.settings.clone()
            },
        )
        .await
    }

    /// Adds a host that publishes a service at `port`. Returns when the first voter has its config.
    pub async fn host(&self, name_text: &str, port: u16) -> Node {
        let host = self
            .joined(builder(&self.authority, name_text).role(Host))
            .await;
        self.publish(&host, name_text, port).await;
        host
    }

    pub async fn publish(&self, host: &Node, name_text: &str, port: u16) {
        self.publish_sections(host, name_text, sections(port)).await;
    }

    /// Publishes any sections. The cluster does not check their content.
    pub async fn publish_sections(&self, host: &Node, name_text: &str, sections: Vec<Section>) {
        let seq = host.handle().publish(sections).await.unwrap();
        let has_config = |view: &View| {
            view.config_of(&name(name_text))
                .is_some_and(|config| config.config.seq >= seq)
        };
        within(
            "the voter has the config",
            self.voter.handle().wait_for_view(has_config),
        )
        .await
        .unwrap();
    }

    /// Adds two nodes, and waits until they vote.
    pub async fn add_two_voters(&self) -> [Node; 2] {
        let second = self
            .joined(builder(&self.authority, "voter2").voter(true))
            .await;
        let third = self
            .joined(builder(&self.authority, "voter3").voter(true))
            .await;
        let voters = |view: &View| {
            view.cluster_state
                .raft_members()
                .values()
                .filter(|status| **status == VotingStatus::Voter)
                .count()
                == 3
        };
        within(
            "there are three voters",
            self.voter.handle().wait_for_view(voters),
        )
        .await
        .unwrap();
        // The region follows. Before, it may need the voter that a test kills.
        let has_three_voters = |metrics: &str| {
            metrics
                .lines()
                .any(|line| line.starts_with("hivemind_region_voters{") && line.ends_with(" 3"))
        };
        within("the region has three voters", async {
            while !has_three_voters(&get(self.at, "/metrics").await.body) {}
        })
        .await;
        [second, third]
    }
}
