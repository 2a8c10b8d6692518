//! `hivemind app`, `hivemind srv`, `hivemind lock`, and `hivemind watch` for the registry.

use std::io::{BufRead as _, BufReader, Read as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, send};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::{TimedChild as _, TimedCommand as _};
use hivemind_test_support::wait::until;
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::{Value, json};

use crate::terminal::Terminal;

#[test]
fn the_configuration_of_an_application_is_edited_without_losing_its_other_fields() {
    let (host, _daemon) = Host::first_voter();
    send(
        &host,
        "PUT",
        "/app/dm",
        r#"{"name":"dm","config":{"port":1},"owner":"x"}"#,
    );

    let app = |arguments: &[&str]| host.hivemind(&[&["app"], arguments].concat());
    app(&["put", "dm", r#"{"port":2}"#]).success();
    assert_eq!(app(&["get", "dm"]).json::<Value>(), json!({ "port": 2 }));
    assert_eq!(app(&["get", "dm", "--json"]).json::<Value>()["owner"], "x");
    assert!(app(&["list"]).success().contains(r#"{"port":2}"#));
    assert_eq!(app(&["put", "dm", "port=2"]).status, 2);

    let edit = |editor: &str| {
        CommandOutput::new(
            &host
                .hivemind_command()
                .args(["app", "edit", "dm"])
                .env("VISUAL", editor)
                .timed_output()
                .unwrap(),
        )
    };
    edit("sed -i s/2/3/").success();
    assert_eq!(app(&["get", "dm"]).json::<Value>(), json!({ "port": 3 }));
    let broken = edit("sed -i s/3/x/");
    assert!(
        broken.status == 1 && broken.stderr.contains("not JSON"),
        "{broken:?}"
    );
    // Somebody else changes it while the editor is open.
    let changes = format!(
        "{} --config {} app put dm 4 #",
        env!("CARGO_BIN_EXE_hivemind"),
        host.path("node.toml").display()
    );
    let outdated = edit(&format!("sed -i s/3/5/ \"$0\"; {changes}"));
    assert!(
        outdated.status == 1 && outdated.stderr.contains("your text is in"),
        "{outdated:?}"
    );
    assert_eq!(app(&["get", "dm"]).success(), "4\n");
    for error in [broken.stderr, outdated.stderr] {
        std::fs::remove_file(error.trim().rsplit(' ').next().unwrap()).unwrap();
    }
    // The CLI does not round numbers, neither those that it changes nor others.
    app(&["put", "dm", "12345678901234567890.10"]).success();
    edit("sed -i s/10/20/").success();
    assert_eq!(app(&["get", "dm"]).success(), "12345678901234567890.20\n");
    assert!(
        host.hivemind(&["watch", "app/dm", "--once", "--exec", "cat"])
            .success()
            .contains(":12345678901234567890.20,")
    );
    app(&["delete", "dm"]).success();
    assert_eq!(
        (app(&["get", "dm"]).status, app(&["delete", "dm"]).status),
        (1, 1)
    );
}

#[test]
fn the_endpoints_of_a_host_are_edited_without_losing_its_lifetime() {
    let (host, _daemon) = Host::first_voter();
    host.hivemind(&[
        "srv",
        "put",
        "dm",
        "host1",
        "http=http://localhost:5432/",
        "--ttl",
        "1h",
    ])
    .success();
    let mut edit = host.hivemind_command();
    let edited = edit
        .args(["srv", "edit", "dm", "host1"])
        .env("VISUAL", "sed -i s/5432/5433/")
        .timed_output()
        .unwrap();
    CommandOutput::new(&edited).success();
    let endpoints = host
        .hivemind(&["srv", "get", "dm", "host1"])
        .json::<Value>()["endpoints"]
        .clone();
    assert_eq!(endpoints, json!({ "http": "http://localhost:5433/" }));
    let record: Value = host
        .hivemind(&["kv", "--table", "registry", "get", "srv/dm/host1", "--json"])
        .json();
    assert!(
        record["expires_ms"].as_u64() > record["time_ms"].as_u64(),
        "{record}"
    );
}

#[test]
fn a_file_follows_the_registry() {
    let (host, _daemon) = Host::first_voter();
    let file = host.path("dm.conf");
    std::fs::write(host.path("dm.j2"), "port={{ config.port }}\n").unwrap();
    let [template, output] = ["dm.j2", "dm.conf"].map(|name| host.path(name).display().to_string());
    let watch = [
        "watch",
        "app/dm",
        "--template",
        &template,
        "--output",
        &output,
        "--quiet-time",
        "1ms",
    ];
    let watcher = Process::spawn(host.hivemind_command().args(watch));
    for port in ["1", "2"] {
        host.hivemind(&["app", "put", "dm", &format!(r#"{{"port":{port}}}"#)])
            .success();
        let read = || std::fs::read_to_string(&file).unwrap_or_default();
        until(
            || format!("the port is {port}: {:?}", read()),
            || (read() == format!("port={port}\n")).then_some(()),
        );
    }
    watcher.kill();

    host.hivemind(&[
        "srv",
        "put",
        "dm",
        "host1",
        "http=http://user:secret@localhost:5432/",
        "--ttl",
        "1h",
        "--bind",
    ])
    .success();
    assert_eq!(
        host.hivemind(&["srv", "get", "dm", "host1", "--json"])
            .json::<Value>()["bound_to_member"],
        true
    );
    let list = host.hivemind(&["srv", "list", "dm"]).success();
    assert!(list.contains("http=http://***@localhost:5432/"), "{list}");
    let hosts: Value = host.hivemind(&["watch", "srv/dm", "--once"]).json();
    assert_eq!(
        hosts["host"]["endpoints"]["http"],
        "http://***@localhost:5432/"
    );
    std::fs::write(host.path("dm.j2"), "{{ hosts[0].endpoints.http }}").unwrap();
    let rendered = host
        .hivemind(&["watch", "srv/dm", "--once", "--template", &template])
        .success();
    assert_eq!(rendered.trim(), "http://user:secret@localhost:5432/");
    host.hivemind(&["srv", "delete", "dm"]).success();
    assert_eq!(host.hivemind(&["srv", "delete", "dm"]).status, 1);
}

#[test]
fn a_lock_has_one_holder_and_its_command_ends_with_it() {
    let (host, _daemon) = Host::first_voter();
    let lock = |arguments: &[&str]| host.hivemind(&[&["lock", "backup"], arguments].concat());
    let first: u64 = lock(&["--", "sh", "-c", "echo $HIVEMIND_LOCK_TOKEN"])
        .success()
        .trim()
        .parse()
        .unwrap();
    assert_eq!(lock(&["--", "sh", "-c", "exit 7"]).status, 7);

    let script = "echo $HIVEMIND_LOCK_TOKEN; sleep 1000; echo ended";
    let mut command = host.hivemind_command();
    command
        .args(["lock", "backup", "--ttl", "1s", "--", "sh", "-c", script])
        .stdout(Stdio::piped());
    let mut holder = Process::spawn(&mut command);
    let mut output = BufReader::new(holder.timed_stdout());
    let mut line = String::new();
    output.read_line(&mut line).unwrap();
    assert!(line.trim().parse::<u64>().unwrap() > first);
    let refused = lock(&["--wait", "1500ms", "--", "true"]);
    assert!(
        refused.status == 1 && refused.stderr.contains("eu1 has the lock backup"),
        "the holder renews it: {refused:?}"
    );

    // The command is killed with all its processes, so its output ends.
    holder.signal(Signal::KILL);
    line.clear();
    assert_eq!(output.read_line(&mut line).unwrap(), 0);
    lock(&["--as", "host2", "--", "true"]).success();
}

#[test]
fn a_command_runs_although_an_upgrade_has_replaced_the_cli_during_the_wait() {
    let (host, _daemon) = Host::first_voter();
    let mut command = host.hivemind_command();
    command.args(["lock", "a", "--", "sh", "-c", "echo started; sleep 1000"]);
    let mut holder = Process::spawn(command.stdout(Stdio::piped()));
    let mut line = String::new();
    let mut output = BufReader::new(holder.timed_stdout());
    output.read_line(&mut line).unwrap();

    // A hard link needs the file system of the build.
    let installed = Path::new(command.get_program());
    let folder = tempfile::tempdir_in(installed.parent().unwrap()).unwrap();
    let former = folder.path().join("hivemind");
    std::fs::hard_link(installed, &former).unwrap();
    let mut waiting = Command::new(&former);
    waiting
        .args(host.hivemind_command().get_args())
        .args(["lock", "a", "--", "sh", "-c", "exit 7"]);
    let waiter = Process::spawn(&mut waiting);
    folder.close().unwrap();
    holder.signal(Signal::TERM);
    assert_eq!(waiter.wait(), Some(7));
}

#[test]
fn a_command_stops_when_its_lock_cannot_be_renewed() {
    let (host, daemon) = Host::first_voter();
    let mut command = host.hivemind_command();
    // Programs that the shell has started stop too, even those that ignore SIGTERM.
    let script = "(trap '' TERM; while :; do sleep 1; done) & echo started; sleep 1000; echo ended";
    command.args(["lock", "backup", "--ttl", "2s", "--", "sh", "-c", script]);
    let mut holder = Process::spawn(command.stdout(Stdio::piped()).stderr(Stdio::null()));
    let mut output = BufReader::new(holder.timed_stdout());
    let mut line = String::new();
    output.read_line(&mut line).unwrap();
    let lease = host
        .hivemind(&["kv", "--table", "registry", "get", "srv/backup/leader"])
        .json::<Value>();
    assert_eq!(lease, json!({ "name": "eu1" }));
    daemon.stop();
    assert_eq!(holder.wait(), Some(1));
    // The output ends when no program has it open any more. The time limit of each wait is far
    // below these 1,000 s.
    line.clear();
    output.read_to_string(&mut line).unwrap();
    assert_eq!(line, "");
}

#[test]
fn a_command_is_killed_when_its_lock_ends_while_the_holder_is_suspended() {
    let (host, _daemon) = Host::first_voter();
    let mut command = host.hivemind_command();
    command.args([
        "lock",
        "backup",
        "--ttl",
        "2s",
        "--",
        "sh",
        "-c",
        "echo $$; sleep 1000",
    ]);
    let mut holder = Process::spawn(command.stdout(Stdio::piped()).stderr(Stdio::null()));
    let mut process = String::new();
    BufReader::new(holder.timed_stdout())
        .read_line(&mut process)
        .unwrap();
    holder.signal(Signal::STOP);
    host.hivemind(&["lock", "backup", "--as", "host2", "--", "true"])
        .success();
    let is_running = || {
        std::fs::read_to_string(format!("/proc/{}/stat", process.trim()))
            .is_ok_and(|stat| !stat.contains(") Z "))
    };
    until(
        || "the command still runs".to_owned(),
        || (!is_running()).then_some(()),
    );
    holder.signal(Signal::CONT);
    assert_eq!(holder.wait(), Some(1));
}

/// A process that has ended is a zombie until its parent collects it.
fn is_running(process: u32) -> bool {
    std::fs::read_to_string(format!("/proc/{process}/stat"))
        .is_ok_and(|status| !status.contains(") Z "))
}

#[test]
fn no_program_of_a_command_outlives_its_lock() {
    let (host, _daemon) = Host::first_voter();
    // The output ends when no program has it open any more. The time limit of each wait is far
    // below these 1,000 s.
    host.hivemind(&["lock", "backup", "--", "sh", "-c", "sleep 1000 &"])
        .success();
    for signal in [Signal::INT, Signal::HUP, Signal::KILL, Signal::STOP] {
        let mut command = host.hivemind_command();
        // `timeout` leaves the process group.
        command.args([
            "lock",
            "backup",
            "--ttl",
            "2s",
            "--",
            "sh",
            "-c",
            "timeout 1000 sh -c 'sleep 0.5; echo $$; sleep 1000' & wait",
        ]);
        let mut holder = Process::spawn(
            command
                .process_group(0)
                .stdout(Stdio::piped())
                .stderr(Stdio::null()),
        );
        let mut output = BufReader::new(holder.timed_stdout());
        let mut program = String::new();
        output.read_line(&mut program).unwrap();
        let program: u32 = program.trim().parse().unwrap();
        assert!(is_running(program));
        kill_process_group(Pid::from_child(&holder), signal).unwrap();
        host.hivemind(&["lock", "backup", "--as", "host2", "--", "true"])
            .success();
        until(
            || format!("the program ends after {signal:?}"),
            || (!is_running(program)).then_some(()),
        );
        drop(holder);
        assert_eq!(output.read_line(&mut String::new()).unwrap(), 0);
    }
}

#[test]
fn put_adds_no_condition_so_a_heartbeat_only_renews_and_no_writer_fails() {
    let (host, _daemon) = Host::first_voter();
    let beat = || {
        host.hivemind(&[
            "srv",
            "put",
            "dm",
            "host1",
            "db=jdbc://localhost:1/;password=a/b",
            "--ttl",
            "2m",
        ])
        .success();
        host.hivemind(&["kv", "--table", "registry", "get", "srv/dm/host1", "--json"])
            .json::<Value>()["revision"]
            .clone()
    };
    assert_eq!(beat(), beat());
    assert!(
        host.hivemind(&["srv", "list", "dm"])
            .success()
            .contains(";password=*** ")
    );
    let writers = ["1", "2", "3", "4", "5", "6"].map(|value| {
        Process::spawn(
            host.hivemind_command()
                .args(["app", "put", "dm", value])
                .stdout(Stdio::null()),
        )
    });
    assert_eq!(writers.map(Process::wait), [Some(0); 6]);
}

#[test]
fn each_signal_reaches_the_command_and_then_the_lock_is_free() {
    let (host, _daemon) = Host::first_voter();
    let start = |mut command: Command, name: &str| {
        let script = format!(
            "trap 'echo {name}; exit 5' {name}; echo started; while :; do sleep 0.05; done"
        );
        let (holder, mut lines, errors) = Process::with_lines(command.args([
            "lock", "backup", "--ttl", "1h", "--wait", "0s", "--", "sh", "-c", &script,
        ]));
        assert_eq!(lines.next().unwrap().unwrap(), "started");
        (holder, lines, errors)
    };
    for (signal, name) in [
        (Signal::INT, "INT"),
        (Signal::TERM, "TERM"),
        (Signal::HUP, "HUP"),
    ] {
        let (holder, mut lines, _errors) = start(host.hivemind_command(), name);
        holder.signal(signal);
        assert_eq!(
            (lines.next().unwrap().unwrap().as_str(), holder.wait()),
            (name, Some(5))
        );
    }
    let mut nohup = Command::new("nohup");
    nohup
        .arg(env!("CARGO_BIN_EXE_hivemind"))
        .args(host.hivemind_command().get_args())
        .stdin(Stdio::null());
    let (holder, _lines, _errors) = start(nohup, "TERM");
    [Signal::HUP, Signal::TERM]
        .into_iter()
        .for_each(|signal| holder.signal(signal));
    assert_eq!(holder.wait(), Some(5));
}

#[test]
fn ctrl_c_ends_the_loop_of_a_shell_and_a_signal_ends_the_tool_on_a_terminal_that_is_not_read() {
    let (host, _daemon) = Host::first_voter();
    let mut terminal = Terminal::new();
    let mut shell = Command::new("setsid");
    let script =
        r#"for round in 1 2; do "$@" lock backup -- sh -c 'echo started; exec sleep 600'; done"#;
    shell
        .args([
            "--ctty",
            "bash",
            "-c",
            script,
            "bash",
            env!("CARGO_BIN_EXE_hivemind"),
        ])
        .args(host.hivemind_command().get_args());
    let shell = Process::spawn(shell.stdin(terminal.stdio()).stdout(terminal.stdio()));
    terminal.read_until("started");
    terminal.type_text("\x03");
    assert_eq!(shell.wait(), None);
    host.hivemind(&["lock", "backup", "--wait", "0s", "--", "true"])
        .success();

    host.hivemind_with_input(
        &["app", "put", "dm", "-"],
        format!("\"{}\"", "x".repeat(400_000)),
    )
    .success();
    let mut terminal = Terminal::new();
    let watcher = Process::spawn(
        host.hivemind_command()
            .args(["watch", "app/dm"])
            .stdout(terminal.stdio()),
    );
    terminal.read_until("xxx");
    watcher.signal(Signal::TERM);
    assert_eq!(watcher.wait(), Some(0));
}

#[test]
fn a_deeply_nested_entry_is_refused_and_a_stored_one_breaks_no_list() {
    let (host, _daemon) = Host::first_voter();
    let nested = |depth: usize| "[".repeat(depth) + &"]".repeat(depth);
    let statuses = [99, 100].map(|depth| {
        host.hivemind(&["app", "set", "shop", &nested(depth)])
            .status
    });
    assert_eq!(statuses, [0, 1]);
    // As a key, it passes no check, like an entry of an earlier version.
    let entry = format!(
        r#"{{"name":"deep","endpoints":{{}},"config":{}}}"#,
        nested(126)
    );
    for key in ["app/deep", "srv/web/deep"] {
        host.hivemind(&["kv", "set", "--table", "registry", key, &entry])
            .success();
    }
    for line in [
        "app list",
        "app list --json",
        "srv list web",
        "watch --once srv/web",
    ] {
        let list = crate::sessions::run(&host, line).success();
        assert!(list.contains("deep"), "{line}: {list}");
    }
}
