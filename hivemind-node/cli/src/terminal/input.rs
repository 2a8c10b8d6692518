//! Prompts the user on the terminal, and reads secrets from files or the terminal.

use std::io::{self, BufRead as _, IsTerminal as _};
use std::path::Path;

use hivemind_runtime::RecoveryKey;
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

use super::printer::Printer;
use crate::error::CliError;

/// Asks for confirmation, unless `is_confirmed`. Without a terminal, the command is refused.
pub(crate) fn confirm(is_confirmed: bool, printer: &Printer) -> Result<(), CliError> {
    if is_confirmed {
        return Ok(());
    }
    match ask("type `yes` to continue:", false, printer)?.as_deref() {
        Some("yes") => Ok(()),
        Some(_) => Err(CliError::Refused("nothing was changed".to_owned())),
        None => Err(CliError::Usage(
            "nothing was changed; pass --yes to confirm".to_owned(),
        )),
    }
}

/// Like [`confirm`], but first says what will happen.
pub(crate) fn confirm_effect(
    is_confirmed: bool,
    effect: &str,
    printer: &Printer,
) -> Result<(), CliError> {
    if !is_confirmed {
        printer.note(effect);
    }
    confirm(is_confirmed, printer)
}

/// Reads the recovery key from a file, or asks for it. `None` if the user continues without it.
pub(crate) fn read_recovery_key(
    file: Option<&Path>,
    without_key: bool,
    printer: &Printer,
) -> Result<Option<RecoveryKey>, CliError> {
    if without_key {
        return Ok(None);
    }
    let text = match file {
        Some(file) => read_file(file)?,
        None => ask(
            "enter the recovery key, which `hivemind init` printed:",
            true,
            printer,
        )?
        .ok_or_else(|| {
            CliError::Usage(
                "pass the recovery key with --key-file; if you have lost it, pass --without-key"
                    .to_owned(),
            )
        })?,
    };
    text.parse()
        .map(Some)
        .map_err(|error| CliError::Usage(format!("{error}")))
}

/// Reads a passphrase from the first line of a file, or asks for it, twice if it is new.
pub(crate) fn read_passphrase(
    file: Option<&Path>,
    is_new: bool,
    printer: &Printer,
) -> Result<String, CliError> {
    if let Some(file) = file {
        return Ok(read_file(file)?
            .lines()
            .next()
            .unwrap_or_default()
            .to_owned());
    }
    let enter = |prompt| {
        let passphrase = ask(prompt, true, printer)?;
        passphrase.ok_or_else(|| {
            CliError::Usage("pass the passphrase of the CA key with --passphrase-file".to_owned())
        })
    };
    let passphrase = enter("enter the passphrase for the CA key:")?;
    if is_new && enter("enter it again:")? != passphrase {
        return Err(CliError::Usage(
            "the two passphrases differ; try again".to_owned(),
        ));
    }
    Ok(passphrase)
}

pub(crate) fn read_file(file: &Path) -> Result<String, CliError> {
    hivemind_base::atomic_file::read_text(file)
        .map_err(|error| CliError::Usage(format!("cannot read {}: {error}", file.display())))
}

/// The terminal does not show what the user types until this is dropped.
struct HiddenInput(Option<Termios>);

impl HiddenInput {
    fn begin() -> HiddenInput {
        let normal = tcgetattr(io::stdin()).ok();
        if let Some(mut hidden) = normal.clone() {
            hidden.local_modes.remove(LocalModes::ECHO);
            let _shown = tcsetattr(io::stdin(), OptionalActions::Now, &hidden);
        }
        HiddenInput(normal)
    }
}

impl Drop for HiddenInput {
    fn drop(&mut self) {
        if let Some(normal) = &self.0 {
            let _hidden = tcsetattr(io::stdin(), OptionalActions::Now, normal);
        }
    }
}

/// Asks the user for a line. `None` if nobody can answer.
pub(crate) fn ask(
    prompt: &str,
    is_secret: bool,
    printer: &Printer,
) -> Result<Option<String>, CliError> {
    if !io::stdin().is_terminal() {
        return Ok(None);
    }
    printer.note(prompt);
    let _hidden = is_secret.then(HiddenInput::begin);
    let mut line = String::new();
    io::stdin()
        .lock()
        .read_line(&mut line)
        .map_err(|error| CliError::Usage(format!("cannot read from the terminal: {error}")))?;
    Ok(Some(line.trim().to_owned()))
}
