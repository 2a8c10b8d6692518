//! The systemd service `hivemind-nginx`, which installs configurations for a daemon that does not
//! run as root.
//!
//! The daemon writes a request to a file in its data directory. systemd starts the service, which
//! runs as root: it checks the request, installs the configuration, and writes a response. The
//! daemon decides about routes and listen addresses, but not about files and programs.
//!
//! systemd does not watch the file while the service runs or exits, so it can miss a request that
//! closely follows another one. The daemon therefore signals each request until it has a response.

use std::fs::{self, OpenOptions};
use std::io::{self, Read as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, SystemTime};

use hivemind_sections::dns_names;
use rustix::fs::OFlags;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use crate::data::{NearRoutes, ProxyData};
use crate::install::{InstallError, InstallFiles, InstallReport, Installed, Installer, file_error};
use crate::options::ClientSettings;
use crate::request_socket::{self, SYSTEMD_SOCKET};
use crate::route_faults::RouteFaults;
use crate::settings::ConfigSettings;

/// The name of the request in the data directory.
const REQUEST_FILE: &str = "nginx-request.json";
/// The file with the response of the service.
pub const RESPONSE_FILE: &str = "/run/hivemind-nginx/response.json";
/// The systemd unit that starts the service for each request.
const PATH_UNIT: &str = "hivemind-nginx.path";
/// Maximum size of a request, in bytes. 10,000 hosts need about 5 MB.
const MAX_REQUEST: u64 = 32 << 20;
/// The pause between two attempts to read the response.
const POLL: Duration = Duration::from_millis(5);
/// The shortest time between two signals of one request. Later pauses are a quarter of the time so
/// far, so that a broken service is not started 40 times a second.
const REPEAT: Duration = Duration::from_millis(25);
/// How long the daemon waits for a service that has never responded.
const FIRST_RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the daemon waits for a response. The search for a refused host takes several tests.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Serialize, Deserialize)]
struct Request {
    /// Differs for each request.
    id: u64,
    content: ConfigSettings,
    #[serde(default)]
    clients: ClientSettings,
    data: ProxyData,
    #[serde(default)]
    near: NearRoutes,
    /// The setting `includes`.
    #[serde(default)]
    includes: Option<PathBuf>,
    /// Whether the daemon wants to read [`SYSTEMD_SOCKET`].
    #[serde(default)]
    counts_requests: bool,
}

#[derive(Debug, Serialize, Deserialize)]
struct Response {
    /// The id of the request.
    id: u64,
    result: Result<Installed, String>,
    /// See [`InstallReport::first_expiry`].
    #[serde(default)]
    first_expiry: Option<u64>,
    #[serde(default)]
    faults: RouteFaults,
    /// See [`InstallReport::worker_user`].
    #[serde(default)]
    worker_user: Option<u32>,
}

/// The daemon's side.
#[derive(Debug)]
pub(crate) struct ServiceClient {
    pub(crate) content: ConfigSettings,
    clients: ClientSettings,
    includes: Option<PathBuf>,
    request_file: PathBuf,
    pub(crate) counts_requests: bool,
    /// From the last response.
    pub(crate) report: InstallReport,
}

impl ServiceClient {
    pub(crate) fn new(
        content: ConfigSettings,
        clients: ClientSettings,
        includes: Option<PathBuf>,
        data_dir: &Path,
    ) -> Self {
        ServiceClient {
            content,
            clients,
            includes,
            request_file: data_dir.join(REQUEST_FILE),
            counts_requests: false,
            report: InstallReport::default(),
        }
    }

    pub(crate) async fn install(
        &mut self,
        data: &ProxyData,
        near: &NearRoutes,
    ) -> Result<Installed, InstallError> {
        let id = SystemTime::UNIX_EPOCH
            .elapsed()
            .map_or(0, |time| time.as_micros() as u64);
        let request = Request {
            id,
            content: self.content.clone(),
            clients: self.clients.clone(),
            data: data.clone(),
            near: near.clone(),
            includes: self.includes.clone(),
            counts_requests: self.counts_requests,
        };
        let bytes =
            serde_json::to_vec(&request).expect("a request consists of strings, numbers and lists");
        replace(&self.request_file, &bytes, 0o600)?;
        let response = await_response(&self.request_file, Path::new(RESPONSE_FILE), id)
            .await
            .ok_or(InstallError::NoService)?;
        self.report.first_expiry = response.first_expiry;
        self.report.faults = response.faults;
        self.report.worker_user = response.worker_user;
        response.result.map_err(InstallError::Service)
    }
}

/// Signals the request that was just written, until it has a response. `None` after the timeout.
async fn await_response(request_file: &Path, response_file: &Path, id: u64) -> Option<Response> {
    let start = Instant::now();
    let mut next_signal = REPEAT;
    let mut read_version = None;
    loop {
        // The former response can be large, so it is read only once.
        let metadata = fs::metadata(response_file).ok();
        let version =
            metadata.map(|file| (file.ino(), file.len(), file.ctime(), file.ctime_nsec()));
        if version != read_version
            && let Some(response) = read_response(response_file)
        {
            if response.id == id {
                return Some(response);
            }
            read_version = version;
        }
        let waited = start.elapsed();
        if waited >= RESPONSE_TIMEOUT
            || (waited >= FIRST_RESPONSE_TIMEOUT && !response_file.exists())
        {
            return None;
        }
        if waited >= next_signal {
            // `PathChanged=` reacts when a writer closes the file. If this fails, the next attempt
            // writes the whole request again, and reports the error.
            drop(OpenOptions::new().write(true).open(request_file));
            next_signal = waited + REPEAT.max(waited / 4);
        }
        sleep(POLL).await;
    }
}

/// Checks whether systemd waits for requests, and what the service responded last.
pub(crate) fn check_service() -> Result<(), InstallError> {
    let is_active = Command::new("systemctl")
        .args(["is-active", "--quiet", PATH_UNIT])
        .stdin(Stdio::null())
        .status();
    if !is_active.is_ok_and(|status| status.success()) {
        return Err(InstallError::NoService);
    }
    last_result(Path::new(RESPONSE_FILE))
}

/// The result of the last request. Success if there was none.
fn last_result(response_file: &Path) -> Result<(), InstallError> {
    read_response(response_file).map_or(Ok(()), |response| {
        response.result.map(drop).map_err(InstallError::Service)
    })
}

fn read_response(path: &Path) -> Option<Response> {
    serde_json::from_slice(&fs::read(path).ok()?).ok()
}

/// The service's side: installs the configurations that the daemon requests, and returns when it
/// has installed the last one.
///
/// The daemon cannot choose `files`.
///
/// # Errors
/// The request cannot be read, the response cannot be written, or the last configuration was not
/// installed.
pub async fn serve_requests(
    data_dir: &Path,
    response_file: &Path,
    files: &InstallFiles,
) -> Result<(), InstallError> {
    let socket = request_socket::inherited();
    let mut last: Option<(u64, Result<(), String>)> = None;
    loop {
        let request = read_request(&data_dir.join(REQUEST_FILE))?;
        if let Some((_, result)) = last.take_if(|(id, _)| *id == request.id) {
            return result.map_err(InstallError::Service);
        }
        let mut report = InstallReport::default();
        let result = match check(&request, files.template.as_deref()) {
            Ok(()) => {
                let mut installer = Installer::new(files.clone(), request.content)
                    .with_client_settings(request.clients);
                if let Some(directory) = request.includes {
                    installer.include_files.set_requested_directory(directory);
                }
                if request.counts_requests
                    && let Some(socket) = &socket
                {
                    installer.request_socket = Some(SYSTEMD_SOCKET.to_owned());
                    // The daemon may have stopped. Its next request repeats this.
                    let _ = request_socket::hand_over(socket, data_dir);
                }
                let result = installer
                    .install_with_near_routes(&request.data, &request.near)
                    .await;
                report = installer.report;
                result.map_err(|error| error.to_string())
            }
            Err(error) => Err(error),
        };
        last = Some((request.id, result.clone().map(drop)));
        let response = serde_json::to_vec(&Response {
            id: request.id,
            result,
            first_expiry: report.first_expiry,
            faults: report.faults,
            worker_user: report.worker_user,
        })
        .expect("a response consists of strings and lists");
        replace(response_file, &response, 0o644)?;
    }
}

/// Another user may write the request, so it is opened without following links, and without
/// waiting.
fn read_request(path: &Path) -> Result<Request, InstallError> {
    let read = || {
        let flags = (OFlags::NOFOLLOW | OFlags::NONBLOCK).bits() as i32;
        let file = OpenOptions::new()
            .read(true)
            .custom_flags(flags)
            .open(path)?;
        if !file.metadata()?.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        let mut bytes = Vec::new();
        file.take(MAX_REQUEST).read_to_end(&mut bytes)?;
        Ok(serde_json::from_slice(&bytes)?)
    };
    read().map_err(|error| file_error("read", path, error))
}

/// Checks what the daemon wrote with the limits that apply between hosts, and the owner of the
/// template.
fn check(request: &Request, template: Option<&Path>) -> Result<(), String> {
    request
        .data
        .check()
        .and_then(|()| request.near.check())
        .map_err(|error| format!("the request of the daemon is not valid: {error}"))?;
    let zone = &request.content.zone;
    if request.content.listen.is_empty()
        || dns_names::parse_absolute(zone).as_deref() != Ok(&format!("{zone}."))
    {
        return Err("the request of the daemon has no listen address or no valid zone".to_owned());
    }
    let Some(template) = template else {
        return Ok(());
    };
    let metadata = fs::metadata(template)
        .map_err(|error| format!("cannot read {}: {error}", template.display()))?;
    if metadata.uid() != rustix::process::geteuid().as_raw() || metadata.mode() & 0o022 != 0 {
        return Err(format!(
            "{} must belong to root, and only root may write it: chown root: and chmod 644",
            template.display()
        ));
    }
    Ok(())
}

fn replace(path: &Path, bytes: &[u8], mode: u32) -> Result<(), InstallError> {
    hivemind_base::atomic_file::replace_with_mode(path, bytes, mode)
        .map_err(|error| file_error("write", path, error))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use rustix::fs::inotify;
    use serde_json::{Value, json};
    use tokio::time::timeout;

    use super::*;

    /// A request as the daemon writes it.
    fn request() -> Value {
        json!({
            "id": 1,
            "content": ConfigSettings::new(vec!["127.0.0.1:80".parse().unwrap()], Vec::new()),
            "data": {
                "hosts": [{ "host": "web1", "joined": 1, "section": { "routes": [{ "names": ["a.org"], "service": "web" }] }, "error": null }],
                "instances": [{ "service": "web", "address": "10.0.0.1:80", "weight": 1 }],
            },
        })
    }

    /// Returns the error of the service for the request in `folder`. nginx does not exist.
    async fn serve(folder: &Path) -> String {
        let files = InstallFiles {
            program: "/nonexistent".into(),
            main_file: folder.join("nginx.conf"),
            config: folder.join("hivemind.conf"),
            certificates: folder.join("certificates"),
            webroot: folder.join("webroot"),
            template: None,
        };
        fs::write(&files.main_file, "http { include hivemind.conf; }").unwrap();
        let served = timeout(
            FIRST_RESPONSE_TIMEOUT,
            serve_requests(folder, &folder.join("response"), &files),
        )
        .await;
        served
            .expect("the service does not wait")
            .expect_err("nothing is installed")
            .to_string()
    }

    #[tokio::test]
    async fn a_request_that_systemd_has_missed_is_signalled_again() {
        let folder = tempfile::tempdir().unwrap();
        let request_file = folder.path().join(REQUEST_FILE);
        let response_file = folder.path().join("response");
        fs::write(&request_file, "unchanged").unwrap();
        // systemd watches for this event, but only while the service does not run.
        let events = inotify::init(inotify::CreateFlags::NONBLOCK).unwrap();
        inotify::add_watch(&events, &request_file, inotify::WatchFlags::CLOSE_WRITE).unwrap();
        let service = async {
            for _ in 0..3 {
                while rustix::io::read(&events, &mut [0_u8; 256]).is_err() {
                    sleep(POLL).await;
                }
            }
            let response = json!({ "id": 7, "result": { "Err": "done" } });
            fs::write(&response_file, response.to_string()).unwrap();
            std::future::pending().await
        };
        let response = tokio::select! {
            response = await_response(&request_file, &response_file, 7) => response,
            never = service => never,
        };
        assert_eq!(response.unwrap().result.unwrap_err(), "done");
        assert_eq!(fs::read_to_string(request_file).unwrap(), "unchanged");
    }

    #[tokio::test]
    async fn a_request_cannot_inject_text_or_name_files() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join(REQUEST_FILE);
        fs::write(&file, request().to_string()).unwrap();
        let error = serve(folder.path()).await;
        assert!(
            error.contains("cannot run /nonexistent") && !error.contains("roles.nginx"),
            "a valid request reaches nginx: {error}"
        );
        assert_eq!(
            last_result(&folder.path().join("response"))
                .unwrap_err()
                .to_string(),
            error,
            "hivemind doctor shows the error"
        );
        let bad = "x;\n}";
        for (pointer, value) in [
            ("/data/hosts/0/host", json!(bad)),
            ("/data/hosts/0/section/routes/0/names/0", json!(bad)),
            ("/data/hosts/0/section/routes/0/service", json!(bad)),
            ("/data/hosts/0/section/routes/0/path", json!("/../")),
            (
                "/data/hosts/0/section/routes/0/certificate",
                json!("../key"),
            ),
            ("/data/instances/0/service", json!(bad)),
            ("/data/instances/0/weight", json!(0)),
            (
                "/near",
                json!({ "positions": {}, "instances": [], "backups": [{ "service": bad, "address": "10.0.0.1:80", "weight": 1 }] }),
            ),
            (
                "/near",
                json!({ "positions": {}, "instances": [], "backups": [], "extensions": { "web1": { "0": { "include": "../key" } } } }),
            ),
            ("/content/zone", json!(bad)),
            ("/content/listen", json!([])),
            ("/content/resolvers", json!([bad])),
            (
                "/clients",
                json!({ "http2": true, "trusted_proxies": [{ "address": bad, "prefix": 8 }] }),
            ),
        ] {
            let mut request = request();
            let (parent, key) = pointer.rsplit_once('/').unwrap();
            let parent = request.pointer_mut(parent).unwrap();
            match parent.as_array_mut() {
                Some(list) => list[0] = value,
                None => parent[key] = value,
            }
            fs::write(&file, request.to_string()).unwrap();
            let error = serve(folder.path()).await;
            assert!(!error.contains("cannot run"), "{pointer}: {error}");
        }
        fs::rename(&file, folder.path().join("elsewhere")).unwrap();
        symlink(folder.path().join("elsewhere"), &file).unwrap();
        assert!(
            serve(folder.path()).await.contains("cannot read"),
            "links are not followed"
        );
    }
}
