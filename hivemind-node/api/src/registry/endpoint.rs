//! The endpoints of hosts.

use std::net::IpAddr;

use hivemind_sections::Url;

/// Stands for the user name and password of a URL.
pub const HIDDEN: &str = "***";

/// Where clients reach an instance of a service, from a URL such as `http://host1:5432/`, or from `host1:5432`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// The host name or IP address, without brackets.
    pub host: String,
    /// The port. `None` if the text has none, and its scheme is not known.
    pub port: Option<u16>,
}

impl Endpoint {
    /// Parses an endpoint. `None` if the text does not name a host.
    pub fn parse(text: &str) -> Option<Self> {
        let (start, at) = credentials_of(text);
        let address = Url::without_scheme(&text[at.map_or(start, |at| at + 1)..]);
        let host = address.host();
        let port = address.port().ok()?.or(Url::split(text).default_port());
        let is_valid = !host.is_empty()
            && !host.contains(|c: char| c.is_whitespace() || c.is_control() || c == '@');
        is_valid.then(|| Endpoint {
            host: host.to_owned(),
            port,
        })
    }

    /// Whether a text is a URL, or an address with a port. A URL may have no host: `unix:///run/dm.sock`.
    pub(super) fn is_valid(text: &str) -> bool {
        let endpoint = Endpoint::parse(text).filter(|endpoint| {
            !endpoint
                .host
                .parse()
                .is_ok_and(|address: IpAddr| address.is_multicast())
        });
        let url = Url::split(text);
        match url.scheme() {
            Some(_) => {
                (url.authority().is_empty() && url.rest().starts_with('/')) || endpoint.is_some()
            }
            None => endpoint.is_some_and(|endpoint| endpoint.port.is_some()),
        }
    }

    /// Whether the endpoint is only reachable on the machine that has registered it.
    pub fn is_local(&self) -> bool {
        let host = self.host.trim_end_matches('.');
        match host.parse::<IpAddr>() {
            Ok(address) => address.to_canonical().is_loopback() || address.is_unspecified(),
            Err(_) => {
                host.eq_ignore_ascii_case("localhost")
                    || host.to_ascii_lowercase().ends_with(".localhost")
            }
        }
    }
}

/// The endpoint without the user name and password that its URL may contain, for lists and logs.
pub fn hide_password(endpoint: &str) -> String {
    let (start, at) = credentials_of(endpoint);
    // `amqp://user:12/34@host` looks like a port and a path. Only the paths of HTTP are likely to
    // have an `@`.
    let is_web = Url::split(endpoint).default_port().is_some();
    let path = endpoint[start..]
        .split(['?', ';'])
        .next()
        .unwrap_or_default();
    let first = path.split('/').next().unwrap_or_default();
    let has_user_and_port = first
        .rsplit_once('@')
        .is_some_and(|(_, address)| address.contains(':'));
    let doubtful = if !is_web && first.contains(':') && !has_user_and_port {
        path.rfind('@')
    } else {
        None
    };
    at.max(doubtful.map(|at| start + at)).map_or_else(
        || endpoint.to_owned(),
        |at| format!("{}{HIDDEN}{}", &endpoint[..start], &endpoint[at..]),
    )
}

/// The endpoint without the value of a parameter `password`, as the URLs of databases have it.
pub(super) fn hide_password_parameter(endpoint: &str) -> String {
    // JDBC separates parameters with `;`. In a query, that can be part of a value.
    let (base, query) = endpoint
        .split_once('?')
        .map_or((endpoint, None), |(base, query)| (base, Some(query)));
    let hide = |parameters: &str, separator: &str| {
        let hide = |parameter: &str| match parameter.split_once('=') {
            Some((name, _))
                if ["password", "passwd", "pwd"]
                    .iter()
                    .any(|end| name.to_ascii_lowercase().ends_with(end)) =>
            {
                format!("{name}={HIDDEN}")
            }
            _ => parameter.to_owned(),
        };
        parameters
            .split(separator)
            .map(hide)
            .collect::<Vec<_>>()
            .join(separator)
    };
    query.map_or_else(
        || hide(base, ";"),
        |query| format!("{}?{}", hide(base, ";"), hide(query, "&")),
    )
}

/// The position after the scheme of an endpoint, and the position of the `@` after its user name and password.
fn credentials_of(endpoint: &str) -> (usize, Option<usize>) {
    let url = Url::split(endpoint);
    let authority = url.authority();
    let start = endpoint.len() - url.rest().len() - authority.len();
    // If no port follows the colon, a password does, which has a `/`, `?` or `#`.
    let has_no_port = authority
        .rsplit_once(':')
        .is_some_and(|(_, port)| !port.contains(['@', ']']) && port.parse::<u16>().is_err());
    (
        start,
        if has_no_port {
            &endpoint[start..]
        } else {
            authority
        }
        .rfind('@')
        .map(|at| start + at),
    )
}

/// The endpoint with this host, if its own is only reachable on the machine that has registered it.
pub(super) fn with_local_host(text: &str, host: &str) -> Option<String> {
    let local = Endpoint::parse(text).filter(Endpoint::is_local)?;
    let (start, at) = credentials_of(text);
    let (before, rest) = text.split_at(at.map_or(start, |at| at + 1));
    let brackets = if rest.starts_with('[') { 2 } else { 0 };
    Some(format!(
        "{before}{host}{}",
        rest.get(local.host.len() + brackets..)?
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_is_a_url_or_an_address_with_a_port() {
        let parse =
            |text: &str| Endpoint::parse(text).map(|endpoint| (endpoint.host, endpoint.port));
        let expected = |host: &str, port: Option<u16>| Some((host.to_owned(), port));
        assert_eq!(
            parse("http://localhost:5432/"),
            expected("localhost", Some(5432))
        );
        assert_eq!(
            parse("HTTPS://user:secret@web1.example.com/a:1?b@c"),
            expected("web1.example.com", Some(443))
        );
        assert_eq!(
            parse("amqp://[2001:db8::1]:5672"),
            expected("2001:db8::1", Some(5672))
        );
        assert_eq!(parse("redis://10.0.0.1"), expected("10.0.0.1", None));
        assert_eq!(parse("db1:5432"), expected("db1", Some(5432)));
        assert_eq!(parse("::1"), expected("::1", None));
        for invalid in [
            "",
            "http://",
            "http://:80",
            "db1:port",
            "db1:70000",
            "[::1]x",
            "a b:1",
        ] {
            assert_eq!(parse(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn only_a_local_host_is_replaced() {
        assert_eq!(
            with_local_host("http://u:localhost@localhost:1/localhost", "web1").unwrap(),
            "http://u:localhost@web1:1/localhost"
        );
        assert_eq!(with_local_host("[::1]:1", "web1").unwrap(), "web1:1");
        assert_eq!(with_local_host("http://db1/localhost", "web1"), None);
    }

    #[test]
    fn a_password_is_hidden() {
        assert_eq!(
            hide_password("amqp://user:p@ss@host1:5672/a@b"),
            "amqp://***@host1:5672/a@b"
        );
        assert_eq!(hide_password("user@host1:1"), "***@host1:1");
        assert_eq!(
            hide_password_parameter("postgres://db/x?Password=a=b&user=u"),
            "postgres://db/x?Password=***&user=u"
        );
        assert_eq!(
            hide_password_parameter("sqlserver://db:1433;password=a;user=u"),
            "sqlserver://db:1433;password=***;user=u"
        );
        for password in ["p/w", "p?w#", "/w", "12/34", "p@w/x"] {
            assert_eq!(
                hide_password(&format!("amqp://user:{password}@host1:5672/a")),
                "amqp://***@host1:5672/a"
            );
        }
        assert_eq!(
            Endpoint::parse("http://user:p/w@host1/"),
            Endpoint::parse("http://host1/")
        );
        for without in [
            "http://host1/?a=b@c",
            "http://host1:4873/@scope/a",
            "postgres://db:5432/x?user=a@b",
            "unix:///run/a@b",
        ] {
            assert_eq!(hide_password(without), without);
        }
    }

    #[test]
    fn loopback_and_unspecified_addresses_are_local() {
        let is_local = |text: &str| Endpoint::parse(text).unwrap().is_local();
        assert!(
            [
                "http://localhost:1/",
                "LOCALHOST.:1",
                "127.9.9.9:1",
                "[::1]:1",
                "0.0.0.0:1",
                "dm.localhost:1",
                "::ffff:127.0.0.1"
            ]
            .map(is_local)
                == [true; 7]
        );
        assert!(
            ["http://web1/", "10.0.0.1:1", "localhost.example.com:1"].map(is_local) == [false; 3]
        );
    }
}
