//! `multipart/form-data` bodies: uploads and other form fields.

mod encoding;
mod reader;
mod received;

use super::body::{check_encoding, content_type, unsupported};
use super::fields::names::Found;
use super::fields::slots::{NOT_A_LIST, Spellings};
use super::fields::values::{adapt, is_list};
use super::fields::{Fields, Slot};
use super::place::{invalid, not_utf8, part_too_large};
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
use std::borrow::Cow;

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

/// The headers and the query of a request, and the parameters that its method declares.
#[derive(Clone, Copy)]
struct Expected<'r> {
    headers: &'r HeaderMap,
    query: Option<&'r str>,
    parts: &'static [Part],
    /// The shapes of `parts`. Without them, names must be exact.
    fields: &'static Fields,
    /// The method's query parameters.
    in_query: &'static Fields,
    /// Whether a request without a body and a content type is accepted as one without parts.
    is_optional: bool,
}

/// The declared part that a sent name stands for.
struct Target<'n> {
    /// The index in [`Expected::parts`].
    index: usize,
    /// The sent name, if it differs from the declared one.
    spelling: Option<Found<'n>>,
}

/// A part that was skipped, because the method doesn't declare its name.
struct IgnoredPart {
    /// The first 64 characters of the name.
    name: String,
    is_file: bool,
}

impl<'r> Expected<'r> {
    /// Expects parts with exactly these names, and ignores the query.
    fn exactly(headers: &'r HeaderMap, parts: &'static [Part]) -> Self {
        Self {
            headers,
            query: None,
            parts,
            fields: &Fields::NONE,
            in_query: &Fields::NONE,
            is_optional: false,
        }
    }

    /// Returns a form in which all parts are absent.
    fn empty(self) -> Multipart {
        let slots = self.parts.iter().map(|_| Slot::Absent).collect();
        Multipart { parts: self.parts, slots, names: Vec::new(), shape: None }
    }

    /// Returns the shape of the part at `index`.
    fn shape(self, index: usize) -> &'static Shape {
        match self.fields.members.get(index) {
            Some(&(_, shape)) => shape,
            None => &Shape::Required(&Shape::Any),
        }
    }

    /// Finds the declared part for a sent name. `body_shape` is that of the [`BodyFields`], if any.
    fn find_part<'n>(
        self,
        name: &'n str,
        body_shape: Option<&'static Shape>,
    ) -> Result<Option<Target<'n>>, Rejection> {
        if let Some(index) = self.parts.iter().position(|part| part.name == name) {
            return Ok(Some(Target { index, spelling: None }));
        }

        let Some(resolved) = self.fields.resolve(Place::Part, name).transpose() else {
            return Ok(None);
        };
        // The exact name of a field of the body wins over another spelling of a part, even if that
        // spelling is an error.
        if body_shape.is_some_and(|shape| nested::declares(shape, name)) {
            return Ok(None);
        }
        let spelling = resolved?;
        Ok(Some(Target { index: spelling.index, spelling: Some(spelling) }))
    }

    /// Fails if a JSON part is sent item by item: with `[]` or `[0]` after its name, or repeatedly.
    fn check_whole_json(
        self,
        target: &Target<'_>,
        name: &str,
        form: &Multipart,
    ) -> Result<(), Rejection> {
        let is_json = self.parts[target.index].kind == PartKind::Json;
        let has_shapes = !self.fields.members.is_empty();
        let has_brackets = target.spelling.is_some_and(|spelling| spelling.position.is_some());
        let is_repeated = !form.slots[target.index].is_absent();
        if is_json && has_shapes && (has_brackets || is_repeated) {
            return Err(invalid(Place::Part, name, "send the whole value as JSON in one part"));
        }
        Ok(())
    }

    /// Fails if several files were sent for a part that takes only one.
    fn check_single_files(self, form: &Multipart) -> Result<(), Rejection> {
        for ((names, shape), slot) in self.fields.members.iter().zip(&form.slots) {
            let has_several_files = matches!(slot.values(), Some([Value::File(_), _, ..]));
            if has_several_files && !is_list(shape) {
                return Err(invalid(Place::Part, names[0], NOT_A_LIST));
            }
        }
        Ok(())
    }

    /// Fails if a urlencoded form has a value for one of the parts, unless the body's type, which
    /// has `body_shape`, declares that name too.
    fn check_urlencoded(self, form: &[u8], body_shape: &'static Shape) -> Result<(), Rejection> {
        for (name, value) in super::form_fields(form) {
            let is_part = self.fields.may_mean(&name)
                && !nested::declares(body_shape, &name)
                && self.fields.resolve(Place::Form, &name)?.is_some();
            if is_part && !value.decode(&name)?.is_empty() {
                let detail = "it can only be sent in `multipart/form-data`";
                return Err(invalid(Place::Form, &name, detail));
            }
        }
        Ok(())
    }

    /// Fills the parts that weren't sent with their values in the query, as for a urlencoded form.
    fn fill_from_query(self, mut form: Multipart) -> Result<Multipart, Rejection> {
        let Some(query) = self.query else { return Ok(form) };
        let mut query_slots: Vec<_> = self.parts.iter().map(|_| Slot::Absent).collect();
        self.fields.read(Some(query), &[], &mut query_slots)?;

        for (index, part) in self.parts.iter().enumerate() {
            let Some(texts) = query_slots[index].list() else { continue };
            // A query can't hold a file, and the name may have another meaning there.
            if part.kind == PartKind::File
                || self.fields.reserved.contains(&part.name)
                || self.in_query.resolve(Place::Query, part.name)?.is_some()
            {
                continue;
            }

            let query_values = values_from_query(part, texts)?;
            let slot = &mut form.slots[index];
            let Some(body_values) = slot.values() else {
                *slot = Slot::Many(query_values, false);
                continue;
            };
            if body_values == query_values {
                continue;
            }

            // Different values are a repetition under the exact name, and otherwise a conflict.
            let has_exact_name =
                super::query_fields(Some(query)).any(|(name, _)| name == part.name);
            if !has_exact_name {
                return Err(invalid(Place::Part, part.name, "the query has another value for it"));
            }
            let (_, shape) = self.fields.members[index];
            slot.check_repeat(query_values.last(), shape, Place::Part, part.name)?;
        }
        Ok(form)
    }
}

/// Converts the texts that the query has for a text or JSON part, and checks their sizes.
fn values_from_query(part: &Part, texts: Vec<Cow<'_, str>>) -> Result<Vec<Value>, Rejection> {
    let mut values = Vec::new();
    for text in texts {
        check_size(part.name, 0, text.as_bytes(), part.limit.unwrap_or(LARGEST_VALUE))?;
        values.push(match part.kind {
            PartKind::Json => Value::Json(text.into_owned().into()),
            _ => Value::Text(text.into_owned()),
        });
    }
    Ok(values)
}

impl Fields {
    /// Like [`multipart`], for `parts` with these shapes. `in_query` has the method's query
    /// parameters. With `is_optional`, a request without a body and a content type has no parts.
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
        let expected = Expected { is_optional, ..self.expected(in_query, request, parts) };
        read(expected, body, None)
    }

    /// Reads a body that may be a multipart form, and returns its bytes and its `parts`. The other
    /// parts of a form become the JSON of a type with this shape. `limit` is their maximum size in
    /// bytes.
    ///
    /// # Errors
    ///
    /// As for [`multipart`](Self::multipart) and [`read`](super::read).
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
            is_optional: false,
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
    read(Expected::exactly(headers, parts), body, None)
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
        if !expected.parts.is_empty() && super::is_form(expected.headers) {
            expected.check_urlencoded(&bytes, shape)?;
        }
        let form = expected.fill_from_query(expected.empty())?;
        return Ok((bytes, form));
    }

    let mut body_fields = BodyFields { shape, limit, size: 0, fields: Vec::new() };
    let mut form = read(expected, body, Some(&mut body_fields)).await?;
    if body_fields.fields.is_empty() && matches!(shape, Shape::Optional(_)) {
        return Ok((Bytes::new(), form));
    }
    let json = nested::to_json(&body_fields.fields, shape)?;
    form.names.extend(body_fields.fields.into_iter().map(|field| field.name));
    Ok((json, form))
}

/// The parts that aren't parameters of their own, but fields of the method's body.
struct BodyFields {
    /// The shape of the body's type.
    shape: &'static Shape,
    /// Maximum size of all fields, in bytes.
    limit: u64,
    /// Size of the fields so far, in bytes.
    size: u64,
    fields: Vec<nested::Field>,
}

impl BodyFields {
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

/// Reads all parts of a multipart body. Those that are fields of the method's body go to
/// `body_fields` instead of the result.
async fn read(
    expected: Expected<'_>,
    body: Body,
    mut body_fields: Option<&mut BodyFields>,
) -> Result<Multipart, Rejection> {
    let Expected { headers, query, parts, fields, in_query, is_optional } = expected;
    let mut form = expected.empty();
    if is_optional && http_body::Body::is_end_stream(&body) && !headers.contains_key(CONTENT_TYPE) {
        return expected.fill_from_query(form);
    }

    let boundary = boundary(headers)?;
    check_encoding(headers)?;
    let mut reader = Reader::new(body, &boundary);
    reader.begin().await?;

    let body_shape = body_fields.as_ref().map(|body_fields| body_fields.shape);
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
        let target = expected.find_part(&name, body_shape)?;
        // A browser gives every blob a file name, so a part that has one may still be a field.
        let is_text = head.disposition.file_name.is_none();
        if let Some(target) = target {
            expected.check_whole_json(&target, &name, &form)?;
            let part = &parts[target.index];
            let shape = expected.shape(target.index);
            let value = receive(&mut reader, head, part, &name, shape).await?;
            if value.is_none() && part.kind == PartKind::File {
                continue;
            }
            if let Some(spelling) = target.spelling {
                spellings.push(spelling, value)?;
                form.names.push(name);
            } else {
                let slot = &mut form.slots[target.index];
                if part.kind == PartKind::Text {
                    slot.check_repeat(value.as_ref(), shape, Place::Part, &name)?;
                }
                slot.push(value, shape).map_err(|gap| invalid(Place::Part, &name, gap))?;
            }
        } else if let Some(body_fields) = &mut body_fields
            && !name.is_empty()
            && (is_text || nested::takes(body_fields.shape, &name))
        {
            body_fields.receive(&mut reader, &head, &name).await?;
        } else if in_query.resolve(Place::Part, &name)?.is_some() {
            // The value belongs in the query. It is tolerated if the query has the same one.
            let bytes = collect(&mut reader, &head, &name, LARGEST_VALUE).await?;
            let text = String::from_utf8_lossy(&bytes).into_owned();
            misplaced.push((name.into(), [text.into()]));
        } else {
            let is_file = head.disposition.file_name.as_ref().is_some_and(|name| !name.is_empty());
            ignored.push(IgnoredPart { name: format!("{name:.64}"), is_file });
            while reader.chunk().await?.is_some() {}
        }
    }

    if !misplaced.is_empty() {
        in_query.check_pairs(query, misplaced.into_iter())?;
    }
    spellings.settle(fields, &mut form.slots)?;
    expected.check_single_files(&form)?;
    let form = expected.fill_from_query(form)?;
    report_ignored(&form, &ignored);
    Ok(form)
}

/// Reports the unknown parts that were probably meant for an absent one.
fn report_ignored(form: &Multipart, ignored: &[IgnoredPart]) {
    for IgnoredPart { name, is_file } in ignored {
        for (part, slot) in form.parts.iter().zip(&form.slots) {
            let both_are_files = *is_file && part.kind == PartKind::File;
            if slot.is_absent() && (both_are_files || warnings::is_typo(name, part.name)) {
                warnings::ignored(name, Some(part.name));
                break;
            }
        }
    }
}

/// Reads the part that was sent as `name` to its end. Returns `None` for an input that was left empty.
async fn receive(
    reader: &mut Reader,
    mut head: Head,
    part: &'static Part,
    name: &str,
    shape: &'static Shape,
) -> Result<Option<Value>, Rejection> {
    let default_limit = if part.kind == PartKind::File { u64::MAX } else { LARGEST_VALUE };
    let limit = part.limit.unwrap_or(default_limit);
    if part.kind == PartKind::File {
        let mut spool = Spool::default();
        let mut decoder = Some(decoder(&head, name)?);
        while let Some(chunk) = decoded(reader, &mut decoder, name).await? {
            check_size(name, spool.size(), &chunk, limit)?;
            spool.push(&chunk).await.map_err(|error| Problem::internal(&error))?;
        }
        if spool.size() == 0 && describes_no_file(&head) {
            return Ok(None);
        }

        let content = spool.finish().await.map_err(|error| Problem::internal(&error))?;
        unescape_file_name(&mut head.disposition);
        let file_name = head.disposition.safe_file_name();
        let upload = Upload::received(file_name, head.content_type, content);
        return Ok(Some(Value::File(upload)));
    }

    let bytes = collect(reader, &head, name, limit).await?;
    if part.kind == PartKind::Json {
        return Ok(json_value(bytes, &head, shape));
    }
    let text = String::from_utf8(bytes).map_err(|_| not_utf8(Place::Part, name))?;
    input::keep_part(part.name, &text);
    Ok(adapt(text.into(), shape).map(|text| Value::Text(text.into_owned())))
}

/// Whether a part has an empty file name, or neither a file name nor a content type.
fn describes_no_file(head: &Head) -> bool {
    match &head.disposition.file_name {
        Some(file_name) => file_name.is_empty(),
        None => head.content_type.is_none(),
    }
}

/// Restores the quotes in a file name, which browsers and curl write as `%22`.
fn unescape_file_name(disposition: &mut Disposition) {
    if let Some(file_name) = &mut disposition.file_name
        && file_name.contains('%')
    {
        *file_name = file_name.replace("%22", "\"");
    }
}

/// Returns the value of a JSON part, or `None` if it is empty and not required.
fn json_value(mut bytes: Vec<u8>, head: &Head, shape: &Shape) -> Option<Value> {
    let is_decimal = matches!(shape, Shape::Decimal(_) | Shape::Required(Shape::Decimal(_)));
    if is_decimal && decimal_needs_quotes(&bytes, head) {
        bytes = [b"\"", &*bytes, b"\""].concat();
    }
    let json = Bytes::from(bytes);
    input::keep_fields(input::Fields::Json, &json);

    let is_required = matches!(shape, Shape::Required(_));
    if json.is_empty() && !is_required { None } else { Some(Value::Json(json)) }
}

/// Whether the text of a decimal must be read as a JSON string instead of a JSON number.
fn decimal_needs_quotes(text: &[u8], head: &Head) -> bool {
    match text.strip_prefix(b"-").unwrap_or(text) {
        // A number input may send `.5` or `007`, which JSON forbids.
        [b'.' | b'+', ..] | [b'0', b'0'..=b'9', ..] => true,
        // A decimal keeps its trailing zeros only if it is read from a string.
        [b'0'..=b'9', .., b'0'] => head.content_type.is_none(),
        _ => false,
    }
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
        check_size(name, bytes.len() as u64, &chunk, limit)?;
        bytes.extend_from_slice(&chunk);
    }
    Ok(bytes)
}

/// Returns the next decoded bytes of a part, or `None` at its end. The call that returns the last
/// bytes sets `decoder` to `None`, which tells the next call that the part has ended.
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
    if !is_last {
        *decoder = Some(running);
    }
    Ok(Some(bytes))
}

/// Fails with 413 if `chunk` takes a part that has `size` bytes so far over its limit.
fn check_size(name: &str, size: u64, chunk: &[u8], limit: u64) -> Result<(), Rejection> {
    if size + chunk.len() as u64 <= limit {
        return Ok(());
    }
    Err(part_too_large(name, limit))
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
    if let Some(boundary) = boundary
        && (1..=LONGEST_BOUNDARY).contains(&boundary.len())
    {
        return Ok(boundary);
    }

    let detail = format_args!(
        "the content type has no boundary, send `content-type: {MULTIPART}; boundary=…` with up to \
         {LONGEST_BOUNDARY} characters"
    );
    Err(Problem::new(400).with_detail(detail).into())
}

#[cfg(test)]
mod tests;
