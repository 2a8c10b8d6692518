//! Invalid arguments, files and commands: an error message with advice, the right exit status, and
//! no other effect.

use std::ffi::OsStr;
use std::fs;
use std::net::UdpSocket;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;
use std::process::{Output, Stdio};

use hivemind_test_support::dns::{resolve, resolve_until};
use hivemind_test_support::lite::{self, Hosts, Lite, binary, run, text};
use hivemind_test_support::process::Process;
use rustix::process::{Pid, Signal, kill_process};

fn hosts() -> Hosts {
    Hosts::new(&[("web1.toml", "addresses = ['10.0.0.11']\n")])
}

/// The arguments for the smallest cluster.
const SMALL: [&str; 4] = ["--voters", "1", "--dns", "1"];

/// Runs a cluster that cannot start.
fn run_small(hosts: &Hosts, more: &[&str]) -> Output {
    run(&[
        &[
            "--hosts",
            hosts.dir(),
            "--dns-listen",
            "127.0.0.1:0",
            "--http-listen",
            "127.0.0.1:0",
        ],
        &SMALL[..],
        more,
    ]
    .concat())
}

fn assert_error(output: &Output, status: i32, message: &str) {
    let errors = text(&output.stderr);
    assert_eq!(output.status.code(), Some(status), "{errors}");
    assert!(errors.contains(message), "`{message}` in\n{errors}");
    assert_eq!(
        text(&output.stdout),
        "",
        "errors do not go to standard output"
    );
}

#[test]
fn help_and_version_are_printed() {
    let version = run(&["--version"]);
    assert_eq!(
        text(&version.stdout),
        format!("hivemind-lite {}\n", hivemind_daemon::VERSION)
    );
    let help = text(&run(&["--help"]).stdout);
    for flag in [
        "--hosts",
        "--zone",
        "--voters",
        "--dns ",
        "--dns-listen",
        "--http-listen",
        "--data-dir",
        "--check",
        "--verbose",
        "--help",
        "--version",
    ] {
        assert!(help.contains(flag), "{flag} in\n{help}");
    }
}

#[test]
fn invalid_arguments_are_usage_errors() {
    for (arguments, message) in [
        (&["--hots", "d"][..], "'--hosts'"),
        (&[], "--hosts <DIR>"),
        (&["--hosts", "d", "--voters", "0"], "--voters <N>"),
        (
            &["--hosts", "d", "--dns-listen", "localhost"],
            "127.0.0.1:5300",
        ),
        (&["--hosts", "d", "--zone", "a..b"], "error: --zone: "),
        (&["--check", "x.toml", "--zone", "."], "error: --zone: "),
        (&["smi"], "'smi'"),
    ] {
        assert_error(&run(arguments), 2, message);
    }
}

#[test]
fn a_missing_folder_of_host_files_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    let missing = folder.path().join("hosts.d");
    let output = run(&[
        "--hosts",
        missing.to_str().unwrap(),
        "--dns-listen",
        "127.0.0.1:0",
        "--http-listen",
        "127.0.0.1:0",
    ]);
    assert_error(&output, 1, "error: --hosts: ");
    assert_error(&output, 1, missing.to_str().unwrap());
}

#[test]
fn a_dns_port_in_use_is_reported() {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap().to_string();
    let output = run(&[
        "--hosts",
        hosts().dir(),
        "--dns",
        "1",
        "--dns-listen",
        &address,
    ]);
    assert_error(&output, 1, &format!("error: --dns-listen: {address}/udp "));
}

#[test]
fn an_invalid_http_address_is_reported() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let in_use = listener.local_addr().unwrap().to_string();
    for address in [in_use.as_str(), "0.0.0.0:0"] {
        let output = run(&[
            "--hosts",
            hosts().dir(),
            "--dns-listen",
            "127.0.0.1:0",
            "--http-listen",
            address,
        ]);
        assert_error(&output, 1, "error: --http-listen: ");
        assert_error(&output, 1, address);
    }
}

#[test]
fn an_unusable_data_folder_is_reported_and_not_changed() {
    let hosts = hosts();
    let parent = tempfile::tempdir().unwrap();
    let path = |name: &str| parent.path().join(name).to_str().unwrap().to_owned();
    let assert_rejected = |path: &str, message: &str| {
        let output = run_small(&hosts, &["--data-dir", path]);
        assert_error(&output, 1, "error: --data-dir: ");
        assert_error(&output, 1, message);
    };

    fs::write(path("file"), "").unwrap();
    assert_rejected(&path("file"), &path("file"));
    assert_rejected("/proc/hivemind", "/proc/hivemind");
    fs::create_dir(path("photos")).unwrap();
    fs::write(path("photos/cat.jpg"), "").unwrap();
    assert_rejected(&path("photos"), "\"cat.jpg\"");
    assert_eq!(fs::read_dir(path("photos")).unwrap().count(), 1);

    let data = path("data");
    let lite = Lite::start(&[&["--hosts", hosts.dir(), "--data-dir", &data], &SMALL[..]].concat());
    assert_rejected(&data, &format!("process {}", lite.pid()));
    assert_eq!(
        resolve(lite.dns("dns1"), "web1.node.hive A"),
        ["10.0.0.11"],
        "the running cluster is not affected"
    );
    lite.quit();

    let key = Path::new(&data).join("ca/ca.key");
    let valid_key = fs::read(&key).unwrap();
    fs::write(&key, "nonsense").unwrap();
    assert_rejected(&data, key.to_str().unwrap());
    fs::write(&key, valid_key).unwrap();
    fs::remove_file(Path::new(&data).join("ca/ca.pem")).unwrap();
    assert_rejected(&data, "restore ");
}

#[test]
fn a_node_with_damaged_data_is_reported_and_the_others_run() {
    let hosts = Hosts::new(&[
        ("web1.toml", "addresses = ['10.0.0.11']\n"),
        ("web2.toml", "addresses = ['10.0.0.12']\n"),
    ]);
    let parent = tempfile::tempdir().unwrap();
    let start = |cluster: &str| {
        let data = parent.path().join(cluster);
        Lite::start(
            &[
                &["--hosts", hosts.dir(), "--data-dir", data.to_str().unwrap()],
                &SMALL[..],
            ]
            .concat(),
        )
    };
    start("first").quit();
    start("second").quit();
    let node = |cluster: &str, node: &str| parent.path().join(cluster).join("nodes").join(node);
    fs::remove_dir_all(node("first", "web1")).unwrap();
    fs::rename(node("second", "web1"), node("first", "web1")).unwrap();
    fs::write(node("first", "web2").join("identity"), "nonsense").unwrap();

    let mut lite = start("first");
    lite.expect_message("error: cannot start web1: ");
    lite.expect_message("error: cannot start web2: ");
    let status = lite.output_of("status");
    assert!(status.starts_with("cluster    ok\n"), "{status}");
    assert!(
        status.contains("problem    web1 is not running: "),
        "{status}"
    );
    assert_eq!(lite.row("members", "web2")[4], "failed");
    // As the message advises: delete the directory of the node and start it. The old member must
    // leave first, because it has the name.
    fs::remove_dir_all(node("first", "web2")).unwrap();
    lite.type_and_expect("leave web2", "`start web2`");
    lite.type_and_expect("start web2", "started web2");
    resolve_until(lite.dns("dns1"), "web2.node.hive A", &["10.0.0.12"]);

    // A file in place of the node's directory. A failure may pass, so the next version of the host
    // file starts the node.
    for name in ["db1", "db2"] {
        fs::write(node("first", name), "").unwrap();
        hosts.write(&format!("{name}.toml"), "addresses = ['10.0.0.31']\n");
        lite.expect_message(&format!("error: cannot start {name}: "));
    }
    fs::remove_file(node("first", "db1")).unwrap();
    hosts.write("db1.toml", "addresses = ['10.0.0.32']\n");
    resolve_until(lite.dns("dns1"), "db1.node.hive A", &["10.0.0.32"]);
    hosts.remove("db2.toml");
    lite.expect_message("db2 is stopped: its host file was removed");
    lite.quit();
}

#[test]
fn check_reports_all_errors() {
    let hosts = hosts();
    let valid = run(&["--check", hosts.path("web1.toml").to_str().unwrap()]);
    assert_eq!(
        (valid.status.code(), text(&valid.stdout)),
        (Some(0), String::new())
    );

    hosts.write(
        "web2.toml",
        "addresses = ['10.0.0.300']\n[[service]]\nname = 'web'\nport = 0\n",
    );
    hosts.write("voter1.toml", "addresses = ['10.0.0.1']\n");
    let invalid = run(&["--check", hosts.dir()]);
    assert_eq!(invalid.status.code(), Some(1));
    let errors = text(&invalid.stdout);
    let lines: Vec<&str> = errors
        .lines()
        .map(|line| line.strip_prefix(&format!("{}/", hosts.dir())).unwrap())
        .collect();
    assert_eq!(lines.len(), 3, "{errors}");
    for (line, location) in lines.iter().zip([
        "voter1.toml:1: name: ",
        "web2.toml:1: addresses[0]: ",
        "web2.toml:4: service[0].port: ",
    ]) {
        assert!(line.starts_with(location), "{errors}");
    }

    hosts.write(
        "web3.toml",
        "[[dns]]\nname = 'blog.example.org'\ntype = 'A'\ndata = '10.0.0.1'\n",
    );
    let file = hosts.path("web3.toml");
    assert_eq!(
        run(&["--check", file.to_str().unwrap()]).status.code(),
        Some(1)
    );
    assert_eq!(
        run(&[
            "--check",
            file.to_str().unwrap(),
            "--zone",
            "hive.",
            "--zone",
            "example.org"
        ])
        .status
        .code(),
        Some(0)
    );
}

#[test]
fn files_that_are_invalid_at_the_start_are_reported_and_the_others_served() {
    let hosts = hosts();
    hosts.write("empty.toml", "");
    hosts.write("twin.toml", "name = 'web1'\naddresses = ['10.0.0.66']\n");
    fs::write(
        Path::new(hosts.dir()).join(OsStr::from_bytes(b"k\xe4se.toml")),
        "addresses = ['10.0.0.5']\n",
    )
    .unwrap();
    fs::write(hosts.path("binary.toml"), b"name = '\xff\xfe'\n").unwrap();
    let lite = Lite::start(&[&["--hosts", hosts.dir()], &SMALL[..]].concat());
    lite.expect_message("k\u{fffd}se.toml:1: ");
    lite.expect_message("empty.toml:1: ");
    lite.expect_message("binary.toml:1: ");
    let server = lite.dns("dns1");
    hosts.remove("twin.toml");
    resolve_until(server, "web1.node.hive A", &["10.0.0.11"]);
    hosts.write("empty.toml", "addresses = ['10.0.0.77']\n");
    resolve_until(server, "empty.node.hive A", &["10.0.0.77"]);
    lite.quit();
}

#[test]
fn a_host_keeps_its_last_valid_version_after_a_restart() {
    let hosts = hosts();
    let parent = tempfile::tempdir().unwrap();
    let data = parent.path().join("data");
    let start = || {
        Lite::start(
            &[
                &["--hosts", hosts.dir(), "--data-dir", data.to_str().unwrap()],
                &SMALL[..],
            ]
            .concat(),
        )
    };
    start().quit();
    hosts.write("web1.toml", "addresses = ['10.0.0.300']\n");
    let mut lite = start();
    lite.expect_message("still using the last valid version of ");
    let server = lite.dns("dns1");
    assert_eq!(lite.row("members", "web1")[4], "alive");
    resolve_until(server, "web1.node.hive A", &["10.0.0.11"]);
    hosts.write("web1.toml", "addresses = ['10.0.0.12']\n");
    resolve_until(server, "web1.node.hive A", &["10.0.0.12"]);
    lite.quit();

    hosts.write("web1.toml", "");
    let lite = start();
    let server = lite.dns("dns1");
    resolve_until(server, "web1.node.hive A", &["10.0.0.12"]);
    hosts.remove("web1.toml");
    resolve_until(server, "web1.node.hive A", &[]);
    lite.quit();
}

#[test]
fn a_host_whose_file_has_another_name_keeps_its_last_valid_version_too() {
    let hosts = Hosts::new(&[("shop.toml", "name = 'web1'\naddresses = ['10.0.0.11']\n")]);
    let parent = tempfile::tempdir().unwrap();
    let data = parent.path().join("data");
    let start = || {
        Lite::start(
            &[
                &["--hosts", hosts.dir(), "--data-dir", data.to_str().unwrap()],
                &SMALL[..],
            ]
            .concat(),
        )
    };
    start().quit();
    hosts.write("shop.toml", "name = 'web1'\naddresses = ['10.0.0.11\n");
    let mut lite = start();
    lite.expect_message("still using the last valid version of ");
    assert_eq!(lite.row("members", "web1")[4], "alive");
    resolve_until(lite.dns("dns1"), "web1.node.hive A", &["10.0.0.11"]);
    lite.quit();
}

#[test]
fn invalid_commands_get_advice() {
    let hosts = hosts();
    let mut lite = Lite::start(&[&["--hosts", hosts.dir()], &SMALL[..]].concat());
    for (line, advice) in [
        ("stauts", "`status`"),
        ("frobnicate", "`help`"),
        ("kill wbe1", "`web1`"),
        ("kill database", "`members`"),
        ("isolate web1 nobody", "`members`"),
        ("kill", "kill NAME"),
        ("start web1", "error: web1 "),
        ("leave voter1", "error: voter1 "),
        (&"x".repeat(70_000), "64 KiB"),
    ] {
        lite.type_and_expect_error(line, advice);
    }
    assert!(lite.output_of("status").starts_with("cluster    ok\n"));
    lite.quit();
}

#[test]
fn closing_the_output_does_not_stop_the_cluster() {
    let hosts = hosts();
    let mut command = binary();
    command
        .args([
            "--hosts",
            hosts.dir(),
            "--dns-listen",
            "127.0.0.1:0",
            "--http-listen",
            "127.0.0.1:0",
        ])
        .args(SMALL);
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    // The pipes are closed before the process writes anything.
    drop((child.stdout.take(), child.stderr.take()));
    let mut input = child.stdin.take().unwrap();
    std::io::Write::write_all(&mut input, b"status\nmembers\nquit\n").unwrap();
    assert_eq!(Process::from(child).wait(), Some(0));
}

#[test]
fn output_that_is_not_read_does_not_block_a_stop() {
    let hosts = hosts();
    let mut command = binary();
    command
        .args([
            "--hosts",
            hosts.dir(),
            "--dns-listen",
            "127.0.0.1:0",
            "--http-listen",
            "127.0.0.1:0",
        ])
        .args(SMALL);
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    // The output is much larger than a pipe. Writing all commands only succeeds if the process
    // still reads them.
    let mut input = child.stdin.take().unwrap();
    std::io::Write::write_all(
        &mut input,
        format!("help{}\n", " ".repeat(1 << 10))
            .repeat(300)
            .as_bytes(),
    )
    .unwrap();
    kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
    assert_eq!(Process::from(child).wait(), Some(0));
}

#[test]
fn the_advice_for_too_few_voters_works() {
    let hosts = hosts();
    let mut lite = Lite::start(&["--hosts", hosts.dir(), "--voters", "3", "--dns", "0"]);
    lite.type_and_expect("leave voter3", "voter3 has left");
    lite.type_and_expect("leave voter2", "voter2 has left");
    lite.type_and_expect_error("leave voter1", "start another one first");
    let advice = "only 1 of 3 voters are there; type `start voter2` and `start voter3`";
    lite.wait_for_output("status", |status| status.contains(advice).then_some(()));
    lite.type_and_expect("start voter2", "started voter2");
    lite.type_and_expect("leave voter1", "voter1 has left");
    lite.quit();
}

#[test]
fn a_host_starts_by_itself_when_its_disk_works_again() {
    let hosts = hosts();
    let parent = tempfile::tempdir().unwrap();
    let data = parent.path().join("data");
    let mut lite = Lite::start(
        &[
            &["--hosts", hosts.dir(), "--data-dir", data.to_str().unwrap()],
            &SMALL[..],
        ]
        .concat(),
    );
    let obstacle = data.join("nodes/web2");
    fs::write(&obstacle, "").unwrap();
    hosts.write("web2.toml", "addresses = ['10.0.0.12']\n");
    lite.wait_for_output("status", |status| {
        status.contains("`start web2` tries again").then_some(())
    });
    fs::remove_file(obstacle).unwrap();
    resolve_until(lite.dns("dns1"), "web2.node.hive A", &["10.0.0.12"]);
    lite.quit();
}

#[test]
fn a_folder_of_a_newer_release_is_refused_by_name_and_not_touched() {
    for (file, format) in [
        ("format", "hivemind-lite data folder, format 99"),
        ("nodes/web3/format", "hivemind data folder, format 99"),
    ] {
        let folder = lite::released::unpack("f1457315");
        let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
        let listing =
            || lite::released::sh(folder.path(), "find data -printf '%p %m %s %C@\\n' | sort");
        fs::write(path(&format!("data/{file}")), format!("{format}\n")).unwrap();
        let before = listing();
        let output = lite::run(&[
            "--hosts",
            &path("hosts.d"),
            "--zone",
            "hive.",
            "--zone",
            "example.org.",
            "--data-dir",
            &path("data"),
            "--dns-listen",
            "127.0.0.1:0",
            "--http-listen",
            "127.0.0.1:0",
        ]);
        assert_error(&output, 1, "format 99");
        assert_error(&output, 1, "newer version");
        assert_eq!(listing(), before, "{file}");
    }
}
