//! The workers of a simulated process. A task ends when the world says so.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use hivemind_core::ids::GroupId;
use hivemind_core::machine::{Task, Workers};
use hivemind_core::rng::Rng;

/// The tasks that a machine has started.
#[derive(Default)]
pub struct SimWorkers(Mutex<Tasks>);

#[derive(Default)]
struct Tasks {
    /// The last task of each group, until the machine takes it back, and whether it has ended.
    by_group: BTreeMap<GroupId, (Option<Box<Task>>, bool)>,
    /// The groups whose task has no scheduled end.
    started: Vec<GroupId>,
    /// The jobs of applications that have not run yet.
    jobs: Vec<Job>,
    /// The number of those without a scheduled end.
    new_jobs: usize,
}

type Job = Box<dyn FnOnce() + Send>;

impl SimWorkers {
    fn tasks(&self) -> MutexGuard<'_, Tasks> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the groups that have got a task since the last call.
    pub fn take_started(&self) -> Vec<GroupId> {
        std::mem::take(&mut self.tasks().started)
    }

    /// Returns the number of jobs that applications have started since the last call.
    pub fn take_new_jobs(&self) -> usize {
        std::mem::take(&mut self.tasks().new_jobs)
    }

    /// Runs any one of the jobs.
    pub fn run_job(&self, rng: &mut Rng) {
        let count = self.tasks().jobs.len();
        let job = self.tasks().jobs.remove(rng.below(count as u64) as usize);
        job();
    }

    /// Ends the task of a group.
    pub fn finish(&self, group: GroupId) {
        self.tasks()
            .by_group
            .entry(group)
            .and_modify(|(_, has_ended)| *has_ended = true);
    }
}

impl Workers for SimWorkers {
    fn start(&self, task: Box<Task>) {
        let mut tasks = self.tasks();
        tasks.started.push(task.group());
        tasks.by_group.insert(task.group(), (Some(task), false));
    }

    fn start_job(&self, _group: GroupId, job: Job) {
        let mut tasks = self.tasks();
        tasks.jobs.push(job);
        tasks.new_jobs += 1;
    }

    fn has_finished(&self, group: GroupId) -> bool {
        self.tasks()
            .by_group
            .get(&group)
            .is_none_or(|(_, has_ended)| *has_ended)
    }

    fn take(&self, group: GroupId) -> Box<Task> {
        let mut task = self
            .tasks()
            .by_group
            .get_mut(&group)
            .and_then(|(task, _)| task.take())
            .expect("the machine has started a task");
        task.run();
        task
    }
}
