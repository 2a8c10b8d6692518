//! Runs the quick start as printed, on three machines with systemd that have only the archive.

use hivemind_node::http::model::{Voters, VotingStatus};
use hivemind_test_support::wait::until;

use crate::sandbox::Sandbox;
use crate::warnings;

const MANUAL: &str = include_str!("../../../docs/guides/quickstart.md");

/// The blocks of commands in the section with this number.
fn blocks(number: u32) -> Vec<&'static str> {
    let section = MANUAL.split("\n## ").find(|section| section.starts_with(&format!("{number}. "))).unwrap();
    section.split("```sh\n").skip(1).map(|rest| rest.split_once("```").unwrap().0).collect()
}

/// The commands of a section that has one on each line.
pub(crate) fn commands<const N: usize>(number: u32) -> [&'static str; N] {
    let commands = Vec::from_iter(blocks(number).into_iter().flat_map(str::lines));
    assert!(commands.iter().all(|command| !command.contains([';', '&', '|'])), "{commands:?}");
    commands.try_into().unwrap()
}

#[test]
fn three_commands_on_the_first_machine_and_two_on_the_others_give_three_voters_that_answer_dns() {
    let ([unpack], [init, create_token], [join]) = (commands(1), commands(2), commands(3));
    let machines: [Sandbox; 3] = Sandbox::network();
    for machine in &machines {
        machine.sh(&format!("cd /opt/dist; {unpack}"));
    }
    let [eu1, eu2, eu3] = &machines;
    let created = eu1.run(init);
    // On a busy machine, `init` stops waiting for the daemon, and says so.
    if created.stderr.contains("not ready") {
        eu1.wait_for_output("hivemind token list", "");
    }
    created.success();
    let token = eu1.sh(create_token);
    for machine in [eu2, eu3] {
        machine.sh(&join.replace("TOKEN", token.trim()));
    }

    let has_three_voters = |list: &Voters| list.voters.iter().filter(|voter| voter.voting_status == VotingStatus::Voter).count() == 3;
    let voters = || eu1.run("hivemind voters --json");
    until(|| format!("three voters: {:?}", voters()), || serde_json::from_str(&voters().stdout).ok().filter(has_three_voters));
    for (machine, server) in machines.iter().zip(1..) {
        assert_eq!(machine.sh("stat -c %U /proc/$(systemctl show hivemind --property MainPID --value)"), "hivemind\n");
        eu1.wait_for_output(&format!("dig +short @192.0.2.{server} -p 5300 eu3.node.hive A"), "192.0.2.3\n");
    }
    eu3.wait_for_output(blocks(4)[0], "eu2");

    let [publish, queries] = blocks(5).try_into().unwrap();
    eu2.sh(publish);
    assert_eq!(queries.lines().count(), 3);
    for (query, expected) in queries.lines().zip(["192.0.2.2\n", "192.0.2.2\n", " 80 eu2.node.hive.\n"]) {
        eu3.wait_for_output(&format!("{query} +short"), expected);
    }
    warnings::wait_for_none(&machines);
}
