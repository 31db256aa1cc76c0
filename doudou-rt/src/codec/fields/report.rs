//! Gives the findings of a rejection the names that the client sent.
//!
//! Decoders and rules know only declared names. The request is read again after it has failed, so a
//! valid one pays nothing for this.

use std::borrow::Cow;
use std::collections::BTreeMap;

use http::request::Parts;
use serde_json::Value;

use super::names::split_item;
use super::{Fields, MOST_FIELDS};
use crate::codec::multipart::is_multipart;
use crate::codec::parameter::cookies;
use crate::codec::place::MISSING;
use crate::codec::pointer::{InBody, without_position};
use crate::codec::{Multipart, Place, Rejection, form_pairs, is_form, pairs};

/// The name and the text of a field.
type Sent<'a> = (Cow<'a, str>, Cow<'a, str>);

/// The sent fields, grouped by their declared name or by the [`letters`] of their path.
type Groups<'a> = BTreeMap<String, Vec<&'a Sent<'a>>>;

impl Fields {
    /// Renames the findings. `body` and `parts` are the forms that the request may have.
    #[cold]
    pub fn as_sent(
        &self,
        rejection: Rejection,
        request: &Parts,
        body: &[u8],
        parts: Option<&Multipart>,
    ) -> Rejection {
        let (form_place, form): (_, Vec<Sent<'_>>) = match parts {
            Some(parts) if is_multipart(&request.headers) => (
                Some(Place::Part),
                parts.names.iter().map(|name| (name.into(), "".into())).collect(),
            ),
            _ if is_form(&request.headers) => {
                (Some(Place::Form), form_pairs(body).take(MOST_FIELDS).collect())
            }
            _ => (None, Vec::new()),
        };
        let query: Vec<_> = pairs(request.uri.query()).collect();
        let mut by_declared = Groups::new();
        for field in form.iter().chain(&query) {
            if let Ok(Some(found)) = self.resolve(Place::Query, &field.0) {
                by_declared.entry(self.name(found.index).to_owned()).or_default().push(field);
            }
        }
        let mut by_letters = Groups::new();
        for field in form.iter().filter(|(name, _)| !name.starts_with('_')) {
            by_letters.entry(letters(&field.0)).or_default().push(field);
        }
        rejection.map_findings(|finding, sentence| {
            let text = |key| finding.get(key).and_then(Value::as_str).map(str::to_owned);
            let detail = text("detail")?;
            if let Some(declared) = text("parameter") {
                let name = match &*text("in")? {
                    "path" | "header" => return None,
                    _ if detail == MISSING => return None,
                    "cookie" => {
                        cookies(&request.headers, &declared)
                            .min_by_key(|(name, _)| *name != declared)?
                            .0
                    }
                    _ => culprit(by_declared.get(&declared)?, &detail),
                };
                *sentence = sentence.replacen(&format!("`{declared}`"), &format!("`{name}`"), 1);
                finding["parameter"] = name.into();
                return Some(());
            }
            // The JSON that a form was converted to means nothing to the client.
            let (place, pointer) = form_place.zip(text("pointer"))?;
            let plain = without_position(&detail);
            *sentence = sentence.replacen(&detail, plain, 1);
            finding["detail"] = plain.into();
            let name = field_at(&pointer, &by_letters, &detail)?;
            *sentence =
                sentence.replacen(&InBody(&pointer).to_string(), &format!("{place} `{name}`"), 1);
            finding["parameter"] = name.into();
            finding["in"] = serde_json::json!(place);
            Some(())
        })
    }
}

/// Returns the name of the field whose text an error quotes, or else of the first one.
fn culprit<'a>(fields: &[&'a Sent<'a>], detail: &str) -> &'a str {
    let quoted = detail.split('`').nth(1);
    let found = quoted.and_then(|quoted| fields.iter().find(|(_, text)| text == quoted));
    &found.unwrap_or(&fields[0]).0
}

/// Returns the text that all spellings of a path share.
fn letters(path: &str) -> String {
    path.replace(['_', '-', '.', '[', ']'], "").to_ascii_lowercase()
}

/// Returns the name of the field that a JSON pointer leads to. If the form has no such field, it is
/// the pointer in the notation of a form: `owner[age]`.
fn field_at(pointer: &str, form: &Groups<'_>, detail: &str) -> Option<String> {
    let mut steps =
        pointer.split('/').skip(1).map(|step| step.replace("~1", "/").replace("~0", "~"));
    let first = steps.next()?;
    let path = steps.fold(first, |path, step| format!("{path}[{step}]"));
    let find = |path: &str| Some(culprit(form.get(&letters(path))?, detail).to_owned());
    if let Some(name) = find(&path) {
        return Some(name);
    }
    // The items of a list may have been sent without their numbers.
    if let Some((list, _)) = split_item(&path)
        && let Some(name) = find(list)
    {
        return Some(name);
    }
    Some(path)
}
