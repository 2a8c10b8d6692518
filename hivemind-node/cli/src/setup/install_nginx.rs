//! `hivemind install-nginx`: the part of the role `nginx` that needs root.

use std::path::{Path, PathBuf};

use clap::Args;
use hivemind_daemon::roles::{
    NGINX_RESPONSE_FILE, NGINX_TEMPLATE, NginxFiles, serve_nginx_requests,
};

use crate::error::CliError;

#[derive(Clone, Debug, Args)]
pub(crate) struct InstallNginxArgs {
    /// Data directory of the daemon
    #[arg(long, value_name = "DIR", default_value = hivemind_daemon::settings_file::DEFAULT_DATA_DIR)]
    pub data_dir: PathBuf,
    /// Directory of the TLS certificates that routes name
    #[arg(long, value_name = "DIR", default_value = hivemind_daemon::roles::NGINX_CERTIFICATES)]
    pub certificates: PathBuf,
    /// Template of the configuration, which only root can write. Default:
    /// /etc/nginx/hivemind.conf.j2 if it exists, or the built-in one
    #[arg(long, value_name = "FILE")]
    pub template: Option<PathBuf>,
}

pub(crate) async fn install_nginx(args: &InstallNginxArgs) -> Result<(), CliError> {
    let default_template = || Some(PathBuf::from(NGINX_TEMPLATE)).filter(|path| path.exists());
    let template = args.template.clone().or_else(default_template);
    let files = NginxFiles {
        certificates: args.certificates.clone(),
        template,
        ..NginxFiles::default()
    };
    let served = serve_nginx_requests(&args.data_dir, Path::new(NGINX_RESPONSE_FILE), &files).await;
    served.map_err(CliError::refused)
}
