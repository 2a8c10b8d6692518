//! What the status page says about services.

use hivemind_core::wire::host_config::Section;
use hivemind_sections::{Health, HealthStatus, HostSection, Section as _, Service, ServiceSection};
use hivemind_test_support::cluster::{Cluster, loopback, sections};
use hivemind_test_support::http::get;

/// The sections of a host whose service `web` fails its health check.
fn failing_sections() -> Vec<Section> {
    let health = Some(Health {
        status: HealthStatus::Failing,
        output: "no answer".to_owned(),
    });
    let services = ServiceSection {
        services: vec![Service {
            health,
            ..Service::new("web", 80)
        }],
    };
    let host = HostSection {
        addresses: vec!["10.0.0.2".parse().unwrap()],
    };
    let section = |kind, body: Vec<u8>| Section {
        kind,
        body: body.into(),
    };
    vec![
        section(HostSection::kind(), host.encode()),
        section(ServiceSection::kind(), services.encode()),
    ]
}

#[tokio::test]
async fn the_status_page_shows_that_failing_instances_are_used_if_all_fail() {
    let cluster = Cluster::bootstrap(loopback()).await;
    let web1 = cluster.host("web1", 80).await;
    let web2 = cluster.host("web2", 80).await;
    let notes = async || {
        get(cluster.at, "/")
            .await
            .body
            .matches("health check fails; still used")
            .count()
    };
    for (host, name, sections, expected) in [
        (&web1, "web1", failing_sections(), 0),
        (&web2, "web2", failing_sections(), 2),
        (&web1, "web1", sections(80), 0),
    ] {
        cluster.publish_sections(host, name, sections).await;
        assert_eq!(notes().await, expected, "after a change of {name}");
    }
}
