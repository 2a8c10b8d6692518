mod event_log;
mod malicious_peers;
mod network;
mod scale;
