//! Decodes path, query, form, header and cookie parameters.

use super::place::{Place, conflict, invalid, missing, not_utf8};
use super::text::{self, TextError};
use super::{Rejection, urlencoded, warnings};
use crate::Problem;
use crate::body::shape::Member;
use crate::context::input::mark_private;
use crate::path::template::check_rest;
use crate::service::RouteError;
use doudou_text::is_alike;
use http::HeaderMap;
use http::header::COOKIE;
use percent_encoding::percent_decode_str;
use serde::de::DeserializeOwned;
use std::borrow::Cow;
use std::fmt;

/// Percent-decodes a path segment and parses it as the parameter `name`.
///
/// # Errors
///
/// 404 for an empty segment, 400 for one that isn't a `T`, or that names a file outside its folder.
pub fn path<T: DeserializeOwned>(name: &str, segment: &str) -> Result<T, Rejection> {
    let text = decode_segment(name, segment)?;
    if leaves_folder(&text) {
        warnings::unsafe_path(name)?;
    }
    required(Place::Path, name, Some(text))
}

/// Whether `Path::join` would leave its folder with this text.
fn leaves_folder(text: &str) -> bool {
    if matches!(text.as_bytes(), [b'/' | b'\\', ..]) {
        return true;
    }
    // The quick tests save splitting most values.
    let may_have_dots = text.len() >= 2 && memchr::memchr(b'.', text.as_bytes()).is_some();
    may_have_dots && text.split(['/', '\\']).any(|segment| segment == "..")
}

/// Like [`path`], for a rest parameter.
///
/// # Errors
///
/// Also 400 for a value that starts with a slash, contains NUL or has a `.` or `..` segment.
pub fn path_rest<T: DeserializeOwned>(name: &str, segments: &str) -> Result<T, Rejection> {
    let text = decode_segment(name, segments)?;
    check_rest(&text).map_err(|reason| invalid(Place::Path, name, reason))?;
    required(Place::Path, name, Some(text))
}

/// Percent-decodes a path parameter. An empty one is a 404, because `/users/` is another path than
/// `/users/{id}`.
fn decode_segment<'a>(name: &str, segment: &'a str) -> Result<Cow<'a, str>, Rejection> {
    if segment.is_empty() {
        return Err(RouteError::NotFound.into());
    }
    percent_decode_str(segment).decode_utf8().map_err(|_| not_utf8(Place::Path, name))
}

/// Reads a required parameter.
///
/// # Errors
///
/// 400 if the parameter is missing or isn't a `T`.
pub fn required<T: DeserializeOwned>(
    place: Place,
    name: &str,
    text: Option<Cow<'_, str>>,
) -> Result<T, Rejection> {
    let Some(text) = text else { return Err(missing(place, name)) };
    match text {
        // Moving the text into the value saves a copy. One with a space is needed again after an
        // error, because it may be an HTTP date, or its spaces may stand for `+`.
        Cow::Owned(text) if !text.contains(' ') => {
            text::read(text.into()).map_err(|error| invalid(place, name, &error.to_string()))
        }
        text => {
            text::read(Cow::Borrowed(&text)).or_else(|error| reread(place, name, &text, &error))
        }
    }
}

/// Tries a header that isn't a `T` as an HTTP date, and explains any other error.
#[cold]
fn reread<T: DeserializeOwned>(
    place: Place,
    name: &str,
    text: &str,
    error: &TextError,
) -> Result<T, Rejection> {
    if place == Place::Header
        && let Some(date) = text::read_http_date(text)
    {
        return Ok(date);
    }

    // A client that doesn't encode a `+`, as in `10:00:00+02:00`, sends a space.
    let needs_plus = matches!(place, Place::Query | Place::Form)
        && text::read::<T>(text.replace(' ', "+").into()).is_ok();
    Err(invalid(place, name, &with_plus_hint(place, error, needs_plus)))
}

/// Returns the text of an error. `needs_plus` says that the value would be valid with `+` in place
/// of its spaces, and adds a hint.
fn with_plus_hint(place: Place, error: &dyn fmt::Display, needs_plus: bool) -> String {
    if !needs_plus {
        return error.to_string();
    }
    let encoding = if place == Place::Form { "form" } else { "query" };
    format!("{error}; a `+` in a {encoding} is a space, write `%2B`")
}

/// Reads a parameter that may be absent.
///
/// # Errors
///
/// 400 when it isn't a `T`.
pub fn optional<T: DeserializeOwned>(
    place: Place,
    name: &str,
    text: Option<Cow<'_, str>>,
) -> Result<Option<T>, Rejection> {
    let Some(text) = text else { return Ok(None) };
    match required(place, name, Some(text)) {
        Err(_) if is_date_condition(place, name) => Ok(None),
        value => value.map(Some),
    }
}

/// Whether an invalid value must be ignored (RFC 9110, section 13.1.3). `If-Unmodified-Since` isn't
/// included, because a write would then run without its condition.
#[cold]
fn is_date_condition(place: Place, name: &str) -> bool {
    place == Place::Header && name.eq_ignore_ascii_case("if-modified-since")
}

/// Reads the values of a parameter that is a list.
///
/// # Errors
///
/// 400 when one of them isn't a `T`.
pub fn list<T: DeserializeOwned>(
    place: Place,
    name: &str,
    texts: Vec<Cow<'_, str>>,
) -> Result<Vec<T>, Rejection> {
    texts.into_iter().map(|text| required(place, name, Some(text))).collect()
}

/// Returns the items in the values of a list parameter, or `default` if the parameter is absent.
/// With a separator, an empty value has no items.
pub fn items<'a>(
    values: Vec<Cow<'a, str>>,
    separator: Option<char>,
    default: &[&'a str],
) -> Vec<Cow<'a, str>> {
    if values.is_empty() {
        return default.iter().copied().map(Cow::Borrowed).collect();
    }
    let Some(separator) = separator else { return values };

    let mut items = Vec::new();
    for value in values.into_iter().filter(|value| !value.is_empty()) {
        match value {
            Cow::Borrowed(text) => items.extend(text.split(separator).map(Cow::Borrowed)),
            Cow::Owned(text) => {
                items.extend(text.split(separator).map(|item| item.to_owned().into()));
            }
        }
    }
    items
}

/// Like [`items`], but a list that was sent without values stays empty.
pub fn sent_items<'a>(
    values: Option<Vec<Cow<'a, str>>>,
    separator: Option<char>,
    default: &[&'a str],
) -> Vec<Cow<'a, str>> {
    match values {
        Some(values) => items(values, separator, &[]),
        None => items(Vec::new(), separator, default),
    }
}

/// The names and values of a query, decoded. Invalid UTF-8 becomes U+FFFD.
pub fn pairs(query: Option<&str>) -> impl Iterator<Item = (Cow<'_, str>, Cow<'_, str>)> {
    form_urlencoded::parse(query.unwrap_or_default().as_bytes())
}

/// Reads a query into a struct.
///
/// A list field gets all values of its name; any other field gets the last one. Unknown names are
/// ignored.
///
/// # Errors
///
/// 400 when a field is missing or has a wrong value.
pub fn query<T: DeserializeOwned>(query: Option<&str>) -> Result<T, Rejection> {
    let fields = urlencoded::split(query.unwrap_or_default().as_bytes());
    let mut pairs: Vec<_> = fields.map(|(name, value)| decode_pair(name, value)).collect();
    // The values of one name must be adjacent. The sort is stable, so they keep their order.
    pairs.sort_by(|(one, _), (other, _)| one.cmp(other));
    read_struct(&[], pairs, &[])
}

/// Decodes a field of a query. If its name or its value isn't UTF-8, the value is `None`.
#[inline]
fn decode_pair<'q>(name: &'q [u8], value: &'q [u8]) -> text::Pair<'q> {
    match urlencoded::decode(name) {
        Some(name) => (name, urlencoded::decode(value)),
        None => (String::from_utf8_lossy(name), None),
    }
}

/// Reads the query parameters of a struct, with the arguments of [`text::read_fields`].
pub(super) fn read_struct<T: DeserializeOwned>(
    members: &[Member],
    mut pairs: Vec<text::Pair<'_>>,
    empty: &[String],
) -> Result<T, Rejection> {
    let (field, detail) = match text::read_fields(members, &pairs, empty) {
        Ok(value) => return Ok(value),
        Err(TextError::Missing(field)) => return Err(missing(Place::Query, &field)),
        Err(TextError::Invalid { field, detail }) => (field, detail),
    };

    // Read again with `+` in place of spaces, only to learn whether the error needs that hint. If
    // the error names no field, any of them may be its cause.
    for (name, value) in &mut pairs {
        let is_suspect = field.as_ref().is_none_or(|field| field == name);
        if is_suspect && let Some(text) = value {
            *text = Cow::Owned(text.replace(' ', "+"));
        }
    }
    let retry = text::read_fields::<T>(members, &pairs, empty);
    let fails_again =
        matches!(retry, Err(TextError::Invalid { field: again, .. }) if again == field);
    let needs_plus = !fails_again;

    let message = with_plus_hint(Place::Query, &detail, needs_plus);
    match field {
        Some(field) => Err(invalid(Place::Query, &field, &message)),
        None => Err(Problem::new(400).with_detail(format_args!("query: {message}")).into()),
    }
}

/// The value of a header; the first one if there are several.
///
/// # Errors
///
/// 400 when it isn't UTF-8, or when several lines differ.
pub fn header<'h>(headers: &'h HeaderMap, name: &str) -> Result<Option<Cow<'h, str>>, Rejection> {
    let mut lines = headers.get_all(name).into_iter();
    let Some(value) = lines.next() else { return Ok(None) };
    if lines.any(|other| other != value) {
        warnings::repeated_header(name)?;
    }
    let text = utf8(value.as_bytes(), Place::Header, name)?;
    Ok(Some(Cow::Borrowed(text)))
}

/// Returns the comma-separated elements of all lines of a header.
///
/// # Errors
///
/// 400 when one isn't UTF-8.
pub fn headers<'h>(headers: &'h HeaderMap, name: &str) -> Result<Vec<Cow<'h, str>>, Rejection> {
    let mut values = Vec::new();
    for line in headers.get_all(name) {
        let line = utf8(line.as_bytes(), Place::Header, name)?;
        let elements = line.split(',').map(str::trim).filter(|element| !element.is_empty());
        values.extend(elements.map(Cow::Borrowed));
    }
    Ok(values)
}

/// The value of a cookie, percent-decoded; the first one if there are several. If it is present,
/// the response is private by default, because shared caches ignore cookies.
///
/// # Errors
///
/// 400 when it isn't UTF-8.
pub fn cookie<'h>(headers: &'h HeaderMap, name: &str) -> Result<Option<Cow<'h, str>>, Rejection> {
    let value = peek_cookie(headers, name);
    if !matches!(value, Ok(None)) {
        mark_private();
    }
    value
}

/// Like [`cookie`], but leaves it to the caller to mark the response as private.
pub(super) fn peek_cookie<'h>(
    headers: &'h HeaderMap,
    name: &str,
) -> Result<Option<Cow<'h, str>>, Rejection> {
    cookies(headers, name).find(|(sent, _)| *sent == name).map(decode_cookie).transpose()
}

/// Like [`cookie`], but accepts other spellings if the exact name is absent. Beside it, they are
/// probably the cookies of another application on the host.
///
/// # Errors
///
/// Also 400 for two other spellings with different values.
pub fn cookie_alike<'h>(
    headers: &'h HeaderMap,
    name: &str,
) -> Result<Option<Cow<'h, str>>, Rejection> {
    let mut first = None;
    let mut conflicting_names = None;
    for (sent, value) in cookies(headers, name) {
        mark_private();
        if sent == name {
            return decode_cookie((sent, value)).map(Some);
        }

        // A conflict is reported only at the end, because the exact name may still follow.
        let (first_name, first_value) = *first.get_or_insert((sent, value));
        if conflicting_names.is_none() && sent != first_name && value != first_value {
            conflicting_names = Some((sent, first_name));
        }
    }

    match conflicting_names {
        Some((sent, other)) => Err(conflict(Place::Cookie, sent, other)),
        None => first.map(decode_cookie).transpose(),
    }
}

/// Returns the sent name and the encoded value of each cookie whose name is `name`, or another
/// spelling of it.
#[inline]
pub(super) fn cookies<'h>(
    headers: &'h HeaderMap,
    name: &str,
) -> impl Iterator<Item = (&'h str, &'h [u8])> {
    let mut lines = headers.get_all(COOKIE).into_iter();
    let mut rest: &[u8] = &[];
    let initial = name.bytes().next().unwrap_or_default();
    std::iter::from_fn(move || {
        loop {
            if rest.is_empty() {
                rest = lines.next()?.as_bytes();
            }

            let end = memchr::memchr(b';', rest).unwrap_or(rest.len());
            let pair = rest[..end].trim_ascii_start();
            rest = rest.get(end + 1..).unwrap_or_default();

            // The first letter rules out most cookies before they are parsed.
            if pair.first().is_some_and(|first| first.eq_ignore_ascii_case(&initial))
                && let Some(equals) = pair.iter().position(|byte| *byte == b'=')
                && let Ok(sent) = str::from_utf8(&pair[..equals])
                && (sent == name || is_alike(sent, name))
            {
                return Some((sent, pair[equals + 1..].trim_ascii_end()));
            }
        }
    })
}

/// Percent-decodes the value of a cookie. Its name is only for the error.
fn decode_cookie<'h>((name, value): (&str, &'h [u8])) -> Result<Cow<'h, str>, Rejection> {
    let text = utf8(value, Place::Cookie, name)?;
    if memchr::memchr(b'%', value).is_none() {
        return Ok(text.into());
    }
    percent_decode_str(text).decode_utf8().map_err(|_| not_utf8(Place::Cookie, name))
}

/// Returns the bytes as text, or the 400 for the parameter `name`.
fn utf8<'h>(bytes: &'h [u8], place: Place, name: &str) -> Result<&'h str, Rejection> {
    std::str::from_utf8(bytes).map_err(|_| not_utf8(place, name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use http::HeaderValue;
    use serde::Deserialize;

    fn detail(failure: &Rejection) -> String {
        failure.problem().and_then(|problem| problem.detail.clone()).unwrap()
    }

    #[test]
    fn a_segment_is_decoded_as_one_value() {
        assert_eq!(path::<String>("name", "a%2Fb%20c+d").unwrap(), "a/b c+d");
        assert_eq!(path::<u64>("id", "%37").unwrap(), 7);
        let failure = path::<u64>("id", "abc").unwrap_err();
        assert_eq!(
            failure.problem().unwrap().get::<serde_json::Value>("errors").unwrap(),
            serde_json::json!([{
                "parameter": "id", "in": "path", "detail": "`abc` isn't an unsigned integer"
            }])
        );
        assert_eq!(detail(&failure), "path parameter `id`: `abc` isn't an unsigned integer");
        let failure = path::<String>("name", "%ff").unwrap_err();
        assert_eq!(detail(&failure), "path parameter `name`: the value isn't UTF-8");
    }

    #[test]
    fn an_empty_segment_is_another_path() {
        assert_eq!(path::<String>("name", "").unwrap_err().into_response().status(), 404);
    }

    #[test]
    fn a_query_is_decoded_pair_by_pair() {
        let pairs: Vec<_> = pairs(Some("a=1&b=x+y%26&&c")).collect();
        let expected = [("a", "1"), ("b", "x y&"), ("c", "")];
        assert_eq!(pairs, expected.map(|(name, value)| (name.into(), value.into())));
        assert_eq!(super::pairs(None).count(), 0);
    }

    #[test]
    fn a_missing_parameter_is_named() {
        let failure = required::<u64>(Place::Query, "id", None).unwrap_err();
        assert_eq!(detail(&failure), "query parameter `id` is missing");
        assert_eq!(optional::<u64>(Place::Query, "id", None).unwrap(), None);
        let failure = list::<u8>(Place::Form, "n", vec!["1".into(), "x".into()]).unwrap_err();
        assert_eq!(detail(&failure), "form field `n`: `x` isn't an unsigned integer");
    }

    #[test]
    fn a_query_is_a_struct() {
        #[derive(Debug, PartialEq, Deserialize)]
        struct Page {
            page: u32,
            tags: Vec<String>,
        }
        let page: Page = query(Some("tags=a&page=2&tags=b%20c")).unwrap();
        assert_eq!(page, Page { page: 2, tags: vec!["a".to_owned(), "b c".to_owned()] });
        let failure = query::<Page>(Some("page=x")).unwrap_err();
        assert_eq!(detail(&failure), "query parameter `page`: `x` isn't an unsigned integer");
        let failure = query::<Page>(None).unwrap_err();
        assert_eq!(detail(&failure), "query parameter `page` is missing");
    }

    #[test]
    fn headers_are_text() {
        let mut map = HeaderMap::new();
        map.append("x-tag", HeaderValue::from_static("a, b"));
        map.append("x-tag", HeaderValue::from_static("c,"));
        map.append("x-bad", HeaderValue::from_bytes(b"\xff").unwrap());
        map.append("x-name", HeaderValue::from_bytes("jürgen".as_bytes()).unwrap());
        assert_eq!(header(&map, "X-Tag").unwrap().unwrap(), "a, b");
        assert_eq!(header(&map, "x-name").unwrap().unwrap(), "jürgen");
        assert_eq!(header(&map, "x-none").unwrap(), None);
        assert_eq!(headers(&map, "x-tag").unwrap(), ["a", "b", "c"]);
        assert_eq!(
            detail(&header(&map, "x-bad").unwrap_err()),
            "header `x-bad`: the value isn't UTF-8"
        );
    }

    #[test]
    fn a_cookie_is_found_by_its_whole_name() {
        let mut map = HeaderMap::new();
        map.append(COOKIE, HeaderValue::from_static("session_id=no; session=a%3Bb;empty="));
        map.append(COOKIE, HeaderValue::from_static("other=x=y"));
        assert_eq!(cookie(&map, "session").unwrap().unwrap(), "a;b");
        assert_eq!(cookie(&map, "empty").unwrap().unwrap(), "");
        assert_eq!(cookie(&map, "other").unwrap().unwrap(), "x=y");
        assert_eq!(cookie(&map, "sess").unwrap(), None);
    }
}
