//! Templates for the configuration files of other programs, in the syntax of Jinja.
//!
//! The role `nginx` and the `watch` command of the CLI render with the same rules:
//!
//! - An unknown variable is an error, so that a typing error never becomes an empty setting.
//! - A line with only a block, such as `{% for %}`, leaves no empty line.
//! - Nothing is escaped.
//! - Values that are not texts or numbers are written as in JSON: `true`, `null`, `["a"]`.
//! - The filter `bool` reads the words `true` and `false`, and `fromjson` reads JSON.
//! - The filter `env_quote` quotes a value for an environment file of systemd or a shell.
//! - Equal data gives equal text.

mod env_quote;
mod limited_output;
mod long_chains;
mod text_filters;

use std::fmt::Debug;
use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;

use minijinja::machinery::{Token, tokenize};
use minijinja::syntax::SyntaxConfig;
use minijinja::value::{
    Enumerator, Kwargs, Object, ObjectRepr, Rest, Serde, StringInput, Value, ValueKind,
};
use minijinja::{
    AutoEscape, Environment, Error, ErrorKind, State, UndefinedBehavior, escape_formatter, filters,
};
use serde::{Serialize, Serializer};
use thiserror::Error;

use crate::template::limited_output::{LimitedOutput, MAX_OUTPUT};
use crate::template::long_chains::MAX_CHAIN;
use crate::text_file::lookalike_advice;

/// Limits the work of one rendering, so that a template cannot loop forever. 10,000 services need
/// about a million.
const FUEL: u64 = 10_000_000;

/// A template. Parsing and rendering have no side effects.
#[derive(Debug)]
pub struct Template {
    environment: Environment<'static>,
    name: String,
}

/// A list in the data of a template. Its items are only converted if the template reads them, which
/// matters for thousands of items.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LazyList<T>(Arc<Items<T>>);

#[derive(Debug, PartialEq, Eq)]
struct Items<T>(Vec<T>);

impl<T> From<Vec<T>> for LazyList<T> {
    fn from(items: Vec<T>) -> Self {
        LazyList(Arc::new(Items(items)))
    }
}

impl<T> Deref for LazyList<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0.0
    }
}

impl<T: Serialize + Debug + Send + Sync + 'static> Serialize for LazyList<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Value::from_dyn_object(Arc::clone(&self.0)).serialize(serializer)
    }
}

impl<T: Serialize + Debug + Send + Sync + 'static> Object for Items<T> {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Seq
    }

    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        self.0
            .get(key.as_usize()?)
            .map(|item| Value::from(Serde(item)))
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Seq(self.0.len())
    }
}

/// A template is not valid, or does not fit the data.
#[derive(Debug, Error)]
#[error("the template {name}, line {line}: {message}")]
pub struct TemplateError {
    /// The name of the template, usually the path of its file.
    pub name: String,
    /// The line, from 1. 0 if the error belongs to no line.
    pub line: usize,
    /// What is wrong.
    pub message: String,
}

impl TemplateError {
    fn new(name: &str, text: &str, error: &Error) -> Self {
        let line = error.line().unwrap_or(0);
        if error.kind() == ErrorKind::WriteFailure {
            let message = format!(
                "its output has more than {} MiB; look for a loop that repeats too much",
                MAX_OUTPUT >> 20
            );
            return TemplateError {
                name: name.to_owned(),
                line,
                message,
            };
        }
        let kind = match error.kind() {
            ErrorKind::UndefinedError => "unknown variable or field".to_owned(),
            kind => kind.to_string(),
        };
        let detail = error
            .detail()
            .map(|detail| format!(": {detail}"))
            .unwrap_or_default();
        let source = text.lines().nth(line.wrapping_sub(1));
        let quoted = source
            .map(|source| format!(" in `{}`", source.trim()))
            .unwrap_or_default();
        // The text around the tags may have any characters.
        let tags = if error.kind() == ErrorKind::SyntaxError {
            source.and_then(|source| source.get(source.find('{')?..))
        } else {
            None
        };
        let advice = tags
            .and_then(lookalike_advice)
            .map(|advice| format!("; {advice}"))
            .unwrap_or_default();
        TemplateError {
            name: name.to_owned(),
            line,
            message: format!("{kind}{detail}{quoted}{advice}"),
        }
    }
}

impl Template {
    /// Parses a template. `name` identifies it in errors.
    ///
    /// # Errors
    /// The text is not a valid template.
    pub fn new(name: &str, text: String) -> Result<Self, TemplateError> {
        let mut environment = Environment::new();
        environment.set_undefined_behavior(UndefinedBehavior::Strict);
        environment.set_auto_escape_callback(|_| AutoEscape::None);
        let syntax = SyntaxConfig::builder()
            .keep_trailing_newline(true)
            .trim_blocks(true)
            .lstrip_blocks(true)
            .build()
            .expect("the default delimiters are valid");
        if let Some(line) = long_chains::find(&text, syntax.clone()) {
            return Err(TemplateError {
                name: name.to_owned(),
                line,
                message: format!(
                    "an expression has more than {MAX_CHAIN} operators, or a condition that many `elif`; use a list with `join`, or a map"
                ),
            });
        }
        environment.set_syntax(syntax);
        environment.set_formatter(|out, state, value| {
            escape_formatter(out, state, &spelled_as_json(value)?)
        });
        environment.add_filter("string", |state: &State, value: &Value| {
            filters::string(state, &spelled_as_json(value)?)
        });
        environment.add_filter("join", join);
        environment.add_filter("bool", text_filters::boolean);
        environment.add_filter("int", text_filters::int);
        environment.add_filter("float", text_filters::float);
        environment.add_filter("fromjson", text_filters::from_json);
        environment.add_filter("env_quote", env_quote::env_quote);
        environment.set_fuel(Some(FUEL));
        environment
            .add_template_owned(name.to_owned(), text.clone())
            .map_err(|error| TemplateError::new(name, &text, &error))?;
        Ok(Template {
            environment,
            name: name.to_owned(),
        })
    }

    /// Parses the content of a file. An empty one is a mistake: an editor is saving it, or a
    /// deployment has failed.
    ///
    /// # Errors
    /// The text is not a valid template, or has only white space.
    pub fn of_file(path: &Path, text: String) -> Result<Self, TemplateError> {
        let name = path.display().to_string();
        if text.trim().is_empty() {
            let message = "the file is empty; if the output should be empty, write a comment in it: {# nothing #}".to_owned();
            return Err(TemplateError {
                name,
                line: 1,
                message,
            });
        }
        Template::new(&name, text)
    }

    /// Lets the template call a function. Its error ends the rendering.
    pub fn add_function(
        &mut self,
        name: &'static str,
        function: impl Fn(&[serde_json::Value]) -> Result<serde_json::Value, String>
        + Send
        + Sync
        + 'static,
    ) {
        self.environment
            .add_function(name, move |arguments: Rest<Value>| {
                let failed = |text: String| Error::new(ErrorKind::InvalidOperation, text);
                if arguments.iter().any(Value::is_undefined) {
                    return Err(Error::from(ErrorKind::UndefinedError));
                }
                let arguments: Result<Vec<_>, _> =
                    arguments.iter().map(serde_json::to_value).collect();
                function(&arguments.map_err(|error| failed(error.to_string()))?)
                    .map(|result| Value::from(Serde(result)))
                    .map_err(failed)
            });
    }

    /// Whether the template reads a variable that it does not set itself.
    pub fn uses(&self, variable: &str) -> bool {
        self.environment
            .get_template(&self.name)
            .is_ok_and(|template| template.undeclared_variables(false).contains(variable))
    }

    /// The texts that are written as the first argument of a function, also in branches that a
    /// rendering would not take.
    pub fn literal_arguments(&self, function: &str) -> Vec<String> {
        let template = self
            .environment
            .get_template(&self.name)
            .expect("it was added with this name");
        let tokens = tokenize(template.source(), false, SyntaxConfig::default());
        let tokens = Vec::from_iter(tokens.map_while(Result::ok).map(|(token, _)| token));
        let argument = |call: &[Token<'_>]| match call {
            [
                Token::Ident(name),
                Token::ParenOpen,
                Token::Str(text),
                Token::ParenClose | Token::Comma,
            ] if *name == function => Some((*text).to_owned()),
            _ => None,
        };
        tokens.windows(4).filter_map(argument).collect()
    }

    /// Renders the template with the fields of `data` as variables.
    ///
    /// # Errors
    /// The template uses a variable that does not exist, or a value in a way that is not possible.
    /// Or it writes more than 128 MiB.
    pub fn render(&self, data: impl Serialize) -> Result<String, TemplateError> {
        let template = self
            .environment
            .get_template(&self.name)
            .expect("it was added with this name");
        let mut output = LimitedOutput::default();
        match template.render_captured_to(Serde(data), &mut output) {
            Ok(_) => Ok(output.into_text()),
            Err(error) => Err(TemplateError::new(&self.name, template.source(), &error)),
        }
    }
}

/// Turns the values into texts that minijinja would write as Python does, which configuration files
/// do not understand.
fn spelled_as_json(value: &Value) -> Result<Value, Error> {
    match value.kind() {
        ValueKind::Bool
        | ValueKind::None
        | ValueKind::Seq
        | ValueKind::Map
        | ValueKind::Iterable => serde_json::to_string(value)
            .map(Value::from)
            .map_err(|error| Error::new(ErrorKind::BadSerialization, error.to_string())),
        _ => Ok(value.clone()),
    }
}

/// The filter `join` of minijinja, with the same spelling.
fn join(
    state: &mut State,
    list: &Value,
    joiner: Option<StringInput<'_>>,
    field: Option<&str>,
    options: Kwargs,
) -> Result<Value, Error> {
    if list.is_undefined() || field.is_some() || options.has("attribute") {
        return filters::join(state, list, joiner, field, options);
    }
    let items: Vec<Value> = list
        .try_iter()?
        .map(|item| spelled_as_json(&item))
        .collect::<Result<_, _>>()?;
    filters::join(state, &Value::from(items), joiner, field, options)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn render(text: &str) -> Result<String, String> {
        let services = BTreeMap::from([("services", vec!["db <1>", "web"])]);
        let template =
            Template::new("list.conf", text.to_owned()).map_err(|error| error.to_string())?;
        template.render(services).map_err(|error| error.to_string())
    }

    #[test]
    fn blocks_leave_no_empty_lines_and_nothing_is_escaped() {
        let text = "# list\n{% for service in services %}\n  {% if service != 'x' %}\nserver {{ service }};\n  {% endif %}\n{% endfor %}\n";
        assert_eq!(
            render(text),
            Ok("# list\nserver db <1>;\nserver web;\n".to_owned())
        );
    }

    #[test]
    fn a_lazy_list_works_like_any_other() {
        let data = BTreeMap::from([("services", LazyList::from(vec![("db", 1), ("web", 2)]))]);
        let text = "{{ services|length }} {{ services[1][0] }}{% for service in services if service[1] < 2 %} {{ service[0] }}{% endfor %}";
        let template = Template::new("list.conf", text.to_owned()).unwrap();
        assert_eq!(template.render(&data).unwrap(), "2 web db");
        assert_eq!(
            serde_json::to_string(&data).unwrap(),
            r#"{"services":[["db",1],["web",2]]}"#
        );
    }

    #[test]
    fn errors_name_the_template_and_the_line_and_quote_it() {
        for (text, line, quoted) in [
            ("a\n{{ servces }}", 2, "`{{ servces }}`"),
            (
                "{% for x in services %}\n  {{ x.port }}\n{% endfor %}",
                2,
                "`{{ x.port }}`",
            ),
            ("\n\n{% if %}", 3, "`{% if %}`"),
        ] {
            let error = render(text).expect_err("an invalid template");
            assert!(
                error.starts_with(&format!("the template list.conf, line {line}: "))
                    && error.ends_with(quoted),
                "{error}"
            );
        }
    }

    #[test]
    fn values_can_be_written_as_json() {
        assert_eq!(
            render("{{ services|tojson }}"),
            Ok("[\"db \\u003c1\\u003e\", \"web\"]".to_owned())
        );
    }

    #[test]
    fn values_that_are_not_texts_have_the_spelling_of_json() {
        let text = "{{ true }} {{ none }} {{ services }} {{ {'a': false} }} {{ [true, 1, 'x']|join(',') }} {{ 'tls=' ~ true|string }}{{ 1 if false }}";
        assert_eq!(
            render(text),
            Ok(r#"true null ["db <1>","web"] {"a":false} true,1,x tls=true"#.to_owned())
        );
        assert!(render("{{ servces|join }}").is_err() && render("{{ servces|string }}").is_err());
    }

    #[test]
    fn an_endless_template_is_stopped() {
        let endless =
            "{% for a in range(100000) %}{% for b in range(100000) %}{% endfor %}{% endfor %}";
        assert!(render(endless).expect_err("too much work").contains("fuel"));
    }

    #[test]
    fn a_chain_is_refused_if_it_is_too_long_to_compile() {
        for (start, link, end) in [
            ("{{ 'a'", " ~ 'a'", " }}"),
            ("{{ 1", " + [1, 2][0]", " }}"),
            ("{{ 'a'", "|lower", " }}"),
            ("{% if false", " or false", " %}{% endif %}"),
            (
                "{% if false %}",
                "{% elif false %}{% if 1 %}{% endif %}",
                "{% endif %}",
            ),
        ] {
            let chain = |links| render(&format!("\n{start}{}{end}", link.repeat(links)));
            assert!(chain(MAX_CHAIN).is_ok(), "{link}");
            let error = chain(MAX_CHAIN + 1).expect_err(link);
            assert!(
                error.contains("line 2: an expression has more than"),
                "{error}"
            );
        }
    }

    #[test]
    fn separate_expressions_and_texts_are_no_chain() {
        let many = |part: &str| part.repeat(2 * MAX_CHAIN);
        for text in [
            many("~ {{ 1 + 1 }}{% if false %}{% elif 1 %}{% endif %}"),
            format!("{{{{ [{}] }}}}", many("1 + 1, ")),
            format!("{{{{ '{}' }}}}", many("~")),
        ] {
            assert!(render(&text).is_ok());
        }
    }

    #[test]
    fn a_template_with_too_much_output_is_stopped() {
        let text =
            "{% set line = 'x' * 1000000 %}{% for a in range(100000) %}{{ line }}{% endfor %}";
        assert!(render(text).expect_err("100 GB").contains("128 MiB"));
    }
}
