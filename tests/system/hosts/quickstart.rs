//! Runs the commands of the quick start. Only addresses and folders differ from the manual.

use std::fs;

use hivemind_node::http::model::{Voters, VotingStatus};
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::network::{Family, VirtualNetwork};
use hivemind_test_support::wait::until;

const MANUAL: &str = include_str!("../../../docs/quickstart.md");

/// The arguments of each command in the manual that starts with these words.
fn arguments_of<'a>(manual: &'a str, command: &str) -> Vec<Vec<&'a str>> {
    let found: Vec<Vec<&str>> = manual.lines().filter_map(|line| Some(line.strip_prefix(command)?.split_whitespace().collect())).collect();
    assert!(!found.is_empty(), "the manual has no `{command}`");
    found
}

/// The arguments without the name and the token, which [`Host`] adds.
fn options<'a>(arguments: &[&'a str], name: &str) -> Vec<&'a str> {
    arguments.iter().copied().filter(|word| !["--name", name, "TOKEN"].contains(word)).collect()
}

#[test]
fn the_quick_start_gives_three_voters_with_names_and_a_service() {
    let manual = MANUAL.replace("192.0.2.", "10.0.0.");
    let network = VirtualNetwork::new();
    let hosts = [1, 2, 3].map(|number| {
        let mut host = Host::in_network(&network, number, Family::V4);
        host.name = format!("eu{number}");
        host
    });
    hosts[0].set_up(&[vec!["init"], options(&arguments_of(&manual, "hivemind init")[0], "eu1")].concat()).success();
    let mut daemons = vec![hosts[0].start_daemon()];
    let token = hosts[0].hivemind(&[&["token", "create"], &arguments_of(&manual, "hivemind token create")[0][..]].concat()).success();
    for (host, address) in hosts[1..].iter().zip(["10.0.0.2", "10.0.0.3"]) {
        let manual = manual.replace("10.0.0.2", address);
        host.set_up(&[vec!["join", token.trim()], options(&arguments_of(&manual, "hivemind join")[0], "eu2")].concat()).success();
        daemons.push(host.start_daemon());
    }
    hosts[0].poll(&["voters"], |list: &Voters| list.voters.iter().filter(|voter| voter.voting_status == VotingStatus::Voter).count() == 3);

    let host_file = manual.split_once("<<'END'\n").and_then(|(_, rest)| rest.split_once("END\n")).unwrap().0;
    fs::write(hosts[1].path("hosts.d/eu2.toml"), host_file).unwrap();
    hosts[1].hivemind(&["check", hosts[1].path("hosts.d").to_str().unwrap()]).success();
    let first_machine = vec!["@10.0.0.3", "-p", "5300", "eu1.node.hive", "A"];
    let queries = arguments_of(&manual, "dig ").into_iter().chain([first_machine]);
    for (query, expected) in queries.zip(["10.0.0.2", "10.0.0.2", "80 eu2.node.hive.", "10.0.0.1"]) {
        let dig = || CommandOutput::new(&hosts[2].namespaces.command("dig").arg("+short").args(&query).output().unwrap());
        until(|| format!("{query:?}: {:?}", dig()), || dig().stdout.trim().ends_with(expected).then_some(()));
    }
}
