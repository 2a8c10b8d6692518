//! The registry on a ship: what it caches, and what its applications announce without the voters.

use hivemind_api::model::Status;
use hivemind_test_support::dns::addresses;
use hivemind_test_support::host::{Host, free_port, instance, send, try_send};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait;

/// A ship with one host, which is a DNS server.
struct Ship {
    host: Host,
    port: u16,
}

impl Ship {
    fn join(voter: &Host, grants: &[&str]) -> (Ship, Process) {
        let ship = Ship {
            host: Host::new(),
            port: free_port(),
        };
        let mut options = vec!["--roles", "host,dns_processor"];
        options.extend(grants.iter().flat_map(|grant| ["--grant", *grant]));
        let token = voter.create_token(&options);
        let listen = format!("dns_processor.listen=127.0.0.1:{}", ship.port);
        ship.host
            .join(
                &[
                    &token,
                    "--roles",
                    "host,dns_processor",
                    "--site",
                    "aurora",
                    "--behind-nat",
                    "--set",
                    &listen,
                ],
                "ship1",
            )
            .success();
        let daemon = ship.host.start_daemon();
        std::fs::write(
            ship.host.path("hosts.d/ship1.toml"),
            "addresses = [\"192.168.1.2\"]\n",
        )
        .unwrap();
        (ship, daemon)
    }

    fn wait_for_dns(&self, service: &str, expected: &[&str]) {
        let found = || addresses(self.port, &format!("{service}.service.hive"));
        wait::until(
            || format!("{service} has {:?}, not {expected:?}", found()),
            || (found()? == expected).then_some(()),
        );
    }

    fn wait_for_keys(&self, count: u64) {
        self.host.poll(&["status"], |status: &Status| {
            status.table_copies.iter().any(|copy| copy.keys == count)
        });
    }
}

fn wait_for_status(host: &Host, method: &str, path: &str, body: &str, expected: u16) {
    let answer = || try_send(&host.path("data/hivemind.sock"), method, path, body);
    wait::until(
        || format!("{method} {path} returns {:?}", answer()),
        || (answer()?.0 == expected).then_some(()),
    );
}

#[test]
fn a_dns_server_copies_an_application_only_after_a_program_has_read_it() {
    let (voter, _daemon) = Host::first_voter();
    for name in ["read", "unread"] {
        send(
            &voter,
            "PUT",
            &format!("/app/{name}"),
            &format!(r#"{{"name":"{name}","config":1}}"#),
        );
    }
    send(&voter, "POST", "/srv/dm/leader?ttl=1h", r#"{"name":"a"}"#);
    send(&voter, "PUT", "/srv/web/a", &instance("a", "192.0.2.9:80"));
    let (ship, _ship_daemon) = Ship::join(&voter, &["read global/registry"]);
    ship.wait_for_dns("web", &["192.0.2.9"]);
    ship.wait_for_keys(1);
    for path in ["/srv", "/srv/dm", "/srv/web/a", "/app/read"] {
        wait_for_status(&ship.host, "GET", path, "", 200);
    }
    ship.wait_for_keys(2);
}

#[test]
fn a_ship_serves_announcements_across_a_restart_and_commits_them_when_the_voters_return() {
    let (voter, daemon) = Host::first_voter();
    let grants = [
        "read global/registry/srv",
        "write global/registry/srv/radar",
        "write global/registry/srv/sonar",
    ];
    let (ship, ship_daemon) = Ship::join(&voter, &grants);
    // A grant on a path cannot create the table.
    send(&voter, "PUT", "/srv/web/a", &instance("a", "192.0.2.9:80"));
    let body = instance("one", "http://user:secret@localhost:5000/");
    wait_for_status(&ship.host, "PUT", "/srv/radar/one?ttl=1h", &body, 200);
    ship.wait_for_dns("radar", &["192.168.1.2"]);

    drop(daemon);
    wait_for_status(&ship.host, "PUT", "/srv/sonar/one?ttl=1h", &body, 202);
    wait_for_status(&ship.host, "PUT", "/srv/radar/one?ttl=1s", &body, 202);
    wait_for_status(&ship.host, "PUT", "/srv/web/one?ttl=1h", &body, 403);
    ship.wait_for_dns("sonar", &["192.168.1.2"]);
    let config = send(&ship.host, "GET", "/api/v1/configs/ship1", "");
    assert!(
        config.contains("srv/sonar/one") && !config.contains("secret"),
        "{config}"
    );

    drop(ship_daemon);
    let _ship_daemon = ship.host.spawn_daemon(&[]);
    wait_for_status(&ship.host, "GET", "/srv/sonar/one", "", 200);
    wait_for_status(&ship.host, "GET", "/srv/radar/one", "", 404);
    ship.wait_for_dns("sonar", &["192.168.1.2"]);
    ship.wait_for_dns("radar", &[]);

    let _daemon = voter.start_daemon();
    wait_for_status(&voter, "GET", "/srv/sonar/one", "", 200);
    wait_for_status(&voter, "GET", "/srv/radar/one", "", 404);
    assert!(send(&voter, "GET", "/srv/sonar/one", "").contains("user:secret"));
}
