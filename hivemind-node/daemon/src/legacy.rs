//! The settings of version 96024b3 that have another form today, and the setting
//! `http.former_names`.

use std::path::Path;

use hivemind_storage::legacy::{has_joined_converted_cluster, is_converted};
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

/// Replaces former settings with today's, and takes `http.former_names` out. The file itself is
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
        if let Some(value) = http
            .remove("former_names")
            .filter(|value| !matches!(value.get_ref(), DeValue::Boolean(_)))
        {
            invalid.push((
                value.span().start,
                "http.former_names",
                "write true or false, without quotes",
            ));
        }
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

/// Whether the daemon also serves the former names of JSON fields and metrics. By default it does
/// if the cluster comes from the old version.
pub(crate) fn serves_former_names(config: &Path, data_folder: &Path) -> bool {
    let text = hivemind_atomic_file::read_text(config).unwrap_or_default();
    let mut document = DeTable::parse_recoverable(&text).0.into_inner();
    match table(&mut document, "http")
        .and_then(|http| http.remove("former_names"))
        .map(Spanned::into_inner)
    {
        Some(DeValue::Boolean(is_on)) => is_on,
        _ => is_converted(data_folder) || has_joined_converted_cluster(data_folder),
    }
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
        for (invalid, key) in [
            ("[http]\nallowed_hosts = []\nhosts = []", "http.hosts"),
            ("[http]\n\nformer_names = 1", "http.former_names"),
        ] {
            let problems = parse(invalid).unwrap_err();
            assert_eq!(
                problems
                    .iter()
                    .map(|problem| (problem.line, problem.key.as_str()))
                    .collect::<Vec<_>>(),
                [(5, key)]
            );
        }
    }
}
