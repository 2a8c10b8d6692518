//! Reads values from `node.toml`, and collects all errors of the file with their lines.

use std::collections::BTreeMap;
use std::rc::Rc;

use hivemind_core::role::{RoleSettings, SettingError, SettingValue};
use hivemind_toml_reader::{entries, key_path, line_and_column};
use toml::de::{DeTable, DeValue};

use super::error::InvalidSetting;
use super::schema::{self, Table};

/// The maximum number of errors reported for one file.
const MAX_PROBLEMS: usize = 20;

/// A parsed settings file. The getters return `None` if a value is invalid, and record why.
pub(super) struct SettingsDocument {
    schema: Rc<[Table]>,
    /// The values in the file by their path, each with its line.
    values: BTreeMap<String, (usize, SettingValue)>,
    /// The tables in the file by their path, each with its line.
    tables: BTreeMap<String, usize>,
    problems: Vec<InvalidSetting>,
}

impl SettingsDocument {
    /// Parses TOML, and records unknown settings.
    pub(super) fn parse(text: &str) -> Result<Self, Vec<InvalidSetting>> {
        let line_of = |offset: usize| line_and_column(text, offset).0;
        let parsed = DeTable::parse(text).map_err(|error| {
            let line = line_of(error.span().map_or(0, |span| span.start));
            vec![InvalidSetting { line, key: String::new(), problem: format!("invalid TOML: {}", error.message()) }]
        })?;
        Ok(Self::new(parsed.into_inner(), &line_of))
    }

    /// Parses as much as possible of a file that may have syntax errors.
    pub(super) fn parse_valid_lines(text: &str) -> Self {
        Self::new(DeTable::parse_recoverable(text).0.into_inner(), &|_| 1)
    }

    fn new(mut content: DeTable<'_>, line_of: &impl Fn(usize) -> usize) -> Self {
        let schema = schema::tables().into();
        let mut document = SettingsDocument { schema, values: BTreeMap::new(), tables: BTreeMap::new(), problems: Vec::new() };
        for (offset, key, problem) in crate::legacy::translate(&mut content) {
            document.add_problem(line_of(offset), key.to_owned(), problem.to_owned());
        }
        document.add_table("", &content, line_of);
        document
    }

    fn add_table(&mut self, table: &str, content: &DeTable<'_>, line_of: &impl Fn(usize) -> usize) {
        let tables = Rc::clone(&self.schema);
        let known = schema::names_in(&tables, table);
        for entry in entries(content, &known) {
            let (path, line) = (key_path(table, &entry.name), line_of(entry.offset));
            if let Err(suggestion) = entry.known {
                let hint = match suggestion {
                    Some(nearest) => format!("did you mean `{nearest}`?"),
                    None if known.is_empty() => "this table has no settings".to_owned(),
                    None => format!("expected one of {}", known.join(", ")),
                };
                self.add_problem(line, path.chars().take(64).collect(), format!("unknown setting; {hint}"));
                continue;
            }
            let is_table = schema::is_table(&self.schema, &path);
            match entry.value.get_ref() {
                DeValue::Table(inner) if is_table => {
                    self.tables.insert(path.clone(), line);
                    self.add_table(&path, inner, line_of);
                }
                _ if is_table => self.add_problem(line, path.clone(), format!("this is a table; write [{path}] above its settings")),
                value => drop(self.values.insert(path, (line, to_setting_value(value)))),
            }
        }
    }

    fn add_problem(&mut self, line: usize, key: String, problem: String) {
        if self.problems.len() < MAX_PROBLEMS {
            self.problems.push(InvalidSetting { line, key, problem });
        }
    }

    /// Records that a setting is invalid.
    pub(super) fn reject(&mut self, path: &str, problem: &str) {
        let table = path.rsplit_once('.').and_then(|(table, _)| self.tables.get(table));
        let line = self.values.get(path).map(|(line, _)| line).or(table).copied().unwrap_or(1);
        self.add_problem(line, path.to_owned(), problem.to_owned());
    }

    /// Returns the settings, or all recorded errors.
    pub(super) fn finish<T>(mut self, settings: Option<T>) -> Result<T, Vec<InvalidSetting>> {
        match settings {
            Some(settings) if self.problems.is_empty() => Ok(settings),
            Some(_) | None => {
                self.problems.sort_by_key(|problem| problem.line);
                Err(self.problems)
            }
        }
    }

    /// Reads a setting, or its default, with one of the methods of [`SettingValue`]. `None` without an error if there is neither.
    pub(super) fn get<T>(&mut self, path: &str, read: impl FnOnce(&SettingValue) -> Result<T, String>) -> Option<T> {
        let value = match self.values.get(path) {
            Some((_, value)) => value.clone(),
            None => schema::default(&self.schema, path)?,
        };
        read(&value).map_err(|problem| self.reject(path, &problem)).ok()
    }

    /// Reads a setting that must be in the file.
    pub(super) fn required<T>(&mut self, path: &str, read: impl FnOnce(&SettingValue) -> Result<T, String>) -> Option<T> {
        if !self.values.contains_key(path) {
            self.reject(path, "this setting is required");
            return None;
        }
        self.get(path, read)
    }

    /// The value that belongs to one of the given words.
    pub(super) fn one_of<T: Copy>(&mut self, path: &str, choices: &[(&str, T)]) -> Option<T> {
        self.get(path, |value| {
            let text = value.text(&format!("{:?}", choices.first().map_or("", |(word, _)| word)))?;
            let chosen = choices.iter().find(|(word, _)| *word == text).map(|(_, value)| *value);
            chosen.ok_or_else(|| {
                let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
                let shown: String = text.chars().take(32).collect();
                format!("`{shown}` is not valid; expected one of {}", words.join(", "))
            })
        })
    }

    /// The settings of the roles that the file enables, by name. Each role checks its own.
    pub(super) fn roles(&mut self) -> BTreeMap<String, RoleSettings> {
        let mut enabled = BTreeMap::new();
        for role in crate::roles::ROLES {
            let name = role.name();
            if !self.tables.contains_key(&format!("roles.{name}")) {
                continue;
            }
            let known = (role.settings)();
            let mut settings = RoleSettings::defaults(&known);
            for setting in known {
                if let Some((_, value)) = self.values.get(&format!("roles.{name}.{}", setting.name)) {
                    settings.set(setting.name, value.clone());
                }
            }
            if let Err(SettingError { name: setting, problem }) = (role.create)(&settings) {
                self.reject(&format!("roles.{name}.{setting}"), &problem);
            }
            enabled.insert(name, settings);
        }
        enabled
    }
}

fn to_setting_value(value: &DeValue<'_>) -> SettingValue {
    match value {
        DeValue::String(text) => SettingValue::Text(text.to_string()),
        DeValue::Boolean(value) => SettingValue::Boolean(*value),
        DeValue::Array(values) => SettingValue::List(values.iter().map(|value| to_setting_value(value.get_ref())).collect()),
        DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix())
            .map_or(SettingValue::Unsupported("a number of more than 63 bits"), SettingValue::Integer),
        DeValue::Float(_) => SettingValue::Unsupported("a number with a fraction"),
        DeValue::Datetime(_) => SettingValue::Unsupported("a date"),
        DeValue::Table(_) => SettingValue::Unsupported("a table"),
    }
}
