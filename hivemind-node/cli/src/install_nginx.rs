//! `hivemind install-nginx`: the part of the role `nginx` that needs root.

use std::path::{Path, PathBuf};

use hivemind_daemon::roles::{NGINX_RESPONSE_FILE, NginxFiles, serve_nginx_requests};

use super::args::InstallNginxArgs;
use super::error::CliError;

/// The operator's template, if it exists.
const TEMPLATE: &str = "/etc/nginx/hivemind.conf.j2";

pub(super) async fn install_nginx(args: &InstallNginxArgs) -> Result<(), CliError> {
    let default_template = || Some(PathBuf::from(TEMPLATE)).filter(|path| path.exists());
    let template = args.template.clone().or_else(default_template);
    let files = NginxFiles { certificates: args.certificates.clone(), template, ..NginxFiles::default() };
    let served = serve_nginx_requests(&args.data_dir, Path::new(NGINX_RESPONSE_FILE), &files).await;
    served.map_err(|error| CliError::Refused(error.to_string()))
}
