//! A proxy before a daemon, which responds to some requests itself.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use hivemind_api::model::PROBLEM_PREFIX;
use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::time_limit::TimedChild as _;
use hivemind_test_support::wait::TIMEOUT;
use serde_json::json;

/// Serves one request at a time, until it is dropped.
pub(crate) struct FaultyProxy {
    address: SocketAddr,
    is_stopped: Arc<AtomicBool>,
}

impl FaultyProxy {
    /// `intercept` gets the head of each request. It returns the response, or `None` to let the
    /// daemon respond.
    pub(crate) fn start(
        host: &Host,
        mut intercept: impl FnMut(&str) -> Option<String> + Send + 'static,
    ) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let proxy = FaultyProxy {
            address: listener.local_addr().unwrap(),
            is_stopped: Arc::default(),
        };
        let is_stopped = Arc::clone(&proxy.is_stopped);
        let socket = host.path("data/hivemind.sock");
        thread::spawn(move || {
            for client in listener
                .incoming()
                .take_while(|_| !is_stopped.load(Ordering::SeqCst))
            {
                // A client may give up its request.
                let _ = serve(&client.unwrap(), &socket, &mut intercept);
            }
        });
        proxy
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Runs the CLI against this proxy, in the directory of the host. Its standard input is one
    /// line.
    pub(crate) fn tool(&self, host: &Host, line: &str) -> CommandOutput {
        let (input, mut writer) = io::pipe().unwrap();
        writer.write_all(b"line\n").unwrap();
        drop(writer);
        let mut command = host.hivemind_command();
        command
            .current_dir(host.path(""))
            .env("HIVEMIND_ADDR", self.url())
            .args(line.split_whitespace());
        // An editor for the commands that need one. They keep its file after an error.
        command
            .env("VISUAL", "sed -i s/1/2/g")
            .env("TMPDIR", host.path(""))
            .stdin(input);
        CommandOutput::new(
            &command
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .spawn()
                .unwrap()
                .timed_output(),
        )
    }
}

impl Drop for FaultyProxy {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::SeqCst);
        // Wakes the thread.
        let _ = TcpStream::connect_timeout(&self.address, TIMEOUT);
    }
}

fn serve(
    mut client: &TcpStream,
    socket: &Path,
    intercept: &mut impl FnMut(&str) -> Option<String>,
) -> io::Result<()> {
    client.set_read_timeout(Some(TIMEOUT))?;
    let mut reader = BufReader::new(client);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        if reader.read_line(&mut head)? == 0 {
            return Ok(());
        }
    }
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut body)?;
    if let Some(response) = intercept(&head) {
        return client.write_all(response.as_bytes());
    }

    let mut daemon = UnixStream::connect(socket)?;
    daemon.set_read_timeout(Some(TIMEOUT))?;
    write!(daemon, "{}\r\nconnection: close\r\n\r\n", head.trim_end())?;
    daemon.write_all(&body)?;
    io::copy(&mut daemon, &mut client).map(drop)
}

pub(crate) fn response(status: u16, body: &str) -> String {
    format!(
        "HTTP/1.1 {status} Test\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )
}

/// A response with the problem type of this name.
pub(crate) fn problem(status: u16, name: &str) -> String {
    let kind = format!("{PROBLEM_PREFIX}{name}");
    let body = json!({ "type": kind, "title": name, "status": status, "detail": "nothing was changed", "request_id": "1" });
    response(status, &body.to_string())
}
