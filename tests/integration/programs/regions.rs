//! `hivemind region`.

use std::net::UdpSocket;

use hivemind_api::model::{Members, PermissionsResult, Region, Regions};
use hivemind_test_support::host::Host;
use serde_json::Value;

#[test]
fn a_region_keeps_its_records_on_the_hosts_that_take_part() {
    let (voter, mut daemon) = Host::first_voter();
    let region = |arguments: &[&str]| voter.hivemind(&[&["region"], arguments].concat());
    let created = region(&["create", "eu", "--voters", "1"]);
    assert!(
        created.status == 0 && created.stderr.contains("regions = [\"eu\"]"),
        "{created:?}"
    );
    let early = voter.hivemind(&["kv", "put", "--region", "eu", "settings/colour", "blue"]);
    assert!(
        early.status != 0 && early.stderr.contains("hivemind region show eu"),
        "{early:?}"
    );

    let token = voter.create_token(&["--roles", "host,region-eu"]);
    let host = Host::new();
    host.join(&["--regions", "eu", &token], "web1").success();
    let other_daemon = host.start_daemon();
    let ready: Region = voter.poll(&["region", "show", "eu"], |region: &Region| region.ready);
    assert_eq!(
        ready
            .hosts
            .iter()
            .map(|host| host.member.name.as_deref())
            .collect::<Vec<_>>(),
        [Some("web1")]
    );

    voter
        .hivemind(&["kv", "put", "--region", "eu", "settings/colour", "blue"])
        .success();
    assert_eq!(
        host.hivemind(&["kv", "get", "settings/colour", "--region", "eu"])
            .success(),
        "blue"
    );
    assert_eq!(
        voter.hivemind(&["kv", "get", "settings/colour"]).status,
        1,
        "the region global has other keys"
    );
    voter
        .hivemind(&["stream", "create", "orders", "--region", "eu"])
        .success();
    voter
        .hivemind(&["consumer", "create", "orders", "billing", "--region", "eu"])
        .success();
    assert_eq!(voter.hivemind(&["stream", "show", "orders"]).status, 1);
    let backup = voter.hivemind(&["backup", voter.path("cluster.backup").to_str().unwrap()]);
    backup.success();
    let saved = std::fs::read(voter.path("cluster.backup")).unwrap();
    assert!(
        saved.windows(15).any(|text| text == b"settings/colour"),
        "the backup has the records of other hosts"
    );
    let regions: Regions = region(&["list", "--json"]).json();
    assert_eq!(
        regions
            .regions
            .iter()
            .map(|region| region.name.as_str())
            .collect::<Vec<_>>(),
        ["eu", "global"]
    );

    for refused in [
        &["create", "eu"][..],
        &["create", "global"],
        &["delete", "global", "--yes"],
        &["delete", "us", "--yes"],
        &["show", "us"],
        &["recover", "eu", "--yes"],
        &["recover", "global", "--yes"],
    ] {
        assert_eq!(region(refused).status, 1, "{refused:?}");
    }
    assert_eq!(region(&["create", "EU"]).status, 2);
    assert_eq!(region(&["create", "us", "--voters", "2"]).status, 2);
    let in_log = voter.hivemind(&["kv", "put", "--region", "eu", "--table", "orders", "a", "b"]);
    assert!(
        in_log.status == 1 && in_log.stderr.contains("is a log"),
        "{in_log:?}"
    );

    let members: Members = voter.hivemind(&["members", "--json"]).json();
    let web1 = members.members.iter().find(|member| member.name == "web1");
    let address = web1.unwrap().addresses[0].to_string();
    drop(other_daemon);
    // Like a firewall, this socket swallows all packets. A closed port times out too.
    let _firewall = UdpSocket::bind(&address);
    let incomplete = voter.hivemind(&[
        "backup",
        "--force",
        voter.path("cluster.backup").to_str().unwrap(),
    ]);
    assert!(
        incomplete.status == 1 && voter.path("cluster.backup.incomplete").exists(),
        "{incomplete:?}"
    );
    assert_eq!(
        std::fs::read(voter.path("cluster.backup")).unwrap(),
        saved,
        "the last complete backup stays"
    );
    let logged = daemon.wait_for_log("cannot fetch a region for a backup");
    for message in [&incomplete.stderr, &logged] {
        for fact in ["web1", address.as_str(), "UDP", "timed out", "firewall"] {
            assert!(message.contains(fact), "no {fact} in: {message}");
        }
    }
    region(&["delete", "eu", "--yes"]).success();
    let missing = voter.hivemind(&["kv", "get", "settings/colour", "--region", "eu"]);
    assert!(
        missing.status == 1 && missing.stderr.contains("region eu does not exist"),
        "{missing:?}"
    );
}

#[test]
fn a_host_takes_part_in_a_region_only_if_its_admission_allows_it() {
    let (voter, _daemon) = Host::first_voter();
    voter
        .hivemind(&["region", "create", "eu", "--voters", "1"])
        .success();
    let token = voter.create_token(&["--roles", "host", "--uses", "2"]);
    let refused = Host::new().join(&["--regions", "eu", &token], "web2");
    assert!(
        refused.status == 1 && refused.stderr.contains("eu"),
        "{refused:?}"
    );

    let host = Host::new();
    host.join(&[&token], "web1").success();
    host.start_daemon().stop();
    host.edit_settings("# regions = []", "regions = [\"eu\"]");
    let _other_daemon = host.start_daemon();
    let advice = "hivemind member set web1 --roles host --regions eu";
    voter.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains(advice)
    });
    let region: Region = voter.hivemind(&["region", "show", "eu", "--json"]).json();
    assert!(region.hosts.is_empty() && !region.ready, "{region:?}");
    voter
        .hivemind(&advice.split(' ').skip(1).collect::<Vec<_>>())
        .success();
    voter.poll(&["region", "show", "eu"], |region: &Region| region.ready);
}

#[test]
fn roles_and_regions_of_a_host_change_independently() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--roles", "host", "--regions", "eu", "--uses", "2"]);
    let host = Host::new();
    host.join(&["--regions", "eu", &token], "web1").success();
    let set = |options: &[&str]| {
        let result: PermissionsResult = voter
            .hivemind(&[&["member", "set", "web1", "--json"], options].concat())
            .json();
        result.roles
    };
    assert_eq!(
        set(&["--roles", "host,nginx"]),
        ["host", "nginx", "region-eu"]
    );
    assert_eq!(set(&["--no-regions"]), ["host", "nginx"]);
    assert_eq!(
        set(&["--regions", "eu,us"]),
        ["host", "nginx", "region-eu", "region-us"]
    );
    assert_eq!(
        set(&["--roles", "host,nginx,region-eu"]),
        ["host", "nginx", "region-eu"]
    );
    let _other_daemon = host.start_daemon();
    assert_eq!(set(&["--roles", "host"]), ["host", "region-eu"]);
    let shown = [
        "members",
        "members --all",
        "token list",
        "history web1",
        "member set web1 --roles host",
        "member set web1 --no-regions",
    ];
    let outputs = shown.map(|command| voter.hivemind(&command.split(' ').collect::<Vec<_>>()));
    for output in outputs.into_iter().chain([host.hivemind(&["status"])]) {
        let text = output.stdout + &output.stderr;
        assert!(
            text.to_lowercase().contains("region") && !text.contains("region-eu"),
            "{text}"
        );
    }
}
