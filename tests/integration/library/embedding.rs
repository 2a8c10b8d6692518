//! What an application that embeds a node can rely on, with real nodes.

use std::net::SocketAddr;
use std::time::Duration;

use hivemind_core::ids::{ClusterId, SectionKind};
use hivemind_core::wire::access::{Label, NodePermissions, RolePermissions};
use hivemind_node::client::{HttpClient, HttpSettings};
use hivemind_node::http::HttpListener;
use hivemind_node::{
    Grants, InstalledRole, JoinError, JoinToken, JoinTokenRequest, MembershipError, Node, NodeName,
    NodeStartError, Section, Seed, Service, ServiceInstance, ServiceSection, Services, SiteName,
    View,
};
use hivemind_pki::CertificateAuthority;
use hivemind_test_support::cluster::{Cluster, in_folder};
use hivemind_test_support::wait::within;
use tokio::sync::watch;

fn loopback() -> SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

/// A token like that of `hivemind token create`.
async fn default_token(cluster: &Cluster) -> JoinToken {
    let role = |name| RolePermissions::unrestricted(SectionKind::new(name).unwrap());
    let permissions = NodePermissions {
        roles: vec![role("host"), role("observer")],
        voter: false,
        grants: Default::default(),
    };
    cluster.token(permissions, 10).await
}

/// A role that sends each list of services to the test.
fn watch_services() -> (
    impl Into<InstalledRole>,
    watch::Receiver<Vec<ServiceInstance>>,
) {
    let (sender, receiver) = watch::channel(Vec::new());
    let send = move |list: &[ServiceInstance]| {
        sender.send_replace(list.to_vec());
        Ok::<(), std::io::Error>(())
    };
    (Services::new(send), receiver)
}

#[tokio::test]
async fn a_node_is_in_the_site_that_its_token_fixes() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = Cluster::with_enrollment(Duration::from_hours(24)).await;
    let [oslo, rome] = ["oslo", "rome"].map(|site| SiteName::new(site).unwrap());
    let request = JoinTokenRequest {
        label: Label::new("oslo").unwrap(),
        permissions: NodePermissions::default(),
        ttl: Duration::from_hours(1),
        uses: 2,
    };
    let token = cluster
        .voter
        .handle()
        .create_token_for_site(request, oslo.clone(), None)
        .await
        .unwrap();
    let node = |name| in_folder(&folder.path().join(name), name);
    let refused = node("web0")
        .token(token.clone())
        .site(rome.clone())
        .start()
        .await;
    assert!(matches!(refused, Err(NodeStartError::OtherSite(_))));
    // Only the first start has the token.
    for builder in [node("web1").token(token.clone()), node("web1")] {
        let web1 = within("web1 starts", builder.start()).await.unwrap();
        let location = web1
            .handle()
            .query(|machine| machine.settings().location())
            .await
            .unwrap();
        assert_eq!(location.unwrap().site, oslo);
        web1.stop().await;
    }
    // The settings change between the enrollment and the join.
    hivemind_runtime::enroll::enroll(
        &folder.path().join("web2"),
        &token,
        &NodeName::new("web2").unwrap(),
        &[],
        false,
    )
    .await
    .unwrap();
    let web2 = within("web2 starts", node("web2").site(rome).start())
        .await
        .unwrap();
    within(
        "web2 joins in oslo",
        web2.handle()
            .wait_for_view(|view| view.site() == Some("oslo")),
    )
    .await
    .unwrap();
}

#[tokio::test]
async fn both_clients_register_without_the_voters_on_a_node_that_publishes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = Cluster::with_enrollment(Duration::from_hours(24)).await;
    let credential = cluster
        .voter
        .create_credential(Label::new("radar").unwrap(), None, Grants::everything())
        .await
        .unwrap();
    let roles = vec![RolePermissions::unrestricted(
        SectionKind::new("observer").unwrap(),
    )];
    let token = cluster
        .token(
            NodePermissions {
                roles,
                voter: false,
                grants: Grants::everything(),
            },
            2,
        )
        .await;
    let in_site = |name| {
        in_folder(&folder.path().join(name), name)
            .token(token.clone())
            .site(SiteName::new("bergen").unwrap())
    };
    let (services, mut list) = watch_services();
    let reader = within(
        "the reader starts",
        in_site("reader").role(services).start(),
    )
    .await
    .unwrap();
    let plain = within("the plain node starts", in_site("plain").start())
        .await
        .unwrap();
    for node in [&reader, &plain] {
        let is_ready = |view: &View| view.members().count() == 3 && !view.condition.incomplete;
        within("it knows its site", node.handle().wait_for_view(is_ready))
            .await
            .unwrap();
    }
    let server = HttpListener::bind(hivemind_test_support::cluster::loopback())
        .unwrap()
        .serve(plain.handle().clone());
    let endpoints = vec![format!("http://{}", server.local_addr())];
    let http = HttpClient::new(&HttpSettings {
        endpoints,
        ca_file: None,
        credential: Some(credential.secret.line().into()),
    })
    .unwrap();

    cluster.voter.stop().await;
    for client in [plain.region("global"), http.region("global")] {
        let announced = async {
            loop {
                match client.register("radar", "one", "localhost:5000").await {
                    // The node has not found out yet that it is partitioned.
                    Err(error) if error.is_temporary() => {}
                    result => return result,
                }
            }
        };
        let registration = within("it is announced", announced).await.unwrap();
        within("the site serves it", list.wait_for(|list| list.len() == 1))
            .await
            .unwrap();
        registration.end().await.unwrap();
        within("the site forgets it", list.wait_for(Vec::is_empty))
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn a_program_offers_a_service_and_sees_those_of_others() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = Cluster::with_enrollment(Duration::from_hours(24)).await;
    let token = default_token(&cluster).await;
    let (services, mut list) = watch_services();
    let web1 = in_folder(&folder.path().join("web1"), "web1")
        .token(token.clone())
        .offers(Service::new("web", 8080))
        .role(services);
    let web1 = within("web1 starts", web1.start()).await.unwrap();
    within("web1 joins", web1.joined()).await.unwrap();
    let instance = within(
        "web1 sees its service",
        list.wait_for(|list| list.len() == 1),
    )
    .await
    .unwrap()[0]
        .clone();
    assert_eq!(
        (
            instance.service.as_str(),
            instance.host.as_str(),
            instance.address
        ),
        ("web", "web1", "127.0.0.1:8080".parse().unwrap())
    );

    let (services, mut list) = watch_services();
    let web2 = in_folder(&folder.path().join("web2"), "web2")
        .token(token)
        .offers(Service::new("web", 8081).tag("v2"))
        .role(services);
    let web2 = within("web2 starts", web2.start()).await.unwrap();
    within(
        "web2 sees both services",
        list.wait_for(|list| list.len() == 2),
    )
    .await
    .unwrap();
    within("web1 leaves", web1.leave()).await.unwrap();
    assert_eq!(web1.leave().await, Err(MembershipError::NotAMember));
    within(
        "web2 sees only its service",
        list.wait_for(|list| list.len() == 1 && list[0].tags == ["v2"]),
    )
    .await
    .unwrap();
    web2.stop_for(Duration::from_secs(60)).await.unwrap();
    cluster.voter.stop().await;
}

#[tokio::test]
async fn an_invalid_service_is_an_error_of_the_start() {
    let folder = tempfile::tempdir().unwrap();
    let started = in_folder(folder.path(), "web1")
        .offers(Service::new("Not a label", 80))
        .start()
        .await;
    assert!(
        matches!(started, Err(NodeStartError::Service(_))),
        "{started:?}"
    );
}

#[tokio::test]
async fn a_program_that_no_longer_offers_a_service_removes_it() {
    let offers_a_service =
        |view: &View| ServiceSection::published(view).any(|(host, _)| host.name.as_str() == "web1");
    let folder = tempfile::tempdir().unwrap();
    let cluster = Cluster::with_enrollment(Duration::from_hours(24)).await;
    let token = default_token(&cluster).await;
    let observer = in_folder(&folder.path().join("web2"), "web2")
        .token(token.clone())
        .role(watch_services().0);
    let observer = within("web2 starts", observer.start()).await.unwrap();
    let old = in_folder(&folder.path().join("web1"), "web1")
        .token(token)
        .offers(Service::new("web", 8080));
    let old = within("the old program starts", old.start()).await.unwrap();
    within(
        "web2 sees the service",
        observer.wait_for_view(offers_a_service),
    )
    .await
    .unwrap();
    old.stop_for(Duration::from_secs(60)).await.unwrap();

    let new = within(
        "the new program starts",
        in_folder(&folder.path().join("web1"), "web1").start(),
    )
    .await
    .unwrap();
    let is_removed = |view: &View| {
        let member = view.member_by_name(&NodeName::new("web1").unwrap());
        member.is_some_and(|member| !member.is_host()) && !offers_a_service(view)
    };
    within(
        "web2 sees web1 without the service",
        observer.wait_for_view(is_removed),
    )
    .await
    .unwrap();
    for node in [new, observer, cluster.voter] {
        node.stop().await;
    }
}

#[tokio::test]
async fn a_node_whose_seeds_do_not_answer_says_so() {
    // The port stays bound, so that no other program responds there.
    let silent = std::net::UdpSocket::bind(loopback()).unwrap();
    let seed = Seed::from(silent.local_addr().unwrap());
    let authority = CertificateAuthority::new(ClusterId(7)).unwrap().into();
    let node = Node::builder(NodeName::new("web1").unwrap())
        .in_memory()
        .certificate_authority(authority);
    let node = within(
        "the node starts",
        node.listen(loopback()).seeds([seed.clone()]).start(),
    )
    .await
    .unwrap();
    tokio::time::pause();
    let (joined, ()) = tokio::join!(node.joined(), tokio::time::advance(Duration::from_secs(31)));
    tokio::time::resume();
    assert_eq!(joined.unwrap_err(), JoinError::NoAnswer(vec![seed]));
    node.kill().await;
}
