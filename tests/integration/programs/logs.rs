//! `hivemind logs`.

use std::os::unix::net::UnixDatagram;

use hivemind_test_support::host::Host;
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::until;
use serde_json::Value;

#[test]
fn messages_are_selected_and_followed() {
    let host = Host::new();
    host.init().success();
    let socket = host.path("syslog.sock");
    host.edit_settings(
        "\n[syslog]\n",
        &format!("\n[syslog]\nlisten = [\"system={}\"]\n", socket.display()),
    );
    let _daemon = host.start_daemon();
    let client = UnixDatagram::unbound().unwrap();
    let send = |message: &[u8]| {
        until(
            || "the socket exists".to_owned(),
            || client.send_to(message, &socket).ok(),
        )
    };
    assert_eq!(host.hivemind(&["logs"]).success(), "");
    let (_follower, mut followed, mut notes) = Process::with_lines(
        host.hivemind_command()
            .args(["logs", "--follow", "--grep", "last"]),
    );
    assert!(notes.next().unwrap().unwrap().contains("syslog.listen"));
    send(b"<187>Dec 24 16:40:01 web1 nginx: upstream Timed out");
    send(b"<86>Dec 24 16:40:02 db1 (sd-pam)[812]: two\nlines \x1b[2J\xff");
    send(b"<12>1 - - - - - [a k=\"v\"] the last one");
    assert!(
        followed
            .next()
            .unwrap()
            .unwrap()
            .ends_with("Z warning eu1 system: [a k=\"v\"] the last one")
    );

    let logs = |options: &str| {
        host.hivemind(
            &[
                &["logs"],
                &options.split_whitespace().collect::<Vec<_>>()[..],
            ]
            .concat(),
        )
    };
    assert!(
        logs("--host db1")
            .success()
            .ends_with("Z info    db1 (sd-pam)[812]: two\n    lines \\u{1b}[2J\\xff\n")
    );
    for (options, expected) in [
        ("", "upstream two the"),
        ("--host web*,db?", "upstream two"),
        ("--host eu1", "upstream two the"),
        ("--program NGINX --since yesterday", "upstream"),
        ("--grep k=\"v", "the"),
        ("--level warning", "upstream the"),
        ("--level error --since 1h30m", "upstream"),
        ("--since 2100-01-01", ""),
        ("--grep timed", "upstream"),
        ("--grep Last", ""),
        ("-n 2", "two the"),
    ] {
        let first_word = |line| {
            serde_json::from_str::<Value>(line).unwrap()["message"]
                .as_str()
                .unwrap()
                .split_whitespace()
                .next()
                .unwrap()
                .to_owned()
        };
        assert_eq!(
            logs(&format!("--json {options}"))
                .success()
                .lines()
                .map(first_word)
                .collect::<Vec<_>>()
                .join(" "),
            expected,
            "{options}"
        );
    }
    assert_eq!(
        [
            logs("--level loud").status,
            logs("--since 10").status,
            logs("--since soon").status
        ],
        [2, 2, 2]
    );
}
