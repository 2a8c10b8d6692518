//! Reads the `[[http]]` entries of a host file.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::catalog::names;
use hivemind_sections::limits::{MAX_HEADERS, MAX_ROUTES, MAX_SERVER_NAMES};
use hivemind_sections::{HttpRoute, HttpRoutes, RouteExtension, RouteOptions, SectionError, Url};
use toml::de::DeValue;

use super::error::FileProblem;
use super::error_list::ErrorList;
use super::table_reader::TableReader;

/// The keys of a route, by which the proxies send requests to a service's instances on any host.
const KEYS: &[&str] = &[
    // array of strings, required: At most 32 server names. `*.example.org` matches all names below
    // `example.org`. Write international names in Punycode: `xn--bcher-kva.example`.
    "names",
    // string: The path prefix. The longest matching one wins. Default: `/`.
    "path",
    // string: The name of the service. Required, unless the route has `include` or `redirect`.
    "service",
    // string: The name of a file of nginx directives on the proxies, without `.conf`. It applies to
    // this route and the paths below it, for example to require a password.
    "include",
    // string: Respond with 308 and this URL, followed by the path and query of the request.
    "redirect",
    // string: `auto` for an automatic certificate, or the name of your own on the proxies. It applies to all paths
    // of the server name. Default: the certificate of the name's other routes, or else plain HTTP.
    "certificate",
    // boolean: Redirect HTTP to HTTPS if the server name has a certificate. Default: `true`.
    "https_redirect",
    // table of strings: At most 32 response headers. They replace the instance's headers of the
    // same name, except `Set-Cookie`.
    "headers",
    // boolean: Use the healthy instances of the proxy's own site, or else of the nearest one.
    // Default: `false`.
    "near",
    // boolean: Reuse connections to the instances. Default: `false`.
    "keepalive",
    // boolean: Sticky sessions: the client's IP address selects the instance. Default: `false`.
    "sticky",
    // boolean: Proxy gRPC calls. Requires `certificate`. Default: `false`.
    "grpc",
    // boolean: Buffer responses, so that a slow client holds no worker of the instance. Default:
    // `true`.
    "buffering",
];
const EXAMPLE: &str =
    "`[[http]]` with `names = [\"www.example.org\"]` and `service = \"web\"` below it";
const NAMES_EXAMPLE: &str = "`names = [\"www.example.org\"]`";
const PATH_EXAMPLE: &str = "`path = \"/shop/\"`";
const SERVICE_EXAMPLE: &str = "`service = \"web\"`";
const CERTIFICATE_EXAMPLE: &str = "`certificate = \"auto\"`";
const INCLUDE_EXAMPLE: &str = "`include = \"office\"`";
const REDIRECT_EXAMPLE: &str = "`redirect = \"https://www.example.org\"`";
const HEADERS_EXAMPLE: &str = "`headers = { X-Frame-Options = \"DENY\" }`";

/// The routes of one file.
#[derive(Default)]
pub(super) struct FileRoutes {
    pub(super) http: HttpRoutes,
    /// The byte offset of each route.
    pub(super) offsets: Vec<usize>,
}

pub(super) fn read(table: &TableReader<'_>, errors: &mut ErrorList) -> FileRoutes {
    let mut routes = FileRoutes::default();
    let Some(field) = table.optional("http") else {
        return routes;
    };
    let mut seen = BTreeSet::new();
    for entry in field.entries(MAX_ROUTES, EXAMPLE, errors) {
        let Some(table) = entry.table(KEYS, EXAMPLE, errors) else {
            continue;
        };
        let is_near = table
            .optional("near")
            .and_then(|field| field.boolean("`near = true`", errors));
        let options = read_options(&table, errors);
        let extension = read_extension(&table, errors);
        let Some(mut route) = read_route(&table, errors) else {
            continue;
        };
        for name in &route.names {
            if !seen.insert((name.clone(), route.path.clone())) {
                table.error(
                    "names",
                    FileProblem::DuplicateRoute {
                        route: format!("{name}{}", route.path),
                    },
                    errors,
                );
            }
        }
        let position = routes.offsets.len();
        if is_near == Some(true) {
            routes.http.near.insert(position);
        }
        if !options.is_default() {
            routes.http.options.insert(position, options);
        }
        if let Some(mut extension) = extension {
            let placeholder = RouteExtension::PLACEHOLDER_SERVICE.to_owned();
            let service = std::mem::replace(&mut route.service, placeholder);
            match &extension.redirect {
                Some(url) => check_redirect_loop(&table, &route, url, errors),
                None if table.optional("service").is_some() => extension.service = Some(service),
                None => {}
            }
            routes.http.extensions.insert(position, extension);
        }
        routes.offsets.push(entry.offset);
        routes.http.section.routes.push(route);
    }
    routes
}

/// The keys `include` and `redirect`. `None` if the route has neither.
fn read_extension(table: &TableReader<'_>, errors: &mut ErrorList) -> Option<RouteExtension> {
    let mut text = |key, example| table.optional(key)?.string(example, errors);
    let include = text("include", INCLUDE_EXAMPLE);
    let redirect = text("redirect", REDIRECT_EXAMPLE);
    include.or(redirect)?;
    let extension = RouteExtension {
        service: None,
        include: include.map(|name| name.strip_suffix(".conf").unwrap_or(name).to_owned()),
        // The path of a request brings its own slash.
        redirect: redirect.map(|url| url.trim_end_matches('/').to_owned()),
    };
    if let Err(problem) = extension.check() {
        table.error(key_of(&problem), problem, errors);
    }
    Some(extension)
}

/// Browsers remember a permanent redirect, so a loop would outlast its correction.
fn check_redirect_loop(
    table: &TableReader<'_>,
    route: &HttpRoute,
    url: &str,
    errors: &mut ErrorList,
) {
    let target = Url::split(url);
    let is_own_name = |name: &String| name.eq_ignore_ascii_case(target.authority());
    let is_own_path = target.rest().is_empty() || target.rest().starts_with(&route.path);
    let is_own_scheme = target.has_scheme("http") || route.certificate.is_some();
    if route.names.iter().any(is_own_name) && is_own_path && is_own_scheme {
        let problem = SectionError::InvalidRedirect {
            url: url.to_owned(),
            reason: "it leads back to this route; remove that name from `names`",
        };
        table.error("redirect", problem, errors);
    }
}

fn read_options(table: &TableReader<'_>, errors: &mut ErrorList) -> RouteOptions {
    let mut flag = |key, example| table.optional(key)?.boolean(example, errors);
    let mut options = RouteOptions {
        keepalive: flag("keepalive", "`keepalive = true`") == Some(true),
        sticky: flag("sticky", "`sticky = true`") == Some(true),
        grpc: flag("grpc", "`grpc = true`") == Some(true),
        ..Default::default()
    };
    let buffering = flag("buffering", "`buffering = false`");
    options.buffering = buffering == Some(true);
    options.unbuffered = buffering == Some(false);
    options.allows_http = flag("https_redirect", "`https_redirect = false`") == Some(false);
    if options.grpc && table.optional("certificate").is_none() {
        let example = "`certificate = \"auto\"`, because proxies accept gRPC only over TLS";
        table.error("certificate", FileProblem::MissingKey { example }, errors);
    }
    options
}

fn read_route(table: &TableReader<'_>, errors: &mut ErrorList) -> Option<HttpRoute> {
    let names = read_names(table, errors);
    let has = |key| table.optional(key).is_some();
    let service = if !has("service") && (has("include") || has("redirect")) {
        Some(RouteExtension::PLACEHOLDER_SERVICE)
    } else {
        table
            .required("service", SERVICE_EXAMPLE, errors)
            .and_then(|field| field.string(SERVICE_EXAMPLE, errors))
    };
    let mut optional = |key, example| match table.optional(key) {
        Some(field) => field
            .string(example, errors)
            .map(|text| Some(text.to_owned())),
        None => Some(None),
    };
    let path = optional("path", PATH_EXAMPLE);
    let certificate = optional("certificate", CERTIFICATE_EXAMPLE);
    let headers = read_headers(table, errors);
    let valid = || HttpRoute {
        names: vec!["example.org".to_owned()],
        path: "/".to_owned(),
        service: "web".to_owned(),
        certificate: None,
        headers: BTreeMap::new(),
    };
    // Each value is checked on its own, so that one run finds all errors.
    let parts = [
        names.map(|names| HttpRoute { names, ..valid() }),
        path.map(|path| HttpRoute {
            path: path.unwrap_or_else(|| "/".to_owned()),
            ..valid()
        }),
        service.map(|service| HttpRoute {
            service: service_label(service),
            ..valid()
        }),
        certificate.map(|certificate| HttpRoute {
            certificate,
            ..valid()
        }),
        headers.map(|headers| HttpRoute { headers, ..valid() }),
    ];
    let [names, path, service, certificate, headers] = parts.map(|part| {
        let part = part?;
        part.check_limits()
            .map_err(|problem| table.error(key_of(&problem), problem, errors))
            .ok()
            .map(|()| part)
    });
    Some(HttpRoute {
        names: names?.names,
        path: path?.path,
        service: service?.service,
        certificate: certificate?.certificate,
        headers: headers?.headers,
    })
}

/// A text that is hardly the name of a service stays as it is, and is then reported.
fn service_label(name: &str) -> String {
    if names::parse_name(name).is_ok() {
        names::label(name)
    } else {
        name.to_ascii_lowercase()
    }
}

/// Browsers send names without the final dot, and letter case does not matter.
fn read_names(table: &TableReader<'_>, errors: &mut ErrorList) -> Option<Vec<String>> {
    let field = table.required("names", NAMES_EXAMPLE, errors)?;
    let entries = field.entries(MAX_SERVER_NAMES, NAMES_EXAMPLE, errors);
    if matches!(field.value, DeValue::Array(array) if array.is_empty()) {
        field.error(
            FileProblem::MissingKey {
                example: NAMES_EXAMPLE,
            },
            errors,
        );
    }
    let names = entries
        .iter()
        .filter_map(|entry| entry.string(NAMES_EXAMPLE, errors));
    let names: Vec<String> = names
        .map(|name| name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase())
        .collect();
    (!names.is_empty() && names.len() == entries.len()).then_some(names)
}

fn read_headers(
    table: &TableReader<'_>,
    errors: &mut ErrorList,
) -> Option<BTreeMap<String, String>> {
    let Some(field) = table.optional("headers") else {
        return Some(BTreeMap::new());
    };
    let DeValue::Table(headers) = field.value else {
        // Adds the error that the value is not a table.
        field.table(&[], HEADERS_EXAMPLE, errors);
        return None;
    };
    if headers.len() > MAX_HEADERS {
        field.error(
            FileProblem::TooManyEntries {
                count: headers.len(),
                max: MAX_HEADERS,
            },
            errors,
        );
        return None;
    }
    let mut read = BTreeMap::new();
    for (name, value) in headers {
        let DeValue::String(text) = value.get_ref() else {
            let error = SectionError::InvalidHeader {
                name: name.get_ref().to_string(),
                reason: "its value must be a text in quotes",
            };
            field.error(FileProblem::InvalidRoute(error), errors);
            return None;
        };
        read.insert(name.get_ref().to_string(), text.to_string());
    }
    Some(read)
}

/// The key that an error of a route belongs to.
fn key_of(error: &SectionError) -> &'static str {
    match error {
        SectionError::NotAsciiServerName { .. } | SectionError::InvalidServerName { .. } => "names",
        SectionError::InvalidPath { .. } | SectionError::InvalidEscape { .. } => "path",
        SectionError::InvalidCertificateName { .. } => "certificate",
        SectionError::InvalidHeader { .. } => "headers",
        SectionError::InvalidIncludeName { .. } => "include",
        SectionError::InvalidRedirect { .. } => "redirect",
        _ => "service",
    }
}
