//! Tests of event streams: resuming, gaps, changes of configs, and limits.

use std::time::Duration;

use hivemind_api::model::{
    ApiErrorKind, Config, Event, EventPage, Gap, HostRemoved, ListedInstance, LoggedEvent, Member,
    Services, SyncCompleted,
};
use hivemind_core::view::View;
use hivemind_core::wire::access::CredentialId;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::host_config::Section;
use hivemind_node::http::{HttpLimits, HttpSettings};
use hivemind_sections::{Section as _, Service, ServiceSection};
use hivemind_test_support::cluster::{Cluster, limits, loopback, name};
use hivemind_test_support::http::{EventStream, HttpResponse, StreamEvent, get, get_until};
use hivemind_test_support::wait::within;

const EVENTS: &str = "/api/v1/events";

async fn until_joined(stream: &mut EventStream, name_text: &str) -> StreamEvent {
    loop {
        let sent = stream.next().await.expect("the stream goes on");
        assert_eq!(sent.name, "log");
        let logged: LoggedEvent = sent.json();
        assert_eq!(logged.position, sent.id);
        if matches!(&logged.event, Event::Joined { member, .. } if member.name.as_deref() == Some(name_text))
        {
            return sent;
        }
    }
}

#[tokio::test]
async fn a_resumed_stream_continues_without_a_gap() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let mut live = EventStream::open(cluster.at, EVENTS, &[]).await.unwrap();
    let _web1 = cluster.host("web1", 80).await;
    let first = until_joined(&mut live, "web1").await;
    drop(live);
    let _web2 = cluster.host("web2", 80).await;
    let mut resumed = EventStream::open(cluster.at, EVENTS, &[("Last-Event-ID", &first.id)])
        .await
        .unwrap();
    let second = until_joined(&mut resumed, "web2").await;
    let mut again = EventStream::open(cluster.at, &format!("{EVENTS}?after={}", first.id), &[])
        .await
        .unwrap();
    assert_eq!(until_joined(&mut again, "web2").await, second);
    let page: EventPage = get(cluster.at, &format!("{EVENTS}?after={}", first.id))
        .await
        .json();
    assert!(page.gap.is_none() && page.events.iter().any(|event| event.position == second.id));

    let bad = EventStream::open(cluster.at, EVENTS, &[("Last-Event-ID", "x")])
        .await
        .err()
        .unwrap();
    assert_eq!(bad.problem(), ApiErrorKind::BadRequest);
}

#[tokio::test]
async fn a_stream_that_breaks_before_its_first_event_resumes_at_its_start() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let mut live = EventStream::open(cluster.at, EVENTS, &[]).await.unwrap();
    let start = within("the start position", live.start())
        .await
        .expect("the stream starts with its position");
    assert_eq!(live.header("hivemind-position"), Some(start.as_str()));
    drop(live);
    let _web1 = cluster.host("web1", 80).await;
    let mut resumed = EventStream::open(cluster.at, EVENTS, &[("Last-Event-ID", &start)])
        .await
        .unwrap();
    assert_eq!(resumed.start().await, Some(start));
    until_joined(&mut resumed, "web1").await;
}

#[tokio::test]
async fn discarded_events_are_reported_as_a_gap() {
    let limits = HttpLimits {
        event_history: 1,
        ..limits()
    };
    let cluster = Cluster::bootstrap(HttpSettings {
        limits,
        ..loopback()
    })
    .await;
    let _hosts = [
        cluster.host("web1", 80).await,
        cluster.host("web2", 80).await,
    ];
    let last = cluster
        .voter
        .handle()
        .view()
        .unwrap()
        .cluster_state
        .position();
    let caught_up = |response: &HttpResponse| {
        response.json::<EventPage>().next.as_deref() == Some(last.to_string().as_str())
    };
    let page: EventPage = get_until(cluster.at, EVENTS, caught_up).await.json();
    let first = format!("{}-0", last.epoch);
    let before = format!("{}-{}", last.epoch, last.index.0 - 1);
    assert_eq!(
        (page.gap.unwrap().until, page.events.len()),
        (before.clone(), 1)
    );

    let mut stream = EventStream::open(cluster.at, EVENTS, &[("Last-Event-ID", &first)])
        .await
        .unwrap();
    let gap = stream.next().await.unwrap();
    assert_eq!(
        (gap.name.as_str(), gap.id.as_str()),
        ("gap", before.as_str())
    );
    let details: Gap = gap.json();
    assert_eq!(
        (details.after.as_deref(), details.until),
        (Some(first.as_str()), before)
    );
    let event = stream.next().await.unwrap();
    assert_eq!((event.name.as_str(), event.id), ("log", last.to_string()));

    let other = EventStream::open(cluster.at, EVENTS, &[("Last-Event-ID", "7.0-1")])
        .await
        .unwrap()
        .next()
        .await
        .unwrap();
    assert_eq!(other.name, "gap", "a position of another generation");
}

#[tokio::test]
async fn a_position_that_the_cluster_never_reached_is_reported_as_a_gap() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let [_second, _third] = cluster.add_two_voters().await;
    let last = cluster
        .voter
        .handle()
        .view()
        .unwrap()
        .cluster_state
        .position();
    let beyond = format!("{}-{}", last.epoch, last.index.0 + 1000);
    let mut stream = EventStream::open(cluster.at, EVENTS, &[("Last-Event-ID", &beyond)])
        .await
        .unwrap();
    let first = stream.next().await.unwrap();
    let gap: Gap = first.json();
    assert!(
        first.name == "gap" && gap.after.as_deref() == Some(beyond.as_str()),
        "{gap:?}"
    );
    assert_eq!(
        stream.next().await.unwrap().name,
        "log",
        "the existing events follow"
    );
    let page: EventPage = get(cluster.at, &format!("{EVENTS}?after={beyond}"))
        .await
        .json();
    assert!(page.gap == Some(gap) && !page.events.is_empty(), "{page:?}");

    // Without a quorum, the node cannot know whether the cluster has reached the position.
    drop((_second, _third));
    let refused = get(cluster.at, &format!("{EVENTS}?after={beyond}")).await;
    assert_eq!(refused.problem(), ApiErrorKind::NoQuorum);
}

#[tokio::test]
async fn a_config_stream_sends_all_configs_and_then_changes() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let web1 = cluster.host("web1", 80).await;
    let mut stream = EventStream::open(cluster.at, "/api/v1/configs", &[])
        .await
        .unwrap();
    let config = stream.next().await.unwrap();
    let first: Config = config.json();
    assert_eq!(
        (config.name.as_str(), first.host.as_str()),
        ("config", "web1")
    );
    let synced = stream.next().await.unwrap();
    assert_eq!(
        (synced.name.as_str(), synced.json::<SyncCompleted>().count),
        ("synced", 1)
    );

    cluster.publish(&web1, "web1", 81).await;
    let second: Config = stream.next().await.unwrap().json();
    assert!(
        second.host == "web1" && second.seq > first.seq,
        "{second:?}"
    );

    let command = hivemind_core::wire::control_operation::ControlOperation::Leave {
        node: web1.handle().status().machine.node,
        reason: hivemind_core::wire::event::LeaveReason::Requested,
    };
    cluster.voter.handle().propose(command).await;
    let gone = |view: &View| view.cluster_state.member_by_name(&name("web1")).is_none();
    within("web1 is gone", cluster.voter.handle().wait_for_view(gone))
        .await
        .unwrap();
    let gone = stream.next().await.unwrap();
    assert_eq!(
        (gone.name.as_str(), gone.json::<HostRemoved>().host.as_str()),
        ("removed", "web1")
    );

    let mut resumed = EventStream::open(
        cluster.at,
        "/api/v1/configs",
        &[("Last-Event-ID", &config.id)],
    )
    .await
    .unwrap();
    assert_eq!(
        resumed.next().await.unwrap().name,
        "gap",
        "the node does not record changes of configs"
    );
    assert_eq!(
        resumed.next().await.unwrap().json::<SyncCompleted>().count,
        0
    );
}

#[tokio::test]
async fn a_page_and_a_stream_can_have_only_one_service() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let host = cluster.host("web1", 80).await;
    let publish = |ports: [u16; 3]| {
        let named = ["my", "my-db", "my-db2"].into_iter().zip(ports);
        let services = named.map(|(name, port)| Service::new(name, port)).collect();
        let section = Section {
            kind: ServiceSection::kind(),
            body: ServiceSection { services }.encode().into(),
        };
        cluster.publish_sections(&host, "web1", vec![section])
    };
    publish([1, 2, 3]).await;
    for (query, ports) in [
        ("service=My_DB", &[2][..]),
        ("service=my&on_host=web1", &[1]),
        ("service=my&on_host=voter1", &[]),
        ("on_host=web1", &[2, 3, 1]),
        ("service=m", &[]),
    ] {
        let page: Services = get(cluster.at, &format!("/api/v1/services?{query}"))
            .await
            .json();
        let found = Vec::from_iter(page.services.iter().map(|instance| instance.port));
        assert_eq!(found, ports, "{query}");
        assert_eq!(page.total, ports.len() as u64, "{query}");
    }

    let mut stream = EventStream::open(cluster.at, "/api/v1/services?service=my-db", &[])
        .await
        .unwrap();
    let mut next_port = async || loop {
        let event = stream.next().await.unwrap();
        if event.name == "service" {
            return event.json::<ListedInstance>().port;
        }
    };
    assert_eq!(next_port().await, 2);
    publish([4, 2, 5]).await;
    publish([4, 6, 5]).await;
    assert_eq!(next_port().await, 6);
}

#[tokio::test]
async fn service_and_member_streams_send_the_whole_list_and_then_changes() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let web1 = cluster.host("web1", 80).await;
    let mut services = EventStream::open(cluster.at, "/api/v1/services", &[])
        .await
        .unwrap();
    let mut received = Vec::new();
    let (last, count) = loop {
        let event = services.next().await.unwrap();
        match event.name.as_str() {
            "service" => received.push(event.json::<ListedInstance>()),
            // The node may still fetch configs of others.
            "synced" if !event.json::<SyncCompleted>().complete => {}
            name => break (name.to_owned(), event.json::<SyncCompleted>().count),
        }
    };
    assert_eq!((last.as_str(), count, received.len()), ("synced", 1, 1));
    assert!(
        received[0].served && received[0].address == Some("10.0.0.1:80".parse().unwrap()),
        "{received:?}"
    );

    let mut members = EventStream::open(cluster.at, "/api/v1/members", &[])
        .await
        .unwrap();
    let names = [
        members.next().await.unwrap().json::<Member>().name,
        members.next().await.unwrap().json::<Member>().name,
    ];
    assert_eq!(
        (names, members.next().await.unwrap().name.as_str()),
        (["voter1".to_owned(), "web1".to_owned()], "synced")
    );

    cluster.publish(&web1, "web1", 81).await;
    let removed = services.next().await.unwrap();
    assert_eq!(
        (removed.name.as_str(), removed.json::<ListedInstance>()),
        ("removed", received.remove(0))
    );
    let added = services.next().await.unwrap();
    assert_eq!(
        (added.name.as_str(), added.json::<ListedInstance>().port),
        ("service", 81)
    );

    let mut resumed = EventStream::open(
        cluster.at,
        "/api/v1/services",
        &[("Last-Event-ID", &added.id)],
    )
    .await
    .unwrap();
    assert_eq!(resumed.next().await.unwrap().name, "gap");
}

#[tokio::test]
async fn streams_are_limited_outlive_the_request_timeout_and_end_with_the_server() {
    let millisecond = Duration::from_millis(1);
    let limits = HttpLimits {
        streams: 1,
        request_timeout: millisecond * 50,
        heartbeat: millisecond * 100,
        ..limits()
    };
    let cluster = Cluster::bootstrap(HttpSettings {
        limits,
        ..loopback()
    })
    .await;
    let mut stream = EventStream::open(cluster.at, EVENTS, &[]).await.unwrap();
    for _ in 0..3 {
        stream.heartbeat().await;
    }
    let refused = EventStream::open(cluster.at, EVENTS, &[])
        .await
        .err()
        .unwrap();
    assert_eq!(refused.problem(), ApiErrorKind::TooMany);
    assert!(refused.header("retry-after").is_some());
    cluster.http.stop().await;
    assert_eq!(stream.next().await, None);
}

#[tokio::test]
async fn a_stream_ends_when_its_credential_is_revoked() {
    let limits = HttpLimits {
        heartbeat: Duration::from_millis(50),
        ..limits()
    };
    let cluster = Cluster::with_credentials(HttpSettings {
        limits,
        ..loopback()
    })
    .await;
    let open = async |path: &str, secret: &str| {
        let mut stream = EventStream::open(
            cluster.at,
            path,
            &[("Authorization", &format!("Bearer {secret}"))],
        )
        .await
        .unwrap();
        stream.heartbeat().await;
        stream
    };
    let ended = [
        open(EVENTS, "reader").await,
        open("/api/v1/configs", "reader").await,
    ];
    let mut others = [
        open(EVENTS, "writer").await,
        EventStream::open(cluster.at, EVENTS, &[]).await.unwrap(),
    ];
    // The credential `reader` has the id 1.
    cluster
        .voter
        .handle()
        .propose(ControlOperation::RevokeCredential {
            id: CredentialId(1),
        })
        .await;
    for mut stream in ended {
        let end = async { while stream.next().await.is_some() {} };
        within("the end of a stream whose credential was revoked", end).await;
    }
    for other in &mut others {
        assert_eq!(
            other.next().await.unwrap().name,
            "log",
            "the revocation is an event for the other streams"
        );
        other.heartbeat().await;
    }
}
