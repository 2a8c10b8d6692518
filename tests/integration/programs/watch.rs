//! `hivemind watch`.

use std::os::unix::fs::{MetadataExt as _, PermissionsExt};
use std::process::{ChildStderr, ChildStdout};

use hivemind_api::model::ListedInstance;
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::process::{PipeLines, Process};
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::until;
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::sessions::{credential, run};

const TEMPLATE: &str =
    "{% for service in services %}\n{{ service.name }}={{ service.address }}\n{% endfor %}\n";

/// A host that publishes the service `web` at these ports, with a template for the list of
/// services.
fn start_host(ports: &[u16]) -> (Host, Process) {
    let host = Host::new();
    host.init_with(&["--roles", "host,observer"]).success();
    publish(&host, ports);
    std::fs::write(host.path("list.j2"), TEMPLATE).unwrap();
    let daemon = host.start_daemon();
    host.poll(&["services"], |list: &Value| {
        list["services"]
            .as_array()
            .is_some_and(|services| services.len() == ports.len())
    });
    (host, daemon)
}

fn publish(host: &Host, ports: &[u16]) {
    let services = ports
        .iter()
        .map(|port| format!("[[service]]\nname = \"web\"\nport = {port}\n"));
    std::fs::write(
        host.path("hosts.d/web.toml"),
        format!(
            "addresses = [\"10.0.0.1\"]\n{}",
            services.collect::<String>()
        ),
    )
    .unwrap();
}

fn list(ports: &[u16]) -> String {
    ports
        .iter()
        .map(|port| format!("web=10.0.0.1:{port}\n"))
        .collect()
}

fn wait_for_file(host: &Host, name: &str, expected: &str) {
    let read = || std::fs::read_to_string(host.path(name)).unwrap_or_default();
    until(
        || format!("{name} is {expected:?}, not {:?}", read()),
        || (read() == expected).then_some(()),
    );
}

/// A running `hivemind watch`.
struct Watcher {
    child: Process,
    lines: PipeLines<ChildStdout>,
    messages: PipeLines<ChildStderr>,
}

impl Watcher {
    fn start(host: &Host, arguments: &[&str]) -> Self {
        let mut command = host.hivemind_command();
        let (child, lines, messages) = Process::with_lines(command.arg("watch").args(arguments));
        Watcher {
            child,
            lines,
            messages,
        }
    }

    /// Renders the template to the file `list`, and copies it to the file `loaded` if it does not
    /// contain port 666.
    fn start_with_file(host: &Host) -> Self {
        let [template, output, loaded] =
            ["list.j2", "list", "loaded"].map(|name| host.path(name).display().to_string());
        let exec = format!("! grep -q 666 {output} && cp {output} {loaded}");
        Watcher::start(
            host,
            &[
                "services",
                "--template",
                &template,
                "--output",
                &output,
                "--exec",
                &exec,
                "--quiet-time",
                "200ms",
            ],
        )
    }

    fn wait_for_message(&mut self, expected: &str) {
        let mut seen = Vec::new();
        for message in self.messages.by_ref().map(Result::unwrap) {
            if message.contains(expected) {
                return;
            }
            seen.push(message);
        }
        panic!("{expected} is not in {seen:?}");
    }

    fn next_change(&mut self) -> Value {
        serde_json::from_str(&self.lines.next().unwrap().unwrap()).unwrap()
    }

    fn signal(&self, signal: Signal) {
        self.child.signal(signal);
    }

    /// Sends SIGTERM, and returns the exit status.
    fn stop(self) -> Option<i32> {
        self.signal(Signal::TERM);
        self.child.wait()
    }
}

#[test]
fn a_file_follows_the_services_across_restarts_of_the_daemon() {
    let (host, daemon) = start_host(&[80]);
    let mut watcher = Watcher::start_with_file(&host);
    wait_for_file(&host, "loaded", &list(&[80]));
    host.wait_for_notification("READY=1");
    publish(&host, &[80, 81]);
    wait_for_file(&host, "loaded", &list(&[80, 81]));
    drop(daemon);
    watcher.wait_for_message("reconnecting");
    assert_eq!(
        std::fs::read_to_string(host.path("list")).unwrap(),
        list(&[80, 81])
    );
    publish(&host, &[82]);
    let _daemon = host.start_daemon();
    wait_for_file(&host, "loaded", &list(&[82]));
    std::fs::write(host.path("list.j2"), "edited\n").unwrap();
    watcher.signal(Signal::HUP);
    wait_for_file(&host, "loaded", "edited\n");
    assert_eq!(watcher.stop(), Some(0));
}

#[test]
fn a_file_that_the_program_rejects_is_replaced_by_the_last_good_one() {
    let (host, _daemon) = start_host(&[80]);
    let mut watcher = Watcher::start_with_file(&host);
    host.wait_for_notification("READY=1");
    publish(&host, &[666]);
    watcher.wait_for_message("is again as it was");
    assert_eq!(
        std::fs::read_to_string(host.path("list")).unwrap(),
        list(&[80])
    );
    publish(&host, &[81]);
    let notifications = host.wait_for_notification("READY=1");
    assert!(
        notifications[0].starts_with("STATUS=") && notifications[0].contains("is again as it was"),
        "{notifications:?}"
    );
    assert_eq!(
        std::fs::read_to_string(host.path("loaded")).unwrap(),
        list(&[81])
    );
}

#[test]
fn changes_are_printed_as_json_lines_and_members_can_be_watched() {
    let (host, _daemon) = start_host(&[80]);
    let mut watcher = Watcher::start(&host, &["services"]);
    let first = watcher.next_change();
    let service: ListedInstance = serde_json::from_value(first["service"].clone()).unwrap();
    assert_eq!(
        (service.host.as_str(), service.port, service.served),
        ("eu1", 80, true)
    );
    publish(&host, &[81]);
    assert_eq!(
        watcher.next_change(),
        json!({ "removed": first["service"] })
    );
    assert_eq!(watcher.next_change()["service"]["port"], 81);
    // A drained service is not listed, except with --all.
    let mut all = Watcher::start(&host, &["services", "--all"]);
    assert_eq!(all.next_change()["service"]["served"], true);
    host.hivemind(&["drain", "eu1", "--allow-outage"]).success();
    assert_eq!(watcher.next_change()["removed"]["port"], 81);
    assert_eq!(all.next_change()["service"]["served"], false);
    assert_eq!(
        Watcher::start(&host, &["members"]).next_change()["member"]["name"],
        "eu1"
    );
}

#[test]
fn a_list_can_have_one_service_and_a_template_any_number() {
    let (host, _daemon) = start_host(&[80]);
    host.hivemind(&["service", "create", "db", "--port", "5432"])
        .success();
    for (list, port) in [("services/DB", 5432), ("services/web", 80)] {
        assert_eq!(
            Watcher::start(&host, &[list]).next_change()["service"]["port"],
            port
        );
    }
    let template = host.path("many.j2").display().to_string();
    for count in [1, 300] {
        let others = String::from_iter(
            (0..count).map(|number| format!("{{{{ service('s{number}') | join }}}}")),
        );
        let text = others + "{{ service('web')[0].port }}";
        std::fs::write(&template, text).unwrap();
        assert_eq!(
            host.hivemind(&["watch", "--once", "--template", &template])
                .success()
                .trim(),
            "80"
        );
    }
}

#[test]
fn the_exit_status_of_a_single_run_tells_whether_it_succeeded() {
    let (host, daemon) = start_host(&[80]);
    let copy = format!("cat > {}", host.path("copy").display());
    let run =
        |arguments: &[&str]| host.hivemind(&[&["watch", "services", "--once"], arguments].concat());
    run(&["--exec", &copy]).success();
    let copied: Value =
        serde_json::from_str(&std::fs::read_to_string(host.path("copy")).unwrap()).unwrap();
    assert_eq!(copied["services"][0]["address"], "10.0.0.1:80");
    assert_eq!(run(&["--exec", "exit 7"]).status, 1);
    let template = host.path("list.j2").display().to_string();
    assert_eq!(run(&["--template", &template]).success(), list(&[80]));
    assert_eq!(
        run(&["--template", &template, "--exec", "true"]).status,
        2,
        "the command would never run"
    );
    std::fs::write(&template, "{% for %}").unwrap();
    assert_eq!(run(&["--template", &template]).status, 2);
    std::fs::write(&template, "{{ nothing }}").unwrap();
    assert_eq!(run(&["--template", &template]).status, 1);

    drop(daemon);
    assert_eq!(run(&["--exec", &copy]).status, 3);
}

#[test]
fn one_template_has_keys_applications_services_and_members_on_a_plain_host() {
    let (voter, daemon) = start_host(&[80]);
    let plain = Host::new();
    plain.join(&[&voter.create_token(&[])], "web1").success();
    let _plain_daemon = plain.start_daemon();
    let [template, output] = ["all.j2", "all"].map(|name| plain.path(name).display().to_string());
    let text = "{{ key('db/port') }} {{ key('none', 'default') }} {{ keys('db/') | length }} {{ app('dm').size }} \
                {{ service('Web') | map(attribute='port') | join(',') }} {{ members | map(attribute='name') | join(',') }}\n";
    std::fs::write(&template, text).unwrap();
    assert_eq!(
        plain
            .hivemind(&[
                "watch",
                "--once",
                "--template",
                &template,
                "--output",
                &template
            ])
            .status,
        2
    );
    voter
        .hivemind(&["app", "set", "dm", r#"{"size": 3}"#])
        .success();
    let mut watcher = Watcher::start(
        &plain,
        &[
            "--template",
            &template,
            "--output",
            &output,
            "--quiet-time",
            "100ms",
        ],
    );
    watcher.wait_for_message("db/port");
    voter.hivemind(&["kv", "set", "db/port", "5432"]).success();
    wait_for_file(&plain, "all", "5432 default 1 3 80 eu1,web1\n");

    daemon.stop();
    assert_eq!(
        plain.hivemind(&["watch", "services", "--once"]).status,
        3,
        "without an observer, a watcher must wait"
    );
    publish(&voter, &[80, 81]);
    let _daemon = voter.start_daemon();
    voter.poll(&["kv", "set", "db/user", "me"], |_: &Value| true);
    voter
        .hivemind(&["app", "set", "dm", r#"{"size": 4}"#])
        .success();
    wait_for_file(&plain, "all", "5432 default 2 4 80,81 eu1,web1\n");
    assert_eq!(watcher.stop(), Some(0));
}

#[test]
fn a_running_command_finishes_after_sigterm_and_gets_other_signals() {
    let (host, _daemon) = start_host(&[80]);
    let script = format!(
        "trap 'echo INT; exit 1' INT; echo started; until [ -e {} ]; do sleep 0.05; done; echo ended",
        host.path("go").display()
    );
    for (signal, line, status) in [(Signal::INT, "INT", 130), (Signal::TERM, "ended", 0)] {
        let mut watcher = Watcher::start(&host, &["services", "--exec", &script]);
        assert_eq!(watcher.lines.next().unwrap().unwrap(), "started");
        watcher.signal(signal);
        if signal == Signal::TERM {
            std::fs::write(host.path("go"), "").unwrap();
        }
        assert_eq!(
            (
                watcher.lines.next().unwrap().unwrap().as_str(),
                watcher.child.wait()
            ),
            (line, Some(status))
        );
    }
}

#[test]
fn a_closed_pipe_ends_the_watcher_and_a_full_one_does_not_hold_it() {
    let (host, _daemon) = start_host(&[80]);
    std::fs::write(
        host.path("list.j2"),
        "{% for _ in range(50000) %}0123456789\n{% endfor %}",
    )
    .unwrap();
    for is_closed in [true, false] {
        let mut watcher = Watcher::start(
            &host,
            &[
                "services",
                "--template",
                host.path("list.j2").to_str().unwrap(),
            ],
        );
        watcher.lines.next().unwrap().unwrap();
        if is_closed {
            drop(watcher.lines)
        } else {
            watcher.child.signal(Signal::TERM)
        }
        assert_eq!(watcher.child.wait(), Some(0));
    }
}

#[test]
fn a_template_reads_json_the_environment_and_the_labels_of_hosts() {
    let voter = Host::new();
    voter
        .init_with(&[
            "--roles",
            "host,observer",
            "--set",
            r#"labels=["edge", "rack=a7"]"#,
        ])
        .success();
    publish(&voter, &[80]);
    let _daemon = voter.start_daemon();
    let plain = Host::new();
    plain
        .join(
            &[&voter.create_token(&[]), "--set", "labels=rack=b2"],
            "web1",
        )
        .success();
    let _plain_daemon = plain.start_daemon();
    voter
        .hivemind(&["kv", "set", "db", r#"{"port": 5432, "tls": "False"}"#])
        .success();
    let render = |host: &Host, text: &str| {
        std::fs::write(host.path("t.j2"), text).unwrap();
        let mut command = host.hivemind_command();
        command
            .args(["watch", "--once", "--template"])
            .arg(host.path("t.j2"))
            .env("STAGE", "live");
        CommandOutput::new(&command.timed_output().unwrap())
    };
    for (host, expression, expected) in [
        (
            &voter,
            "[(key('db')|fromjson).port, key('none', [1])|fromjson]",
            json!([5432, [1]]),
        ),
        (
            &voter,
            "['4\\n'|int + 1, ' 0.5\\n'|float, 'x'|int(7)]",
            json!([5, 0.5, 7]),
        ),
        (
            &voter,
            "[(key('db')|fromjson).tls|bool, ' on\\n'|bool, '0'|bool, ''|bool, 2|bool, 'enabled'|bool]",
            json!([false, true, false, false, true, true]),
        ),
        (
            &voter,
            "[env('STAGE'), env('NOT_SET', 7)]",
            json!(["live", 7]),
        ),
        (
            &voter,
            "[host.name, host.address, host.site, host.labels]",
            json!(["eu1", "10.0.0.1", null, { "edge": "", "rack": "a7" }]),
        ),
        (
            &plain,
            "[host.name, host.addresses, host.labels.rack]",
            json!(["web1", ["127.0.0.1"], "b2"]),
        ),
        (
            &plain,
            "service('web')|map(attribute='labels.rack')|list",
            json!(["a7"]),
        ),
        (
            &plain,
            "[members[0].labels.rack, members[1].labels is mapping]",
            json!(["a7", true]),
        ),
    ] {
        let run = || render(host, &format!("{{{{ {expression} }}}}"));
        until(
            || format!("{expression}: {:?}", run()),
            || (serde_json::from_str(&run().stdout).ok() == Some(expected.clone())).then_some(()),
        );
    }
    for (text, status, reason) in [
        ("{{ env('NOT_SET') }}", 1, "NOT_SET"),
        ("{{ '{'|fromjson }}", 1, "not JSON"),
        ("{{ key(“db”) }}", 2, "typographic quote"),
        (" \n", 2, "empty"),
    ] {
        let output = render(&voter, text);
        assert!(
            output.status == status && output.stderr.contains(reason),
            "{text}: {output:?}"
        );
    }
}

#[test]
fn several_files_share_one_reload_and_return_together() {
    let (host, _daemon) = Host::first_voter();
    let path = |name: &str| host.path(name).display().to_string();
    let set = |a: &str, b: &str| {
        let steps = json!({ "steps": [{ "action": "set", "key": "k/a", "value": a }, { "action": "set", "key": "k/b", "value": b }] });
        host.hivemind_with_input(&["kv", "transaction"], steps.to_string())
            .success();
    };
    let read = |name: &str| std::fs::read_to_string(host.path(name)).unwrap_or_default();
    let mode = |name: &str| std::fs::metadata(host.path(name)).unwrap().mode() & 0o777;
    for name in ["a", "b"] {
        std::fs::write(
            host.path(&format!("{name}.j2")),
            format!("{{{{ key('k/{name}') }}}}"),
        )
        .unwrap();
    }
    let files = [
        "--template",
        &path("a.j2"),
        "--output",
        &path("a"),
        "--template",
        &path("b.j2"),
        "--output",
        &path("b"),
    ];
    let exec = format!(
        "! grep -q refused $HIVEMIND_FILE_2 && echo $(cat $HIVEMIND_FILE_1 $HIVEMIND_FILE_2) >> {}",
        path("loads")
    );
    let commands = [
        "--check",
        "! grep -q invalid $HIVEMIND_FILE_1 $HIVEMIND_FILE_2",
        "--exec",
        &exec,
    ];
    let run = |options: &[&str]| {
        host.hivemind(&[&["watch", "--once"], &files[..], &commands, options].concat())
    };

    set("1", "2");
    run(&["--mode", "640", "--mode", "0600"]).success();
    assert_eq!(
        (read("loads").as_str(), mode("a"), mode("b")),
        ("12\n", 0o640, 0o600)
    );
    run(&["--mode", "400"]).success();
    assert_eq!(
        (read("loads").as_str(), mode("a"), mode("b")),
        ("12\n", 0o400, 0o400),
        "a new mode needs no reload"
    );
    for bad in ["invalid", "refused"] {
        set("3", bad);
        assert_eq!(
            (run(&[]).status, read("a") + &read("b")),
            (1, "12".to_owned()),
            "{bad}"
        );
    }
    set("1", "4");
    run(&[]).success();
    assert_eq!(read("loads"), "12\n12\n14\n");
    let wrong: [&[&str]; 4] = [
        &["--mode", "888"],
        &["--mode", "200"],
        &["--template", &path("a.j2")],
        &["--template", &path("a.j2"), "--output", &path("./b")],
    ];
    assert_eq!(wrong.map(|options| run(options).status), [2; 4]);

    set("1", "5");
    let mut watcher = Watcher::start(&host, &[&files[..], &commands].concat());
    watcher.wait_for_message("updated");
    std::fs::write(host.path("b.j2"), "").unwrap();
    watcher.signal(Signal::HUP);
    watcher.wait_for_message("the file is empty");
    assert_eq!(
        (read("b").as_str(), read("loads").lines().count()),
        ("5", 4)
    );
}

#[test]
fn a_watcher_takes_a_new_credential() {
    let (host, _daemon) = Host::first_voter();
    let path = |name: &str| host.path(name).display().to_string();
    let create = |label: &str| {
        host.hivemind(&[
            "credential",
            "create",
            label,
            "--grant",
            "write global/kv/db",
        ])
        .success()
    };
    let set = |value: &str| {
        host.hivemind(&[
            "kv",
            "set",
            "db/password",
            value,
            "--credential-file",
            &path("writer"),
        ])
        .success()
    };
    std::fs::write(host.path("writer"), create("writer")).unwrap();
    std::fs::write(host.path("credential"), create("old")).unwrap();
    host.hivemind(&["kv", "protect", "db"]).success();
    set("first");
    std::fs::write(host.path("db.j2"), "{{ key('db/password') }}").unwrap();
    let options = [
        "--template",
        &path("db.j2"),
        "--output",
        &path("db"),
        "--credential-file",
        &path("credential"),
    ];
    let mut watcher = Watcher::start(&host, &options);
    set("second");
    wait_for_file(&host, "db", "second");
    let new = create("new");
    host.hivemind(&["credential", "delete", "old"]).success();
    watcher.wait_for_message("waiting for a new secret");
    std::fs::write(host.path("credential"), new).unwrap();
    set("third");
    wait_for_file(&host, "db", "third");
}

#[test]
fn a_file_with_a_protected_key_is_private_unless_the_user_chooses_a_mode() {
    let (host, _daemon) = Host::first_voter();
    let admin = credential(&host, "root", &["--right", "admin"]);
    for line in ["kv set open 1", "kv set db/password 2", "kv protect db"] {
        run(&host, line).success();
    }
    let output = host.path("output");
    let mode = || std::fs::metadata(&output).unwrap().mode() & 0o777;
    let options = |key: &str, more: &str| {
        let template = host.path("template");
        std::fs::write(&template, format!("{{{{ key('{key}') }}}}")).unwrap();
        format!(
            "--template {} --output {} {admin} {more}",
            template.display(),
            output.display()
        )
    };
    for (key, umask, present, more, expected) in [
        ("open", "022", None, "", 0o644),
        ("open", "077", None, "", 0o600),
        ("open", "077", Some(0o644), "", 0o644),
        ("db/password", "022", None, "", 0o600),
        ("db/password", "022", Some(0o644), "", 0o600),
        ("db/password", "022", Some(0o640), "", 0o640),
        ("db/password", "077", None, "--mode 644", 0o644),
    ] {
        let _ = std::fs::remove_file(&output);
        if let Some(present) = present {
            std::fs::write(&output, "old").unwrap();
            std::fs::set_permissions(&output, PermissionsExt::from_mode(present)).unwrap();
        }
        let cli = host.hivemind_command();
        // The check also sees the mode of the temporary file.
        let check = format!("test $(stat -c %a \"$HIVEMIND_FILE\") = {expected:o}");
        let mut command = std::process::Command::new("sh");
        command
            .args(["-c", &format!("umask {umask} && exec \"$@\""), "sh"])
            .arg(cli.get_program())
            .args(cli.get_args())
            .envs(
                cli.get_envs()
                    .filter_map(|(name, value)| Some((name, value?))),
            )
            .args(["watch", "--once", "--check", &check])
            .args(options(key, more).split_whitespace());
        let status = Process::spawn(&mut command).wait();
        assert_eq!(
            (status, mode()),
            (Some(0), expected),
            "{key} {umask} {present:?} {more}"
        );
    }

    let options = options("open", "");
    let _watcher = Watcher::start(&host, &Vec::from_iter(options.split_whitespace()));
    wait_for_file(&host, "output", "1");
    assert_eq!(mode(), 0o644);
    run(&host, "kv protect open").success();
    until(
        || format!("the mode is {:o}", mode()),
        || (mode() == 0o600).then_some(()),
    );
}
