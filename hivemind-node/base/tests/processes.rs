//! Programs that hang, fork, print without end or use too much memory are contained.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use hivemind_base::process::{Limits, Process, ProcessEnd, ProcessError};
use tokio::time::{sleep, timeout};

/// A deadline that only a failing test reaches.
const LONG: Duration = Duration::from_secs(60);

fn shell(script: &str) -> Process {
    Process {
        deadline: LONG,
        ..program(["/bin/sh", "-c", script])
    }
}

/// The limit of processes counts all new ones of the user, and another test starts 200.
fn program<const N: usize>(arguments: [&str; N]) -> Process {
    Process {
        limits: Limits {
            processes: 1_000,
            ..Limits::default()
        },
        ..Process::new(arguments)
    }
}

/// Waits until no process has this id. A process that was killed and not waited for counts as
/// ended.
async fn wait_for_end(process: &str) {
    let is_running = || {
        let status =
            std::fs::read_to_string(format!("/proc/{}/stat", process.trim())).unwrap_or_default();
        !status.is_empty() && !status.contains(") Z ")
    };
    timeout(LONG, async {
        while is_running() {
            sleep(Duration::from_millis(5)).await
        }
    })
    .await
    .expect("the process ends");
}

/// A script that writes its process id to a file, and hangs.
fn pid_script(file: &Path) -> String {
    format!(
        "echo $$ > {0}.new; mv {0}.new {0}; sleep 1000",
        file.display()
    )
}

async fn wait_for_file(file: &Path) {
    while !file.exists() {
        sleep(Duration::from_millis(5)).await;
    }
}

#[tokio::test]
async fn a_program_gets_its_arguments_unchanged_and_a_small_environment() {
    let script = "printf '%s|' \"$@\"; echo \"$PATH|$COLOR|$HOME\"; pwd >&2; exit 3";
    let mut process = program(["/bin/sh", "-c", script, "name", "a b", "$(id)", ""]);
    process.environment.insert("COLOR".into(), "blue".into());
    process.folder = "/usr".into();
    let output = process.run().await.unwrap();
    assert_eq!(output.end, ProcessEnd::Exited(3));
    let expected =
        "a b|$(id)||/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin|blue|\n";
    assert_eq!(String::from_utf8(output.stdout).unwrap(), expected);
    assert_eq!(output.stderr, b"/usr\n");
    assert_eq!(
        shell("kill -TERM $$").run().await.unwrap().end,
        ProcessEnd::Signaled(15)
    );
}

#[tokio::test]
async fn a_path_that_is_not_a_program_is_an_error() {
    for program in ["true", "/missing", "/etc/passwd", "/bin"] {
        let error = Process::new([program]).run().await.unwrap_err();
        assert!(
            matches!(error, ProcessError::NotExecutable { .. }),
            "{program}: {error}"
        );
    }
}

#[tokio::test]
async fn a_program_that_hangs_is_killed_with_all_processes_that_it_started() {
    let script = "trap '' TERM; sleep 1000 & echo $!; sleep 1000";
    let output = Process {
        deadline: Duration::from_millis(500),
        ..shell(script)
    }
    .run()
    .await
    .unwrap();
    assert_eq!(output.end, ProcessEnd::DeadlineExceeded);
    wait_for_end(&String::from_utf8(output.stdout).unwrap()).await;
}

#[tokio::test]
async fn processes_that_outlive_the_program_are_killed() {
    let output = shell("sleep 1000 & echo $!").run().await.unwrap();
    assert_eq!(output.end, ProcessEnd::Exited(0));
    wait_for_end(&String::from_utf8(output.stdout).unwrap()).await;
}

#[tokio::test]
async fn a_program_is_killed_when_nobody_waits_for_it_any_more() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("pid");
    tokio::select! {
        output = async { shell(&pid_script(&file)).run().await } => panic!("{output:?}"),
        () = wait_for_file(&file) => {}
    }
    wait_for_end(&std::fs::read_to_string(&file).unwrap()).await;
}

#[tokio::test]
async fn output_beyond_the_limit_is_dropped_and_the_program_goes_on() {
    let script = "head -c 1000000 /dev/zero; head -c 1000000 /dev/zero >&2; exit 3";
    let output = shell(script).run().await.unwrap();
    let limit = Limits::default().output;
    assert_eq!(
        (output.end, output.stdout.len(), output.stderr.len()),
        (ProcessEnd::Exited(3), limit, limit)
    );
}

#[tokio::test]
async fn a_program_cannot_allocate_more_memory_than_its_limit() {
    let allocate = |memory| {
        let limits = Limits {
            memory,
            processes: 1_000,
            ..Limits::default()
        };
        async move {
            Process {
                limits,
                ..shell("exec dd if=/dev/zero of=/dev/null bs=100M count=1")
            }
            .run()
            .await
            .unwrap()
            .end
        }
    };
    assert_eq!(allocate(200 << 20).await, ProcessEnd::Exited(0));
    assert_eq!(allocate(50 << 20).await, ProcessEnd::Exited(1));
}

#[tokio::test]
async fn a_program_cannot_start_more_processes_than_its_limit() {
    // The system does not limit the processes of root.
    let user = rustix::process::getuid()
        .is_root()
        .then_some((65534, 65534));
    let start = async |count: u64, processes| {
        let limits = Limits {
            processes,
            ..Limits::default()
        };
        Process {
            limits,
            user,
            ..shell(&format!("for i in $(seq {count}); do sleep 1000 & done"))
        }
        .run()
        .await
        .unwrap()
        .end
    };
    // In a container, the limit rises by the threads outside it.
    let load = std::fs::read_to_string("/proc/loadavg").unwrap();
    let threads: u64 = load.split([' ', '/']).nth(4).unwrap().parse().unwrap();
    // The limit is added to the processes that the user has, so the low one must not follow 200
    // that are still ending.
    assert_ne!(start(threads + 200, 20).await, ProcessEnd::Exited(0));
    assert_eq!(start(200, 1_000).await, ProcessEnd::Exited(0));
}

/// This test starts its own binary again, and kills it.
#[tokio::test]
async fn a_program_ends_with_the_process_that_runs_it_even_if_that_is_killed() {
    if let Some(file) = std::env::var_os("PID_FILE") {
        shell(&pid_script(Path::new(&file))).run().await.unwrap();
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("pid");
    let mut caller = std::process::Command::new(std::env::current_exe().unwrap());
    caller
        .args([
            "--exact",
            "a_program_ends_with_the_process_that_runs_it_even_if_that_is_killed",
        ])
        .env("PID_FILE", &file);
    let mut caller = caller.stdout(Stdio::null()).spawn().unwrap();
    timeout(LONG, wait_for_file(&file))
        .await
        .expect("the program runs");
    caller.kill().unwrap();
    caller.wait().unwrap();
    wait_for_end(&std::fs::read_to_string(&file).unwrap()).await;
}
