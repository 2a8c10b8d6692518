//! The parameter `filter`: `Service.Meta.env == "prod" and not ("canary" in Service.Tags)`. It has
//! no `matches`, `any` and `all`.

use serde_json::Value;

use super::reply::Refusal;

/// It also limits the depth of the recursion.
const MAX_TOKENS: usize = 400;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Filter {
    All(Vec<Filter>),
    Any(Vec<Filter>),
    Not(Box<Filter>),
    /// The field at this path passes the test, or with `false` fails it. In a list of objects, one
    /// is enough.
    Field(Vec<String>, Test, bool),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Test {
    Equals(String),
    Contains(String),
    IsEmpty,
}

/// The length of the first token. A text keeps its quotes.
fn token_length(text: &str) -> Option<usize> {
    let word = text
        .find(|char: char| !char.is_alphanumeric() && !"_-./".contains(char))
        .unwrap_or(text.len());
    match text.as_bytes() {
        [b'(' | b')' | b'[' | b']', ..] => Some(1),
        [b'=' | b'!', b'=', ..] => Some(2),
        [b'`', ..] => Some(text[1..].find('`')? + 2),
        [b'"', ..] => {
            let mut texts = serde_json::Deserializer::from_str(text).into_iter::<String>();
            texts.next()?.ok().map(|_| texts.byte_offset())
        }
        _ => (word > 0).then_some(word),
    }
}

#[derive(Clone, Copy)]
struct Parser<'a>(&'a [&'a str]);

impl Parser<'_> {
    fn takes(&mut self, token: &str) -> bool {
        self.0.first() == Some(&token) && self.0.split_off_first().is_some()
    }

    fn value(&mut self) -> Option<String> {
        let token = self
            .0
            .split_off_first()
            .filter(|token| !token.starts_with(['(', ')', '[', ']', '=', '!']))?;
        if token.starts_with('"') {
            serde_json::from_str(token).ok()
        } else {
            Some(token.trim_matches('`').to_owned())
        }
    }

    fn path(&mut self) -> Option<Vec<String>> {
        let mut path: Vec<_> = self
            .0
            .split_off_first()?
            .split('.')
            .map(str::to_owned)
            .collect();
        while self.takes("[") {
            path.push(self.value()?);
            if !self.takes("]") {
                return None;
            }
        }
        Some(path)
    }

    fn list(
        &mut self,
        separator: &str,
        item: fn(&mut Self) -> Option<Filter>,
    ) -> Option<Vec<Filter>> {
        let mut items = vec![item(self)?];
        while self.takes(separator) {
            items.push(item(self)?);
        }
        Some(items)
    }

    fn expression(&mut self) -> Option<Filter> {
        self.list("or", |parser| {
            parser.list("and", Self::operand).map(Filter::All)
        })
        .map(Filter::Any)
    }

    fn operand(&mut self) -> Option<Filter> {
        if self.takes("not") {
            return Some(Filter::Not(Box::new(self.operand()?)));
        }
        if self.takes("(") {
            let inner = self.expression()?;
            if !self.takes(")") {
                return None;
            }
            return Some(inner);
        }
        if matches!(self.0, [_, "in", ..] | [_, "not", "in", ..]) {
            let value = self.value()?;
            let is_negated = self.takes("not");
            let _ = self.takes("in");
            return Some(Filter::Field(
                self.path()?,
                Test::Contains(value),
                !is_negated,
            ));
        }
        let path = self.path()?;
        let (test, wanted) = match (
            self.takes("is"),
            self.takes("not"),
            *self.0.split_off_first()?,
        ) {
            (true, is_negated, "empty") => (Test::IsEmpty, !is_negated),
            (false, is_negated, "contains") => (Test::Contains(self.value()?), !is_negated),
            (false, false, operator @ ("==" | "!=")) => {
                (Test::Equals(self.value()?), operator == "==")
            }
            _ => return None,
        };
        Some(Filter::Field(path, test, wanted))
    }
}

impl Test {
    /// `None` if the test does not fit the type of the value.
    fn passes(&self, value: &Value) -> Option<bool> {
        Some(match (self, value) {
            (_, Value::Null) => *self == Test::IsEmpty,
            (Test::Equals(wanted), Value::String(text)) => text == wanted,
            (Test::Equals(wanted), Value::Number(_)) => *value == wanted.parse::<i64>().ok()?,
            (Test::Equals(wanted), Value::Bool(_)) => *value == wanted.parse::<bool>().ok()?,
            (Test::Contains(wanted), Value::String(text)) => text.contains(wanted),
            (Test::Contains(wanted), Value::Array(items)) => {
                items.iter().any(|item| item == wanted)
            }
            (Test::Contains(wanted), Value::Object(fields)) => fields.contains_key(wanted),
            (Test::IsEmpty, Value::String(text)) => text.is_empty(),
            (Test::IsEmpty, Value::Array(items)) => items.is_empty(),
            (Test::IsEmpty, Value::Object(fields)) => fields.is_empty(),
            _ => return None,
        })
    }
}

/// The values at a path. None if the path is unknown; null for a name that metadata does not have.
fn select<'a>(value: &'a Value, path: &[String]) -> Vec<&'a Value> {
    match (value, path) {
        (_, []) => vec![value],
        (Value::Array(items), _) => items.iter().flat_map(|item| select(item, path)).collect(),
        (_, [map, name]) if map.ends_with("Meta") => {
            value.get(map).map(|meta| &meta[name]).into_iter().collect()
        }
        (_, [name, rest @ ..]) => value
            .get(name)
            .map(|field| select(field, rest))
            .unwrap_or_default(),
    }
}

impl Filter {
    /// Parses a filter for objects like the sample. Without a text, it accepts all.
    pub(super) fn parse(
        text: Option<&str>,
        sample: impl FnOnce() -> Value,
    ) -> Result<Filter, Refusal> {
        let Some(mut rest) = text.map(str::trim) else {
            return Ok(Filter::All(Vec::new()));
        };
        let mut tokens = Vec::new();
        while let Some(length) = token_length(rest)
            && tokens.len() < MAX_TOKENS
        {
            tokens.push(&rest[..length]);
            rest = rest[length..].trim_start();
        }
        let mut parser = Parser(&tokens);
        let invalid = || {
            Refusal::bad(format!(
                "Invalid filter: this API knows ==, !=, in, contains, is empty, not, and, or, in at most {MAX_TOKENS} words"
            ))
        };
        let filter = parser.expression().ok_or_else(invalid)?;
        if !parser.0.is_empty() || !rest.is_empty() {
            return Err(invalid());
        }
        filter.check(&sample()).map(|()| filter)
    }

    fn check(&self, sample: &Value) -> Result<(), Refusal> {
        match self {
            Filter::All(parts) | Filter::Any(parts) => {
                parts.iter().try_for_each(|part| part.check(sample))
            }
            Filter::Not(inner) => inner.check(sample),
            Filter::Field(path, test, _)
                if select(sample, path)
                    .iter()
                    .any(|value| test.passes(value).is_some()) =>
            {
                Ok(())
            }
            Filter::Field(path, ..) => Err(Refusal::bad(format!(
                "Invalid filter: the answer has no field {:?} that fits this test",
                path.join(".")
            ))),
        }
    }

    pub(super) fn accepts(&self, object: &Value) -> bool {
        match self {
            Filter::All(parts) => parts.iter().all(|part| part.accepts(object)),
            Filter::Any(parts) => parts.iter().any(|part| part.accepts(object)),
            Filter::Not(inner) => !inner.accepts(object),
            Filter::Field(path, test, wanted) => select(object, path)
                .iter()
                .any(|value| test.passes(value) == Some(*wanted)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_is_obeyed_or_refused() {
        let row = serde_json::json!({ "Port": 80, "Tags": ["a b"], "Meta": { "x-y": "\"" }, "Checks": [{ "Status": "a" }, { "Status": "b" }] });
        let result = |text: &str| {
            Filter::parse(Some(text), || row.clone())
                .ok()
                .map(|filter| filter.accepts(&row))
        };
        let accepted = [
            "Port==80 or Port==1 and Port==2",
            "`a b` in Tags",
            r#"Meta["x-y"] == "\"""#,
            "Meta.other != a",
            "Checks.Status != a",
        ];
        assert_eq!(accepted.map(result), [Some(true); 5]);
        assert_eq!(
            [
                "not (Port == 80)",
                "Tags contains a",
                "Tags is empty",
                "x-y not in Meta"
            ]
            .map(result),
            [Some(false); 4]
        );
        let deep = "(".repeat(10_000);
        assert_eq!(
            [
                "Prot == 80",
                "Port == a",
                "Tags == a",
                "Meta.a matches b",
                "Port == 80 )",
                "Port == 80 \"",
                " ",
                &deep
            ]
            .map(result),
            [None; 8]
        );
    }
}
