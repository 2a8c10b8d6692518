//! Parses the values of options that several commands have.

use std::net::SocketAddr;

use hivemind_daemon::settings_file::parse_address;
use hivemind_runtime::DEFAULT_PORT;

pub(crate) fn parse_peer_address(text: &str) -> Result<SocketAddr, String> {
    parse_address(text, DEFAULT_PORT)
}

pub(crate) fn parse_copy_id(text: &str) -> Result<String, String> {
    let is_id = text.split('-').count() == 3 && text.split('-').all(|number| number.parse::<u64>().is_ok());
    is_id.then(|| text.to_owned()).ok_or_else(|| "expected three numbers such as 65537-3-120; see `hivemind region copies`".to_owned())
}

/// Parses a size such as `64MiB`.
pub(crate) fn parse_size(text: &str) -> Result<u64, String> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = text.split_at(digits);
    let factor = match unit.trim_start() {
        "" => Some(1),
        "KiB" => Some(1 << 10),
        "MiB" => Some(1 << 20),
        "GiB" => Some(1 << 30),
        _ => None,
    };
    let size = factor.and_then(|factor: u64| number.parse::<u64>().ok()?.checked_mul(factor));
    size.ok_or_else(|| "write a whole number of bytes, KiB, MiB or GiB, such as 64MiB".to_owned())
}
