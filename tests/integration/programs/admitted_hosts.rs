//! Hosts that were admitted with a join token, members or not.

use std::io::{Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::path::Path;

use hivemind_api::model::{AdmittedHost, Status, Tokens};
use hivemind_daemon::ExitStatus;
use hivemind_test_support::host::Host;
use hivemind_test_support::wait::TIMEOUT;
use serde::Deserialize;

/// The part of `hivemind members --all --json` about hosts that are not members.
#[derive(Deserialize)]
struct AllHosts {
    absent: Vec<AdmittedHost>,
}

/// Sends a POST request to a host's Unix socket, and returns the response.
fn post(host: &Host, path: &str, body: &str) -> String {
    let mut stream =
        UnixStream::connect(Path::new(&host.data_dir()).join("hivemind.sock")).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let head = format!(
        "Host: localhost\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: {}",
        body.len()
    );
    write!(stream, "POST {path} HTTP/1.1\r\n{head}\r\n\r\n{body}").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[test]
fn an_admitted_host_that_never_started_is_listed_until_it_is_evicted() {
    let (voter, _daemon) = Host::first_voter();
    let admitted = || {
        voter
            .hivemind(&["members", "--all", "--json"])
            .json::<AllHosts>()
            .absent
    };
    let token = voter.create_token(&["--roles", "host", "--uses", "3"]);
    assert!(admitted().is_empty());
    let host = Host::new();
    host.join(&[&token], "burn").success();
    assert_eq!(
        admitted()
            .iter()
            .map(|one| (one.name.as_str(), one.roles.len(), one.voter))
            .collect::<Vec<_>>(),
        [("burn", 1, false)]
    );
    assert_eq!(
        Host::new().join(&[&token], "burn").status,
        1,
        "the name belongs to the admitted key"
    );

    let response = post(&voter, "/api/v1/members/burn/evict", "{\"id\": \"1.9\"}");
    assert!(
        response.starts_with("HTTP/1.1 404 "),
        "a request for a member id must not evict a host without one: {response}"
    );
    assert_eq!(admitted().len(), 1);
    voter.hivemind(&["evict", "burn", "--yes"]).success();
    assert!(admitted().is_empty());
    let events = voter.hivemind(&["events"]).success();
    assert!(
        events
            .lines()
            .any(|line| line.contains("member=burn") && line.contains("reason=evicted")),
        "{events}"
    );
    assert_eq!(
        voter.hivemind(&["evict", "burn", "--yes"]).status,
        1,
        "already evicted"
    );
    assert_eq!(
        host.run_daemon().status,
        ExitStatus::NotAMember as i32,
        "its key is revoked"
    );
    assert_eq!(
        Host::new().join(&[&token], "burn").status,
        1,
        "its token is revoked"
    );
    Host::new()
        .join(&[&voter.create_token(&[])], "burn")
        .success();
}

#[test]
fn an_evicted_host_cannot_come_back_with_its_join_token_unless_the_operator_keeps_it() {
    let (voter, _daemon) = Host::first_voter();
    for (keep, returns) in [(&["--keep-token"][..], true), (&[], false)] {
        let token = voter.create_token(&["--uses", "5"]);
        let web = Host::new();
        let other = Host::new();
        let (name, other_name) = if returns {
            ("web1", "web2")
        } else {
            ("web3", "web4")
        };
        web.join(&[&token], name).success();
        other.join(&[&token], other_name).success();
        let _web_daemon = web.start_daemon();
        let evicted = voter.hivemind(&[&["evict", name, "--yes"], keep].concat());
        assert!(
            evicted.status == 0 && evicted.stderr.contains(other_name),
            "it names the other hosts: {evicted:?}"
        );
        assert_eq!(Host::new().join(&[&token], name).status == 0, returns);
        let tokens: Tokens = voter.hivemind(&["token", "list", "--json"]).json();
        assert_eq!(tokens.tokens.len(), 1, "the kept one");
    }
}

#[test]
fn a_member_that_lost_its_certificate_can_enroll_again() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--roles", "host", "--uses", "3"]);
    let web = Host::new();
    web.join(&[&token], "web1").success();
    let daemon = web.start_daemon();
    let before: Status = web.hivemind(&["status", "--json"]).json();
    daemon.stop();

    let settings = web.read_settings();
    std::fs::remove_file(web.path("node.toml")).unwrap();
    assert_eq!(
        web.join(&[&token], "web1").status,
        1,
        "the certificate is still there"
    );
    std::fs::remove_file(Path::new(&web.data_dir()).join("certificate.pem")).unwrap();
    assert_eq!(
        web.join(&[&token], "web2").status,
        1,
        "the data belongs to web1"
    );
    web.join(&[&token], "web1").success();
    web.write_settings(&settings);
    let _daemon = web.start_daemon();
    let after: Status = web.hivemind(&["status", "--json"]).json();
    assert_eq!(after.id, before.id, "the same member");
}
