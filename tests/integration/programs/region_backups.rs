//! The CLI saves, restores and recovers a region of either content. The voters of the cluster are
//! daemons.

use hivemind_test_support::content::Content;
use hivemind_test_support::for_each_content;
use hivemind_test_support::host::Host;
use hivemind_test_support::process::Process;
use serde_json::Value;

use crate::backup_files::tool;

for_each_content!(
    a_restored_region_is_in_the_next_backup_and_reaches_new_hosts,
    the_folders_of_crashed_hosts_give_a_copy_that_can_be_recovered,
    a_backup_of_one_region_brings_it_back_and_changes_nothing_else,
);

/// Restores the file `saved` of a host on a new one.
fn restore(host: &Host, options: &[&str]) -> (Host, Process) {
    tool(host, "backup verify saved").success();
    let file = host.path("saved");
    let arguments = [
        "restore",
        file.to_str().unwrap(),
        "--without-key",
        "--yes",
        "--http-listen",
        "127.0.0.1:0",
    ];
    let new = Host::new();
    new.set_up(&[&arguments[..], options].concat()).success();
    let daemon = new.start_daemon();
    (new, daemon)
}

fn assert_new_host_gets_key(content: Content, voter: &Host, key: &str) {
    let joined = content.join(voter, "db2");
    joined.put("new");
    assert!(joined.has(key));
    let has_moved = |list: &Value| {
        list["copies"]
            .as_array()
            .unwrap()
            .iter()
            .map(|copy| copy["host"].as_str())
            .eq([Some("db2")])
    };
    let list = voter.poll(&["region", "copies", "eu"], has_moved);
    assert_eq!(
        list["copies"][0]["state_machine"],
        content == Content::StateMachine
    );
}

fn a_restored_region_is_in_the_next_backup_and_reaches_new_hosts(content: Content) {
    let (voter, daemon) = Host::first_voter();
    content.create(&voter, 1);
    let mut host = content.join(&voter, "db1");
    host.put("old");
    tool(&voter, "backup saved").success();
    host.kill();
    daemon.kill();

    let (first, daemon) = restore(&voter, &["--all-hosts-lost"]);
    first.poll(&["region", "copies", "eu"], |list: &Value| {
        list["copies"][0]["set_aside"] == false
    });
    tool(&first, "backup saved").success();
    daemon.kill();
    let (second, _daemon) = restore(&first, &["--all-hosts-lost"]);
    assert_new_host_gets_key(content, &second, "old");
}

fn the_folders_of_crashed_hosts_give_a_copy_that_can_be_recovered(content: Content) {
    let (voter, daemon) = Host::first_voter();
    content.create(&voter, 1);
    let mut host = content.join(&voter, "db1");
    host.put("in-log");
    voter.poll(&["region", "show", "eu"], |region: &Value| {
        region["ready"] == true
    });
    host.kill();
    daemon.kill();
    assert_eq!(
        tool(&voter, "backup saved --data-dir data").status,
        1,
        "the region is missing"
    );
    let saved: Value = tool(
        &voter,
        &format!(
            "backup saved --json --data-dir data --data-dir {}",
            host.host.data_dir()
        ),
    )
    .json();
    assert_eq!(saved["warnings"], Value::Null);
    tool(
        &voter,
        &format!(
            "backup one --region eu --data-dir data --data-dir {}",
            host.host.data_dir()
        ),
    )
    .success();
    assert_eq!(
        tool(&voter, "backup verify one --json").json::<Value>()["region"],
        "eu"
    );

    let (first, daemon) = restore(&voter, &[]);
    daemon.stop();
    tool(&first, "backup saved --data-dir data").success();
    let (second, _daemon) = restore(&first, &[]);
    tool(&second, "region recover eu --yes").success();
    assert_new_host_gets_key(content, &second, "in-log");
}

fn a_backup_of_one_region_brings_it_back_and_changes_nothing_else(content: Content) {
    let (voter, _daemon) = Host::first_voter();
    content.create(&voter, 1);
    let mut host = content.join(&voter, "db1");
    host.put("saved");
    // A busy machine can mark the host as failed for a moment.
    let fetched = voter.path("fetched");
    voter.poll(
        &["backup", fetched.to_str().unwrap(), "--region", "eu"],
        |_: &Value| true,
    );
    host.kill();
    assert_eq!(
        tool(&voter, "backup verify fetched --json").json::<Value>()["region"],
        "eu"
    );
    for refused in [
        "restore fetched --without-key --yes",
        "region recover us --from fetched --yes",
        "backup other --region global",
    ] {
        assert_eq!(tool(&voter, refused).status, 1, "{refused}");
    }

    tool(&voter, "kv set later 1").success();
    tool(&voter, "region delete eu --yes").success();
    // Otherwise, the next command waits until the failure of this host is known.
    voter.poll(&["member", "delete", "db1", "--yes"], |_: &Value| true);
    tool(&voter, "region recover eu --from fetched --yes").success();
    assert_new_host_gets_key(content, &voter, "saved");
    tool(&voter, "kv show later").success();
}
