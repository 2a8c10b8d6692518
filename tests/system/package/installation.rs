//! Installing, upgrading, removing and purging the package, without systemd.

use std::process::Child;

use hivemind_api::model::Members;
use hivemind_test_support::host::wait_until_member;
use hivemind_test_support::time_limit::TimedChild as _;

use crate::sandbox::{NOTIFY_SOCKET, Sandbox};

const FILES: [&str; 27] = [
    "/usr/bin/hivemind",
    "/usr/bin/hivemind-node",
    "/usr/bin/hivemind-lite",
    "/usr/share/man/man1/hivemind.1.gz",
    "/usr/share/man/man8/hivemind-node.8.gz",
    "/usr/lib/systemd/system/hivemind.service",
    "/usr/lib/systemd/system/hivemind-backup-failed.service",
    "/usr/lib/systemd/system/hivemind-backup.service",
    "/usr/lib/systemd/system/hivemind-backup.timer",
    "/usr/lib/systemd/system/hivemind-nginx.path",
    "/usr/lib/systemd/system/hivemind-nginx.service",
    "/usr/lib/sysusers.d/hivemind.conf",
    "/usr/share/hivemind/nginx.conf.j2",
    "/usr/share/hivemind/needrestart.conf",
    "/usr/share/hivemind/alerts.yml",
    "/usr/share/hivemind/dashboard.json",
    "/usr/share/doc/hivemind/copyright",
    "/usr/share/doc/hivemind/changelog.Debian.gz",
    "/usr/share/doc/hivemind/README.md",
    "/usr/share/doc/hivemind/console.png",
    "/usr/share/doc/hivemind/guides/quickstart.md",
    "/usr/share/doc/hivemind/guides/install.md",
    "/usr/share/doc/hivemind/reference/host-files.md",
    "/usr/share/doc/hivemind/examples/node.toml",
    "/usr/share/bash-completion/completions/hivemind",
    "/usr/share/zsh/vendor-completions/_hivemind",
    "/usr/share/fish/vendor_completions.d/hivemind.fish",
];

#[test]
fn the_package_installs_programs_folders_and_a_user() {
    let sandbox = Sandbox::with_package();
    let installed = sandbox.sh("dpkg -L hivemind");
    for file in FILES {
        assert!(
            installed.lines().any(|line| line == file),
            "{file} is not in:\n{installed}"
        );
    }
    let owners = "stat -L -c '%U:%G %a %n' /usr/bin/hivemind /usr/bin/hivemind-node /etc/hivemind /etc/hivemind/conf.d /etc/hivemind/hosts.d /var/lib/hivemind";
    assert_eq!(
        sandbox.sh(owners),
        "root:root 755 /usr/bin/hivemind\nroot:root 755 /usr/bin/hivemind-node\nhivemind:hivemind 755 /etc/hivemind\n\
         hivemind:hivemind 755 /etc/hivemind/conf.d\nhivemind:hivemind 755 /etc/hivemind/hosts.d\nhivemind:hivemind 700 /var/lib/hivemind\n"
    );
    let user = sandbox.sh("getent passwd hivemind");
    assert!(
        user.trim()
            .ends_with(":/var/lib/hivemind:/usr/sbin/nologin"),
        "{user}"
    );
    for program in ["hivemind", "hivemind-node", "hivemind-lite"] {
        let version = sandbox.sh(&format!("{program} --version"));
        assert!(
            version.starts_with(&format!("{program} {} (", env!("CARGO_PKG_VERSION"))),
            "{version}"
        );
    }
}

/// Makes dpkg believe that the installed package is a release without settings for needrestart.
const PRETEND_0_1_4: &str =
    "sed -i '/^Package: hivemind$/,/^$/s/^Version: .*/Version: 0.1.4-1/' /var/lib/dpkg/status";

#[test]
fn an_upgrade_adds_the_settings_for_needrestart_once_and_keeps_those_of_the_administrator() {
    let sandbox = Sandbox::with_package();
    let file = "/etc/needrestart/conf.d/hivemind.conf";
    let upgrade = "dpkg -i /opt/hivemind.deb > /dev/null";
    let is_default = format!("cmp {file} /usr/share/hivemind/needrestart.conf");
    sandbox.sh(&is_default);
    sandbox.sh(&format!("rm {file}; {upgrade}; test ! -e {file}"));
    sandbox.sh(&format!("{PRETEND_0_1_4}; {upgrade}; {is_default}"));

    sandbox.sh(&format!(
        "echo '# own' > {file}; {PRETEND_0_1_4}; {upgrade}"
    ));
    assert_eq!(sandbox.sh(&format!("cat {file}")), "# own\n");
    sandbox.sh(&format!("dpkg --purge hivemind; test ! -e {file}"));
}

/// Creates a cluster. DNS uses port 53, which needs a capability.
const INIT: &str = "hivemind init --name eu1 --listen 127.0.0.1:6550 --roles observer,dns_processor --set dns_processor.listen=127.0.0.1:53";
/// Lists files in the service's directories that do not belong to its user.
const FIND_FOREIGN_FILES: &str =
    "find /etc/hivemind /var/lib/hivemind ! -user hivemind -o ! -group hivemind";

/// A daemon in the sandbox.
struct Daemon<'a> {
    sandbox: &'a Sandbox,
    child: Child,
}

impl<'a> Daemon<'a> {
    /// Runs the command that `hivemind init` printed, with the binary of the unit, and waits until
    /// the daemon is ready.
    fn start(sandbox: &'a Sandbox, start_command: &str) -> Self {
        let program =
            sandbox.sh("sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/hivemind.service");
        let setpriv = start_command.strip_suffix("hivemind-node").unwrap();
        let script = format!(
            "export NOTIFY_SOCKET={NOTIFY_SOCKET}; exec {setpriv} {program} 2>>/run/daemon.log"
        );
        let child = sandbox
            .command("sh")
            .args(["-ec", &script])
            .spawn()
            .unwrap();
        wait_until_member(|| sandbox.wait_for_notification("READY=1"));
        Daemon { sandbox, child }
    }

    /// The id of the process that locks the data directory.
    fn pid(&self) -> String {
        self.sandbox
            .sh("cat /var/lib/hivemind/lock")
            .trim()
            .to_owned()
    }

    fn stop(mut self) {
        self.sandbox.sh(&format!("kill -TERM {}", self.pid()));
        self.sandbox.wait_for_notification("STOPPING=1");
        assert!(self.child.timed_wait().success());
    }
}

fn member_id(sandbox: &Sandbox) -> String {
    let list: Members = sandbox.run("hivemind members --json").json();
    assert_eq!(list.members.len(), 1);
    list.members[0].id.clone()
}

#[test]
fn a_node_survives_removal_and_upgrade_and_only_a_purge_deletes_its_data() {
    let sandbox = Sandbox::with_package();
    let init = sandbox.run(INIT);
    assert!(
        init.status == 0 && init.stdout.starts_with("hmc1-"),
        "{init:?}"
    );
    let start_command = init
        .stderr
        .lines()
        .find_map(|line| Some(&line[line.find("setpriv ")?..]))
        .unwrap_or_else(|| panic!("{init:?}"));
    assert_eq!(sandbox.sh(FIND_FOREIGN_FILES), "");

    let daemon = Daemon::start(&sandbox, start_command);
    let pid = daemon.pid();
    assert_eq!(
        sandbox.sh(&format!(
            "stat -c %U /proc/{pid}; sed -n 's/^CapEff:\\s*//p' /proc/{pid}/status"
        )),
        "hivemind\n0000000000000400\n"
    );
    let before = member_id(&sandbox);
    assert_eq!(
        sandbox.sh("stat -c '%U %a' /var/lib/hivemind/hivemind.sock"),
        "hivemind 660\n"
    );
    daemon.stop();

    sandbox.sh("dpkg -r hivemind");
    assert_eq!(sandbox.run("ls /usr/bin/hivemind-node").status, 2);
    sandbox.sh("test -s /var/lib/hivemind/identity -a -s /etc/hivemind/node.toml");
    sandbox.sh("dpkg -i /opt/hivemind.deb");
    assert_eq!(sandbox.sh(FIND_FOREIGN_FILES), "");
    let daemon = Daemon::start(&sandbox, start_command);
    assert_eq!(member_id(&sandbox), before);
    sandbox.sh("dpkg -i /opt/hivemind.deb");
    assert_eq!(
        member_id(&sandbox),
        before,
        "without systemd, an upgrade does not stop the daemon"
    );
    daemon.stop();

    sandbox.sh("dpkg --purge hivemind");
    assert_eq!(
        sandbox.sh("ls -d /etc/hivemind /var/lib/hivemind 2>/dev/null || true"),
        ""
    );
}
