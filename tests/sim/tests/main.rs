//! Simulations of many seeds. They need optimized code: `cargo test --profile sim -p hivemind-sim --test simulations`.

mod chaos;
mod checker_coverage;
mod cli;
mod cluster;
mod injected_bugs;
mod many_nodes;
mod public_outages;
mod short_chaos;

/// Simulations take a sixth less time than with the allocator of glibc.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
