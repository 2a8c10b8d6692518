//! Merges the operator's file of directives into the location of a route.
//!
//! nginx's own `include` is not enough. In one block, nginx refuses a second value for most
//! directives. In a nested block, one header replaces all headers of the outer one. So the directives
//! of the file are copied beside ours, and those of ours that the file replaces are left out.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use hivemind_template::Template;

use crate::syntax::{End, Statement, statements};

/// Starts the comment before the directives of an include.
const MARKER: &str = "# The include ";
/// The comment after them.
pub(crate) const END_MARKER: &str = "# End of the include.";
/// The directives of which a block can have one for each header. A block that has any inherits none.
const HEADER_DIRECTIVES: [&str; 5] = [
    "add_header",
    "proxy_set_header",
    "proxy_hide_header",
    "grpc_set_header",
    "grpc_hide_header",
];

/// A valid file of directives.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Include {
    /// Its text, with the included files in place.
    pub(crate) directives: String,
    /// Whether it serves files, or passes requests on itself. It then needs no service.
    pub(crate) responds_itself: bool,
    /// Whether it has blocks `location` of its own.
    pub(crate) has_locations: bool,
}

impl Include {
    /// `directives` has passed [`check_syntax`].
    #[cfg(feature = "io")]
    pub(crate) fn new(directives: String) -> Self {
        let parsed = parse(&directives);
        Include {
            responds_itself: parsed.iter().any(Directive::responds),
            has_locations: parsed
                .iter()
                .any(|directive| directive.name() == "location"),
            directives,
        }
    }

    /// The first named location to which it sends requests, such as `@app`.
    #[cfg(feature = "io")]
    pub(crate) fn named_location(&self) -> Option<String> {
        statements(&self.directives)
            .into_iter()
            .filter(|statement| matches!(statement.name(), "try_files" | "error_page"))
            .find_map(|mut statement| statement.words.pop().filter(|word| word.starts_with('@')))
    }
}

/// The includes that routes name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Includes {
    /// Each file, or why it is not usable, by name.
    pub(crate) files: BTreeMap<String, Result<Include, String>>,
    /// Why nginx refuses a file, by its [marker]. That can depend on the path of the route.
    pub(crate) refused: BTreeMap<String, String>,
}

impl Includes {
    /// The file for a route at this path, or why there is none.
    pub(crate) fn get(&self, name: &str, path: &str) -> Result<&Include, &str> {
        if let Some(reason) = self.refused.get(&marker(name, path)) {
            return Err(reason);
        }
        let file = self.files.get(name).ok_or("it was not read")?;
        file.as_ref().map_err(String::as_str)
    }
}

/// The comment that precedes an include in the location of a path.
pub(crate) fn marker(name: &str, path: &str) -> String {
    format!("{MARKER}{name} at \"{path}\".")
}

/// The marker of the include that contains a line of a configuration. Lines count from 1.
#[cfg(feature = "io")]
pub(crate) fn marker_around(text: &str, line: usize) -> Option<&str> {
    let lines = text.lines().take(line).map(str::trim);
    let last = lines
        .filter(|line| line.starts_with(MARKER) || *line == END_MARKER)
        .last();
    last.filter(|line| *line != END_MARKER)
}

/// Checks that a text ends each directive and block that it begins, and no other block.
///
/// # Errors
/// The line, and what is wrong there.
#[cfg(feature = "io")]
pub(crate) fn check_syntax(text: &str) -> Result<(), (usize, &'static str)> {
    let error = |statement: &Statement, message| {
        let line = text[..statement.range.start].matches('\n').count() + 1;
        Err((line, message))
    };
    let all = statements(text);
    let mut open: Vec<&Statement> = Vec::new();
    for statement in &all {
        // The blocks of other modules, such as Lua, have a syntax of their own.
        let has_directives = open.iter().all(|block| has_directives(block));
        match statement.end {
            End::Semicolon => {}
            End::Open => open.push(statement),
            End::Close if statement.words.is_empty() || !has_directives => {
                if open.pop().is_none() {
                    return error(statement, "this `}` closes no block");
                }
            }
            End::Close | End::Missing => return error(statement, "a `;` or a quote is missing"),
        }
    }
    match open.last() {
        Some(block) => error(block, "a `}` is missing"),
        None => Ok(()),
    }
}

/// Whether a block can have headers of its own.
fn has_directives(block: &Statement) -> bool {
    matches!(block.name(), "location" | "if")
}

/// A directive, with its block if it has one.
struct Directive<'t> {
    head: Statement,
    text: &'t str,
    /// The text before and within the braces, for a block that [has directives](has_directives).
    block: Option<(&'t str, &'t str)>,
}

/// The directives at the top level of a text.
fn parse(text: &str) -> Vec<Directive<'_>> {
    let mut directives = Vec::new();
    let mut all = statements(text).into_iter();
    while let Some(head) = all.next() {
        let mut depth = usize::from(head.end == End::Open);
        let mut end = head.range.end;
        while depth > 0
            && let Some(inner) = all.next()
        {
            end = inner.range.end;
            match inner.end {
                End::Open => depth += 1,
                End::Close => depth -= 1,
                End::Semicolon | End::Missing => {}
            }
        }
        let has_block = head.end == End::Open && depth == 0 && has_directives(&head);
        directives.push(Directive {
            text: &text[head.range.start..end],
            block: has_block.then(|| (&text[head.range.clone()], &text[head.range.end..end - 1])),
            head,
        });
    }
    directives
}

impl Directive<'_> {
    fn name(&self) -> &str {
        self.head.name()
    }

    /// Whether it says where a response comes from.
    fn responds(&self) -> bool {
        matches!(self.name(), "root" | "alias" | "return") || self.name().ends_with("_pass")
    }

    fn is_header(&self) -> bool {
        HEADER_DIRECTIVES.contains(&self.name())
    }

    /// Whether this directive of the file takes the place of one of ours.
    fn replaces(&self, ours: &Directive<'_>) -> bool {
        if self.responds() && ours.responds() {
            return true;
        }
        if self.name() != ours.name() || ours.block.is_some() {
            return false;
        }
        if !ours.is_header() && ours.name() != "set" {
            return true;
        }
        let subject = |directive: &Directive<'_>| {
            let word = directive.head.words.get(1);
            word.map(|word| word.to_ascii_lowercase())
        };
        // A response can set several cookies.
        subject(self) == subject(ours) && subject(ours).as_deref() != Some("set-cookie")
    }
}

/// Writes the directives of one block of the file, and those of `ours` that they leave in force.
fn merge(ours: &[&Directive<'_>], file: &[Directive<'_>], depth: usize, text: &mut String) {
    let indent = "    ".repeat(depth);
    let mut kept = ours.to_vec();
    kept.retain(|ours| !file.iter().any(|directive| directive.replaces(ours)));
    // Ours come first, because `break` in the file would skip them. A `return` would skip the file.
    let (last, first): (Vec<&Directive<'_>>, Vec<_>) =
        kept.iter().partition(|ours| ours.name() == "return");
    kept.extend(file.iter().filter(|directive| directive.is_header()));
    for directive in first {
        let _ = writeln!(text, "{indent}{}", directive.text);
    }
    for directive in file {
        let Some((head, body)) = directive.block else {
            let _ = writeln!(text, "{indent}{}", directive.text);
            continue;
        };
        let body = parse(body);
        let mut inherited = kept.clone();
        if directive.name() == "if" {
            // It inherits all but the response headers, and those unless it adds one.
            let adds_header = body.iter().any(|inner| inner.name() == "add_header");
            inherited.retain(|outer| adds_header && outer.name() == "add_header");
        }
        let _ = writeln!(text, "{indent}{head}");
        merge(&inherited, &body, depth + 1, text);
        let _ = writeln!(text, "{indent}}}");
    }
    for directive in last {
        let _ = writeln!(text, "{indent}{}", directive.text);
    }
}

/// The content of a location. Only the location of a prefix can have further locations in it.
fn with_include(ours: &str, marker: &str, directives: &str, is_prefix: bool) -> String {
    let ours = parse(ours);
    let mut file = parse(directives);
    file.retain(|directive| is_prefix || directive.name() != "location");
    let mut text = format!("        {marker}\n");
    merge(&Vec::from_iter(&ours), &file, 2, &mut text);
    let _ = writeln!(text, "        {END_MARKER}");
    text
}

/// Gives a template the function `with_include`.
pub(crate) fn with_functions(mut template: Template) -> Template {
    template.add_function("with_include", |arguments| {
        let merged = || {
            let [ours, include, is_prefix] = arguments else {
                return None;
            };
            let marker = include["marker"].as_str()?;
            let directives = include["directives"].as_str()?;
            let ours = ours.as_str()?;
            let is_prefix = is_prefix.as_bool()?;
            Some(with_include(ours, marker, directives, is_prefix).into())
        };
        merged().ok_or_else(|| "pass a text, `location.include`, and true or false".to_owned())
    });
    template
}
