//! The prompt at a terminal.

use hivemind_test_support::lite::{Hosts, Lite};
use hivemind_test_support::wait::TIMEOUT;
use rustix::process::Signal;
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use tokio::time::Instant;

const PROMPT: &str = "hivemind> ";
const CURSOR_UP: &str = "\u{1b}[A";
const CTRL_C: &str = "\u{3}";
const CTRL_D: &str = "\u{4}";

fn hosts() -> Hosts {
    Hosts::new(&[("web1.toml", "addresses = ['10.0.0.11']\n")])
}

#[test]
fn the_prompt_has_completion_and_history_and_stays_below_messages() {
    let hosts = hosts();
    let (mut lite, terminal) =
        Lite::start_at_terminal(&["--hosts", hosts.dir(), "--voters", "1", "--dns", "1"]);
    lite.type_and_expect("ki\tw\t", "killed web1");
    lite.type_and_expect(CURSOR_UP, "web1 is not running");

    // The editor must have the keys before the message arrives.
    lite.expect_in_order("web1 is not running", PROMPT);
    lite.type_keys("hea");
    lite.expect_in_order("web1 is not running", "hea");
    hosts.write("web2.toml", "adress = 1\n");
    lite.expect_in_order("web2.toml:1: ", &format!("{PROMPT}hea"));
    lite.type_and_expect("l", "healed");

    lite.expect_in_order("healed", PROMPT);
    let is_line_mode = || {
        tcgetattr(&terminal)
            .unwrap()
            .local_modes
            .contains(LocalModes::ICANON | LocalModes::ECHO)
    };
    assert!(!is_line_mode(), "the prompt reads single keys");

    // A shell does this between Ctrl-Z and `fg`.
    lite.signal(Signal::STOP);
    let mut modes = tcgetattr(&terminal).unwrap();
    modes.local_modes |= LocalModes::ICANON | LocalModes::ECHO;
    tcsetattr(&terminal, OptionalActions::Now, &modes).unwrap();
    lite.signal(Signal::CONT);
    let end = Instant::now() + TIMEOUT;
    while is_line_mode() {
        assert!(
            Instant::now() < end,
            "the prompt does not read single keys again"
        );
        std::thread::yield_now();
    }
    lite.signal(Signal::TERM);
    lite.expect_exit();
    assert!(is_line_mode(), "the terminal is restored");
}

#[test]
fn ctrl_c_and_ctrl_d_at_the_prompt_stop_the_cluster() {
    for key in [CTRL_C, CTRL_D] {
        let hosts = hosts();
        let (mut lite, _terminal) =
            Lite::start_at_terminal(&["--hosts", hosts.dir(), "--voters", "1", "--dns", "0"]);
        lite.expect_in_order("  quit ", PROMPT);
        lite.type_keys(key);
        lite.expect_exit();
    }
}

#[test]
fn the_prompt_takes_pasted_lines_and_survives_other_encodings() {
    let hosts = hosts();
    let (mut lite, _terminal) =
        Lite::start_at_terminal(&["--hosts", hosts.dir(), "--voters", "1", "--dns", "0"]);
    lite.expect_in_order("  quit ", PROMPT);
    lite.type_keys(b"k\xe4l");
    lite.expect_in_order("not UTF-8", PROMPT);
    lite.type_and_expect("kill web1\nisolate web1\nheal", "healed");
    lite.expect_in_order("killed web1", "isolated web1");
    lite.expect_in_order("healed", PROMPT);
    lite.type_keys("sta\t");
    hosts.write("web2.toml", "adress = 1\n");
    lite.expect_in_order("web2.toml:1: ", &format!("{PROMPT}sta"));
    lite.type_keys(CTRL_C);
    lite.expect_exit();
}
