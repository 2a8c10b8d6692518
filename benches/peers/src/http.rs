//! A small client of hivemind's HTTP API. It shares the cores with the servers, so it does as
//! little as possible.

use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context as _, Result, ensure};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

/// The connections to one node. Each carries one request at a time.
pub(crate) struct HttpClient {
    port: u16,
    unused: Mutex<Vec<Connection>>,
}

impl HttpClient {
    pub(crate) fn new(port: u16) -> Self {
        HttpClient {
            port,
            unused: Mutex::default(),
        }
    }

    /// Returns the body of a successful response. `target` is the method with the path, and each
    /// header ends its line.
    pub(crate) async fn request(
        &self,
        target: &str,
        headers: &str,
        body: &[u8],
    ) -> Result<Vec<u8>> {
        let unused = self.unused.lock().expect("no holder panics").pop();
        let mut connection = match unused {
            Some(connection) => connection,
            None => Connection::open(self.port).await?,
        };
        let length = connection.send(target, headers, body).await?;
        let mut response = vec![0; length.context("the response has no length")?];
        connection.0.read_exact(&mut response).await?;
        self.unused
            .lock()
            .expect("no holder panics")
            .push(connection);
        Ok(response)
    }

    /// Sends an `Idempotency-Key`, as the clients of hivemind do.
    pub(crate) async fn put(&self, key: &str, value: &[u8]) -> Result<()> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let header = format!(
            "idempotency-key: {:032x}\r\n",
            NEXT.fetch_add(1, Ordering::Relaxed)
        );
        self.request(&format!("PUT /api/v1/kv/{key}"), &header, value)
            .await
            .map(drop)
    }
}

pub(crate) struct Connection(BufReader<TcpStream>);

impl Connection {
    async fn open(port: u16) -> Result<Self> {
        let stream = TcpStream::connect(("127.0.0.1", port)).await?;
        stream.set_nodelay(true)?;
        Ok(Connection(BufReader::new(stream)))
    }

    /// Opens the event stream of the keys with a prefix.
    pub(crate) async fn watch(port: u16, prefix: &str) -> Result<Self> {
        let mut connection = Connection::open(port).await?;
        connection
            .send(
                &format!("GET /api/v1/kv?prefix={prefix}"),
                "accept: text/event-stream\r\n",
                &[],
            )
            .await?;
        Ok(connection)
    }

    pub(crate) async fn line(&mut self) -> Result<String> {
        let mut line = String::new();
        ensure!(
            self.0.read_line(&mut line).await? > 0,
            "the server has closed the connection"
        );
        Ok(line)
    }

    /// Sends a request, and reads the head of a successful response. Returns the length of its
    /// body, if it has one.
    async fn send(&mut self, target: &str, headers: &str, body: &[u8]) -> Result<Option<usize>> {
        let common = "host: localhost\r\ncontent-type: application/octet-stream\r\n";
        let mut request = format!(
            "{target} HTTP/1.1\r\n{common}{headers}content-length: {}\r\n\r\n",
            body.len()
        )
        .into_bytes();
        request.extend(body);
        self.0.write_all(&request).await?;

        let status = self.line().await?;
        ensure!(
            status.starts_with("HTTP/1.1 2"),
            "{target}: {}",
            status.trim_end()
        );
        let mut length = None;
        while let Some((name, value)) = self.line().await?.split_once(':') {
            if name.eq_ignore_ascii_case("content-length") {
                length = Some(value.trim().parse()?);
            }
        }
        Ok(length)
    }
}
