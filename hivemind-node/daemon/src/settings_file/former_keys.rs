//! Reads the keys of earlier versions in `node.toml`.

use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// An invalid setting: its offset in the file, its path, and the problem.
pub(crate) type Invalid = (usize, &'static str, &'static str);

fn table<'a, 'i>(document: &'a mut DeTable<'i>, name: &str) -> Option<&'a mut DeTable<'i>> {
    match document.get_mut(name)?.get_mut() {
        DeValue::Table(table) => Some(table),
        _ => None,
    }
}

/// Replaces former settings with today's, and takes `http.former_names` out, which has no effect. The file itself is
/// never changed: it may be read-only, or managed by another program.
pub(crate) fn translate(document: &mut DeTable<'_>) -> Vec<Invalid> {
    let mut invalid = Vec::new();
    if let Some(http) = table(document, "http") {
        if let Some(hosts) = http.remove("hosts") {
            let span = hosts.span();
            let key = "allowed_hosts";
            if http
                .insert(Spanned::new(span.clone(), key.into()), hosts)
                .is_some()
            {
                invalid.push((
                    span.start,
                    "http.hosts",
                    "this is the former name of `allowed_hosts`; write only one of them",
                ));
            }
        }
        http.remove("former_names");
    }
    if let Some(roles) = table(document, "roles")
        && let Some(observer) = roles.get_mut("observer")
    {
        match observer.get_ref() {
            DeValue::Boolean(true) => *observer.get_mut() = DeValue::Table(DeTable::new()),
            DeValue::Boolean(false) => drop(roles.remove("observer")),
            _ => {}
        }
    }
    invalid
}

#[cfg(test)]
mod tests {
    #[test]
    fn former_settings_mean_the_same_as_their_successors() {
        let parse = |text: &str| {
            crate::settings_file::NodeSettings::parse(&format!(
                "name = \"eu1\"\nlisten = \"127.0.0.1\"\n{text}"
            ))
        };
        for (former, today) in [
            (
                "[http]\nhosts = [\"eu1.example\"]",
                "[http]\nallowed_hosts = [\"eu1.example\"]",
            ),
            (
                "[roles]\nobserver = true\n[roles.host]",
                "[roles.observer]\n[roles.host]",
            ),
            ("roles.observer = false", ""),
            ("http.former_names = true", ""),
        ] {
            assert_eq!(parse(former).unwrap(), parse(today).unwrap());
        }
        let problems = parse("[http]\nallowed_hosts = []\nhosts = []").unwrap_err();
        let places = problems
            .iter()
            .map(|problem| (problem.line, problem.key.as_str()));
        assert_eq!(Vec::from_iter(places), [(5, "http.hosts")]);
    }
}
