//! Receives Unix signals.

use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

/// What a received signal requests.
pub(super) enum SignalRequest {
    /// Stop the daemon (SIGTERM or SIGINT).
    Stop(StopSignal),
    /// Reload the settings (SIGHUP).
    Reload,
}

/// A signal that stops the daemon. They differ only for an ephemeral host.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StopSignal {
    /// SIGTERM: the machine or container shuts down.
    Terminate,
    /// SIGINT: the daemon will return. The packaged service gets it for a restart.
    Interrupt,
}

/// The signals that the daemon handles.
pub(super) struct Signals {
    terminate: Signal,
    interrupt: Signal,
    hangup: Signal,
}

impl Signals {
    pub(super) fn new() -> io::Result<Self> {
        Ok(Signals {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
            hangup: signal(SignalKind::hangup())?,
        })
    }

    /// Waits for the next signal.
    pub(super) async fn next(&mut self) -> SignalRequest {
        tokio::select! {
            _ = self.terminate.recv() => SignalRequest::Stop(StopSignal::Terminate),
            _ = self.interrupt.recv() => SignalRequest::Stop(StopSignal::Interrupt),
            _ = self.hangup.recv() => SignalRequest::Reload,
        }
    }
}
