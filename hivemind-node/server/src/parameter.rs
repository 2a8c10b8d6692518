//! Describes the query parameters and headers of the API. A resource describes the parameters in its paths itself.

use hivemind_api::{DEFAULT_HTTP_PORT, DURATION_PATTERN, LIFETIME_PATTERN};
use hivemind_core::wire::region::RegionName;
use serde_json::{Value, json};

use super::cursor;
use Rule::{Choices, DefaultText, Flag, MaxLength, MinLength, Number, Pattern};

/// The largest and default number of items in a page.
pub(super) const MAX_PAGE: u16 = 1000;
/// The longest value of `after` in a list that is sorted by name.
pub(super) const MAX_AFTER_LENGTH: usize = 160;

/// The name of a region, as a regular expression.
pub(super) const REGION_PATTERN: &str = "^[a-z0-9_-]{1,24}$";
/// The name of a stream or consumer.
pub(super) const STREAM_PATTERN: &str = "^[a-z0-9_-]{1,64}$";
const REVISION_PATTERN: &str = "^[0-9]{1,19}$";
/// `*`, or a list of entity tags. A revision needs no quotes.
const TAGS_PATTERN: &str = r#"^([*]|([0-9]{1,18}|(W/)?"[!#-~]*")(, ?([0-9]{1,18}|(W/)?"[!#-~]*"))*)$"#;

/// A parameter of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Parameter {
    pub(super) name: &'static str,
    /// Its location in OpenAPI: `query`, `header` or `path`.
    location: &'static str,
    description: &'static str,
    rules: &'static [Rule],
}

/// A fact about the values of a parameter. They are text, unless a rule says otherwise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rule {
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

const fn query(name: &'static str, description: &'static str, rules: &'static [Rule]) -> Parameter {
    Parameter { name, location: "query", description, rules }
}

const fn header(name: &'static str, description: &'static str, rules: &'static [Rule]) -> Parameter {
    Parameter { name, location: "header", description, rules }
}

impl Parameter {
    /// A parameter in the path. The handler checks its value.
    pub(super) const fn in_path(name: &'static str, description: &'static str, rules: &'static [Rule]) -> Self {
        Parameter { name, location: "path", description, rules }
    }

    /// The parameter object of OpenAPI.
    pub(super) fn to_json(self) -> Value {
        let Parameter { name, location, description, rules } = self;
        let mut schema = json!({ "type": "string" });
        for rule in rules {
            match *rule {
                Pattern(pattern) => schema["pattern"] = pattern.into(),
                MinLength(length) => schema["minLength"] = length.into(),
                MaxLength(length) => schema["maxLength"] = length.into(),
                Choices(choices) => schema["enum"] = choices.into(),
                DefaultText(text) => schema["default"] = text.into(),
                Number { max, default } => schema = json!({ "type": "integer", "minimum": 1, "maximum": max, "default": default }),
                Flag => schema = json!({ "type": "boolean", "default": false }),
            }
        }
        json!({ "name": name, "in": location, "required": location == "path", "description": description, "schema": schema })
    }
}

/// The parameters of a list that is sorted by name.
pub(super) const LIST_PARAMETERS: &[Parameter] = &[AFTER_NAME, LIMIT, CONSISTENCY];

pub(super) const AFTER_POSITION: Parameter = query(
    "after",
    "Return events after this position. Default: from the first one; in a stream, only new ones.",
    &[Pattern(cursor::PATTERN)],
);
pub(super) const AFTER_NAME: Parameter = query("after", "The value of `next` from the previous page.", &[MaxLength(MAX_AFTER_LENGTH)]);
pub(super) const AFTER_KEY: Parameter =
    query("after", "The value of `next` from the previous page.", &[Pattern(r"^[^\s\x00-\x1f\x7f-\x9f]+$"), MaxLength(512)]);
pub(super) const AFTER_REVISION: Parameter =
    query("after", "With `wait`: the revision that the client has. Default: 0, it has none.", &[Pattern(REVISION_PATTERN)]);
pub(super) const AFTER_NUMBER: Parameter = query(
    "after",
    "Continue after this: `next` of the last response, or the number of bytes of output that the client has.",
    &[Pattern(REVISION_PATTERN)],
);
pub(super) const LIMIT: Parameter =
    query("limit", "The maximum number of items in the page.", &[Number { max: MAX_PAGE, default: MAX_PAGE }]);
pub(super) const CONSISTENCY: Parameter = query(
    "consistency",
    "`linearizable` waits until the node has everything that was committed before the request.",
    &[Choices(&["local", "linearizable"]), DefaultText("local")],
);
pub(super) const RECORD_CONSISTENCY: Parameter = query(
    "consistency",
    "`linearizable`: the response has everything that was acknowledged before the request. `local`: it can be slightly older, and \
     also works without a majority of the voters.",
    &[Choices(&["linearizable", "local"]), DefaultText("linearizable")],
);
pub(super) const DRY_RUN: Parameter = query("dry_run", "Only check whether the request would succeed.", &[Flag]);
pub(super) const PORT: Parameter = query(
    "port",
    "The port of the targets, for example 9100 for the node exporter. Default: 6553.",
    &[Number { max: u16::MAX, default: DEFAULT_HTTP_PORT }],
);
pub(super) const PREFIX: Parameter = query("prefix", "Only keys that start with this text, such as `settings/`.", &[MaxLength(512)]);
pub(super) const FROM: Parameter = query(
    "from",
    "`start`: from the oldest record. `new`: only new ones. A revision: the records after it. An age such as `10min`, or a time in RFC 3339: \
     the records since then.",
    &[Pattern(hivemind_api::START_PATTERN)],
);
pub(super) const SINCE: Parameter = query(
    "since",
    "The first time: an age such as `10min`, a time in RFC 3339, milliseconds since 1970, or `start`. Default: a day before `until`.",
    &[Pattern(hivemind_api::START_PATTERN)],
);
pub(super) const UNTIL: Parameter =
    query("until", "The last time, in the same forms. Default: now.", &[Pattern(hivemind_api::START_PATTERN)]);
pub(super) const HOST: Parameter = query("host", "Only what concerns this host.", &[]);
pub(super) const SERVICE: Parameter = query("service", "Only what concerns this service or application.", &[]);
pub(super) const KIND: Parameter = query("kind", "Only entries of this kind.", &[Choices(hivemind_api::model::TimelineEntry::KINDS)]);
pub(super) const AT_REVISION: Parameter =
    query("revision", "The keys as they were at this revision. Pass that of the first page for all others.", &[Pattern(REVISION_PATTERN)]);
pub(super) const FILTER: Parameter = query(
    "filter",
    "Only these subjects. `*` stands for one part, and a final `>` for all remaining ones: `eu.>`. Spaces separate several filters.",
    &[Pattern(r"^[^\s\x00-\x1f\x7f-\x9f]+( [^\s\x00-\x1f\x7f-\x9f]+)*$"), MaxLength(512), DefaultText(">")],
);
pub(super) const TABLE: Parameter = query("table", "The table. Default: `kv`.", &[Pattern(STREAM_PATTERN), DefaultText("kv")]);
pub(super) const REGION: Parameter =
    query("region", "The region that has the records. Default: `global`.", &[Pattern(REGION_PATTERN), DefaultText(RegionName::GLOBAL)]);
pub(super) const TTL: Parameter = query("ttl", "The lifetime of the key or session, such as `30s`.", &[Pattern(LIFETIME_PATTERN)]);
/// Each value that the pattern allows is at most 365 days.
pub(super) const LEASE_TTL: Parameter = query(
    "ttl",
    "The lifetime of the lease, at most 365 days. Default: `15s`.",
    &[Pattern(
        "^(([1-9][0-9]{0,8}ms|[1-9][0-9]{0,6}s|[1-9][0-9]{0,4}(m|min)|[1-9][0-9]{0,2}h|[1-9][0-9]?d){1,3}|([12][0-9]{2}|3[0-5][0-9]|36[0-5])d)$",
    )],
);
pub(super) const WAIT: Parameter =
    query("wait", "Wait up to this time for something new, such as `30s`. At most one minute.", &[Pattern(DURATION_PATTERN)]);
pub(super) const MAX_STALE: Parameter = query(
    "max_stale",
    "Fail if the node has had no contact with the leader for longer than this, such as `5min`. Default: never, because old answers are \
     better than none.",
    &[Pattern(DURATION_PATTERN)],
);
pub(super) const PASSWORDS: Parameter = query(
    "passwords",
    "`shown`: endpoints have their user names and passwords. `hidden`: they have `***` in their place.",
    &[Choices(&["hidden", "shown"]), DefaultText("hidden")],
);
pub(super) const IF_MATCH: Parameter = header(
    "If-Match",
    "Only if the newest record has one of these revisions: `\"17\"`. `*`: only if there is one.",
    &[Pattern(TAGS_PATTERN)],
);
pub(super) const IF_NONE_MATCH: Parameter = header(
    "If-None-Match",
    "`*`: only if there is none yet. Revisions: only if the newest record has none of them.",
    &[Pattern(TAGS_PATTERN)],
);
pub(super) const KNOWN_REVISION: Parameter =
    header("If-None-Match", "The revision that the client has: `\"17\"`. If it is still the newest, the response is empty.", &[]);
pub(super) const IDEMPOTENCY_KEY: Parameter = header(
    "Idempotency-Key",
    "Any text that identifies this request. If the client repeats it with the same key, because the response was lost, it has no \
     further effect, and gets its first answer. A key counts for ten minutes, and under heavy load for at least one.",
    &[MinLength(1), MaxLength(hivemind_client::MAX_IDEMPOTENCY_KEY)],
);
