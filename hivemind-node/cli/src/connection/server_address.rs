//! Finds the address of a node's API, and explains why it does not respond.

use std::path::{Path, PathBuf};

use clap::Args;
use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_client::AddressError;
use hivemind_client::internal::{ConnectError, NodeUrl, ServerAddress, read_ca_certificates};
use hivemind_core::ids::NodeName;
use hivemind_daemon::settings_file::{
    DEFAULT_CONFIG, EffectiveSettings, NodeSettings, SOCKET_FILE, SettingsFileError,
};
use rustls::pki_types::CertificateDer;

use super::lite;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The file in the data directory with the node's certificate and the CA certificates.
const CERTIFICATE_FILE: &str = "certificate.pem";

// Options for the connection to a node.
#[derive(Clone, Debug, Args)]
pub(crate) struct ServerArgs {
    /// Settings file. `init` and `join` create it if it is missing; other commands connect to the
    /// Unix socket that it names
    #[arg(long, global = true, help_heading = "Connection", value_name = "FILE", default_value = DEFAULT_CONFIG)]
    pub config: PathBuf,
    /// URL of a node's HTTP API, instead of the Unix socket. Of several, separated by commas, the
    /// first that accepts a connection [env: HIVEMIND_ADDR]
    #[arg(long, global = true, help_heading = "Connection", value_name = "URL")]
    pub endpoint: Option<String>,
    /// CA certificate of the cluster, for https. Default: the one in the data directory [env:
    /// HIVEMIND_CA_FILE]
    #[arg(long, global = true, help_heading = "Connection", value_name = "FILE")]
    pub ca_file: Option<PathBuf>,
    /// Expected node name in the https certificate. Default: the first label of the URL's host
    /// name, or its IP address
    #[arg(long, global = true, help_heading = "Connection", value_name = "NAME", value_parser = NodeName::new)]
    pub node: Option<NodeName>,
    /// File with a credential for the HTTP API [env: HIVEMIND_CREDENTIAL_FILE]
    #[arg(long, global = true, help_heading = "Connection", value_name = "FILE")]
    pub credential_file: Option<PathBuf>,
}

impl ServerArgs {
    /// The settings of this machine. Its name and addresses may be placeholders.
    pub(crate) fn settings(&self) -> Result<NodeSettings, SettingsFileError> {
        Ok(EffectiveSettings::load(&self.config)?.settings)
    }

    fn url(&self) -> Option<String> {
        self.endpoint
            .clone()
            .or_else(|| std::env::var("HIVEMIND_ADDR").ok())
    }

    /// The lite that the environment names, unless the arguments name another node.
    fn named_lite(&self) -> Option<&'static Path> {
        (self.endpoint.is_none() && self.config == Path::new(DEFAULT_CONFIG))
            .then(lite::named)
            .flatten()
    }

    /// Whether commands without an endpoint go to a lite.
    pub(crate) fn uses_lite(&self) -> bool {
        let has_no_daemon = || {
            self.config == Path::new(DEFAULT_CONFIG)
                && self.settings().is_err_and(|error| error.is_missing())
        };
        self.named_lite().is_some() || (has_no_daemon() && lite::running().is_some())
    }

    /// Whether the user has chosen another node than the daemon of the settings file.
    pub(crate) fn is_remote(&self) -> bool {
        self.url().is_some() || self.named_lite().is_some()
    }
}

/// Takes the address from the arguments, the environment or the settings, in this order. Without
/// any, it is that of a running lite, or the default HTTP port on this machine.
pub(crate) fn find_addresses(
    args: &ServerArgs,
    printer: &Printer,
) -> Result<Vec<ServerAddress>, CliError> {
    if let Some(folder) = args.named_lite() {
        return Ok(vec![ServerAddress::Socket(folder.join(SOCKET_FILE))]);
    }
    let Some(urls) = args.url() else {
        return Ok(vec![local_address(args, printer)?]);
    };
    let urls = urls.split(',');
    urls.map(|url| address_of_url(url.trim(), args)).collect()
}

fn local_address(args: &ServerArgs, printer: &Printer) -> Result<ServerAddress, CliError> {
    match args.settings() {
        Ok(settings) => Ok(ServerAddress::Socket(settings.http.socket)),
        Err(error) if error.is_missing() && args.config != Path::new(DEFAULT_CONFIG) => {
            Err(CliError::Usage(error.to_string()))
        }
        Err(error) if error.is_missing() => Ok(match lite::running() {
            Some((folder, process)) => {
                printer.note(&format!(
                    "this machine has no daemon, so this goes to your hivemind-lite, process {process}"
                ));
                ServerAddress::Socket(folder.join(SOCKET_FILE))
            }
            None => ServerAddress::Http(format!("127.0.0.1:{DEFAULT_HTTP_PORT}")),
        }),
        // The daemon may have started before the file became invalid.
        Err(error) => {
            let socket = NodeSettings::socket_path(&args.config);
            printer.note(&format!("{error}\nusing the socket {}", socket.display()));
            Ok(ServerAddress::Socket(socket))
        }
    }
}

fn address_of_url(url: &str, args: &ServerArgs) -> Result<ServerAddress, CliError> {
    let url = NodeUrl::parse(url)?;
    if url.is_tls {
        return Ok(url.tls(
            &load_ca_certificates(args)?,
            args.node.as_ref().map(|node| node.as_str()),
        )?);
    }
    Ok(url.plain(false)?)
}

impl From<AddressError> for CliError {
    fn from(error: AddressError) -> Self {
        match error {
            AddressError::UnusableCa { .. } => {
                CliError::Usage(format!("{error}; choose another with --ca-file"))
            }
            _ => CliError::Usage(error.to_string()),
        }
    }
}

/// Says why there is no connection, and what to do.
pub(super) fn explain(
    address: &ServerAddress,
    error: &ConnectError,
    has_credential: bool,
) -> String {
    let advice = match (error, address) {
        (ConnectError::Refused(error), _)
            if rustix::io::Errno::from_io_error(error) == Some(rustix::io::Errno::MFILE) =>
        {
            "raise the limit on file descriptors with `ulimit -n`, or with LimitNOFILE in a systemd unit"
        }
        (ConnectError::Refused(_), _) if lite::in_use().is_some() => {
            "voter1 answers the CLI in hivemind-lite; type `start voter1` there"
        }
        (ConnectError::Refused(error), ServerAddress::Socket(_))
            if error.kind() == std::io::ErrorKind::PermissionDenied =>
        {
            if has_credential {
                "only root, the daemon's user and the group of the socket may use it; to use your \
                 credential, set HIVEMIND_ADDR to the node's URL, such as http://127.0.0.1:6553"
            } else {
                "only root, the daemon's user and the group of the socket may use it; try again \
                 with sudo, or set HIVEMIND_ADDR and HIVEMIND_CREDENTIAL_FILE"
            }
        }
        (ConnectError::Refused(_), ServerAddress::Socket(_) | ServerAddress::Http(_)) => {
            "check with `hivemind doctor` that the daemon is running, and that it listens there"
        }
        (ConnectError::Refused(_), ServerAddress::Https(..)) => {
            "check on that machine that the daemon is running, and `http.listen` in its settings"
        }
        (ConnectError::UntrustedServer(_), _) => {
            "connect to the node's Unix socket (without --endpoint) or use https"
        }
        (ConnectError::Tls(error), _) => tls_advice(error),
    };
    match error {
        ConnectError::Refused(error) => format!("cannot connect to {address}: {error}; {advice}"),
        ConnectError::UntrustedServer(reason) => {
            format!("did not send the credential to {address}: {reason}; {advice}")
        }
        ConnectError::Tls(_) => format!("{address}: {error}; {advice}"),
    }
}

/// Loads the CA certificates from the file in the arguments or the environment, or from the data
/// directory, in this order.
fn load_ca_certificates(args: &ServerArgs) -> Result<Vec<CertificateDer<'static>>, CliError> {
    let file = args
        .ca_file
        .clone()
        .or_else(|| std::env::var_os("HIVEMIND_CA_FILE").map(PathBuf::from));
    match (file, args.settings()) {
        (Some(file), _) => Ok(read_ca_certificates(&file)?),
        (None, Ok(settings)) => node_ca_certificates(&settings),
        (None, Err(_)) => Err(CliError::Usage(
            "https needs the cluster's CA certificate: export it with `hivemind ca` on a member, and pass it with --ca-file or HIVEMIND_CA_FILE".to_owned(),
        )),
    }
}

/// The CA certificates that a node of this machine trusts.
pub(crate) fn node_ca_certificates(
    settings: &NodeSettings,
) -> Result<Vec<CertificateDer<'static>>, CliError> {
    Ok(read_ca_certificates(
        &settings.data_dir.join(CERTIFICATE_FILE),
    )?)
}

/// What to do after a failed TLS handshake.
fn tls_advice(error: &std::io::Error) -> &'static str {
    use rustls::CertificateError;
    let tls_error = error
        .get_ref()
        .and_then(|inner| inner.downcast_ref::<rustls::Error>());
    match tls_error {
        Some(rustls::Error::InvalidCertificate(CertificateError::NotValidForName)) => {
            "the certificate is for another node, or lacks this address; use the node's name in the URL, or pass it with --node"
        }
        Some(rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer)) => {
            "the node belongs to another cluster; check the URL and --ca-file"
        }
        Some(rustls::Error::InvalidCertificate(
            CertificateError::ExpiredContext { .. } | CertificateError::NotValidYetContext { .. },
        )) => {
            "the certificate is not valid at this time; check the clock of this machine, and the log of the node"
        }
        Some(_) | None => "check that hivemind-node serves https at this address",
    }
}
