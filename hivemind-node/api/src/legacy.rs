//! The names that version 96024b3 had for JSON fields, their values, server-sent events and
//! metrics.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use hivemind_sections::{
    DnsRecord, DnsSection, HostSection, RecordData, Section as _, Service, ServiceSection,
};
use http::HeaderName;
use serde_json::{Map, Value, json};

/// In a request: the client wants only today's names. In its response: other clients get the former names too.
pub const NAMES: HeaderName = HeaderName::from_static("hivemind-names");

/// Fields: today's name, the former one, and another field that an object must have for the former one to apply.
const FIELDS: &[(&str, &str, Option<&str>)] = &[
    ("cluster_id", "cluster", None),
    ("count", "configs", Some("complete")),
    ("created_index", "created", None),
    ("current", "present", None),
    ("discarded", "forgotten", None),
    ("dropped_frames", "junk", None),
    ("entries", "history", Some("observed_by")),
    ("error", "failing", Some("applied")),
    ("expires", "until", Some("renewal_overdue")),
    ("expires_ms", "until_ms", Some("renewal_overdue")),
    ("is_leader", "leads", None),
    ("issued_own_certificate", "shown", None),
    ("joined_index", "joined", None),
    ("key_holders", "holders", None),
    ("leader_last_contact_ms", "leader_heard_ms", Some("term")),
    ("member_id", "node", None),
    ("observed_by", "observer", None),
    ("observed_since_ms", "since_ms", None),
    ("outcome", "stage", None),
    ("own_config_seq", "own_seq", None),
    ("public_key", "key", None),
    ("reason", "why", Some("until")),
    ("renewal_overdue", "late", None),
    ("replaces", "supersedes", None),
    ("reporter", "observer", None),
    ("reporters", "observers", None),
    ("subscribes", "consumes", Some("applied")),
    ("unsupported_by", "lacking", None),
    ("uses_left", "uses", None),
    ("voter_override", "wish", None),
    ("voting_status", "part", None),
];

/// Values: the field, today's value, and the former one. Events and history entries have no space
/// for both.
const VALUES: &[(&str, &str, &str)] = &[
    ("kind", "failure_reported", "accused"),
    ("reason", "requested", "asked"),
    ("stage", "dry_run", "possible"),
    ("type", "addresses_changed", "addresses"),
    ("type", "ca_announced", "authority_announced"),
    ("type", "ca_key_held", "authority_held"),
    ("type", "ca_retired", "authority_retired"),
    ("type", "feature_enabled", "feature_on"),
    ("type", "member_updated", "features"),
    ("type", "neighborhood_split", "split"),
    ("type", "neighborhoods_merged", "merged"),
    ("type", "voting_status_changed", "voter"),
    ("wish", "always", "vote"),
    ("wish", "never", "abstain"),
];

/// Server-sent events: today's name, and the former one.
const STREAM_EVENTS: [(&str, &str); 2] = [("removed", "gone"), ("synced", "state")];

/// Metrics: today's name, and the former one.
const METRICS: [(&str, &str); 5] = [
    ("hivemind_configs", "hivemind_configs_held"),
    (
        "hivemind_dropped_frames_total",
        "hivemind_junk_frames_total",
    ),
    (
        "hivemind_http_rejected_connections_total",
        "hivemind_http_handshake_failures_total",
    ),
    (
        "hivemind_http_responses_total",
        "hivemind_http_answers_total",
    ),
    (
        "hivemind_leader_last_contact_seconds",
        "hivemind_leader_heard_seconds",
    ),
];

/// Values of the label `reason`: the metric, today's value, and the former one.
const REASONS: [(&str, &str, &str); 4] = [
    (
        "hivemind_http_handshake_failures_total",
        "plaintext",
        "plain",
    ),
    ("hivemind_http_handshake_failures_total", "timeout", "slow"),
    (
        "hivemind_transport_refused_connections_total",
        "other_ca",
        "other_authority",
    ),
    (
        "hivemind_transport_refused_connections_total",
        "self_connection",
        "own",
    ),
];

/// Adds the former names to the response of an operation that the old version had.
pub fn add_to_json(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(add_to_json),
        Value::Object(object) => {
            // `json` is the content of a section, which belongs to its publisher.
            object
                .iter_mut()
                .filter(|(name, _)| *name != "json")
                .for_each(|(_, inner)| add_to_json(inner));
            add_to_object(object);
        }
        _ => {}
    }
}

fn add_to_object(object: &mut Map<String, Value>) {
    let text = |name: &str| object.get(name).and_then(Value::as_str);
    let applies = |(_, _, other): &&(&str, &str, Option<&str>)| {
        other.is_none_or(|other| object.contains_key(other))
    };
    let renamed = FIELDS
        .iter()
        .filter(applies)
        .filter_map(|(name, former, _)| Some((*former, object.get(*name)?.clone())));
    let mut added: Vec<(&str, Value)> = renamed.collect();
    // Only the id of a member has a dot.
    added.extend(
        text("id")
            .filter(|id| id.contains('.'))
            .map(|id| ("node", id.into())),
    );
    added.extend(
        text("token")
            .filter(|token| token.starts_with("hm1-"))
            .map(|line| ("line", line.into())),
    );
    if text("kind") == Some("committed") {
        added.extend(
            text("position")
                .and_then(|position| position.rsplit('-').next()?.parse::<u64>().ok())
                .map(|index| ("index", index.into())),
        );
    }
    if object.contains_key("complete")
        && let Some(Value::Array(hosts)) = object.get("hosts")
    {
        added.push((
            "admitted",
            hosts
                .iter()
                .filter(|host| host["member"] == false)
                .cloned()
                .collect(),
        ));
    }
    if let Some(kind) = text("kind")
        && (object.contains_key("json") || object.contains_key("base64"))
    {
        added.extend(section_content(kind, object));
    }
    // These were always present: a node that has never heard a leader, and a service outside the
    // cluster.
    added.extend(
        object
            .contains_key("own_config_seq")
            .then(|| ("leader_heard_ms", 0.into())),
    );
    added.extend(
        object
            .contains_key("served")
            .then(|| ("node", "0.0".into())),
    );
    for (name, value) in added {
        object.entry(name).or_insert(value);
    }
    // Elsewhere, a reason is the free text of an operator.
    let has_left = object.get("type").is_some_and(|kind| kind == "left");
    for (name, today, former) in VALUES
        .iter()
        .filter(|(name, ..)| *name != "reason" || has_left)
    {
        if let Some(value) = object.get_mut(*name).filter(|value| **value == **today) {
            *value = (*former).into();
        }
    }
}

/// The content of a section as lines of text, or as Base64.
fn section_content(kind: &str, object: &Map<String, Value>) -> [(&'static str, Value); 2] {
    let body = object.get("json").map(Value::to_string).unwrap_or_default();
    let body = body.as_bytes();
    let known = match kind {
        HostSection::KIND => HostSection::decode(body)
            .ok()
            .map(|host| ("addresses", json!(host.addresses))),
        ServiceSection::KIND => ServiceSection::decode(body)
            .ok()
            .map(|it| ("services", it.services.iter().map(service_line).collect())),
        DnsSection::KIND => DnsSection::decode(body)
            .ok()
            .map(|it| ("records", it.records.iter().map(record_line).collect())),
        _ => None,
    };
    let encoded = || {
        object
            .get("base64")
            .cloned()
            .unwrap_or_else(|| BASE64_STANDARD.encode(body).into())
    };
    known.map_or_else(
        || [("encoding", "base64".into()), ("body", encoded())],
        |content| [("encoding", kind.into()), content],
    )
}

fn service_line(service: &Service) -> String {
    service
        .tags
        .iter()
        .fold(format!("{} {}", service.name, service.port), |line, tag| {
            format!("{line} {tag}")
        })
}

fn record_line(record: &DnsRecord) -> String {
    let data = match &record.data {
        RecordData::A(address) => address.to_string(),
        RecordData::Aaaa(address) => address.to_string(),
        RecordData::Cname(target) | RecordData::Ptr(target) => target.clone(),
        RecordData::Txt(texts) => texts
            .iter()
            .map(|text| quoted(text))
            .collect::<Vec<_>>()
            .join(" "),
        RecordData::Srv {
            priority,
            weight,
            port,
            target,
        } => format!("{priority} {weight} {port} {target}"),
        RecordData::Mx {
            preference,
            exchange,
        } => format!("{preference} {exchange}"),
    };
    format!(
        "{} {} {} {data}",
        record.name,
        record.ttl,
        record.data.type_name()
    )
}

/// A character string as in a zone file (RFC 1035 section 5.1).
fn quoted(text: &[u8]) -> String {
    let escaped = |byte: &u8| match *byte {
        b'"' | b'\\' => format!("\\{}", char::from(*byte)),
        b' '..=b'~' => char::from(*byte).to_string(),
        _ => format!("\\{byte:03}"),
    };
    format!("\"{}\"", text.iter().map(escaped).collect::<String>())
}

/// Adds the former names to one server-sent event. An event with a former name is sent under both names.
pub fn add_to_event(event: &str) -> Option<String> {
    let (head, data) = event.split_once("\ndata: ")?;
    let mut data: Value = serde_json::from_str(data).ok()?;
    add_to_json(&mut data);
    let event = format!("{head}\ndata: {data}\n\n");
    let renamed = |(today, former): &(&str, &str)| {
        Some(format!(
            "event: {former}\n{}",
            event.strip_prefix(&format!("event: {today}\n"))?
        ))
    };
    let copy = STREAM_EVENTS.iter().find_map(renamed).unwrap_or_default();
    Some(event + &copy)
}

/// Adds the former metrics to the text for Prometheus.
pub fn add_to_metrics(text: &str) -> String {
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    for (today, former) in METRICS {
        let name_of = |line: &'_ str| {
            line.trim_start_matches("# HELP ")
                .trim_start_matches("# TYPE ")
                .split([' ', '{'])
                .next()
                == Some(today)
        };
        lines.extend(
            text.lines()
                .filter(|line| name_of(line))
                .map(|line| line.replacen(today, former, 1)),
        );
    }
    let mut all = String::new();
    for line in lines {
        let renamed = |(metric, today, former): &(&str, &str, &str)| {
            Some(format!(
                "{metric}{{reason=\"{former}\"{}",
                line.strip_prefix(&format!("{metric}{{reason=\"{today}\""))?
            ))
        };
        // A sum over all reasons must not count twice, so the former value replaces today's.
        all += &REASONS.iter().find_map(renamed).unwrap_or(line);
        all.push('\n');
    }
    all
}
