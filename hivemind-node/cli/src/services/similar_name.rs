//! Suggests the published name that a user has probably meant.

use std::collections::BTreeSet;

use hivemind_sections::spelling::closest_match;

/// `None` if the name itself is known, or none is similar.
pub(super) fn similar_name<'a>(name: &str, known: &'a BTreeSet<String>) -> Option<&'a str> {
    if known.contains(name) {
        return None;
    }
    let known = || known.iter().map(String::as_str);
    // All names end alike, so the first label decides. Otherwise, `db.service.hive` would be close
    // to `web.service.hive`.
    let own = first_label(name);
    let alike = || known().filter(|other| closest_match(own, [first_label(other)]).is_some());
    let without_tag =
        || known().find(|other| name.split_once('.').is_some_and(|(_, rest)| rest == *other));
    let in_other_zone = || {
        alike().min_by_key(|other| {
            (
                first_label(other) != own,
                !other.contains(".service."),
                other.len(),
            )
        })
    };
    closest_match(name, alike())
        .or_else(without_tag)
        .or_else(in_other_zone)
}

fn first_label(name: &str) -> &str {
    name.split('.').next().unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typing_error_a_wrong_zone_and_an_unknown_tag_lead_to_the_published_name() {
        let known = BTreeSet::from(
            ["web.service.hive", "web1.node.hive", "www.example.org"].map(str::to_owned),
        );
        for name in [
            "wbe.service.hive",
            "web.services.hive",
            "web.service.dc1.hive",
            "web",
            "web.hive",
            "blue.web.service.hive",
        ] {
            assert_eq!(
                similar_name(name, &known),
                Some("web.service.hive"),
                "{name}"
            );
        }
        assert_eq!(
            similar_name("www.exmaple.org", &known),
            Some("www.example.org")
        );
        for name in ["web.service.hive", "db.service.hive"] {
            assert_eq!(similar_name(name, &known), None, "{name}");
        }
    }
}
