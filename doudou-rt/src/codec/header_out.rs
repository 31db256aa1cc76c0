//! Serialises values as request and response headers.

use super::{Rejection, text};
use crate::{Problem, Response};
use http::header::{HeaderMap, HeaderName, HeaderValue};
use serde::Serialize;
use std::io;

/// Sets a response header, replacing earlier values. A list becomes several lines. `None` changes
/// nothing.
///
/// # Errors
///
/// An invalid header value is a 500. The reason is logged.
pub fn header_out<T: Serialize + ?Sized>(
    response: &mut Response,
    name: &'static str,
    value: &T,
) -> Result<(), Rejection> {
    let mut result = Ok(());
    let mut headers = HeaderMap::new();
    let written = text::write(value, &mut |text, in_list| {
        // These words may also be strings, which are fine. The value's JSON tells the two apart: it
        // keeps a string, and has `null` for such a number.
        let is_non_finite_number = ["NaN", "inf", "-inf"].contains(&text)
            && serde_json::to_string(value).is_ok_and(|json| !json.contains(text));
        if is_non_finite_number {
            result = Err(format!("a client can't read the number {text}"));
        } else if result.is_ok() {
            // An item may contain a comma if a client still reads it as one item, as in quotes.
            let is_ambiguous = in_list && !text::header_list::items(name, text).eq([text]);
            result = append(&mut headers, name, text, is_ambiguous);
        }
    });
    if let Err(error) = written {
        result = Err(error.to_string());
    }

    if let Err(reason) = result {
        let error = io::Error::other(format!("header `{name}`: {reason}"));
        return Err(Problem::internal(&error).into());
    }
    response.headers_mut().extend(headers);
    Ok(())
}

/// Appends a header line. The error omits the value, which may be a secret.
pub(crate) fn append(
    headers: &mut HeaderMap,
    name: &str,
    text: &str,
    in_list: bool,
) -> Result<(), String> {
    // A receiver strips spaces and splits lists at commas, so the value would change.
    if text.trim_ascii().len() != text.len() {
        return Err("a header can't begin or end with a space".to_owned());
    }
    if in_list && (text.is_empty() || text.contains(',')) {
        return Err("an element of a header list can't be empty or contain a comma".to_owned());
    }
    let name = HeaderName::from_bytes(name.as_bytes()).map_err(|error| error.to_string())?;
    let value = HeaderValue::from_bytes(text.as_bytes()).map_err(|error| error.to_string())?;
    headers.try_append(name, value).map(drop).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Body;

    fn lines<T: Serialize>(value: &T) -> Result<Vec<String>, u16> {
        let mut response = Response::new(Body::empty());
        response.headers_mut().insert("x-value", HeaderValue::from_static("old"));
        header_out(&mut response, "x-value", value)
            .map_err(|failure| failure.into_response().status().as_u16())?;
        let lines = response.headers().get_all("x-value").iter();
        Ok(lines.map(|line| String::from_utf8(line.as_bytes().to_vec()).unwrap()).collect())
    }

    #[test]
    fn a_list_writes_one_header_line_per_element() {
        assert_eq!(lines(&7).unwrap(), ["7"]);
        assert_eq!(lines(&"jürgen, x").unwrap(), ["jürgen, x"]);
        assert_eq!(lines(&["a", "b"]).unwrap(), ["a", "b"]);
        assert_eq!(lines(&None::<u8>).unwrap(), ["old"]);
    }

    #[test]
    fn an_invalid_header_value_is_a_500() {
        for value in ["a\nb", " a", "a "] {
            assert_eq!(lines(&value).unwrap_err(), 500, "{value:?}");
        }
        assert_eq!(lines(&[1.0, f64::NAN]).unwrap_err(), 500);
        assert_eq!(lines(&Some(f32::NEG_INFINITY)).unwrap_err(), 500);
        assert_eq!(lines(&"NaN").unwrap(), ["NaN"]);
        assert_eq!(lines(&["a,b"]).unwrap_err(), 500);
        assert_eq!(lines(&std::collections::BTreeMap::from([(1, 2)])).unwrap_err(), 500);
    }
}
