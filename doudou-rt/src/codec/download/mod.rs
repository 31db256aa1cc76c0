//! Download responses, with range and conditional requests.

mod conditions;
mod range;

use super::Rejection;
use super::reply::with_status;
use crate::body::download::DownloadBody;
use crate::{Body, Download, Problem, Response};
use conditions::{Validators, Verdict};
use http::header::{
    ACCEPT_RANGES, CONTENT_DISPOSITION, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE, ETAG,
    HeaderMap, HeaderName, HeaderValue, LAST_MODIFIED, RANGE,
};
use http::{Method, StatusCode};
use range::Range;
use std::time::SystemTime;

/// Builds the response for a download.
///
/// Preconditions apply to GET and HEAD with status 200: 304 for `if-none-match` and
/// `if-modified-since`, 412 for `if-match` and `if-unmodified-since`. Unless the download is a
/// stream, GET may request one range, optionally with `if-range`: 206, or 416 if it is
/// unsatisfiable. A request for several ranges gets the whole file. HEAD gets only the headers.
///
/// # Errors
///
/// 412 and 416 as above. An invalid content type, entity tag or status is logged and gives a 500.
pub fn download(
    method: &Method,
    headers: &HeaderMap,
    status: u16,
    download: Download,
) -> Result<Response, Rejection> {
    let mut response = with_status(status, Body::empty())?;
    let validators = write_head(response.headers_mut(), &download)?;
    #[cfg(feature = "compression")]
    {
        let content_type = response.headers()[CONTENT_TYPE].clone();
        let size = download.size();
        response.extensions_mut().insert(crate::body::Representation { content_type, size });
    }

    // Preconditions and ranges apply only to such requests.
    let is_successful_read =
        matches!(*method, Method::GET | Method::HEAD) && response.status() == StatusCode::OK;
    if is_successful_read {
        match validators.evaluate(headers) {
            Verdict::Send => {}
            Verdict::NotModified => {
                for name in [CONTENT_TYPE, CONTENT_DISPOSITION] {
                    response.headers_mut().remove(name);
                }
                *response.status_mut() = StatusCode::NOT_MODIFIED;
                return Ok(response);
            }
            Verdict::Failed(header) => {
                let detail = format_args!("the file doesn't satisfy the precondition `{header}`");
                return Err(Problem::new(412).with_detail(detail).into());
            }
        }
    }

    let (body, length) = match download.into_source() {
        DownloadBody::Content(content) => {
            let size = content.size();
            if is_successful_read {
                response.headers_mut().insert(ACCEPT_RANGES, HeaderValue::from_static("bytes"));
            }
            let range_applies =
                is_successful_read && *method == Method::GET && validators.want_range(headers);
            let range =
                if range_applies { range::read(headers.get(RANGE), size) } else { Range::Whole };
            match range {
                Range::Whole => (content.whole(), Some(size)),
                Range::Part { first, last } => {
                    let content_range = value(&format!("bytes {first}-{last}/{size}"))?;
                    response.headers_mut().insert(CONTENT_RANGE, content_range);
                    *response.status_mut() = StatusCode::PARTIAL_CONTENT;
                    let length = last - first + 1;
                    (content.part(first, length), Some(length))
                }
                Range::Nothing => return unsatisfiable(size),
            }
        }
        DownloadBody::Stream(body, size) => (body, size),
    };

    if let Some(length) = length {
        response.headers_mut().insert(CONTENT_LENGTH, HeaderValue::from(length));
    }
    if *method != Method::HEAD {
        *response.body_mut() = body;
    }
    Ok(response)
}

/// Writes the headers that describe the download.
fn write_head(headers: &mut HeaderMap, download: &Download) -> Result<Validators, Rejection> {
    headers.insert(CONTENT_TYPE, value(download.content_type())?);
    if let Some(disposition) = download.disposition() {
        headers.insert(CONTENT_DISPOSITION, value(&disposition)?);
    }
    if let Some(etag) = download.etag() {
        if !conditions::is_etag(etag) {
            let error = std::io::Error::other(format!("`{etag}` isn't an entity tag"));
            return Err(Problem::internal(&error).into());
        }
        headers.insert(ETAG, value(etag)?);
    }
    // Future dates are forbidden (RFC 9110 §8.8.2.1), and dates before 1970 can't be formatted.
    let modified = download
        .modified()
        .filter(|modified| (SystemTime::UNIX_EPOCH..=SystemTime::now()).contains(modified));
    if let Some(modified) = modified {
        headers.insert(LAST_MODIFIED, value(&httpdate::fmt_http_date(modified))?);
    }
    Ok(Validators::new(headers))
}

/// Builds the 416 for a range that lies outside of a file of `size` bytes.
fn unsatisfiable(size: u64) -> Result<Response, Rejection> {
    let detail = format_args!("the range is outside the file, which has {size} bytes");
    let mut response = Problem::new(416).with_detail(detail).into_response();
    let headers = [(CONTENT_RANGE, format!("bytes */{size}")), (ACCEPT_RANGES, "bytes".to_owned())];
    for (name, text) in headers {
        response.headers_mut().insert(name, value(&text)?);
    }
    Ok(response)
}

fn value(text: &str) -> Result<HeaderValue, Rejection> {
    HeaderValue::from_bytes(text.as_bytes()).map_err(|error| Problem::internal(&error).into())
}

/// Returns a header value, or `None` if it is absent or not ASCII.
fn text(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}

#[cfg(test)]
mod tests;
