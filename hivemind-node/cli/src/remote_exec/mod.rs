//! Commands that run programs on other hosts.

mod command_line;
mod output_lines;
mod reboot;
pub(crate) mod releases;
mod repetition;
mod retry;
mod rollout;
pub(crate) mod run;
mod run_file;
mod run_follower;
mod run_input;
mod run_order;
mod run_output;
mod run_state;
pub(crate) mod runs;
pub(crate) mod serve_commands;
pub(crate) mod signing_key;
