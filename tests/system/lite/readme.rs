//! The examples of the two READMEs, as they are printed. Each cluster has a network of its own, so
//! it can use the default ports.

use std::fs;
use std::process::Command;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::lite::Lite;
use hivemind_test_support::network::{Namespaces, VirtualNetwork};
use hivemind_test_support::paths::{program, workspace};
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::until;
use tempfile::TempDir;

use crate::browser::Browser;

const LITE_README: &str = "hivemind-lite/README.md";

/// The machine of a new user, in a copy of the source code.
struct Machine {
    namespaces: Namespaces,
    home: TempDir,
}

impl Machine {
    fn new() -> Self {
        Machine {
            namespaces: VirtualNetwork::new().add_host(1),
            home: tempfile::tempdir().unwrap(),
        }
    }

    /// A shell of a user who is not root.
    fn shell(&self) -> Command {
        let mut shell = self.namespaces.command("unshare");
        shell
            .args(["--map-user=1000", "--map-group=1000", "--wd"])
            .arg(workspace(""))
            .arg("sh")
            .env_clear();
        shell
            .env("PATH", "/usr/bin:/bin:/usr/sbin")
            .env("HOME", self.home.path())
            .env("TMPDIR", self.home.path());
        shell
    }

    /// Runs a `cargo run` command with the binary that is built already.
    fn start(&self, command: &str) -> Lite {
        let mut shell = self.shell();
        let arguments = command
            .strip_prefix("cargo run -p hivemind-lite -- ")
            .unwrap();
        shell
            .args(["-c", &format!("exec \"$0\" {arguments}")])
            .arg(program("hivemind-lite"));
        Lite::spawn(shell)
    }

    /// Retries a command until its output has all these texts.
    fn expect(&self, command: &str, texts: &[&str]) {
        let run =
            || CommandOutput::new(&self.shell().args(["-c", command]).timed_output().unwrap());
        until(
            || format!("{command}: {:?}", run()),
            || Some(run().stdout).filter(|output| texts.iter().all(|text| output.contains(text))),
        );
    }
}

/// The lines of all code blocks of a page in this language.
fn examples(page: &str, language: &str) -> Vec<String> {
    let text = fs::read_to_string(workspace(page)).unwrap();
    let start = format!("```{language}\n");
    text.split(&start)
        .skip(1)
        .flat_map(|rest| rest.split("```").next().unwrap().lines())
        .map(str::to_owned)
        .collect()
}

#[test]
fn the_demo_answers_the_examples_of_both_readmes() {
    let [demo, dig, curl, _nginx, _own] = examples(LITE_README, "sh").try_into().unwrap();
    // The tests of the package run the demo from the image.
    let from_image = concat!(
        "docker run --rm -it --network host localhost/hivemind:",
        env!("CARGO_PKG_VERSION"),
        " hivemind-lite --demo"
    );
    assert_eq!(
        examples("README.md", "sh"),
        [demo.as_str(), from_image, "./test"]
    );
    let machine = Machine::new();
    let mut lite = machine.start(&demo);
    machine.expect(&dig, &["127.0.1.1\n", "127.0.1.2\n", "127.0.1.3\n"]);
    machine.expect(&curl, &["blue"]);
    let commands = examples(LITE_README, "text");
    assert!(commands.len() > 5);
    for command in commands {
        lite.wait_for_output(&format!("{command} && echo succeeded"), |output| {
            output.contains("succeeded\n").then_some(())
        });
    }
    lite.quit();
}

#[test]
fn both_web_servers_behind_nginx_answer_in_a_browser() {
    let command = examples(LITE_README, "sh")
        .into_iter()
        .find(|command| command.ends_with("--nginx"))
        .unwrap();
    let url = "http://localhost:8080/";
    assert!(
        fs::read_to_string(workspace(LITE_README))
            .unwrap()
            .contains(url)
    );
    let machine = Machine::new();
    let lite = machine.start(&command);
    machine.expect(
        &format!("curl {url} {url}"),
        &["Hello from web1", "Hello from web2"],
    );
    let mut browser = Browser::start(machine.shell(), machine.home.path());
    // nginx chooses at random, so the servers take turns sooner or later.
    let take_turns = |pages: &[String; 3]| {
        pages.iter().all(|page| page.starts_with("Hello"))
            && pages[0] != pages[1]
            && pages[1] != pages[2]
    };
    until(
        || "each reload shows the other server".to_owned(),
        || Some([url; 3].map(|url| browser.load(url))).filter(take_turns),
    );
    browser.close();
    lite.quit();
}
