//! Errors of enrollment and certificate renewal.

use std::net::SocketAddr;

use hivemind_core::printable::join_or;
use hivemind_core::wire::command::Refusal;
use hivemind_pki::node_keys::KeyError;
use hivemind_pki::{CaError, CertificateFileError};
use hivemind_storage::OpenError;
use hivemind_transport::{BindError, IdentityError};
use thiserror::Error;

/// Why a node did not get a certificate. A retry is always safe.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum EnrollError {
    /// The cluster refused the request.
    #[error("the cluster refused this node: {0}")]
    Refused(Refusal),
    /// The server at this address belongs to another cluster.
    #[error(
        "{address} does not belong to this cluster; check the address and the clocks of both machines, or create a new join token"
    )]
    OtherCa {
        /// Address of the server.
        address: SocketAddr,
    },
    /// No voter responded, or none could decide. Contains the result for each address.
    #[error("no voter answered the request: {}; check that these addresses are reachable by UDP and that a majority of voters is running, then try again", list_results(.0))]
    NoDecision(Vec<(SocketAddr, &'static str)>),
    /// The cluster of a bootstrap token does not exist yet. The text says what is missing.
    #[error("the cluster of this bootstrap token does not exist yet: {0}")]
    NotFounded(String),
    /// A bootstrap token has no addresses, and no seed has one.
    #[error(
        "a bootstrap token has no addresses; list the voters in `seeds`, and check that their names resolve"
    )]
    NoSeeds,
    /// The node cannot listen for the other holders of its bootstrap token.
    #[error(transparent)]
    Bind(#[from] BindError),
    /// The response does not contain the requested certificate.
    #[error(
        "the response has no certificate for this node's key and name; the server may run another version"
    )]
    UnexpectedResponse,
    /// The node's key could not be generated, or is damaged.
    #[error("cannot use the node's key: {0}")]
    Key(#[from] KeyError),
    /// The certificate request could not be created.
    #[error(transparent)]
    Ca(#[from] CaError),
    /// The node's own certificate cannot be used.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The data directory cannot be opened.
    #[error(transparent)]
    Storage(#[from] OpenError),
    /// A certificate file could not be read or written.
    #[error(transparent)]
    CertificateFile(#[from] CertificateFileError),
    /// The client's UDP socket could not be opened.
    #[error("cannot open a UDP socket: {0}")]
    Socket(std::io::Error),
    /// This voter's clock is behind the issue of its own certificate, so it must not issue new
    /// ones.
    #[error(
        "this machine's clock is behind the issue of its own certificate; set the clock, so that new certificates get valid dates"
    )]
    ClockBehind,
}

fn list_results(results: &[(SocketAddr, &'static str)]) -> String {
    let results: Vec<String> = results
        .iter()
        .map(|(address, result)| format!("{address} {result}"))
        .collect();
    join_or(&results, ", ", "there was no address to contact")
}
