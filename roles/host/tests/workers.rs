//! A service with a health check and no port is a worker, whatever its source.

use std::fs;

use hivemind_sections::ServiceRequestError::{self, Conflict, Invalid};
use hivemind_sections::catalog::{Change, ChangeRequest, HostServices, ServiceEntry, Target};
use hivemind_sections::{Health, HealthStatus};
use serde_json::{Value, json};

use crate::published_services::{Host, folder};

const FILE: &str = "\
[[service]]\nname = 'in-file'\ncheck_ttl = 600\n\
[[service]]\nname = 'in-file-with-id'\nid = 'first'\ncheck_ttl = 600\n\
[[service]]\nname = 'web'\nport = 80\n";
/// A worker from each source.
const WORKERS: [&str; 4] = ["in-file", "in-file-with-id", "created", "created-with-id"];

fn define(keys: Value) -> Change {
    Change::Define(keys.as_object().unwrap().clone())
}

fn definitions() -> [Change; 2] {
    [
        json!({ "name": "created", "check_ttl": 600 }),
        json!({ "name": "created-with-id", "id": "second", "is_worker": true, "check_ttl": 600 }),
    ]
    .map(define)
}

fn named(name: &str) -> Target {
    Target::Named(name.parse().unwrap())
}

/// Returns the instances that the change has concerned.
async fn send(host: &Host, change: Change) -> Result<Vec<String>, ServiceRequestError> {
    let request = ChangeRequest::new(vec![change]);
    let response = host.registry.change(request).await?;
    Ok(response.concerned.iter().map(ToString::to_string).collect())
}

async fn current(host: &Host) -> HostServices {
    let request = ChangeRequest::default();
    host.registry.change(request).await.unwrap().services
}

async fn instance(host: &Host, name: &str) -> ServiceEntry {
    let mut entries = current(host).await.entries.into_iter();
    entries.find(|entry| entry.name == name).unwrap()
}

async fn register_workers(host: &Host) {
    for change in definitions() {
        send(host, change).await.unwrap();
    }
}

#[tokio::test]
async fn each_kind_of_worker_is_reported_drained_and_resumed_by_name_across_a_restart() {
    let root = folder(&[("all.toml", FILE)]);
    let host = Host::start(root.path()).await;
    register_workers(&host).await;
    let warning = Health {
        status: HealthStatus::Warning,
        output: "slow".to_owned(),
    };
    for name in WORKERS {
        let drain = Change::Drain(named(name), Some("repair".to_owned()));
        assert_eq!(send(&host, drain).await.unwrap(), [name]);
        let report = Change::Report(named(name), warning.clone());
        assert_eq!(send(&host, report).await.unwrap(), [name]);
    }
    host.stop().await;

    // The workers of the file then come from its last valid version.
    fs::write(root.path().join("hosts.d/all.toml"), "[[").unwrap();
    let host = Host::start(root.path()).await;
    for name in WORKERS {
        let worker = instance(&host, name).await;
        assert!(worker.is_worker, "{name}");
        assert_eq!(worker.drain.as_deref(), Some("repair"), "{name}");
        assert_eq!(Health::worst(worker.checks.values()), Some(warning.clone()));
        for change in [
            Change::Recheck(named(name)),
            Change::Drain(named(name), None),
        ] {
            assert_eq!(send(&host, change).await.unwrap(), [name]);
        }
        assert_eq!(instance(&host, name).await.drain, None, "{name}");
    }
    host.stop().await;
}

#[tokio::test]
async fn removing_a_worker_by_its_id_spares_the_other_instances_of_its_service() {
    let root = folder(&[]);
    let host = Host::start(root.path()).await;
    register_workers(&host).await;
    let with_port = define(json!({ "name": "created", "port": 80 }));
    send(&host, with_port).await.unwrap();
    let third =
        json!({ "name": "created-with-id", "id": "third", "is_worker": true, "check_ttl": 5 });
    send(&host, define(third)).await.unwrap();
    for (target, removed) in [
        (Target::Id("created".to_owned()), "created"),
        (named("created-with-id"), "created-with-id"),
        (named("created"), "created:80"),
    ] {
        assert_eq!(
            send(&host, Change::Remove(target)).await.unwrap(),
            [removed]
        );
    }
    assert_eq!(current(&host).await.entries, []);
    host.stop().await;
}

#[tokio::test]
async fn an_instance_with_an_id_and_no_port_is_a_worker_only_if_it_says_so() {
    let root = folder(&[]);
    let host = Host::start(root.path()).await;
    let keys = json!({ "name": "plain", "id": "plain", "check_ttl": 600 });
    send(&host, define(keys)).await.unwrap();
    assert!(!instance(&host, "plain").await.is_worker);
    host.stop().await;
}

#[tokio::test]
async fn a_worker_needs_a_check_without_a_path_and_has_no_port_or_address() {
    let root = folder(&[]);
    let host = Host::start(root.path()).await;
    register_workers(&host).await;
    for keys in [
        json!({ "name": "bad" }),
        json!({ "name": "bad", "check": "/health" }),
        json!({ "name": "bad", "check_ttl": 5, "port": 0 }),
        json!({ "name": "bad", "check_ttl": 5, "address": "192.0.2.1" }),
    ] {
        let mut with_id = keys.clone();
        with_id["id"] = json!("bad");
        with_id["is_worker"] = json!(true);
        if keys["port"] == 0 {
            with_id["port"] = json!(80);
        }
        for keys in [keys, with_id] {
            let result = send(&host, define(keys.clone())).await;
            assert!(matches!(result, Err(Invalid(_) | Conflict(_))), "{keys}");
        }
    }
    host.stop().await;
}
