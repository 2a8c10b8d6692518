//! Colors, progress lines and write errors of `hivemind`.

use std::fs::{File, OpenOptions};
use std::io::{Read as _, Seek as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::os::fd::OwnedFd;
use std::process::{Child, Command, Stdio};

use hivemind_test_support::host::Host;
use hivemind_test_support::time_limit::{TimedChild as _, TimedCommand as _, when_readable};
use rustix::pty::{OpenptFlags, grantpt, ioctl_tiocgptpeer, openpt, unlockpt};
use tempfile::tempfile;

const ESCAPE: char = '\u{1b}';
const CLEAR_LINE: &str = "\r\u{1b}[K";

/// A pseudoterminal. The program writes to one end, and the test reads from the other.
pub(crate) struct Terminal {
    test_end: File,
    program_end: OwnedFd,
}

impl Terminal {
    pub(crate) fn new() -> Self {
        let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY;
        let test_end = openpt(flags).unwrap();
        grantpt(&test_end).unwrap();
        unlockpt(&test_end).unwrap();
        let program_end = ioctl_tiocgptpeer(&test_end, flags).unwrap();
        Terminal {
            test_end: test_end.into(),
            program_end,
        }
    }

    /// The end for a program.
    pub(crate) fn stdio(&self) -> Stdio {
        self.program_end.try_clone().unwrap().into()
    }

    pub(crate) fn type_text(&mut self, text: &str) {
        self.test_end.write_all(text.as_bytes()).unwrap();
    }

    /// Reads until the text contains `expected`, and returns it.
    pub(crate) fn read_until(&mut self, expected: &str) -> String {
        let mut received = Vec::new();
        let mut buffer = [0; 4096];
        loop {
            let length = when_readable(&self.test_end).read(&mut buffer).unwrap();
            received.extend_from_slice(&buffer[..length]);
            let text = String::from_utf8_lossy(&received);
            if text.contains(expected) {
                return text.into_owned();
            }
        }
    }

    /// Reads the rest, after the program has ended.
    pub(crate) fn read_to_end(self) -> String {
        let Terminal {
            mut test_end,
            program_end,
        } = self;
        drop(program_end);
        let mut received = Vec::new();
        let mut buffer = [0; 4096];
        // Reading fails once the other end is closed.
        while let Ok(length @ 1..) = when_readable(&mut test_end).read(&mut buffer) {
            received.extend_from_slice(&buffer[..length]);
        }
        String::from_utf8(received).unwrap()
    }
}

/// A command for `hivemind` in an environment that allows colors.
fn hivemind(host: &Host, arguments: &[&str]) -> Command {
    let mut command = host.hivemind_command();
    command
        .args(arguments)
        .env_remove("NO_COLOR")
        .env("TERM", "xterm");
    command
}

#[test]
fn only_a_terminal_gets_colors_unless_no_color_is_set() {
    let (voter, _daemon) = Host::first_voter();
    let output_on_terminal = |arguments: &[&str], no_color: Option<&str>| {
        let terminal = Terminal::new();
        let mut command = hivemind(&voter, arguments);
        no_color.map(|value| command.env("NO_COLOR", value));
        let status = command
            .stdout(terminal.stdio())
            .stderr(Stdio::null())
            .timed_output()
            .unwrap()
            .status;
        drop(command);
        assert!(status.success(), "{arguments:?}");
        terminal.read_to_end()
    };
    let colored = "\u{1b}[32mreachable\u{1b}[0m";
    for (no_color, has_color) in [(None, true), (Some(""), true), (Some("1"), false)] {
        let output = output_on_terminal(&["members"], no_color);
        assert!(
            output.contains("reachable")
                && output.contains(colored) == has_color
                && output.contains(ESCAPE) == has_color,
            "{output:?}"
        );
    }
    assert!(!output_on_terminal(&["members", "--json"], None).contains(ESCAPE));
    assert!(!output_on_terminal(&["--help"], Some("1")).contains(ESCAPE));
    for arguments in [&["members"][..], &["voters", "list"], &["--help"]] {
        let terminal = Terminal::new();
        let mut command = hivemind(&voter, arguments);
        let output = command
            .stdin(terminal.stdio())
            .stderr(terminal.stdio())
            .timed_output()
            .unwrap();
        let stdout = String::from_utf8(output.stdout).unwrap();
        assert!(
            output.status.success() && !stdout.is_empty() && !stdout.contains(ESCAPE),
            "only standard error is a terminal: {stdout:?}"
        );
    }
}

/// A server that responds only when the test asks it to.
struct SlowServer(TcpListener);

impl SlowServer {
    fn run_client(&self, arguments: &[&str], stdout: Stdio, stderr: Stdio) -> (Child, TcpStream) {
        let endpoint = format!("http://{}", self.0.local_addr().unwrap());
        let child = hivemind(&Host::new(), arguments)
            .env("HIVEMIND_ADDR", endpoint)
            .stdout(stdout)
            .stderr(stderr)
            .spawn()
            .unwrap();
        // `leave` reads the roles of the host first.
        let member = r#"{"id":"1.2","name":"web1","public_key":"","addresses":[],"roles":[],"state":"reachable",
                "voting_status":"none","voter_eligible":false,"joined_index":1}"#;
        respond_with(when_readable(&self.0).accept().unwrap().0, member);
        (child, when_readable(&self.0).accept().unwrap().0)
    }
}

/// Reads the request, and responds that `web1` has left.
fn respond(stream: TcpStream) {
    let body = r#"{"action":"leave","member":{"id":"1.2","name":"web1"},"outcome":"committed","position":"1.1-9"}"#;
    respond_with(stream, body);
}

fn respond_with(mut stream: TcpStream, body: &str) {
    let mut buffer = [0; 4096];
    assert_ne!(stream.read(&mut buffer).unwrap(), 0);
    let head = format!(
        "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: {}",
        body.len()
    );
    write!(stream, "{head}\r\n\r\n{body}").unwrap();
}

#[test]
fn a_progress_line_appears_only_on_a_terminal_and_is_removed_at_the_end() {
    let server = SlowServer(TcpListener::bind("127.0.0.1:0").unwrap());
    let mut file = tempfile().unwrap();
    let leave = ["leave", "web1", "--yes"];
    let (mut with_file, first) =
        server.run_client(&leave, Stdio::null(), file.try_clone().unwrap().into());
    let mut terminal = Terminal::new();
    let (with_terminal, second) = server.run_client(&leave, Stdio::piped(), terminal.stdio());
    let progress = terminal.read_until("… 2 s");
    assert!(
        progress.starts_with(CLEAR_LINE) && progress.matches(CLEAR_LINE).count() == 2,
        "{progress:?}"
    );
    [first, second].into_iter().for_each(respond);
    let output = with_terminal.timed_output();
    let stdout = String::from_utf8(output.stdout).unwrap();
    assert!(
        output.status.success() && stdout.contains("web1") && !stdout.contains(ESCAPE),
        "{stdout:?}"
    );
    assert!(terminal.read_to_end().ends_with(CLEAR_LINE));
    assert_eq!(with_file.timed_wait().code(), Some(0));
    let mut messages = String::new();
    file.rewind().unwrap();
    file.read_to_string(&mut messages).unwrap();
    assert_eq!(messages, "", "standard error is a file");
}

#[test]
fn a_write_error_has_status_4_if_a_change_was_made() {
    let (voter, _daemon) = Host::first_voter();
    for (arguments, status) in [(&["members"][..], 1), (&["token", "create"], 4)] {
        let full_device = OpenOptions::new().write(true).open("/dev/full").unwrap();
        let output = voter
            .hivemind_command()
            .args(arguments)
            .stdout(full_device)
            .timed_output()
            .unwrap();
        assert_eq!(
            output.status.code(),
            Some(status),
            "{arguments:?}: {output:?}"
        );
    }
}
