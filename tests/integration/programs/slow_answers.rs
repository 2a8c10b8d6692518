//! The client of the CLI and of applications waits for a slow node, but not for a silent one.

use std::time::Duration;

use hivemind_client::internal::{ApiRequest, Endpoint, ExchangeError, Limits, ServerAddress};
use hivemind_test_support::wait::{TIMEOUT, within};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

const RESPONSE: &[u8] = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

async fn accept_request(listener: &TcpListener) -> TcpStream {
    let (mut stream, _) = within("a connection", listener.accept()).await.unwrap();
    assert!(stream.read(&mut [0; 1024]).await.unwrap() > 0);
    stream
}

#[tokio::test]
async fn a_request_outlives_its_timeout_only_while_the_node_answers_probes() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let endpoint = Endpoint::new(ServerAddress::Http(
        listener.local_addr().unwrap().to_string(),
    ));
    let request = ApiRequest::new(http::Method::GET, "/api/v1/kv".to_owned());
    let limits = Limits {
        connect: TIMEOUT,
        response: Duration::from_secs(2),
        bytes: 2,
        idle_connections: 0,
    };
    let node = async {
        let mut slow = accept_request(&listener).await;
        // The third probe follows the timeout.
        for _ in 0..3 {
            accept_request(&listener)
                .await
                .write_all(RESPONSE)
                .await
                .unwrap();
        }
        slow.write_all(RESPONSE).await.unwrap();
    };
    let (response, ()) = tokio::join!(endpoint.send_patiently(&request, None, limits), node);
    assert_eq!(response.unwrap().read().await.unwrap(), "ok");

    let unanswered = endpoint.send_patiently(
        &request,
        None,
        Limits {
            response: Duration::from_millis(50),
            ..limits
        },
    );
    assert!(matches!(
        within("the timeout", unanswered).await,
        Err(ExchangeError::NoResponse(_))
    ));
}
