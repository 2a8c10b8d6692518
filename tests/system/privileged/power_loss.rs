//! A daemon on an ext4 that is cut off while it writes: the kernel forgets all that was not synced.
//! Only root can mount its image.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Mutex;
use std::{fs, thread};

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, try_send};
use hivemind_test_support::process::Process;
use hivemind_test_support::time_limit::TimedCommand as _;
use hivemind_test_support::wait::until;
use rustix::process::Signal;

/// The number of acknowledged writes before each loss of power. A region writes files after
/// about 140.
const WRITES: [usize; 6] = [1, 130, 20, 75, 160, 110];
const WRITERS: usize = 3;
/// `EXT4_IOC_SHUTDOWN` with `EXT4_GOING_FLAGS_NOLOGFLUSH`: neither data nor the journal reaches the
/// disk any more.
const CUT_POWER: &str = "import fcntl, os, struct, sys; fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587d, struct.pack('I', 2))";

fn run(command: &mut Command) {
    CommandOutput::new(&command.timed_output().unwrap()).success();
}

fn value(key: &str) -> String {
    format!("{key:>12}").repeat(5_000)
}

/// Starts the daemon with the disk as its data directory, in mounts of its own. Also returns the
/// path of that directory.
fn boot(host: &Host, disk: &Path) -> (Process, PathBuf) {
    let script = r#"mount -o loop "$0" "$1"; chmod 700 "$1"; shift; exec "$@""#;
    let mut command = Command::new("unshare");
    command
        .args(["--mount", "sh", "-ec", script])
        .arg(disk)
        .args([&host.data_dir(), env!("CARGO_BIN_EXE_hivemind-node")]);
    command
        .args(host.command("hivemind-node").get_args())
        .env("NOTIFY_SOCKET", host.path("notify"));
    let daemon = Process::with_log(&mut command, host.path("log"));
    host.wait_until_member();
    let data = format!("/proc/{}/root{}", daemon.id(), host.data_dir());
    (daemon, data.into())
}

#[test]
fn the_only_voter_keeps_each_acknowledged_write_when_the_power_fails() {
    let host = Host::new();
    let acknowledged = Mutex::new(Vec::new());
    host.init().success();
    let disk = |round: usize| host.path(&format!("disk{round}"));
    run(Command::new("/usr/sbin/mkfs.ext4")
        .args(["-q", "-d", &host.data_dir()])
        .arg(disk(0))
        .arg("1G"));
    let mut forgotten = 0;
    for (round, writes) in WRITES.into_iter().enumerate() {
        let (daemon, data) = boot(&host, &disk(round));
        let socket = data.join("hivemind.sock");
        let count = || acknowledged.lock().unwrap().len();
        let put = |key: &str| {
            try_send(&socket, "PUT", &format!("/api/v1/kv/{key}"), &value(key))
                .is_some_and(|(status, _)| status == 200)
        };
        forgotten += usize::from(
            round > 0 && fs::read(data.join("unsynced")).unwrap_or_default() != [round as u8 - 1],
        );
        until(|| host.log(), || put("first").then_some(()));
        let goal = count() + writes;
        thread::scope(|scope| {
            for writer in 0..WRITERS {
                let keys = (0..1_000).map(move |number| format!("{round}/{writer}/{number}"));
                scope.spawn(|| {
                    keys.take_while(|key| put(key))
                        .for_each(|key| acknowledged.lock().unwrap().push(key))
                });
            }
            until(|| host.log(), || (count() >= goal).then_some(()));
            // Without power, it could not respond either.
            daemon.signal(Signal::STOP);
            let _ = fs::remove_file(data.join("unsynced"));
            fs::write(data.join("unsynced"), [round as u8]).unwrap();
            run(Command::new("python3").args(["-c", CUT_POWER]).arg(&data));
            daemon.kill();
        });
        // The kernel releases the former disk in the background.
        run(Command::new("cp").arg(disk(round)).arg(disk(round + 1)));
        fs::remove_file(disk(round)).unwrap();
    }
    let (_daemon, data) = boot(&host, &disk(WRITES.len()));
    assert!(
        forgotten > 0,
        "the disk has kept everything, so this test shows nothing"
    );
    until(
        || "the region has files".to_owned(),
        || (fs::read_dir(data.join("records")).unwrap().count() > 1).then_some(()),
    );
    for key in acknowledged.into_inner().unwrap() {
        let get = || {
            try_send(
                &data.join("hivemind.sock"),
                "GET",
                &format!("/api/v1/kv/{key}"),
                "",
            )
            .filter(|(status, _)| *status != 503)
        };
        assert!(
            until(|| host.log(), get) == (200, value(&key)),
            "{key} was acknowledged\n{}",
            host.log()
        );
    }
}
