//! Simulations of many seeds. Run them with `./test tests/sim/tests`.

mod bootstrap;
mod chaos;
mod checker_coverage;
mod cli;
mod cluster;
mod injected_bugs;
mod lock_waiters;
mod many_nodes;
mod public_outages;
mod short_chaos;
mod virtual_machines;

/// Simulations take a sixth less time than with the allocator of glibc.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
