//! Serves the files of a front end that has no development server.

use std::fs;
use std::path::Path;

use doudou_rt::Response;
use hyper::header::{ACCEPT, CACHE_CONTROL, CONTENT_TYPE, HeaderValue};
use hyper::{Method, Request};
use percent_encoding::percent_decode_str;

/// Returns a file below the canonical `root`, unless it is hidden. A link of a single-page
/// application has no file, and gets `index.html`.
pub(super) fn serve<B>(root: &Path, request: &Request<B>) -> Option<Response> {
    let path = percent_decode_str(request.uri().path()).decode_utf8().ok()?;
    let is_hidden = path.split(['/', '\\']).any(|segment| segment.starts_with('.'));
    if is_hidden || ![Method::GET, Method::HEAD].contains(request.method()) {
        return None;
    }
    let accepted = request.headers().get(ACCEPT).and_then(|value| value.to_str().ok());
    let wants_page = accepted.is_some_and(|types| types.contains("text/html"));
    let named = root.join(path.trim_start_matches('/'));
    let fallback = if wants_page { Some(root.join("index.html")) } else { None };
    let mut candidates = [named.join("index.html"), named].into_iter().chain(fallback);
    let file = candidates.find(|file| file.is_file())?;

    // A symbolic link may lead out of the folder.
    let canonical = file.canonicalize().ok()?;
    if !canonical.starts_with(root) {
        return None;
    }
    let content = fs::read(canonical).ok()?;
    Some(response(&file.extension().unwrap_or_default().to_string_lossy(), content))
}

/// Returns a response with the media type of a file extension. Only a few are known: browsers
/// recognise other files, such as pictures and fonts, by their content.
pub(super) fn response(extension: &str, content: Vec<u8>) -> Response {
    let media_type = match &*extension.to_lowercase() {
        "html" => "text/html; charset=utf-8",
        "js" | "mjs" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "json" | "map" => "application/json",
        "svg" => "image/svg+xml",
        "wasm" => "application/wasm",
        _ => "application/octet-stream",
    };
    let mut response = Response::new(content.into());
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}
