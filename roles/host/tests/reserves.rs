//! One caller cannot keep the others from publishing services.

use std::fs;
use std::ops::Range;

use hivemind_sections::ServiceRequestError::{self, Conflict};
use hivemind_sections::catalog::{Change, ChangeRequest, ServiceEntry};
use hivemind_types::wire::access::CredentialId;

use crate::published_services::{Host, folder};

async fn register(
    host: &Host,
    caller: u64,
    ids: Range<u16>,
    port: u16,
) -> Result<(), ServiceRequestError> {
    let put = |id| {
        let mut entry = ServiceEntry::new("web", port);
        entry.id = Some(format!("{caller}-{id}"));
        entry.credential = Some(CredentialId(caller));
        Change::Put(Box::new(entry))
    };
    let mut request = ChangeRequest::new(ids.map(put).collect());
    request.requester.credential = Some(CredentialId(caller));
    host.registry.change(request).await.map(drop)
}

pub(crate) async fn until_published(host: &mut Host, instances: usize) {
    while host.next_section().await.entries.len() != instances {}
}

#[tokio::test]
async fn other_callers_and_host_files_each_have_a_reserve() {
    let root = folder(&[]);
    let add_file = |name| {
        fs::write(
            root.path().join(format!("hosts.d/{name}.toml")),
            format!("[[service]]\nname = '{name}'\nport = 1\n"),
        )
    };
    let mut host = Host::start(root.path()).await;
    register(&host, 1, 0..1024, 80).await.unwrap();

    add_file("db").unwrap();
    until_published(&mut host, 1025).await;
    assert!(matches!(
        register(&host, 1, 1024..1025, 80).await,
        Err(Conflict(_))
    ));
    register(&host, 2, 0..31, 80).await.unwrap();
    assert!(matches!(
        register(&host, 3, 0..1, 80).await,
        Err(Conflict(_))
    ));
    register(&host, 1, 0..1, 81)
        .await
        .expect("a replacement needs no room");
    add_file("mail").unwrap();
    until_published(&mut host, 1057).await;
    host.stop().await;

    let mut host = Host::start(root.path()).await;
    until_published(&mut host, 1057).await;
    host.stop().await;
}

#[tokio::test]
async fn additions_are_stored_and_limited_like_any_other_change() {
    let root = folder(&[]);
    let stored = || fs::read_to_string(root.path().join("var/host-instances.json")).unwrap();
    let mut host = Host::start(root.path()).await;
    register(&host, 1, 2..1_021, 80).await.unwrap();
    register(&host, 1, 1..2, 80).await.unwrap();
    fs::write(
        root.path().join("hosts.d/db.toml"),
        "[[service]]\nname = 'db'\nport = 1\n",
    )
    .unwrap();
    until_published(&mut host, 1_021).await;
    for id in [0, 1_021, 9_000] {
        register(&host, 1, id..id + 1, 80).await.unwrap();
    }
    assert!(matches!(
        register(&host, 1, 9_001..9_002, 80).await,
        Err(Conflict(_))
    ));

    let after_additions = stored();
    for port in [81, 80] {
        register(&host, 1, 0..1, port).await.unwrap();
        assert_eq!(stored() == after_additions, port == 80);
    }
    host.stop().await;
}
