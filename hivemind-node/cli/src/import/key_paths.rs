//! Translates rules for keys into protected paths and grants.
//!
//! A rule of Consul is about a text with which keys start, and can deny. A grant is about a path,
//! and only allows. It does not reach the protected paths below it, so these take the place of
//! `deny`. A closed table takes the place of a default that denies.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_core::wire::grants::{Grant, Grants, Right};
use hivemind_records::{ALL_KEYS, EXCEPTION};

use super::cluster::KEY_TABLE;
use super::consul::policy::{Access, NameRules, any_with_prefix};

/// Whether a grant and a protection can name this path.
fn is_path(path: &str) -> bool {
    path != ALL_KEYS && format!("read */kv/{path}").parse::<Grant>().is_ok()
}

/// Whether a key is this path, or below it. The empty path is the whole table.
fn covers(path: &str, key: &str) -> bool {
    path.is_empty()
        || key
            .strip_prefix(path)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Stands for the keys below a path that have no rule of their own.
fn any_below(path: &str) -> String {
    any_with_prefix(&folder(path))
}

fn folder(path: &str) -> String {
    if path.is_empty() {
        String::new()
    } else {
        format!("{path}/")
    }
}

/// Whether a path is an existing key without others below it.
fn is_single_key(keys: &BTreeSet<&str>, path: &str) -> bool {
    let folder = folder(path);
    keys.contains(path)
        && !keys
            .range(folder.as_str()..)
            .next()
            .is_some_and(|key| key.starts_with(&folder))
}

/// The paths that cover a key, the shortest first.
fn paths_to(key: &str) -> impl DoubleEndedIterator<Item = &str> {
    key.match_indices('/')
        .map(|(end, _)| &key[..end])
        .chain([key])
}

/// The longest protected path that covers a key. It is empty for a key that only the closed table
/// protects.
pub(super) fn guard<'k>(protected: &BTreeSet<String>, key: &'k str) -> Option<&'k str> {
    let longest = paths_to(key).rfind(|path| *path != ALL_KEYS && protected.contains(*path));
    longest.or_else(|| protected.contains(ALL_KEYS).then_some(""))
}

/// Whether a grant on a path covers a key.
fn reaches(protected: &BTreeSet<String>, path: &str, key: &str) -> bool {
    covers(path, key) && guard(protected, key).is_none_or(|guard| covers(guard, path))
}

/// Whether a grant on the table covers a key.
pub(super) fn is_open_to_hosts(protected: &BTreeSet<String>, key: &str) -> bool {
    let is_exception = |path| protected.contains(&format!("{EXCEPTION}{path}"));
    guard(protected, key).is_none_or(|guard| guard.is_empty() && paths_to(key).any(is_exception))
}

/// The marked paths that keep open in a closed table what needs no token. Grants could not do that:
/// those of a voter are fixed.
pub(super) fn exceptions(
    anonymous: &NameRules,
    protected: &BTreeSet<String>,
    keys: &BTreeSet<&str>,
) -> BTreeSet<String> {
    let paths = KeyGrants::new(anonymous, protected, keys)
        .by_path
        .into_keys();
    paths
        .filter(|path| !path.is_empty() && guard(protected, path) == Some(""))
        .map(|path| format!("{EXCEPTION}{path}"))
        .collect()
}

/// What the grants of a credential or host allow for a key.
pub(super) fn key_access(
    grants: &Grants,
    is_credential: bool,
    region: &str,
    protected: &BTreeSet<String>,
    key: &str,
) -> Access {
    let is_open = is_open_to_hosts(protected, key)
        || (is_credential && grants.allow(Right::Admin, region, KEY_TABLE));
    let has = |right| {
        let mut paths = grants
            .paths(right, region, KEY_TABLE)
            .map(|path| if path == ALL_KEYS { "" } else { path });
        (is_open && grants.allow(right, region, KEY_TABLE))
            || paths.any(|path| reaches(protected, path, key))
    };
    if has(Right::Write) {
        Access::Write
    } else if has(Right::Read) {
        Access::Read
    } else {
        Access::Deny
    }
}

/// Whether a key without a rule of its own needs a token.
fn denies_by_default(anonymous: &NameRules) -> bool {
    anonymous.access(&any_below("")) == Access::Deny
}

/// Whether a protection can cover a key that needs a token.
pub(super) fn can_close(anonymous: &NameRules, key: &str) -> bool {
    path_to_close(anonymous, key).is_some()
}

/// The path whose protection closes a key: the first directory that is closed to requests without a
/// token, so that new keys there are too. `None` if no path can name it.
fn path_to_close<'k>(anonymous: &NameRules, key: &'k str) -> Option<&'k str> {
    if denies_by_default(anonymous) {
        return Some(ALL_KEYS);
    }
    let mut longest = None;
    for path in paths_to(key).take_while(|path| is_path(path)) {
        longest = Some(path);
        if anonymous.access(&any_below(path)) == Access::Deny {
            break;
        }
    }
    longest
}

/// The paths that are closed to requests without a token, and the exceptions of tokens within
/// these.
pub(super) fn paths_to_protect(
    anonymous: &NameRules,
    tokens: &[&NameRules],
    keys: &BTreeSet<&str>,
) -> BTreeSet<String> {
    let is_closed = |key: &str| anonymous.access(key) == Access::Deny;
    let mut paths: BTreeSet<&str> = keys
        .iter()
        .filter(|key| is_closed(key))
        .filter_map(|key| path_to_close(anonymous, key))
        .collect();
    if denies_by_default(anonymous) {
        paths.insert(ALL_KEYS);
    }
    for rules in tokens.iter().chain([&anonymous]) {
        let prefixes = rules
            .prefixes
            .keys()
            .map(|prefix| (prefix, any_with_prefix(prefix)));
        for (name, sample) in prefixes
            .chain(rules.exact.keys().map(|key| (key, key.clone())))
            .filter(|(_, sample)| is_closed(sample))
        {
            let path = name.strip_suffix('/').unwrap_or(name);
            // An application may write its first key only after the move.
            paths.extend(path_to_close(anonymous, path));
            let parent = path.rsplit_once('/').map_or("", |(parent, _)| parent);
            if rules.access(&sample) < rules.access(&any_below(parent)) && is_path(path) {
                paths.insert(path);
            }
        }
    }
    paths.into_iter().map(str::to_owned).collect()
}

/// The grants that the rules of one token allow.
pub(super) struct KeyGrants<'a> {
    rules: &'a NameRules,
    protected: &'a BTreeSet<String>,
    keys: &'a BTreeSet<&'a str>,
    samples: Vec<String>,
    /// The empty path is the whole table.
    by_path: BTreeMap<String, Access>,
    /// The first path that got no grant because of [`Grants::MAX`].
    beyond_limit: Option<String>,
}

impl<'a> KeyGrants<'a> {
    /// If there are too many paths, directories have priority over single keys.
    pub(super) fn new(
        rules: &'a NameRules,
        protected: &'a BTreeSet<String>,
        keys: &'a BTreeSet<&'a str>,
    ) -> Self {
        let samples = rules.samples().collect();
        let mut grants = KeyGrants {
            rules,
            protected,
            keys,
            samples,
            by_path: BTreeMap::new(),
            beyond_limit: None,
        };
        // A directory is sorted before the paths below it, so it gets its grant first.
        let ranked = |path: String| (is_single_key(keys, &path), path);
        let mut waiting: BTreeSet<(bool, String)> = protected
            .iter()
            .cloned()
            .chain([String::new()])
            .map(ranked)
            .collect();
        for prefix in rules.prefixes.keys().filter(|prefix| !prefix.is_empty()) {
            match prefix.strip_suffix('/') {
                Some(path) => waiting.extend([ranked(path.to_owned())]),
                None => waiting.extend(
                    grants
                        .paths_with_prefix(prefix)
                        .chain([prefix.clone()])
                        .map(ranked),
                ),
            }
        }
        while let Some((_, path)) = waiting.pop_first() {
            if !path.is_empty() && !is_path(&path) {
                continue;
            }
            let allowed = grants.lowest_in(&path);
            if allowed > grants.access(&any_below(&path)) {
                if grants.by_path.len() == Grants::MAX {
                    grants.beyond_limit = Some(path);
                    break;
                }
                grants.by_path.insert(path.clone(), allowed);
            }
            // An exception below it prevents a grant on the whole path. Its neighbors can still
            // have one each.
            if allowed < rules.access(&any_below(&path)) {
                waiting.extend(grants.paths_with_prefix(&folder(&path)).map(ranked));
            }
        }
        grants
    }

    /// The grants as texts.
    pub(super) fn names(&self, region: &str) -> Vec<String> {
        let name = |(path, access): (&String, &Access)| {
            let on_table = format!("{} {region}/{KEY_TABLE}", access.name());
            match path.as_str() {
                "" if self.protected.contains(ALL_KEYS) => format!("{on_table}/{ALL_KEYS}"),
                "" => on_table,
                path => format!("{on_table}/{path}"),
            }
        };
        self.by_path.iter().map(name).collect()
    }

    /// The keys and directories that exist in the last directory of a prefix, and start with it.
    fn paths_with_prefix(&self, prefix: &str) -> impl Iterator<Item = String> {
        let keys = self
            .keys
            .iter()
            .skip_while(move |key| **key < prefix)
            .take_while(move |key| key.starts_with(prefix));
        let paths = keys.map(move |key| {
            key[prefix.len()..]
                .find('/')
                .map_or(*key, |end| &key[..prefix.len() + end])
        });
        paths.filter(|path| !path.is_empty()).map(str::to_owned)
    }

    /// What the rules allow for all keys that a grant on this path covers. Such a grant always
    /// includes the key with the name of the directory itself. That counts only if it exists or has
    /// a rule.
    fn lowest_in(&self, path: &str) -> Access {
        let samples = self
            .samples
            .iter()
            .map(String::as_str)
            .filter(|key| reaches(self.protected, path, key));
        let own_key = self.keys.get(path).copied();
        samples
            .chain(own_key)
            .map(|key| self.rules.access(key))
            .fold(self.rules.access(&any_below(path)), Access::min)
    }

    /// What the grants allow for a key.
    fn access(&self, key: &str) -> Access {
        self.by_path
            .iter()
            .filter(|(path, _)| reaches(self.protected, path, key))
            .map(|(_, access)| *access)
            .max()
            .unwrap_or_default()
    }

    /// The rules that allow more than the grants, each as a sentence.
    pub(super) fn losses(&self) -> Vec<String> {
        if let Some(path) = &self.beyond_limit {
            return vec![format!(
                "It lacks a grant for {path:?} and for all other paths that are not listed, because a credential has at most {} grants; \
                 narrow its policy, or move its keys into fewer first folders",
                Grants::MAX
            )];
        }
        let is_lost = |key: &str| self.access(key) < self.rules.access(key);
        let mut losses = Vec::new();
        let named_like_folders = self
            .protected
            .iter()
            .filter(|path| self.keys.contains(path.as_str()));
        let single_keys: BTreeSet<&String> =
            self.rules.exact.keys().chain(named_like_folders).collect();
        for key in single_keys.into_iter().filter(|key| is_lost(key)) {
            let access = self.rules.access(key);
            losses.push(format!(
                "It cannot {} the single key {key:?}, because a grant would also cover the keys below it",
                access.name()
            ));
        }
        let prefixes: BTreeSet<&str> = self.rules.all_prefixes().collect();
        let mut folders: BTreeSet<String> = self
            .protected
            .iter()
            .filter(|path| is_path(path))
            .map(|path| folder(path))
            .collect();
        folders.retain(|folder| !prefixes.contains(folder.as_str()));
        for prefix in prefixes
            .into_iter()
            .chain(folders.iter().map(String::as_str))
            .filter(|prefix| is_lost(&any_with_prefix(prefix)))
        {
            let access = self.rules.access(&any_with_prefix(prefix)).name();
            let reason = match prefix.strip_suffix('/') {
                None if !prefix.is_empty() => "a grant ends at a slash",
                Some(path) if !is_path(path) => {
                    "a path has at most 8 parts of 64 ASCII characters, without spaces"
                }
                _ => "a grant cannot leave out the keys for which the policy allows less",
            };
            losses.push(format!(
                "Of the keys that start with {prefix:?}, it can {access} only those in its grants, because {reason}"
            ));
        }
        losses
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAMES: [&str; 9] = [
        "", "a", "a/", "a/b", "a/b/", "a/bc", "a/b/c/", "ab/", "a b/",
    ];
    const KEYS: [&str; 7] = ["a/b", "a/b/c/d", "a/bc/d", "a/x", "ab/c", "a b/c", "z"];
    const LATER_KEYS: [&str; 7] = [
        "a/b/new",
        "a/b/c/new",
        "a/bcd",
        "a/new",
        "ab/new",
        "abc",
        "new/a",
    ];

    /// Each rule that can be made of the names.
    fn all_rules() -> Vec<(&'static str, bool, Access)> {
        let kinds = [true, false].into_iter().flat_map(|is_prefix| {
            [Access::Deny, Access::Read, Access::Write].map(|all| (is_prefix, all))
        });
        kinds
            .flat_map(|(is_prefix, access)| NAMES.map(|name| (name, is_prefix, access)))
            .collect()
    }

    #[test]
    fn beyond_the_limit_of_grants_folders_come_first_and_the_loss_is_named() {
        let single_keys: Vec<String> = (0..2 * Grants::MAX)
            .map(|number| format!("flat{number}"))
            .collect();
        let keys = single_keys
            .iter()
            .map(String::as_str)
            .chain(["shop/a"])
            .collect();
        let mut rules = NameRules::default();
        rules.add("flat", true, Access::Write);
        rules.add("shop/", true, Access::Write);
        let protected = paths_to_protect(&NameRules::default(), &[&rules], &keys);
        let grants = KeyGrants::new(&rules, &protected, &keys);
        assert_eq!(grants.by_path.len(), Grants::MAX);
        assert_eq!(grants.access("shop/a"), Access::Write);
        assert_eq!(grants.losses().len(), 1);
    }

    #[test]
    fn a_rule_for_all_keys_is_one_grant_and_a_default_that_denies_covers_later_keys() {
        let keys = BTreeSet::from(KEYS);
        let mut rules = NameRules::default();
        rules.add("", true, Access::Read);
        rules.add("a/b/c/", true, Access::Deny);
        let protected = paths_to_protect(&NameRules::default(), &[&rules], &keys);
        let names = KeyGrants::new(&rules, &protected, &keys).names("eu");
        assert_eq!(names, ["read eu/kv/*"]);
        let grants = Grants::new([names[0].parse().unwrap()]).unwrap();
        for key in KEYS.into_iter().chain(LATER_KEYS) {
            assert_eq!(
                key_access(&grants, true, "eu", &protected, key),
                rules.access(key),
                "{key}"
            );
            assert_eq!(
                key_access(&Grants::everything(), false, "eu", &protected, key),
                Access::Deny,
                "{key}"
            );
        }
    }

    #[test]
    fn keys_that_need_no_token_stay_open_to_hosts() {
        let keys = BTreeSet::from(KEYS);
        let mut anonymous = NameRules::default();
        anonymous.add("a/", true, Access::Read);
        anonymous.add("a/b/c/", true, Access::Deny);
        let mut protected = paths_to_protect(&anonymous, &[], &keys);
        protected.extend(exceptions(&anonymous, &protected, &keys));
        for key in KEYS.into_iter().chain(LATER_KEYS) {
            assert_eq!(
                is_open_to_hosts(&protected, key),
                anonymous.access(key) == Access::Read,
                "{key}"
            );
        }
    }

    #[test]
    fn grants_never_allow_more_than_the_rules_and_a_loss_is_named() {
        let keys = BTreeSet::from(KEYS);
        let mut open = NameRules::default();
        open.add("", true, Access::Read);
        for (first, second) in all_rules()
            .into_iter()
            .flat_map(|first| all_rules().into_iter().map(move |second| (first, second)))
        {
            let mut rules = NameRules::default();
            rules.add(first.0, first.1, first.2);
            rules.add(second.0, second.1, second.2);
            for anonymous in [&NameRules::default(), &open] {
                let protected = paths_to_protect(anonymous, &[&rules], &keys);
                let grants = KeyGrants::new(&rules, &protected, &keys);
                let has_losses = !grants.losses().is_empty();
                for key in KEYS.into_iter().chain(LATER_KEYS) {
                    assert!(
                        grants.access(key) <= rules.access(key),
                        "{first:?} {second:?} {key}: {:?}",
                        grants.by_path
                    );
                    assert!(
                        grants.access(key) == rules.access(key) || has_losses,
                        "{first:?} {second:?} {key}: {:?}",
                        grants.by_path
                    );
                }
            }
        }
    }
}
