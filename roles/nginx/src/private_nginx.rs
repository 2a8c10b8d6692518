//! An nginx that belongs to one application: it runs as the current user, with all of its files in
//! one directory.

use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{fs, io};

use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{Instant, sleep};

use crate::install::{InstallFiles, Installer};
use crate::settings::ConfigSettings;

/// How long nginx may take to start.
const START_TIMEOUT: Duration = Duration::from_secs(10);

/// A running nginx. Dropping it ends it.
#[derive(Debug)]
pub struct PrivateNginx {
    child: Child,
    files: InstallFiles,
    content: ConfigSettings,
}

impl PrivateNginx {
    /// Starts `program` without any server name. An [`installer`](Self::installer) adds them.
    ///
    /// # Errors
    /// The directory is not writable, or the binary does not start.
    pub async fn start(program: &Path, folder: &Path, listen: SocketAddr) -> io::Result<Self> {
        fs::create_dir_all(folder.join("conf.d"))?;
        let path = |name: &str| folder.join(name).display().to_string();
        let temporary: String = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("    {kind}_temp_path \"{}\";\n", path(kind)))
            .concat();
        let text = format!(
            "daemon off;\nworker_processes 2;\npid \"{}\";\nerror_log \"{}\";\nevents {{}}\nhttp {{\n    access_log off;\n{temporary}    \
             include conf.d/*.conf;\n}}\n",
            path("nginx.pid"),
            path("error.log"),
        );
        let main_file = folder.join("nginx.conf");
        fs::write(&main_file, text)?;
        let mut command = Command::new(program);
        command
            .arg("-p")
            .arg(folder)
            .arg("-c")
            .arg(&main_file)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        // Any free port for HTTPS.
        let content = ConfigSettings::new(
            vec![listen],
            vec![TcpListener::bind((listen.ip(), 0))?.local_addr()?],
        );
        let config = folder.join("conf.d/hivemind.conf");
        let certificates = folder.join("certificates");
        let program = program.to_owned();
        let webroot = folder.join("webroot");
        let files = InstallFiles {
            program,
            main_file,
            config,
            certificates,
            webroot,
            template: None,
        };
        let mut nginx = PrivateNginx {
            child: command.spawn()?,
            files,
            content,
        };
        let start = Instant::now();
        while !fs::read_to_string(folder.join("nginx.pid")).is_ok_and(|text| text.ends_with('\n')) {
            if nginx.child.try_wait()?.is_some() || start.elapsed() > START_TIMEOUT {
                return Err(io::Error::other(format!(
                    "nginx does not start; see {}",
                    nginx.error_log().display()
                )));
            }
            sleep(Duration::from_millis(5)).await;
        }
        Ok(nginx)
    }

    /// The paths of the binary and its files.
    pub fn files(&self) -> &InstallFiles {
        &self.files
    }

    /// Creates an installer, with another template if `template` is given.
    pub fn installer(&self, template: Option<PathBuf>) -> Installer {
        Installer::new(
            InstallFiles {
                template,
                ..self.files.clone()
            },
            self.content.clone(),
        )
    }

    /// The settings with which the role uses this nginx, such as `nginx.direct=true`.
    pub fn role_settings(&self) -> Vec<String> {
        let InstallFiles {
            program,
            main_file,
            config,
            certificates,
            webroot,
            template: _,
        } = &self.files;
        vec![
            "nginx.direct=true".to_owned(),
            format!("nginx.listen={}", self.content.listen[0]),
            format!("nginx.listen_tls={}", self.content.listen_tls[0]),
            format!("nginx.program={}", program.display()),
            format!("nginx.main_file={}", main_file.display()),
            format!("nginx.config={}", config.display()),
            format!("nginx.certificates={}", certificates.display()),
            format!(
                "nginx.includes={}",
                main_file.with_file_name("includes").display()
            ),
            format!("nginx.webroot={}", webroot.display()),
        ]
    }

    /// The log of errors.
    pub fn error_log(&self) -> PathBuf {
        self.files.main_file.with_file_name("error.log")
    }
}

impl Drop for PrivateNginx {
    fn drop(&mut self) {
        // The main process ends its workers. If it was killed, they would go on.
        if kill_process(Pid::from_child(&self.child), Signal::TERM).is_ok() {
            let _ = self.child.wait();
        }
    }
}
