//! Runs programs as health checks.

use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_base::process::{Process, ProcessEnd, ProcessOutput, check_protected};
use hivemind_sections::{HealthStatus, ServiceSelector};
use tokio::task::spawn_blocking;

/// Runs the program once. The error says why the check fails.
pub(crate) async fn run(
    command: &[String],
    service: Option<&ServiceSelector>,
    timeout: Duration,
) -> Result<(HealthStatus, String), String> {
    let mut process = Process::new(command);
    process.deadline = timeout;
    if let Some(ServiceSelector { name, .. }) = service {
        process
            .environment
            .insert("HIVEMIND_SERVICE".into(), name.into());
    }
    if let Some(port) = service.and_then(|service| service.port) {
        process
            .environment
            .insert("HIVEMIND_PORT".into(), port.to_string().into());
    }
    let program = process.program.display().to_string();
    let words = command.to_vec();
    // Whoever can change the program or a script could use the privileges of the daemon.
    match spawn_blocking(move || {
        programs(&words)
            .iter()
            .try_for_each(|path| check_protected(path))
    })
    .await
    {
        Ok(Ok(())) => {}
        Ok(Err(error)) => return Err(format!("{program} was not run: {error}")),
        Err(_) => return Err(format!("{program} was not run, because the daemon stops")),
    }
    let output = process.run().await.map_err(|error| error.to_string())?;
    let line = first_line(&output);
    let separator = if line.is_empty() { "" } else { ": " };
    match output.end {
        ProcessEnd::Exited(0) => Ok((HealthStatus::Passing, String::new())),
        ProcessEnd::Exited(1) => Ok((HealthStatus::Warning, line)),
        ProcessEnd::Exited(status) => Err(format!("exit status {status}{separator}{line}")),
        ProcessEnd::Signaled(signal) => Err(format!("killed by signal {signal}{separator}{line}")),
        ProcessEnd::DeadlineExceeded => Err(format!(
            "no result within {} s{separator}{line}",
            timeout.as_secs_f64()
        )),
        ProcessEnd::Stopped | ProcessEnd::OutputLimitExceeded => Err("stopped".to_owned()),
    }
}

/// Programs that run the script that their first argument names.
const INTERPRETERS: [&str; 12] = [
    "ash", "bash", "dash", "ksh", "lua", "node", "perl", "php", "python", "ruby", "sh", "zsh",
];

/// The files that a command executes: its program, and the programs and scripts among its
/// arguments. Others are data.
fn programs(command: &[String]) -> Vec<PathBuf> {
    let Some((program, arguments)) = command.split_first() else {
        return Vec::new();
    };
    let name = program
        .rsplit('/')
        .next()
        .unwrap_or_default()
        .trim_end_matches(|char: char| char.is_ascii_digit() || char == '.');
    let script = if INTERPRETERS.contains(&name) {
        arguments
            .iter()
            .position(|argument| !argument.starts_with('-'))
    } else {
        None
    };
    // The working directory is `/`.
    let files = arguments
        .iter()
        .map(|argument| Path::new("/").join(argument))
        .enumerate();
    let executed = files.filter(|(position, path)| {
        path.is_file() && (Some(*position) == script || is_program(path))
    });
    std::iter::once(PathBuf::from(program))
        .chain(executed.map(|(_, path)| path))
        .collect()
}

/// Whether a file is executable, or starts like a script.
fn is_program(path: &Path) -> bool {
    let mut start = [0; 2];
    let is_executable =
        fs::metadata(path).is_ok_and(|metadata| metadata.permissions().mode() & 0o111 != 0);
    is_executable
        || File::open(path)
            .and_then(|mut file| file.read_exact(&mut start))
            .is_ok_and(|()| start == *b"#!")
}

/// The first line that the program printed, on its standard output if there is any.
fn first_line(output: &ProcessOutput) -> String {
    let texts = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    texts
        .iter()
        .flat_map(|text| text.lines())
        .map(str::trim)
        .find(|line| !line.is_empty())
        .unwrap_or_default()
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn run_shell(script: &str) -> Result<(HealthStatus, String), String> {
        let command = ["/bin/sh", "-c", script].map(str::to_owned).to_vec();
        run(
            &command,
            Some(&"web:80".parse().unwrap()),
            Duration::from_secs(60),
        )
        .await
    }

    #[test]
    fn scripts_among_the_arguments_are_programs_and_data_is_not() {
        let folder = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str, mode| {
            let path = folder.path().join(name);
            fs::write(&path, text).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
            path.to_str().unwrap().to_owned()
        };
        let [script, plain, tool] = [
            file("script", "#!/bin/sh\n", 0o644),
            file("plain", "exit 0", 0o644),
            file("tool", "", 0o755),
        ];
        let programs = |command: &[&str]| {
            let words: Vec<String> = command.iter().map(|&word| word.to_owned()).collect();
            let paths = programs(&words)
                .into_iter()
                .map(|path| path.to_str().unwrap().to_owned());
            paths.collect::<Vec<_>>()
        };
        assert_eq!(
            programs(&["/usr/bin/timeout", "5", &script, &plain]),
            ["/usr/bin/timeout", &script]
        );
        assert_eq!(
            programs(&["/usr/bin/python3.11", "-u", &plain, &plain]),
            ["/usr/bin/python3.11", &plain]
        );
        assert_eq!(
            programs(&["/bin/sh", "-c", "exit 0", &tool]),
            ["/bin/sh", &tool]
        );
    }

    #[tokio::test]
    async fn the_exit_status_decides_and_the_first_line_explains_it() {
        assert_eq!(
            run_shell("echo fine").await,
            Ok((HealthStatus::Passing, String::new()))
        );
        let warning =
            run_shell("echo; echo $HIVEMIND_SERVICE is slow on $HIVEMIND_PORT; echo more; exit 1")
                .await;
        assert_eq!(
            warning,
            Ok((HealthStatus::Warning, "web is slow on 80".to_owned()))
        );
        assert_eq!(
            run_shell("echo broken >&2; exit 2").await,
            Err("exit status 2: broken".to_owned())
        );
        assert_eq!(
            run_shell("kill -9 $$").await,
            Err("killed by signal 9".to_owned())
        );
    }
}
