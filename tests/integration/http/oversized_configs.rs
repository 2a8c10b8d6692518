//! Tests with configs over the limits. A member can sign any bytes as its config.

use std::net::Ipv4Addr;

use hivemind_api::model::Services;
use hivemind_core::wire::host_config::Section;
use hivemind_sections::limits::{MAX_ADDRESSES, MAX_SERVICES};
use hivemind_sections::{HostSection, Section as _, Service, ServiceSection};
use hivemind_test_support::cluster::{Cluster, loopback};
use hivemind_test_support::http::get;

fn config_sections(addresses: u32, services: Vec<Service>) -> Vec<Section> {
    let addresses = (1..=addresses)
        .map(|number| Ipv4Addr::from_bits(0x0a00_0000 + number).into())
        .collect();
    let section = |kind, body: Vec<u8>| Section {
        kind,
        body: body.into(),
    };
    vec![
        section(HostSection::kind(), HostSection { addresses }.encode()),
        section(ServiceSection::kind(), ServiceSection { services }.encode()),
    ]
}

#[tokio::test]
async fn the_services_of_an_oversized_config_are_ignored_and_responses_stay_small() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let evil = cluster.host("evil", 80).await;
    let tags = (0..5_800).map(|number| format!("{number:x}")).collect();
    let config = config_sections(
        8_000,
        vec![Service {
            tags,
            ..Service::new("x", 1)
        }],
    );
    cluster.publish_sections(&evil, "evil", config).await;
    let services: Services = get(cluster.at, "/api/v1/services").await.json();
    assert_eq!((services.services, services.total), (vec![], 0));
    assert!(get(cluster.at, "/").await.body.len() < 10_000);
}

#[tokio::test]
async fn services_are_paged_correctly_with_the_longest_names_and_an_invalid_config() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let name_text = "h".repeat(63);
    let host = cluster.host(&name_text, 80).await;
    let longest = |port: u16| Service::new(&format!("{port:x>62}"), port);
    cluster
        .publish_sections(
            &host,
            &name_text,
            config_sections(
                MAX_ADDRESSES as u32,
                (1..=MAX_SERVICES as u16).map(longest).collect(),
            ),
        )
        .await;
    let evil = cluster.host("evil", 80).await;
    cluster
        .publish_sections(
            &evil,
            "evil",
            config_sections(1, vec![Service::new(&"a".repeat(201), 1)]),
        )
        .await;

    let mut seen = 0;
    let mut after = String::new();
    loop {
        let page: Services = get(cluster.at, &format!("/api/v1/services?limit=100{after}"))
            .await
            .json();
        assert_eq!(page.total, MAX_SERVICES as u64);
        seen += page.services.len();
        let Some(next) = page.next else { break };
        after = format!("&after={next}");
    }
    assert_eq!(seen, MAX_SERVICES);
    // The largest valid config.
    let response = get(cluster.at, "/api/v1/services").await;
    println!(
        "the largest config takes {} bytes of /api/v1/services",
        response.body.len()
    );
    assert!(response.body.len() < 1 << 20);
}
