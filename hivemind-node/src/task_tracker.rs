//! Counts the running tasks of a node, so that a stop can wait until all have ended.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use tokio::sync::watch;

use crate::node::NodeHandle;

/// One run of a task.
pub(crate) type TaskRun<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

/// Spawns tasks and counts the running ones. Clones share the count.
#[derive(Clone, Debug)]
pub(crate) struct TaskTracker {
    running: Arc<watch::Sender<usize>>,
}

impl TaskTracker {
    pub(crate) fn new() -> Self {
        TaskTracker { running: Arc::new(watch::Sender::new(0)) }
    }

    /// Spawns a task that must run until the node stops, and ends by itself then. If it fails before, `run` is called again with the same `state`.
    /// `job` completes the words "the task that" in the problem.
    pub(crate) fn supervise<S: Send + 'static>(&self, node: &NodeHandle, job: &str, mut state: S, run: fn(&mut S) -> TaskRun<'_>) {
        let node = node.clone();
        let mut supervisor = node.supervisor(job);
        self.spawn(async move { while supervisor.must_restart(run(&mut state), node.stopping()).await {} });
    }

    /// Spawns a task. It counts as running until it returns, panics or is dropped. A task that lives longer than a request needs a supervisor.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let guard = CountGuard::new(self.running.clone());
        // Not supervised here: the caller decides that.
        tokio::spawn(async move {
            let _guard = guard;
            task.await;
        });
    }

    /// Waits until no task runs.
    pub(crate) async fn wait_until_empty(&self) {
        let mut running = self.running.subscribe();
        running.wait_for(|running| *running == 0).await.expect("`self` holds the sender");
    }
}

struct CountGuard(Arc<watch::Sender<usize>>);

impl CountGuard {
    fn new(running: Arc<watch::Sender<usize>>) -> Self {
        running.send_modify(|running| *running += 1);
        CountGuard(running)
    }
}

impl Drop for CountGuard {
    fn drop(&mut self) {
        self.0.send_modify(|running| *running -= 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_task_that_panics_is_no_longer_counted() {
        let tasks = TaskTracker::new();
        tasks.spawn(async { panic!("injected panic") });
        tasks.spawn(async {});
        tasks.wait_until_empty().await;
    }

    #[cfg(feature = "testing")]
    #[tokio::test]
    async fn a_task_that_fails_is_a_problem_of_the_node_and_runs_again_until_the_node_stops() {
        let cluster = crate::testing::TestCluster::start(1).await.unwrap();
        let (node, tasks) = (cluster.node("node1").unwrap().clone(), TaskTracker::new());
        let (runs_in, mut runs) = watch::channel(0);
        tasks.supervise(&node, "counts its runs", runs_in, |runs| {
            Box::pin(async move {
                runs.send_modify(|runs| *runs += 1);
                assert!(*runs.borrow() > 1, "injected panic");
            })
        });
        let is_shown = |problem: &hivemind_core::problem::Problem| problem.finding.message.contains("counts its runs");
        let test = async {
            runs.wait_for(|runs| *runs >= 3).await.unwrap();
            node.wait_for_status(|status| status.machine.problems.iter().any(is_shown)).await.unwrap();
            cluster.stop().await;
            tasks.wait_until_empty().await;
        };
        tokio::time::timeout(std::time::Duration::from_secs(60), test).await.unwrap();
    }
}
