//! An installed role with its type erased, so that a node can hold several roles.

use std::sync::Arc;

use super::apply::TypedApply;
use super::{AnyApply, AnyDesiredState, Apply, Role, RoleEvent, RoleRequests, RoleSpec};
use crate::caught_panic::catch_panic;
use crate::view::{View, ViewChanges};

/// A role as the machine uses it.
pub struct InstalledRole {
    spec: RoleSpec,
    host_labels: Vec<String>,
    inner: Box<dyn ErasedRole>,
    /// The outer half, until the driver takes it.
    apply: Option<Box<dyn AnyApply>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RolePanic(pub(super) String);

impl InstalledRole {
    /// Installs a role that has no effects outside the node.
    pub fn new<R: Role>(role: R) -> Self {
        let spec = role.spec();
        let host_labels = role.host_labels();
        InstalledRole {
            spec,
            host_labels,
            inner: Box::new(TypedRole { role, last: None }),
            apply: None,
        }
    }

    /// Takes the outer half, which the driver runs. `None` if the role has none.
    pub fn take_apply(&mut self) -> Option<Box<dyn AnyApply>> {
        self.apply.take()
    }

    /// The role's name, and the kinds of sections that it publishes and subscribes to.
    pub fn spec(&self) -> &RoleSpec {
        &self.spec
    }

    /// The result of [`Role::host_labels`].
    pub fn host_labels(&self) -> &[String] {
        &self.host_labels
    }

    /// Computes the desired state. Returns `None` if it equals the last one.
    pub(super) fn update(
        &mut self,
        view: &View,
        changed: &ViewChanges,
    ) -> Result<Option<AnyDesiredState>, RolePanic> {
        catch_panic(|| self.inner.update(view, changed)).map_err(RolePanic)
    }

    pub(super) fn handle_event(
        &mut self,
        event: RoleEvent<'_>,
        view: &View,
        requests: &mut RoleRequests,
    ) -> Result<(), RolePanic> {
        catch_panic(|| self.inner.handle_event(event, view, requests)).map_err(RolePanic)
    }
}

/// A role without an outer half.
impl<R: Role> From<R> for InstalledRole {
    fn from(role: R) -> Self {
        InstalledRole::new(role)
    }
}

/// Both halves of a role.
impl<R: Role, A: Apply<R::Desired>> From<(R, A)> for InstalledRole {
    fn from((role, apply): (R, A)) -> Self {
        InstalledRole {
            apply: Some(Box::new(TypedApply::<R::Desired, A>::new(apply))),
            ..InstalledRole::new(role)
        }
    }
}

impl std::fmt::Debug for InstalledRole {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "InstalledRole({})", self.spec.name)
    }
}

trait ErasedRole: Send {
    fn update(&mut self, view: &View, changed: &ViewChanges) -> Option<AnyDesiredState>;
    fn handle_event(&mut self, event: RoleEvent<'_>, view: &View, requests: &mut RoleRequests);
}

struct TypedRole<R: Role> {
    role: R,
    last: Option<R::Desired>,
}

impl<R: Role> ErasedRole for TypedRole<R> {
    fn update(&mut self, view: &View, changed: &ViewChanges) -> Option<AnyDesiredState> {
        let desired = match &self.last {
            Some(last) => self.role.update(view, changed, last),
            None => self.role.desired(view),
        };
        if self.last.as_ref() == Some(&desired) {
            return None;
        }
        self.last = Some(desired.clone());
        Some(Arc::new(desired))
    }

    fn handle_event(&mut self, event: RoleEvent<'_>, view: &View, requests: &mut RoleRequests) {
        self.role.on_event(event, view, requests);
    }
}
