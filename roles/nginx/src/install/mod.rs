//! Installs a configuration: renders it, lets nginx test it, replaces the file, reloads nginx, and
//! waits until a worker uses it.
//!
//! If nginx refuses the configuration, the routes that cause it are left out, and everything else
//! goes live.

mod candidate;
mod certificate_choice;
mod certificates;
mod ignored_options;
pub(crate) mod include_check;
pub(crate) mod include_files;
mod main_file;
mod old_workers;
pub(crate) mod program;
mod refusals;
mod sandbox;
mod taken_port;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use hivemind_base::atomic_file::Rewrite;
use hivemind_base::template::Template;
use serde::{Deserialize, Serialize};
use thiserror::Error;
use tokio::time::sleep;

use self::candidate::Candidate;
use self::certificate_choice::{CertificateChoice, CertificateSources};
use self::certificates::Certificates;
use self::include_files::IncludeFiles;
use self::main_file::MainFile;
use self::old_workers::OldWorkers;
use self::program::{Program, ProgramError};
use self::refusals::RefusalSearch;
use self::taken_port::TakenPort;
use crate::config::ProxyConfig;
use crate::data::{HostRoutes, NearRoutes, ProxyData};
use crate::http_block::HttpBlock;
use crate::includes::{IncludeVersions, Includes};
use crate::incremental_render::IncrementalRenderer;
use crate::options::{ClientSettings, TemplateOptions};
use crate::protections::Protections;
use crate::render::{ConfigText, RenderError, load_template, render};
use crate::request_log::RequestLog;
use crate::request_socket::may_reach;
use crate::route_faults::RouteFaults;
use crate::settings::{ConfigSettings, Exclusions, RefusedRoutes};

/// nginx may be away for this time without a problem, because a restart takes less.
const RESTART_TIME: Duration = Duration::from_secs(5);
/// The mode of a configuration that may have secrets.
const PRIVATE_MODE: u32 = 0o600;

/// The paths of nginx and its files.
#[derive(Clone, Debug)]
pub struct InstallFiles {
    /// The nginx binary.
    pub program: PathBuf,
    /// The main configuration file, which includes `config`.
    pub main_file: PathBuf,
    /// The file that hivemind writes.
    pub config: PathBuf,
    /// The operator's directory of certificates. nginx uses copies, in the directory of `config`.
    pub certificates: PathBuf,
    /// The directory from which nginx serves the files of ACME clients such as Certbot.
    pub webroot: PathBuf,
    /// The operator's template. `None`: the built-in one.
    pub template: Option<PathBuf>,
}

impl InstallFiles {
    fn read_main_file(&self) -> Result<MainFile, InstallError> {
        MainFile::read(&self.main_file).map_err(|error| file_error("read", &self.main_file, error))
    }

    /// The text of a main file that includes `candidate` instead of the file of hivemind.
    fn main_text_with(
        &self,
        main_file: &MainFile,
        candidate: &Path,
    ) -> Result<String, InstallError> {
        let text = main_file
            .with_candidate(&self.config, candidate)
            .map_err(|error| file_error("read", &self.config, error))?;
        text.ok_or_else(|| InstallError::NotIncluded {
            main_file: self.main_file.clone(),
            config: self.config.clone(),
        })
    }
}

/// Why no configuration was installed. nginx keeps the last one.
///
/// The texts fit the daemon and the service `hivemind-nginx`. They name no setting that only one of
/// them has.
#[derive(Debug, Error)]
pub enum InstallError {
    /// nginx is missing, too old, stopped, or not accessible.
    #[error(transparent)]
    Program(#[from] ProgramError),
    /// The configuration cannot be rendered.
    #[error(transparent)]
    Render(#[from] RenderError),
    /// A file cannot be read or written.
    #[error("cannot {action} {path}: {error}")]
    File {
        /// What failed: read or write.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The main configuration file ignores the file of hivemind.
    #[error("{main_file} does not include {config}; add `include {config};` to its block `http`")]
    NotIncluded {
        /// The main configuration file.
        main_file: PathBuf,
        /// The file that hivemind writes.
        config: PathBuf,
    },
    /// The service that installs configurations for the daemon does not respond.
    #[error(
        "the service hivemind-nginx does not respond; enable it: systemctl enable --now hivemind-nginx.path; without it, set `direct = true` in \
         [roles.nginx]"
    )]
    NoService,
    /// The service that installs configurations for the daemon reports an error.
    #[error("{0}")]
    Service(String),
    /// nginx refuses the configuration even without any route.
    #[error("nginx refuses its configuration, also without the routes of the cluster: {0}")]
    Refused(String),
}

/// The result of an installation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Installed {
    /// Whether nginx was reloaded. If not, it already used this configuration.
    pub is_reloaded: bool,
    /// The number of server names in this configuration.
    #[serde(default)]
    pub server_names: usize,
    /// What is left out or contradictory. Each text says what to do.
    pub problems: Vec<String>,
}

/// What the last installation has found out, also if it has failed.
#[derive(Debug, Default)]
pub(crate) struct InstallReport {
    /// When the first certificate expires, in seconds since 1970.
    pub(crate) first_expiry: Option<u64>,
    /// The routes that get no requests.
    pub(crate) faults: RouteFaults,
    /// The user of nginx's workers, unless that is root.
    pub(crate) worker_user: Option<u32>,
}

/// Installs configurations, one at a time.
#[derive(Debug)]
pub struct Installer {
    files: InstallFiles,
    pub(crate) content: ConfigSettings,
    clients: ClientSettings,
    /// Known after the first successful check.
    nginx: Option<Program>,
    /// What nginx refuses of the routes in `hosts`.
    refused: RefusedRoutes,
    pub(crate) report: InstallReport,
    hosts: Vec<Arc<HostRoutes>>,
    /// Belongs to the data of the current installation.
    near: NearRoutes,
    certificates: Certificates,
    /// How the installed configuration serves the routes.
    former: Protections,
    pub(crate) include_files: IncludeFiles,
    /// The includes of the current installation, as they were read.
    read_includes: BTreeMap<String, IncludeVersions>,
    includes: Includes,
    /// Set while the configuration has no HTTPS, because nginx cannot get its port.
    taken_port: Option<TakenPort>,
    http_block: HttpBlock,
    /// The path of the socket to which nginx reports its requests.
    pub(crate) request_socket: Option<String>,
    /// Used unless the operator has a template.
    renderer: IncrementalRenderer,
}

impl Installer {
    /// Creates an installer. It has no effects before the first installation.
    pub fn new(files: InstallFiles, content: ConfigSettings) -> Self {
        let certificates = Certificates::new(
            files.certificates.clone(),
            files.config.with_extension("certificates"),
        );
        Installer {
            include_files: IncludeFiles::new(&files),
            read_includes: BTreeMap::new(),
            includes: Includes::default(),
            files,
            content,
            clients: ClientSettings::default(),
            nginx: None,
            refused: RefusedRoutes::default(),
            report: InstallReport::default(),
            hosts: Vec::new(),
            near: NearRoutes::default(),
            certificates,
            former: Protections::default(),
            taken_port: None,
            http_block: HttpBlock::default(),
            request_socket: None,
            renderer: IncrementalRenderer::default(),
        }
    }

    /// The place for the socket of a daemon that gets none from systemd.
    pub(crate) fn own_request_socket(&self) -> PathBuf {
        self.files.config.with_extension("requests")
    }

    /// Uses these settings instead of the default ones.
    #[must_use]
    pub fn with_client_settings(self, clients: ClientSettings) -> Self {
        Installer { clients, ..self }
    }

    /// Checks whether an installation would find nginx and its files, without changing anything.
    /// Returns the version of nginx.
    ///
    /// # Errors
    /// [`InstallError`], as an installation would.
    pub fn check(&self) -> Result<String, InstallError> {
        let nginx = Program::find(&self.files.program)?;
        let main_file = self.files.read_main_file()?;
        // This fails unless the main file includes the file of hivemind.
        self.files.main_text_with(&main_file, &self.files.config)?;
        load_template(self.files.template.as_deref())?;
        program::check_running(&main_file.pid_file().unwrap_or(nginx.default_pid_file))?;
        Ok(nginx.version)
    }

    /// Tests everything again that nginx has refused, because the reason may be gone. nginx may
    /// have been upgraded, too.
    pub fn retry_refused(&mut self) {
        self.nginx = None;
        self.forget_refused_routes();
        self.certificates.retry_refused();
    }

    fn forget_refused_routes(&mut self) {
        self.refused = RefusedRoutes::default();
        self.includes = Includes::new(self.read_includes.clone());
    }

    /// Makes nginx use the configuration for `data`.
    ///
    /// # Errors
    /// [`InstallError`]. nginx then keeps its last configuration.
    pub async fn install(&mut self, data: &ProxyData) -> Result<Installed, InstallError> {
        self.install_with_near_routes(data, &NearRoutes::default())
            .await
    }

    /// Like [`install`](Self::install), with routes that prefer the nearest site.
    ///
    /// # Errors
    /// [`InstallError`]. nginx then keeps its last configuration.
    pub async fn install_with_near_routes(
        &mut self,
        data: &ProxyData,
        near: &NearRoutes,
    ) -> Result<Installed, InstallError> {
        self.near.clone_from(near);
        self.read_includes();
        let last = fs::read_to_string(&self.files.config).unwrap_or_default();
        self.taken_port = TakenPort::remembered_in(&last, &self.content.listen_tls);
        self.former = Protections::remembered_in(&last);
        self.certificates.set_automatic(near.automatic.as_deref());
        let result = self.try_install(data).await;
        let is_not_reloaded = matches!(
            result,
            Err(InstallError::Program(ProgramError::NotReloaded(_)))
        );
        // If HTTPS has worked before, the port belongs to nginx, and the reload has failed for
        // another reason.
        if is_not_reloaded
            && self.taken_port.is_none()
            && !last.contains("ssl_certificate")
            && !data.certificates(near).is_empty()
        {
            self.taken_port = TakenPort::find(&self.content.listen_tls);
            if self.taken_port.is_some() {
                return self.try_install(data).await;
            }
        }
        result
    }

    /// Reads the includes that routes name. nginx tests a refused one again once it has changed.
    fn read_includes(&mut self) {
        self.include_files.has_read_private_file = false;
        let named = self.near.includes().into_iter();
        let read = named.map(|(name, must_respond)| {
            (
                name.to_owned(),
                self.include_files.versions(name, must_respond),
            )
        });
        let read: BTreeMap<_, _> = read.collect();
        if self.read_includes != read {
            self.includes = Includes::new(read.clone());
            self.read_includes = read;
        }
    }

    /// The result for a configuration that nginx uses. Its includes become the last valid ones.
    fn finish(
        &self,
        mut rendered: Rendered,
        is_reloaded: bool,
        workers_problem: Option<String>,
    ) -> Installed {
        let includes = rendered
            .config
            .locations()
            .filter_map(|(_, location)| location.include.as_ref());
        let loaded = includes
            .filter(|include| !include.is_inherited)
            .map(|include| include.name.as_str());
        if let Err(error) = self
            .include_files
            .save_copies(&self.includes, &loaded.collect())
        {
            rendered.problems.push(format!(
                "cannot keep copies of the includes beside {}, so an invalid edit would close their routes: {error}",
                self.files.config.display()
            ));
        }
        rendered.problems.extend(workers_problem);
        Installed {
            is_reloaded,
            server_names: rendered.config.names().len(),
            problems: rendered.problems,
        }
    }

    async fn try_install(&mut self, data: &ProxyData) -> Result<Installed, InstallError> {
        let template = load_template(self.files.template.as_deref())?;
        let main_file = self.files.read_main_file()?;
        self.http_block = main_file.http_block(&self.files.config);
        if self.hosts != data.hosts {
            self.forget_refused_routes();
            self.hosts.clone_from(&data.hosts);
        }
        let nginx = match &self.nginx {
            Some(nginx) => nginx.clone(),
            None => self
                .nginx
                .insert(Program::find(&self.files.program)?)
                .clone(),
        };
        let pid_file = main_file
            .pid_file()
            .unwrap_or_else(|| nginx.default_pid_file.clone());
        self.report.worker_user = old_workers::user(&pid_file);
        let workers_problem = old_workers::problem(&pid_file, main_file.workers());
        let rendered = self.render(data, &template)?;
        let listen = self.content.listen[0];
        let installed = fs::read(&self.files.config).ok();
        let is_installed =
            |rendered: &Rendered| installed.as_deref() == Some(rendered.text.text.as_bytes());
        // nginx may be restarting.
        if is_installed(&rendered)
            && program::wait_for_generation(listen, &rendered.text.generation, sleep(RESTART_TIME))
                .await
        {
            return Ok(self.finish(rendered, false, workers_problem));
        }
        let candidate = Candidate::new(&self.files, "new", nginx, &main_file)?;
        let rendered = match self
            .test_rendered(rendered, data, &template, &candidate)
            .await?
        {
            Ok(rendered) => rendered,
            Err(reason) => {
                let search = RefusalSearch {
                    installer: self,
                    data,
                    template: &template,
                    candidate: &candidate,
                };
                if let Err(error) = search.run(reason).await {
                    // The search may have ended with parts that it had only left out for a test.
                    self.forget_refused_routes();
                    return Err(error);
                }
                self.render(data, &template)?
            }
        };
        // While nginx refuses the same routes, there is nothing new.
        if is_installed(&rendered) && program::serves(listen, &rendered.text.generation).await {
            return Ok(self.finish(rendered, false, workers_problem));
        }
        // The configuration has a copy of each include, so it must keep their secrets.
        let mode = self
            .include_files
            .has_read_private_file
            .then_some(PRIVATE_MODE);
        replace_file(&self.files.config, rendered.text.text.as_bytes(), mode)?;
        let reloaded = reload(&pid_file, listen, &rendered.text.generation).await;
        if let (Err(ProgramError::NotReloaded(_)), Some(last)) = (&reloaded, installed) {
            // Otherwise, the next start of nginx could fail.
            replace_file(&self.files.config, &last, None)?;
        }
        reloaded?;
        self.certificates.remove_unused(&rendered.text.text);
        Ok(self.finish(rendered, true, workers_problem))
    }

    fn render(&mut self, data: &ProxyData, template: &Template) -> Result<Rendered, InstallError> {
        let mut choice = self.choose_certificates(data);
        self.report.first_expiry = choice.first_expiry();
        let exclusions = Exclusions {
            refused: self.refused.clone(),
            certificates: std::mem::take(&mut choice.files),
        };
        let (mut config, mut findings) = ProxyConfig::with_findings(
            data,
            &self.near,
            &self.content,
            &exclusions,
            &self.includes,
            &self.former,
            &self.files.webroot,
        );
        config.options = TemplateOptions::new(
            &self.clients,
            self.nginx
                .as_ref()
                .map(|nginx| nginx.build)
                .unwrap_or_default(),
            self.http_block,
        );
        if let (Some(socket), Some(nginx)) = (&self.request_socket, &self.nginx)
            && self
                .report
                .worker_user
                .is_none_or(|user| may_reach(Path::new(socket), user))
        {
            let own = self.http_block.access_log;
            let log = RequestLog::new(socket, own, &nginx.default_access_log);
            config.options.request_log = Some(log);
        }
        let mut text = if self.files.template.is_some() {
            render(&config, template)?
        } else {
            self.renderer.render(&config)?
        };
        let own_text = if self.files.template.is_some() {
            Some(text.text.as_str())
        } else {
            None
        };
        ignored_options::find(&config, own_text, &mut findings);
        let mut thumbprint = config.acme_thumbprint.clone();
        thumbprint.take_if(|thumbprint| own_text.is_some_and(|text| !text.contains(&**thumbprint)));
        choice.report(thumbprint, &mut findings);
        text.text.push_str(&findings.protections.comments());
        if let Some(taken) = &self.taken_port {
            text.text.push_str(&taken.comment());
        }
        self.report.faults = findings.faults;
        Ok(Rendered {
            text,
            config,
            problems: findings.problems,
        })
    }

    fn choose_certificates(&self, data: &ProxyData) -> CertificateChoice {
        if let Some(taken) = &self.taken_port {
            return CertificateChoice::none_of(
                data.certificates(&self.near).into_keys(),
                &taken.reason(),
            );
        }
        let sources = CertificateSources {
            certificates: &self.certificates,
            automatic: self.near.automatic.as_deref(),
            former: &self.former,
        };
        sources.choose(data.certificates(&self.near))
    }

    /// Lets nginx test the configuration, and leaves out the server names that other sites have.
    /// The inner error is the reason why nginx refuses it.
    async fn test_rendered(
        &mut self,
        mut rendered: Rendered,
        data: &ProxyData,
        template: &Template,
        candidate: &Candidate,
    ) -> Result<Result<Rendered, String>, InstallError> {
        loop {
            let conflicts = match candidate.test(&rendered.text.text).await? {
                Ok(conflicts) => conflicts,
                Err(reason) => return Ok(Err(reason)),
            };
            let taken: Vec<String> = conflicts
                .into_iter()
                .filter(|name| rendered.config.has_name(name))
                .collect();
            if taken.is_empty() {
                return Ok(Ok(rendered));
            }
            self.refused.taken_names.extend(taken);
            rendered = self.render(data, template)?;
        }
    }
}

/// A configuration that may be installed.
struct Rendered {
    config: ProxyConfig,
    text: ConfigText,
    problems: Vec<String>,
}

/// Makes nginx load the configuration with this generation, and waits until a worker serves it.
async fn reload(pid_file: &Path, listen: SocketAddr, generation: &str) -> Result<(), ProgramError> {
    let old = OldWorkers::find(pid_file);
    program::reload(pid_file)?;
    let loaded =
        program::wait_for_generation(listen, generation, program::reload_timeout(pid_file));
    // Without a new worker, the reload has failed, and `loaded` says so.
    let retired = async {
        tokio::select! {
            () = old.retire() => {}
            () = program::reload_timeout(pid_file) => {}
        }
    };
    match tokio::join!(retired, loaded) {
        ((), true) => Ok(()),
        ((), false) => Err(ProgramError::NotReloaded(program::RELOAD_TIMEOUT)),
    }
}

/// Replaces a file durably. It keeps what the operator has set, and without `mode` also its mode.
fn replace_file(path: &Path, bytes: &[u8], mode: Option<u32>) -> Result<(), InstallError> {
    Rewrite::begin_with_mode(path, bytes, mode)
        .and_then(Rewrite::commit)
        .map_err(|error| file_error("write", path, error))
}

pub(crate) fn file_error(action: &'static str, path: &Path, error: io::Error) -> InstallError {
    InstallError::File {
        action,
        path: path.to_owned(),
        error,
    }
}
