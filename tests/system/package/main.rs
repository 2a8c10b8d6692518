//! Tests of the Debian package, in a temporary copy of this machine's files. They need root, or sudo without a password.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod commands;
mod installation;
mod nginx;
mod privileges;
mod sandbox;
mod systemd_service;
mod unit_file;
