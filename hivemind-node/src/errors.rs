//! The causes within the errors of this crate, such as those of a
//! [`NodeStartError`](crate::NodeStartError).

#[doc(inline)]
pub use hivemind_base::config_file::CommandError;
#[doc(inline)]
pub use hivemind_core::{
    error::{NameError, UnknownData},
    machine::{PublishError, StartError},
    wire::{
        access::LabelError, certificate_authority::CertificateLengthError, command::Refusal,
        grants::TooManyGrants, timing::TimingError,
    },
};
#[doc(inline)]
pub use hivemind_pki::{CaError, CertificateFileError, node_keys::KeyError};
#[doc(inline)]
pub use hivemind_runtime::enroll::EnrollError;
#[doc(inline)]
pub use hivemind_sections::dns_names::DnsNameError;
#[doc(inline)]
pub use hivemind_storage::OpenError;
#[doc(inline)]
pub use hivemind_transport::{BindError, IdentityError};
