//! The Unix socket for operators: creates its file and removes it again, without touching files of
//! other processes.

use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::{
    DirBuilderExt as _, FileTypeExt as _, MetadataExt as _, PermissionsExt as _,
};
use std::path::{Path, PathBuf};

use socket2::{Domain, SockAddr, Type};
use thiserror::Error;
use tokio::net::UnixListener;

/// Why the Unix socket could not be created. Nothing listens.
#[derive(Debug, Error)]
pub enum UnixSocketError {
    /// The path has a file or directory that is not a socket. It is unchanged.
    #[error("{} exists and is not a socket; choose another path, or remove the file if it is not needed", path.display())]
    NotSocket {
        /// The configured path.
        path: PathBuf,
    },
    /// Another process uses the socket.
    #[error("the socket {} is in use by another program; stop it, or choose another path", path.display())]
    InUse {
        /// The configured path.
        path: PathBuf,
    },
    /// The system returned an error.
    #[error("cannot create the socket {}: {source}; create its directory and make it writable \
             for this user, or choose another path", path.display())]
    System {
        /// The configured path.
        path: PathBuf,
        /// The system's error.
        source: io::Error,
    },
}

/// The listening socket. Its file is removed when this is dropped.
#[derive(Debug)]
pub(crate) struct UnixSocket {
    pub(crate) listener: UnixListener,
    path: PathBuf,
    /// Device and inode of the socket file.
    file_id: (u64, u64),
}

impl UnixSocket {
    /// Creates the socket. Replaces the socket file of a process that has ended.
    pub(crate) fn bind(path: &Path) -> Result<Self, UnixSocketError> {
        let system_error = |source| UnixSocketError::System {
            path: path.to_owned(),
            source,
        };
        remove_stale_socket(path)?;
        let listener = UnixListener::bind(path).map_err(system_error)?;
        let file_id = file_id(path).map_err(system_error)?;
        let socket = UnixSocket {
            listener,
            path: path.to_owned(),
            file_id,
        };
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o660))
            .map_err(system_error)?;
        Ok(socket)
    }

    /// Creates the socket and its directory again if its file was removed or replaced. Returns
    /// whether it has.
    pub(crate) fn restore(&mut self) -> Result<bool, UnixSocketError> {
        if self.has_file() {
            return Ok(false);
        }
        let created = self.path.parent().map_or(Ok(()), |folder| {
            DirBuilder::new().recursive(true).mode(0o750).create(folder)
        });
        created.map_err(|source| UnixSocketError::System {
            path: self.path.clone(),
            source,
        })?;
        *self = UnixSocket::bind(&self.path)?;
        Ok(true)
    }

    fn has_file(&self) -> bool {
        file_id(&self.path).is_ok_and(|found| found == self.file_id)
    }
}

impl Drop for UnixSocket {
    fn drop(&mut self) {
        // Another process may have replaced the file.
        if self.has_file() {
            let _ = std::fs::remove_file(&self.path);
        }
    }
}

/// Removes the socket file of a process that has ended, and nothing else.
fn remove_stale_socket(path: &Path) -> Result<(), UnixSocketError> {
    let system_error = |source| UnixSocketError::System {
        path: path.to_owned(),
        source,
    };
    match std::fs::symlink_metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(system_error(error)),
        Ok(found) if !found.file_type().is_socket() => {
            return Err(UnixSocketError::NotSocket {
                path: path.to_owned(),
            });
        }
        Ok(_) => {}
    }
    match connect(path) {
        Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => {
            std::fs::remove_file(path).map_err(system_error)
        }
        // `WouldBlock` means that a process listens, and its queue is full.
        Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(system_error(error)),
        Ok(()) | Err(_) => Err(UnixSocketError::InUse {
            path: path.to_owned(),
        }),
    }
}

/// Connects without waiting, to find out whether a process listens.
fn connect(path: &Path) -> io::Result<()> {
    let socket = socket2::Socket::new(Domain::UNIX, Type::STREAM, None)?;
    socket.set_nonblocking(true)?;
    socket.connect(&SockAddr::unix(path)?)
}

fn file_id(path: &Path) -> io::Result<(u64, u64)> {
    std::fs::symlink_metadata(path).map(|found| (found.dev(), found.ino()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_socket_of_an_ended_process_is_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("hivemind.sock");
        std::fs::write(&path, "precious").unwrap();
        let error = UnixSocket::bind(&path).unwrap_err();
        assert!(
            matches!(error, UnixSocketError::NotSocket { .. }),
            "{error}"
        );
        assert_eq!(std::fs::read(&path).unwrap(), b"precious");

        let link = folder.path().join("link");
        std::os::unix::fs::symlink(&path, &link).unwrap();
        let error = UnixSocket::bind(&link).unwrap_err();
        assert!(
            matches!(error, UnixSocketError::NotSocket { .. }),
            "{error}"
        );

        std::fs::remove_file(&path).unwrap();
        drop(std::os::unix::net::UnixListener::bind(&path).unwrap());
        let socket = UnixSocket::bind(&path).unwrap();
        let error = UnixSocket::bind(&path).unwrap_err();
        assert!(matches!(error, UnixSocketError::InUse { .. }), "{error}");
        assert!(connect(&path).is_ok(), "the socket still works");
        drop(socket);
        assert!(!path.exists());
    }

    #[tokio::test]
    async fn dropping_keeps_a_file_that_another_process_created() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("hivemind.sock");
        let socket = UnixSocket::bind(&path).unwrap();
        std::fs::remove_file(&path).unwrap();
        let other = UnixSocket::bind(&path).unwrap();
        drop(socket);
        assert!(path.exists());
        drop(other);
        assert!(!path.exists());
    }
}
