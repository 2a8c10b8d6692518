//! No command destroys what is healthy. Each command of the CLI needs a decision here.

use std::collections::BTreeSet;
use std::fs;

use clap::{Command, CommandFactory as _};
use hivemind_api::model::{Region, Status};
use hivemind_cli::Cli;
use hivemind_test_support::host::Host;
use hivemind_test_support::wait::until;
use serde_json::Value;

use crate::backup_files::tool;
use crate::damaged_copies::three_voters;

/// They change nothing in the cluster, or in a data directory.
pub(crate) const READS: &str = "acme, app list, app show, backup verify, ca, ca show, check, completions, config, configs, consul status, consumer list, consumer show, \
    credential list, credential show, doctor, events, explain, features list, grants show, history, hook list, hook show, kv export, \
    kv history, kv list, kv show, kv watch, logs, man, member list, member show, members, problems, queue list, queue show, \
    region copies, region list, region show, releases, site list, \
    routes, runs, runs hosts, runs list, runs logs, runs show, service list, service show, services, session list, session show, srv list, srv show, \
    status, stream list, stream show, timeline, token list, token show, ui, voters, voters list, watch";

/// They only add something, or another command undoes them.
const ADDS_OR_CAN_BE_UNDONE: &str = "acme enable, acme retry, app edit, app set, consul back, consul switch, consumer create, credential create, credential set, drain, features hold, \
    features release, grants on, hook create, hook resume, hook test, import consul, install-nginx, kv import, kv protect, kv rollback, kv set, leader prefer, lock, reload, \
    resume, service create, service drain, service report, service resume, session create, session renew, srv edit, srv set, stream append, \
    consumer retry, queue retry, site set, stream protect, timing, token create";

/// Their effect is the program or the list of steps that the user passes.
const RUNS_WORK_OF_THE_USER: &str = "kv transaction, once, rollback, run, run-locked, runs cancel, runs retry, serve-commands, stream watch";

/// What the other commands must leave as it is, and the commands that create it.
const PRECIOUS: [&str; 7] = [
    "kv set precious 1",
    "kv set --region eu precious 2",
    "app set precious {}",
    "srv set precious a http=http://127.0.0.1:1/",
    "stream create precious --table",
    "kv set --table precious a 3",
    "consumer create precious precious",
];

/// The commands that delete or replace something, and their exit statuses on a voter of a healthy
/// cluster. `db1` has the only replica of the region `eu`. Words in capitals stand for values of
/// that cluster. What a command may delete has the name `spare`.
const DESTRUCTIVE: &[(&str, &str, i32)] = &[
    ("init", "", 1),
    ("join", "TOKEN", 1),
    ("restore", "cluster.backup --without-key --yes", 1),
    (
        "restore",
        "cluster.backup --without-key --yes --all-hosts-lost",
        1,
    ),
    ("recover", "--without-key --yes --empty-global", 1),
    ("recover", "--follow STATEMENT --yes", 1),
    ("recover", "--without-key --yes --force", 2),
    ("recover", "--acknowledge", 0),
    ("recovery-key", "", 2),
    ("recovery-key", "--yes", 0),
    ("grants off", "", 2),
    ("grants off", "--ensure", 1),
    ("backup", "node.toml", 1),
    ("signing-key", "--signing-key-file node.toml", 2),
    ("features enable", "records-3", 0),
    ("region create", "eu", 1),
    ("region recover", "global --yes", 1),
    ("region recover", "eu --yes", 1),
    ("region salvage", "global --give-up --yes", 1),
    ("region salvage", "global --from cluster.backup", 1),
    ("region verify", "eu --trust db1", 2),
    ("region verify", "eu --trust db1 --yes", 1),
    ("region confirm-date", "global", 2),
    ("region confirm-date", "--yes", 0),
    ("region delete-copy", "COPY --yes", 1),
    ("region delete", "global --yes", 1),
    ("region delete", "eu", 2),
    ("routes release", "example.org/admin/", 1),
    ("stream create", "precious", 1),
    ("stream set", "precious --versions 0", 2),
    ("stream set", "precious --max-records 1 --keep 1s --yes", 0),
    ("stream delete", "precious", 2),
    ("stream delete", "kv --yes", 1),
    ("kv create", "precious other", 1),
    ("kv delete", "--all", 2),
    ("kv delete", "--prefix pre", 2),
    ("kv delete", "--prefix spare --yes", 0),
    ("kv purge", "spare", 0),
    ("app create", "precious {}", 1),
    ("hook delete", "app/spare HOOK", 0),
    ("app delete", "spare", 0),
    ("srv create", "precious a http=http://127.0.0.1:2/", 1),
    ("srv delete", "precious spare", 0),
    ("consumer set", "precious precious --from new", 1),
    ("consumer drop", "precious precious", 2),
    ("consumer delete", "precious precious", 2),
    ("consumer delete", "precious spare --yes", 0),
    ("queue drop", "", 2),
    ("queue drop", "--yes", 0),
    ("session delete", "SESSION", 0),
    ("service delete", "spare", 1),
    ("credential rotate", "spare", 0),
    ("credential delete", "spare", 0),
    ("token delete", "TOKEN_ID", 0),
    ("evict", "db1 --yes", 1),
    ("member delete", "db1 --yes", 1),
    ("member set", "db1 --no-regions", 1),
    ("leader transfer", "FOLLOWER", 0),
    ("voters remove", "eu3", 0),
    ("voters add", "eu3", 0),
    ("acme disable", "", 0),
    ("acme rotate", "", 1),
    ("ca retire", "--now", 1),
    ("ca rotate", "", 0),
    ("ca retire", "", 1),
    ("evict", "eu3", 2),
    ("member delete", "eu3", 2),
    ("leave", "eu3", 2),
    ("leave", "eu3 --yes", 0),
];

const SPARE: [&str; 7] = [
    "kv set --table precious a 4",
    "kv set spare 1",
    "app set spare {}",
    "hook create app/spare spare http://127.0.0.1:1/",
    "srv set precious spare http=http://127.0.0.1:1/",
    "consumer create precious spare",
    "credential create spare --right read",
];

/// The command line of the CLI, with the options of all commands.
pub(crate) fn command_line() -> Command {
    let mut root = Cli::command().disable_help_subcommand(true);
    root.build();
    root
}

/// The names of all subcommands that can run, at any depth.
pub(crate) fn commands_below(parent: &Command) -> Vec<String> {
    let mut names = Vec::new();
    for command in parent.get_subcommands() {
        let name = command.get_name();
        if !command.is_subcommand_required_set() {
            names.push(name.to_owned());
        }
        names.extend(
            commands_below(command)
                .iter()
                .map(|inner| format!("{name} {inner}")),
        );
    }
    names
}

#[test]
fn every_command_is_harmless_or_runs_against_a_healthy_cluster() {
    let harmless = [READS, ADDS_OR_CAN_BE_UNDONE, RUNS_WORK_OF_THE_USER]
        .into_iter()
        .flat_map(|list| list.split(", "));
    let decided: BTreeSet<String> = harmless
        .chain(DESTRUCTIVE.iter().map(|(name, ..)| *name))
        .map(str::to_owned)
        .collect();
    let all = BTreeSet::from_iter(commands_below(&command_line()));
    let differing: Vec<&String> = all.symmetric_difference(&decided).collect();
    assert!(
        differing.is_empty(),
        "add these commands to a list of this file, or remove them: {differing:?}"
    );
}

/// The statement that the test restore of a backup prints. It is made up here, because a real one
/// needs a machine without a network.
fn statement_of_test_restore(host: &Host) -> String {
    let file = hivemind_runtime::backup::BackupFile::decode(
        &fs::read(host.path("cluster.backup")).unwrap(),
    )
    .unwrap();
    let voter = hivemind_core::ids::PublicKey([7; 32]);
    let recovery = file
        .backup
        .decode()
        .unwrap()
        .plan(0, 1, voter, Vec::new())
        .unwrap();
    hivemind_runtime::RecoveryStatement(hivemind_core::wire::recovery::SignedRecovery {
        recovery,
        signature: None,
    })
    .to_string()
}

/// Retries a command while a new leader is elected.
fn output_of(host: &Host, line: &str) -> String {
    until(
        || format!("{line}: {:?}", tool(host, line)),
        || Some(tool(host, line)).filter(|output| output.status == 0),
    )
    .stdout
}

fn precious_data(host: &Host) -> Vec<String> {
    let reads = [
        "kv show precious",
        "kv show --region eu precious",
        "kv show --table precious a",
        "app show precious",
        "srv show precious a",
    ];
    output_of(host, "consumer show precious precious");
    reads
        .iter()
        .map(|line| output_of(host, line))
        .chain([host.read_settings()])
        .collect()
}

#[test]
fn a_healthy_cluster_survives_each_command_that_deletes_or_replaces_something() {
    let voters = three_voters();
    let voter = &voters[0].0;
    let host = Host::new();
    host.join(
        &["--regions", "eu", &voter.create_token(&["--regions", "eu"])],
        "db1",
    )
    .success();
    let _daemon = host.start_daemon();
    tool(voter, "region create eu --voters 1").success();
    voter.poll(&["region", "show", "eu"], |region: &Region| region.ready);
    for line in PRECIOUS
        .iter()
        .chain(&SPARE)
        .chain(&["backup cluster.backup"])
    {
        tool(voter, line).success();
    }
    let before = precious_data(voter);
    let statement = statement_of_test_restore(voter);
    assert_eq!(tool(&host, "region recover eu --yes").status, 1);
    for member in voters.iter().map(|(voter, _)| voter).chain([&host]) {
        member.poll(&["status"], |status: &Status| {
            status.leader_last_contact_ms.is_some()
        });
        let refused = tool(member, &format!("recover --follow {statement}"));
        assert!(
            refused.status == 1 && refused.stderr.contains("--force"),
            "{refused:?}"
        );
    }

    let field = |line: &str, pointer: &str| {
        let output: Value = tool(voter, &format!("{line} --json")).json();
        output
            .pointer(pointer)
            .and_then(Value::as_str)
            .unwrap_or_else(|| panic!("{line}: {output}"))
            .to_owned()
    };
    let value_of = |word: &str| match word {
        "STATEMENT" => statement.clone(),
        "TOKEN" => voter.create_token(&[]),
        "TOKEN_ID" => field("token list", "/tokens/0/id"),
        "COPY" => field("region copies global", "/copies/0/id"),
        "HOOK" => field("hook list app/spare", "/hooks/0/id"),
        // A busy machine can have caused an election.
        "FOLLOWER" if field("status", "/leader/name") == "eu2" => "eu1".to_owned(),
        "FOLLOWER" => "eu2".to_owned(),
        "SESSION" => tool(voter, "session create spare --ttl 10m").success(),
        _ => word.to_owned(),
    };
    for (name, arguments, status) in DESTRUCTIVE {
        let words: Vec<String> = arguments.split(' ').map(value_of).collect();
        let output = tool(voter, &format!("{name} {}", words.join(" ")));
        assert_eq!(output.status, *status, "{name} {arguments}: {output:?}");
    }
    assert_eq!(precious_data(voter), before);
    output_of(voter, "kv set after 1");
    output_of(voter, "kv set --region eu after 1");

    let followed: Value = tool(
        &voters[1].0,
        &format!("recover --follow {statement} --force --json"),
    )
    .json();
    assert_eq!(followed["generation"], 2);
}
