//! Gives the findings of a rejection the names that the client sent.
//!
//! Decoders and rules know only declared names. The request is read again after it has failed, so a
//! valid one pays nothing for this.

use std::borrow::Cow;

use doudou_text::is_alike;
use http::request::Parts;
use serde_json::Value;

use super::names::split_item;
use super::{Fields, MOST_FIELDS};
use crate::codec::multipart::is_multipart;
use crate::codec::parameter::{MISSING, cookies};
use crate::codec::pointer::{InBody, without_position};
use crate::codec::{Multipart, Place, Rejection, form_pairs, is_form, pairs};

/// The name and the text of a field.
type Sent<'a> = (Cow<'a, str>, Cow<'a, str>);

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
        let query = Vec::from_iter(pairs(request.uri.query()));
        let sent = Vec::from_iter(form.iter().chain(&query).filter_map(|field| {
            Some((self.name(self.resolve(Place::Query, &field.0).ok()??.index), field))
        }));
        rejection.map_findings(|finding, sentence| {
            let text = |key| finding.get(key).and_then(Value::as_str).map(str::to_owned);
            let detail = text("detail")?;
            if let Some(declared) = text("parameter") {
                let name = match &*text("in")? {
                    "path" | "header" => return None,
                    _ if detail == MISSING => return None,
                    "cookie" => cookies(&request.headers, &declared).next()?.0,
                    _ => {
                        let own = sent.iter().filter(|(name, _)| *name == declared);
                        culprit(own.map(|(_, field)| *field), &detail)?
                    }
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
            let name = field_at(&pointer, &form, &detail)?;
            *sentence =
                sentence.replacen(&InBody(&pointer).to_string(), &format!("{place} `{name}`"), 1);
            finding["parameter"] = name.into();
            finding["in"] = serde_json::json!(place);
            Some(())
        })
    }
}

/// Returns the name of the field whose text an error quotes, or else of the first one.
fn culprit<'a>(
    mut fields: impl Iterator<Item = &'a Sent<'a>> + Clone,
    detail: &str,
) -> Option<&'a str> {
    let quoted = detail.split('`').nth(1);
    let found = fields.clone().find(|(_, text)| Some(&**text) == quoted);
    Some(&found.or_else(|| fields.next())?.0)
}

/// Returns the name of the field that a JSON pointer leads to.
fn field_at(pointer: &str, form: &[Sent<'_>], detail: &str) -> Option<String> {
    let mut steps =
        pointer.split('/').skip(1).map(|step| step.replace("~1", "/").replace("~0", "~"));
    let first = steps.next()?;
    let path = steps.fold(first, |path, step| format!("{path}[{step}]"));
    let find = |path: &str| {
        culprit(form.iter().filter(|(name, _)| is_alike(&name.replace('.', ""), path)), detail)
            .map(str::to_owned)
    };
    Some(find(&path).or_else(|| find(split_item(&path)?.0)).unwrap_or(path))
}
