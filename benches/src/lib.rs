//! Shared code of the benchmarks: real daemons to measure, resource usage, and output.

pub mod measurement_output;
pub mod process_usage;
pub mod voters;
