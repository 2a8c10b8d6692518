//! `hivemind signing-key`: the file with the key that signs runs.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use clap::Args;
use hivemind_runtime::runs::SigningKey;

use crate::connection::lite;
use crate::error::CliError;
use crate::terminal::input::read_file;
use crate::terminal::printer::Printer;
use crate::value_parsers::is_standard_output;

// Where the signing key is.
#[derive(Clone, Debug, Args)]
pub(crate) struct SigningKeyArgs {
    /// File with the signing key. Default: ~/.config/hivemind/signing-key [env:
    /// HIVEMIND_SIGNING_KEY_FILE]
    #[arg(long, value_name = "FILE")]
    pub signing_key_file: Option<PathBuf>,
}

fn path(args: &SigningKeyArgs) -> Result<PathBuf, CliError> {
    let variable = |name| {
        std::env::var_os(name)
            .filter(|value| !value.is_empty())
            .map(PathBuf::from)
    };
    let default = || {
        Some(
            variable("XDG_CONFIG_HOME")
                .or_else(|| Some(variable("HOME")?.join(".config")))?
                .join("hivemind/signing-key"),
        )
    };
    let of_lite = || {
        Some(
            lite::in_use()
                .or_else(lite::named)?
                .join(lite::SIGNING_KEY_FILE),
        )
    };
    let path = args
        .signing_key_file
        .clone()
        .or_else(of_lite)
        .or_else(|| variable("HIVEMIND_SIGNING_KEY_FILE"))
        .or_else(default);
    path.ok_or_else(|| {
        CliError::Usage(
            "HOME is not set; name the file of the key with --signing-key-file".to_owned(),
        )
    })
}

pub(crate) fn load(args: &SigningKeyArgs) -> Result<SigningKey, CliError> {
    let file = path(args)?;
    let name = file.display();
    match fs::metadata(&file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(CliError::Usage(format!(
            "hosts obey only signed commands, and there is no key in {name}; `hivemind signing-key` creates one"
        ))),
        Ok(metadata) if metadata.is_file() && metadata.permissions().mode() & 0o007 != 0 => {
            Err(CliError::Usage(format!(
                "all users have access to the signing key; run `chmod 600 {name}`"
            )))
        }
        _ => read_file(&file)?
            .parse()
            .map_err(|error| CliError::Usage(format!("{name}: {error}"))),
    }
}

/// Creates the key if there is none, and prints its public key.
pub(crate) fn show(args: &SigningKeyArgs, printer: &Printer) -> Result<(), CliError> {
    let file = path(args)?;
    if is_standard_output(&file) {
        return Err(CliError::Usage(
            "the secret key is never printed; pass a file for it".to_owned(),
        ));
    }
    let is_new = !file.exists();
    if is_new {
        create(&file).map_err(|error| {
            CliError::Refused(format!("cannot create {}: {error}", file.display()))
        })?;
    }
    let public = load(args)?.public();
    printer.data(
        &serde_json::json!({ "public_key": public, "file": file.to_string_lossy() }),
        |_| format!("{public}\n"),
    )?;
    if is_new {
        printer.note(&format!(
            "created {}; keep it secret.\n\
             To let it run any program as root on a host, add this rule to its /etc/hivemind-commands.toml, and run\n\
             `systemctl enable --now hivemind-commands.socket`. In node.toml, the rule allows programs as the user of the daemon.\n\n\
             [commands]\n\
             allow = [\"shellcommand={public}\"]",
            file.display()
        ));
    }
    Ok(())
}

fn create(path: &Path) -> io::Result<()> {
    if let Some(folder) = path.parent() {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(folder)?;
    }
    let mut file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)?;
    let written = writeln!(file, "{}", SigningKey::generate().to_secret_text())
        .and_then(|()| file.sync_all());
    let written = written.and_then(|()| hivemind_base::atomic_file::sync_parent(path));
    written.inspect_err(|_| drop(fs::remove_file(path)))
}
