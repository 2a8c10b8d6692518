//! `hivemind init` and `hivemind join` with a settings file that exists, for example from Ansible.

use hivemind_api::model::{Member, Members};
use hivemind_test_support::host::{Host, free_port};

fn member(host: &Host, name: &str) -> Member {
    let members: Members = host.hivemind(&["members", "--json"]).json();
    members
        .members
        .into_iter()
        .find(|member| member.name == name)
        .unwrap()
}

/// The settings of a node on loopback, in the directory of its host.
fn settings(host: &Host, name: &str, more: &str) -> String {
    let port = free_port();
    let data = host.data_dir();
    let http = "[http]\nlisten = \"127.0.0.1:0\"";
    format!(
        "# by hand\nname = \"{name}\"\nlisten = \"127.0.0.1:{port}\"\ndata_dir = \"{data}\"\n{more}\n{http}\n"
    )
}

#[test]
fn a_host_joins_as_its_settings_file_says_and_keeps_the_file() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--roles", "host,observer", "--voter", "--uses", "5"]);
    let web = Host::new();
    let folder = web.path("srv/hosts.d");
    let roles = format!(
        "voter = true\nroles.observer = {{}}\nroles.host.folder = \"{}\"",
        folder.display()
    );
    let text = settings(&web, "web1", &roles);
    web.write_settings(&text);
    web.hivemind(&["join", &token]).success();
    assert_eq!(web.read_settings(), text);
    let daemon = web.start_daemon();
    let joined = member(&voter, "web1");
    assert!(
        joined.voter_eligible && joined.roles.len() == 2 && folder.exists(),
        "{joined:?}"
    );

    // What the messages advise after a membership has ended.
    voter
        .hivemind(&["evict", "web1", "--keep-token", "--yes"])
        .success();
    daemon.wait();
    assert_eq!(
        web.hivemind(&["join", &token]).status,
        1,
        "the folder has the data of the former member"
    );
    std::fs::remove_dir_all(web.path("data")).unwrap();
    web.hivemind(&["join", &token]).success();
    let _daemon = web.start_daemon();
    assert_ne!(member(&voter, "web1").id, joined.id);
}

#[test]
fn options_that_contradict_the_settings_file_are_refused_before_the_token_is_used() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&[]);
    let web = Host::new();
    let text = settings(
        &web,
        "web1",
        &format!(
            "voter = false\nroles.host = {{ folder = {:?}, zones = ['hive.'] }}",
            web.path("hosts.d")
        ),
    );
    web.write_settings(&text);
    for (options, setting) in [
        (&["--name", "web2"][..], "name"),
        (&["--voter"], "voter"),
        (&["--listen", "127.0.0.1:1"], "listen"),
        (&["--data-dir", "/nowhere"], "data_dir"),
        (&["--set", "host.zones=example."], "roles"),
    ] {
        let output = web.hivemind(&[&["join", &token], options].concat());
        assert!(
            output.status == 2 && output.stderr.contains(setting),
            "{options:?}: {output:?}"
        );
    }
    web.hivemind(&[
        "join",
        &token,
        "--name",
        "web1",
        "--roles",
        "observer",
        "--set",
        "host.zones=hive.",
    ])
    .success();
    let _web_daemon = web.start_daemon();
    assert_eq!(
        member(&voter, "web1").roles.len(),
        2,
        "the roles of the file and of the option add up"
    );
    assert_eq!(web.read_settings(), text);
}

#[test]
fn a_cluster_is_created_from_an_existing_settings_file() {
    let host = Host::new();
    host.write_settings(&settings(&host, "eu1", "voter = false"));
    assert_eq!(
        host.hivemind(&["init", "--name", "eu1"]).status,
        2,
        "the first node is a voter"
    );
    let text = settings(&host, "eu1", "voter = true");
    host.write_settings(&text);
    host.hivemind(&["init", "--name", "eu1"]).success();
    assert_eq!(host.read_settings(), text);
    let _daemon = host.start_daemon();
}

#[test]
fn init_creates_no_second_cluster_beside_a_running_seed() {
    let (voter, _daemon) = Host::first_voter();
    let seed = member(&voter, "eu1").addresses[0].to_string();
    let host = Host::new();
    host.write_settings(&settings(&host, "eu2", &format!("seeds = [\"{seed}\"]")));
    let refused = host.hivemind(&["init"]);
    assert!(
        refused.status == 1 && refused.stdout.is_empty() && refused.stderr.contains(&seed),
        "{refused:?}"
    );
    assert_eq!(std::fs::read_dir(host.data_dir()).unwrap().count(), 0);
    host.hivemind(&["join", &voter.create_token(&[])]).success();
}
