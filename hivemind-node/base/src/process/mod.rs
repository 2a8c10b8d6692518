//! Runs other programs with limits, and leaves no process behind.
//!
//! ```
//! # async fn example() -> Result<(), hivemind_base::process::ProcessError> {
//! use hivemind_base::process::{Process, ProcessEnd};
//!
//! let output = Process::new(["/bin/echo", "hello"]).run().await?;
//! assert_eq!(output.end, ProcessEnd::Exited(0));
//! # Ok(())
//! # }
//! ```
//!
//! Each program runs in a process group of its own. All processes in it are killed when the program
//! ends, at the deadline, when the future is dropped, and when the calling process ends, even by
//! SIGKILL. Only a process that creates another process group escapes this. It keeps the limits for
//! memory and processes.
//!
//! [`check_protected`] checks whether other users could replace a program.

mod child;
mod limits;
pub mod process_tree;
mod protected_path;

pub use child::{DEFAULT_PATH, Process, ProcessEnd, ProcessError, ProcessOutput};
pub use limits::Limits;
pub use protected_path::{Unprotected, check_protected};
