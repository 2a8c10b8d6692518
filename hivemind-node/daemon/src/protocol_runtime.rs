//! A thread for the protocol, which requests to the node's DNS and HTTP servers cannot delay.

use std::io;

use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

pub(super) struct ProtocolRuntime {
    handle: Handle,
    /// The thread ends after this is dropped.
    _running: oneshot::Sender<()>,
}

impl ProtocolRuntime {
    pub(super) fn start() -> io::Result<Self> {
        let ((running, dropped), (started, result)) = (oneshot::channel(), std::sync::mpsc::sync_channel(1));
        // Not supervised: the runtime catches the panics of its tasks.
        std::thread::Builder::new().name("protocol".into()).spawn(move || {
            match Builder::new_current_thread().thread_name("disk").enable_all().build() {
                Ok(runtime) => {
                    let _ = started.send(Ok(runtime.handle().clone()));
                    let _ = runtime.block_on(dropped);
                    // One of its threads may wait for a disk that hangs.
                    runtime.shutdown_background();
                }
                Err(error) => drop(started.send(Err(error))),
            }
        })?;
        Ok(ProtocolRuntime { handle: result.recv().map_err(io::Error::other)??, _running: running })
    }

    pub(super) fn handle(&self) -> Handle {
        self.handle.clone()
    }
}
