//! Reads the requests of an HTTP Archive (HAR 1.2), as browsers export it.

use std::io::Read;

use chrono::DateTime;
use serde::Deserialize;

use super::{Entry, Omission};
use crate::compare::request::Request;

#[derive(Deserialize)]
struct Archive {
    log: Log,
}

#[derive(Deserialize)]
struct Log {
    entries: Vec<Exchange>,
}

/// The responses, which are most of a file, aren't kept.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Exchange {
    #[serde(default)]
    started_date_time: String,
    request: Recorded,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Recorded {
    method: String,
    url: String,
    #[serde(default)]
    headers: Vec<Pair>,
    post_data: Option<PostData>,
    /// In bytes, or -1 if it is unknown.
    body_size: Option<i64>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PostData {
    mime_type: Option<String>,
    text: Option<String>,
    #[serde(default)]
    params: Vec<Pair>,
}

#[derive(Deserialize)]
struct Pair {
    name: String,
    #[serde(default)]
    value: String,
}

pub(super) fn read(reader: impl Read) -> serde_json::Result<Vec<Entry>> {
    let archive: Archive = serde_json::from_reader(reader)?;
    let mut exchanges = archive.log.entries;
    // The format doesn't promise an order, and writes depend on it.
    exchanges.sort_by_cached_key(|exchange| {
        DateTime::parse_from_rfc3339(&exchange.started_date_time).ok()
    });
    Ok(exchanges.into_iter().map(|exchange| request(exchange.request).into()).collect())
}

fn request(recorded: Recorded) -> Result<Request, Omission> {
    // Browsers also record `data:` and `blob:` URLs.
    if !recorded.url.starts_with("http") && !recorded.url.starts_with('/') {
        return Err(Omission::OtherProtocol);
    }
    let mut request = Request::new(&recorded.method, recorded.url.as_bytes())?;
    let mut cookies = Vec::new();
    for Pair { name, value } in &recorded.headers {
        if name.eq_ignore_ascii_case("cookie") {
            cookies.push(value.as_str());
        } else {
            request.add_header(name, value)?;
        }
    }
    // HTTP/2 may split this header, and HTTP/1.1 may not.
    if !cookies.is_empty() {
        request.add_header("cookie", &cookies.join("; "))?;
    }

    let Some(PostData { mime_type, text, params }) = recorded.post_data else {
        let has_body = recorded.body_size.is_some_and(|size| size > 0);
        return if has_body { Err(Omission::BodyNotExported) } else { Ok(request) };
    };
    let is_multipart = mime_type.as_ref().is_some_and(|kind| kind.starts_with("multipart/"));
    if let Some(media_type) = mime_type.filter(|media_type| !media_type.is_empty())
        && !request.headers.contains_key("content-type")
    {
        request.add_header("content-type", &media_type)?;
    }
    request.body = match text {
        Some(text) if !text.is_empty() => text.into(),
        _ if is_multipart => return Err(Omission::BodyNotExported),
        _ => {
            let mut form = url::form_urlencoded::Serializer::new(String::new());
            form.extend_pairs(params.iter().map(|pair| (&pair.name, &pair.value))).finish().into()
        }
    };
    Ok(request)
}
