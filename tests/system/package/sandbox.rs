//! A temporary copy of this machine's files, in which a test can install packages.

use std::fs::{self, Permissions};
use std::io::{Read as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::net::UnixDatagram;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::time_limit::{TimedCommand as _, TimedReader};
use hivemind_test_support::wait::until;
use tempfile::TempDir;

use crate::release;

/// Mounts an overlay over `/` in memory. Prints its process id first, as seen from outside: sudo
/// may be its parent instead of the test.
const MOUNT_OVERLAY: &str = r#"
read -r pid rest < /proc/self/stat
echo "$pid"
root=$1/root
mount -t tmpfs -o mode=755 hivemind-test "$1"
mkdir "$1/upper" "$1/work" "$root"
mount -t overlay -o "lowerdir=/,upperdir=$1/upper,workdir=$1/work" overlay "$root"
mount -t tmpfs -o mode=755 run "$root/run"
mount -t tmpfs -o mode=1777 tmp "$root/tmp"
mkdir "$root/run/manager"
mount --bind "$3" "$root/run/manager"
mkdir -p "$root/opt/dist"
mount --bind -o ro "$2" "$root/opt/dist"
ln -sf "dist/$(basename "$2"/*.deb)" "$root/opt/hivemind.deb"
# Otherwise each installation indexes all manual pages.
rm -f "$root/var/lib/man-db/auto-update"
ip link set lo up
"#;
/// Keeps the sandbox open with `cat`, which ends with the test. `policy-rc.d` keeps package scripts
/// from starting services, because systemd is not running.
const RUN_WITHOUT_SYSTEMD: &str = r#"
mount --rbind /proc "$root/proc"
mount --rbind /dev "$root/dev"
printf '#!/bin/sh\nexit 101\n' > "$root/usr/sbin/policy-rc.d"
chmod 755 "$root/usr/sbin/policy-rc.d"
exec chroot "$root" cat
"#;
const BOOT_SYSTEMD: &str = include_str!("boot-systemd.sh");
/// Runs the script in `$4` in new namespaces, and in a control group of its own.
const CREATE_CGROUP: &str = r#"
mount -t cgroup2 cgroup2 "$1"
mkdir "$1/hivemind-test-$$"
echo $$ > "$1/hivemind-test-$$/cgroup.procs"
umount "$1"
exec unshare --net --pid --ipc --uts --cgroup --fork --kill-child -- sh -ec "$4" sh "$1" "$2" "$3"
"#;
/// Deletes the control groups of sandboxes that have ended.
const DELETE_CGROUPS: &str = r#"mount -t cgroup2 cgroup2 "$1"; find "$1" -depth -path "$1/hivemind-test-*" -type d -exec rmdir {} + 2>/dev/null"#;

/// The path of the test's service manager socket inside the sandbox.
pub(crate) const NOTIFY_SOCKET: &str = "/run/manager/notify";
/// Prints the log of the daemon, with or without systemd.
const SHOW_LOG: &str = "cat /run/daemon.log || journalctl --unit hivemind --no-pager";
/// The timeout for notifications. Only a failing test reaches it.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A sandbox with the release in `/opt/dist`, and a link to its package at `/opt/hivemind.deb`.
pub(crate) struct Sandbox {
    /// The process that keeps the sandbox open.
    holder: Child,
    pid: String,
    service_manager: UnixDatagram,
    mount_point: TempDir,
    has_systemd: bool,
    _socket_folder: TempDir,
}

impl Sandbox {
    fn new(has_systemd: bool) -> Self {
        let [mount_point, socket_folder] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let service_manager = UnixDatagram::bind(socket_folder.path().join("notify")).unwrap();
        service_manager.set_read_timeout(Some(TIMEOUT)).unwrap();
        for (path, mode) in [
            (socket_folder.path().to_owned(), 0o755),
            (socket_folder.path().join("notify"), 0o666),
        ] {
            fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
        }
        let mut command = as_root("unshare");
        let (namespaces, script) = if has_systemd {
            (None, CREATE_CGROUP.to_owned())
        } else {
            (
                Some("--net"),
                format!("{MOUNT_OVERLAY}{RUN_WITHOUT_SYSTEMD}"),
            )
        };
        command
            .arg("--mount")
            .args(namespaces)
            .args(["--", "sh", "-ec", &script, "sh"]);
        command
            .arg(mount_point.path())
            .arg(release::folder())
            .arg(socket_folder.path())
            .arg(format!("{MOUNT_OVERLAY}{BOOT_SYSTEMD}"));
        let mut holder = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        // The sandbox prints its process id, and a dot when it is complete.
        holder.stdin.as_mut().unwrap().write_all(b".").unwrap();
        let mut output = String::new();
        let mut byte = [0];
        while byte != *b"." {
            let read = TimedReader(holder.stdout.as_mut().unwrap()).read_exact(&mut byte);
            assert!(
                read.is_ok(),
                "cannot create the sandbox: run this test as root, or allow this user to run sudo"
            );
            output.push(char::from(byte[0]));
        }
        let pid = output.lines().next().unwrap().to_owned();
        Sandbox {
            holder,
            pid,
            service_manager,
            mount_point,
            has_systemd,
            _socket_folder: socket_folder,
        }
    }

    /// A sandbox without systemd. The package is not installed.
    pub(crate) fn without_systemd() -> Self {
        Sandbox::new(false)
    }

    /// A sandbox with the installed package, but without systemd.
    pub(crate) fn with_package() -> Self {
        let sandbox = Sandbox::without_systemd();
        sandbox.sh("dpkg --purge hivemind 2>/dev/null || true; dpkg -i /opt/hivemind.deb");
        sandbox
    }

    /// A sandbox with a running systemd. The package is not installed.
    pub(crate) fn with_systemd() -> Self {
        let machine = Sandbox::new(true);
        let is_running = |_: &usize| {
            machine
                .run("systemctl is-system-running --wait")
                .stdout
                .trim()
                == "running"
        };
        assert!(
            (0..1_000).any(|number| is_running(&number)),
            "{:?}",
            machine.run("systemctl is-system-running; systemctl --failed --no-pager")
        );
        machine
    }

    /// The machine `eu1` with systemd, and with the address 192.0.2.1 on `eth0`.
    pub(crate) fn with_network() -> Self {
        let machine = Sandbox::with_systemd();
        machine.sh(
            "hostname eu1; ip link add eth0 up type bridge; ip address add 192.0.2.1/24 dev eth0",
        );
        machine.sh("ip route add default via 192.0.2.254");
        machine
    }

    /// Starts a daemon without systemd. It runs until the result is dropped.
    pub(crate) fn start_daemon(&self, command: &str) -> BackgroundDaemon {
        let script = format!("{command} 2>>/run/daemon.log & cat; kill -KILL $!; wait");
        BackgroundDaemon(
            self.command("sh")
                .args(["-c", &script])
                .stdin(Stdio::piped())
                .spawn()
                .unwrap(),
        )
    }

    /// Runs a shell script until it succeeds and its output contains a text.
    pub(crate) fn wait_for_output(&self, script: &str, expected: &str) {
        let describe = || {
            format!(
                "`{script}` prints `{expected}`: {:?}\n{}",
                self.run(script),
                self.run(SHOW_LOG).stdout
            )
        };
        until(describe, || {
            Some(self.run(script))
                .filter(|output| output.status == 0 && output.stdout.contains(expected))
        });
    }

    /// Waits for a notification to the test's service manager socket. Returns all lines until then.
    pub(crate) fn wait_for_notification(&self, expected: &str) -> Vec<String> {
        hivemind_test_support::host::wait_for_notification(
            &self.service_manager,
            expected,
            String::new,
        )
    }

    /// A command that runs in the sandbox.
    pub(crate) fn command(&self, program: &str) -> Command {
        let mut command = as_root("nsenter");
        command.args(["--target", &self.pid, "--mount", "--net", "--root", "--wd"]);
        command.args(if self.has_systemd {
            &["--pid", "--ipc", "--uts", "--cgroup"][..]
        } else {
            &[]
        });
        command.args(["--", program]).stdin(Stdio::null());
        command
    }

    /// Runs a shell script.
    pub(crate) fn run(&self, script: &str) -> CommandOutput {
        CommandOutput::new(
            &self
                .command("sh")
                .args(["-ec", script])
                .timed_output()
                .unwrap(),
        )
    }

    /// Runs a shell script, and returns its standard output. Panics if it fails.
    pub(crate) fn sh(&self, script: &str) -> String {
        self.run(script).success()
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        // `cat` ends at the end of its input.
        drop(self.holder.stdin.take());
        if self.has_systemd {
            let _ = as_root("kill").args(["-KILL", &self.pid]).timed_output();
        }
        let _ = self.holder.wait();
        if self.has_systemd {
            let _ = as_root("unshare")
                .args(["--mount", "--", "sh", "-c", DELETE_CGROUPS, "sh"])
                .arg(self.mount_point.path())
                .timed_output();
        }
    }
}

/// A shell that ends its daemon at the end of its input, also if the test is killed.
pub(crate) struct BackgroundDaemon(Child);

impl Drop for BackgroundDaemon {
    fn drop(&mut self) {
        // This closes the input first.
        let _ = self.0.wait();
    }
}

fn as_root(program: &str) -> Command {
    if rustix::process::geteuid().is_root() {
        return Command::new(program);
    }
    let mut command = Command::new("sudo");
    command.args(["--non-interactive", program]);
    command
}
