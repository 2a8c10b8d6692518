//! The operations on runs.

use hivemind_api::model;

use super::operations::{Handler, Method, Operation, RequestBody, json, read};
use super::query_parameters::Parameter;
use super::record_operations::{RECORD_PROBLEMS, write};

/// The function in `routes/runs.rs` that handles an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RunHandler {
    Hosts,
    Select,
    List,
    Send,
    Show,
    Cancel,
    Output,
}

/// All operations on runs.
pub(super) const RUN_OPERATIONS: &[Operation] = &[
    Operation {
        parameters: &[Parameter::AfterName],
        problems: RECORD_PROBLEMS,
        ..read(
            "/api/v1/targets",
            "listTargets",
            "All admitted hosts, with their labels and methods",
            Handler::Runs(RunHandler::Hosts),
            json::<model::PossibleTargets>,
        )
    },
    Operation {
        method: Method::Post,
        parameters: &[],
        body: Some(RequestBody::Batch { schema: json::<model::SelectorBody> }),
        problems: RECORD_PROBLEMS,
        ..read(
            "/api/v1/targets/select",
            "selectTargets",
            "The admitted hosts that match; nothing is changed",
            Handler::Runs(RunHandler::Select),
            json::<model::SelectedTargets>,
        )
    },
    Operation {
        parameters: &[Parameter::Filter, Parameter::AfterNumber, Parameter::Limit],
        problems: RECORD_PROBLEMS,
        ..read("/api/v1/runs", "listRuns", "The runs, the newest first", Handler::Runs(RunHandler::List), json::<model::Runs>)
    },
    Operation {
        method: Method::Post,
        parameters: &[],
        body: Some(RequestBody::Batch { schema: json::<model::RunBody> }),
        ..write(
            "/api/v1/runs",
            "sendRun",
            "Send a signed run; a repetition has no effect",
            Handler::Runs(RunHandler::Send),
            json::<model::RunRef>,
        )
    },
    Operation {
        parameters: &[Parameter::AfterNumber, Parameter::Wait],
        problems: RECORD_PROBLEMS,
        ..read(
            "/api/v1/runs/{run}",
            "getRun",
            "A run with the states of its targets",
            Handler::Runs(RunHandler::Show),
            json::<model::RunDetail>,
        )
    },
    Operation {
        method: Method::Post,
        parameters: &[],
        body: Some(RequestBody::Json { schema: json::<model::CancelBody>, required: false }),
        ..write(
            "/api/v1/runs/{run}/cancel",
            "cancelRun",
            "Let no further target start, and stop the commands that run",
            Handler::Runs(RunHandler::Cancel),
            json::<model::RunRef>,
        )
    },
    Operation {
        parameters: &[Parameter::AfterNumber],
        ..write(
            "/api/v1/runs/{run}/output/{name}",
            "getRunOutput",
            "A part of the output of one target",
            Handler::Runs(RunHandler::Output),
            json::<model::RunOutput>,
        )
    },
];
