//! A lasting problem is visible wherever people look.

use std::io::{Read as _, Write as _};
use std::os::unix::net::UnixStream;
use std::path::Path;

use hivemind_test_support::host::Host;
use hivemind_test_support::wait::{TIMEOUT, until};

/// Sends a GET request to a host's Unix socket, and returns the response.
fn get(host: &Host, path: &str) -> String {
    let mut stream =
        UnixStream::connect(Path::new(&host.data_dir()).join("hivemind.sock")).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    write!(stream, "GET {path} HTTP/1.0\r\n\r\n").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response
}

#[test]
fn a_wrong_host_file_is_shown_in_all_places_until_it_is_removed() {
    let (voter, _voter_daemon) = Host::first_voter();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    let web_daemon = web.start_daemon();
    let file = web.path("hosts.d/wrong.toml");
    let outputs = || {
        let commands = [
            (&voter, &["problems"][..]),
            (&voter, &["history", "web1"]),
            (&web, &["status"]),
            (&web, &["doctor"]),
        ];
        let pages = ["/", "/api/v1/problems"].map(|path| get(&voter, path));
        commands
            .map(|(host, command)| host.hivemind(command).report())
            .into_iter()
            .chain(pages)
            .collect::<Vec<_>>()
    };
    for count in [1, 0] {
        let changed = if count == 1 {
            std::fs::write(&file, "prot = 81\n")
        } else {
            std::fs::remove_file(&file)
        };
        changed.unwrap();
        let is_shown = |output: &String| output.contains("wrong.toml:1");
        until(
            || format!("{:#?}", outputs()),
            || {
                outputs()
                    .iter()
                    .all(|output| is_shown(output) == (count == 1))
                    .then_some(())
            },
        );
        let id = "host/web1/file/wrong.toml";
        let has_id = |host: &&Host| {
            host.hivemind(&["problems", "--json"]).stdout.contains(id) == (count == 1)
        };
        until(
            || format!("{:#?}", outputs()),
            || [&voter, &web].iter().all(has_id).then_some(()),
        );
        let metric = format!("hivemind_problems{{kind=\"role\"}} {count}\n");
        until(
            || get(&web, "/metrics"),
            || get(&web, "/metrics").contains(&metric).then_some(()),
        );
    }
    // A member that does not run has a time.
    web_daemon.stop();
    let members = || voter.hivemind(&["members", "--all"]).success();
    until(members, || {
        members()
            .lines()
            .any(|line| line.starts_with("web1") && line.ends_with('Z'))
            .then_some(())
    });
}
