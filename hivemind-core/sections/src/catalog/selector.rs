//! Selects the instances of a service on one host.

use std::fmt;
use std::str::FromStr;

use thiserror::Error;

use super::entry::ServiceEntry;
use super::names;
use crate::Service;
use crate::dns_names::DnsNameError;

/// Selects services of one host: `web`, or `web:8080` for one port.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ServiceSelector {
    /// The name of the services.
    pub name: String,
    /// The port. `None`: any.
    pub port: Option<u16>,
}

impl ServiceSelector {
    /// Whether this selects the service with this name and port.
    pub fn selects(&self, name: &str, port: u16) -> bool {
        names::selects(&self.name, name) && self.port.is_none_or(|selected| selected == port)
    }
}

impl From<&Service> for ServiceSelector {
    fn from(service: &Service) -> Self {
        ServiceSelector {
            name: service.name.clone(),
            port: Some(service.port),
        }
    }
}

impl From<&ServiceEntry> for ServiceSelector {
    fn from(entry: &ServiceEntry) -> Self {
        ServiceSelector {
            name: entry.label(),
            port: (!entry.is_worker).then_some(entry.port),
        }
    }
}

impl fmt::Display for ServiceSelector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.port {
            Some(port) => write!(f, "{}:{port}", self.name),
            None => f.write_str(&self.name),
        }
    }
}

/// Why a text selects no services.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ServiceSelectorError {
    /// The name is not valid.
    #[error(transparent)]
    Name(#[from] DnsNameError),
    /// The port is not valid.
    #[error("`{0}` is not a port; write 1 to 65535, for example `web:8080`")]
    Port(String),
}

impl FromStr for ServiceSelector {
    type Err = ServiceSelectorError;

    fn from_str(text: &str) -> Result<Self, ServiceSelectorError> {
        let (name, port) = match text.split_once(':') {
            Some((name, port)) => {
                let parsed = port.parse().ok().filter(|port| *port != 0);
                (
                    name,
                    Some(parsed.ok_or_else(|| {
                        ServiceSelectorError::Port(port.chars().take(20).collect())
                    })?),
                )
            }
            None => (text, None),
        };
        if name.is_empty() {
            return Err(DnsNameError::EmptyLabel.into());
        }
        Ok(ServiceSelector {
            name: name.to_ascii_lowercase(),
            port,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_selector_is_a_name_with_an_optional_port() {
        let web: ServiceSelector = "Web".parse().unwrap();
        assert!(web.selects("web", 80) && web.selects("web", 81) && !web.selects("db", 80));
        let one: ServiceSelector = "web:80".parse().unwrap();
        assert!(one.selects("web", 80) && !one.selects("web", 81));
        assert_eq!(
            (web.to_string(), one.to_string()),
            ("web".to_owned(), "web:80".to_owned())
        );
        assert!("a.b".parse::<ServiceSelector>().unwrap().selects("A.b", 80));
        let selects =
            |wanted: &str, name| wanted.parse::<ServiceSelector>().unwrap().selects(name, 80);
        assert!(
            selects("支付", "支付")
                && !selects("支付", "订单")
                && !selects("web*", "web")
                && selects("my-web", "My Web")
        );
        for invalid in ["", ":80", "web:", "web:0", "web:65536", "web:80:80"] {
            assert!(invalid.parse::<ServiceSelector>().is_err(), "{invalid}");
        }
    }
}
