//! Collects the values of settings files, and all errors with their files and lines.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use hivemind_api::model::DaemonSetting;
use hivemind_base::toml_reader::{self, ErrorList, entries, key_path, line_and_column};
use hivemind_core::role::{RoleSettings, SettingError, SettingValue};
use toml::de::{DeTable, DeValue};

use super::assignment::Assignment;
use super::error::{InvalidSetting, SettingsFileError};
use super::schema::{self, Table};

/// A line of a file. The line 0 stands for the whole file, or for a source that is not a file.
#[derive(Clone)]
struct Origin(PathBuf, usize);

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.1 == 0 {
            write!(f, "{}", self.0.display())
        } else {
            write!(f, "{}:{}", self.0.display(), self.1)
        }
    }
}

/// Parsed settings. The getters return `None` if a value is invalid, and record why.
pub(super) struct SettingsDocument {
    schema: Rc<[Table]>,
    /// The file in which a missing setting belongs.
    main: PathBuf,
    /// The values by their path.
    values: BTreeMap<String, (Origin, SettingValue)>,
    /// The tables by their path.
    tables: BTreeMap<String, Origin>,
    /// The errors of the first file that has any, by their lines. Only these are reported.
    problems: Option<(PathBuf, ErrorList<String>)>,
    /// The first file that is not TOML. Other errors may only follow from this one.
    syntax_error: Option<(PathBuf, InvalidSetting)>,
}

impl SettingsDocument {
    pub(super) fn new(main: &Path) -> Self {
        let schema = schema::tables().into();
        let main = main.to_owned();
        SettingsDocument {
            schema,
            main,
            values: BTreeMap::new(),
            tables: BTreeMap::new(),
            problems: None,
            syntax_error: None,
        }
    }

    /// Adds as much as possible of a file, and records unknown settings and those that another line
    /// has set differently.
    ///
    /// Unlike in TOML, a table may appear twice, so that a block from the manual can be pasted at
    /// the end of a file.
    pub(super) fn add_file(&mut self, path: &Path, text: &str) {
        let mut bounds = vec![0];
        // A table that appears twice is invalid TOML, so such a file is parsed table by table.
        if DeTable::parse(text).is_err() {
            bounds.extend(text.match_indices("\n[").map(|(at, _)| at + 1));
        }
        bounds.push(text.len());
        for (start, end) in bounds.iter().zip(&bounds[1..]) {
            let origin_of =
                |offset: usize| Origin(path.to_owned(), line_and_column(text, start + offset).0);
            let (mut content, syntax_error) = toml_reader::parse(&text[*start..*end]);
            if let Some((offset, message)) = syntax_error {
                let invalid = InvalidSetting {
                    line: origin_of(offset).1,
                    key: String::new(),
                    problem: format!("invalid TOML: {message}"),
                };
                self.syntax_error.get_or_insert((path.to_owned(), invalid));
            }
            for (offset, key, problem) in super::former_keys::translate(&mut content) {
                self.add_problem(origin_of(offset), key.to_owned(), problem.to_owned());
            }
            self.add_table("", &content, &origin_of);
        }
    }

    /// Adds the settings of a file that no other source has.
    pub(super) fn add_defaults(&mut self, path: &Path, text: &str) {
        let mut file = SettingsDocument::new(path);
        file.add_file(path, text);
        file.values
            .into_iter()
            .for_each(|(path, value)| _ = self.values.entry(path).or_insert(value));
        file.tables
            .into_iter()
            .for_each(|(path, origin)| _ = self.tables.entry(path).or_insert(origin));
        self.problems = self.problems.take().or(file.problems);
        self.syntax_error = self.syntax_error.take().or(file.syntax_error);
    }

    /// Replaces a value, or enables a role.
    pub(super) fn set(&mut self, source: &Path, assignment: &Assignment) {
        let origin = Origin(source.to_owned(), 0);
        if let Some(role) = assignment.role_name() {
            self.tables
                .entry(format!("roles.{role}"))
                .or_insert_with(|| origin.clone());
        }
        self.values.extend(
            assignment
                .value
                .clone()
                .map(|value| (assignment.path.clone(), (origin, value))),
        );
    }

    fn add_table(
        &mut self,
        table: &str,
        content: &DeTable<'_>,
        origin_of: &impl Fn(usize) -> Origin,
    ) {
        let tables = Rc::clone(&self.schema);
        let known = schema::names_in(&tables, table);
        for entry in entries(content, &known) {
            let path = key_path(table, &entry.name);
            let origin = origin_of(entry.offset);
            if let Err(suggestion) = entry.known {
                let hint = match suggestion {
                    Some(nearest) => format!("did you mean `{nearest}`?"),
                    None if known.is_empty() => "this table has no settings".to_owned(),
                    None => format!("expected one of {}", known.join(", ")),
                };
                self.add_problem(
                    origin,
                    path.chars().take(64).collect(),
                    format!("unknown setting; {hint}"),
                );
                continue;
            }
            let is_table = schema::is_table(&self.schema, &path);
            match entry.value.get_ref() {
                DeValue::Table(inner) if is_table => {
                    self.tables.entry(path.clone()).or_insert(origin);
                    self.add_table(&path, inner, origin_of);
                }
                _ if is_table => self.add_problem(
                    origin,
                    path.clone(),
                    format!("this is a table; write [{path}] above its settings"),
                ),
                value => self.add_value(path, origin, to_setting_value(value)),
            }
        }
    }

    fn add_value(&mut self, path: String, origin: Origin, value: SettingValue) {
        match self.values.get(&path) {
            None => drop(self.values.insert(path, (origin, value))),
            Some((_, first)) if *first == value => {}
            Some((other, _)) => self.add_problem(
                origin,
                path,
                format!("{other} has another value; remove one of the two"),
            ),
        }
    }

    fn add_problem(&mut self, Origin(file, line): Origin, key: String, problem: String) {
        let (first_file, errors) = self
            .problems
            .get_or_insert_with(|| (file.clone(), ErrorList::default()));
        if *first_file == file {
            errors.add(line, key, problem);
        }
    }

    /// Where a setting is, or else its table.
    fn nearest_origin(&self, path: &str) -> Option<Origin> {
        let table = path
            .rsplit_once('.')
            .and_then(|(table, _)| self.tables.get(table));
        self.values
            .get(path)
            .map(|(origin, _)| origin)
            .or(table)
            .cloned()
    }

    /// Records that a setting is invalid.
    pub(super) fn reject(&mut self, path: &str, problem: &str) {
        self.add_problem(
            self.nearest_origin(path)
                .unwrap_or_else(|| Origin(self.main.clone(), 1)),
            path.to_owned(),
            problem.to_owned(),
        );
    }

    /// Records that a file cannot be read.
    pub(super) fn reject_file(&mut self, file: &Path, error: &dyn fmt::Display) {
        self.add_problem(
            Origin(file.to_owned(), 0),
            String::new(),
            format!("cannot read it: {error}; repair or remove it"),
        );
    }

    /// An error about a setting, without recording it.
    pub(super) fn error_about(&self, path: &str, problem: String) -> SettingsFileError {
        let Origin(file, line) = self
            .nearest_origin(path)
            .unwrap_or_else(|| Origin(self.main.clone(), 0));
        SettingsFileError::Invalid {
            path: file,
            problems: vec![InvalidSetting {
                line,
                key: path.to_owned(),
                problem,
            }],
        }
    }

    /// Returns the settings, or the recorded errors of the first file that has any.
    pub(super) fn finish<T>(self, settings: Option<T>) -> Result<T, SettingsFileError> {
        let (path, problems) = match (self.syntax_error, self.problems, settings) {
            (Some((path, error)), ..) => (path, vec![error]),
            (None, Some((path, errors)), _) => {
                let (errors, _) = errors.into_first();
                let problems = errors.into_iter().map(|error| InvalidSetting {
                    line: error.position,
                    key: error.key,
                    problem: error.problem,
                });
                (path, problems.collect())
            }
            (None, None, Some(settings)) => return Ok(settings),
            (None, None, None) => (self.main, Vec::new()),
        };
        Err(SettingsFileError::Invalid { path, problems })
    }

    /// Where a setting or table comes from. `None` if nothing sets it.
    pub(super) fn origin_of(&self, path: &str) -> Option<String> {
        self.values
            .get(path)
            .map(|(origin, _)| origin)
            .or(self.tables.get(path))
            .map(ToString::to_string)
    }

    /// All settings that have a value or a default, and the enabled roles.
    pub(super) fn values(&self) -> Vec<DaemonSetting> {
        let row = |setting: String, value: String| {
            let origin = self
                .origin_of(&setting)
                .unwrap_or_else(|| "default".to_owned());
            DaemonSetting {
                setting,
                value,
                origin,
            }
        };
        let mut rows = Vec::new();
        for table in self
            .schema
            .iter()
            .filter(|table| table.role.is_none() || self.tables.contains_key(&table.path))
        {
            rows.extend(table.role.map(|_| row(table.path.clone(), "{}".to_owned())));
            let paths = table
                .settings
                .iter()
                .map(|setting| table.path_of(setting.name));
            rows.extend(paths.filter_map(|path| {
                self.peek(&path, |value| Ok(row(path.clone(), value.to_string())))
            }));
        }
        rows
    }

    fn value_or_default(&self, path: &str) -> Option<SettingValue> {
        match self.values.get(path) {
            Some((_, value)) => Some(value.clone()),
            None => schema::default(&self.schema, path),
        }
    }

    /// Like [`get`](Self::get), but records no error.
    pub(super) fn peek<T>(
        &self,
        path: &str,
        read: impl FnOnce(&SettingValue) -> Result<T, String>,
    ) -> Option<T> {
        read(&self.value_or_default(path)?).ok()
    }

    /// Reads a setting, or its default, with one of the methods of [`SettingValue`]. `None` without
    /// an error if there is neither.
    pub(super) fn get<T>(
        &mut self,
        path: &str,
        read: impl FnOnce(&SettingValue) -> Result<T, String>,
    ) -> Option<T> {
        read(&self.value_or_default(path)?)
            .map_err(|problem| self.reject(path, &problem))
            .ok()
    }

    /// Reads a setting that must be in the file.
    pub(super) fn required<T>(
        &mut self,
        path: &str,
        read: impl FnOnce(&SettingValue) -> Result<T, String>,
    ) -> Option<T> {
        if !self.values.contains_key(path) {
            self.reject(path, "this setting is required");
            return None;
        }
        self.get(path, read)
    }

    /// The value that belongs to one of the given words, in any letter case.
    pub(super) fn one_of<T: Copy>(&mut self, path: &str, choices: &[(&str, T)]) -> Option<T> {
        self.get(path, |value| {
            let text = value.text(&format!(
                "{:?}",
                choices.first().map_or("", |(word, _)| word)
            ))?;
            let chosen = choices
                .iter()
                .find(|(word, _)| word.eq_ignore_ascii_case(text.trim()))
                .map(|(_, value)| *value);
            chosen.ok_or_else(|| {
                let words: Vec<&str> = choices.iter().map(|(word, _)| *word).collect();
                let shown: String = text.chars().take(32).collect();
                format!(
                    "`{shown}` is not valid; expected one of {}",
                    words.join(", ")
                )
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
                if let Some((_, value)) = self.values.get(&format!("roles.{name}.{}", setting.name))
                {
                    settings.set(setting.name, value.clone());
                }
            }
            if let Err(SettingError {
                name: setting,
                problem,
            }) = (role.create)(&settings)
            {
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
        DeValue::Array(values) => SettingValue::List(
            values
                .iter()
                .map(|value| to_setting_value(value.get_ref()))
                .collect(),
        ),
        DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix()).map_or(
            SettingValue::Unsupported("a number of more than 63 bits"),
            SettingValue::Integer,
        ),
        DeValue::Float(_) => SettingValue::Unsupported("a number with a fraction"),
        DeValue::Datetime(_) => SettingValue::Unsupported("a date"),
        DeValue::Table(_) => SettingValue::Unsupported("a table"),
    }
}
