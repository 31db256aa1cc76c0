//! `multipart/form-data` bodies: uploads and other form fields.

mod encoding;
mod reader;
mod received;

use super::body::{check_encoding, content_type, unsupported};
use super::fields::slots::{NOT_A_LIST, Spellings};
use super::fields::values::{adapt, is_list};
use super::fields::{Fields, Slot};
use super::place::{invalid, not_utf8, refuse};
use super::{BodyKind, Place, Rejection, Shape, nested, warnings};
use crate::body::BodyError;
use crate::body::content::Spool;
use crate::body::disposition::Disposition;
use crate::context::input;
use crate::{Body, Problem, Upload};
use bytes::Bytes;
use encoding::Decoder;
use http::HeaderMap;
use http::header::CONTENT_TYPE;
use http::request::Parts;
use reader::{Head, Reader};
pub use received::Multipart;
use received::Value;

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

/// A request, with the parameters of its method.
#[derive(Clone, Copy)]
struct Expected<'r> {
    headers: &'r HeaderMap,
    query: Option<&'r str>,
    parts: &'static [Part],
    /// The shapes of `parts`. Without them, names must be exact.
    fields: &'static Fields,
    in_query: &'static Fields,
}

impl<'r> Expected<'r> {
    fn exactly(headers: &'r HeaderMap, parts: &'static [Part]) -> Self {
        Self { headers, query: None, parts, fields: &Fields::NONE, in_query: &Fields::NONE }
    }

    fn empty(self) -> Multipart {
        let slots = self.parts.iter().map(|_| Slot::Absent).collect();
        Multipart { parts: self.parts, slots, names: Vec::new(), shape: None }
    }

    /// Gives the parts that weren't sent their values in the query, as in a urlencoded form.
    fn complete(self, mut form: Multipart) -> Result<Multipart, Rejection> {
        let Some(query) = self.query else { return Ok(form) };
        let mut sent: Vec<_> = self.parts.iter().map(|_| Slot::Absent).collect();
        self.fields.read(Some(query), &[], &mut sent)?;
        let slots = self.parts.iter().zip(&mut form.slots).zip(&mut sent);
        for (index, ((part, slot), sent)) in slots.enumerate() {
            let Some(texts) = sent.list() else { continue };
            if part.kind == PartKind::File
                || self.fields.reserved.contains(&part.name)
                || self.in_query.resolve(Place::Query, part.name)?.is_some()
            {
                continue;
            }
            let mut values = Vec::new();
            for text in texts {
                check(part.name, 0, text.as_bytes(), part.limit.unwrap_or(LARGEST_VALUE))?;
                values.push(match part.kind {
                    PartKind::Json => Value::Json(text.into_owned().into()),
                    _ => Value::Text(text.into_owned()),
                });
            }
            let is_exact = || super::query_fields(Some(query)).any(|(name, _)| name == part.name);
            match slot.values() {
                None => *slot = Slot::Many(values, false),
                Some(own) if own == values => {}
                Some(_) if is_exact() => {
                    let shape = self.fields.members[index].1;
                    slot.check_repeat(values.last(), shape, Place::Part, part.name)?;
                }
                Some(_) => {
                    return Err(invalid(
                        Place::Part,
                        part.name,
                        "the query has another value for it",
                    ));
                }
            }
        }
        Ok(form)
    }
}

impl Fields {
    /// Like [`multipart`] or [`optional_multipart`], for `parts` with these shapes. `in_query` has
    /// the method's query parameters.
    ///
    /// # Errors
    ///
    /// Also as for [`read`](Self::read), and 400 for a part that belongs in the query.
    pub fn multipart(
        &'static self,
        in_query: &'static Self,
        request: &Parts,
        body: Body,
        parts: &'static [Part],
        is_optional: bool,
    ) -> impl Future<Output = Result<Multipart, Rejection>> + Send {
        read(self.expected(in_query, request, parts), body, is_optional, None)
    }

    /// Like [`body_or_parts`], with the arguments of [`multipart`](Self::multipart).
    ///
    /// # Errors
    ///
    /// As for both.
    pub fn body_or_parts(
        &'static self,
        in_query: &'static Self,
        request: &Parts,
        body: Body,
        parts: &'static [Part],
        shape: &'static Shape,
        limit: u64,
    ) -> impl Future<Output = Result<(Bytes, Multipart), Rejection>> + Send {
        read_either(self.expected(in_query, request, parts), body, shape, limit)
    }

    fn expected<'r>(
        &'static self,
        in_query: &'static Self,
        request: &'r Parts,
        parts: &'static [Part],
    ) -> Expected<'r> {
        Expected {
            headers: &request.headers,
            query: request.uri.query(),
            parts,
            fields: self,
            in_query,
        }
    }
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
    read(Expected::exactly(headers, parts), body, false, None)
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
    read(Expected::exactly(headers, parts), body, true, None).await
}

/// Reads a body that may be a multipart form, and returns its bytes and its `parts`. The other parts
/// of a form become the JSON of a type with this shape. `limit` is their maximum size in bytes.
///
/// # Errors
///
/// As for [`multipart`] and [`read`](super::read).
pub async fn body_or_parts(
    headers: &HeaderMap,
    body: Body,
    parts: &'static [Part],
    shape: &'static Shape,
    limit: u64,
) -> Result<(Bytes, Multipart), Rejection> {
    read_either(Expected::exactly(headers, parts), body, shape, limit).await
}

async fn read_either(
    expected: Expected<'_>,
    mut body: Body,
    shape: &'static Shape,
    limit: u64,
) -> Result<(Bytes, Multipart), Rejection> {
    if !is_multipart(expected.headers) {
        let bytes =
            super::read(BodyKind::ANY_JSON.at_most(limit), expected.headers, &mut body).await?;
        let form = if !expected.parts.is_empty() && super::is_form(expected.headers) {
            &*bytes
        } else {
            &[]
        };
        for (name, value) in
            super::form_fields(form).filter(|(name, _)| expected.fields.may_mean(name))
        {
            if !nested::declares(shape, &name)
                && expected.fields.resolve(Place::Form, &name)?.is_some()
                && !value.decode(&name)?.is_empty()
            {
                return Err(invalid(
                    Place::Form,
                    &name,
                    "it can only be sent in `multipart/form-data`",
                ));
            }
        }
        return Ok((bytes, expected.complete(expected.empty())?));
    }
    let mut others = Others { shape, limit, size: 0, fields: Vec::new() };
    let mut form = read(expected, body, false, Some(&mut others)).await?;
    if others.fields.is_empty() && matches!(shape, Shape::Optional(_)) {
        return Ok((Bytes::new(), form));
    }
    let json = nested::to_json(&others.fields, shape)?;
    form.names.extend(others.fields.into_iter().map(|field| field.name));
    Ok((json, form))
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
        let is_json =
            head.content_type.as_ref().is_some_and(|content_type| content_type.contains("json"));
        self.fields.push(nested::Field { name: name.to_owned(), text, is_json });
        Ok(())
    }
}

async fn read(
    expected: Expected<'_>,
    body: Body,
    is_optional: bool,
    mut others: Option<&mut Others>,
) -> Result<Multipart, Rejection> {
    let Expected { headers, query, parts, fields, in_query } = expected;
    let mut form = expected.empty();
    if is_optional && http_body::Body::is_end_stream(&body) && !headers.contains_key(CONTENT_TYPE) {
        return expected.complete(form);
    }
    let boundary = boundary(headers)?;
    check_encoding(headers)?;
    let mut reader = Reader::new(body, &boundary);
    reader.begin().await?;
    let mut spellings = Spellings::default();
    let mut misplaced = Vec::new();
    let mut ignored = Vec::new();
    let mut count = 0;
    while let Some(mut head) = reader.head().await? {
        count += 1;
        if count > MOST_PARTS {
            let detail = format_args!("the multipart body has more than {MOST_PARTS} parts");
            return Err(Problem::new(400).with_detail(detail).into());
        }
        let name = head.disposition.name.take().unwrap_or_default();
        let exact = parts.iter().position(|part| part.name == name);
        let alike = match exact.map_or_else(|| fields.resolve(Place::Part, &name), |_| Ok(None)) {
            Ok(None) => None,
            _ if others.as_ref().is_some_and(|others| nested::declares(others.shape, &name)) => {
                None
            }
            found => found?,
        };
        // A browser gives every blob a file name.
        let is_text = head.disposition.file_name.is_none();
        if let Some(index) = exact.or(alike.map(|found| found.index)) {
            let shape =
                fields.members.get(index).map_or(&Shape::Required(&Shape::Any), |member| member.1);
            let is_item = alike.is_some_and(|found| found.position.is_some())
                || !form.slots[index].is_absent();
            if is_item && parts[index].kind == PartKind::Json && !fields.members.is_empty() {
                return Err(invalid(
                    Place::Part,
                    &name,
                    "send the whole value as JSON in one part",
                ));
            }
            let value = receive(&mut reader, head, &parts[index], &name, shape).await?;
            if value.is_none() && parts[index].kind == PartKind::File {
                continue;
            }
            if let Some(found) = alike {
                spellings.push(found, value)?;
                form.names.push(name);
            } else {
                if parts[index].kind == PartKind::Text {
                    form.slots[index].check_repeat(value.as_ref(), shape, Place::Part, &name)?;
                }
                form.slots[index]
                    .push(value, shape)
                    .map_err(|gap| invalid(Place::Part, &name, gap))?;
            }
        } else if let Some(others) = &mut others
            && !name.is_empty()
            && (is_text || nested::takes(others.shape, &name))
        {
            others.receive(&mut reader, &head, &name).await?;
        } else if in_query.resolve(Place::Part, &name)?.is_some() {
            let bytes = collect(&mut reader, &head, &name, LARGEST_VALUE).await?;
            misplaced.push((name.into(), [String::from_utf8_lossy(&bytes).into_owned().into()]));
        } else {
            let is_file = head.disposition.file_name.as_ref().is_some_and(|name| !name.is_empty());
            ignored.push((format!("{name:.64}"), is_file));
            while reader.chunk().await?.is_some() {}
        }
    }
    if !misplaced.is_empty() {
        in_query.check_pairs(query, misplaced.into_iter())?;
    }
    spellings.settle(fields, &mut form.slots)?;
    for ((names, shape), slot) in fields.members.iter().zip(&form.slots) {
        if matches!(slot.values(), Some([Value::File(_), _, ..])) && !is_list(shape) {
            return Err(invalid(Place::Part, names[0], NOT_A_LIST));
        }
    }
    expected.complete(form).inspect(|form| report_ignored(form, &ignored))
}

/// Reports the unknown parts that were probably meant for an absent one. Each has its name, and
/// whether it is a file.
fn report_ignored(form: &Multipart, ignored: &[(String, bool)]) {
    for (name, is_file) in ignored {
        let mut absent = form.parts.iter().zip(&form.slots).filter(|(_, slot)| slot.is_absent());
        if let Some((meant, _)) = absent.find(|(part, _)| {
            *is_file && part.kind == PartKind::File || warnings::is_typo(name, part.name)
        }) {
            warnings::ignored(name, Some(meant.name));
        }
    }
}

/// Reads the part that was sent as `name` to its end. Returns `None` for an input that was left empty.
async fn receive(
    reader: &mut Reader,
    head: Head,
    part: &'static Part,
    name: &str,
    shape: &'static Shape,
) -> Result<Option<Value>, Rejection> {
    let is_required = matches!(shape, Shape::Required(_));
    let unlimited = if part.kind == PartKind::File { u64::MAX } else { LARGEST_VALUE };
    let limit = part.limit.unwrap_or(unlimited);
    if part.kind == PartKind::File {
        let mut spool = Spool::default();
        let mut decoder = Some(decoder(&head, name)?);
        while let Some(chunk) = decoded(reader, &mut decoder, name).await? {
            check(name, spool.size(), &chunk, limit)?;
            spool.push(&chunk).await.map_err(|error| Problem::internal(&error))?;
        }
        let Head { mut disposition, content_type, .. } = head;
        // Browsers and curl write a quote like this.
        if let Some(name) = disposition.file_name.as_mut().filter(|name| name.contains('%')) {
            *name = name.replace("%22", "\"");
        }
        if spool.size() == 0
            && disposition.file_name.as_deref().map_or(content_type.is_none(), str::is_empty)
        {
            return Ok(None);
        }
        let content = spool.finish().await.map_err(|error| Problem::internal(&error))?;
        let upload = Upload::received(disposition.safe_file_name(), content_type, content);
        return Ok(Some(Value::File(upload)));
    }
    let bytes = collect(reader, &head, name, limit).await?;
    if part.kind == PartKind::Json {
        // A number input may send `.5` or `007`, which JSON forbids. Only text keeps final zeros.
        let is_text = matches!(shape, Shape::Decimal(_) | Shape::Required(Shape::Decimal(_)))
            && match bytes.strip_prefix(b"-").unwrap_or(&bytes) {
                [b'.' | b'+', ..] | [b'0', b'0'..=b'9', ..] => true,
                [b'0'..=b'9', .., b'0'] => head.content_type.is_none(),
                _ => false,
            };
        let bytes = if is_text { [b"\"", &*bytes, b"\""].concat() } else { bytes }.into();
        input::keep_fields(input::Fields::Json, &bytes);
        return Ok((is_required || !bytes.is_empty()).then_some(Value::Json(bytes)));
    }
    let text = String::from_utf8(bytes).map_err(|_| not_utf8(Place::Part, name))?;
    input::keep_part(part.name, &text);
    Ok(adapt(text.into(), shape).map(|text| Value::Text(text.into_owned())))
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
    let mut bytes = Vec::new();
    let mut decoder = Some(decoder(head, name)?);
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

pub(super) fn is_multipart(headers: &HeaderMap) -> bool {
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

#[cfg(test)]
mod tests;
