//! The signals that ask this process to end, for commands that have something to finish first.

use std::future::pending;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use hivemind_base::process::process_tree;
use rustix::process::{Signal, getpid};
use signal_hook::flag::register_conditional_shutdown;
use signal_hook::iterator::SignalsInfo;
use signal_hook::iterator::exfiltrator::WithOrigin;
use signal_hook::low_level::emulate_default_handler;
use signal_hook::low_level::siginfo::Cause;
use tokio::sync::mpsc;

use crate::error::CliError;

/// The number of signals that wait to be handled. Further ones are dropped.
const QUEUE: usize = 8;

static HAS_ARRIVED: AtomicBool = AtomicBool::new(false);
static IS_INTERRUPT_TYPED: AtomicBool = AtomicBool::new(false);
/// False once the command handles the signals itself.
static ENDS_AT_ONCE: LazyLock<Arc<AtomicBool>> = LazyLock::new(|| Arc::new(AtomicBool::new(true)));

/// Lets SIGINT and SIGTERM end this process if it is the first one of a container. Linux drops the
/// signals for which that one has no handler.
pub(crate) fn handle_as_first_process() -> Result<(), CliError> {
    if getpid().is_init() {
        for signal in [Signal::INT.as_raw(), Signal::TERM.as_raw()] {
            register_conditional_shutdown(signal, 128 + signal, Arc::clone(&ENDS_AT_ONCE))
                .map_err(cannot_handle)?;
        }
    }
    Ok(())
}

/// Undoes [`handle_as_first_process`], for a command that has something to finish.
pub(crate) fn leave_to_command() {
    ENDS_AT_ONCE.store(false, Ordering::SeqCst);
}

fn cannot_handle(error: impl std::fmt::Display) -> CliError {
    CliError::Refused(format!("cannot handle signals: {error}"))
}

/// Whether this process should end. Then it does not wait for a reader of its output.
pub(crate) fn has_arrived() -> bool {
    HAS_ARRIVED.load(Ordering::Acquire)
}

/// Ends this process by SIGINT if the user has pressed Ctrl-C. Only then does a shell also leave
/// the loop that has started it.
pub(crate) fn end_by_typed_interrupt() {
    // The first process of a container would survive the signal, and abort.
    if IS_INTERRUPT_TYPED.load(Ordering::Acquire) && !getpid().is_init() {
        let _ = emulate_default_handler(Signal::INT.as_raw());
    }
}

/// A signal that has arrived.
#[derive(Clone, Copy)]
pub(crate) struct Stop {
    pub(crate) signal: Signal,
    /// The process that has sent it, if this process can see it.
    pub(crate) sender: Option<u32>,
    /// Whether the user has pressed a key. Then each process of the terminal's job has got the
    /// signal.
    is_typed: bool,
}

impl Stop {
    /// Sends the signal to the processes that this one has started in its job, unless they have it
    /// already.
    pub(crate) fn pass_on(self, send: impl FnOnce(Signal)) {
        if !self.is_typed {
            send(self.signal);
        }
    }

    /// The error with the exit status that a shell reports for this signal.
    pub(crate) fn error(self) -> CliError {
        CliError::Command {
            status: u8::try_from(128 + self.signal.as_raw()).unwrap_or(u8::MAX),
        }
    }

    /// The result of a command that runs until it is stopped. SIGTERM is its normal end.
    pub(crate) fn result(self) -> Result<(), CliError> {
        if self.signal == Signal::TERM {
            Ok(())
        } else {
            Err(self.error())
        }
    }
}

/// Receives the signals. They do not end this process any more.
pub(crate) struct StopSignals(mpsc::Receiver<Stop>);

impl StopSignals {
    /// SIGINT, SIGTERM, SIGHUP and SIGQUIT.
    pub(crate) fn all() -> Result<Self, CliError> {
        StopSignals::with(&[Signal::HUP, Signal::QUIT])
    }

    /// SIGINT, SIGTERM, and those of `others` that are not ignored, as `nohup` has it.
    pub(crate) fn with(others: &[Signal]) -> Result<Self, CliError> {
        let ignored = process_tree::ignored_signals();
        let others = others
            .iter()
            .filter(|signal| !ignored.contains(&signal.as_raw()));
        let numbers = [Signal::INT, Signal::TERM]
            .iter()
            .chain(others)
            .map(|signal| signal.as_raw());
        let mut signals = SignalsInfo::<WithOrigin>::new(numbers).map_err(cannot_handle)?;
        leave_to_command();
        let (stops, receiver) = mpsc::channel(QUEUE);
        let receive = move || {
            for origin in signals.forever() {
                let Some(signal) = Signal::from_named_raw(origin.signal) else {
                    continue;
                };
                let sender = origin.process.map(|process| process.pid.cast_unsigned());
                let is_typed = origin.cause == Cause::Kernel && signal != Signal::HUP;
                IS_INTERRUPT_TYPED.fetch_or(is_typed && signal == Signal::INT, Ordering::Release);
                let _ = stops.try_send(Stop {
                    signal,
                    sender,
                    is_typed,
                });
                HAS_ARRIVED.store(true, Ordering::Release);
            }
        };
        // Not supervised: it ends with the process. As a thread, it also runs while a write blocks.
        std::thread::Builder::new()
            .spawn(receive)
            .map_err(cannot_handle)?;
        Ok(StopSignals(receiver))
    }

    /// The next signal, if it has arrived. It may be the reason why a write has ended.
    pub(crate) fn try_next(&mut self) -> Option<Stop> {
        self.0.try_recv().ok()
    }

    /// Waits for the next signal. Cancel safe.
    pub(crate) async fn next(&mut self) -> Stop {
        let Some(stop) = self.0.recv().await else {
            return pending().await;
        };
        stop
    }
}
