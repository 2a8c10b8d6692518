//! Commands that create and check the node of this machine. They work without a running daemon.

pub(crate) mod check;
pub(crate) mod doctor;
pub(crate) mod init;
pub(crate) mod install_nginx;
mod installed_service;
pub(crate) mod join;
pub(crate) mod new_node;
pub(crate) mod node_options;
pub(crate) mod settings;
mod site_check;
