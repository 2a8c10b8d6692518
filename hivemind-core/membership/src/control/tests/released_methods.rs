//! The released methods of the control plane convert to and from the open enums. All other tests
//! use the open enums, and new ones should too.

use std::time::Duration;

use hivemind_types::ids::{ClusterId, ProposalId};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::command::{Command, Outcome, Proposal, Refusal};

use super::network::{Network, V1, V2, first_member, key_of, request, signed};
use super::with_voters;
use crate::control::{ControlOutput, ControlPlane, Output};
use crate::fixture::TestContext;
use crate::protocol::control_outcome::{ControlOutcome, ControlRefusal};
use crate::protocol::frame::Channel;
use crate::protocol::message::{ControlMessage, Message};
use crate::protocol::node_message::{ControlGroupMessage, NodeMessage};

/// Proposes that the node `a` joins.
fn join(id: ProposalId) -> Proposal<Command> {
    Proposal {
        id,
        time: Timestamp(0),
        command: signed(request("a", 5)).try_into().unwrap(),
    }
}

fn assert_joins(net: &mut Network, id: ProposalId) {
    net.until(Duration::from_secs(8), "an outcome", |net| {
        net.outcome(id).is_some()
    });
    assert!(matches!(
        net.outcome(id),
        Some(ControlOutcome::Committed { .. })
    ));
    assert!(net.control(V1).granted_node(key_of("a"), 5).is_some());
}

#[test]
fn a_proposed_command_is_applied() {
    let mut net = Network::of(1, 2, with_voters(1));
    let id = net.id(V1);
    net.with(V1, |node, ctx| {
        node.control.as_mut().unwrap().propose(join(id), ctx);
    });
    assert_joins(&mut net, id);
}

#[test]
fn a_forwarded_command_is_applied() {
    let mut net = Network::of(1, 2, with_voters(1));
    let id = net.id(V2);
    net.with(V1, |node, ctx| {
        let control = node.control.as_mut().unwrap();
        control.record_frame(V2, false, ctx);
        control.handle_message(V2, ControlMessage::Forward(join(id)), ctx);
    });
    assert_joins(&mut net, id);
}

#[test]
fn outputs_convert_to_released_outputs() {
    let mut context = TestContext::new(1);
    let mut control =
        ControlPlane::bootstrap(ClusterId(7), 9, first_member(), 1, &mut context.ctx());
    let mut outputs = std::iter::from_fn(|| control.poll_output());
    assert!(outputs.any(|output| matches!(output, ControlOutput::Persist { .. })));

    let id = ProposalId {
        node: V1,
        boot: context.boot,
        counter: 1,
    };
    let outcome = ControlOutcome::Refused(ControlRefusal::Busy);
    assert_eq!(
        ControlOutput::from(Output::Outcome { id, outcome }),
        ControlOutput::Outcome {
            id,
            outcome: Outcome::Refused(Refusal::Busy)
        }
    );
    assert_eq!(
        ControlOutput::from(Output::OtherHistory),
        ControlOutput::EntriesForgotten
    );
}

#[test]
fn without_a_machine_the_outbox_gets_the_released_message() {
    let mut context = TestContext::new(1);
    let id = ProposalId {
        node: V2,
        boot: context.boot,
        counter: 1,
    };
    let outcome = ControlOutcome::Refused(ControlRefusal::Busy);
    let message = NodeMessage::Control(ControlGroupMessage::Outcome { id, outcome });
    context.ctx().transmit(V2, Channel::Ordered, message);

    let sent: Vec<Message> = context.sent().into_iter().map(|out| out.message).collect();
    let outcome = Outcome::Refused(Refusal::Busy);
    assert_eq!(
        sent,
        [Message::Control(ControlMessage::Outcome { id, outcome })]
    );
}
