//! Registrations that follow each other closely are published together. All times are virtual.

use std::fs;
use std::path::Path;

use hivemind_sections::ServiceRequestError::{self, Conflict, Unavailable};
use hivemind_sections::catalog::{Change, ChangeRequest, Target};
use serde_json::json;

use crate::published_services::{Host, folder};
use crate::reserves::until_published;

const JOURNAL: &str = "var/host-journal-1";
const BURST: usize = 24;

/// Each second instance has an id. Returns whether it was deferred.
async fn register(host: &Host, number: usize) -> Result<bool, ServiceRequestError> {
    let mut keys = json!({ "name": format!("app{number}"), "port": 80, "check_ttl": 600 });
    if number.is_multiple_of(2) {
        keys["id"] = number.to_string().into();
    }
    let mut request = ChangeRequest::new(vec![Change::Define(keys.as_object().unwrap().clone())]);
    request.may_defer = true;
    Ok(host.registry.change(request).await?.is_deferred)
}

async fn remove(host: &Host, number: usize) -> Result<(), ServiceRequestError> {
    host.registry
        .change(ChangeRequest::new(vec![Change::Remove(Target::Id(
            number.to_string(),
        ))]))
        .await
        .map(drop)
}

async fn in_burst(root: &Path) -> Host {
    let host = Host::start(root).await;
    for number in 0..BURST {
        assert_eq!(register(&host, number).await, Ok(number >= 16), "{number}");
    }
    host
}

#[tokio::test(start_paused = true)]
async fn a_burst_is_published_once_after_a_pause_or_for_a_reader() {
    for has_reader in [false, true] {
        let root = folder(&[]);
        let mut host = in_burst(root.path()).await;
        if has_reader {
            host.registry.publish_deferred(std::future::ready).await;
            assert!(!root.path().join(JOURNAL).exists());
        }
        until_published(&mut host, 16).await;
        assert_eq!(host.next_section().await.entries.len(), BURST);
        if has_reader {
            assert_eq!(register(&host, BURST).await, Ok(false));
            assert_eq!(
                register(&host, BURST + 1).await,
                Ok(true),
                "the burst goes on"
            );
        }
        host.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn deferred_registrations_survive_a_restart_with_a_torn_line_and_can_then_be_removed() {
    let root = folder(&[]);
    in_burst(root.path()).await.stop().await;
    let journal = root.path().join(JOURNAL);
    fs::write(&journal, fs::read_to_string(&journal).unwrap() + "{\"with_").unwrap();
    for removed in 0..2 {
        let mut host = Host::start(root.path()).await;
        assert_eq!(host.next_section().await.entries.len(), BURST - removed);
        remove(&host, 20 + 2 * removed).await.unwrap();
        host.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_damaged_journal_is_kept_for_the_operator() {
    let root = folder(&[]);
    fs::write(root.path().join(JOURNAL), "damaged\n").unwrap();
    let host = Host::start(root.path()).await;
    assert!(matches!(register(&host, 0).await, Err(Unavailable(_))));
    host.stop().await;
    assert!(root.path().join(JOURNAL).exists());
}

#[tokio::test(start_paused = true)]
async fn no_change_overtakes_a_journal_that_cannot_be_emptied() {
    let root = folder(&[]);
    let mut host = in_burst(root.path()).await;
    let file = root.path().join("var/host-services.toml");
    let content = fs::read(&file).unwrap();
    fs::write(&file, "[[").unwrap();
    assert!(matches!(remove(&host, 20).await, Err(Unavailable(_))));
    fs::write(&file, content).unwrap();
    until_published(&mut host, BURST).await;
    remove(&host, 20).await.unwrap();
    host.stop().await;
}

#[tokio::test(start_paused = true)]
async fn replacements_and_conflicts_are_not_deferred() {
    let root = folder(&[("app.toml", "[[service]]\nname = 'app99'\nport = 80\n")]);
    let host = in_burst(root.path()).await;
    for known in [23, 22, 1, 0] {
        assert_eq!(register(&host, known).await, Ok(false));
    }
    assert!(matches!(register(&host, 99).await, Err(Conflict(_))));
    host.stop().await;
}
