//! `hivemind run` and `hivemind runs` with real daemons and real processes.

use std::fs;
use std::io::Write as _;
use std::os::unix::fs::PermissionsExt as _;
use std::process::{Command, Stdio};

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::{TimedChild as _, TimedCommand as _, TimedReader};
use hivemind_test_support::wait::until;
use rustix::process::Signal;
use serde_json::Value;

/// The voter `eu1`, which allows nothing, and hosts that allow the key of the operator.
pub(crate) struct Cluster {
    pub(crate) voter: Host,
    _daemon: Process,
    pub(crate) key: String,
    /// The TCP address of the voter's HTTP API.
    pub(crate) http: String,
}

impl Cluster {
    pub(crate) fn new() -> Self {
        let voter = Host::new();
        let http = format!("127.0.0.1:{}", free_port());
        voter.init_with_http(&http).success();
        let daemon = voter.start_daemon();
        let file = voter.path("key").display().to_string();
        let key = voter
            .hivemind(&["signing-key", "--signing-key-file", &file])
            .success()
            .trim()
            .to_owned();
        Cluster {
            voter,
            _daemon: daemon,
            key,
            http,
        }
    }

    /// A host whose daemon does not run yet. `commands` is the content of its table `commands`,
    /// with KEY for the key.
    pub(crate) fn add(&self, name: &str, commands: &str) -> Host {
        let host = Host::new();
        host.join(&[&self.voter.create_token(&[])], name).success();
        host.edit_settings(
            "\n[commands]\n",
            &format!("\n[commands]\n{}\n", commands.replace("KEY", &self.key)),
        );
        host
    }

    pub(crate) fn start(&self, name: &str) -> (Host, Process) {
        let host = self.add(name, "allow = [\"shellcommand=KEY\"]");
        let daemon = host.start_daemon();
        (host, daemon)
    }

    fn run_at(&self, host: &Host, options: &str, command: &[&str]) -> CommandOutput {
        let mut run = host.hivemind_command();
        run.env("HIVEMIND_SIGNING_KEY_FILE", self.voter.path("key"))
            .arg("run")
            .args(options.split_whitespace())
            .arg("--")
            .args(command);
        CommandOutput::new(&run.timed_output().unwrap())
    }

    pub(crate) fn run(&self, options: &str, script: &str) -> CommandOutput {
        self.run_at(&self.voter, options, &["sh", "-c", script])
    }

    /// A script in the directory of the voter, in which `$RUN` is `hivemind run --on web1`.
    fn shell(&self, script: &str) -> Command {
        let mut shell = Command::new("sh");
        shell
            .args(["-c", script])
            .current_dir(self.voter.path(""))
            .stdin(Stdio::null());
        shell.env(
            "RUN",
            format!(
                "{} --config node.toml run --signing-key-file key --on web1",
                env!("CARGO_BIN_EXE_hivemind")
            ),
        );
        shell
    }

    pub(crate) fn detach(&self, options: &str, script: &str) -> String {
        self.run(&format!("--detach {options}"), script)
            .success()
            .trim()
            .to_owned()
    }

    /// Waits until the targets have these states.
    pub(crate) fn wait_for(&self, id: &str, states: &str) -> Value {
        let state = |target: &Value| target["state"].as_str().unwrap().to_owned();
        let has_states = |run: &Value| {
            run["targets"]
                .as_array()
                .unwrap()
                .iter()
                .map(state)
                .eq(states.split(' '))
        };
        self.voter.poll(&["runs", "show", id], has_states)
    }

    /// A script that counts its starts in a file, says that it runs, and ends when the file `go`
    /// exists.
    pub(crate) fn gated_script(&self) -> String {
        let starts = self.voter.path("starts");
        let go = self.voter.path("go");
        format!(
            "echo $HIVEMIND_SUBJECT >> {}; echo begin; until [ -e {} ]; do sleep 0.05; done; echo end",
            starts.display(),
            go.display()
        )
    }

    pub(crate) fn starts(&self) -> usize {
        fs::read_to_string(self.voter.path("starts"))
            .unwrap_or_default()
            .lines()
            .count()
    }

    /// Waits until a gated script has printed its first line.
    fn wait_for_output(&self, id: &str, host: &str) {
        let mut logs = self
            .voter
            .hivemind_command()
            .args(["runs", "logs", id, host])
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = [0; 6];
        std::io::Read::read_exact(&mut TimedReader(logs.stdout.as_mut().unwrap()), &mut line)
            .unwrap();
        assert_eq!(&line, b"begin\n");
        logs.kill().unwrap();
        logs.timed_wait();
    }
}

#[track_caller]
pub(crate) fn assert_fails(output: &CommandOutput, status: i32, message: &str) {
    assert!(
        output.status == status && output.stderr.contains(message),
        "no {status} with `{message}`: {output:?}"
    );
}

#[test]
fn a_run_prints_the_output_of_each_host_and_a_host_with_the_grant_knows_its_result() {
    let cluster = Cluster::new();
    let (web1, _one) = cluster.start("web1");
    let (_web2, _two) = cluster.start("web2");
    let output = cluster.run_at(
        &cluster.voter,
        "--on web* --env A=b",
        &[
            "sh",
            "-c",
            "printf '%s %s\\033' \"$0\" $A",
            "it's \"one\"\nargument",
        ],
    );
    let id = output.stderr.split(' ').nth(1).unwrap().to_owned();
    let mut lines: Vec<String> = output.success().lines().map(str::to_owned).collect();
    lines.sort();
    assert_eq!(
        lines,
        [
            "web1 | argument b\\u{1b}",
            "web1 | it's \"one\"",
            "web2 | argument b\\u{1b}",
            "web2 | it's \"one\""
        ]
    );
    assert_eq!(
        cluster
            .voter
            .hivemind(&["runs", "logs", &id, "web2"])
            .success(),
        "it's \"one\"\nargument b\x1b"
    );
    assert_fails(&web1.hivemind(&["runs"]), 1, "read global/runs");
    cluster
        .voter
        .hivemind(&["member", "set", "web1", "--grant", "read global/runs"])
        .success();
    assert!(
        web1.hivemind(&["runs", "--filter", "web2.command.>"])
            .success()
            .contains("2 succeeded")
    );
    assert!(
        !web1
            .hivemind(&["runs", "--filter", "eu1.command.>"])
            .success()
            .contains(&id)
    );
    let audit = web1
        .hivemind(&["stream", "watch", "runs", "--from", "start", "--count", "3"])
        .success();
    assert!(
        audit.contains(&cluster.key) && audit.contains("web2.command.shellcommand.operatingsystem"),
        "{audit}"
    );

    // This host may read the states, but may neither send runs nor read their output.
    assert_fails(
        &cluster.run_at(&web1, "--on web2", &["true"]),
        1,
        "write global/runs",
    );
    assert_fails(
        &web1.hivemind(&["runs", "logs", &id, "web2"]),
        1,
        "write global/runs",
    );
    cluster
        .voter
        .hivemind(&["member", "set", "web1", "--grant", "write global/runs"])
        .success();
    assert_eq!(
        cluster
            .run_at(&web1, "--on web2", &["head", "-c", "600000", "/dev/zero"])
            .status,
        0
    );

    let failed = cluster.run(
        "--on web1,web2 --at-once 1 --stop-after 1",
        "echo oops >&2; exit 3",
    );
    assert_fails(&failed, 1, "web1: done, exit status 3");
    assert_fails(&failed, 1, "web2: cancelled");
    let shown = cluster.wait_for(failed.stderr.split(' ').nth(1).unwrap(), "done cancelled");
    assert_eq!(
        (
            &shown["targets"][0]["output"]["excerpt"],
            &shown["targets"][0]["output"]["bytes"]
        ),
        (&"oops\n".into(), &5.into())
    );
}

#[test]
fn wrong_targets_commands_and_keys_are_explained() {
    let cluster = Cluster::new();
    let (_web1, _daemon) = cluster.start("web1");
    assert_fails(
        &cluster.run("--on db*", "true"),
        1,
        "no admitted host has the name `db*`",
    );
    assert_fails(&cluster.run("--on Web1", "true"), 1, "write `web1`");
    assert_fails(&cluster.run("--on *", "true"), 2, "--all");
    assert_fails(&cluster.run("", "true"), 2, "--on");
    assert_fails(
        &cluster.run("--on web1", &"x".repeat(100_000)),
        2,
        "the limit is 65536",
    );
    assert_fails(
        &cluster.run_at(&cluster.voter, "--on web1", &["uptime | wc"]),
        1,
        "sh -c",
    );
    assert_fails(
        &cluster.run("--on web1 --folder /missing", "true"),
        1,
        "no directory /missing",
    );
    assert_fails(
        &cluster.run("--on web1 --user missing", "true"),
        1,
        "no user missing",
    );
    assert_fails(
        &cluster.run("--on web1 --signing-key-file /missing", "true"),
        2,
        "hivemind signing-key",
    );
    assert_fails(
        &cluster.voter.hivemind(&["runs", "show", "1.99999"]),
        1,
        "there is no run 1.99999",
    );
    assert_fails(
        &cluster
            .voter
            .hivemind(&["stream", "create", "runs", "--table"]),
        1,
        "only the cluster",
    );

    // The advice of a refusal works as printed.
    let refused = cluster.run("--all", "true");
    assert_fails(&refused, 1, "1 of 2 hosts succeeded");
    let rule = refused.stderr.split('"').nth(1).unwrap();
    cluster.voter.edit_settings(
        "\n[commands]\n",
        &format!("\n[commands]\nallow = [\"{rule}\"]\n"),
    );
    cluster._daemon.signal(Signal::HUP);
    cluster.voter.wait_for_notification("READY=1");
    cluster.run("--all", "true").success();
}

#[test]
fn a_command_goes_on_beyond_the_limit_of_its_output_whose_end_is_kept() {
    let cluster = Cluster::new();
    let _web1 = cluster.start("web1");
    let run = cluster.run("--on web1 --max-output 4KiB", "seq 100000; echo last");
    assert_fails(&run, 0, "--max-output keeps more");
    let id = run.stderr.split(' ').nth(1).unwrap();
    let kept = cluster
        .voter
        .hivemind(&["runs", "logs", id, "web1"])
        .success();
    assert!(
        kept.starts_with("1\n2\n") && kept.ends_with("\n100000\nlast\n"),
        "{kept}"
    );
    assert!(kept.contains("truncated") && kept.len() < 4_200, "{kept}");
}

#[test]
fn a_command_is_stopped_at_its_limits_and_when_it_is_cancelled() {
    let cluster = Cluster::new();
    let (_web1, _daemon) = cluster.start("web1");
    assert_fails(
        &cluster.run("--on web1 --timeout 100ms", "sleep 600"),
        1,
        "--timeout",
    );
    let large = cluster.voter.path("large");
    assert_fails(
        &cluster.run(
            "--on web1 --max-file-size 1MiB",
            &format!("exec cat /dev/zero > {}", large.display()),
        ),
        1,
        "too large",
    );
    assert_eq!(large.metadata().unwrap().len(), 1 << 20);

    // This one ignores SIGTERM, and has a child in another process group. The next run with its
    // subject waits for it.
    let child = cluster.voter.path("child");
    let id = cluster.detach(
        "--on web1",
        &format!(
            "trap '' TERM; setsid sleep 600 & echo $! > {}; {}",
            child.display(),
            cluster.gated_script()
        ),
    );
    cluster.wait_for_output(&id, "web1");
    let next = cluster.detach("--on web1", "true");
    cluster.run("--on web1 --domain other", "true").success();
    assert_eq!(
        cluster.wait_for(&next, "waiting")["targets"][0]["waits_for"],
        id.as_str()
    );
    cluster.voter.hivemind(&["runs", "cancel", &id]).success();
    cluster.wait_for(&id, "cancelled");
    cluster.wait_for(&next, "done");
    let status = fs::read_to_string(format!(
        "/proc/{}/stat",
        fs::read_to_string(child).unwrap().trim()
    ))
    .unwrap_or_default();
    assert!(status.is_empty() || status.contains(") Z "), "{status}");
}

#[test]
fn a_host_that_is_off_takes_its_commands_when_it_returns_unless_they_have_ended() {
    let cluster = Cluster::new();
    let edge = cluster.add("edge1", "allow = [\"*=KEY\"]");
    edge.write_settings(&format!("labels = [\"ship\"]\n{}", edge.read_settings()));
    let daemon = edge.start_daemon();
    edge.hivemind(&["service", "add", "radar", "--port", "80"])
        .success();
    cluster
        .voter
        .poll(&["runs", "hosts", "edge1"], |host: &Value| {
            host["services"][0] == "radar"
        });
    daemon.stop();
    let version = env!("CARGO_PKG_VERSION");
    let described = cluster
        .voter
        .poll(&["runs", "hosts", "edge1"], |host: &Value| {
            host["last_contact_ms"].is_u64()
        });
    assert_eq!(described["version"], version);
    assert_eq!(described["labels"], Value::from(["ship"]));
    let members = || cluster.voter.hivemind(&["members"]).success();
    until(members, || {
        members()
            .lines()
            .any(|line| line.starts_with("edge1") && line.ends_with(version))
            .then_some(())
    });
    fs::write(cluster.voter.path("go"), "").unwrap();
    let script = cluster.gated_script();
    let secret = cluster
        .voter
        .hivemind(&["credential", "create", "ci", "--grant", "write global/runs"])
        .success();
    fs::write(cluster.voter.path("credential"), secret).unwrap();
    let revoked = cluster.detach(
        &format!(
            "--on edge1 --credential-file {}",
            cluster.voter.path("credential").display()
        ),
        &script,
    );
    let expired = cluster.detach("--on edge1 --expires 100ms", &script);
    let cancelled = cluster.detach("--on edge1", &script);
    cluster
        .voter
        .hivemind(&["credential", "revoke", "ci"])
        .success();
    cluster
        .voter
        .hivemind(&["runs", "cancel", &cancelled])
        .success();
    for (id, state) in [
        (revoked, "cancelled"),
        (expired, "expired"),
        (cancelled, "cancelled"),
    ] {
        cluster.wait_for(&id, state);
    }
    let waiting = cluster.run(
        "--label ship --service radar --role host --expires 2d",
        &script,
    );
    assert_fails(&waiting, 4, "edge1: waiting: not reachable");
    let _daemon = edge.start_daemon();
    cluster.wait_for(waiting.stderr.split(' ').nth(1).unwrap(), "done");
    assert_eq!(cluster.starts(), 1);
}

#[test]
fn a_command_that_a_crash_has_interrupted_runs_again_only_with_retry() {
    let cluster = Cluster::new();
    let (web1, daemon) = cluster.start("web1");
    let once = cluster.detach("--on web1", &cluster.gated_script());
    let retried = cluster.detach("--on web1 --domain other --retry", &cluster.gated_script());
    [&once, &retried]
        .into_iter()
        .for_each(|id| cluster.wait_for_output(id, "web1"));
    drop(daemon);
    let daemon = web1.start_daemon();
    fs::write(cluster.voter.path("go"), "").unwrap();
    cluster.wait_for(&once, "interrupted");
    cluster.wait_for(&retried, "done");
    assert_eq!(cluster.starts(), 3);

    // This time, the host never returns.
    let _web2 = cluster.start("web2");
    let lost = cluster.detach("--on web1,web2 --at-once 1", "echo begin; sleep 600");
    cluster.wait_for_output(&lost, "web1");
    drop(daemon);
    cluster
        .voter
        .poll(&["members"], |list: &Value| list["total"] == 2);
    let stalled = cluster.voter.hivemind(&["runs", "logs", &lost]);
    assert_fails(&stalled, 4, "web2: waiting: --at-once has no free place");
    cluster
        .voter
        .hivemind(
            &stalled
                .stderr
                .rsplit('`')
                .nth(1)
                .unwrap()
                .split(' ')
                .skip(1)
                .collect::<Vec<_>>(),
        )
        .success();
    cluster.wait_for(&lost, "interrupted cancelled");
}

#[test]
fn a_new_host_does_not_take_the_runs_of_an_evicted_one_with_its_name() {
    let cluster = Cluster::new();
    let (_former, daemon) = cluster.start("web1");
    cluster.run("--on web1", "true").success();
    drop(daemon);
    let waiting = cluster.detach("--on web1 --expires 2d", "true");
    cluster
        .voter
        .hivemind(&["evict", "web1", "--yes"])
        .success();
    let _successor = cluster.start("web1");
    cluster.wait_for(&waiting, "cancelled");
}

#[test]
fn an_executable_in_the_folder_is_a_method() {
    let cluster = Cluster::new();
    let folder = cluster.voter.path("methods");
    let script = cluster.voter.path("methods/backup");
    fs::create_dir(&folder).unwrap();
    fs::write(&script, "#!/bin/sh\n# Saves a database\necho saved $1\n").unwrap();
    fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).unwrap();
    let host = cluster.add(
        "db1",
        &format!(
            "allow = [\"backup=KEY\"]\nmethods = \"{}\"",
            folder.display()
        ),
    );
    let _daemon = host.start_daemon();
    let described = cluster
        .voter
        .poll(&["runs", "hosts", "db1"], |host: &Value| {
            !host["methods"][0].is_null()
        });
    assert_eq!(
        described["methods"],
        serde_json::json!([{ "name": "backup", "summary": "Saves a database", "keys": [cluster.key] }])
    );
    assert_eq!(
        cluster
            .run_at(&cluster.voter, "--on db1 --method backup", &["shop"])
            .success(),
        "db1 | saved shop\n"
    );
    assert_fails(&cluster.run("--on db1", "true"), 1, "does not allow");
    assert_fails(
        &cluster.run("--on db1 --method backup --env LD_PRELOAD=x", "true"),
        2,
        "only the method shellcommand",
    );
    fs::set_permissions(&script, fs::Permissions::from_mode(0o777)).unwrap();
    assert_fails(
        &cluster.run_at(&cluster.voter, "--on db1 --method backup", &[]),
        1,
        "chmod go-w",
    );
}

#[test]
fn a_command_of_the_root_service_survives_a_crash_of_the_daemon() {
    let cluster = Cluster::new();
    let socket = cluster.voter.path("service.sock");
    let settings = cluster.voter.path("commands.toml");
    fs::write(
        &settings,
        format!(
            "name = \"web1\"\n[commands]\nallow = [\"shellcommand={}\"]\n",
            cluster.key
        ),
    )
    .unwrap();
    let mut service = cluster.voter.hivemind_command();
    service
        .arg("serve-commands")
        .arg("--socket")
        .arg(&socket)
        .arg("--settings")
        .arg(&settings)
        .arg("--data-dir");
    let _service = Process::spawn(
        service
            .arg(cluster.voter.path("service"))
            .stderr(Stdio::null()),
    );
    let web1 = cluster.add("web1", &format!("service = \"{}\"", socket.display()));
    cluster.voter.poll(&["status"], |_: &Value| socket.exists());
    let daemon = web1.start_daemon();
    let id = cluster.detach("--on web1", &cluster.gated_script());
    cluster.wait_for_output(&id, "web1");
    drop(daemon);
    fs::write(cluster.voter.path("go"), "").unwrap();
    let daemon = web1.start_daemon();
    assert_eq!(
        cluster
            .voter
            .hivemind(&["runs", "logs", &id, "web1"])
            .success(),
        "begin\nend\n"
    );
    assert_eq!(
        (
            &cluster.wait_for(&id, "done")["targets"][0]["exit_status"],
            cluster.starts()
        ),
        (&0.into(), 1)
    );

    fs::set_permissions(&settings, fs::Permissions::from_mode(0o666)).unwrap();
    assert_fails(&cluster.run("--on web1", "true"), 1, "chmod go-w");
    daemon.signal(Signal::HUP);
    cluster.voter.poll(&["problems"], |problems: &Value| {
        problems.to_string().contains("this host runs no commands")
    });
}

#[test]
fn input_up_to_the_limit_reaches_the_program_unchanged() {
    let cluster = Cluster::new();
    let _web1 = cluster.start("web1");
    let run = |script: &str| CommandOutput::new(&cluster.shell(script).timed_output().unwrap());
    let input: Vec<u8> = (0..=u8::MAX).cycle().take(32 << 10).collect();
    fs::write(cluster.voter.path("local"), &input).unwrap();
    let output = run(
        "$RUN --stdin --folder $PWD -- sh -c 'cat > remote; echo no${HIVEMIND_STDIN}variable >&2' < local",
    );
    assert!(!output.stderr.contains("warning"), "{output:?}");
    assert_eq!(output.success(), "web1 | novariable\n");
    assert!(fs::read(cluster.voter.path("remote")).unwrap() == input);

    assert_fails(
        &run("{ cat local; echo; } | $RUN --stdin -- tee $PWD/remote"),
        2,
        "32 KiB",
    );
    assert!(
        fs::read(cluster.voter.path("remote")).unwrap() == input,
        "nothing was run"
    );
    assert_fails(
        &run("$RUN --stdin --method backup -- shop < local"),
        2,
        "--stdin",
    );
    assert_fails(
        &run("$RUN --on eu1 --stdin -- true < local"),
        1,
        "does not allow",
    );
}

#[test]
fn input_that_would_be_lost_is_refused_but_an_empty_or_silent_one_is_not() {
    let cluster = Cluster::new();
    let _web1 = cluster.start("web1");
    let run = |script: &str| CommandOutput::new(&cluster.shell(script).timed_output().unwrap());
    fs::write(cluster.voter.path("lines"), "a\nb\n").unwrap();
    fs::write(cluster.voter.path("empty"), "").unwrap();
    for script in [
        "$RUN -- tee $PWD/lines < lines",
        "cat lines | timeout --foreground 60 $RUN -- tee $PWD/lines",
        "cat lines | { $RUN -- tee $PWD/lines; exit; }",
        "{ sleep 1; echo late; } | $RUN -- tee $PWD/lines",
    ] {
        assert_fails(&run(script), 2, "--no-stdin");
    }
    for script in [
        "while read line; do $RUN -- echo $line; done < lines",
        "cat lines | while read line; do $RUN --no-stdin -- echo $line; done",
        "$RUN -- echo a < empty; true | $RUN -- echo b",
        "echo 'echo a; echo b' > script; $RUN --script /dev/stdin < script",
    ] {
        assert_eq!(run(script).success(), "web1 | a\nweb1 | b\n", "{script}");
    }

    // Like SSH, this test keeps a pipe open.
    let (reader, mut writer) = std::io::pipe().unwrap();
    let with_pipe = |script: &str| {
        let mut shell = cluster.shell(script);
        shell.stdin(reader.try_clone().unwrap());
        Process::with_lines(&mut shell)
    };
    let (silent, _lines, _notes) = with_pipe("exec $RUN -- true");
    assert_eq!(silent.wait(), Some(0));
    let (late, mut lines, _notes) =
        with_pipe(&format!("exec $RUN -- sh -c '{}'", cluster.gated_script()));
    lines.next().unwrap().unwrap();
    writer.write_all(b"late").unwrap();
    fs::write(cluster.voter.path("go"), "").unwrap();
    assert_eq!(late.wait(), Some(1));
}

/// The voter allows no command, so even a faulty product cannot reboot this machine.
#[test]
fn a_command_that_reboots_or_needs_a_shell_runs_only_with_its_flag() {
    let cluster = Cluster::new();
    for (options, command, flag) in [
        ("--on eu1", &["systemctl", "reboot"][..], "--allow-outage"),
        ("--on eu1 --reboot", &["reboot"], "--allow-outage"),
        ("--on eu1", &["true", "&&", "true"], "--literal"),
    ] {
        assert_fails(&cluster.run_at(&cluster.voter, options, command), 2, flag);
        let confirmed = cluster.run_at(&cluster.voter, &format!("{options} {flag}"), command);
        assert_fails(&confirmed, 1, "eu1: refused");
    }
}

#[test]
fn a_retry_runs_the_same_command_only_where_it_did_not_succeed() {
    let cluster = Cluster::new();
    let _hosts = (cluster.start("web1"), cluster.start("web2"));
    let run = |script: &str| CommandOutput::new(&cluster.shell(script).timed_output().unwrap());
    let retry = |id: &str, options: &str| {
        run(&format!(
            "{} --config node.toml runs retry {id} {options}",
            env!("CARGO_BIN_EXE_hivemind")
        ))
    };
    let id = |output: &CommandOutput| {
        output
            .stderr
            .rsplit("run ")
            .next()
            .unwrap()
            .split(':')
            .next()
            .unwrap()
            .to_owned()
    };
    fs::write(cluster.voter.path("web1"), "").unwrap();
    let first = run(
        "echo input | $RUN,web2 --at-once 50% --stdin --env A=b --folder $PWD -- sh -c 'ls ${HIVEMIND_SUBJECT%%.*} && echo $A && cat'",
    );
    assert_fails(&first, 1, "1 of 2 hosts succeeded");
    assert_eq!(
        cluster.wait_for(&id(&first), "done done")["run"]["at_once"],
        1
    );
    cluster
        .voter
        .hivemind(&[
            "signing-key",
            "--signing-key-file",
            cluster.voter.path("other").to_str().unwrap(),
        ])
        .success();
    assert_fails(
        &retry(&id(&first), "--signing-key-file other"),
        2,
        "another key has signed",
    );
    fs::write(cluster.voter.path("web2"), "").unwrap();
    for right in ["read", "write"] {
        let secret = cluster
            .voter
            .hivemind(&[
                "credential",
                "create",
                right,
                "--grant",
                &format!("{right} global/runs"),
            ])
            .success();
        fs::write(cluster.voter.path(right), secret).unwrap();
    }
    let refused = retry(&id(&first), "--signing-key-file key --credential-file read");
    assert!(
        refused.stderr.contains("write global/runs") && !refused.stderr.contains("runs again"),
        "{refused:?}"
    );
    let second = retry(
        &id(&first),
        "--signing-key-file key --credential-file write",
    );
    assert_eq!(
        (second.status, second.stdout.as_str()),
        (0, "web2 | web2\nweb2 | b\nweb2 | input\n"),
        "{second:?}"
    );
    assert_fails(
        &retry(&id(&second), "--signing-key-file key"),
        0,
        "nothing was run",
    );
}

#[test]
fn a_script_of_this_machine_runs_with_its_interpreter_arguments_and_input() {
    let cluster = Cluster::new();
    let _web1 = cluster.start("web1");
    let run = |text: &str, options: &str| {
        fs::write(cluster.voter.path("my script"), text).unwrap();
        CommandOutput::new(
            &cluster
                .shell(&format!(
                    "echo input | $RUN --stdin --script 'my script' {options}"
                ))
                .timed_output()
                .unwrap(),
        )
    };
    let output = run(
        "\u{feff}echo \"$0\"\r\necho \"$# $1\"\r\ncat\r\n",
        "-- 'a $b' c",
    )
    .success();
    let (file, rest) = output
        .strip_prefix("web1 | ")
        .unwrap()
        .split_once('\n')
        .unwrap();
    assert_eq!(
        (
            rest,
            file.ends_with("/my script"),
            fs::exists(file).unwrap()
        ),
        ("web1 | 2 a $b\nweb1 | input\n", true, false)
    );
    assert_fails(
        &run(
            "#!/bin/sh -e\n[ -x \"$0\" ]\n(exit 7)\ntrue\n",
            "--env PATH=/none",
        ),
        1,
        "exit status 7",
    );
    assert!(
        cluster
            .voter
            .hivemind(&["runs"])
            .success()
            .contains("--script 'my script' 'a $b' c")
    );
}

#[test]
fn long_lines_stay_whole_and_the_tool_ends_in_a_full_or_closed_pipe() {
    let cluster = Cluster::new();
    let _web1 = cluster.start("web1");
    let output = cluster
        .run(
            "--on web1",
            r"head -c 1000000 /dev/zero | tr '\0' x; printf '\377'",
        )
        .success();
    assert!(
        output == format!("web1 | {}\\xff\n", "x".repeat(1_000_000)),
        "{} bytes",
        output.len()
    );
    let id = cluster.detach("--on web1", "seq 100000; sleep 600");
    for (signal, status) in [
        (Some(Signal::INT), 130),
        (Some(Signal::TERM), 143),
        (Some(Signal::HUP), 129),
        (None, 4),
    ] {
        let (tool, mut lines, mut notes) =
            Process::with_lines(cluster.voter.hivemind_command().args(["runs", "logs", &id]));
        lines.next().unwrap().unwrap();
        let _open = signal.map(|signal| (tool.signal(signal), lines));
        assert!(notes.next().unwrap().unwrap().contains("the run goes on"));
        assert_eq!(tool.wait(), Some(status));
    }
}

#[test]
fn a_command_has_default_signals_and_only_its_jobs_with_a_session_survive() {
    let cluster = Cluster::new();
    let web1 = cluster.add("web1", "allow = [\"shellcommand=KEY\"]");
    let mut nohup = Command::new("sh");
    nohup
        .args([
            "-c",
            "trap '' USR1 QUIT; exec \"$0\" \"$@\"",
            env!("CARGO_BIN_EXE_hivemind-node"),
        ])
        .args(web1.command("hivemind-node").get_args());
    let _daemon = Process::with_log(
        nohup.env("NOTIFY_SOCKET", web1.path("notify")),
        web1.path("log"),
    );
    web1.wait_until_member();
    let ignored = cluster
        .run_at(
            &cluster.voter,
            "--on web1",
            &["sed", "-n", "s/^SigIgn:.//p", "/proc/self/status"],
        )
        .success();
    // The C library keeps the signals 32 and 33 for itself.
    assert_eq!(
        u64::from_str_radix(ignored.trim_start_matches("web1 | ").trim(), 16).unwrap()
            & !(0b11 << 31),
        0,
        "{ignored}"
    );
    for _ in 0..4 {
        cluster
            .run(
                "--on web1",
                &format!(
                    "setsid timeout 90 sh -c '{}; echo >> {}' &",
                    cluster.gated_script(),
                    cluster.voter.path("ends").display()
                ),
            )
            .success();
    }
    fs::write(cluster.voter.path("go"), "").unwrap();
    until(
        || "all jobs end".to_owned(),
        || {
            fs::read(cluster.voter.path("ends"))
                .ok()
                .filter(|ends| ends.len() == 4)
        },
    );
    assert_fails(&cluster.run("--on web1", "sleep 600 &"), 0, "sleep");
}

#[test]
fn a_restore_does_not_start_a_run_that_was_cancelled_after_the_backup() {
    let cluster = Cluster::new();
    let (web1, daemon) = cluster.start("web1");
    daemon.stop();
    let id = cluster.detach("--on web1", "true");
    let Cluster {
        voter,
        _daemon: daemon,
        ..
    } = cluster;
    let backup = voter.path("backup").display().to_string();
    voter.hivemind(&["backup", &backup]).success();
    voter.hivemind(&["runs", "cancel", &id]).success();
    daemon.kill();

    let restored = Host::new();
    let output = restored.set_up(&[
        "restore",
        &backup,
        "--without-key",
        "--yes",
        "--json",
        "--http-listen",
        "127.0.0.1:0",
    ]);
    assert!(
        output.stderr.contains(&format!("runs retry {id}")),
        "{output:?}"
    );
    let output: Value = output.json();
    let _daemons = [restored.start_daemon(), web1.spawn_daemon(&[])];
    let follow = ["recover", "--follow", output["statement"].as_str().unwrap()];
    until(
        || web1.log(),
        || (web1.hivemind(&follow).status == 0).then_some(()),
    );
    let has_ended = |run: &Value| {
        !matches!(
            run["targets"][0]["state"].as_str(),
            Some("waiting" | "taken" | "running")
        )
    };
    let run = restored.poll(&["runs", "show", &id], has_ended);
    assert_eq!(run["targets"][0]["state"], "cancelled", "{run}");
}
