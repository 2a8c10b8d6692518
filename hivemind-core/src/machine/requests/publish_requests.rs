//! Requests to publish that wait until the config is durable.

use bytes::Bytes;
use hivemind_membership::configs::{Configs, PublishOutcome};
use hivemind_membership::context::Context;
use hivemind_types::wire::host_config::ANNOUNCED_SECTION;

use crate::ids::{RequestId, SectionKind, Seq};
use crate::machine::interface::effect::{PublishError, Reply};
use crate::wire::host_config::Section;
use crate::wire::member_info::RoleSpec;

/// Requests of the driver to publish.
#[derive(Debug, Default)]
pub(crate) struct PublishRequests {
    /// The requests that wait until the config with this seq is durable.
    waiting: Vec<(Seq, RequestId)>,
}

impl PublishRequests {
    /// Returns the reply to a request, unless the request must wait.
    pub(crate) fn reply_to(
        &mut self,
        request: RequestId,
        outcome: Result<PublishOutcome, PublishError>,
    ) -> Option<Reply> {
        match outcome {
            Ok(PublishOutcome::Storing(seq)) => {
                self.waiting.push((seq, request));
                None
            }
            Ok(PublishOutcome::Unchanged(seq)) => Some(Reply::Published { seq }),
            Ok(PublishOutcome::TooLarge { size, limit }) => {
                Some(Reply::NotPublished(PublishError::TooLarge { size, limit }))
            }
            Err(error) => Some(Reply::NotPublished(error)),
        }
    }

    /// Removes the requests that waited for the config with this seq or an earlier one.
    pub(crate) fn take_stored(&mut self, seq: Seq) -> Vec<RequestId> {
        self.waiting
            .extract_if(.., |(waiting, _)| *waiting <= seq)
            .map(|(_, request)| request)
            .collect()
    }
}

/// Changes sections of this node's own config.
///
/// # Errors
/// [`PublishError`] if no role of this node publishes a section, or if there are two of one kind.
pub(crate) fn publish(
    sections: &[Section],
    roles: &[RoleSpec],
    configs: &mut Configs,
    ctx: &mut Context<'_>,
) -> Result<PublishOutcome, PublishError> {
    check_sections(sections, roles)?;
    Ok(configs.publish(sections, ctx))
}

/// Removes sections from this node's own config that an earlier start published, but that no role
/// publishes now.
pub(crate) fn remove_undeclared(roles: &[RoleSpec], configs: &mut Configs, ctx: &mut Context<'_>) {
    let undeclared = configs.own_kinds().filter(|kind| !is_declared(kind, roles));
    let removals: Vec<Section> = undeclared
        .map(|kind| Section {
            kind: kind.clone(),
            body: Bytes::new(),
        })
        .collect();
    if !removals.is_empty() {
        let _the_config_shrinks = configs.publish(&removals, ctx);
    }
}

fn is_declared(kind: &SectionKind, roles: &[RoleSpec]) -> bool {
    kind.as_str() == ANNOUNCED_SECTION || roles.iter().any(|role| role.publishes.contains(kind))
}

fn check_sections(sections: &[Section], roles: &[RoleSpec]) -> Result<(), PublishError> {
    for (index, section) in sections.iter().enumerate() {
        if !is_declared(&section.kind, roles) {
            return Err(PublishError::NotDeclared {
                kind: section.kind.clone(),
            });
        }
        if sections[..index]
            .iter()
            .any(|other| other.kind == section.kind)
        {
            return Err(PublishError::DuplicateKind {
                kind: section.kind.clone(),
            });
        }
    }
    Ok(())
}
