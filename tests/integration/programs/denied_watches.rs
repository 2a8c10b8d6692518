//! Each kind of watch names a missing permission, and never calls it a lost connection.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;

use hivemind_test_support::host::{Host, try_send};
use hivemind_test_support::process::Process;
use hivemind_test_support::wait::{TIMEOUT, until};

use crate::sessions::{credential, run};

/// The commands that follow the keys in `db/`. `{{ … }}` stands for a watch with that template.
const OF_PREFIX: [&str; 3] = ["kv watch db/", "watch kv/db/", "{{ keys('db/') }}"];
/// The others that follow records. Each prints `first` when it runs.
const OF_RECORDS: [&str; 4] = [
    "{{ key('db/name') }}",
    "stream watch jobs --from start",
    "watch app/shop",
    "{{ app('shop') }}",
];

/// A voter whose records all have the text `first`.
fn start_voter() -> (Host, Process) {
    let (voter, daemon) = Host::first_voter();
    for line in [
        "kv set db/name first",
        "stream create jobs",
        r#"app set shop {"name":"first"}"#,
    ] {
        run(&voter, line).success();
    }
    voter
        .hivemind_with_input(&["stream", "append", "jobs", "job"], "first\n")
        .success();
    (voter, daemon)
}

/// A running command, whose output and messages go to one file.
struct Watch {
    line: &'static str,
    process: Process,
    log: PathBuf,
}

impl Watch {
    fn start(host: &Host, line: &'static str, options: &str) -> Self {
        let name = line.replace(|character: char| !character.is_alphanumeric(), "_");
        let mut command = host.hivemind_command();
        if line.starts_with("{{") {
            let template = host.path(&format!("{name}.j2"));
            fs::write(&template, format!("{line}\n")).unwrap();
            command.args(["watch", "--template"]).arg(template);
        } else {
            command.args(line.split(' '));
        }
        let log = host.path(&format!("{name}.log"));
        let file = fs::File::create(&log).unwrap();
        command
            .args(options.split_whitespace())
            .stdout(file.try_clone().unwrap())
            .stderr(file);
        let process = Process::spawn(&mut command);
        Watch { line, process, log }
    }

    fn wait_for(&self, expected: &str) {
        let read = || fs::read_to_string(&self.log).unwrap();
        until(
            || format!("`{}` has not printed {expected}: {}", self.line, read()),
            || {
                let text = read();
                let is_outage = text.contains("connection lost") || text.contains("reconnecting");
                assert!(!is_outage, "{}: {text}", self.line);
                text.contains(expected).then_some(())
            },
        );
    }
}

/// Starts the watches, lets them print, and makes a change. Then each must print `expected`.
fn assert_reported(
    host: &Host,
    lines: &[&'static str],
    options: &str,
    change: &[&str],
    expected: &str,
) {
    let start = |line: &&'static str| Watch::start(host, line, options);
    let watches: Vec<Watch> = lines.iter().map(start).collect();
    for watch in &watches {
        watch.wait_for("first");
    }
    host.hivemind(change).success();
    for watch in &watches {
        watch.wait_for(expected);
    }
}

#[test]
fn a_watch_of_a_protected_directory_is_refused_with_the_grant_that_it_needs() {
    const GRANT: &str = "lacks the grant `read global/kv/db";
    let (voter, _daemon) = start_voter();
    assert_reported(&voter, &OF_PREFIX, "", &["kv", "protect", "db"], GRANT);
    let once = [("watch kv/db/", "--once"), ("{{ keys('db/') }}", "--once")];
    for (line, options) in OF_PREFIX.map(|line| (line, "")).into_iter().chain(once) {
        let watch = Watch::start(&voter, line, options);
        watch.wait_for(GRANT);
        assert_eq!(watch.process.wait(), Some(1), "{line} {options}");
    }
}

#[test]
fn a_running_watch_reports_a_revoked_or_narrowed_credential() {
    let (voter, _daemon) = start_voter();
    let all = [&OF_PREFIX[..], &OF_RECORDS[..]].concat();
    let reader = |name| credential(&voter, name, &["--grant", "read */*"]);
    let revoke = ["credential", "delete", "revoked"];
    assert_reported(&voter, &all, &reader("revoked"), &revoke, "may be revoked");
    let narrow = exchange("narrowed", "read */*", "read global/other");
    assert_reported(
        &voter,
        &all,
        &reader("narrowed"),
        &narrow,
        "lacks the grant",
    );
}

/// The arguments that replace one grant of a credential with another.
fn exchange<'a>(name: &'a str, old: &'a str, new: &'a str) -> [&'a str; 7] {
    ["credential", "set", name, "--revoke", old, "--grant", new]
}

/// The region refuses none of these queries for changes: it only omits the keys.
#[test]
fn a_running_watch_reports_that_it_has_lost_the_grant_on_its_keys() {
    let (voter, _daemon) = start_voter();
    let assert_exchange = |name, granted, expected| {
        let options = credential(&voter, name, &["--grant", "read global/kv/db"]);
        let change = exchange(name, "read global/kv/db", granted);
        assert_reported(&voter, &OF_PREFIX, &options, &change, expected);
    };
    assert_exchange("moved", "read global/kv/other", "needs --allow-partial");
    run(&voter, "kv protect db").success();
    assert_exchange("closed", "read global/kv", "lacks the grant");
}

#[test]
fn a_watch_fails_when_one_of_its_keys_becomes_protected_unless_it_may_be_partial() {
    let (voter, _daemon) = start_voter();
    let lines = [&OF_PREFIX[..], &["stream watch kv --from start"]].concat();
    let protect = ["kv", "protect", "db/password"];
    assert_reported(&voter, &lines, "", &protect, "needs --allow-partial");
    for line in OF_PREFIX {
        let watch = Watch::start(&voter, line, "--allow-partial");
        watch.wait_for("leaves out the protected keys in db/password");
        watch.wait_for("first");
    }
}

#[test]
fn a_partial_list_changes_no_file_and_runs_no_command_also_on_a_host_with_a_cache() {
    let (voter, voter_daemon) = start_voter();
    run(&voter, "kv set db/password second").success();
    let web = Host::new();
    web.join(&[&voter.create_token(&[])], "web1").success();
    let _web_daemon = web.start_daemon();
    let path = |name: &str| web.path(name).display().to_string();
    let read = |name: &str| fs::read_to_string(web.path(name)).unwrap_or_default();
    fs::write(web.path("db.j2"), "{{ keys('db/')|length }}").unwrap();
    fs::write(
        web.path("reload"),
        format!("printf x >> {}", path("reloads")),
    )
    .unwrap();
    let watch = |options: &[&str]| {
        let mut command = web.hivemind_command();
        command
            .args([
                "watch",
                "--template",
                &path("db.j2"),
                "--output",
                &path("db"),
            ])
            .args(["--exec", &format!("sh {}", path("reload"))])
            .args(options);
        Process::spawn(&mut command)
    };

    let running = watch(&[]);
    until(|| web.log(), || (read("reloads") == "x").then_some(()));
    run(&voter, "kv protect db/password").success();
    assert_eq!(running.wait(), Some(1));
    let is_cache_partial = || {
        let path = "/api/v1/kv?prefix=db/&consistency=local";
        let (_, page) = try_send(&web.path("data/hivemind.sock"), "GET", path, "").unwrap();
        page.contains("left_out")
    };
    web.poll(&["status"], |status: &serde_json::Value| {
        status["table_copies"].to_string().contains("\"kv\"") && is_cache_partial()
    });
    voter_daemon.kill();
    assert_eq!(watch(&["--once"]).wait(), Some(1));
    assert_eq!([read("db"), read("reloads")], ["2", "x"]);
    assert_eq!(watch(&["--once", "--allow-partial"]).wait(), Some(0));
    assert_eq!([read("db"), read("reloads")], ["1", "xx"]);
}

#[test]
fn a_list_of_the_registry_needs_a_grant_on_all_its_entries() {
    let (voter, _daemon) = start_voter();
    for host in ["one", "two"] {
        run(
            &voter,
            &format!("srv set web {host} http=http://192.0.2.1/"),
        )
        .success();
    }
    let grant = |name, grant| credential(&voter, name, &["--grant", grant]);
    let narrow = grant("narrow", "write global/registry/srv/web/one");
    for line in [
        "app list",
        "srv list",
        "srv list web",
        "watch --once srv/web",
    ] {
        let refused = run(&voter, &format!("{line} {narrow}"));
        assert!(
            refused.status == 1 && refused.stderr.contains("needs --allow-partial"),
            "{line}: {refused:?}"
        );
        let partial = run(&voter, &format!("{line} {narrow} --allow-partial")).success();
        assert!(
            !partial.contains("two") && !partial.contains("shop"),
            "{partial}"
        );
    }
    assert_eq!(run(&voter, &format!("srv delete web {narrow}")).status, 1);
    let instances = grant("instances", "read global/registry/srv/*");
    let list = run(&voter, &format!("srv list {instances}")).success();
    assert!(list.contains("one, two"), "{list}");
}

/// Other clients than the CLI depend on this status.
#[test]
fn the_event_stream_of_a_protected_directory_has_the_status_403() {
    let (voter, _daemon) = start_voter();
    run(&voter, "kv protect db").success();
    for resumed in ["", "Last-Event-ID: 2\r\n"] {
        let path = format!("{}/hivemind.sock", voter.data_dir());
        let mut socket = UnixStream::connect(path).unwrap();
        socket.set_read_timeout(Some(TIMEOUT)).unwrap();
        let head = format!("Host: localhost\r\nAccept: text/event-stream\r\n{resumed}");
        write!(socket, "GET /api/v1/kv?prefix=db/ HTTP/1.1\r\n{head}\r\n").unwrap();
        let status = BufReader::new(socket).lines().next().unwrap().unwrap();
        assert!(status.contains(" 403 "), "{status}");
    }
}

#[test]
fn a_template_needs_no_grant_on_a_key_in_a_branch_that_it_does_not_take() {
    const TEMPLATE: &str =
        "{{ key('db/password') if key('db/name') == 'third' else key('db/name') }}";
    let (voter, _daemon) = start_voter();
    run(&voter, "kv set db/password secret").success();
    run(&voter, "kv protect db/password").success();
    let watch = Watch::start(&voter, TEMPLATE, "");
    watch.wait_for("first");
    run(&voter, "kv set db/name second").success();
    watch.wait_for("second");
    run(&voter, "kv set db/name third").success();
    watch.wait_for("lacks the grant");
    assert_eq!(watch.process.wait(), Some(1));
}
