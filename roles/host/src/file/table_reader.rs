//! Reads TOML tables key by key and adds an error for each unknown, missing or mistyped key.

use std::ops::RangeInclusive;
use std::time::Duration;

use hivemind_base::toml_reader::{Entry, entries, key_path};
use hivemind_types::duration_text;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::error::FileProblem;
use super::error_list::ErrorList;

/// A value with its position in the file and the path of its key.
#[derive(Clone)]
pub(crate) struct Field<'a> {
    pub(crate) value: &'a DeValue<'a>,
    /// Where the value starts in the file, in bytes.
    pub(crate) offset: usize,
    pub(crate) key: String,
}

/// A TOML table with a known set of keys.
pub(crate) struct TableReader<'a> {
    table: &'a DeTable<'a>,
    offset: usize,
    path: String,
    /// The values of misspelled keys, by the key that was probably meant. They are read too, so
    /// that one run finds all errors.
    misspelled: Vec<(&'static str, Field<'a>)>,
}

impl<'a> TableReader<'a> {
    /// Starts to read `table`, which has the key `path` and starts at `offset`. Adds an error for
    /// each key that is not in `known`.
    pub(crate) fn new(
        table: &'a DeTable<'a>,
        offset: usize,
        path: String,
        known: &[&'static str],
        errors: &mut ErrorList,
    ) -> Self {
        let mut reader = TableReader {
            table,
            offset,
            path,
            misspelled: Vec::new(),
        };
        for Entry {
            name,
            offset,
            value,
            known: spelling,
        } in entries(table, known)
        {
            let key = reader.key(&name);
            let problem = match spelling {
                Ok(()) => continue,
                Err(Some(suggestion)) => {
                    let field = Field::new(value, key.clone());
                    reader.misspelled.push((suggestion, field));
                    FileProblem::MisspelledKey {
                        key: name,
                        suggestion,
                    }
                }
                Err(None) => FileProblem::UnknownKey {
                    key: name,
                    known: quoted_list(known),
                },
            };
            errors.add(offset, key, problem);
        }
        reader
    }

    /// Where the table starts in the file, in bytes.
    pub(crate) fn offset(&self) -> usize {
        self.offset
    }

    /// The full path of a key of this table.
    pub(crate) fn key(&self, name: &str) -> String {
        key_path(&self.path, name)
    }

    /// Adds an error for the value of a key.
    pub(crate) fn error(
        &self,
        name: &str,
        problem: impl Into<FileProblem>,
        errors: &mut ErrorList,
    ) {
        let offset = self
            .optional(name)
            .map_or(self.offset, |field| field.offset);
        errors.add(offset, self.key(name), problem.into());
    }

    /// The value of an optional key.
    pub(crate) fn optional(&self, name: &str) -> Option<Field<'a>> {
        let Some(value) = self.table.get(name) else {
            return self
                .misspelled
                .iter()
                .find(|(meant, _)| *meant == name)
                .map(|(_, field)| field.clone());
        };
        Some(Field::new(value, self.key(name)))
    }

    /// The value of a required key. Adds an error if it is missing.
    pub(crate) fn required(
        &self,
        name: &str,
        example: &'static str,
        errors: &mut ErrorList,
    ) -> Option<Field<'a>> {
        let field = self.optional(name);
        if field.is_none() {
            errors.add(
                self.offset,
                self.key(name),
                FileProblem::MissingKey { example },
            );
        }
        field
    }
}

fn quoted_list(known: &[&str]) -> String {
    let quoted: Vec<String> = known.iter().map(|key| format!("`{key}`")).collect();
    quoted.join(", ")
}

/// The methods add an error and return nothing if the value has another type.
impl<'a> Field<'a> {
    fn new(value: &'a Spanned<DeValue<'a>>, key: String) -> Self {
        Field {
            value: value.get_ref(),
            offset: value.span().start,
            key,
        }
    }

    /// Adds an error for this value.
    pub(crate) fn error(&self, problem: impl Into<FileProblem>, errors: &mut ErrorList) {
        errors.add(self.offset, self.key.clone(), problem.into());
    }

    fn type_error(&self, expected: &'static str, example: &'static str, errors: &mut ErrorList) {
        self.error(
            FileProblem::WrongType {
                expected,
                found: type_name(self.value),
                example,
            },
            errors,
        );
    }

    /// The value as a string.
    pub(crate) fn string(&self, example: &'static str, errors: &mut ErrorList) -> Option<&'a str> {
        let DeValue::String(text) = self.value else {
            self.type_error("a string", example, errors);
            return None;
        };
        Some(text)
    }

    /// The value as a string of at most `max` bytes.
    pub(crate) fn text(
        &self,
        max: usize,
        example: &'static str,
        errors: &mut ErrorList,
    ) -> Option<String> {
        let text = self.string(example, errors)?;
        if text.len() > max {
            self.error(
                FileProblem::TextTooLong {
                    size: text.len(),
                    max,
                },
                errors,
            );
            return None;
        }
        Some(text.to_owned())
    }

    /// The names and values of a table with any keys.
    pub(crate) fn pairs(
        &self,
        example: &'static str,
        errors: &mut ErrorList,
    ) -> Vec<(String, Field<'a>)> {
        let DeValue::Table(table) = self.value else {
            self.type_error("a table", example, errors);
            return Vec::new();
        };
        let pairs = table.iter().map(|(name, value)| {
            let field = Field::new(value, key_path(&self.key, name.get_ref()));
            (name.get_ref().to_string(), field)
        });
        pairs.collect()
    }

    /// The value as true or false.
    pub(crate) fn boolean(&self, example: &'static str, errors: &mut ErrorList) -> Option<bool> {
        let DeValue::Boolean(value) = self.value else {
            self.type_error("true or false", example, errors);
            return None;
        };
        Some(*value)
    }

    /// The value as an integer in `range`. Adds the error `out_of_range`, which gets the number as
    /// text, for any other integer.
    pub(crate) fn integer(
        &self,
        range: RangeInclusive<u32>,
        example: &'static str,
        out_of_range: impl FnOnce(String) -> FileProblem,
        errors: &mut ErrorList,
    ) -> Option<u32> {
        let DeValue::Integer(integer) = self.value else {
            self.type_error("an integer", example, errors);
            return None;
        };
        let number = i64::from_str_radix(integer.as_str(), integer.radix()).ok();
        let in_range = number
            .and_then(|number| u32::try_from(number).ok())
            .filter(|number| range.contains(number));
        if in_range.is_none() {
            let shown = number.map_or_else(
                || integer.to_string().chars().take(24).collect(),
                |number| number.to_string(),
            );
            self.error(out_of_range(shown), errors);
        }
        in_range
    }

    /// The value as a duration such as `"5 s"`, or as a number of seconds. Like
    /// [`integer`](Self::integer), with a range of seconds.
    pub(crate) fn duration(
        &self,
        range: RangeInclusive<u32>,
        example: &'static str,
        out_of_range: impl FnOnce(String) -> FileProblem,
        errors: &mut ErrorList,
    ) -> Option<Duration> {
        let seconds = |seconds: u32| Duration::from_secs(seconds.into());
        let DeValue::String(text) = self.value else {
            return self
                .integer(range, example, out_of_range, errors)
                .map(seconds);
        };
        let problem = match duration_text::parse(text) {
            Ok(duration)
                if (seconds(*range.start())..=seconds(*range.end())).contains(&duration) =>
            {
                return Some(duration);
            }
            Ok(duration) => out_of_range(format!("{} s", duration.as_secs_f64())),
            Err(_) => FileProblem::UnknownValue {
                found: text.chars().take(32).collect(),
                known: "a time such as \"5 s\" or \"1h30m\", or a number of seconds without quotes",
            },
        };
        self.error(problem, errors);
        None
    }

    /// The entries of an array. Adds an error and returns nothing if there are more than `max`.
    pub(crate) fn entries(
        &self,
        max: usize,
        example: &'static str,
        errors: &mut ErrorList,
    ) -> Vec<Field<'a>> {
        let DeValue::Array(array) = self.value else {
            self.type_error("an array", example, errors);
            return Vec::new();
        };
        if array.len() > max {
            self.error(
                FileProblem::TooManyEntries {
                    count: array.len(),
                    max,
                },
                errors,
            );
            return Vec::new();
        }
        array
            .iter()
            .enumerate()
            .map(|(index, value)| Field::new(value, format!("{}[{index}]", self.key)))
            .collect()
    }

    /// The value as a table with the keys `known`.
    pub(crate) fn table(
        &self,
        known: &[&'static str],
        example: &'static str,
        errors: &mut ErrorList,
    ) -> Option<TableReader<'a>> {
        let DeValue::Table(table) = self.value else {
            self.type_error("a table", example, errors);
            return None;
        };
        Some(TableReader::new(
            table,
            self.offset,
            self.key.clone(),
            known,
            errors,
        ))
    }
}

/// The type of a value, with its article.
fn type_name(value: &DeValue<'_>) -> &'static str {
    match value {
        DeValue::String(_) => "a string",
        DeValue::Integer(_) => "an integer",
        DeValue::Float(_) => "a float",
        DeValue::Boolean(_) => "a boolean",
        DeValue::Datetime(_) => "a date or time",
        DeValue::Array(_) => "an array",
        DeValue::Table(_) => "a table",
    }
}
