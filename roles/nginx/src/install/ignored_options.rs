//! Finds the options of routes that have no effect on this proxy.

use std::collections::HashSet;

use crate::config::ProxyConfig;
use crate::route_faults::Findings;

/// What helps if the operator's template lacks a part.
const COPY: &str = "copy that part from share/hivemind/nginx.conf.j2 below /usr or /usr/local";

/// Adds the problems of a configuration. `own_text` is the result of the operator's template, which may
/// be older than an option.
pub(crate) fn find(config: &ProxyConfig, own_text: Option<&str>, findings: &mut Findings) {
    let problems = &mut findings.problems;
    let is_used = |option| {
        config.locations().any(|(_, location)| {
            let target = location.include.as_ref().map(|include| &include.target);
            let target = target.unwrap_or(&location.target);
            !target.is_none() && target.options.names().any(|name| name == option)
        })
    };
    if is_used("grpc") && !config.options.has_http2() {
        problems.push("a route has `grpc = true`, but this proxy has no HTTP/2; use nginx 1.19.7 or newer, with `roles.nginx.http2 = true`".to_owned());
    }
    let Some(text) = own_text else {
        return;
    };
    for (option, directives) in [
        ("keepalive", &["keepalive"][..]),
        ("sticky", &["hash", "ip_hash", "sticky"]),
        ("grpc", &["grpc_pass"]),
        ("buffering", &["proxy_buffering"]),
    ] {
        if is_used(option) && !has_directive(text, directives) {
            problems.push(format!(
                "a route has `{option} = true`, but your template of nginx writes no directive `{}`; {COPY}",
                directives[0]
            ));
        }
    }
    find_unknown_keys(config, text, findings);
    if !findings.automatic_names.is_empty()
        && (config.acme_thumbprint.as_ref()).is_some_and(|thumbprint| !text.contains(thumbprint))
    {
        let problem = format!(
            "on this host, challenges for automatic certificates fail: your template of nginx lacks `acme_thumbprint`; {COPY}"
        );
        findings.add_own_problem("template/acme", problem);
    }
}

/// Finds the routes with an include or a redirect that the template does not write. It responds to
/// them with 503, because they have no target.
fn find_unknown_keys(config: &ProxyConfig, text: &str, findings: &mut Findings) {
    let lines: HashSet<&str> = text.lines().map(str::trim).collect();
    for (name, location) in config.locations() {
        let key = match (&location.include, &location.redirect) {
            (Some(include), _) if !lines.contains(include.marker.as_str()) => "include",
            (_, Some(url)) if !text.contains(&format!("{url}$request_uri")) => "redirect",
            _ => continue,
        };
        let route = format!("{name}{}", location.path);
        let reason = format!("your template of nginx lacks the key `{key}`; {COPY}");
        let problem = format!("on this host, clients get the status 503 for `{route}`: {reason}");
        let reason = format!("clients get the status 503, because {reason}");
        findings.set_unavailable(route, reason, Some(&problem));
        findings.add_own_problem(&format!("template/{key}"), problem);
    }
}

/// Whether a configuration has one of these directives. The values `0` and `off` switch a
/// directive off.
fn has_directive(text: &str, names: &[&str]) -> bool {
    let mut directives = text
        .split(['\n', ';', '{', '}'])
        .filter_map(|part| part.trim().split_once(char::is_whitespace));
    directives.any(|(name, value)| names.contains(&name) && !matches!(value.trim(), "0" | "off"))
}
