//! Generates a commented `node.toml`, and the table of settings in docs/reference/settings.md.

use std::fmt::Write as _;

use super::schema;

/// The text of a settings file with these values, given as path and TOML value. All other settings
/// are commented out and show their defaults. A role is enabled by its table, so the table is
/// commented out too, unless one of its settings or the table itself (`roles.host`) is among the
/// paths.
pub fn settings_template<P: AsRef<str>>(values: &[(P, String)]) -> String {
    let mut out =
        String::from("# Settings of hivemind-node. Commented settings show their defaults.\n");
    for table in schema::tables() {
        if !table.path.is_empty() {
            let is_given = |path: &str| {
                path.strip_prefix(&table.path)
                    .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
            };
            let is_active =
                table.role.is_none() || values.iter().any(|(path, _)| is_given(path.as_ref()));
            let summary = table
                .role
                .map(|summary| format!("# Role: {summary}.\n"))
                .unwrap_or_default();
            // Writing to a string cannot fail.
            let _ = write!(
                out,
                "\n{summary}{}[{}]\n",
                if is_active { "" } else { "# " },
                table.path
            );
        }
        for setting in &table.settings {
            let _ = writeln!(out, "# {}", setting.help);
            let path = table.path_of(setting.name);
            let _ = match (
                values.iter().find(|(given, _)| given.as_ref() == path),
                &setting.default,
            ) {
                (Some((_, value)), _) => writeln!(out, "{} = {value}", setting.name),
                (None, Some(default)) => writeln!(out, "# {} = {default}", setting.name),
                (None, None) => writeln!(out, "# {} = \"\"", setting.name),
            };
        }
    }
    out
}

/// The reference of all settings, as a Markdown table.
pub fn settings_reference() -> String {
    let mut out = String::from("| setting | default | meaning |\n|---|---|---|\n");
    for table in schema::tables() {
        if let Some(summary) = table.role {
            let _ = writeln!(
                out,
                "| `[{}]` | | Enables the role: {summary}. |",
                table.path
            );
        }
        for setting in &table.settings {
            let default = setting
                .default
                .as_ref()
                .map(|default| format!("`{default}`"))
                .unwrap_or_default();
            let _ = writeln!(
                out,
                "| `{}` | {default} | {} |",
                table.path_of(setting.name),
                setting.help
            );
        }
    }
    out
}
