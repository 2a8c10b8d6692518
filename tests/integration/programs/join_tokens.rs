//! `hivemind token` and `hivemind join`.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use hivemind_api::model::{Token, Tokens};
use hivemind_test_support::host::Host;
use hivemind_test_support::time_limit::TimedChild as _;

fn find_token(host: &Host, label: &str) -> Token {
    let tokens: Tokens = host.hivemind(&["token", "list", "--json"]).json();
    tokens
        .tokens
        .into_iter()
        .find(|token| token.label == label)
        .unwrap()
}

#[test]
fn a_token_for_an_unknown_role_is_created_with_a_warning() {
    let (voter, _daemon) = Host::first_voter();
    let unknown = voter.hivemind(&["token", "create", "--roles", "hots", "--label", "odd"]);
    assert!(
        unknown.status == 0
            && unknown.stderr.contains("`hots`")
            && unknown.stderr.contains("`host`"),
        "{unknown:?}"
    );
    let known = voter.hivemind(&["token", "create", "--roles", "host,observer"]);
    assert!(
        known.status == 0 && !known.stderr.contains('`'),
        "{known:?}"
    );
    let kinds = find_token(&voter, "odd").section_kinds;
    assert_eq!(
        (&kinds[0].publishes, &kinds[0].subscribes),
        (&None, &None),
        "a role of another program may use any kind"
    );
}

#[test]
fn a_token_limits_the_section_kinds_of_other_programs_and_not_of_builtin_roles() {
    let (voter, _daemon) = Host::first_voter();
    voter.create_token(&[
        "--roles",
        "upstreams,dns_processor",
        "--subscribes",
        "host,service",
        "--label",
        "limited",
    ]);
    let [upstreams, dns] = find_token(&voter, "limited")
        .section_kinds
        .try_into()
        .unwrap();
    assert_eq!(
        upstreams.subscribes,
        Some(vec!["host".to_owned(), "service".to_owned()])
    );
    assert_eq!(
        (
            dns.publishes.as_deref(),
            dns.subscribes.map(|kinds| kinds.len())
        ),
        (Some([].as_slice()), Some(3))
    );
}

#[test]
fn invalid_token_options_are_usage_errors() {
    let (voter, _daemon) = Host::first_voter();
    for options in [
        ["--roles", "host,host"],
        ["--roles", "a b"],
        ["--ttl", "400d"],
        ["--ttl", "0s"],
        ["--ttl", "1"],
        ["--label", ""],
        ["--subscribes", "dns"],
    ] {
        let output = voter.hivemind(&[&["token", "create"], options.as_slice()].concat());
        assert_eq!(output.status, 2, "{options:?}: {output:?}");
    }
}

#[test]
fn an_invalid_token_is_a_usage_error_and_leaves_no_settings_file() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--roles", "host"]);
    let host = Host::new();
    let other_character = if &token[20..21] == "_" { "-" } else { "_" };
    for invalid in [
        "hello",
        &token[..60],
        &token.replace(&token[20..21], other_character),
    ] {
        assert_eq!(host.join(&[invalid], "web1").status, 2, "{invalid}");
    }
    let other_role = host.join(&[&token, "--roles", "observer"], "web1");
    assert!(
        other_role.status == 1 && other_role.stderr.contains("observer"),
        "the token admits only hosts: {other_role:?}"
    );
    assert!(!host.path("node.toml").exists());
}

#[test]
fn a_token_is_read_from_standard_input_and_works_only_once() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&[]);
    let host = Host::new();
    host.hivemind_with_input(
        &[
            "join",
            "-",
            "--name",
            "web1",
            "--listen",
            "127.0.0.1:0",
            "--data-dir",
            &host.data_dir(),
        ],
        &token,
    )
    .success();
    assert_eq!(Host::new().join(&[&token], "web2").status, 1);
}

#[test]
fn a_revoked_token_admits_no_host() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--uses", "5", "--label", "second"]);
    let id = find_token(&voter, "second").id;
    let revoked = voter.hivemind(&["token", "revoke", &id[..10]]).success();
    assert!(
        revoked.contains(&id[..12]) && revoked.contains("second"),
        "{revoked}"
    );
    assert_eq!(Host::new().join(&[&token], "web2").status, 1);
    assert_eq!(
        voter.hivemind(&["token", "revoke", "zz"]).status,
        1,
        "no such id"
    );
}

#[test]
fn an_expired_token_admits_no_host() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--ttl", "1s", "--uses", "2000"]);
    let mut hosts = (0..2_000).map(|number| (Host::new(), format!("web{number}")));
    let refused = hosts.find_map(|(host, name)| {
        let output = host.join(&[&token], &name);
        (output.status != 0).then_some((host, output))
    });
    let (host, output) = refused.unwrap();
    assert_eq!(output.status, 1, "{output:?}");
    assert!(!host.path("node.toml").exists());
}

#[test]
fn join_reports_the_addresses_that_do_not_answer() {
    let (voter, daemon) = Host::first_voter();
    let token = voter.create_token(&[]);
    drop(daemon);
    let host = Host::new();
    let mut join = host.hivemind_command();
    join.args([
        "join",
        &token,
        "--name",
        "web1",
        "--listen",
        "127.0.0.1:0",
        "--data-dir",
        &host.data_dir(),
    ])
    .stderr(Stdio::piped());
    let mut join = join.spawn().unwrap();
    let lines = BufReader::new(join.timed_stderr())
        .lines()
        .map(Result::unwrap);
    // The first message names the addresses, and a second one follows after some seconds without a
    // response.
    assert_eq!(
        lines
            .filter(|line| line.contains("127.0.0.1:"))
            .take(2)
            .count(),
        2
    );
    join.kill().unwrap();
    join.timed_wait();
}
