//! A reverse proxy that strips a path prefix, as an ingress with a rewrite rule does.

use tokio::io::{self, AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// The prefix. Other paths get a 404.
pub(crate) const PREFIX: &str = "/shop";

/// Starts a proxy for the server at `upstream`, and returns the proxy's address.
pub(crate) async fn start(upstream: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(forward(client, upstream.clone()));
        }
    });
    address
}

/// Forwards one request, and makes the server close the connection after it.
async fn forward(client: TcpStream, upstream: String) -> io::Result<()> {
    let mut client = BufReader::new(client);
    let mut line = String::new();
    client.read_line(&mut line).await?;
    let Some((method, rest)) = line.split_once(&format!(" {PREFIX}/")) else {
        return client.write_all(b"HTTP/1.1 404 Not Found\r\nconnection: close\r\n\r\n").await;
    };
    let mut server = TcpStream::connect(upstream).await?;
    server.write_all(format!("{method} /{rest}connection: close\r\n").as_bytes()).await?;
    io::copy_bidirectional(&mut client, &mut server).await.map(drop)
}
