//! Parses the files and policies of Consul, which are in version 1 of HCL.
//!
//! The library knows only version 2. That has no quoted keys in blocks, no blocks in lists, and
//! only one key on a line, and it evaluates `${…}`. So the text is first rewritten as nested lists
//! of version 2: `{ key "a" { … } }` becomes `[object, ["key", "a"], [object, …]]`. An object of
//! the library would lose repeated keys, and compare each new key with all others.

use hcl_edit::expr::{Expression, UnaryOperator};
use hcl_edit::template::Element;
use serde_json::{Map, Value};

/// The most labels that a block may have. Each is a level of the result, which is read recursively.
/// Consul's blocks have one or two.
const MAX_LABELS: usize = 16;

/// Begins the list that stands for an object. No value of the source becomes a variable.
const OBJECT_START: &str = "[object,";

/// Parses HCL, or the JSON that HCL accepts. A repeated key has the list of its values.
///
/// # Errors
/// The line, and what is wrong there. The text of the line is left out, because it may have a
/// secret.
pub(super) fn parse(text: &str) -> Result<Map<String, Value>, String> {
    let text = text.replace("\r\n", "\n");
    let rewritten = Rewriter::rewrite(&text)?;
    let expression = hcl_edit::parser::parse_expr(&rewritten.text).map_err(|error| {
        let next = rewritten
            .lines
            .partition_point(|(offset, _)| *offset <= error.location().offset());
        let line = rewritten.lines[..next].last().map_or(1, |(_, line)| *line);
        format!("line {line}: {}", error.message())
    })?;
    match value_of(&expression)? {
        Value::Object(fields) => Ok(fields),
        _ => Err("it is not a list of settings".to_owned()),
    }
}

/// What can come next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ParserState {
    /// A key, or the end of an object.
    Key,
    /// A further label of a block, `=` or `{`.
    AfterKey { labels: usize },
    /// The value of a key.
    Value,
    /// An item of a list, or its end.
    Item,
}

struct Rewriter {
    text: String,
    /// For each token: its offset in `text`, and its line in the source.
    lines: Vec<(usize, usize)>,
    /// One entry for each open object and list.
    states: Vec<ParserState>,
}

impl Rewriter {
    fn rewrite(source: &str) -> Result<Self, String> {
        let mut rewriter = Rewriter {
            text: OBJECT_START.to_owned(),
            lines: Vec::new(),
            states: vec![ParserState::Key],
        };
        let mut rest = source.trim_end();
        if rest.trim_start().starts_with('{') {
            rewriter.text.clear();
            rewriter.states = vec![ParserState::Value];
        }
        let is_json = rewriter.text.is_empty();
        let mut line = 1;
        while !rest.is_empty() {
            let at_line = |reason: &str| format!("line {line}: {reason}");
            let (token, after) = rest.split_at(token_length(rest).map_err(at_line)?);
            if !token.starts_with(|char: char| char.is_whitespace() || matches!(char, '#' | '/')) {
                rewriter.lines.push((rewriter.text.len(), line));
                rewriter.push(token).map_err(at_line)?;
            }
            line += token.matches('\n').count();
            rest = after;
        }
        if rewriter.states != [ParserState::Key] {
            return Err(format!(
                "line {line}: the text ends before a value, `}}` or `]`"
            ));
        }
        if is_json {
            rewriter.text.pop();
        } else {
            rewriter.text.push(']');
        }
        Ok(rewriter)
    }

    fn push(&mut self, token: &str) -> Result<(), &'static str> {
        let is_nested = self.states.len() > 1;
        let state = self.states.last_mut().expect("the outermost place stays");
        let is_scalar = !matches!(token, "{" | "}" | "[" | "]" | "=" | ":" | ",");
        match (*state, token) {
            (ParserState::Key | ParserState::Item, ",") => {}
            (ParserState::Key, "}") | (ParserState::Item, "]") if is_nested => {
                self.states.pop();
                self.text += "],";
            }
            (ParserState::Key, _) if is_scalar => {
                *state = ParserState::AfterKey { labels: 0 };
                self.text += &format!("[{}", quoted(token));
            }
            (ParserState::AfterKey { labels }, _) if is_scalar && labels < MAX_LABELS => {
                *state = ParserState::AfterKey { labels: labels + 1 };
                self.text += &format!(",{}", quoted(token));
            }
            (ParserState::AfterKey { .. }, "=" | ":" | "{") => {
                *state = ParserState::Value;
                self.text += "],";
                if token == "{" {
                    return self.push(token);
                }
            }
            (ParserState::Value | ParserState::Item, _)
                if is_scalar || matches!(token, "{" | "[") =>
            {
                if *state == ParserState::Value {
                    *state = ParserState::Key;
                }
                self.push_value(token)?;
            }
            (ParserState::Key, _) => return Err("expected the name of a setting"),
            (ParserState::AfterKey { .. }, _) => return Err("expected `=` or `{` after a name"),
            (ParserState::Value | ParserState::Item, _) => return Err("expected a value"),
        }
        Ok(())
    }

    fn push_value(&mut self, token: &str) -> Result<(), &'static str> {
        let value = match token {
            "{" | "[" => {
                self.states.push(if token == "{" {
                    ParserState::Key
                } else {
                    ParserState::Item
                });
                self.text += if token == "{" { OBJECT_START } else { token };
                return Ok(());
            }
            "true" | "false" | "null" => token.to_owned(),
            _ if token.starts_with('"') => quoted(token),
            _ if token.starts_with("<<") => {
                format!("({}\n)", token.replace("${", "$${").replace("%{", "%%{"))
            }
            _ if token.starts_with(|char: char| char.is_ascii_digit() || char == '-') => {
                decimal(token)
            }
            _ => return Err("expected a value; a text needs quotes"),
        };
        self.text += &value;
        self.text.push(',');
        Ok(())
    }
}

/// The length of the first token, comment or space of a text that is not empty.
fn token_length(text: &str) -> Result<usize, &'static str> {
    let end_of = |is_part: fn(char) -> bool| text.find(|char| !is_part(char)).unwrap_or(text.len());
    match text.as_bytes() {
        [b'#', ..] | [b'/', b'/', ..] => Ok(end_of(|char| char != '\n')),
        [b'/', b'*', ..] => text[2..]
            .find("*/")
            .map(|end| end + 4)
            .ok_or("the comment has no end"),
        [b'"', ..] => scan_string(text)
            .map(|(length, _)| length)
            .ok_or("the text has no closing quote on its line"),
        [b'<', b'<', ..] => {
            heredoc_length(text).ok_or("the text after `<<` has no line with its end mark")
        }
        [b'{' | b'}' | b'[' | b']' | b'=' | b':' | b',', ..] => Ok(1),
        _ => {
            let word =
                end_of(|char| char.is_alphanumeric() || matches!(char, '_' | '-' | '.' | '+'));
            Some(word.max(end_of(char::is_whitespace)))
                .filter(|length| *length > 0)
                .ok_or("unexpected character")
        }
    }
}

fn heredoc_length(text: &str) -> Option<usize> {
    let mut lines = text.split_inclusive('\n');
    let first = lines.next()?;
    let mark = first.trim_start_matches(['<', '-']).trim();
    let mut length = first.len();
    for line in lines {
        if line.trim() == mark {
            return Some(length + line.trim_end().len());
        }
        length += line.len();
    }
    None
}

/// The length of the string at the start of a text, and that string in version 2. Within `${…}`,
/// version 1 has neither escapes nor an end.
fn scan_string(text: &str) -> Option<(usize, String)> {
    let mut rewritten = String::from('"');
    let mut depth = 0_usize;
    let mut chars = text.char_indices().skip(1);
    while let Some((at, char)) = chars.next() {
        match char {
            '"' if depth == 0 => return Some((at + 1, rewritten + "\"")),
            '\n' if depth == 0 => return None,
            '\\' if depth == 0 => rewritten.extend(['\\', chars.next()?.1]),
            '$' | '%' | '"' | '\\' | '\n' | '\t' => {
                rewritten += &format!("\\u{:04x}", u32::from(char))
            }
            _ => rewritten.push(char),
        }
        if char == '{' && (depth > 0 || text[..at].ends_with('$')) {
            depth += 1;
        } else if char == '}' {
            depth = depth.saturating_sub(1);
        }
    }
    None
}

/// A word or a string, as a string of version 2.
fn quoted(token: &str) -> String {
    match token.starts_with('"').then(|| scan_string(token)).flatten() {
        Some((_, string)) => string,
        None => format!("\"{token}\""),
    }
}

/// Version 1 also has hexadecimal and octal numbers.
fn decimal(number: &str) -> String {
    let parsed = match number.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None => number
            .strip_prefix('0')
            .and_then(|digits| u64::from_str_radix(digits, 8).ok()),
    };
    parsed.map_or_else(|| number.to_owned(), |number| number.to_string())
}

fn value_of(expression: &Expression) -> Result<Value, String> {
    let unknown =
        || "it has a value that is neither a text, a number, a list nor a block".to_owned();
    Ok(match expression {
        Expression::Null(_) => Value::Null,
        Expression::Bool(flag) => (*flag.value()).into(),
        Expression::Number(number) => number
            .as_i64()
            .map_or_else(|| number.as_f64().into(), Value::from),
        Expression::UnaryOp(negated) if *negated.operator.value() == UnaryOperator::Neg => {
            value_of(&negated.expr)?
                .as_i64()
                .map(|number| Value::from(-number))
                .ok_or_else(unknown)?
        }
        Expression::String(text) => text.as_str().into(),
        Expression::Parenthesis(inner) => value_of(inner.inner())?,
        Expression::HeredocTemplate(heredoc) => {
            let parts = heredoc
                .template
                .iter()
                .map(|element| Element::as_literal(element).map(|text| text.as_str()));
            parts
                .collect::<Option<String>>()
                .ok_or_else(unknown)?
                .into()
        }
        Expression::Array(items) if matches!(items.get(0), Some(Expression::Variable(_))) => {
            let mut fields = Map::new();
            let mut parts = items.iter().skip(1);
            while let Some(key) = parts.next() {
                let key = value_of(key)?;
                let names: Vec<&str> = key
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter_map(Value::as_str)
                    .collect();
                insert(
                    &mut fields,
                    &names,
                    value_of(parts.next().ok_or_else(unknown)?)?,
                );
            }
            Value::Object(fields)
        }
        Expression::Array(items) => items.iter().map(value_of).collect::<Result<_, _>>()?,
        _ => return Err(unknown()),
    })
}

/// Adds a value below a key and the labels of its block.
fn insert(fields: &mut Map<String, Value>, names: &[&str], mut value: Value) {
    let Some((key, labels)) = names.split_first() else {
        return;
    };
    for label in labels.iter().rev() {
        value = Value::Object(Map::from_iter([((*label).to_owned(), value)]));
    }
    if let Some(earlier) = fields.remove(*key) {
        let items = |value| {
            if let Value::Array(items) = value {
                items
            } else {
                vec![value]
            }
        };
        let mut all = items(earlier);
        all.extend(items(value));
        value = Value::Array(all);
    }
    fields.insert((*key).to_owned(), value);
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn what_people_write_in_version_1_is_parsed() {
        for (text, expected) in [
            ("", json!({})),
            (
                "\"a b\" = 1, c = true d = -1 # e\r\n// f\n/* g\n */ h = 0x10",
                json!({"a b": 1, "c": true, "d": -1, "h": 16}),
            ),
            (
                "a\n{ b = 1 } a = { b = 2, }",
                json!({"a": [{"b": 1}, {"b": 2}]}),
            ),
            (
                "key \"x/\" { policy = \"read\" }",
                json!({"key": {"x/": {"policy": "read"}}}),
            ),
            (
                "a = [{ b { c = [\"d\",] } }, {}]",
                json!({"a": [{"b": {"c": ["d"]}}, {}]}),
            ),
            (
                r#"a = "${b("c\d")} $${e} %{f} \"é\n""#,
                json!({"a": "${b(\"c\\d\")} $${e} %{f} \"é\n"}),
            ),
            (
                "a = <<EOF\n${b} # c\nEOF\nd = <<-EOF\n  e\n  EOF",
                json!({"a": "${b} # c\n", "d": "e\n"}),
            ),
            (
                r#"{"key": {"a": 1}, "key": {"b": 2}}"#,
                json!({"key": [{"a": 1}, {"b": 2}]}),
            ),
        ] {
            assert_eq!(parse(text).map(Value::Object), Ok(expected), "{text}");
        }
    }

    #[test]
    fn an_error_has_its_line_and_no_secret() {
        for text in [
            "a = 1\nb = secret",
            "a = 1\nb = \"secret",
            "a {\nb = 1",
            "a = 1\n}",
            "a = 1\nb = \"secret\\q\"",
            "\nb = <<X",
            "\n€",
        ] {
            let error = parse(text).unwrap_err();
            assert!(
                error.starts_with("line 2: ") && !error.contains("secret"),
                "{text}: {error}"
            );
        }
        assert!(parse(&format!("a = {}{}", "[".repeat(10_000), "]".repeat(10_000))).is_err());
        assert!(parse(&format!("a {}{{}}", "b ".repeat(100_000))).is_err());
    }
}
