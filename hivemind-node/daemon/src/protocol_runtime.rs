//! A thread for the protocol, which requests to the node's DNS and HTTP servers cannot delay.

use std::io;

use tokio::runtime::{Builder, Handle, Runtime};

pub(super) struct ProtocolRuntime(Option<Runtime>);

impl ProtocolRuntime {
    pub(super) fn start() -> io::Result<Self> {
        let runtime = Builder::new_multi_thread().worker_threads(1).thread_name("protocol").enable_all().build()?;
        Ok(ProtocolRuntime(Some(runtime)))
    }

    pub(super) fn handle(&self) -> Handle {
        self.0.as_ref().expect("only `drop` removes it").handle().clone()
    }
}

impl Drop for ProtocolRuntime {
    /// Does not wait for its threads. One of them may wait for a disk that hangs.
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
