//! DNS answers follow the host files and the state of the cluster.

use std::collections::BTreeSet;
use std::fs;

use hivemind_test_support::blocking_http as http;
use hivemind_test_support::dns::{resolve, resolve_until, try_resolve};
use hivemind_test_support::lite::{Hosts, Lite, binary, examples, released};
use rustix::process::Signal;
use serde_json::Value;

const ZONES: [&str; 4] = ["--zone", "hive.", "--zone", "example.org."];

fn start(hosts: &Hosts, more: &[&str]) -> Lite {
    Lite::start(&[&["--hosts", hosts.dir()], &ZONES[..], more].concat())
}

fn small() -> Hosts {
    Hosts::new(&[
        (
            "web1.toml",
            "addresses = ['10.0.0.11']\n[[service]]\nname = 'web'\nport = 8080\n",
        ),
        (
            "web2.toml",
            "addresses = ['10.0.0.12']\n[[service]]\nname = 'web'\nport = 8080\n",
        ),
    ])
}

#[test]
fn both_dns_servers_answer_from_the_example_files() {
    let folder = examples();
    let lite = Lite::start(&[&["--hosts", folder.to_str().unwrap()], &ZONES[..]].concat());
    for server in [lite.dns("dns1"), lite.dns("dns2")] {
        assert_eq!(resolve(server, "web1.node.hive A"), ["10.0.0.11"]);
        assert_eq!(
            resolve(server, "web.service.hive A"),
            ["10.0.0.11", "10.0.0.12", "10.0.0.13"]
        );
        let services = [
            "1 1 8080 web1.node.hive.",
            "1 1 8080 web2.node.hive.",
            "1 1 8080 web3.node.hive.",
        ];
        assert_eq!(resolve(server, "_web._tcp.service.hive SRV"), services);
        assert_eq!(
            resolve(server, "+tcp blog.example.org CNAME"),
            ["web1.node.hive."]
        );
        assert_eq!(resolve(server, "nobody.node.hive A"), [""; 0]);
    }
    lite.quit();
}

#[test]
fn editing_adding_and_removing_files_changes_the_answers() {
    let hosts = small();
    let mut lite = start(&hosts, &["--voters", "1", "--dns", "1"]);
    let server = lite.dns("dns1");
    hosts.write("web1.toml", "addresses = ['10.0.0.99']\n");
    resolve_until(server, "web1.node.hive A", &["10.0.0.99"]);
    assert_eq!(resolve(server, "web.service.hive A"), ["10.0.0.12"]);
    hosts.write("db1.toml", "addresses = ['10.0.0.21']\n");
    resolve_until(server, "db1.node.hive A", &["10.0.0.21"]);
    hosts.write(
        "db1.toml",
        "addresses = ['10.0.0.21']\nservice = [{ name = 'my_db', port = 1, id = 'a', address = '10.0.0.22', tags = ['v1.2'] }]",
    );
    resolve_until(server, "v1.2.my_db.service.hive A", &["10.0.0.22"]);
    hosts.remove("db1.toml");
    resolve_until(server, "db1.node.hive A", &[]);
    lite.expect_message("db1 has left the cluster");

    hosts.write("web2.toml", "addresses = ['10.0.0.12']\nadress = 1\n");
    lite.expect_message("web2.toml:2: adress: ");
    lite.wait_for_output("status", |text| {
        text.contains("web2.toml:2: adress: ").then_some(())
    });
    assert_eq!(
        resolve(server, "web2.node.hive A"),
        ["10.0.0.12"],
        "the last valid version stays active"
    );
    hosts.write("web2.toml", "addresses = ['10.0.0.13']\n");
    resolve_until(server, "web2.node.hive A", &["10.0.0.13"]);

    hosts.write(
        "web1.toml",
        "[[dns]]\nname = 'blog.example.org'\ntype = 'CNAME'\ndata = 'web2.node.hive.'\n",
    );
    resolve_until(server, "blog.example.org CNAME", &["web2.node.hive."]);
    hosts.write(
        "web3.toml",
        "[[dns]]\nname = 'blog.example.org'\ntype = 'A'\ndata = '10.0.0.66'\n",
    );
    lite.wait_for_output("status", |text| {
        text.lines()
            .any(|line| line.contains("dns1: ") && line.contains("web3"))
            .then_some(())
    });
    hosts.remove("web3.toml");
    lite.wait_for_output("status", |text| {
        text.contains("problems   none").then_some(())
    });
    lite.quit();
}

#[test]
fn a_stopped_host_disappears_from_dns_and_returns_after_a_start() {
    let hosts = small();
    let mut lite = start(&hosts, &[]);
    let server = lite.dns("dns1");
    let first = lite.row("members", "web1")[1].clone();
    lite.type_and_expect("kill web1", "killed web1\n");
    lite.type_and_expect_error("kill web1", "error: web1 is not running");
    resolve_until(server, "web1.node.hive A", &[]);
    resolve_until(server, "web.service.hive A", &["10.0.0.12"]);
    lite.wait_for_output("members", |text| text.contains("killed").then_some(()));
    lite.type_and_expect("start web1", "started web1, member ");
    resolve_until(server, "web1.node.hive A", &["10.0.0.11"]);
    let second = lite.row("members", "web1")[1].clone();
    assert_ne!(
        first, second,
        "it was removed as failed, so it joined as a new member"
    );
    lite.type_and_expect_error("start web1", "error: web1 is already running");

    lite.type_and_expect("leave web1", "`start web1`");
    resolve_until(server, "web1.node.hive A", &[]);
    assert_eq!(
        lite.row("members", "web1")[1..],
        ["-", "host", &lite.row("members", "web1")[3], "left", "-"]
    );
    hosts.write("web1.toml", "addresses = ['10.0.0.14']\n");
    lite.expect_message("web1 is not running; `start web1` ");
    lite.type_and_expect("start web1", "started web1, member ");
    resolve_until(server, "web1.node.hive A", &["10.0.0.14"]);
    let events = lite.output_of("events");
    for event in [
        format!("web1 ({first}) was removed as failed"),
        format!("web1 ({second}) left the cluster"),
    ] {
        assert!(events.contains(&event), "{event} in\n{events}");
    }
    lite.quit();
}

#[test]
fn a_restarted_dns_server_answers_on_the_same_address() {
    let hosts = small();
    let mut lite = start(&hosts, &[]);
    let server = lite.dns("dns1");
    let member = lite.row("members", "dns1")[1].clone();
    lite.type_and_expect("kill dns1", "killed dns1\n");
    assert_eq!(try_resolve(server, "web1.node.hive A"), None);
    assert_eq!(resolve(lite.dns("dns2"), "web1.node.hive A"), ["10.0.0.11"]);
    lite.type_and_expect("start dns1", &format!("started dns1, member {member}\n"));
    resolve_until(server, "web1.node.hive A", &["10.0.0.11"]);
    lite.quit();
}

#[test]
fn without_a_majority_of_voters_dns_continues_and_the_status_is_degraded() {
    let hosts = small();
    let mut lite = start(&hosts, &[]);
    let server = lite.dns("dns1");
    assert!(lite.output_of("status").starts_with("cluster    ok\n"));
    lite.type_and_expect("isolate voter1 voter2", "`heal`");
    lite.wait_for_output("status", |text| {
        text.starts_with("cluster    degraded (").then_some(())
    });
    assert_eq!(
        resolve(server, "web.service.hive A"),
        ["10.0.0.11", "10.0.0.12"]
    );
    hosts.write("web1.toml", "addresses = ['10.0.0.99']\n");
    resolve_until(server, "web1.node.hive A", &["10.0.0.99"]);
    lite.type_and_expect_error("leave web1", "error: web1 cannot leave the cluster: ");
    lite.wait_for_output("members", |text| {
        text.lines()
            .any(|line| line.starts_with("voter1") && line.contains("isolated"))
            .then_some(())
    });
    lite.type_and_expect("heal", "healed");
    lite.wait_for_output("status", |text| {
        text.starts_with("cluster    ok\n").then_some(())
    });
    assert_eq!(resolve(server, "web1.node.hive A"), ["10.0.0.99"]);

    lite.type_and_expect("leave voter3", "`start voter3`");
    let started = lite.type_and_read("start voter3", "started voter3, member ");
    assert_eq!(
        started,
        lite.row("members", "voter3")[1],
        "a voter that has left joins as a new member"
    );
    lite.quit();
}

#[test]
fn a_restart_with_a_data_folder_keeps_the_members_and_config_versions() {
    let hosts = small();
    let data = tempfile::tempdir().unwrap();
    let home = data.path().join("home");
    let with_data = ["--data-dir", home.to_str().unwrap()];
    let ids = |lite: &mut Lite| -> Vec<String> {
        ["voter1", "voter2", "voter3", "dns1", "dns2", "web1", "web2"]
            .map(|name| lite.row("members", name)[1].clone())
            .into()
    };
    let seq = |lite: &mut Lite| -> u64 { lite.row("configs", "web1")[2].parse().unwrap() };
    let mut lite = start(&hosts, &with_data);
    hosts.write("web1.toml", "addresses = ['10.0.0.50']\n");
    resolve_until(lite.dns("dns1"), "web1.node.hive A", &["10.0.0.50"]);
    let members = ids(&mut lite);
    let version = seq(&mut lite);
    lite.quit();

    hosts.write("web2.toml", "addresses = ['10.0.0.60']\n");
    let mut lite = start(&hosts, &with_data);
    assert_eq!(ids(&mut lite), members);
    assert_eq!(resolve(lite.dns("dns1"), "web1.node.hive A"), ["10.0.0.50"]);
    resolve_until(lite.dns("dns1"), "web2.node.hive A", &["10.0.0.60"]);
    hosts.write("web1.toml", "addresses = ['10.0.0.51']\n");
    resolve_until(lite.dns("dns1"), "web1.node.hive A", &["10.0.0.51"]);
    assert!(seq(&mut lite) > version);
    // As after a power failure.
    lite.signal(Signal::KILL);
    lite.ended();
    let mut lite = start(&hosts, &with_data);
    assert_eq!(ids(&mut lite), members);
    lite.quit();
}

#[test]
fn a_temporary_data_folder_is_always_removed() {
    let hosts = small();
    let temporary = tempfile::tempdir().unwrap();
    let left = || fs::read_dir(temporary.path()).unwrap().count();
    let spawn = || {
        let mut command = binary();
        command.env("TMPDIR", temporary.path());
        command.args([
            "--hosts",
            hosts.dir(),
            "--voters",
            "1",
            "--dns",
            "1",
            "--dns-listen",
            "127.0.0.1:0",
            "--http-listen",
            "127.0.0.1:0",
        ]);
        Lite::spawn(command)
    };
    let mut lite = spawn();
    assert_eq!(left(), 1);
    lite.end_input();
    // The end of the input does not stop the cluster.
    resolve_until(lite.dns("dns1"), "web1.node.hive A", &["10.0.0.11"]);
    lite.signal(Signal::TERM);
    assert_eq!(lite.ended().0, Some(0));
    assert_eq!(left(), 0);

    let lite = spawn();
    lite.signal(Signal::KILL);
    lite.ended();
    assert_eq!(left(), 1, "a killed process cannot remove its folder");
    let lite = spawn();
    assert_eq!(left(), 1, "the next process removes it");
    lite.signal(Signal::INT);
    assert_eq!(lite.ended().0, Some(0));
    assert_eq!(left(), 0);

    let lite = spawn();
    lite.signal(Signal::HUP);
    assert_eq!(lite.ended().0, Some(0), "as when the terminal is closed");
    assert_eq!(left(), 0);
}

hivemind_test_support::test_each_release!(
    the_released_folder_continues_with_its_members_and_records
);

fn the_released_folder_continues_with_its_members_and_records(commit: &str) {
    let folder = released::unpack(commit);
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    // What lite itself stores. The tests of hivemind-node compare the formats of the nodes.
    let own_files = |data: &str| {
        released::sh(
            folder.path(),
            &format!("cd {data}; cat format; ls . ca; sed 's/:[0-9]*$//' addresses"),
        )
    };
    let released_files = own_files("data");
    let lite = Lite::start(
        &[
            &["--hosts", &path("hosts.d"), "--data-dir", &path("data")],
            &ZONES[..],
        ]
        .concat(),
    );
    let get = |path: &str| http::until::<Value>(lite.http(), path, |_| true);
    let line = |member: &Value| {
        format!(
            "{} {}",
            member["name"].as_str().unwrap(),
            member["public_key"].as_str().unwrap()
        )
    };
    let keys = fs::read_to_string(path("keys.txt")).unwrap();
    let keys: BTreeSet<String> = keys.lines().map(str::to_owned).collect();
    http::until::<Value>(lite.http(), "/api/v1/members", |list| {
        list["members"]
            .as_array()
            .unwrap()
            .iter()
            .map(line)
            .collect::<BTreeSet<_>>()
            == keys
    });
    assert_eq!(get("/api/v1/kv")["records"][0]["text"], "blue");
    assert_eq!(get("/app/shop")["config"]["port"], 5432);
    resolve_until(lite.dns("dns1"), "git.example.org A", &["10.0.0.51"]);
    lite.quit();

    Lite::start(
        &[
            &["--hosts", &path("hosts.d"), "--data-dir", &path("new")],
            &ZONES[..],
        ]
        .concat(),
    )
    .quit();
    let new_files = own_files("new");
    assert!(
        new_files == released_files || new_files.lines().next() != released_files.lines().next(),
        "a new format number is missing"
    );
}

#[test]
fn the_released_folder_of_96024b3_is_converted_and_continues_with_its_members() {
    let folder = released::unpack("96024b3");
    let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
    let lite = Lite::start(
        &[
            &["--hosts", &path("hosts.d"), "--data-dir", &path("data")],
            &ZONES[..],
        ]
        .concat(),
    );
    let line = |member: &Value| {
        format!(
            "{} {}",
            member["name"].as_str().unwrap(),
            member["public_key"].as_str().unwrap()
        )
    };
    let keys: BTreeSet<String> = fs::read_to_string(path("keys.txt"))
        .unwrap()
        .lines()
        .map(str::to_owned)
        .collect();
    http::until::<Value>(lite.http(), "/api/v1/members", |list| {
        list["members"]
            .as_array()
            .unwrap()
            .iter()
            .map(line)
            .collect::<BTreeSet<_>>()
            == keys
    });
    resolve_until(lite.dns("dns1"), "git.example.org A", &["10.0.0.51"]);
    lite.quit();
}
