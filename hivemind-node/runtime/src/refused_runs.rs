//! Responds to runs on a node that was built without the feature `commands`. Without a response, a
//! run on all hosts would wait for this one.

use hivemind_base::supervisor::TaskTracker;
use hivemind_core::machine::MachineInput;
use hivemind_core::wire::run::{Progress, RunReport};
use tokio::sync::{mpsc, watch};

use crate::NodeHandle;
use crate::driver::ToExecutor;
use crate::host_description::{AgentInputs, Methods, describe_host, publish_labels};

/// Spawns the task. It ends with the node.
pub(crate) fn spawn_agent(node: &NodeHandle, inputs: AgentInputs, tasks: &TaskTracker) {
    tasks.supervise(
        node,
        "refuses commands",
        (node.clone(), inputs),
        |(node, inputs)| Box::pin(run_agent(node, inputs)),
    );
}

async fn run_agent(node: &NodeHandle, inputs: &mut AgentInputs) {
    let name = node.status().machine.name;
    let commands = &inputs.commands;
    let (_unchanged, methods) = watch::channel(Some(Methods::new()));
    tokio::select! {
        () = refuse_orders(node, &mut inputs.requests) => {}
        () = describe_host(node, name, &inputs.role_labels, commands.clone(), methods) => {}
        () = publish_labels(node, commands.clone()) => {}
        _ = node.stopped() => {}
    }
}

async fn refuse_orders(node: &NodeHandle, requests: &mut mpsc::Receiver<ToExecutor>) {
    while let Some(request) = requests.recv().await {
        let ToExecutor::Order(order) = request else {
            continue;
        };
        let reason = "this application was built without the cargo feature `commands`";
        let report = RunReport {
            id: order.id,
            nonce: order.run.request.nonce,
            progress: Progress::declined(reason.to_owned()),
        };
        node.send_input(MachineInput::RunProgress { report }).await;
    }
}
