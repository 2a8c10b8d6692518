//! A thread for the protocol, which requests to the node's DNS and HTTP servers cannot delay.

use std::io;
use std::sync::mpsc::sync_channel;

use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;

use crate::runtime_shutdown::shut_down_promptly;

/// A tokio runtime for the protocol of one node. Its thread ends after this is dropped.
pub struct ProtocolRuntime {
    handle: Handle,
    _running: oneshot::Sender<()>,
}

impl ProtocolRuntime {
    /// Starts the thread.
    ///
    /// # Errors
    /// The system refuses a thread or a file descriptor.
    pub fn start() -> io::Result<Self> {
        let (running, dropped) = oneshot::channel::<()>();
        let (started, result) = sync_channel(1);
        let run = move || match Builder::new_current_thread()
            .thread_name("disk")
            .enable_all()
            .build()
        {
            Ok(runtime) => {
                let _ = started.send(Ok(runtime.handle().clone()));
                let _ = runtime.block_on(dropped);
                // One of its threads may wait for a disk that hangs.
                shut_down_promptly(runtime);
            }
            Err(error) => {
                let _ = started.send(Err(error));
            }
        };
        // Not supervised: the runtime catches the panics of its tasks.
        std::thread::Builder::new()
            .name("protocol".into())
            .spawn(run)?;
        Ok(ProtocolRuntime {
            handle: result.recv().map_err(io::Error::other)??,
            _running: running,
        })
    }

    /// The argument for [`NodeBuilder::protocol_runtime`](crate::NodeBuilder::protocol_runtime).
    pub fn handle(&self) -> Handle {
        self.handle.clone()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn the_tasks_end_with_the_runtime() {
        let runtime = ProtocolRuntime::start().unwrap();
        let task = runtime.handle().spawn(std::future::pending::<()>());
        drop(runtime);
        let ended = tokio::time::timeout(Duration::from_secs(60), task).await;
        assert!(ended.unwrap().unwrap_err().is_cancelled());
    }
}
