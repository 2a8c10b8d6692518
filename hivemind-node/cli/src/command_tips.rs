//! Leads from a likely guess, such as `hosts` or a command of `consul`, `etcdctl` or `nats`, to the
//! right command.
//!
//! A guess gets a tip if it fails or finds nothing. It never runs another command: the arguments of
//! other tools have other meanings, and each alias would have to work in all later releases.

use std::ffi::OsString;

use clap::Command;

const VERBS: &str = "the usual verbs are list, show, create, set and delete";
const HOSTS: &str = "`hivemind members` lists the hosts, and `hivemind member show NAME` shows one";
const SERVICES: &str =
    "`hivemind services` lists the services, and `hivemind services NAME` the instances of one";
const APPEND: &str =
    "`hivemind stream append STREAM SUBJECT` writes each line of its input as a record";
const READ: &str = "`hivemind stream watch STREAM` prints the records. With --consumer, several readers share them";

/// What a user types, and the tip. The first row that matches counts.
///
/// A pattern has the first words of the command line, with `|` between alternatives. An option
/// matches at any position.
const GUESSES: &[(&str, &str)] = &[
    // Commands with similar names.
    (
        "config",
        "this command shows the daemon's settings. For what hosts publish, see `hivemind configs`; for programs, `hivemind app list`",
    ),
    (
        "configs",
        "this command shows what hosts publish. For the daemon's settings, see `hivemind config`",
    ),
    (
        "srv list|show|get",
        "`srv` has only the entries of the registry. `hivemind services NAME` lists the instances from all sources",
    ),
    (
        "consul members|kv|catalog|services|acl|snapshot|lock|watch",
        "leave out the word `consul`: it only switches from Consul and back",
    ),
    // Hosts.
    ("host|hosts|node|nodes|machines|server|servers|peers", HOSTS),
    ("members list|ls|show", HOSTS),
    ("catalog nodes|datacenters", HOSTS),
    (
        "member create|add",
        "a host becomes a member by joining: run `hivemind token create` here, and `hivemind \
         join TOKEN` on the host",
    ),
    (
        "force-leave",
        "`hivemind member delete NAME` removes a host",
    ),
    (
        "maint|maintenance|cordon|uncordon|undrain",
        "`hivemind drain` stops sending clients to a host, and `hivemind resume` ends that",
    ),
    (
        "agent|daemon|start|serve",
        "the daemon is the program `hivemind-node`. Before its first start, run `hivemind init` or `hivemind join`",
    ),
    (
        "settings",
        "`hivemind config` prints the settings of the daemon",
    ),
    (
        "validate",
        "`hivemind check` checks the host files, and `hivemind doctor` the whole host",
    ),
    ("version", "`hivemind --version` prints the version"),
    ("exec|ssh", "`hivemind run` runs a command on other hosts"),
    // The cluster.
    (
        "info|health|endpoint|cluster|alarm|alerts",
        "`hivemind status` shows this node, and `hivemind problems` what is wrong in the cluster",
    ),
    (
        "monitor",
        "`hivemind events --follow` prints what happens in the cluster",
    ),
    ("console|dashboard", "`hivemind ui` opens the web console"),
    (
        "operator|raft|quorum",
        "`hivemind voters` shows the voters and their leader",
    ),
    (
        "member promote",
        "`hivemind voters add NAME` makes a member a voter",
    ),
    ("move-leader", "`hivemind leader transfer` moves the leader"),
    (
        "snapshot",
        "`hivemind backup FILE` saves the cluster, and `hivemind restore --help` says how to use that file",
    ),
    (
        "acl|auth|user|role|account|login",
        "`hivemind credential create` gives access to a person or program, and `hivemind token create` to a host",
    ),
    // Services.
    ("catalog|svc|instances", SERVICES),
    ("services list|ls|show", SERVICES),
    (
        "services|service register|deregister",
        "`hivemind service create` and `hivemind service delete` change the services of this host",
    ),
    (
        "dns|dig|resolve",
        "`hivemind explain NAME` shows where a DNS name leads",
    ),
    (
        "template",
        "`hivemind watch --template FILE` renders a file whenever its data changes",
    ),
    (
        "deploy|rollout|rollback|reboot",
        "`hivemind run --help` describes the options for a rollout, a rollback and a reboot",
    ),
    (
        "notify|webhook|webhooks",
        "`hivemind hook create` sends problems or changes to a URL",
    ),
    // Data.
    (
        "get|put|set|del|key|keys",
        "for keys, use `hivemind kv show KEY`, `hivemind kv set KEY VALUE` and `hivemind kv delete KEY`",
    ),
    (
        "kv get|show -recurse|--recurse|-keys|--prefix",
        "`hivemind kv list PREFIX` lists keys with their values",
    ),
    (
        "kv delete -recurse|--recurse",
        "`hivemind kv delete --prefix PREFIX` deletes all keys that begin with the prefix",
    ),
    (
        "kv add",
        "`hivemind kv create KEY VALUE` adds a key, and `hivemind stream create NAME --table` a table of keys",
    ),
    (
        "txn",
        "`hivemind kv transaction FILE` reads and writes several keys at once",
    ),
    (
        "lease",
        "`hivemind session create` starts a session, which holds keys until it ends",
    ),
    (
        "elect",
        "`hivemind lock NAME` runs a command on only one host at a time",
    ),
    ("pub|publish", APPEND),
    ("stream pub|publish|write", APPEND),
    ("sub|subscribe", READ),
    ("stream view|read|tail|get", READ),
    ("consumer next|sub", READ),
    // Verbs.
    (
        "token set",
        "a token cannot change; delete it, and create another",
    ),
    (
        "hook set",
        "to change a webhook, create it again under its name, with --ensure",
    ),
    (
        "region set",
        "the hosts of a region follow from their settings and from `hivemind member set NAME --regions REGION`",
    ),
    ("runs create", "`hivemind run` starts a run"),
    (
        "runs set",
        "a run is signed, so it cannot change; `hivemind runs retry ID` starts another",
    ),
    (
        "runs delete",
        "the cluster keeps runs for audits; `hivemind runs cancel ID` stops one",
    ),
    (
        "member|token|credential|service|app|srv|hook|kv|stream|consumer|region ls|info|rm|del|update",
        VERBS,
    ),
    (
        "member|token|credential|app|srv|kv|stream|consumer|region add|remove",
        VERBS,
    ),
];

/// The tip for a command line of the CLI that has failed or found nothing. The words begin with the
/// command.
pub fn tip_for(words: &[&str]) -> Option<&'static str> {
    GUESSES
        .iter()
        .find(|(pattern, _)| is_match(pattern, words))
        .map(|(_, tip)| *tip)
}

fn is_match(pattern: &str, words: &[&str]) -> bool {
    pattern
        .split(' ')
        .enumerate()
        .all(|(position, alternatives)| {
            alternatives.split('|').any(|word| {
                if word.starts_with('-') {
                    words.contains(&word)
                } else {
                    words.get(position) == Some(&word)
                }
            })
        })
}

/// Like [`tip_for`], with all arguments of the CLI.
pub(crate) fn tip_for_arguments(tool: &Command, arguments: &[OsString]) -> Option<&'static str> {
    let words = words_of(tool, arguments);
    tip_for(&Vec::from_iter(words.iter().map(String::as_str)))
}

/// The arguments from the command on, without the global options.
pub(crate) fn words_of(tool: &Command, arguments: &[OsString]) -> Vec<String> {
    let mut words = Vec::new();
    let mut rest = arguments
        .iter()
        .skip(1)
        .map(|argument| argument.to_str().unwrap_or_default());
    while let Some(word) = rest.next() {
        let name = word
            .strip_prefix("--")
            .and_then(|option| option.split('=').next());
        let global_option = name.and_then(|name| {
            tool.get_arguments()
                .find(|option| option.get_long() == Some(name))
        });
        if let Some(option) = global_option {
            if option.get_action().takes_values() && !word.contains('=') {
                rest.next();
            }
        } else if !words.is_empty() {
            words.push(word);
        } else if word != "help" {
            // The patterns have the names of the commands, not their aliases.
            words.push(
                tool.find_subcommand(word)
                    .map_or(word, |command| command.get_name()),
            );
        }
    }
    words.into_iter().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::args::Cli;

    fn tip(line: &str) -> Option<&'static str> {
        let arguments: Vec<OsString> = format!("hivemind {line}")
            .split(' ')
            .map(OsString::from)
            .collect();
        tip_for_arguments(&Cli::command(), &arguments)
    }

    #[test]
    fn a_guess_leads_to_its_command() {
        for (line, expected) in [
            ("hosts", "hivemind members"),
            ("help nodes", "hivemind members"),
            (
                "--config a --json catalog --node=b nodes",
                "hivemind members",
            ),
            ("catalog services", "hivemind services"),
            ("config web1", "hivemind configs"),
            ("kv get a/ --prefix", "hivemind kv list"),
            ("put a 1", "hivemind kv set"),
            ("streams ls", VERBS),
        ] {
            assert!(
                tip(line).is_some_and(|tip| tip.contains(expected)),
                "{line}: {:?}",
                tip(line)
            );
        }
    }

    #[test]
    fn the_arguments_of_a_command_are_not_a_guess() {
        for line in [
            "kv get hosts",
            "kv set token set",
            "--config hosts status",
            "service remove web",
            "memebrs",
            "",
        ] {
            assert_eq!(tip(line), None, "{line}");
        }
    }
}
