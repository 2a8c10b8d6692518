//! Roles: what a role is, and how the machine updates the installed roles when the view changes.
//!
//! A role is level-triggered. Its pure half, [`Role`], computes a desired state from the view. Its
//! outer half, [`Apply`], applies that state outside the node, and may publish sections. A
//! [`RoleDescriptor`] offers both to the users of a binary.

mod apply;
mod descriptor;
mod installed_role;
mod installed_roles;
mod setting_text;
mod settings;

use std::any::Any;
use std::sync::Arc;

pub use apply::{
    AnyApply, Apply, BoxError, Check, CheckStatus, Metric, MetricsReader, ProblemReporter,
    PublishSectionsError, Publisher, RoleContext, RoleHandle,
};
pub use descriptor::{GivenSetting, RoleDescriptor};
pub use installed_role::InstalledRole;
pub use installed_roles::{DesiredState, InstalledRoles, RoleStatus};
pub use settings::{RoleSettings, Setting, SettingError, SettingValue, parse_address};

use crate::view::{View, ViewChanges};
use crate::wire::event::Event;
use crate::wire::host_config::Section;
pub use crate::wire::member_info::RoleSpec;

/// The pure half of a role.
pub trait Role: Send + 'static {
    /// The desired state of the outside world, or `()` if the role only publishes. Cloning must be
    /// cheap, so large parts should be shared.
    type Desired: Clone + PartialEq + Send + Sync + 'static;

    /// The role's name, and the kinds of sections that it publishes and subscribes to. Must always
    /// return the same value.
    fn spec(&self) -> RoleSpec;

    /// The [built-in labels](crate::wire::host_selector::BUILT_IN_LABEL) that the role gives its
    /// host. Called once. Default: none.
    fn host_labels(&self) -> Vec<String> {
        Vec::new()
    }

    /// Computes the desired state for `view`, without side effects.
    fn desired(&self, view: &View) -> Self::Desired;

    /// Computes the desired state from the last one. A large role can implement it to save time.
    /// The result must always equal that of [`desired`](Self::desired).
    ///
    /// `changed` names at least everything that changed since `last` was computed.
    fn update(&self, view: &View, changed: &ViewChanges, last: &Self::Desired) -> Self::Desired {
        let _ = (changed, last);
        self.desired(view)
    }

    /// Handles an event. The role may publish sections in response.
    fn on_event(&mut self, event: RoleEvent<'_>, view: &View, requests: &mut RoleRequests) {
        let _ = (event, view, requests);
    }
}

/// An event that roles are notified of.
#[derive(Clone, Copy, Debug)]
pub enum RoleEvent<'a> {
    /// The node became a member: after the first join, after a restart, or after a new join.
    Member,
    /// An event of the event log was applied.
    Event(&'a Event),
}

/// Collects what a role asks for while it handles an event.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct RoleRequests {
    /// The sections to publish.
    pub publish: Vec<Section>,
}

impl RoleRequests {
    /// Replaces the host's sections of these kinds. They are stored on this node first, and then
    /// reach all subscribers.
    pub fn publish(&mut self, sections: impl IntoIterator<Item = Section>) {
        self.publish.extend(sections);
    }
}

/// A role's desired state. Only the two halves of the role know its type.
pub type AnyDesiredState = Arc<dyn Any + Send + Sync>;
