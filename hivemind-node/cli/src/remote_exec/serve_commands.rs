//! `hivemind serve-commands`: the root service that runs commands outside the sandbox of the
//! daemon.

use std::io;
use std::os::fd::AsFd as _;
use std::os::unix::fs::FileTypeExt as _;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;

use clap::Args;
use hivemind_base::process::check_protected;
use hivemind_daemon::settings_file::load_command_settings;
use hivemind_runtime::runs;

use crate::error::CliError;

#[derive(Clone, Debug, Args)]
pub(crate) struct ServeCommandsArgs {
    /// File with the table `commands`, and `name` if that is not the host name of the machine. No
    /// other user may be able to change it
    #[arg(
        long,
        value_name = "FILE",
        default_value = "/etc/hivemind-commands.toml"
    )]
    pub settings: PathBuf,
    /// Directory for the journal and the output
    #[arg(long, value_name = "DIR", default_value = "/var/lib/hivemind-commands")]
    pub data_dir: PathBuf,
    /// Listen on this Unix socket. Default: standard input is the listening socket, as systemd
    /// passes it
    #[arg(long, value_name = "PATH")]
    pub socket: Option<PathBuf>,
}

pub(crate) async fn serve_commands(args: &ServeCommandsArgs) -> Result<(), CliError> {
    let advice = |error| {
        CliError::Usage(format!(
            "cannot listen: {error}; start hivemind-commands.socket, or pass a free path with --socket"
        ))
    };
    let listener = listen(args).map_err(advice)?;
    tracing_subscriber::fmt()
        .with_writer(io::stderr)
        .with_ansi(false)
        .without_time()
        .init();
    let path = std::path::absolute(&args.settings).map_err(advice)?;
    // The file is read for each command, so a key that is removed from it ends at once.
    let settings = Box::new(move || {
        let protected = check_protected(&path).map_err(|error| error.to_string());
        let loaded = protected
            .and_then(|()| load_command_settings(&path).map_err(|error| error.to_string()));
        loaded.map_err(|error| format!("this host runs no commands: {error}"))
    });
    let served = runs::serve(
        listener,
        args.data_dir.clone(),
        settings,
        args.socket.is_none(),
    )
    .await;
    served.map_err(|error| {
        CliError::Refused(format!(
            "cannot accept the connection of the daemon: {error}"
        ))
    })
}

fn listen(args: &ServeCommandsArgs) -> io::Result<tokio::net::UnixListener> {
    let listener = match &args.socket {
        Some(path) => {
            let is_socket = path
                .symlink_metadata()
                .is_ok_and(|metadata| metadata.file_type().is_socket());
            if is_socket && std::os::unix::net::UnixStream::connect(path).is_err() {
                std::fs::remove_file(path)?;
            }
            UnixListener::bind(path)?
        }
        None => UnixListener::from(io::stdin().as_fd().try_clone_to_owned()?),
    };
    listener.local_addr()?;
    listener.set_nonblocking(true)?;
    tokio::net::UnixListener::from_std(listener)
}
