//! `multipart/form-data` bodies: uploads and other form fields.

mod encoding;
mod reader;

use super::body::{check_encoding, content_type, unsupported};
use super::parameter::{invalid, missing, not_utf8, refuse};
use super::{BodyKind, Place, Rejection, Shape, conform, nested, strict};
use crate::body::BodyError;
use crate::body::content::Spool;
use crate::body::disposition::Disposition;
use crate::context::input::{self, Fields};
use crate::{Body, Problem, Upload};
use bytes::Bytes;
use encoding::Decoder;
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use reader::{Head, Reader};
use serde::de::DeserializeOwned;
use std::borrow::Cow;
use std::fmt;

const MULTIPART: &str = "multipart/form-data";

/// Maximum number of parts in a body.
const MOST_PARTS: usize = 1000;

/// Default size limit of a text or JSON part, in bytes.
const LARGEST_VALUE: u64 = 1024 * 1024;

/// The longest boundary (RFC 2046 §5.1.1).
const LONGEST_BOUNDARY: usize = 70;

/// A part that a method accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Part {
    /// The name of the field in the form.
    pub name: &'static str,
    /// The kind of content.
    pub kind: PartKind,
    /// Maximum size in bytes. The default is the server's body limit for a file, otherwise 1 MiB.
    pub limit: Option<u64>,
}

/// The kind of content in a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PartKind {
    /// A file: an [`Upload`].
    File,
    /// A value as text, as in a urlencoded form.
    Text,
    /// A value as JSON, whatever the content type of the part is.
    Json,
}

/// The received parts of a body. Reading a part removes it.
///
/// If a single-valued part is repeated, the last one wins.
pub struct Multipart {
    /// The name and value of each part, in order of arrival.
    parts: Vec<(&'static str, Value)>,
}

impl fmt::Debug for Multipart {
    /// Omits the values, which may be secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Multipart")?;
        f.debug_list().entries(self.parts.iter().map(|(name, _)| name)).finish()
    }
}

enum Value {
    File(Upload),
    Text(String),
    Json(Bytes),
}

/// Reads a `multipart/form-data` body.
///
/// Large files are streamed to temporary files, so memory use doesn't depend on their size. Unknown
/// parts are skipped. Parts in base64 or quoted-printable are decoded; limits apply to the result.
///
/// # Errors
///
/// 415 for another content type or an encoded body. 400 for a malformed body, more than 1,000
/// parts, an unknown transfer encoding, or a text that isn't UTF-8. 413 if a part or the body
/// exceeds its limit. 408 after the server's read timeout. 500 if a temporary file can't be
/// written.
///
/// Dropping the future discards the parts read so far.
pub fn multipart(
    headers: &HeaderMap,
    body: Body,
    parts: &'static [Part],
) -> impl Future<Output = Result<Multipart, Rejection>> + Send {
    read(headers, body, parts, None)
}

/// Like [`multipart`], but a request without a body and a content type has no parts.
///
/// # Errors
///
/// As for [`multipart`].
pub async fn optional_multipart(
    headers: &HeaderMap,
    body: Body,
    parts: &'static [Part],
) -> Result<Multipart, Rejection> {
    if http_body::Body::is_end_stream(&body) && !headers.contains_key(CONTENT_TYPE) {
        return Ok(Multipart { parts: Vec::new() });
    }
    read(headers, body, parts, None).await
}

/// Reads a body that may be a multipart form, and returns its bytes and its `parts`. The other parts
/// of a form become the JSON of a type with this shape. `limit` is their maximum size in bytes.
///
/// # Errors
///
/// As for [`multipart`] and [`read`](super::read).
pub async fn body_or_parts(
    headers: &HeaderMap,
    mut body: Body,
    parts: &'static [Part],
    shape: &'static Shape,
    limit: u64,
) -> Result<(Bytes, Multipart), Rejection> {
    if !is_multipart(headers) {
        let bytes = super::read(BodyKind::ANY_JSON.at_most(limit), headers, &mut body).await?;
        return Ok((bytes, Multipart { parts: Vec::new() }));
    }
    let mut others = Others { shape, limit, size: 0, fields: Vec::new() };
    let form = read(headers, body, parts, Some(&mut others)).await?;
    if others.fields.is_empty() && matches!(shape, Shape::Optional(_)) {
        return Ok((Bytes::new(), form));
    }
    Ok((nested::to_json(&others.fields, shape)?, form))
}

/// The parts that are fields of one value.
struct Others {
    shape: &'static Shape,
    /// Maximum size of all fields, in bytes.
    limit: u64,
    size: u64,
    fields: Vec<nested::Field>,
}

impl Others {
    async fn receive(
        &mut self,
        reader: &mut Reader,
        head: &Head,
        name: &str,
    ) -> Result<(), Rejection> {
        let bytes = collect(reader, head, name, LARGEST_VALUE).await?;
        self.size += bytes.len() as u64;
        if self.size > self.limit {
            return Err(Problem::from(&BodyError::TooLarge { limit: self.limit }).into());
        }
        let text = String::from_utf8(bytes).map_err(|_| not_utf8(Place::Part, name))?;
        let is_json = head.content_type.as_ref().is_some_and(|it| it.contains("json"));
        self.fields.push(nested::Field { name: name.to_owned(), text, is_json });
        Ok(())
    }
}

async fn read(
    headers: &HeaderMap,
    body: Body,
    parts: &'static [Part],
    mut others: Option<&mut Others>,
) -> Result<Multipart, Rejection> {
    let boundary = boundary(headers)?;
    check_encoding(headers)?;
    let mut reader = Reader::new(body, &boundary);
    reader.begin().await?;
    let mut found = Vec::new();
    let mut count = 0;
    while let Some(head) = reader.head().await? {
        count += 1;
        if count > MOST_PARTS {
            let detail = format_args!("the multipart body has more than {MOST_PARTS} parts");
            return Err(Problem::new(400).with_detail(detail).into());
        }
        let name = head.disposition.name.as_deref();
        let Some(part) = parts.iter().find(|part| Some(part.name) == name) else {
            if let Some((others, name)) = others.as_mut().zip(name)
                // A browser gives every blob a file name.
                && (head.disposition.file_name.is_none() || nested::takes(others.shape, name))
            {
                others.receive(&mut reader, &head, name).await?;
                continue;
            }
            while reader.chunk().await?.is_some() {}
            continue;
        };
        if let Some(value) = receive(&mut reader, head, part).await? {
            found.push((part.name, value));
        }
    }
    Ok(Multipart { parts: found })
}

/// Reads a part to its end. Returns `None` for a file input that was left empty.
async fn receive(
    reader: &mut Reader,
    head: Head,
    part: &'static Part,
) -> Result<Option<Value>, Rejection> {
    let unlimited = if part.kind == PartKind::File { u64::MAX } else { LARGEST_VALUE };
    let limit = part.limit.unwrap_or(unlimited);
    if part.kind == PartKind::File {
        let (mut spool, mut decoder) = (Spool::default(), Some(decoder(&head, part.name)?));
        while let Some(chunk) = decoded(reader, &mut decoder, part.name).await? {
            check(part.name, spool.size(), &chunk, limit)?;
            spool.push(&chunk).await.map_err(|error| Problem::internal(&error))?;
        }
        let Head { disposition, content_type, .. } = head;
        if spool.size() == 0 && disposition.file_name.as_deref() == Some("") {
            return Ok(None);
        }
        let content = spool.finish().await.map_err(|error| Problem::internal(&error))?;
        let upload = Upload::received(disposition.safe_file_name(), content_type, content);
        return Ok(Some(Value::File(upload)));
    }
    let bytes = collect(reader, &head, part.name, limit).await?;
    if part.kind == PartKind::Json {
        let bytes = bytes.into();
        input::keep_fields(Fields::Json, &bytes);
        return Ok(Some(Value::Json(bytes)));
    }
    let text = String::from_utf8(bytes).map_err(|_| not_utf8(Place::Part, part.name))?;
    input::keep_part(part.name, &text);
    Ok(Some(Value::Text(text)))
}

fn decoder(head: &Head, name: &str) -> Result<Decoder, Rejection> {
    Decoder::new(&head.encoding).ok_or_else(|| {
        let detail = "its `content-transfer-encoding` is unknown; send `binary` or `base64`";
        invalid(Place::Part, name, detail)
    })
}

/// Reads a part of at most `limit` bytes into memory.
async fn collect(
    reader: &mut Reader,
    head: &Head,
    name: &str,
    limit: u64,
) -> Result<Vec<u8>, Rejection> {
    let (mut bytes, mut decoder) = (Vec::new(), Some(decoder(head, name)?));
    while let Some(chunk) = decoded(reader, &mut decoder, name).await? {
        check(name, bytes.len() as u64, &chunk, limit)?;
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes)
}

/// Returns the next decoded bytes of a part; `None` at its end, where the decoder is removed.
async fn decoded(
    reader: &mut Reader,
    decoder: &mut Option<Decoder>,
    name: &str,
) -> Result<Option<Bytes>, Rejection> {
    let Some(mut running) = decoder.take() else { return Ok(None) };
    let chunk = reader.chunk().await?;
    let is_last = chunk.is_none();
    let bytes = running
        .decode(chunk)
        .map_err(|encoding| invalid(Place::Part, name, &format!("it isn't valid {encoding}")))?;
    *decoder = (!is_last).then_some(running);
    Ok(Some(bytes))
}

fn check(name: &str, size: u64, chunk: &[u8], limit: u64) -> Result<(), Rejection> {
    if size + chunk.len() as u64 <= limit {
        return Ok(());
    }
    let detail = format!("it is larger than its limit of {limit} bytes");
    let sentence =
        format_args!("{} `{name}` is larger than its limit of {limit} bytes", Place::Part);
    Err(refuse(413, Place::Part, name, &detail, &sentence))
}

fn not_json(name: &str) -> impl Fn((serde_json::Error, String)) -> Rejection {
    move |(error, pointer)| match &*pointer {
        "" => invalid(Place::Part, name, &error.to_string()),
        pointer => invalid(Place::Part, name, &format!("at `{pointer}`: {error}")),
    }
}

fn is_multipart(headers: &HeaderMap) -> bool {
    content_type(headers).is_some_and(|found| found.eq_ignore_ascii_case(MULTIPART))
}

/// The boundary that the content type names.
fn boundary(headers: &HeaderMap) -> Result<String, Rejection> {
    if !is_multipart(headers) {
        return Err(unsupported(headers, MULTIPART));
    }
    let value = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let boundary = value.and_then(|value| Disposition::parse(value).boundary);
    boundary.filter(|boundary| (1..=LONGEST_BOUNDARY).contains(&boundary.len())).ok_or_else(|| {
        let detail = format_args!(
            "the content type has no boundary, send `content-type: {MULTIPART}; boundary=…` with \
             up to {LONGEST_BOUNDARY} characters"
        );
        Problem::new(400).with_detail(detail).into()
    })
}

impl Multipart {
    /// The text of a part, for [`required`](super::required) and [`optional`](super::optional).
    pub fn text(&mut self, name: &str) -> Option<Cow<'static, str>> {
        self.texts(name).pop()
    }

    /// The texts of all parts of a name, for [`list`](super::list).
    pub fn texts(&mut self, name: &str) -> Vec<Cow<'static, str>> {
        self.take(name, |value| match value {
            Value::Text(text) => Some(Cow::Owned(text)),
            Value::File(_) | Value::Json(_) => None,
        })
    }

    /// Checks a JSON part against the work limit and its shape before it is read.
    ///
    /// # Errors
    ///
    /// 400 if the part is malformed or exceeds the limit.
    pub fn limit_work(&mut self, name: &str, shape: &Shape) -> Result<&mut Self, Rejection> {
        if let Some((_, Value::Json(bytes))) = self.parts.iter().rfind(|(found, _)| *found == name)
        {
            shape.check(bytes).map_err(|error| invalid(Place::Part, name, &error.to_string()))?;
        }
        self.check_shape(name, shape)
    }

    /// Checks a JSON part against its shape before it is read.
    ///
    /// # Errors
    ///
    /// 400 if the part doesn't match.
    pub fn check_shape(&mut self, name: &str, shape: &Shape) -> Result<&mut Self, Rejection> {
        if let Some((_, Value::Json(bytes))) = self.parts.iter_mut().rfind(|it| it.0 == name)
            && let Cow::Owned(json) = conform::check(bytes, shape).map_err(not_json(name))?
        {
            *bytes = json.into();
        }
        Ok(self)
    }

    /// Reads a required JSON part.
    ///
    /// # Errors
    ///
    /// 400 if the part is missing or isn't a `T`.
    pub fn json<T: DeserializeOwned>(&mut self, name: &str) -> Result<T, Rejection> {
        self.optional_json(name)?.ok_or_else(|| missing(Place::Part, name))
    }

    /// Reads a JSON part that may be absent.
    ///
    /// # Errors
    ///
    /// 400 when it isn't a `T`.
    pub fn optional_json<T: DeserializeOwned>(
        &mut self,
        name: &str,
    ) -> Result<Option<T>, Rejection> {
        let mut found = self.take(name, |value| match value {
            Value::Json(bytes) => Some(bytes),
            Value::File(_) | Value::Text(_) => None,
        });
        let Some(bytes) = found.pop() else { return Ok(None) };
        strict::read(&bytes).map(Some).map_err(not_json(name))
    }

    /// Takes a required upload.
    ///
    /// # Errors
    ///
    /// 400 if the part is missing.
    pub fn upload(&mut self, name: &str) -> Result<Upload, Rejection> {
        self.optional_upload(name).ok_or_else(|| missing(Place::Part, name))
    }

    /// Takes an optional upload.
    pub fn optional_upload(&mut self, name: &str) -> Option<Upload> {
        self.uploads(name).pop()
    }

    /// Takes all uploads with this name.
    pub fn uploads(&mut self, name: &str) -> Vec<Upload> {
        self.take(name, |value| match value {
            Value::File(upload) => Some(upload),
            Value::Text(_) | Value::Json(_) => None,
        })
    }

    fn take<T>(&mut self, name: &str, of_kind: impl Fn(Value) -> Option<T>) -> Vec<T> {
        let found = self.parts.extract_if(.., |(found, _)| *found == name);
        found.filter_map(|(_, value)| of_kind(value)).collect()
    }
}

#[cfg(test)]
mod tests;
