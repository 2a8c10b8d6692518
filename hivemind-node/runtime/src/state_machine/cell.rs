//! Holds the state of an application, so that the node can clone, decode and drop it without
//! running any code of the application.
//!
//! Clones of a cell share one state. The first cell that changes or encodes it gets a real clone. A
//! cell that comes from a snapshot keeps the bytes until its state is needed. The group does both
//! in advance, [as a job](StateCell::preparation).
//!
//! A panic leaves nothing half done that is used again: a query changes nothing, and a replica
//! stops after one in a command.

use std::panic::resume_unwind;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::caught_panic::catch_panic;
use parking_lot::Mutex;

use super::StateMachine;

/// Continues a panic of the application, which was printed already.
fn unwind(message: String) -> ! {
    resume_unwind(Box::new(message))
}

/// It is locked while the application works on it. The error is the panic of a `clone`, after which
/// the replica has taken the state.
struct State<M: StateMachine>(Mutex<Result<M, String>>);

impl<M: StateMachine> Drop for State<M> {
    /// Freeing a large state takes long, and the application's `drop` may panic.
    fn drop(&mut self) {
        let state = std::mem::replace(&mut *self.0.lock(), Err(String::new()));
        let thread = std::thread::Builder::new().name("state-drop".to_owned());
        // Not supervised: nothing depends on it. Without a thread, the state is dropped here.
        let _detached = catch_panic(|| thread.spawn(move || drop(state)));
    }
}

#[derive(Clone)]
enum Content<M: StateMachine> {
    Encoded(Bytes),
    Decoded {
        state: Arc<State<M>>,
        /// Counts the cells with this state. The count of `state` includes calls.
        cells: Arc<()>,
    },
}

impl<M: StateMachine> Content<M> {
    fn new(state: M) -> Self {
        Content::Decoded {
            state: Arc::new(State(Mutex::new(Ok(state)))),
            cells: Arc::new(()),
        }
    }

    fn is_exclusive(&self) -> bool {
        matches!(self, Content::Decoded { cells, .. } if Arc::strong_count(cells) == 1)
    }
}

/// What a cell does if it shares its state, and the application's `clone` panics.
#[derive(Clone, Copy)]
enum WithoutClone {
    Fail,
    /// The state is intact, so commands go on. The snapshot fails instead.
    TakeState,
}

/// The content of one cell, which its preparation can reach too. It is never locked while code of
/// the application runs.
struct Slot<M: StateMachine>(Mutex<Content<M>>);

impl<M: StateMachine> Slot<M> {
    fn decoded(&self) -> Result<Arc<State<M>>, String> {
        let snapshot = match &*self.0.lock() {
            Content::Decoded { state, .. } => return Ok(Arc::clone(state)),
            Content::Encoded(snapshot) => snapshot.clone(),
        };
        let restored = catch_panic(|| M::restore(&snapshot))
            .map_err(|message| format!("its `restore` panicked: {message}"))?;
        let state =
            restored.ok_or("its `restore` refuses the snapshot, which another version of the program may have written")?;
        *self.0.lock() = Content::new(state);
        self.decoded()
    }

    /// Returns a state that no other cell has.
    fn exclusive(&self, without_clone: WithoutClone) -> Result<Arc<State<M>>, String> {
        let shared = self.decoded()?;
        // Of two cells that get here at once, the second one finds the state to be its own.
        let mut state = shared.0.lock();
        let is_exclusive = self.0.lock().is_exclusive();
        if !is_exclusive {
            let own = match (catch_panic(|| (*state).clone()), without_clone) {
                (Ok(clone), _) => clone,
                (Err(message), WithoutClone::Fail) => Err(message),
                (Err(message), WithoutClone::TakeState) => {
                    std::mem::replace(&mut *state, Err(message))
                }
            };
            *self.0.lock() = Content::new(own?);
        }
        self.decoded()
    }
}

/// The state of an application. Only `new`, `read`, `change` and `append_snapshot` run its code.
/// The last three pass its panics on.
pub(super) struct StateCell<M: StateMachine> {
    slot: Arc<Slot<M>>,
    /// The snapshot of the initial state, until that changes.
    first_snapshot: Option<Bytes>,
}

impl<M: StateMachine> Clone for StateCell<M> {
    fn clone(&self) -> Self {
        StateCell::with(self.slot.0.lock().clone(), self.first_snapshot.clone())
    }
}

impl<M: StateMachine> StateCell<M> {
    pub(super) fn new(initial: M) -> Self {
        // A group begins with a snapshot, on the thread of the protocol. A panic repeats there, and
        // `hivemind problems` reports it.
        let snapshot = catch_panic(|| initial.snapshot()).ok();
        StateCell::with(Content::new(initial), snapshot.map(Bytes::from))
    }

    pub(super) fn of_snapshot(snapshot: &[u8]) -> Self {
        StateCell::with(Content::Encoded(Bytes::copy_from_slice(snapshot)), None)
    }

    fn with(content: Content<M>, first_snapshot: Option<Bytes>) -> Self {
        StateCell {
            slot: Arc::new(Slot(Mutex::new(content))),
            first_snapshot,
        }
    }

    /// The restore or clone that the next change needs. Only for the cell of a replica, which must
    /// not change until the work has ended.
    pub(super) fn preparation(&self) -> Option<Box<dyn FnOnce() -> Result<(), String> + Send>> {
        if self.slot.0.lock().is_exclusive() {
            return None;
        }
        let slot = Arc::clone(&self.slot);
        Some(Box::new(move || {
            slot.exclusive(WithoutClone::TakeState).map(drop)
        }))
    }

    pub(super) fn read<T>(&self, read: impl FnOnce(&M) -> T) -> T {
        call(self.slot.decoded(), |state| read(state))
    }

    pub(super) fn change<T>(&mut self, change: impl FnOnce(&mut M) -> T) -> T {
        self.first_snapshot = None;
        call(self.slot.exclusive(WithoutClone::Fail), change)
    }

    pub(super) fn append_snapshot(&self, bytes: &mut Vec<u8>) {
        let known = match &*self.slot.0.lock() {
            Content::Encoded(snapshot) => Some(snapshot.clone()),
            Content::Decoded { .. } => self.first_snapshot.clone(),
        };
        // On a state of its own, so that the replica waits only for the clone.
        let snapshot = known.unwrap_or_else(|| {
            call(self.slot.exclusive(WithoutClone::Fail), |state| {
                state.snapshot()
            })
            .into()
        });
        bytes.extend_from_slice(&snapshot);
    }
}

fn call<M: StateMachine, T>(
    state: Result<Arc<State<M>>, String>,
    function: impl FnOnce(&mut M) -> T,
) -> T {
    let state = state.unwrap_or_else(|message| unwind(message));
    match &mut *state.0.lock() {
        Ok(state) => function(state),
        Err(message) => unwind(message.clone()),
    }
}
