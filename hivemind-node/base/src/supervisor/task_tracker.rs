//! Counts the running tasks of a node, so that a stop can wait until all have ended.

use std::future::Future;
use std::pin::Pin;

use crate::supervisor::Supervisor;
use tokio::sync::watch;

/// What tasks run for: a node. It shows their problems, and tells them when to end.
pub trait TaskOwner: Clone + Send + Sync + 'static {
    /// A supervisor for a task. `job` completes the words "the task that".
    fn supervisor(&self, job: &str) -> Supervisor;

    /// Waits until the owner begins to stop. That is earlier than any of its tasks has a reason to
    /// end.
    fn stopping(&self) -> impl Future<Output = ()> + Send;
}

/// One run of a task.
pub type TaskRun<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

/// Spawns tasks and counts the running ones. Clones share the count.
#[derive(Clone, Debug, Default)]
pub struct TaskTracker {
    /// Each running task holds a receiver.
    running: watch::Sender<()>,
}

impl TaskTracker {
    /// A tracker without tasks.
    pub fn new() -> Self {
        TaskTracker::default()
    }

    /// Spawns a task that must run until the node stops, and ends by itself then. If it fails
    /// before, `run` is called again with the same `state`. `job` completes the words "the task
    /// that" in the problem.
    pub fn supervise<S: Send + 'static>(
        &self,
        node: &impl TaskOwner,
        job: &str,
        mut state: S,
        run: fn(&mut S) -> TaskRun<'_>,
    ) {
        let node = node.clone();
        let mut supervisor = node.supervisor(job);
        self.spawn(async move {
            while supervisor
                .must_restart(run(&mut state), node.stopping())
                .await
            {}
        });
    }

    /// Spawns a task. It counts as running until it returns, panics or is dropped. A task that
    /// lives longer than a request needs a supervisor.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(Box::pin(task));
    }

    /// tokio's code for a task is compiled again for each type of future, so all tasks have the
    /// same type.
    fn spawn_boxed(&self, task: TaskRun<'static>) {
        let guard = self.running.subscribe();
        // Not supervised here: the caller decides that.
        tokio::spawn(async move {
            let _guard = guard;
            task.await;
        });
    }

    /// Waits until no task runs.
    pub async fn wait_until_empty(&self) {
        self.running.closed().await;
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
}
