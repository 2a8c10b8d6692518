//! The parameters that can be fields of a route's query. Each has its description, its parser and
//! its default in one place.

use std::time::Duration;

use hivemind_api::key_escape::stored_prefix;
use hivemind_api::model::TimelineEntry;
use hivemind_api::{DEFAULT_HTTP_PORT, DURATION_PATTERN, LIFETIME_PATTERN, START_PATTERN};
use hivemind_core::duration_text;
use hivemind_core::regions::{DEFAULT_TABLE, Revision, StreamName, Subject, SubjectFilter};
use hivemind_sections::REQUEST_HISTORY_SECONDS;
use hivemind_services::history::Cursor;

use super::parameter::Rule;
use super::parameter::Rule::{Choices, DefaultText, Flag, MaxLength, Number, Pattern};
use super::parameter::{Parameter, REVISION_PATTERN, STREAM_PATTERN};
use super::read_start::{START_FORMS, Start, longest_number, parse_revision};
use super::text::{QueryText, because};
use crate::api_error::ApiError;

/// The largest and default number of items in a page.
const MAX_PAGE: u16 = 1000;
/// The longest value of `after` in a list that is sorted by name.
const MAX_AFTER_LENGTH: usize = 160;
/// The maximum number of digits of a number in a duration.
const MAX_DURATION_DIGITS: usize = 9;
/// Each value that this allows is at most 365 days.
const LEASE_PATTERN: &str = "^(([1-9][0-9]{0,8}ms|[1-9][0-9]{0,6}s|[1-9][0-9]{0,4}(m|min)|[1-9][0-9]{0,2}h|[1-9][0-9]?d){1,3}|([12][0-9]{2}|3[0-5][0-9]|36[0-5])d)$";

/// A query parameter whose value is a `T`.
pub(crate) struct Field<T> {
    pub(crate) parameter: Parameter,
    /// The error continues a sentence that starts with the name of the parameter.
    parse: fn(&str) -> Result<T, String>,
    default: fn() -> T,
}

impl<T> Field<T> {
    pub(crate) fn read(&self, text: &QueryText<'_>) -> Result<T, ApiError> {
        let sent = text.parse(&self.parameter, self.parse)?;
        Ok(sent.unwrap_or_else(self.default))
    }
}

/// A field that is `false` by default.
const fn flag(name: &'static str, description: &'static str) -> Field<bool> {
    Field {
        parameter: Parameter::in_query(name, description, &[Flag]),
        parse: |text| choice(text, [("false", false), ("true", true)]),
        default: || false,
    }
}

/// A field that is empty by default.
const fn any_text(name: &'static str, description: &'static str) -> Field<String> {
    Field {
        parameter: Parameter::in_query(name, description, &[]),
        parse: |text| Ok(text.to_owned()),
        default: String::new,
    }
}

pub(crate) const AFTER_POSITION: Field<Option<Cursor>> = Field {
    parameter: Parameter::in_query(
        "after",
        "Return events after this position. Default: from the first one; in a stream, only new ones.",
        &[Pattern(Cursor::PATTERN)],
    ),
    parse: |text| position(text).map(Some),
    default: || None,
};

pub(crate) const AFTER_NAME: Field<Option<String>> = Field {
    parameter: Parameter::in_query(
        "after",
        "The value of `next` from the previous page.",
        &[MaxLength(MAX_AFTER_LENGTH)],
    ),
    parse: |text| name_of_page(text).map(Some),
    default: || None,
};

pub(crate) const AFTER_KEY: Field<Option<Subject>> = Field {
    parameter: Parameter::in_query(
        "after",
        "The value of `next` from the previous page.",
        &[
            Pattern(r"^[^\s\x00-\x1f\x7f-\x9f]+$"),
            MaxLength(Subject::MAX_LEN),
        ],
    ),
    parse: |text| Subject::new(text).map(Some).map_err(because),
    default: || None,
};

pub(crate) const AFTER_NUMBER: Field<u64> = Field {
    parameter: Parameter::in_query(
        "after",
        "Continue after this: `next` of the last response, or the number of bytes of output that the client has.",
        &[Pattern(REVISION_PATTERN)],
    ),
    parse: number,
    default: || 0,
};

pub(crate) const LIMIT: Field<usize> = Field {
    parameter: Parameter::in_query(
        "limit",
        "The maximum number of items in the page.",
        &[Number {
            max: MAX_PAGE,
            default: MAX_PAGE,
        }],
    ),
    parse: |text| positive_number(text, MAX_PAGE).map(usize::from),
    default: || usize::from(MAX_PAGE),
};

pub(crate) const ALLOW_PARTIAL: Field<bool> = flag(
    hivemind_api::ALLOW_PARTIAL,
    "Skip the keys for which the client has no grant, instead of returning status 403. A page of keys always skips them, and has `left_out`.",
);

pub(crate) const CHECKED: Field<bool> = flag(
    "checked",
    "Keep the results of the checks, because the route `check` has just renewed them.",
);

pub(crate) const TO_SERVICE: Field<Option<String>> = Field {
    parameter: Parameter::in_query(
        "service",
        "Only the routes to this service, in any of its spellings.",
        &[],
    ),
    ..OF_SERVICE
};

pub(crate) const OF_SERVICE: Field<Option<String>> = Field {
    parameter: Parameter::in_query(
        "service",
        "Only the instances of this service, in any of its spellings.",
        &[],
    ),
    parse: |text| Ok(Some(hivemind_sections::catalog::names::label(text))),
    default: || None,
};

pub(crate) const ON_HOST: Field<Option<String>> = Field {
    parameter: Parameter::in_query(
        "on_host",
        "Only the instances on this host. A stream ignores it.",
        &[MaxLength(MAX_AFTER_LENGTH)],
    ),
    parse: |text| name_of_page(text).map(Some),
    default: || None,
};

pub(crate) const SINGLE_HOST: Field<Option<String>> = Field {
    parameter: Parameter::in_query(
        "on_host",
        "List only the instances on this host one by one, and the others as sums.",
        &[MaxLength(MAX_AFTER_LENGTH)],
    ),
    parse: |text| name_of_page(text).map(Some),
    default: || None,
};

pub(crate) const SECONDS: Field<u32> = Field {
    parameter: Parameter::in_query(
        "seconds",
        "Only the requests that began within this many seconds.",
        &[SECONDS_OF_REQUESTS],
    ),
    parse: seconds_of_requests,
    default: || 60,
};

pub(crate) const STEP: Field<u32> = Field {
    parameter: Parameter::in_query(
        "step",
        "Sum the requests of this many seconds.",
        &[SECONDS_OF_REQUESTS],
    ),
    parse: seconds_of_requests,
    default: || 60,
};

const SECONDS_OF_REQUESTS: Rule = Number {
    max: REQUEST_HISTORY_SECONDS as u16,
    default: 60,
};

fn seconds_of_requests(text: &str) -> Result<u32, String> {
    match text.parse() {
        Ok(seconds @ 1..=REQUEST_HISTORY_SECONDS) if !text.starts_with('+') => Ok(seconds),
        _ => Err(format!(
            "expected a number from 1 to {REQUEST_HISTORY_SECONDS}"
        )),
    }
}

pub(crate) const DOWN: Field<bool> = flag(
    "down",
    "Include what the hosts that are down have published last.",
);

pub(crate) const PORT: Field<u16> = Field {
    parameter: Parameter::in_query(
        "port",
        "The port of the targets, for example 9100 for the node exporter. Default: 6553.",
        &[Number {
            max: u16::MAX,
            default: DEFAULT_HTTP_PORT,
        }],
    ),
    parse: |text| positive_number(text, u16::MAX),
    default: || DEFAULT_HTTP_PORT,
};

pub(crate) const PREFIX: Field<String> = Field {
    parameter: Parameter::in_query(
        "prefix",
        "Only keys that start with this text, such as `settings/`.",
        &[MaxLength(Subject::MAX_LEN)],
    ),
    parse: prefix,
    default: String::new,
};

pub(crate) const ONE_KEY: Field<String> = any_text(
    "key",
    "Only this key, in place of `prefix`. With `revision`, also each version in its history.",
);

pub(crate) const FROM: Field<Option<Start>> = Field {
    parameter: Parameter::in_query(
        "from",
        "`start`: from the oldest record. `new`: only new ones. A revision: the records after it. An age such as `10min`, or a time in \
         RFC 3339: the records since then.",
        &[Pattern(START_PATTERN)],
    ),
    parse: |text| {
        Start::parse(text)
            .map(Some)
            .map_err(|_| format!("must be {START_FORMS}"))
    },
    default: || None,
};

pub(crate) const SINCE: Field<Option<Start>> = Field {
    parameter: Parameter::in_query(
        "since",
        "The first time: an age such as `10min`, a time in RFC 3339, milliseconds since 1970, or `start`. Default: a day before `until`.",
        &[Pattern(START_PATTERN)],
    ),
    parse: |text| time(text).map(Some),
    default: || None,
};

pub(crate) const UNTIL: Field<Option<Start>> = Field {
    parameter: Parameter::in_query(
        "until",
        "The last time, in the same forms. Default: now.",
        &[Pattern(START_PATTERN)],
    ),
    parse: |text| time(text).map(Some),
    default: || None,
};

pub(crate) const HOST: Field<String> = any_text("host", "Only what concerns this host.");

pub(crate) const SERVICE: Field<String> =
    any_text("service", "Only what concerns this service or application.");

pub(crate) const KIND: Field<String> = Field {
    parameter: Parameter::in_query(
        "kind",
        "Only entries of this kind.",
        &[Choices(TimelineEntry::KINDS)],
    ),
    parse: kind,
    default: String::new,
};

pub(crate) const AT_REVISION: Field<Option<Revision>> = Field {
    parameter: Parameter::in_query(
        "revision",
        "The keys as they were at this revision. Pass the revision of the first page for all others.",
        &[Pattern(REVISION_PATTERN)],
    ),
    parse: |text| number(text).map(Revision).map(Some),
    default: || None,
};

pub(crate) const FILTER: Field<SubjectFilter> = Field {
    parameter: Parameter::in_query(
        "filter",
        "Only these subjects. `*` stands for one part, and a final `>` for all remaining ones: `eu.>`. Spaces separate several filters.",
        &[
            Pattern(r"^[^\s\x00-\x1f\x7f-\x9f]+( [^\s\x00-\x1f\x7f-\x9f]+)*$"),
            MaxLength(Subject::MAX_LEN),
            DefaultText(">"),
        ],
    ),
    parse: filter,
    default: SubjectFilter::all,
};

/// [`FILTER`] for a route that must not select everything by default.
pub(crate) const EXPLICIT_FILTER: Field<Option<SubjectFilter>> = Field {
    parameter: FILTER.parameter,
    parse: |text| filter(text).map(Some),
    default: || None,
};

pub(crate) const TABLE: Field<StreamName> = Field {
    parameter: Parameter::in_query(
        "table",
        "The table. Default: `kv`.",
        &[Pattern(STREAM_PATTERN), DefaultText("kv")],
    ),
    parse: |text| StreamName::new(text).map_err(because),
    default: || StreamName::new(DEFAULT_TABLE).expect("a valid name"),
};

pub(crate) const TTL_MS: Field<Option<u64>> = Field {
    parameter: Parameter::in_query(
        "ttl",
        "The TTL of the key or session, such as `30s`.",
        &[Pattern(LIFETIME_PATTERN)],
    ),
    parse: |text| lifetime_ms(text).map(Some),
    default: || None,
};

pub(crate) const LEASE_TTL: Field<Duration> = Field {
    parameter: Parameter::in_query(
        "ttl",
        "The TTL of the lease, at most 365 days. Default: `15s`.",
        &[Pattern(LEASE_PATTERN)],
    ),
    parse: lifetime,
    default: || Duration::from_secs(15),
};

pub(crate) const WAITER: Field<Option<String>> = Field {
    parameter: Parameter::in_query(
        "waiter",
        "A random text that is the same in all requests of one wait.",
        &[],
    ),
    parse: |text| Ok(Some(text.to_owned())),
    default: || None,
};

pub(crate) const TICKET: Field<Option<u64>> = Field {
    parameter: Parameter::in_query(
        "ticket",
        "With `waiter`: the value of `ticket` from the last response.",
        &[Pattern(REVISION_PATTERN)],
    ),
    parse: |text| number(text).map(Some),
    default: || None,
};

pub(crate) const MAX_STALE: Field<Option<Duration>> = Field {
    parameter: Parameter::in_query(
        "max_stale",
        "Fail if the node has had no contact with the leader for longer than this, such as `5min`. Default: never, because old answers are \
         better than none.",
        &[Pattern(DURATION_PATTERN)],
    ),
    parse: |text| duration(text).map(Some),
    default: || None,
};

pub(crate) const PASSWORDS: Field<bool> = Field {
    parameter: Parameter::in_query(
        "passwords",
        "`shown`: endpoints have their user names and passwords. `hidden`: they have `***` in their place.",
        &[Choices(&["hidden", "shown"]), DefaultText("hidden")],
    ),
    parse: |text| choice(text, [("hidden", false), ("shown", true)]),
    default: || false,
};

pub(crate) fn position(text: &str) -> Result<Cursor, String> {
    Cursor::parse(text).ok_or_else(|| "is not a valid position; an example is 1.0-7".to_owned())
}

fn name_of_page(text: &str) -> Result<String, String> {
    if text.chars().count() > MAX_AFTER_LENGTH {
        return Err(format!(
            "is longer than {MAX_AFTER_LENGTH} characters; use the value of `next` from the previous page"
        ));
    }
    Ok(text.to_owned())
}

fn number(text: &str) -> Result<u64, String> {
    let Revision(number) = parse_revision(text).ok_or("must be a number")?;
    Ok(number)
}

fn positive_number(text: &str, max: u16) -> Result<u16, String> {
    match text.parse() {
        Ok(number) if (1..=max).contains(&number) => Ok(number),
        _ => Err(format!("must be a number from 1 to {max}")),
    }
}

fn prefix(text: &str) -> Result<String, String> {
    if text.chars().count() > Subject::MAX_LEN {
        return Err(format!("is longer than {} characters", Subject::MAX_LEN));
    }
    // No stored key has a space or an empty part, so such a prefix would select nothing.
    Ok(stored_prefix(text))
}

fn filter(text: &str) -> Result<SubjectFilter, String> {
    SubjectFilter::new(text).map_err(because)
}

fn time(text: &str) -> Result<Start, String> {
    Start::parse(text).map_err(|_| {
        "must be an age such as 10min, or a time such as 2026-12-24 or 2026-12-24T18:00:00Z"
            .to_owned()
    })
}

fn kind(text: &str) -> Result<String, String> {
    if !TimelineEntry::KINDS.contains(&text) {
        return Err(format!(
            "must be one of {}",
            TimelineEntry::KINDS.join(", ")
        ));
    }
    Ok(text.to_owned())
}

pub(super) fn duration(text: &str) -> Result<Duration, String> {
    if longest_number(text) > MAX_DURATION_DIGITS {
        return Err(format!(
            "must be a time such as 30s, with at most {MAX_DURATION_DIGITS} digits"
        ));
    }
    duration_text::parse(text).map_err(because)
}

fn lifetime(text: &str) -> Result<Duration, String> {
    let lifetime = duration(text)?;
    if lifetime.is_zero() {
        return Err("must not be zero".to_owned());
    }
    Ok(lifetime)
}

fn lifetime_ms(text: &str) -> Result<u64, String> {
    Ok(u64::try_from(lifetime(text)?.as_millis()).unwrap_or(u64::MAX))
}

pub(super) fn choice<T: Copy>(text: &str, choices: [(&str, T); 2]) -> Result<T, String> {
    match choices.iter().find(|(name, _)| *name == text) {
        Some((_, value)) => Ok(*value),
        None => Err(format!("must be `{}` or `{}`", choices[0].0, choices[1].0)),
    }
}
