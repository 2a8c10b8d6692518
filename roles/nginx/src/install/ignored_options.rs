//! Finds the options of routes that have no effect on this proxy.

use crate::config::ProxyConfig;

/// The problems of a configuration. `own_text` is the result of the operator's template, which may
/// be older than an option.
pub(crate) fn problems(config: &ProxyConfig, own_text: Option<&str>) -> Vec<String> {
    let mut problems = Vec::new();
    let is_used = |option| {
        config
            .services
            .iter()
            .any(|service| service.options.names().any(|name| name == option))
    };
    if is_used("grpc") && !config.options.has_http2() {
        problems.push("a route has `grpc = true`, but this proxy has no HTTP/2; use nginx 1.19.7 or newer, with `roles.nginx.http2 = true`".to_owned());
    }
    let Some(text) = own_text else {
        return problems;
    };
    for (option, directives) in [
        ("keepalive", &["keepalive"][..]),
        ("sticky", &["hash", "ip_hash", "sticky"]),
        ("grpc", &["grpc_pass"]),
    ] {
        if is_used(option) && !has_directive(text, directives) {
            problems.push(format!(
                "a route has `{option} = true`, but your template of nginx writes no directive `{}`; copy that part from \
                 share/hivemind/nginx.conf.j2 below /usr or /usr/local",
                directives[0]
            ));
        }
    }
    problems
}

/// Whether a configuration has one of these directives. The value 0 switches a directive off.
fn has_directive(text: &str, names: &[&str]) -> bool {
    let mut directives = text
        .split(['\n', ';', '{', '}'])
        .filter_map(|part| part.trim().split_once(char::is_whitespace));
    directives.any(|(name, value)| names.contains(&name) && value.trim() != "0")
}
