//! Finds a token or credential by its label or the beginning of its id.

use crate::error::CliError;

/// The number of characters of an id in lists and messages.
const SHORT_ID_LENGTH: usize = 12;
/// Random ids often begin like a shorter label, such as `db`.
const MIN_ID_LENGTH: usize = 4;

/// The beginning of an id, for lists and messages.
pub(crate) fn short_id(id: &str) -> String {
    id.chars().take(SHORT_ID_LENGTH).collect()
}

/// What a command does with the item that it finds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Show,
    Change,
}

/// Finds the only item with the label `prefix`, or else the only one whose id starts with it.
/// `id_and_label` reads these from an item. `kind` is `token` or `credential`.
pub(crate) fn find_by_prefix<T>(
    items: Vec<T>,
    id_and_label: fn(&T) -> (&str, &str),
    prefix: &str,
    kind: &str,
    purpose: Purpose,
) -> Result<T, CliError> {
    let has_label = |item: &T| id_and_label(item).1 == prefix;
    let (mut matches, others): (Vec<T>, Vec<T>) = items.into_iter().partition(has_label);
    if matches.is_empty() {
        if purpose == Purpose::Change && prefix.len() < MIN_ID_LENGTH {
            return Err(CliError::Refused(format!(
                "no {kind} has the label {prefix:?}, and an id needs at least {MIN_ID_LENGTH} characters; list them with `hivemind {kind} list`"
            )));
        }
        matches = others;
        matches.retain(|item| !prefix.is_empty() && id_and_label(item).0.starts_with(prefix));
    }
    match (matches.pop(), matches.len()) {
        (Some(only), 0) => Ok(only),
        (None, _) => Err(CliError::Refused(format!(
            "no {kind} has the id or label {prefix:?}; list them with `hivemind {kind} list`"
        ))),
        (Some(last), others) => {
            let shown: Vec<String> = matches
                .iter()
                .chain([&last])
                .take(5)
                .map(id_and_label)
                .map(|(id, label)| format!("{} ({label})", short_id(id)))
                .collect();
            let more = if others >= 5 { ", …" } else { "" };
            let count = others + 1;
            Err(CliError::Refused(format!(
                "{count} {kind}s have the id or label {prefix:?}: {}{more}; pass the beginning of an id",
                shown.join(", ")
            )))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_takes_an_exact_label_first_and_no_short_id() {
        let find = |prefix| {
            let items = vec![("db0112", "one"), ("cafe34", "ca"), ("aa0056", "cafe")];
            find_by_prefix(
                items,
                |item| (item.0, item.1),
                prefix,
                "token",
                Purpose::Change,
            )
            .ok()
            .map(|(id, _)| id)
        };
        for (text, id) in [
            ("cafe", Some("aa0056")),
            ("ca", Some("cafe34")),
            ("db01", Some("db0112")),
            ("db0", None),
            ("db", None),
            ("", None),
        ] {
            assert_eq!(find(text), id, "{text}");
        }
    }

    #[test]
    fn a_prefix_must_match_exactly_one_id() {
        let find = |prefix| {
            let items = vec![("3f2a", "one"), ("3f9b", "two"), ("aa00", "three")];
            find_by_prefix(
                items,
                |item| (item.0, item.1),
                prefix,
                "token",
                Purpose::Show,
            )
        };
        assert_eq!(find("aa").unwrap().1, "three");
        assert_eq!(find("3f2a").unwrap().1, "one");
        assert_eq!(find("two").unwrap().0, "3f9b");
        let message = find("3f")
            .unwrap_err()
            .message()
            .unwrap_or_default()
            .to_owned();
        assert!(
            message.contains("3f2a (one), 3f9b (two)"),
            "the error lists the candidates: {message}"
        );
        for no_match in ["", "b"] {
            assert!(
                matches!(find(no_match), Err(CliError::Refused(_))),
                "{no_match:?}"
            );
        }
    }
}
