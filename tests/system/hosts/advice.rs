//! Every command that a message, a help text or a manual recommends is in `advice.txt`, which runs
//! on machines with the default paths.
//!
//! A line of that file is `MACHINE MODE COMMAND`. All commands run in the same directory. The
//! modes:
//!
//! | mode | the command |
//! |---|---|
//! | `$` | succeeds |
//! | `?` | is retried until it succeeds |
//! | `&` | runs until the machine is stopped |
//! | `kill`, `stop` | none: SIGKILL or SIGTERM for what runs on the machine |

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::network::{Namespaces, VirtualNetwork};
use hivemind_test_support::time_limit::{TimedChild as _, TimedCommand as _};
use hivemind_test_support::wait::until;
use rustix::process::{Pid, Signal, kill_process};

/// The addresses of the machines are 192.0.2.1 and the following ones, in this order.
const MACHINES: [&str; 9] = [
    "eu1", "eu2", "eu3", "eu4", "web1", "web3", "db1", "edge1", "test",
];
/// Ids in examples, which stand for any id.
const EXAMPLE_IDS: [&str; 4] = ["3f2a91", "65537-3-120", "1.4711", "2d711642b726b044"];
/// `watch_recipes.rs` runs the code blocks of this manual, with the real proxies.
const RECIPES: &str = "docs/guides/templates.md";

/// Gives a machine its own `/etc`, `/var/lib`, `/run` and `/usr/local`. Other programs that the
/// examples name do nothing.
const INSTALL: &str = r#"
mkdir "$NAME" "$NAME/programs"
mount --bind "$PROGRAMS" "$NAME/programs"
cp -a /etc "$NAME/etc" 2> /dev/null || true
mount --bind "$NAME/etc" /etc
for folder in /var/lib /run /usr/local; do mount -t tmpfs -o mode=755 none $folder; done
mkdir -p /usr/local/bin /etc/bash_completion.d
rm -rf /etc/hosts /etc/hivemind
printf '127.0.0.1 localhost\n192.0.2.1 eu1 eu1.example.org\n' > /etc/hosts
sed -i '/^\(hivemind\|postgres\):/d' /etc/passwd
ln -s "$PWD/$NAME/programs/hivemind" "$PWD/$NAME/programs/hivemind-node" /usr/local/bin
for program in systemctl apt-get uptime backup check-db deploy editor; do ln -s /bin/true /usr/local/bin/$program; done
ip addr add "$ADDRESS/24" dev eth0
ip addr del "10.0.0.${ADDRESS##*.}/24" dev eth0
ip -6 addr flush dev eth0
ip route add default dev eth0
touch variables
"#;

/// Functions for the script. `remember NAME VALUE` sets a variable for later lines.
/// `typing TEXT COMMAND` answers the questions of a command. `refused TEXT COMMAND` expects an
/// error with this text.
const FUNCTIONS: &str = r#"
hostname "$NAME"
. ./variables
remember() { test -n "$2" && echo "$1='$2'" >> variables; }
typing() { text=$1; shift; printf "$text\n" | script -qec "$*" /dev/null; }
refused() { text=$1; shift; if output=$("$@" 2>&1); then return 1; fi; echo "$output"; grep -qF -e "$text" <<< "$output"; }
"#;

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn script() -> String {
    fs::read_to_string(repository().join("tests/system/hosts/advice.txt")).unwrap()
}

struct Machine {
    name: &'static str,
    folder: PathBuf,
    namespaces: Namespaces,
    running: Vec<Child>,
}

impl Machine {
    fn new(network: &VirtualNetwork, number: usize, folder: &Path) -> Self {
        let name = MACHINES[number - 1];
        let namespaces = network.add_host(number).with_own_mounts();
        let machine = Machine {
            name,
            folder: folder.to_owned(),
            namespaces,
            running: Vec::new(),
        };
        let programs = Path::new(env!("CARGO_BIN_EXE_hivemind")).parent().unwrap();
        let mut install = machine.shell(INSTALL);
        CommandOutput::new(
            &install
                .env("PROGRAMS", programs)
                .env("ADDRESS", format!("192.0.2.{number}"))
                .timed_output()
                .unwrap(),
        )
        .success();
        machine
    }

    fn shell(&self, script: &str) -> Command {
        let mut command = self.namespaces.command("unshare");
        command
            .args(["--uts", "--wd"])
            .arg(&self.folder)
            .args(["bash", "-e", "-o", "pipefail", "-c", script])
            .env_clear();
        command
            .env("PATH", "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
            .env("NAME", self.name)
            .env("HOME", self.folder.join(self.name));
        command
    }

    fn run(&self, command: &str) -> CommandOutput {
        CommandOutput::new(
            &self
                .shell(&format!("{FUNCTIONS}{command}"))
                .timed_output()
                .unwrap(),
        )
    }

    fn start(&mut self, command: &str) {
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.log_file())
            .unwrap();
        let mut command = self.shell(&format!("{FUNCTIONS}exec {command}"));
        self.running.push(
            command
                .stdout(log.try_clone().unwrap())
                .stderr(log)
                .spawn()
                .unwrap(),
        );
    }

    fn log_file(&self) -> PathBuf {
        self.folder.join(self.name).join("log")
    }

    fn last_log_lines(&self) -> String {
        let log = fs::read_to_string(self.log_file()).unwrap_or_default();
        let lines: Vec<&str> = log
            .lines()
            .filter(|line| !line.contains(" took_ms="))
            .collect();
        lines[lines.len().saturating_sub(10)..].join("\n")
    }

    fn stop(&mut self, signal: Signal) {
        while let Some(mut child) = self.running.pop() {
            // Fails if it has ended.
            let _ = kill_process(Pid::from_child(&child), signal);
            child.timed_wait();
        }
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        self.stop(Signal::KILL);
    }
}

#[test]
fn the_recommended_commands_work_as_printed() {
    let network = VirtualNetwork::new();
    let folder = tempfile::tempdir().unwrap();
    let machines = (1..=MACHINES.len()).map(|number| Machine::new(&network, number, folder.path()));
    let mut machines: BTreeMap<&str, Machine> =
        machines.map(|machine| (machine.name, machine)).collect();
    let mut failed = Vec::new();
    for line in script()
        .lines()
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
    {
        println!("{line}");
        let (name, rest) = line.split_once(' ').unwrap();
        let machine = machines.get_mut(name).unwrap();
        match rest.split_once(' ').unwrap_or((rest, "")) {
            ("$", command) => {
                let output = machine.run(command);
                if output.status != 0 {
                    println!("FAILED: {output:?}");
                    failed.push(line.to_owned());
                }
            }
            ("?", command) => until(
                || {
                    format!(
                        "{}\n{line}\n{:?}",
                        machine.last_log_lines(),
                        machine.run(command)
                    )
                },
                || (machine.run(command).status == 0).then_some(()),
            ),
            ("&", command) => machine.start(command),
            ("kill", "") => machine.stop(Signal::KILL),
            ("stop", "") => machine.stop(Signal::TERM),
            _ => panic!("unknown mode: {line}"),
        }
    }
    assert!(failed.is_empty(), "{failed:#?}");
}

/// All Rust sources and manuals below a directory, without tests and build output.
fn texts(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder)
        .unwrap()
        .map(|entry| entry.unwrap().path())
    {
        let name = entry.file_name().unwrap().to_string_lossy().into_owned();
        if entry.is_dir()
            && !matches!(&*name, "dist" | "target" | "tests")
            && !name.starts_with('.')
        {
            texts(&entry, found);
        } else if entry
            .extension()
            .is_some_and(|end| end == "rs" || end == "md")
            && name != "tests.rs"
        {
            found.push(entry);
        }
    }
}

/// The arguments of the commands that a file recommends: in backticks, in code blocks, and in the
/// examples of help texts.
fn recommended_in(file: &Path) -> Vec<String> {
    let text = fs::read_to_string(file).unwrap();
    // A string literal or a command can continue on the next line.
    let text = text
        .split("#[cfg(test)]\nmod tests {")
        .next()
        .unwrap()
        .replace("\\\n", "");
    let quoted = text
        .split("`hivemind ")
        .skip(1)
        .filter_map(|rest| rest.split('`').next());
    let mut commands: Vec<String> = quoted
        .map(|command| command.replace("///", "").replace("//!", ""))
        .collect();
    if file.extension().is_some_and(|end| end == "rs") {
        let text = text.replace("\\\"", "\0");
        let starts = ["\\n  hivemind ", ": hivemind "]
            .into_iter()
            .flat_map(|start| text.split(start).skip(1));
        commands.extend(starts.filter_map(|rest| {
            Some(
                rest.split(['"', '\n'])
                    .next()?
                    .split("\\n")
                    .next()?
                    .replace('\0', "\""),
            )
        }));
    } else if !file.ends_with(RECIPES) {
        commands.extend(text.lines().filter_map(|line| {
            Some(
                line.split_once("hivemind ")
                    .filter(|(before, _)| is_shell(before))?
                    .1
                    .to_owned(),
            )
        }));
    }
    // In a list of commands, a description follows the name.
    commands.retain(|command| !command.starts_with(char::is_uppercase));
    commands
}

/// Whether a command follows this beginning of a line.
fn is_shell(before: &str) -> bool {
    matches!(before.trim(), "" | "sudo") || before.starts_with("echo ") && before.ends_with("| ")
}

/// Whether a line of the script has a command that begins with these arguments. A placeholder
/// stands for any word.
fn is_run_by(line: &str, arguments: &str) -> bool {
    let is_placeholder = |word: &str| {
        let has_capitals = word
            .as_bytes()
            .windows(2)
            .any(|pair| pair.iter().all(u8::is_ascii_uppercase));
        has_capitals
            || word.contains('…')
            || word.trim_start_matches('\'').starts_with('{')
            || EXAMPLE_IDS.contains(&word)
    };
    let is_program = |word: &str| word.ends_with("hivemind") && !word.starts_with('/');
    let words: Vec<&str> = line.split_whitespace().collect();
    words.split(|word| is_program(word)).skip(1).any(|command| {
        let mut typed = command
            .iter()
            .map(|word| word.trim_end_matches([')', ';', '"']));
        let mut printed = arguments
            .split_whitespace()
            .take_while(|word| *word != "#")
            .map(|word| word.trim_end_matches([')', ';', '"']));
        printed.all(|word| {
            typed
                .next()
                .is_some_and(|typed| typed == word || is_placeholder(word))
        })
    })
}

#[test]
fn every_recommended_command_is_in_the_script() {
    let mut files = Vec::new();
    let script = script();
    texts(&repository(), &mut files);
    let commands: BTreeSet<String> = files.iter().flat_map(|file| recommended_in(file)).collect();
    assert!(
        commands.len() > 200,
        "only {} commands were found",
        commands.len()
    );
    let is_run = |arguments: &&String| {
        script
            .lines()
            .any(|line| !line.starts_with('#') && is_run_by(line, arguments))
    };
    let missing: Vec<&String> = commands
        .iter()
        .filter(|arguments| !is_run(arguments))
        .collect();
    assert!(
        missing.is_empty(),
        "add these commands to advice.txt: {missing:#?}"
    );
}

/// An eviction revokes the join token, which a whole fleet may share.
#[test]
fn only_the_page_about_security_and_its_own_help_recommend_an_eviction() {
    let mut files = Vec::new();
    texts(&repository(), &mut files);
    files.retain(|file| {
        recommended_in(file)
            .iter()
            .any(|command| command.trim_start().starts_with("evict"))
    });
    files.sort();
    assert_eq!(
        files,
        ["docs/guides/access.md", "hivemind-node/cli/src/args.rs"]
            .map(|path| repository().join(path))
    );
}
