//! Compressed responses and compressed requests.

use std::io::{Read, Write};

use doudou_rt::{Config, Server, layer};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;

use crate::layers::service::{Client, Running, Shown, config};

const LIMIT: u64 = 1 << 20;

async fn client(config: Config) -> (Running, Client) {
    let server = Server::new(Shown::default())
        .layer(layer::decompression(LIMIT))
        .layer(layer::compression())
        .config(config);
    let server = Running::serve(server).await;
    let client = server.client().await;
    (server, client)
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

#[tokio::test]
async fn text_is_compressed_according_to_accept_encoding() {
    let (_server, mut client) = client(config()).await;
    let plain = client.get("/text/application-json/5000", &[]).await;
    assert_eq!((plain.header("content-encoding"), plain.body.len()), (None, 5000));
    assert_eq!(plain.header("etag"), Some("\"v1\""));
    for encoding in ["gzip", "br", "zstd"] {
        let accept = [("accept-encoding", encoding)];
        let answer = client.get("/text/application-json/5000", &accept).await;
        assert_eq!(answer.header("content-encoding"), Some(encoding));
        assert_eq!(answer.header("etag"), Some("W/\"v1\""));
        assert_eq!(answer.header("vary"), Some("accept-encoding"));
        assert!(answer.body.len() < 500 && answer.header("x-request-id").is_some());

        // The decompression layer accepts the output of the compression layer.
        let packed = [("content-encoding", encoding)];
        let back = client.request("POST", "/echo", &packed, answer.body).await;
        assert_eq!((back.status, back.header("x-encoding")), (200, None));
        assert_eq!(back.body, plain.body, "{encoding}");
    }
    let answer = client.get("/text/text-plain/5000", &[("accept-encoding", "gzip")]).await;
    let mut text = Vec::new();
    GzDecoder::new(&answer.body[..]).read_to_end(&mut text).unwrap();
    assert_eq!(text, plain.body);
}

#[tokio::test]
async fn small_binary_and_event_stream_responses_are_not_compressed() {
    let (_server, mut client) = client(config()).await;
    for path in [
        "/text/text-plain/1000",
        "/text/image-png/5000",
        "/text/application-zip/5000",
        "/text/text-event-stream/5000",
        "/text/application-octet-stream/5000",
    ] {
        let answer = client.get(path, &[("accept-encoding", "gzip, br, zstd")]).await;
        assert_eq!(answer.header("content-encoding"), None, "{path}");
        let size = path.rsplit('/').next();
        assert_eq!(answer.header("content-length"), size);
        assert_eq!(answer.header("etag"), Some("\"v1\""));
    }
    let answer =
        client.get("/text/text-plain/5000", &[("accept-encoding", "lzma, gzip;q=0")]).await;
    assert_eq!(answer.header("content-encoding"), None);
}

#[tokio::test]
async fn a_decompression_bomb_is_a_413() {
    let bomb = gzip(&vec![0; 50 << 20]);
    let (server, mut client) = client(config()).await;
    assert!(bomb.len() < LIMIT as usize);
    let headers = [("content-encoding", "gzip")];
    let answer = client.request("POST", "/echo", &headers, bomb).await;
    assert!(answer.is_problem(413), "{answer:?}");
    assert!(answer.json()["detail"].as_str().unwrap().contains("1048576 bytes"), "{answer:?}");

    // The unread rest of the decompression bomb closed the previous connection.
    let mut client = server.client().await;
    let most = vec![b'x'; LIMIT as usize];
    let answer = client.request("POST", "/echo", &headers, gzip(&most)).await;
    assert_eq!((answer.status, answer.body.len()), (200, most.len()));
}

#[tokio::test]
async fn the_body_limit_applies_to_the_compressed_size() {
    let (_server, mut client) = client(Config { body_limit: 100, ..config() }).await;
    let noise: Vec<u8> =
        (0..500_u32).map(|n| (n.wrapping_mul(2_654_435_761) >> 13) as u8).collect();
    let headers = [("content-encoding", "gzip")];
    let answer = client.request("POST", "/echo", &headers, gzip(&noise)).await;
    assert!(answer.is_problem(413), "{answer:?}");
    assert!(answer.json()["detail"].as_str().unwrap().contains("100 bytes"), "{answer:?}");
    // The compressed size is below the limit.
    let answer = client.request("POST", "/echo", &headers, gzip(&[b'x'; 5000])).await;
    assert_eq!((answer.status, answer.body.len()), (200, 5000));
}

#[tokio::test]
async fn an_encoding_that_is_not_known_is_a_415() {
    let (_server, mut client) = client(config()).await;
    for encoding in ["lzma", "gzip, br", "deflate"] {
        let headers = [("content-encoding", encoding)];
        let answer = client.request("POST", "/echo", &headers, "x").await;
        assert!(answer.is_problem(415), "{encoding}: {answer:?}");
        assert_eq!(answer.header("accept-encoding"), Some("gzip, br, zstd"));
    }
    for encoding in ["identity", "", "x-gzip"] {
        let body = if encoding == "x-gzip" { gzip(b"hello") } else { b"hello".to_vec() };
        let answer = client.request("POST", "/echo", &[("content-encoding", encoding)], body).await;
        assert_eq!((answer.status, &answer.body[..]), (200, &b"hello"[..]), "{encoding}");
    }
}

#[tokio::test]
async fn broken_data_is_a_400() {
    let (_server, mut client) = client(config()).await;
    let whole = gzip(b"hello, hello, hello");
    for (encoding, body) in [
        ("gzip", b"hello".to_vec()),
        ("gzip", whole[..whole.len() - 1].to_vec()),
        ("br", vec![0xff; 100]),
        ("zstd", b"hello".to_vec()),
    ] {
        let headers = [("content-encoding", encoding)];
        let answer = client.request("POST", "/echo", &headers, body).await;
        assert!(answer.is_problem(400), "{encoding}: {answer:?}");
    }
}

#[tokio::test]
async fn a_compressed_body_is_read_completely_or_rejected() {
    let (server, mut client) = client(config()).await;
    for encoding in ["gzip", "br", "zstd"] {
        let accept = [("accept-encoding", encoding)];
        let one = client.get("/text/text-plain/5000", &accept).await.body.to_vec();
        let two = one.repeat(2);
        let mut cases = vec![
            (one.clone(), Some(5000)),
            // Brotli has no concatenated streams.
            (two.clone(), (encoding != "br").then_some(10_000)),
            ([&one, &b"two"[..]].concat(), None),
            ([&one, &[0][..]].concat(), None),
        ];
        let cuts = (1..two.len()).filter(|cut| *cut != one.len());
        cases.extend(cuts.map(|cut| (two[..cut].to_vec(), None)));
        if encoding == "zstd" {
            // pzstd writes a skippable frame before each data frame.
            let skippable = [0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 7];
            cases.push(([&skippable[..], &one].concat().repeat(2), Some(10_000)));
        }
        if encoding == "br" {
            // An empty stream with a window of 1 GiB.
            cases.push((vec![0x11, 0xde], None));
        }
        for (body, length) in cases {
            let headers = [("content-encoding", encoding)];
            let answer =
                server.client().await.request("POST", "/echo", &headers, body.clone()).await;
            match length {
                Some(length) => assert_eq!(answer.body.len(), length, "{encoding}: {body:?}"),
                None => assert!(answer.is_problem(400), "{encoding}: {body:?}"),
            }
        }
    }
}

#[tokio::test]
async fn responses_without_the_full_body_have_its_etag_and_vary() {
    let (_server, mut client) = client(config()).await;
    for path in [
        "/file/text-plain/5000",
        "/file/text-plain/10",
        "/file/image-png/5000",
        "/text/text-plain/5000",
    ] {
        for accept in [("accept-encoding", "gzip"), ("accept-encoding", "identity")] {
            let full = client.get(path, &[accept]).await;
            let cached =
                client.get(path, &[accept, ("if-none-match", full.header("etag").unwrap())]).await;
            assert_eq!((cached.status, cached.header("content-encoding")), (304, None));
            let mut others = vec![(cached, &["etag", "vary"][..])];
            if path.starts_with("/file") {
                others.push((
                    client.request("HEAD", path, &[accept], "").await,
                    &["etag", "vary", "content-encoding", "content-length"],
                ));
                others.push((client.get(path, &[accept, ("range", "bytes=0-1")]).await, &["vary"]));
            }
            for (other, names) in others {
                for name in names {
                    assert_eq!(
                        other.header(name),
                        full.header(name),
                        "{path} {accept:?} {other:?}"
                    );
                }
            }
        }
    }
}
