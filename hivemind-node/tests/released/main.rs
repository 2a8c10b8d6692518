//! What released versions stored still opens, and programs that were written against them still work. The material is in `tests/released`, and
//! `tests/freeze/README.md` describes it.
//!
//! The tests need `unshare`, `nsenter`, libfaketime, curl, dig, jq and Python, and either root or user namespaces.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod checksums;
#[expect(dead_code, reason = "this program uses only a part")]
#[path = "../programs/command_output.rs"]
mod command_output;
mod f1457315;
mod f1457315_code;
mod from_96024b3;
#[expect(dead_code, reason = "this program uses only a part")]
#[path = "../hosts/network.rs"]
mod network;
mod newer_versions;
mod release;
#[path = "../hosts/wait.rs"]
mod wait;
