//! An entry of the setting `http.metrics_listen`: an address, a network or an interface, with an
//! optional port.

use std::net::SocketAddr;

use hivemind_core::role::{SettingValue, parse_address};
use hivemind_server::LateAddress;

use super::address_choice::AddressChoice;
use super::interfaces::own_addresses;

const DEFAULT_METRICS_PORT: u16 = 6554;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MetricsAddress {
    choice: AddressChoice,
    port: u16,
}

impl MetricsAddress {
    pub(super) fn read_list(value: &SettingValue) -> Result<Vec<Self>, String> {
        let invalid = |text| {
            format!(
                "`{text}` is not an address, network or interface with an optional port; examples: 0.0.0.0:6554, 10.0.0.0/8, eth1:9100"
            )
        };
        value
            .texts()?
            .into_iter()
            .map(|text| {
                Self::parse(&text)
                    .filter(|address| address.port != 0)
                    .ok_or_else(|| invalid(text))
            })
            .collect()
    }

    fn parse(text: &str) -> Option<Self> {
        // It would count as the name of an interface.
        if text == "localhost" || text.starts_with("localhost:") {
            return Self::parse(&text.replacen("localhost", "127.0.0.1", 1));
        }
        if let Ok(address) = parse_address(text, DEFAULT_METRICS_PORT) {
            return Some(MetricsAddress {
                choice: AddressChoice::Fixed(address),
                port: address.port(),
            });
        }
        if let Ok(choice) = text.parse() {
            return Some(MetricsAddress {
                choice,
                port: DEFAULT_METRICS_PORT,
            });
        }
        let (host, port) = text.rsplit_once(':')?;
        let choice = host
            .parse()
            .ok()
            .filter(|choice| !matches!(choice, AddressChoice::Fixed(_)))?;
        Some(MetricsAddress {
            choice,
            port: port.parse().ok()?,
        })
    }
}

impl LateAddress for MetricsAddress {
    fn find(&self) -> Result<SocketAddr, String> {
        match &self.choice {
            AddressChoice::Fixed(address) => Ok(*address),
            choice => Ok(SocketAddr::new(
                choice.find_among(&own_addresses()?)?,
                self.port,
            )),
        }
    }
}
