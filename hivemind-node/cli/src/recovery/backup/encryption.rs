//! Encrypts and decrypts backups in the [age format](https://age-encryption.org/v1).

use std::fs::File;
use std::io::{self, BufRead, Cursor, Read, Seek};
use std::path::{Path, PathBuf};

use age::armor::ArmoredReader;
use age::{DecryptError, Decryptor, Encryptor, Identity, Recipient, scrypt, x25519};
use clap::Args;
use hivemind_base::text_file;

use crate::error::CliError;
use crate::terminal::input::{ask, read_file, read_passphrase};
use crate::terminal::printer::Printer;

const MAGIC: &[u8] = b"age-encryption.org/";
const ARMOR_MAGIC: &[u8] = b"-----BEGIN AGE ENCRYPTED FILE-----";
/// The minimum length of a new passphrase, in characters.
const MIN_PASSPHRASE: usize = 12;
/// The binary logarithm of the work of scrypt, as in the `age` binary. It takes 256 MiB. The
/// defaults of the library depend on the speed of the machine, so a slow one could refuse the
/// backup of a fast one.
const WORK_FACTOR: u8 = 18;
const MAX_WORK_FACTOR: u8 = 22;
const MAX_IDENTITY_BYTES: u64 = 1 << 20;

/// A cut within a chunk looks like any other damage.
pub(super) const DAMAGED: &str =
    "it is damaged or incomplete; copy it again, or use another backup";

/// The content of a file, which may be decrypted while it is read.
pub(super) trait Content: Read + Seek + Send {}

impl<T: Read + Seek + Send> Content for T {}

/// Whether a file that begins with these bytes is encrypted.
pub(super) fn is_encrypted(beginning: &[u8]) -> bool {
    beginning.starts_with(MAGIC) || is_armored(beginning)
}

/// Whether it is encrypted, and encoded as text. In such a file, a seek reads everything before its
/// target again.
pub(super) fn is_armored(beginning: &[u8]) -> bool {
    beginning.starts_with(ARMOR_MAGIC)
}

// How to encrypt a new backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Args)]
pub(super) struct EncryptionArgs {
    /// Encrypt the file for this public key of age, which `age-keygen` prints; repeatable
    #[arg(long = "recipient", value_name = "KEY")]
    recipients: Vec<String>,
    /// Encrypt the file for the public keys in this file, one on each line; repeatable
    #[arg(long = "recipients-file", value_name = "FILE")]
    recipients_files: Vec<PathBuf>,
    /// Encrypt the file with the passphrase in this file, at least 12 characters
    #[arg(long, value_name = "FILE", conflicts_with_all = ["recipients", "recipients_files"])]
    age_passphrase_file: Option<PathBuf>,
}

impl EncryptionArgs {
    /// `None` if no option asks for encryption.
    pub(super) fn encryptor(&self, printer: &Printer) -> Result<Option<Encryptor>, CliError> {
        let mut recipients = Vec::new();
        for key in &self.recipients {
            recipients.push(parse_recipient(key.trim(), "--recipient")?);
        }
        for path in &self.recipients_files {
            recipients.extend(parse_keys(&read_file(path)?, path, parse_recipient)?);
        }
        if let Some(path) = &self.age_passphrase_file {
            let passphrase = read_passphrase(Some(path), true, printer)?;
            if passphrase.chars().count() < MIN_PASSPHRASE {
                return Err(CliError::Usage(format!(
                    "the passphrase in {} must have at least {MIN_PASSPHRASE} characters",
                    path.display()
                )));
            }
            let mut recipient = scrypt::Recipient::new(passphrase.into());
            recipient.set_work_factor(WORK_FACTOR);
            recipients.push(Box::new(recipient));
        }
        if recipients.is_empty() {
            return Ok(None);
        }
        Encryptor::with_recipients(recipients.iter().map(AsRef::as_ref))
            .map(Some)
            .map_err(CliError::refused)
    }
}

// How to open an encrypted backup.
#[derive(Clone, Debug, Args)]
pub(crate) struct DecryptionArgs {
    /// File with the secret key for an encrypted backup, as `age-keygen` writes it; repeatable
    #[arg(long = "identity-file", alias = "identity", value_name = "FILE")]
    identity_files: Vec<PathBuf>,
    /// File with the passphrase of an encrypted backup or identity file. Default: ask for it
    #[arg(long, value_name = "FILE")]
    age_passphrase_file: Option<PathBuf>,
}

impl DecryptionArgs {
    /// The content of the encrypted backup at `path`. Each read verifies what it returns.
    pub(super) fn decrypt(
        &self,
        file: impl BufRead + Content + 'static,
        path: &Path,
        printer: &Printer,
    ) -> Result<Box<dyn Content>, CliError> {
        let decryptor = read_header(file, path)?;
        if decryptor.is_scrypt() {
            return self.open_with_passphrase(decryptor, path, printer);
        }
        if self.identity_files.is_empty() {
            return Err(CliError::Usage(format!(
                "{} is encrypted; pass the file with its secret key as --identity-file",
                path.display()
            )));
        }
        let mut identities = Vec::new();
        for file in &self.identity_files {
            identities.extend(self.read_identities(file, printer)?);
        }
        let content = decryptor
            .decrypt(identities.iter().map(AsRef::as_ref))
            .map_err(|error| undecryptable(path, &error))?;
        Ok(Box::new(content))
    }

    fn open_with_passphrase(
        &self,
        decryptor: Decryptor<Box<dyn Content>>,
        path: &Path,
        printer: &Printer,
    ) -> Result<Box<dyn Content>, CliError> {
        let shown = path.display();
        let passphrase = match &self.age_passphrase_file {
            Some(file) => read_passphrase(Some(file), false, printer)?,
            None => ask(&format!("enter the passphrase of {shown}:"), true, printer)?.ok_or_else(
                || {
                    CliError::Usage(format!(
                        "{shown} is encrypted with a passphrase; pass it with --age-passphrase-file"
                    ))
                },
            )?,
        };
        let mut identity = scrypt::Identity::new(passphrase.into());
        identity.set_max_work_factor(MAX_WORK_FACTOR);
        let content = decryptor
            .decrypt(std::iter::once(&identity as &dyn Identity))
            .map_err(|error| undecryptable(path, &error))?;
        Ok(Box::new(content))
    }

    /// Reads the file only once, because it may be a pipe from a password manager.
    fn read_identities(
        &self,
        path: &Path,
        printer: &Printer,
    ) -> Result<Vec<Box<dyn Identity>>, CliError> {
        let unreadable = |error: &dyn std::fmt::Display| {
            CliError::Usage(format!("cannot read {}: {error}", path.display()))
        };
        let mut bytes = File::open(path)
            .and_then(read_small)
            .map_err(|error| unreadable(&error))?;
        // An editor may also have saved the armor of an encrypted key.
        if let Ok(text) = text_file::decode(&bytes)
            && text.trim().as_bytes().starts_with(ARMOR_MAGIC)
        {
            bytes = format!("{}\n", text.trim()).into_bytes();
        }
        if is_encrypted(&bytes) {
            let decryptor = read_header(Cursor::new(bytes), path)?;
            if !decryptor.is_scrypt() {
                return Err(unreadable(
                    &"it is encrypted for another key; --identity-file needs the file that `age-keygen` has written",
                ));
            }
            bytes = read_small(self.open_with_passphrase(decryptor, path, printer)?)
                .map_err(|error| unreadable(&error))?;
        }
        let text = text_file::decode(&bytes).map_err(|error| unreadable(&error))?;
        parse_keys(&text, path, parse_identity)
    }
}

fn read_small(file: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.take(MAX_IDENTITY_BYTES).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn read_header(
    mut file: impl BufRead + Content + 'static,
    path: &Path,
) -> Result<Decryptor<Box<dyn Content>>, CliError> {
    let is_armored = file.fill_buf().is_ok_and(is_armored);
    let binary: Box<dyn Content> = if is_armored {
        Box::new(ArmoredReader::new(file))
    } else {
        Box::new(file)
    };
    Decryptor::new(binary).map_err(|error| undecryptable(path, &error))
}

/// The messages of the library do not say what to do.
fn undecryptable(path: &Path, error: &DecryptError) -> CliError {
    let reason = match error {
        DecryptError::NoMatchingKeys => {
            "it is not encrypted for this key, or its beginning is damaged; pass another --identity-file"
        }
        DecryptError::DecryptionFailed => {
            "the passphrase is wrong, or the beginning of the file is damaged"
        }
        DecryptError::ExcessiveWork { .. } => {
            "its passphrase needs more than 4 GiB of memory, or its beginning is damaged"
        }
        DecryptError::UnknownFormat => {
            "it has a newer version of the age format, or its beginning is damaged"
        }
        _ => DAMAGED,
    };
    CliError::Refused(format!("cannot use {}: {reason}", path.display()))
}

/// Parses each line that is neither empty nor a comment. `parse` also gets the location of the
/// line, for its error.
fn parse_keys<T>(
    text: &str,
    path: &Path,
    parse: fn(&str, &str) -> Result<T, CliError>,
) -> Result<Vec<T>, CliError> {
    let mut keys = Vec::new();
    for (index, line) in text.lines().map(str::trim).enumerate() {
        // `age-keygen` prints the second form on the terminal, from where people copy it with the
        // key.
        if !line.is_empty() && !line.starts_with('#') && !line.starts_with("Public key:") {
            keys.push(parse(
                line,
                &format!("line {} of {}", index + 1, path.display()),
            )?);
        }
    }
    // An empty list of recipients must not turn the encryption off.
    if keys.is_empty() {
        return Err(CliError::Usage(format!(
            "{} has no key; write each key on a line of its own",
            path.display()
        )));
    }
    Ok(keys)
}

fn parse_recipient(key: &str, location: &str) -> Result<Box<dyn Recipient>, CliError> {
    let expected = "a public key of age, which begins with age1; `age-keygen -y FILE` prints it";
    let recipient: x25519::Recipient = key.parse().map_err(|_| invalid_key(location, expected))?;
    Ok(Box::new(recipient))
}

fn parse_identity(key: &str, location: &str) -> Result<Box<dyn Identity>, CliError> {
    let expected = "a secret key of age, which begins with AGE-SECRET-KEY-1";
    let identity: x25519::Identity = key.parse().map_err(|_| invalid_key(location, expected))?;
    Ok(Box::new(identity))
}

/// Does not repeat the key, because it may be a secret one.
fn invalid_key(location: &str, expected: &str) -> CliError {
    CliError::Usage(format!(
        "{location} is not {expected}. SSH keys, post-quantum keys and plugins need the program `age`"
    ))
}
