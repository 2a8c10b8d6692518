//! A virtual network: a bridge in its own namespace, and a network namespace for each host.

use std::io::{Read as _, Write as _};
use std::process::{Command, Stdio};

use crate::command_output::CommandOutput;
use crate::process::{Process, give_children_default_signals};
use crate::time_limit::{TimedCommand as _, TimedReader};

/// Linux namespaces, kept open by an idle process. They disappear with the test. The default is the
/// namespaces of the test itself.
#[derive(Debug, Default)]
pub struct Namespaces(Option<Process>);

impl Namespaces {
    /// Runs `cat` with a command that creates the namespaces, and waits until it runs.
    fn start(mut command: Command) -> Self {
        let mut child = command
            .arg("cat")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut echo = [0];
        child.stdin.as_mut().unwrap().write_all(b".").unwrap();
        let echoed = TimedReader(child.stdout.as_mut().unwrap()).read_exact(&mut echo);
        assert!(
            echoed.is_ok(),
            "cannot create namespaces: run the tests as root, or allow user namespaces (sysctl user.max_user_namespaces)"
        );
        Namespaces(Some(child.into()))
    }

    /// A command that runs in these namespaces. The kernel kills it when the thread that started it
    /// ends.
    pub fn command(&self, program: &str) -> Command {
        give_children_default_signals();
        let Some(holder) = &self.0 else {
            return Command::new(program);
        };
        let mut command = Command::new("nsenter");
        command.args([
            "--target",
            &holder.id().to_string(),
            "--user",
            "--net",
            "--mount",
            "--preserve-credentials",
            "--",
        ]);
        command
            .args(["setpriv", "--pdeathsig", "KILL", program])
            .stdin(Stdio::null());
        command
    }

    /// The same network, with mounts of its own.
    pub fn with_own_mounts(&self) -> Namespaces {
        let mut command = self.command("unshare");
        command.args(["--mount", "--"]);
        Namespaces::start(command)
    }

    /// Runs a shell script in these namespaces, and returns its output.
    pub fn sh(&self, script: &str) -> String {
        CommandOutput::new(
            &self
                .command("sh")
                .args(["-ec", script])
                .timed_output()
                .unwrap(),
        )
        .success()
    }

    fn id(&self) -> u32 {
        self.0.as_ref().unwrap().id()
    }
}

/// The address family of a host.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Family {
    V4,
    V6,
}

/// A bridge that connects the hosts.
pub struct VirtualNetwork(Namespaces);

impl VirtualNetwork {
    pub fn new() -> Self {
        let mut command = Command::new("unshare");
        command.args(["--user", "--map-root-user", "--net", "--mount", "--"]);
        let namespaces = Namespaces::start(command);
        namespaces.sh("ip link add bridge0 type bridge mcast_snooping 0; ip link set bridge0 up");
        VirtualNetwork(namespaces)
    }

    /// Adds a host with the addresses 10.0.0.NUMBER and fd00::NUMBER.
    pub fn add_host(&self, number: usize) -> Namespaces {
        let mut command = self.0.command("unshare");
        command.args(["--net", "--"]);
        let host = Namespaces::start(command);
        let pid = host.id();
        self.0.sh(&format!(
            "ip link add port{number} type veth peer name eth0 netns {pid}; ip link set port{number} master bridge0; ip link set port{number} up"
        ));
        host.sh(&format!(
            "ip link set lo up; ip link set eth0 up; ip addr add 10.0.0.{number}/24 dev eth0; ip addr add fd00::{number}/64 dev eth0 nodad"
        ));
        host
    }

    /// Adds a host with the address 192.168.1.2, whose only link leads to `router`.
    pub fn add_host_behind(&self, router: &Namespaces) -> Namespaces {
        let mut command = self.0.command("unshare");
        command.args(["--net", "--"]);
        let host = Namespaces::start(command);
        let pid = host.id();
        router.sh(&format!(
            "ip link add lan0 type veth peer name eth0 netns {pid}; ip link set lan0 up; ip addr add 192.168.1.1/24 dev lan0"
        ));
        host.sh("ip link set lo up; ip link set eth0 up; ip addr add 192.168.1.2/24 dev eth0; ip route add default via 192.168.1.1");
        host
    }

    /// Connects or disconnects a host.
    pub fn set_connected(&self, number: usize, is_connected: bool) {
        self.0.sh(&format!(
            "ip link set port{number} {}",
            if is_connected { "up" } else { "down" }
        ));
    }
}
