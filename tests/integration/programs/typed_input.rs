//! Settings and options as people type them, or copy them from a web page.

use std::fs;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::time_limit::TimedCommand as _;
use serde_json::Value;

use crate::backup_files::{create_key, tool};

fn run_with(host: &Host, variable: (&str, &str), line: &str) -> CommandOutput {
    CommandOutput::new(
        &host
            .hivemind_command()
            .env(variable.0, variable.1)
            .args(line.split(' '))
            .timed_output()
            .unwrap(),
    )
}

fn value(output: CommandOutput) -> String {
    output.json::<Value>()["settings"][0]["value"]
        .as_str()
        .unwrap()
        .to_owned()
}

#[test]
fn a_setting_means_the_same_in_each_spelling_or_gets_a_message_that_names_the_cause() {
    let host = Host::new();
    host.init_with(&[
        "--roles",
        "dns_processor",
        "--set",
        r#"dns_processor.zones=["hive.","consul."]"#,
    ])
    .success();
    assert_eq!(
        value(tool(&host, "config roles.dns_processor.zones --json")),
        r#"["hive.", "consul."]"#
    );
    let labels = |text| run_with(&host, ("HIVEMIND_SET_LABELS", text), "config labels --json");
    for text in [
        "a,b",
        "[a, b]",
        r#"["a","b",]"#,
        "['a', 'b']",
        r#""a,b""#,
        "[“a”,\u{a0}“b”]",
        "a,\u{200b}b\r",
    ] {
        assert_eq!(value(labels(text)), r#"["a", "b"]"#, "{text}");
    }
    for text in ["[a,b", "a,b]", r#"["a" "b"]"#, r#"["a,"b"]"#] {
        let refused = labels(text);
        assert!(
            refused.status == 2 && refused.stderr.contains("HIVEMIND_SET_LABELS"),
            "{text}: {refused:?}"
        );
    }
    for text in [
        "[::1]:53,[::2]",
        r#"["[::1]:53", "[::2]"]"#,
        "[[::1]:53,[::2]]",
    ] {
        assert_eq!(
            value(run_with(
                &host,
                ("HIVEMIND_SET_SEEDS", text),
                "config seeds --json"
            )),
            r#"["[::1]:53", "[::2]"]"#,
            "{text}"
        );
    }
    assert_eq!(
        value(run_with(
            &host,
            ("HIVEMIND_SET_VOTER", "True"),
            "config voter --json"
        )),
        "true"
    );

    fs::create_dir(host.path("conf.d")).unwrap();
    fs::write(
        host.path("conf.d/x.TOML"),
        "labels = [\"edge\"]\n[log]\nformat = \"JSON\"\nlevel = \"WARN\"\n",
    )
    .unwrap();
    assert_eq!(value(tool(&host, "config labels --json")), r#"["edge"]"#);
    assert!(labels("").stderr.contains(
        r#"HIVEMIND_SET_LABELS is empty, and so `labels` is empty in place of ["edge"]"#
    ));
    assert!(!labels("[]").stderr.contains("is empty"));
    fs::write(host.path("conf.d/y.toml.txt"), "").unwrap();
    host.spawn_daemon(&[])
        .wait_for_log("y.toml.txt is not read");
    fs::create_dir_all(host.path("hosts.d")).unwrap();
    fs::write(host.path("hosts.d/web.toml"), "# not yet\n").unwrap();
    fs::write(host.path("hosts.d/shop.JSON"), "{}").unwrap();
    let checked = tool(&host, "check --host eu1 hosts.d");
    assert!(checked.status == 0 && checked.stderr.contains("shop.JSON is not read"));

    for (line, cause) in [
        ("site =\u{a0}\"oslo\"", "no-break space"),
        ("\u{a0}\u{a0}site = \"oslo\" # “quoted”", "no-break space"),
        ("site\u{200b} = \"oslo\"", "invisible character"),
        ("site = “oslo”", "typographic quote"),
        ("site = \"oslo”", "typographic quote"),
    ] {
        fs::write(host.path("conf.d/x.TOML"), format!("# pasted\n{line}\n")).unwrap();
        for output in [
            tool(&host, "config"),
            tool(&host, "check --host eu1 conf.d/x.TOML"),
        ] {
            let text = format!("{}{}", output.stdout, output.stderr);
            assert!(
                output.status != 0 && text.contains("x.TOML:2") && text.contains(cause),
                "{line}: {output:?}"
            );
        }
    }
    assert!(
        tool(&host, "kv delete –prefix a")
            .stderr
            .contains("typographic dash")
    );
}

#[test]
fn a_dash_is_a_pipe_and_a_time_without_an_offset_is_explained() {
    let (host, _daemon) = Host::first_voter();
    let recipient = create_key(&host, "key");
    for options in [&[][..], &["--recipient", &recipient]] {
        let output = host
            .hivemind_command()
            .current_dir(host.path(""))
            .args(["backup", "-"])
            .args(options)
            .timed_output()
            .unwrap();
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        let key = host.path("key").display().to_string();
        let verify = |bytes: &[u8]| {
            host.hivemind_with_input(&["backup", "verify", "-", "--identity-file", &key], bytes)
        };
        verify(&output.stdout).success();
        assert_eq!(verify(&output.stdout[..output.stdout.len() - 1]).status, 1);
    }
    assert_eq!(
        [
            "backup - --keep 2",
            "signing-key --signing-key-file -",
            "man --dir -"
        ]
        .map(|line| tool(&host, line).status),
        [2; 3]
    );
    assert!(!host.path("-").exists() && !host.path("-.partial").exists());

    tool(&host, "stream create orders").success();
    for line in [
        "logs --since 18:00",
        "timeline --until 2030-01-01",
        "consumer create orders a --from 2026-01-01T18:00",
    ] {
        let output = run_with(&host, ("TZ", "Europe/Oslo"), line);
        assert!(
            output.stderr.contains("is in UTC, not in the time zone"),
            "{line}: {output:?}"
        );
    }
    for (zone, since) in [
        ("UTC", "00:00"),
        ("Europe/Oslo", "00:00+02:00"),
        ("Europe/Oslo", "10min"),
    ] {
        let output = run_with(&host, ("TZ", zone), &format!("timeline --since {since}"));
        assert!(
            output.status == 0 && !output.stderr.contains("time zone"),
            "{zone}, {since}: {output:?}"
        );
    }
}

#[test]
fn a_url_stands_for_its_name_and_a_severity_may_have_capitals() {
    let (host, _daemon) = Host::first_voter();
    let explained: Value = tool(
        &host,
        "explain https://shop.example.org:8443/cart?a=1 --offline --json",
    )
    .json();
    assert_eq!(explained["name"], "shop.example.org");
    tool(
        &host,
        "hook create problems pager http://127.0.0.1:1/ --severity CRITICAL",
    )
    .success();
    assert!(tool(&host, "hook list").success().contains("from critical"));
}
