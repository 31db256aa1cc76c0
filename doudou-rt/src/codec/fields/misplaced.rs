//! Refuses a body that has values for query parameters, because the method would run without them.
//!
//! They aren't read from there: caches and idempotency keys don't look at an undeclared body.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::pin::Pin;

use http::request::Parts;
use http_body::Body as _;
use serde::de::{DeserializeOwned, Deserializer as _, IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::values::is_list;
use super::{Fields, Slot};
use crate::body::shape::without_bom;
use crate::codec::body::{check_encoding, collect, conformed, located, not_json};
use crate::codec::multipart::is_multipart;
use crate::codec::place::invalid;
use crate::codec::{Place, Rejection, Shape, form_pairs, from_json, strict};
use crate::{Body, Problem};

type Check<'r> = Pin<Box<dyn Future<Output = Result<(), Rejection>> + Send + 'r>>;

/// The fields of a body that are meant for one query parameter.
struct InBody<'b> {
    /// The name of the first field, for the error.
    name: Cow<'b, str>,
    texts: Vec<Cow<'b, str>>,
}

/// Returns the check of a body, if one is sent to a method that has only these query parameters.
#[inline]
pub fn unread_body<'r>(
    fields: Option<&'static Fields>,
    request: &'r Parts,
    body: &'r mut Body,
) -> Option<Check<'r>> {
    let fields = fields?;
    if body.is_end_stream() {
        return None;
    }
    Some(fields.check_body(request, body))
}

fn misplaced(name: &str) -> Rejection {
    invalid(Place::Query, name, "it was sent in the body; send it in the query of the URL")
}

/// Returns the content of a JSON string, or the JSON of any other value.
#[cold]
fn parameter_text(value: &RawValue) -> String {
    serde_json::from_str(value.get()).unwrap_or_else(|_| value.to_string())
}

impl Fields {
    #[cold]
    fn check_body<'r>(&'static self, request: &'r Parts, body: &'r mut Body) -> Check<'r> {
        Box::pin(async move {
            if is_multipart(&request.headers) {
                return Self::NONE
                    .multipart(self, request, std::mem::take(body), &[], true)
                    .await
                    .map(drop);
            }
            let bytes = collect(body, u64::MAX).await?;
            if !bytes.is_empty() {
                check_encoding(&request.headers)?;
            }
            let query = request.uri.query();
            // The content type is often a client's default, such as `text/plain` for JSON.
            match without_bom(&bytes).trim_ascii() {
                // `0xfe` and `0xff` begin the byte order marks of UTF-16.
                json @ [b'{' | 0xfe | 0xff, ..] => self.check_json(query, json, &[]),
                [b'[', ..] if self.members.iter().any(|(_, shape)| is_list(shape)) => {
                    let detail = "this method reads no body; send the list in the query of the URL";
                    Err(Problem::new(400).with_detail(detail).into())
                }
                json @ [b'[', ..] => from_json::<IgnoredAny>(json).map(drop),
                form => {
                    self.check_pairs(query, form_pairs(form).map(|(name, text)| (name, [text])))
                }
            }
        })
    }

    /// Decodes the JSON body of a method with these query parameters. `own` has the body's fields
    /// that are named like one of them.
    ///
    /// # Errors
    ///
    /// 400 if the body isn't a `T`, or has a member for a query parameter.
    pub fn beside_json<T: DeserializeOwned>(
        &self,
        request: &Parts,
        json: &[u8],
        shape: Option<&Shape>,
        own: &[&str],
    ) -> Result<T, Rejection> {
        let json = match shape {
            Some(shape) => conformed(json, shape)?,
            None => Cow::Borrowed(json),
        };
        let mut reader = strict::Reader::new(&json, |_, error, pointer| (error, pointer));
        let value = reader.read();
        if reader.has_skipped() && value.is_ok() {
            self.check_json(request.uri.query(), &json, own)?;
        }
        value.map_err(|failure| located::<T>(&json, shape, failure))
    }

    /// Applies [`check_pairs`](Self::check_pairs) to the members of a JSON object, except `null`s
    /// and the body's `own` fields.
    #[cold]
    fn check_json(&self, query: Option<&str>, json: &[u8], own: &[&str]) -> Result<(), Rejection> {
        from_json::<IgnoredAny>(json)?;
        let mut comparison = Comparison::new(self, query);
        let mut result = Ok(());
        let members = EachMember(|name: String, value: &RawValue| {
            if result.is_ok() && value.get() != "null" && !own.contains(&&*name) {
                result = comparison.add_json(name, value);
            }
        });
        // The first pass accepts a text that isn't Unicode.
        let read = serde_json::Deserializer::from_slice(without_bom(json)).deserialize_map(members);
        read.map_err(|error| not_json(json, &error, ""))?;
        result.and_then(|()| comparison.finish())
    }

    /// Checks that the query has the same values as the fields of a body that are meant for it.
    pub(in crate::codec) fn check_pairs<'b>(
        &self,
        query: Option<&str>,
        pairs: impl Iterator<Item = (Cow<'b, str>, impl IntoIterator<Item = Cow<'b, str>>)>,
    ) -> Result<(), Rejection> {
        let mut comparison = Comparison::new(self, query);
        for (name, texts) in pairs {
            if let Some(index) = comparison.member(&name)? {
                comparison.add(index, name, texts)?;
            }
        }
        comparison.finish()
    }
}

/// Collects the fields of a body that are meant for the query. It holds no more values than the
/// query can have.
struct Comparison<'q, 'b> {
    fields: &'q Fields,
    query: Option<&'q str>,
    by_member: BTreeMap<usize, InBody<'b>>,
}

impl<'q, 'b> Comparison<'q, 'b> {
    fn new(fields: &'q Fields, query: Option<&'q str>) -> Self {
        Self { fields, query, by_member: BTreeMap::new() }
    }

    /// Returns a number of values that no parameter of the query exceeds.
    fn most_values(&self) -> usize {
        self.query.map_or(0, str::len) + 1
    }

    /// Returns the index of the query parameter for which a field is meant, if there is one.
    fn member(&self, name: &str) -> Result<Option<usize>, Rejection> {
        match self.fields.resolve(Place::Query, name)? {
            None if self.fields.is_struct(name) => Err(misplaced(name)),
            found => Ok(found.map(|found| found.index)),
        }
    }

    fn add(
        &mut self,
        index: usize,
        name: Cow<'b, str>,
        texts: impl IntoIterator<Item = Cow<'b, str>>,
    ) -> Result<(), Rejection> {
        let most = self.most_values();
        let sent = self.by_member.entry(index).or_insert(InBody { name, texts: Vec::new() });
        sent.texts.extend(texts);
        if sent.texts.len() > most { Err(misplaced(&sent.name)) } else { Ok(()) }
    }

    fn add_json(&mut self, name: String, value: &RawValue) -> Result<(), Rejection> {
        let Some(index) = self.member(&name)? else { return Ok(()) };
        // Of two members with one name, the last counts.
        if self.by_member.get(&index).is_some_and(|sent| sent.name == name) {
            self.by_member.remove(&index);
        }
        // These items take no memory.
        let length =
            serde_json::from_str::<Vec<IgnoredAny>>(value.get()).map_or(1, |all| all.len());
        if length > self.most_values() {
            return Err(misplaced(&name));
        }
        // A value that isn't an array counts as one item.
        let items: Vec<&RawValue> =
            serde_json::from_str(value.get()).unwrap_or_else(|_| vec![value]);
        // An escape has at most six bytes.
        if items.iter().any(|item| item.get().len() > 6 * self.most_values()) {
            return Err(misplaced(&name));
        }
        self.add(index, name.into(), items.into_iter().map(|item| parameter_text(item).into()))
    }

    /// Fails unless the query has the same values.
    fn finish(&self) -> Result<(), Rejection> {
        let members = &self.fields.members;
        let mut in_query: Vec<_> = members.iter().map(|_| Slot::Absent).collect();
        self.fields.read(self.query, &[], &mut in_query)?;
        for (&index, InBody { name, texts }) in &self.by_member {
            let is_blank = *texts == [""] && !is_list(members[index].1);
            if !is_blank && in_query[index].values() != Some(texts.as_slice()) {
                return Err(misplaced(name));
            }
        }
        Ok(())
    }
}

/// Calls a function for each member of a JSON object.
struct EachMember<F>(F);

impl<'de, F: FnMut(String, &RawValue)> Visitor<'de> for EachMember<F> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut members: A) -> Result<(), A::Error> {
        while let Some((name, value)) = members.next_entry::<_, &RawValue>()? {
            self.0(name, value);
        }
        Ok(())
    }
}
