//! Runs and controls the installed nginx.

use std::error::Error;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use hivemind_base::net::http::{HttpSender, Method, request};
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use thiserror::Error;
use tokio::net::TcpStream;
use tokio::process::Command;
use tokio::time::{Instant, sleep, timeout};

use crate::options::Build;
use crate::render::GENERATION_NAME;

/// The oldest version that knows all directives of the template.
const MIN_VERSION: [u32; 3] = [1, 16, 0];
/// The time limit for one test of a configuration.
const TEST_TIMEOUT: Duration = Duration::from_secs(60);
/// How long nginx may take to start a worker after it has read a new configuration.
pub(super) const RELOAD_TIMEOUT: Duration = Duration::from_secs(10);
/// The time limit for a reload on which nginx still works. It reads the same files as a test.
const MAX_RELOAD_TIME: Duration = TEST_TIMEOUT.saturating_mul(2);
/// The pause between two checks whether nginx still works on a reload.
const BUSY_POLL: Duration = Duration::from_millis(500);
/// The time limit for one request to the running nginx.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);
/// The pause between two requests for the generation. nginx starts new workers about 100 ms before
/// the old ones stop.
const GENERATION_POLL: Duration = Duration::from_millis(5);

/// Why nginx cannot be used.
#[derive(Debug, Error)]
pub enum ProgramError {
    /// The binary does not start.
    #[error("cannot run {program}: {error}; install nginx")]
    Missing {
        /// The binary, as configured.
        program: PathBuf,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The version lacks directives that the template needs.
    #[error("{program} has version {version}; install nginx {}.{} or newer", MIN_VERSION[0], MIN_VERSION[1])]
    OldVersion {
        /// The binary, as configured.
        program: PathBuf,
        /// Its version.
        version: String,
    },
    /// The test of a configuration did not end.
    #[error("{program} -t did not end within {} s; check whether it waits for a DNS server or a disk", TEST_TIMEOUT.as_secs())]
    TestTimeout {
        /// The binary, as configured.
        program: PathBuf,
    },
    /// nginx does not run.
    #[error("nginx is not running ({pid_file} names no process); start it: systemctl start nginx")]
    NotRunning {
        /// The file with its process id.
        pid_file: PathBuf,
    },
    /// This process may not send a signal to nginx.
    #[error("cannot reload nginx (process {pid}): {error}")]
    NotAllowed {
        /// The process id of nginx.
        pid: i32,
        /// The error of the operating system.
        error: io::Error,
    },
    /// No worker uses the new configuration.
    #[error("nginx was told to reload, but still uses its old configuration after {} s; its error log has the reason", .0.as_secs())]
    NotReloaded(Duration),
}

/// The installed nginx binary.
#[derive(Clone, Debug)]
pub(crate) struct Program {
    path: PathBuf,
    pub(crate) version: String,
    pub(crate) build: Build,
    /// The process id file, unless the main configuration file names another.
    pub(crate) default_pid_file: PathBuf,
    /// The access log of a configuration that names none.
    pub(crate) default_access_log: String,
}

impl Program {
    /// Finds out whether the binary is usable.
    pub(crate) fn find(path: &Path) -> Result<Self, ProgramError> {
        let missing = |error| ProgramError::Missing {
            program: path.to_owned(),
            error,
        };
        let output = std::process::Command::new(path)
            .arg("-V")
            .stdin(Stdio::null())
            .output()
            .map_err(missing)?;
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        let version = text
            .split("nginx/")
            .nth(1)
            .and_then(|rest| rest.split_whitespace().next())
            .unwrap_or("unknown");
        let mut numbers = version
            .split('.')
            .map(|number| number.parse::<u32>().unwrap_or_default());
        let build = Build {
            version: [(); 3].map(|()| numbers.next().unwrap_or_default()),
            has_http2: text.contains("--with-http_v2_module"),
            lacks_split_clients: text.contains("--without-http_split_clients_module"),
        };
        if build.version < MIN_VERSION {
            return Err(ProgramError::OldVersion {
                program: path.to_owned(),
                version: version.to_owned(),
            });
        }
        let option = |name: &str| text.split(name).nth(1)?.split_whitespace().next();
        let pid_file = option("--pid-path=").unwrap_or("/run/nginx.pid");
        let access_log = option("--http-log-path=").unwrap_or("logs/access.log");
        Ok(Program {
            path: path.to_owned(),
            version: version.to_owned(),
            build,
            default_pid_file: pid_file.into(),
            default_access_log: access_log.to_owned(),
        })
    }

    /// Tests a main configuration file. Returns the server names that several sites have: nginx
    /// only warns, and sends the requests to the site that it reads first. The inner error is the
    /// reason why nginx refuses the file.
    pub(crate) async fn test(
        &self,
        main_file: &Path,
    ) -> Result<Result<Vec<String>, String>, ProgramError> {
        let mut command = Command::new(&self.path);
        command
            .arg("-t")
            .arg("-q")
            .arg("-c")
            .arg(main_file)
            .stdin(Stdio::null())
            .kill_on_drop(true);
        let output = timeout(TEST_TIMEOUT, command.output()).await.map_err(|_| {
            ProgramError::TestTimeout {
                program: self.path.clone(),
            }
        })?;
        let output = output.map_err(|error| ProgramError::Missing {
            program: self.path.clone(),
            error,
        })?;
        let text = String::from_utf8_lossy(&output.stderr);
        if output.status.success() {
            let conflicts = text
                .split("conflicting server name \"")
                .skip(1)
                .filter_map(|rest| rest.split('"').next());
            return Ok(Ok(conflicts.map(str::to_owned).collect()));
        }
        // nginx may write its process id before the reason: `28309#28309: `. The text of a problem
        // must stay the same while it lasts.
        let is_process_id = |text: &str| {
            text.split('#')
                .all(|part| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit()))
        };
        let reason = text
            .lines()
            .find_map(|line| Some(line.split_once("[emerg] ")?.1));
        let reason = reason.map(|reason| {
            reason
                .split_once(": ")
                .filter(|(id, _)| is_process_id(id))
                .map_or(reason, |(_, rest)| rest)
        });
        Ok(Err(reason
            .or_else(|| text.lines().next())
            .unwrap_or("no reason given")
            .to_owned()))
    }
}

/// Tells the nginx with this process id file to reload.
pub(crate) fn reload(pid_file: &Path) -> Result<(), ProgramError> {
    signal(pid_file, |pid| kill_process(pid, Signal::HUP))
}

/// Ends when a reload that has just begun counts as failed. With thousands of routes on a busy
/// machine, nginx reads its configuration for a long time, and another reload would start over. So
/// the timeout counts from when its master process was last at work.
pub(super) async fn reload_timeout(pid_file: &Path) {
    let began = Instant::now();
    let mut last_busy = began;
    while last_busy.elapsed() < RELOAD_TIMEOUT && began.elapsed() < MAX_RELOAD_TIME {
        sleep(BUSY_POLL).await;
        if matches!(process_state(pid_file), Some('R' | 'D')) {
            last_busy = Instant::now();
        }
    }
}

/// The state as in proc(5): `R` if the process runs or waits for a CPU, and `D` for a disk.
fn process_state(pid_file: &Path) -> Option<char> {
    let pid: u32 = std::fs::read_to_string(pid_file)
        .ok()?
        .trim()
        .parse()
        .ok()?;
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    stat.rsplit_once(") ")?.1.chars().next()
}

/// Checks whether nginx runs, and whether this process may reload it.
pub(crate) fn check_running(pid_file: &Path) -> Result<(), ProgramError> {
    signal(pid_file, test_kill_process)
}

fn signal(
    pid_file: &Path,
    send: impl FnOnce(Pid) -> rustix::io::Result<()>,
) -> Result<(), ProgramError> {
    let not_running = || ProgramError::NotRunning {
        pid_file: pid_file.to_owned(),
    };
    let text = std::fs::read_to_string(pid_file).map_err(|error| {
        tracing::debug!(file = %pid_file.display(), %error, "cannot read the pid file of nginx");
        not_running()
    })?;
    let number: i32 = text
        .trim()
        .parse()
        .ok()
        .filter(|number| *number > 1)
        .ok_or_else(not_running)?;
    match send(Pid::from_raw(number).ok_or_else(not_running)?) {
        Ok(()) => Ok(()),
        Err(rustix::io::Errno::SRCH) => Err(not_running()),
        Err(error) => Err(ProgramError::NotAllowed {
            pid: number,
            error: error.into(),
        }),
    }
}

/// Waits until a worker serves the configuration with this generation. Returns `false` if `deadline`
/// ends first.
pub(crate) async fn wait_for_generation(
    listen: SocketAddr,
    generation: &str,
    deadline: impl Future<Output = ()>,
) -> bool {
    let mut last_error = None;
    let polling = async {
        while let Err(error) = probe_generation(listen, generation).await {
            last_error = Some(error);
            sleep(GENERATION_POLL).await;
        }
    };
    tokio::select! {
        biased;
        () = polling => return true,
        () = deadline => {}
    }
    if let Some(error) = last_error {
        tracing::debug!(%listen, %error, "nginx has not confirmed the reload");
    }
    false
}

/// Whether the running nginx uses the configuration with this generation.
pub(crate) async fn serves(listen: SocketAddr, generation: &str) -> bool {
    probe_generation(listen, generation)
        .await
        .inspect_err(|error| tracing::debug!(%listen, %error, "nginx needs a reload"))
        .is_ok()
}

/// Sends one request to nginx, and fails unless the response names this generation.
async fn probe_generation(
    listen: SocketAddr,
    generation: &str,
) -> Result<(), Box<dyn Error + Send + Sync>> {
    let ip = match listen.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    let probe = async {
        let stream = TcpStream::connect((ip, listen.port())).await?;
        let request = request(Method::GET, GENERATION_NAME, "/").body(String::new())?;
        let mut connection = HttpSender::default().open(stream, None).await?;
        let response = connection.send(request).await?;
        if !response.contains(generation.as_bytes()).await? {
            return Err("it serves another configuration".into());
        }
        Ok(())
    };
    timeout(REQUEST_TIMEOUT, probe).await?
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The clock is virtual.
    #[tokio::test(start_paused = true)]
    async fn a_reload_gets_more_time_only_while_nginx_works_on_it() {
        let mut sleeper = Command::new("cat")
            .stdin(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let folder = tempfile::tempdir().unwrap();
        let pid_file = folder.path().join("nginx.pid");
        let time_for = async |pid: &str| {
            std::fs::write(&pid_file, pid).unwrap();
            let began = Instant::now();
            reload_timeout(&pid_file).await;
            began.elapsed()
        };

        // This thread runs whenever it reads its own state.
        let thread = std::fs::read_link("/proc/thread-self").unwrap();
        let busy = thread.file_name().unwrap().to_str().unwrap();
        assert_eq!(time_for(busy).await, MAX_RELOAD_TIME);
        assert_eq!(time_for("no process").await, RELOAD_TIMEOUT);

        let idle = sleeper.id().unwrap().to_string();
        std::fs::write(&pid_file, &idle).unwrap();
        while process_state(&pid_file) != Some('S') {
            assert!(sleeper.try_wait().unwrap().is_none());
            std::thread::yield_now();
        }
        assert_eq!(time_for(&idle).await, RELOAD_TIMEOUT);
    }
}
