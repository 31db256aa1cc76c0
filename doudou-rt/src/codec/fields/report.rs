//! Gives the findings of a rejection the names that the client sent.
//!
//! Decoders and rules know only declared names. The request is read again after it has failed, so a
//! valid one pays nothing for this.

use std::borrow::Cow;
use std::collections::BTreeMap;

use doudou_text::serde_message::{quoted_value, without_position};
use http::HeaderMap;
use http::request::Parts;

use super::names::split_item;
use super::{Fields, MOST_FIELDS};
use crate::codec::finding::{Finding, FormField, Location};
use crate::codec::multipart::is_multipart;
use crate::codec::parameter::cookies;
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
        mut rejection: Rejection,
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

        let sent = SentFields { headers: &request.headers, form_place, by_declared, by_letters };
        for finding in rejection.findings_mut() {
            sent.rename(finding);
        }
        rejection
    }
}

/// The fields that a request has.
struct SentFields<'a> {
    headers: &'a HeaderMap,
    /// The place of the body's fields; `None` if the body is no form.
    form_place: Option<Place>,
    /// The fields of the form and the query.
    by_declared: Groups<'a>,
    /// The fields of the form.
    by_letters: Groups<'a>,
}

impl SentFields<'_> {
    fn rename(&self, finding: &mut Finding) {
        if finding.is_missing {
            return;
        }
        let (name, place) = match &mut finding.at {
            #[cfg(feature = "garde")]
            Location::Part { parameter, place, .. } => (parameter, *place),
            Location::Parameter { parameter: Some(parameter), place } => (parameter, *place),
            Location::Parameter { parameter: None, .. } => return,
            Location::Body { pointer } => {
                let Some(place) = self.form_place else { return };
                // The JSON that a form was converted to means nothing to the client.
                let field = field_at(pointer, &self.by_letters, &finding.detail);
                finding.form_field = field.map(|parameter| FormField { parameter, place });
                finding.detail = without_position(&finding.detail).to_owned();
                return;
            }
        };
        if let Some(spelling) = self.spelling(place, name, &finding.detail) {
            *name = spelling;
        }
    }

    /// Returns the name under which the parameter `declared` was sent.
    fn spelling(&self, place: Place, declared: &str, detail: &str) -> Option<String> {
        let name = match place {
            Place::Path | Place::Header => return None,
            Place::Cookie => {
                // The decoder prefers the declared spelling too.
                let (name, _) =
                    cookies(self.headers, declared).min_by_key(|(name, _)| *name != declared)?;
                name
            }
            Place::Query | Place::Form | Place::Part => {
                culprit(self.by_declared.get(declared)?, detail)
            }
        };
        Some(name.to_owned())
    }
}

/// Returns the name of the field whose text a decoder's error quotes, or else of the first one.
fn culprit<'a>(fields: &[&'a Sent<'a>], detail: &str) -> &'a str {
    if let Some(quoted) = quoted_value(detail)
        && let Some((name, _)) = fields.iter().find(|(_, text)| text == quoted)
    {
        return name;
    }
    &fields[0].0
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
