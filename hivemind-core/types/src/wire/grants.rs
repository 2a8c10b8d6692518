//! Permissions on the records of regions.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use thiserror::Error;

/// What a credential permits. Each permission includes the previous ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Right {
    /// Read all data.
    Read,
    /// Report the health of services, and make dry runs of changes. In a [`Grant`]: change records
    /// and consumers, and create streams.
    Write,
    /// Manage members, voters, tokens and credentials. In a [`Grant`]: delete streams.
    Admin,
}

impl Right {
    const ALL: [Right; 3] = [Right::Read, Right::Write, Right::Admin];

    /// The name of the permission in settings and messages.
    pub fn name(self) -> &'static str {
        match self {
            Right::Read => "read",
            Right::Write => "write",
            Right::Admin => "admin",
        }
    }
}

impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A permission on the streams of regions: `write global/orders`. `*` stands for all regions, or
/// all streams. A table is a stream too.
///
/// With the feature `sessions`, there are two more forms. `write global/kv/shop` is about the key
/// `shop` and all below it. `register web` permits the registration of this service on any host.
///
/// With the feature `v0-1-3`, `append global/engine/aurora` only permits new records in the log
/// `engine`, with the subject `aurora` or one that begins with `aurora.`. Without the last part, it
/// permits all subjects. `read global/kv/*` is about all keys outside protected paths, also if the
/// table is closed. `register web-*` permits the services with this prefix, and
/// `register service/*` all services. Unlike `register *`, these permit nothing that concerns a
/// whole host. `write global/registry/srv/*` is about the instances of all services in the
/// registry, without locks and webhooks.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Grant {
    region: Pattern,
    stream: Pattern,
    right: Right,
}

/// The name of a region or stream, or `*` for all. A path can follow the name of a table.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
struct Pattern(Arc<str>);

/// The text is not a valid [`Grant`]. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("`{}` is not a grant; {}", text.escape_debug(), advice_for(text))]
pub struct GrantError {
    /// The text.
    text: String,
}

fn advice_for(text: &str) -> &'static str {
    if text.starts_with("append") {
        "write a log and the first tokens of its subjects, without a wildcard or a final dot, for example `append global/engine/aurora`"
    } else if text.starts_with("register") {
        "write a service in lower case, for example `register web`, `register web-*` for a prefix, or `register service/*` for all"
    } else {
        "write a right and a stream, for example `write global/orders`, `read global/kv/shop` for a path, or `read */*` for all streams"
    }
}

impl Pattern {
    const ALL: &str = "*";
    /// The maximum length of a name.
    const MAX_LEN: usize = 64;

    /// Takes the place of the region in a grant to register a service. No region has this name.
    const REGISTER: &str = ":register";
    /// Precedes the region in a grant to append. The result matches no region, so the grant gives
    /// none of the other permissions.
    const APPEND: &str = ":append:";

    /// Takes the place of the service in a grant for all services. `*` alone includes the whole
    /// host.
    const ALL_SERVICES: &str = "service/*";

    /// The instances of all services in the registry.
    const ALL_INSTANCES: &str = "registry/srv/*";

    /// A name, followed by `end`.
    fn with_wildcard(text: &str, end: &str) -> Option<Self> {
        let name = text.strip_suffix(end).filter(|name| *name != Self::ALL)?;
        Pattern::new(name).map(|_| Pattern(text.into()))
    }

    /// The services in a grant to register.
    fn services(text: &str) -> Option<Self> {
        if text == Self::ALL_SERVICES {
            return Some(Pattern(text.into()));
        }
        // No label starts with these, so such a prefix would permit nothing.
        if text.starts_with(['-', '_']) {
            return Pattern::new(text);
        }
        Pattern::new(text).or_else(|| Pattern::with_wildcard(text, "*"))
    }

    /// A stream, a path in a table, or all its keys.
    fn records(text: &str) -> Option<Self> {
        if text == Self::ALL_INSTANCES {
            return Some(Pattern(text.into()));
        }
        Pattern::decode(text).or_else(|| Pattern::with_wildcard(text, "/*"))
    }

    /// What precedes a final wildcard. `None` for `*` alone.
    fn prefix(&self) -> Option<&str> {
        self.0.strip_suffix('*').filter(|prefix| !prefix.is_empty())
    }

    /// Any form without a [prefix](Self::prefix).
    fn decode(text: &str) -> Option<Self> {
        let is_part = |part: &str| {
            (1..=64).contains(&part.len())
                && part
                    .chars()
                    .all(|c| c.is_ascii_graphic() && !matches!(c, '*' | '>'))
        };
        match text.split_once('/') {
            Some((table, path)) if path.split('/').count() <= 8 && text.split('/').all(is_part) => {
                Pattern::new(table).map(|_| Pattern(text.into()))
            }
            _ if text == Self::REGISTER => Some(Pattern(text.into())),
            _ => Pattern::new(text.strip_prefix(Self::APPEND).unwrap_or(text))
                .map(|_| Pattern(text.into())),
        }
    }

    fn new(text: &str) -> Option<Self> {
        let is_name = || {
            text.bytes()
                .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_'))
        };
        let is_valid =
            text == Self::ALL || ((1..=Self::MAX_LEN).contains(&text.len()) && is_name());
        is_valid.then(|| Pattern(text.into()))
    }

    fn matches(&self, name: &str) -> bool {
        &*self.0 == Self::ALL || &*self.0 == name
    }
}

impl TryFrom<String> for Pattern {
    type Error = GrantError;

    fn try_from(text: String) -> Result<Self, GrantError> {
        Pattern::records(&text)
            .or_else(|| Pattern::services(&text))
            .ok_or(GrantError { text })
    }
}

impl From<Pattern> for String {
    fn from(pattern: Pattern) -> String {
        pattern.0.as_ref().into()
    }
}

/// Where a grant permits appending. The region and the log can be `*`.
#[derive(Clone, Copy)]
struct AppendScope<'a> {
    region: &'a str,
    log: &'a str,
    /// The first tokens of the subjects, in the form of a path. Empty for all subjects.
    prefix: &'a str,
}

impl<'a> AppendScope<'a> {
    fn tokens(self) -> impl Iterator<Item = &'a str> {
        self.prefix.split_terminator('/')
    }

    fn has_log(self, region: &str, log: &str) -> bool {
        [region, Pattern::ALL].contains(&self.region) && [log, Pattern::ALL].contains(&self.log)
    }

    fn has_subject<'t>(self, mut tokens: impl Iterator<Item = &'t str>) -> bool {
        self.tokens().all(|own| tokens.next() == Some(own))
    }

    fn includes(self, other: AppendScope<'_>) -> bool {
        self.has_log(other.region, other.log) && self.has_subject(other.tokens())
    }
}

impl Grant {
    /// A permission on one stream.
    pub fn new(right: Right, region: &str, stream: &str) -> Self {
        Grant {
            region: Pattern(region.into()),
            stream: Pattern(stream.into()),
            right,
        }
    }

    /// A permission on all streams of all regions.
    pub fn on_everything(right: Right) -> Self {
        Grant::new(right, Pattern::ALL, Pattern::ALL)
    }

    /// The same grant with no more than this permission.
    #[must_use]
    pub fn at_most(&self, right: Right) -> Self {
        Grant {
            right: self.right.min(right),
            ..self.clone()
        }
    }

    /// Whether it is about a path in a table.
    pub fn has_path(&self) -> bool {
        self.stream.0.contains('/') && !self.only_appends() && !self.registers()
    }

    fn registers(&self) -> bool {
        &*self.region.0 == Pattern::REGISTER
    }

    /// Whether it permits the registration of a service with this label by its prefix.
    fn has_prefix_of(&self, label: &str) -> bool {
        let Some(prefix) = self.stream.prefix() else {
            return false;
        };
        self.registers()
            && (&*self.stream.0 == Pattern::ALL_SERVICES
                || label.starts_with(&prefix.replace('_', "-")))
    }

    /// Whether it has the form `append …`.
    pub fn only_appends(&self) -> bool {
        self.region.0.starts_with(Pattern::APPEND)
    }

    fn append_scope(&self) -> Option<AppendScope<'_>> {
        let region = self.region.0.strip_prefix(Pattern::APPEND)?;
        let (log, prefix) = self
            .stream
            .0
            .split_once('/')
            .unwrap_or((&*self.stream.0, ""));
        Some(AppendScope {
            region,
            log,
            prefix,
        })
    }

    /// `scope` is a log, and perhaps a slash and the first tokens of subjects.
    fn parse_append(region: &Pattern, scope: &str) -> Option<Self> {
        let stream = match scope.split_once('/') {
            Some((_, prefix)) if prefix.contains('/') => return None,
            Some((log, prefix)) => Pattern::decode(&format!("{log}/{}", prefix.replace('.', "/")))?,
            None => Pattern::new(scope)?,
        };
        Some(Grant::new(
            Right::Write,
            &format!("{}{}", Pattern::APPEND, region.0),
            &stream.0,
        ))
    }

    fn allows(&self, right: Right, region: &str, stream: &str) -> bool {
        self.right >= right && self.region.matches(region) && self.stream.matches(stream)
    }

    fn includes(&self, other: &Grant) -> bool {
        if let Some(wanted) = other.append_scope() {
            return self.allows(Right::Write, wanted.region, wanted.log)
                || self.append_scope().is_some_and(|own| own.includes(wanted));
        }
        let wanted = &*other.stream.0;
        let has_scope = if other.registers() {
            let is_for_all = [Pattern::ALL, Pattern::ALL_SERVICES].contains(&wanted);
            self.registers()
                && (self.stream.matches(wanted) || (!is_for_all && self.has_prefix_of(wanted)))
        } else {
            let folder = self.stream.0.trim_end_matches("/*");
            // Each path below `srv` can have a lock.
            let is_parent = &*self.stream.0 != Pattern::ALL_INSTANCES
                && wanted
                    .strip_prefix(folder)
                    .is_some_and(|rest| rest.starts_with('/'));
            self.region.matches(&other.region.0) && (is_parent || self.stream.matches(wanted))
        };
        self.right >= other.right && has_scope
    }
}

impl FromStr for Grant {
    type Err = GrantError;

    fn from_str(text: &str) -> Result<Self, GrantError> {
        let parsed = || {
            let (right, scope) = text.split_once(' ')?;
            if right == "register" {
                return Pattern::services(scope)
                    .map(|_| Grant::new(Right::Write, Pattern::REGISTER, scope));
            }
            let (region, stream) = scope
                .split_once('/')
                .filter(|(_, stream)| !stream.starts_with(':'))?;
            let region = Pattern::new(region)?;
            if right == "append" {
                return Grant::parse_append(&region, stream);
            }
            let right = Right::ALL.into_iter().find(|known| known.name() == right)?;
            Some(Grant {
                region,
                stream: Pattern::records(stream)?,
                right,
            })
        };
        parsed().ok_or_else(|| GrantError {
            text: text.chars().take(2 * Pattern::MAX_LEN).collect(),
        })
    }
}

impl fmt::Display for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.registers() {
            return write!(f, "register {}", self.stream.0);
        }
        if let Some(AppendScope {
            region,
            log,
            prefix,
        }) = self.append_scope()
        {
            let slash = if prefix.is_empty() { "" } else { "/" };
            return write!(
                f,
                "append {region}/{log}{slash}{}",
                prefix.replace('/', ".")
            );
        }
        write!(f, "{} {}/{}", self.right, self.region.0, self.stream.0)
    }
}

impl fmt::Debug for Grant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// The grants of a credential or host, at most [`Grants::MAX`]. Clones share memory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Vec<Grant>", into = "Vec<Grant>")]
pub struct Grants(Arc<[Grant]>);

/// There are too many grants. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("{count} grants are too many; the limit is {}", Grants::MAX)]
pub struct TooManyGrants {
    /// Their number.
    count: usize,
}

impl Grants {
    /// The maximum number.
    pub const MAX: usize = 64;

    /// Collects grants, in any order.
    ///
    /// # Errors
    /// [`TooManyGrants`].
    pub fn new(grants: impl IntoIterator<Item = Grant>) -> Result<Self, TooManyGrants> {
        let mut grants: Vec<Grant> = grants.into_iter().collect();
        grants.sort_unstable();
        grants.dedup();
        if grants.len() > Self::MAX {
            Err(TooManyGrants {
                count: grants.len(),
            })
        } else {
            Ok(Grants(grants.into()))
        }
    }

    /// All permissions on everything.
    pub fn everything() -> Self {
        Grants::on_everything(Right::Admin)
    }

    /// A permission on all streams of all regions.
    pub fn on_everything(right: Right) -> Self {
        Grants(Arc::new([Grant::on_everything(right)]))
    }

    /// The grants, sorted by region and stream.
    pub fn iter(&self) -> impl Iterator<Item = &Grant> {
        self.0.iter()
    }

    /// The grants as texts.
    pub fn names(&self) -> Vec<String> {
        self.iter().map(ToString::to_string).collect()
    }

    /// The paths in a table on which a grant includes this permission. `*` stands for all keys.
    pub fn paths<'a>(
        &'a self,
        right: Right,
        region: &str,
        table: &str,
    ) -> impl Iterator<Item = &'a str> {
        self.in_region(right, region)
            .filter_map(move |grant| grant.stream.0.strip_prefix(table)?.strip_prefix('/'))
    }

    /// The grants that include this permission on anything in a region.
    pub fn in_region<'a>(&'a self, right: Right, region: &str) -> impl Iterator<Item = &'a Grant> {
        self.iter()
            .filter(move |grant| grant.right >= right && grant.region.matches(region))
    }

    /// Whether a grant names this service, or is `register *`. `*` asks for the whole host.
    pub fn allow_registration(&self, service: &str) -> bool {
        self.iter().any(|grant| {
            grant.registers() && grant.stream.prefix().is_none() && grant.stream.matches(service)
        })
    }

    /// Whether any grant permits the registration of a service, which has this name as it was
    /// written, and this label in DNS.
    pub fn allow_service(&self, name: &str, label: &str) -> bool {
        // A prefix counts only for the label: the name `web-` is the service `web`.
        let has_prefix = self.iter().any(|grant| grant.has_prefix_of(label));
        has_prefix
            || self.allow_registration(label)
            || self.allow_registration(&name.to_ascii_lowercase())
    }

    fn append_scopes(&self) -> impl Iterator<Item = AppendScope<'_>> {
        // `at_most` can take the permission away.
        self.iter()
            .filter(|grant| grant.right >= Right::Write)
            .filter_map(Grant::append_scope)
    }

    /// Whether a grant of the form `append …` is about this log, and no other one permits writing
    /// to it.
    pub fn only_append_to(&self, region: &str, log: &str) -> bool {
        self.append_scopes().any(|scope| scope.has_log(region, log))
            && !self.allow(Right::Write, region, log)
    }

    /// Whether a grant of the form `append …` permits a record with this subject.
    pub fn allow_append(&self, region: &str, log: &str, subject: &str) -> bool {
        self.append_scopes()
            .any(|scope| scope.has_log(region, log) && scope.has_subject(subject.split('.')))
    }

    /// Whether a grant is about this stream by its name, and not through `*`.
    pub fn name_stream(&self, region: &str, stream: &str) -> bool {
        self.in_region(Right::Read, region)
            .any(|grant| &*grant.stream.0 == stream)
    }

    /// Whether these grants allow all that the others do, if nothing is protected.
    pub fn include(&self, others: &Grants) -> bool {
        others
            .iter()
            .all(|other| self.iter().any(|grant| grant.includes(other)))
    }

    /// Whether a grant only appends, or names the prefix of a service.
    pub(crate) fn has_append_or_prefix(&self) -> bool {
        self.iter()
            .any(|grant| grant.only_appends() || grant.stream.prefix().is_some())
    }

    /// Whether a grant names more than a region and a stream.
    pub(crate) fn has_path(&self) -> bool {
        self.iter().any(|grant| {
            Pattern::new(&grant.region.0)
                .and(Pattern::new(&grant.stream.0))
                .is_none()
        })
    }

    /// Whether one of the grants includes a permission on a stream.
    pub fn allow(&self, right: Right, region: &str, stream: &str) -> bool {
        self.iter().any(|grant| grant.allows(right, region, stream))
    }
}

impl TryFrom<Vec<Grant>> for Grants {
    type Error = TooManyGrants;

    fn try_from(grants: Vec<Grant>) -> Result<Self, TooManyGrants> {
        Grants::new(grants)
    }
}

impl From<Grants> for Vec<Grant> {
    fn from(grants: Grants) -> Vec<Grant> {
        grants.0.to_vec()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::codec;

    fn grants(texts: &[&str]) -> Grants {
        Grants::new(
            texts
                .iter()
                .map(|text| text.parse().expect("a valid grant")),
        )
        .expect("few grants")
    }

    #[test]
    fn each_right_includes_the_previous_ones() {
        assert!(Right::Read < Right::Write && Right::Write < Right::Admin);
        let grants = grants(&["write global/orders"]);
        assert!(
            grants.allow(Right::Read, "global", "orders")
                && grants.allow(Right::Write, "global", "orders")
        );
        assert!(!grants.allow(Right::Admin, "global", "orders"));
    }

    #[test]
    fn a_grant_is_about_one_stream_unless_it_has_a_wildcard() {
        let some = grants(&["write global/orders", "read eu/*", "read */kv"]);
        assert!(
            !some.allow(Right::Read, "global", "orders2")
                && !some.allow(Right::Read, "us", "orders")
        );
        assert!(
            some.allow(Right::Read, "eu", "orders") && !some.allow(Right::Write, "eu", "orders")
        );
        assert!(some.allow(Right::Read, "us", "kv"));
        assert!(!Grants::default().allow(Right::Read, "global", "kv"));
        assert!(Grants::on_everything(Right::Admin).allow(Right::Admin, "us", "orders"));
    }

    #[test]
    fn a_grant_to_append_covers_whole_tokens_and_gives_no_other_right() {
        let ship = grants(&["append */engine/aurora"]);
        assert_eq!(
            grants(&["append eu/a", "append eu/a/b.c"]).names(),
            ["append eu/a", "append eu/a/b.c"]
        );
        assert_eq!(
            codec::decode::<Grants, 100>(&codec::encode(&ship)).unwrap(),
            ship
        );
        let subjects = [
            "aurora",
            "aurora.speed",
            "aurora2.speed",
            "aurora/x",
            "x.aurora",
        ];
        assert_eq!(
            subjects.map(|subject| ship.allow_append("eu", "engine", subject)),
            [true, true, false, false, false]
        );
        assert!(!ship.allow_append("eu", "engine2", "aurora"));
        assert_eq!(
            grants(&["append */*"]).in_region(Right::Read, "eu").count(),
            0
        );

        for wider in ["write */engine", "append */*", "append */engine"] {
            assert!(
                grants(&[wider]).include(&ship) && !ship.include(&grants(&[wider])),
                "{wider}"
            );
        }
        for other in [
            "read */*",
            "write eu/*",
            "write */engine/aurora",
            "append */engine/aurora.speed",
            "register *",
        ] {
            assert!(!grants(&[other]).include(&ship), "{other}");
        }
    }

    #[test]
    fn a_final_wildcard_needs_the_feature_and_gives_nothing_of_a_host() {
        for text in [
            "read eu/kv/*",
            "write global/registry/srv/*",
            "register web_*",
            "register service/*",
        ] {
            let one = grants(&[text]);
            assert_eq!(
                codec::decode::<Grants, 100>(&codec::encode(&one))
                    .unwrap()
                    .names(),
                [text]
            );
            assert!(one.has_append_or_prefix());
            assert!(
                !one.allow_registration("*") && !one.include(&grants(&["register *"])),
                "{text}"
            );
        }
        let web = grants(&["register web-*"]);
        let all = grants(&["register service/*"]);
        assert!(web.allow_service("Web_1", "web-1") && all.allow_service("db", "db"));
        assert!(!web.allow_service("web-", "web") && !web.allow_service("web-*", "web"));
        assert!(
            all.include(&web)
                && !grants(&["register service", "register s*", "admin */*"]).include(&all)
        );
        assert!(!grants(&["write eu/service/*"]).allow_service("db", "db"));
    }

    #[test]
    fn texts_that_are_not_grants_are_refused() {
        for text in [
            "",
            "read",
            "read global",
            "read /kv",
            "read global/",
            "own */*",
            "Read */*",
            "read  */*",
            "read */*/*",
            "read eu*/kv",
            "read */K",
            "read eu/k*",
            "read eu/kv/a/*",
            "register **",
            "register -*",
            "register web/*",
            "register *-web",
            "append global/engine/*",
            "read global/:append:kv",
            "write :append:global/engine",
            "append global",
            "append global/engine.aurora",
            "append global/engine/aurora/speed",
            "append global/engine/",
            "append global/engine/aurora.",
            "append global/engine/aurora.>",
            "append global/engine/aurora*",
        ] {
            assert!(text.parse::<Grant>().is_err(), "{text:?}");
        }
        assert!(
            format!("read global/{}", "a".repeat(65))
                .parse::<Grant>()
                .is_err()
        );
        assert_eq!(
            "read */*"
                .parse::<Grant>()
                .map(|grant| grant.to_string())
                .as_deref(),
            Ok("read */*")
        );
    }

    #[test]
    fn the_number_of_grants_is_limited() {
        let many = |count| {
            (0..count).map(|number| Grant::new(Right::Read, "global", &format!("s{number}")))
        };
        assert!(Grants::new(many(Grants::MAX)).is_ok());
        assert_eq!(
            Grants::new(many(Grants::MAX + 1)),
            Err(TooManyGrants { count: 65 })
        );
        assert_eq!(grants(&["read */*", "read */*"]).iter().count(), 1);
    }
}
