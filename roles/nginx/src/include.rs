//! Merges the operator's file of directives into the location of a route.
//!
//! nginx's own `include` is not enough. In one block, nginx refuses a second value for most
//! directives. In a nested block, one header replaces all headers of the outer one. So the directives
//! of the file are copied beside ours, and those of ours that the file replaces are left out.

use std::fmt::Write as _;

use hivemind_base::template::Template;

use crate::buffer_sizes::BufferSizes;
use crate::forwarding_headers::is_forwarding_header;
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

/// The beginnings of the directives that describe the content of a file that responds itself.
const CONTENT_DIRECTIVES: [&str; 17] = [
    "root",
    "alias",
    "index",
    "autoindex",
    "try_files",
    "rewrite",
    "error_page",
    "expires",
    "add_header",
    "default_type",
    "types",
    "proxy_",
    "grpc_",
    "fastcgi_",
    "uwsgi_",
    "scgi_",
    "memcached_",
];
/// Why a route without a service cannot use a file.
pub(crate) const NO_RESPONSE: &str =
    "it has no `root`, `alias`, `proxy_pass` or `return`; add one, or give the route a `service`";

/// A valid file of directives.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Include {
    /// Its text, with the included files in place.
    pub(crate) directives: String,
    /// Whether it serves files, or passes requests on itself. It then needs no service.
    pub(crate) responds_itself: bool,
    /// Whether it has blocks `location` of its own.
    pub(crate) has_locations: bool,
    /// Whether it names DNS servers of its own, which do not know the services.
    pub(crate) has_resolver: bool,
}

impl Include {
    /// `directives` has passed [`check_syntax`].
    pub(crate) fn new(directives: String) -> Self {
        let parsed = parse(&directives);
        Include {
            responds_itself: parsed.iter().any(Directive::responds),
            has_locations: parsed
                .iter()
                .any(|directive| directive.name() == "location"),
            has_resolver: statements(&directives)
                .iter()
                .any(|statement| statement.name() == "resolver"),
            directives,
        }
    }

    /// What a route at a longer path inherits. `None` if that is nothing.
    pub(crate) fn below(&self, path: &str) -> Option<Include> {
        let mut text = String::new();
        inherit(&parse(&self.directives), path, false, &mut text);
        (!text.is_empty()).then(|| Include::new(text))
    }

    /// Whether it has a `rewrite` without a flag, after which nginx looks for another location.
    pub(crate) fn leaves_after_rewrite(&self) -> bool {
        let mut all = statements(&self.directives).into_iter();
        all.any(|statement| statement.name() == "rewrite" && statement.words.len() == 3)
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

/// The comment that precedes an include in the location of a path.
pub(crate) fn marker(name: &str, path: &str) -> String {
    format!("{MARKER}{name} at \"{path}\".")
}

/// The path in a line that is a [marker] of this include.
#[cfg(feature = "io")]
pub(crate) fn marked_path<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    let rest = line.strip_prefix(MARKER)?.strip_prefix(name)?;
    rest.strip_prefix(" at \"")?.strip_suffix("\".")
}

/// The name and the marker of the include that contains a line of a configuration. Lines count from 1.
#[cfg(feature = "io")]
pub(crate) fn include_around(text: &str, line: usize) -> Option<(&str, &str)> {
    let lines = text.lines().take(line).map(str::trim);
    let marker = lines
        .filter(|line| line.starts_with(MARKER) || *line == END_MARKER)
        .last()?;
    let (name, _) = marker.strip_prefix(MARKER)?.split_once(' ')?;
    Some((name, marker))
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

    /// Whether it says what to respond, and not who may ask. Any unknown directive may be a guard.
    fn describes_content(&self) -> bool {
        if self.name() == "return" {
            let status = self.head.words.get(1);
            return !status.is_some_and(|status| status.starts_with(['4', '5']));
        }
        CONTENT_DIRECTIVES
            .iter()
            .any(|start| self.name().starts_with(start))
    }

    /// The path of a block `location`, and whether it is a prefix. `None` for a regular expression.
    fn location_path(&self) -> Option<(&str, bool)> {
        let first = self.head.words.get(1)?;
        if self.name() != "location" || first.starts_with('~') {
            return None;
        }
        let path = self.head.words.last()?.trim_start_matches(['=', '^', '~']);
        Some((path, !first.starts_with('=')))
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

/// Writes the directives of one block that apply to a route at a longer path. That route has a service
/// of its own, so a block that responds itself passes on only its other rules.
fn inherit(block: &[Directive<'_>], path: &str, is_in_content: bool, text: &mut String) {
    let is_content = is_in_content || block.iter().any(Directive::responds);
    let prefixes = block.iter().filter_map(Directive::location_path);
    let enclosing = prefixes
        .filter(|(prefix, is_prefix)| *is_prefix && path.starts_with(prefix))
        .max();
    for directive in block {
        let ("location", Some((head, body))) = (directive.name(), directive.block) else {
            if !(is_content && directive.describes_content()) {
                let _ = writeln!(text, "{}", directive.text);
            }
            continue;
        };
        // nginx allows only the locations within the path, so the one around it gets that path.
        let _ = match directive.location_path() {
            Some(own) if Some(own) == enclosing => {
                let beats_patterns = directive.head.words[1].starts_with("^~");
                let modifier = if beats_patterns { "^~ " } else { "" };
                writeln!(text, "location {modifier}\"{path}\" {{")
            }
            Some((own, _)) if !own.starts_with(path) => continue,
            Some(_) | None => writeln!(text, "{head}"),
        };
        inherit(&parse(body), path, is_content, text);
        text.push_str("}\n");
    }
}

/// Writes the directives of one block of the file, and those of `ours` that they leave in force.
/// `request_log` is our directive `access_log`.
fn merge(
    ours: &[&Directive<'_>],
    file: &[Directive<'_>],
    request_log: Option<&str>,
    depth: usize,
    text: &mut String,
) {
    let indent = "    ".repeat(depth);
    let mut kept = ours.to_vec();
    let mut file = Vec::from_iter(file);
    let is_size = |directive: &&Directive<'_>| BufferSizes::default().set(&directive.head.words);
    let mut fitted = String::new();
    if file.iter().any(is_size) && kept.iter().any(is_size) {
        let mut sizes = BufferSizes::default();
        kept.retain(|directive| !sizes.set(&directive.head.words));
        file.retain(|directive| !sizes.set(&directive.head.words));
        fitted = sizes.directives();
    }
    let fitted = parse(&fitted);
    kept.extend(&fitted);
    kept.retain(|ours| !file.iter().any(|directive| directive.replaces(ours)));
    // For the limited methods, nginx would skip our `return`, and look for a file of its own.
    if kept.iter().any(|ours| ours.name() == "return") {
        file.retain(|directive| directive.name() != "limit_except");
    }
    // Ours come first, because `break` in the file would skip them. A `return` would skip the file.
    let (last, first): (Vec<&Directive<'_>>, Vec<_>) =
        kept.iter().partition(|ours| ours.name() == "return");
    kept.extend(
        file.iter()
            .copied()
            .filter(|directive| directive.is_header()),
    );
    for directive in first {
        let _ = writeln!(text, "{indent}{}", directive.text);
    }
    let is_log = |directive: &&Directive<'_>| directive.name() == "access_log";
    if let Some(request_log) = request_log
        && file.iter().any(is_log)
    {
        // With our directive alone, the block neither inherits nor has a log of the operator.
        if file
            .iter()
            .any(|own| own.head.words == ["access_log", "off"])
        {
            file.retain(|directive| !is_log(directive));
        }
        let _ = writeln!(text, "{indent}{request_log}");
    }
    for line in gateway_parameters(&kept, &file) {
        let _ = writeln!(text, "{indent}{line}");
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
        merge(&inherited, &body, request_log, depth + 1, text);
        let _ = writeln!(text, "{indent}}}");
    }
    for directive in last {
        let _ = writeln!(text, "{indent}{}", directive.text);
    }
}

/// FastCGI, uwsgi and SCGI ignore `proxy_set_header`. So a block that has parameters for one of them gets
/// the same forwarding headers as parameters, which replace those of the client.
fn gateway_parameters(headers: &[&Directive<'_>], file: &[&Directive<'_>]) -> Vec<String> {
    let mut lines = Vec::new();
    for directive in ["fastcgi_param", "uwsgi_param", "scgi_param"] {
        let own = file.iter().filter(|own| own.name() == directive);
        let own: Vec<&String> = own.filter_map(|own| own.head.words.get(1)).collect();
        // Otherwise, ours would replace the parameters that the block inherits.
        if own.is_empty() {
            continue;
        }
        for header in headers {
            if let [name, header, value] = &header.head.words[..]
                && name == "proxy_set_header"
                && is_forwarding_header(header)
            {
                let parameter = format!("HTTP_{}", header.to_ascii_uppercase().replace('-', "_"));
                if !own.contains(&&parameter) {
                    lines.push(format!("{directive} {parameter} {value:?} if_not_empty;"));
                }
            }
        }
    }
    lines
}

/// The content of a location. Only the location of a prefix can have further locations in it.
fn with_include(
    ours: &str,
    marker: &str,
    directives: &str,
    is_prefix: bool,
    request_log: Option<&str>,
) -> String {
    let ours = parse(ours);
    let mut file = parse(directives);
    file.retain(|directive| is_prefix || directive.name() != "location");
    let mut text = format!("        {marker}\n");
    merge(&Vec::from_iter(&ours), &file, request_log, 2, &mut text);
    let _ = writeln!(text, "        {END_MARKER}");
    text
}

/// Gives a template the function `with_include`.
pub(crate) fn with_functions(mut template: Template) -> Template {
    template.add_function("with_include", |arguments| {
        let merged = || {
            let [ours, include, is_prefix, rest @ ..] = arguments else {
                return None;
            };
            let marker = include["marker"].as_str()?;
            let directives = include["directives"].as_str()?;
            let ours = ours.as_str()?;
            let is_prefix = is_prefix.as_bool()?;
            let request_log = rest.first().and_then(|log| log["directive"].as_str());
            Some(with_include(ours, marker, directives, is_prefix, request_log).into())
        };
        merged().ok_or_else(|| "pass a text, `location.include`, and true or false".to_owned())
    });
    template
}
