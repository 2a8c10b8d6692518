//! Runs many seeds in parallel, one world per thread and one thread per core.
//!
//! A run depends only on its options, so its result is the same in parallel and alone.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::iter::Enumerate;
use std::sync::mpsc::sync_channel;
use std::sync::{Mutex, PoisonError};
use std::thread;

use crate::scenario::{RunResult, SimRunOptions, run};

/// Runs all `runs`, and returns their results in order.
pub fn run_all(runs: impl Iterator<Item = SimRunOptions> + Send) -> Vec<RunResult> {
    let mut results = Vec::new();
    let Ok(()) = run_all_with(
        runs,
        |options| run(options, &mut |_| {}),
        |result| {
            results.push(result);
            Ok::<(), Infallible>(())
        },
    );
    results
}

/// Calls `run_one` for each of `runs` on several threads, and `take` for each result on this
/// thread. Results are taken in the order of `runs`, each as soon as all earlier ones were taken.
///
/// # Errors
/// The first error of `take`. No further run starts after it; runs in progress are waited for.
pub fn run_all_with<T: Send, E>(
    runs: impl Iterator<Item = SimRunOptions> + Send,
    run_one: impl Fn(SimRunOptions) -> T + Sync,
    mut take: impl FnMut(T) -> Result<(), E>,
) -> Result<(), E> {
    let threads = thread::available_parallelism().map_or(1, usize::from);
    let runs = Mutex::new(runs.enumerate());
    let (sender, receiver) = sync_channel(threads);
    thread::scope(|scope| {
        for _ in 0..threads {
            let runs = &runs;
            let run_one = &run_one;
            let sender = sender.clone();
            scope.spawn(move || {
                while let Some((number, options)) = next(runs) {
                    if sender.send((number, run_one(options))).is_err() {
                        break;
                    }
                }
            });
        }
        drop(sender);
        let mut next_number = 0;
        let mut finished = BTreeMap::new();
        for (number, result) in receiver {
            finished.insert(number, result);
            while let Some(result) = finished.remove(&next_number) {
                next_number += 1;
                take(result)?;
            }
        }
        Ok(())
    })
}

fn next<I: Iterator>(runs: &Mutex<Enumerate<I>>) -> Option<(usize, I::Item)> {
    runs.lock().unwrap_or_else(PoisonError::into_inner).next()
}

#[cfg(test)]
mod tests {
    use std::sync::Condvar;
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;
    use crate::fault_profile::FaultLevel;
    use crate::scenario::Scenario;

    fn seed(seed: u64) -> SimRunOptions {
        SimRunOptions {
            nodes: SimRunOptions::MIN_NODES,
            seed,
            duration: None,
            scenario: Scenario::Idle,
            faults: FaultLevel::None,
        }
    }

    #[test]
    fn results_keep_the_order_of_the_runs() {
        let others = Mutex::new(0);
        let changed = Condvar::new();
        // With one thread per core, all others finish before the first run does.
        let others_at_once = thread::available_parallelism().map_or(1, usize::from) - 1;
        let run_one = |options: SimRunOptions| {
            let mut finished = others.lock().expect("no thread panics");
            if options.seed == 0 {
                drop(
                    changed
                        .wait_while(finished, |finished| *finished < others_at_once)
                        .expect("no thread panics"),
                );
            } else {
                *finished += 1;
                changed.notify_all();
            }
            options.seed
        };
        let mut taken = Vec::new();
        let Ok(()) = run_all_with((0..20).map(seed), run_one, |seed| {
            taken.push(seed);
            Ok::<(), Infallible>(())
        });
        assert_eq!(taken, (0..20).collect::<Vec<_>>());
    }

    #[test]
    fn no_run_starts_after_an_error() {
        let begun = AtomicU64::new(0);
        let run_one = |_| begun.fetch_add(1, Ordering::Relaxed);
        let mut taken = 0;
        let end = run_all_with((0..).map(seed), run_one, |_| {
            taken += 1;
            if taken == 3 { Err("closed") } else { Ok(()) }
        });
        assert_eq!((end, taken), (Err("closed"), 3));
    }
}
