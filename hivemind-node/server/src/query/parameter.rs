//! Describes the options and headers of requests. `query/field.rs` has the other query parameters,
//! and each resource those in its paths.

use hivemind_api::DURATION_PATTERN;
use hivemind_core::wire::region::RegionName;
use serde::Serialize;
use serde_json::{Value, json};

use Rule::{Choices, DefaultText, Flag, MaxLength, MinLength, Number, Pattern};

/// The name of a region, as a regular expression.
pub(crate) const REGION_PATTERN: &str = "^[a-z0-9_-]{1,24}$";
/// The name of a stream or consumer.
pub(crate) const STREAM_PATTERN: &str = "^[a-z0-9_-]{1,64}$";
pub(crate) const REVISION_PATTERN: &str = "^[0-9]{1,19}$";
/// `*`, or a list of entity tags. A revision needs no quotes.
const TAGS_PATTERN: &str =
    r#"^([*]|([0-9]{1,18}|(W/)?"[!#-~]*")(, ?([0-9]{1,18}|(W/)?"[!#-~]*"))*)$"#;

/// A parameter of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Parameter {
    pub(crate) name: &'static str,
    location: Location,
    description: &'static str,
    rules: &'static [Rule],
}

/// The part of a request that has a parameter. It is serialized as OpenAPI names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Location {
    Query,
    Header,
    Path,
}

/// A fact about the values of a parameter. They are text, unless a rule says otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    /// A regular expression.
    Pattern(&'static str),
    MinLength(usize),
    MaxLength(usize),
    Choices(&'static [&'static str]),
    DefaultText(&'static str),
    /// An integer of at least 1.
    Number {
        max: u16,
        default: u16,
    },
    /// `true`, or by default `false`.
    Flag,
}

const fn header(
    name: &'static str,
    description: &'static str,
    rules: &'static [Rule],
) -> Parameter {
    Parameter {
        name,
        location: Location::Header,
        description,
        rules,
    }
}

impl Parameter {
    /// A parameter in the path. The handler checks its value.
    pub(crate) const fn in_path(
        name: &'static str,
        description: &'static str,
        rules: &'static [Rule],
    ) -> Self {
        Parameter {
            name,
            location: Location::Path,
            description,
            rules,
        }
    }

    pub(crate) const fn in_query(
        name: &'static str,
        description: &'static str,
        rules: &'static [Rule],
    ) -> Self {
        Parameter {
            name,
            location: Location::Query,
            description,
            rules,
        }
    }

    pub(crate) fn is_in_query(&self) -> bool {
        self.location == Location::Query
    }

    /// The parameter object of OpenAPI.
    pub(crate) fn to_json(self) -> Value {
        let Parameter {
            name,
            location,
            description,
            rules,
        } = self;
        let mut schema = json!({ "type": "string" });
        for rule in rules {
            match *rule {
                Pattern(pattern) => schema["pattern"] = pattern.into(),
                MinLength(length) => schema["minLength"] = length.into(),
                MaxLength(length) => schema["maxLength"] = length.into(),
                Choices(choices) => schema["enum"] = choices.into(),
                DefaultText(text) => schema["default"] = text.into(),
                Number { max, default } => {
                    schema = json!({ "type": "integer", "minimum": 1, "maximum": max, "default": default })
                }
                Flag => schema = json!({ "type": "boolean", "default": false }),
            }
        }
        json!({ "name": name, "in": location, "required": location == Location::Path, "description": description, "schema": schema })
    }
}

pub(crate) const AFTER_REVISION: Parameter = Parameter::in_query(
    "after",
    "With `wait`: the revision that the client has. Default: 0, it has none.",
    &[Pattern(REVISION_PATTERN)],
);
pub(crate) const CONSISTENCY: Parameter = Parameter::in_query(
    "consistency",
    "`linearizable` waits until the node has everything that was committed before the request.",
    &[Choices(&["local", "linearizable"]), DefaultText("local")],
);
pub(crate) const RECORD_CONSISTENCY: Parameter = Parameter::in_query(
    "consistency",
    "`linearizable`: the response has everything that was acknowledged before the request. `local`: it can be slightly older, and \
     also works without a majority of the voters.",
    &[
        Choices(&["linearizable", "local"]),
        DefaultText("linearizable"),
    ],
);
pub(crate) const DRY_RUN: Parameter = Parameter::in_query(
    "dry_run",
    "Only check whether the request would succeed.",
    &[Flag],
);
pub(crate) const REGION: Parameter = Parameter::in_query(
    "region",
    "The region that has the records. Default: `global`.",
    &[Pattern(REGION_PATTERN), DefaultText(RegionName::GLOBAL)],
);
pub(crate) const WAIT: Parameter = Parameter::in_query(
    "wait",
    "Wait up to this time for something new, such as `30s`. At most one minute.",
    &[Pattern(DURATION_PATTERN)],
);
/// A generated client expects the first media type of a response, and sends the default of this
/// parameter.
pub(crate) const ACCEPT_RECORD: Parameter = header(
    "Accept",
    "`application/json` gets the whole record. Without this header, the response is only the value.",
    &[DefaultText("application/json")],
);
pub(crate) const IF_MATCH: Parameter = header(
    "If-Match",
    "Only if the newest record has one of these revisions: `\"17\"`. `*`: only if there is one.",
    &[Pattern(TAGS_PATTERN)],
);
pub(crate) const IF_NONE_MATCH: Parameter = header(
    "If-None-Match",
    "`*`: only if there is none yet. Revisions: only if the newest record has none of them.",
    &[Pattern(TAGS_PATTERN)],
);
pub(crate) const KNOWN_REVISION: Parameter = header(
    "If-None-Match",
    "The revision that the client has: `\"17\"`. If it is still the newest, the response is empty.",
    &[],
);
pub(crate) const QUEUE_IDEMPOTENCY_KEY: Parameter = header(
    "Idempotency-Key",
    "Any text that identifies this request. A retry at the same host queues no event twice. The \
     host remembers the last 16,384 keys for each region, also after a restart.",
    &[
        MinLength(1),
        MaxLength(hivemind_client::internal::MAX_IDEMPOTENCY_KEY),
    ],
);
pub(crate) const IDEMPOTENCY_KEY: Parameter = header(
    "Idempotency-Key",
    "Any text that identifies this request. If the client retries it with the same key, because \
     the response was lost, it has no further effect, and gets its first response. A key counts \
     for ten minutes, and under heavy load for at least one.",
    &[
        MinLength(1),
        MaxLength(hivemind_client::internal::MAX_IDEMPOTENCY_KEY),
    ],
);
