//! `--demo`, and the features of the README in it.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::os::unix::net::UnixDatagram;

use hivemind_test_support::dns::resolve_until;
use hivemind_test_support::lite::Lite;
use hivemind_test_support::wait::TIMEOUT;

fn post(address: &str, path: &str) {
    let mut server = TcpStream::connect(address).unwrap();
    server.set_read_timeout(Some(TIMEOUT)).unwrap();
    write!(server, "POST {path} HTTP/1.1\r\nHost: test\r\n\r\n").unwrap();
    let mut status = [0; 12];
    server.read_exact(&mut status).unwrap();
    assert_eq!(&status, b"HTTP/1.1 200");
}

fn wait_for(lite: &mut Lite, command: &str, text: &str) {
    lite.wait_for_output(command, |output| output.contains(text).then_some(()));
}

/// Types the three printed rollouts.
fn roll_out_and_back(lite: &mut Lite) {
    let mut roll_out = |words: &str, status: u8, deployed: usize, in_rotation: &[&str]| {
        let start = format!("  hivemind {words} ");
        // Waiting for a second passing check would only make the test slower.
        let command =
            format!("{start}{}", lite.printed(&start)).replace(" -- ", " --min-healthy 0 -- ");
        let output = lite.output_of(&format!("{command} 2>&1; echo status $?"));
        assert!(output.contains(&format!("\nstatus {status}\n")), "{output}");
        assert_eq!(output.matches("| deployed ").count(), deployed, "{output}");
        assert!(!output.contains("warning"), "{output}");
        resolve_until(lite.dns("dns1"), "web.service.hive A", in_rotation);
    };
    let all = ["127.0.1.1", "127.0.1.2", "127.0.1.3"];
    let run = "run --rollout web --method deploy --drain-time 0";
    roll_out(&format!("{run} --"), 0, 3, &all);
    roll_out(&format!("{run} --healthy-timeout"), 1, 1, &all[1..]);
    roll_out("rollback web", 0, 3, &all);
}

#[test]
fn the_printed_things_to_try_work() {
    let mut lite = Lite::start(&["--demo"]);
    let dns = lite.dns("dns1");
    let resolve = |hosts: &[&str]| resolve_until(dns, "web.service.hive A", hosts);
    assert_eq!(
        lite.printed("  dig "),
        format!("@127.0.0.1 -p {} +short web.service.hive", dns.port())
    );
    resolve(&["127.0.1.1", "127.0.1.2", "127.0.1.3"]);
    let web1 = lite.printed("  curl -X POST http://").replace("/fail", "");
    roll_out_and_back(&mut lite);
    post(&web1, "/fail");
    resolve(&["127.0.1.2", "127.0.1.3"]);
    wait_for(
        &mut lite,
        "problems",
        "the health check of the service `web`",
    );
    post(&web1, "/recover");
    resolve(&["127.0.1.1", "127.0.1.2", "127.0.1.3"]);

    let [kill, services, stream, run] = [
        "kill",
        "hivemind services",
        "hivemind stream",
        "hivemind run --on",
    ]
    .map(|start| start.to_owned() + &lite.printed(&format!("  {start}")));
    lite.type_and_expect(&kill, "killed web2");
    resolve(&["127.0.1.1", "127.0.1.3"]);
    lite.wait_for_output(&services, |table| {
        table
            .lines()
            .any(|row| row.contains("web2") && row.contains("failed"))
            .then_some(())
    });
    wait_for(&mut lite, &stream, "billing");
    wait_for(&mut lite, &run, "db1");
    lite.quit();
}

#[test]
fn a_site_and_a_ship_serve_their_own_hosts_while_their_links_are_cut() {
    let mut lite = Lite::start(&["--demo", "--sites"]);
    let [oslo, bergen, aurora] = ["dns1", "dns2", "dns3"].map(|name| lite.dns(name));
    resolve_until(bergen, "web.near.hive A", &["127.0.1.2"]);
    resolve_until(oslo, "web.service.hive A", &["127.0.1.1", "127.0.1.2"]);

    lite.type_and_expect("isolate bergen aurora", "isolated bergen, aurora");
    wait_for(&mut lite, "members --site bergen", "cut off");
    wait_for(&mut lite, "history web2", "is cut off from the voters");
    wait_for(
        &mut lite,
        "hivemind leave web2 2>&1",
        "may have queued events",
    );
    for (dns, own) in [
        (oslo, "127.0.1.1"),
        (bergen, "127.0.1.2"),
        (aurora, "127.0.1.3"),
    ] {
        resolve_until(dns, "web.service.hive A", &[own]);
    }

    lite.type_and_expect("heal", "healed");
    resolve_until(oslo, "web.service.hive A", &["127.0.1.1", "127.0.1.2"]);
    lite.quit();
}

#[test]
fn the_features_of_the_readme_work_at_the_prompt_and_after_a_restart() {
    let data = tempfile::tempdir().unwrap();
    let arguments = ["--demo", "--data-dir", data.path().to_str().unwrap()];
    let mut lite = Lite::start(&arguments);
    for (command, text) in [
        ("kv show settings/colour", "blue"),
        (
            "kv set settings/colour 'dark green' && hivemind kv show settings/colour",
            "dark green",
        ),
        (
            "kv set --region eu a b && hivemind kv list --region eu",
            "a",
        ),
        ("stream watch orders --from start --count 1", "eu.created"),
        ("app show shop", "EUR"),
        (
            "srv set dm host1 http=http://localhost:1/ && hivemind srv list dm",
            "host1",
        ),
        (
            "hook create srv/dm first http://127.0.0.1:1/ && hivemind hook list",
            "127.0.0.1:1",
        ),
        ("token create", "hm1-"),
        ("lock job -- echo locked", "locked"),
        ("run --on 'web*' -- echo done", "web3"),
        ("logs", "billed order 1"),
        ("members --json", "\"members\""),
    ] {
        wait_for(&mut lite, command, text);
    }
    let syslog = lite.printed("voter1 takes syslog messages at ");
    UnixDatagram::unbound()
        .unwrap()
        .send_to(b"<11>backup: it has failed", syslog)
        .unwrap();
    wait_for(&mut lite, "logs --program backup", "it has failed");
    lite.output_of("drain web3");
    resolve_until(
        lite.dns("dns1"),
        "web.service.hive A",
        &["127.0.1.1", "127.0.1.2"],
    );
    lite.output_of("service create cache --port 6379");
    resolve_until(lite.dns("dns1"), "cache.service.hive A", &["127.0.0.1"]);
    wait_for(&mut lite, "hivemind status", "voter1");
    lite.quit();

    let mut lite = Lite::start(&arguments);
    wait_for(&mut lite, "kv show settings/colour", "dark green");
    wait_for(&mut lite, "run --on db1 -- echo again", "again");
    lite.quit();
}
