//! What released versions stored still opens. The samples are in `tests/released`, and
//! `tests/support/freeze/README.md` describes them.
//!
//! The tests need `unshare`, `nsenter`, libfaketime, curl, dig, jq, nginx and Python, and either
//! root or user namespaces.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod certificates;
mod checksums;
mod from_96024b3;
mod newer_versions;
mod offline_backups;
mod release;
mod since_5a38b83d;
mod since_733a5fb4;
mod since_9a2cf4eb;
mod since_a46b41d6;
mod since_f1457315;
