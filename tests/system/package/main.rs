//! Tests of the archive, the Debian package and the image, in a temporary copy of this machine's
//! files. They need root, or sudo without a password. They package the built `hivemind-lite`,
//! unless the variable `RELEASE_FOLDER` names a finished release.
#![allow(clippy::unwrap_used, reason = "a test's helpers fail as tests do")]

mod backup_timer;
mod commands;
mod image;
mod installation;
mod lookups;
mod nginx;
mod privileges;
mod release;
mod sandbox;
mod systemd_service;
mod unit_file;
