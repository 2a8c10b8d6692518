#![doc = include_str!("../README.md")]

pub mod args;
mod cli_folder;
pub mod cluster;
pub mod console;
pub mod data_folder;
mod demo;
pub mod display;
pub mod example_proxy;
mod example_server;
pub mod output;
pub mod ready_message;
pub mod roles;
pub mod run;
mod stop_signals;
