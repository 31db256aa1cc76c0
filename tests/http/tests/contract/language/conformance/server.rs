//! A server that gives the responses of a case, and records its requests.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, channel};

use serde_json::Value;

/// A request as it arrived.
#[derive(Debug)]
pub(super) struct Received {
    /// The method and the target.
    pub(super) line: String,
    pub(super) headers: BTreeMap<String, String>,
    pub(super) body: String,
}

/// Returns the URL of a new server, and its requests. A surplus request gets no response.
pub(super) fn start(responses: Value) -> (String, Receiver<Received>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let (sender, requests) = channel();
    std::thread::spawn(move || {
        let mut count = 0;
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let Some(request) = read(&stream) else { continue };
            sender.send(request).unwrap();
            if responses[count].is_object() {
                stream.write_all(&encode(&responses[count])).unwrap();
            }
            count += 1;
        }
    });
    (url, requests)
}

fn read(stream: &TcpStream) -> Option<Received> {
    let mut reader = BufReader::new(stream);
    let mut lines =
        reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty());
    let line = lines.next()?.replace(" HTTP/1.1", "");
    let headers: BTreeMap<_, _> = lines
        .map(|line| {
            let (name, value) = line.split_once(':').unwrap();
            (name.to_lowercase(), value.trim().to_owned())
        })
        .collect();
    let length = headers.get("content-length").map_or(0, |length| length.parse().unwrap());
    Some(Received { line, headers, body: std::io::read_to_string(reader.take(length)).unwrap() })
}

fn encode(response: &Value) -> Vec<u8> {
    let text = response["body"].as_str().unwrap_or_default();
    let body: Vec<u8> =
        serde_json::from_value(response["bytes"].clone()).unwrap_or_else(|_| text.into());
    let mut head = format!(
        "HTTP/1.1 {} \r\nconnection: close\r\ncontent-length: {}\r\n",
        response["status"],
        body.len()
    );
    for (name, value) in response["headers"].as_object().into_iter().flatten() {
        head += &format!("{name}: {}\r\n", value.as_str().unwrap());
    }
    [head.as_bytes(), b"\r\n", &body].concat()
}
