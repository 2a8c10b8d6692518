//! A command that is typed as for another tool gets a hint, and keeps its result.

use std::fs;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::time_limit::TimedCommand as _;
use serde_json::Value;

use crate::runs::Cluster;
use crate::sessions::run;

#[test]
fn a_value_that_names_a_file_is_stored_as_text_with_a_warning() {
    let (voter, _daemon) = Host::first_voter();
    fs::write(voter.path("motd"), "content").unwrap();
    for (line, value, is_warned) in [
        ("kv put a", "@motd", true),
        ("kv create b", "@missing.json", true),
        ("kv set a", "@daily", false),
    ] {
        let mut command = voter.hivemind_command();
        command.current_dir(voter.path("")).args(line.split(' '));
        let set = CommandOutput::new(&command.arg(value).timed_output().unwrap());
        assert_eq!(set.stderr.contains("- < FILE"), is_warned, "{set:?}");
        let key = line.rsplit(' ').next().unwrap();
        assert_eq!(run(&voter, &format!("kv get {key}")).success(), value);
    }
}

#[test]
fn a_join_without_the_voter_flag_says_that_the_host_will_not_vote() {
    let (voter, _daemon) = Host::first_voter();
    let token = voter.create_token(&["--voter", "--uses", "2", "--roles", "host,observer"]);
    let host = Host::new();
    let joined = host.join(&[&token], "eu2");
    assert!(
        joined.status == 0 && joined.stderr.contains("without --voter"),
        "{joined:?}"
    );
    assert!(!host.read_settings().contains("\nvoter = true"));
    let joined = Host::new().join(&[&token, "--voter"], "eu3");
    assert!(
        joined.status == 0 && !joined.stderr.contains("non-voter"),
        "{joined:?}"
    );
}

#[test]
fn a_command_for_hosts_with_the_name_of_a_service_names_the_one_for_services() {
    let host = Host::new();
    host.init_with(&["--roles", "host,observer"]).success();
    let _daemon = host.start_daemon();
    run(&host, "service create web --port 80").success();
    host.poll(&["services"], |list: &Value| list["total"] == 1);
    for verb in ["drain", "resume"] {
        let refused = run(&host, &format!("{verb} web"));
        let advice = format!("`hivemind service {verb} web`");
        assert!(
            refused.status == 1 && refused.stderr.contains(&advice),
            "{refused:?}"
        );
        let unknown = run(&host, &format!("{verb} other"));
        assert!(!unknown.stderr.contains("service"), "{unknown:?}");
    }
}

#[test]
fn a_command_line_as_a_health_check_gets_the_form_of_an_array() {
    let host = Host::new();
    host.init_with(&["--roles", "host"]).success();
    for check in ["pg_isready -p 5433", "/usr/bin/pg_isready -p 5433"] {
        let file = format!("[[service]]\nname = 'db'\nport = 5433\ncheck = '{check}'\n");
        fs::write(host.path("hosts.d/db.toml"), file).unwrap();
        let checked = run(&host, "check");
        let text = format!("{}{}", checked.stdout, checked.stderr);
        assert!(
            checked.status == 1 && text.contains("check = [\""),
            "{text}"
        );
    }
}

#[test]
fn a_run_that_needs_a_shell_or_a_script_names_both_options() {
    let cluster = Cluster::new();
    let _web = cluster.start("web1");
    let key = cluster.voter.path("key").display().to_string();
    for (command, status) in [
        (&["uptime -p"][..], 2),
        (&["--", "./deploy.sh"], 1),
        (&["--", "cd", "/srv"], 1),
        (&["--", "echo", "a", "&&", "echo", "b"], 2),
        (&["--", "echo", "a", "|", "cat"], 0),
    ] {
        let options = ["run", "--on", "web1", "--wait", "--signing-key-file", &key];
        let output = cluster.voter.hivemind(&[&options, command].concat());
        let has_hints = output.stderr.contains("sh -c") && output.stderr.contains("--script");
        assert!(output.status == status && has_hints, "{output:?}");
    }
}

#[test]
fn the_errors_of_a_reload_have_no_escaped_line_breaks() {
    let (voter, _daemon) = Host::first_voter();
    voter.write_settings(&format!("one = 1\ntwo = 2\n{}", voter.read_settings()));
    for line in ["reload --dry-run", "reload"] {
        let refused = run(&voter, line);
        assert!(
            refused.status == 1 && !refused.stderr.contains("\\n"),
            "{refused:?}"
        );
    }
    let problems = voter.poll(&["problems"], |list: &Value| {
        list.to_string().contains("would not start again")
    });
    assert!(!problems.to_string().contains("\\n"), "{problems}");
}
