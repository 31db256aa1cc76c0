//! The digests that identify a key and its request. They are stored, so they must never change.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use doudou_text::hex;
use http::header::CONTENT_TYPE;
use http::request::Parts;
use serde_json::value::RawValue;
use sha2::{Digest as _, Sha256};

use super::Policy;
use crate::codec::passed::Passed;
use crate::{KeyPlace, Scheme, codec};

/// The depth below which JSON is compared as text. Each level reads its values once more.
const MAX_DEPTH: u8 = 16;

#[derive(Default)]
struct Digest(Sha256);

impl Digest {
    /// Adds a labelled item. Its length keeps it apart from the next one.
    fn add(&mut self, label: u8, item: impl AsRef<[u8]>) {
        self.0.update([label]);
        self.0.update((item.as_ref().len() as u64).to_be_bytes());
        self.0.update(item);
    }

    /// Adds the form that the same call has on its route, as [`add`](Self::add) would.
    fn add_form(&mut self, label: u8, passed: &Passed) {
        let mut length = 0;
        passed.write_form(|piece| length += piece.len() as u64);
        self.0.update([label]);
        self.0.update(length.to_be_bytes());
        passed.write_form(|piece| self.0.update(piece));
    }

    /// Adds JSON without its spacing and the order of its members. A client's map may have another
    /// order when the request is repeated.
    fn add_json(&mut self, json: &RawValue, depth: u8) {
        let text = json.get();
        let opens = |bracket| depth < MAX_DEPTH && text.starts_with(bracket);
        if opens('{')
            && let Ok(members) = serde_json::from_str::<BTreeMap<String, &RawValue>>(text)
        {
            self.add(b'{', (members.len() as u64).to_be_bytes());
            for (name, value) in members {
                self.add(b':', name);
                self.add_json(value, depth + 1);
            }
        } else if opens('[')
            && let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(text)
        {
            self.add(b'[', (items.len() as u64).to_be_bytes());
            for item in items {
                self.add_json(item, depth + 1);
            }
        } else {
            self.add(b'v', text);
        }
    }

    /// Adds the query parameters in the order of their names, except for API keys.
    fn add_query(&mut self, policy: &Policy, query: &str) {
        let mut pairs: Vec<_> = form_urlencoded::parse(query.as_bytes())
            .filter(|(name, _)| !is_api_key_parameter(policy, name))
            .collect();
        // The sort is stable, so the items of a list keep their order.
        pairs.sort_by(|(name, _), (other_name, _)| name.cmp(other_name));
        for (name, value) in pairs {
            self.add(b'q', &*name);
            self.add(b'=', &*value);
        }
    }

    /// Adds the body: valid JSON in its canonical form, [`Passed`] arguments as a form, and
    /// anything else as bytes.
    fn add_body(&mut self, parts: &Parts, body: &[u8]) {
        let media_type = parts.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let is_json = media_type.is_some_and(|text| text.to_ascii_lowercase().contains("json"));
        if is_json && let Ok(json) = serde_json::from_slice::<&RawValue>(body) {
            self.add_json(json, 0);
        } else if let Some(passed) = parts.extensions.get::<Passed>() {
            self.add_form(b'b', passed);
        } else {
            self.add(b'b', body);
        }
    }
}

/// Returns the primary key of a record. It is in hex, because a column may ignore letter case.
pub(super) fn of_key(
    service: &str,
    caller: Option<&str>,
    calling_service: Option<&str>,
    key: &str,
) -> String {
    let mut digest = Digest::default();
    digest.add(b's', service);
    if let Some(caller) = caller {
        digest.add(b'c', caller);
    }
    if let Some(name) = calling_service {
        digest.add(b'i', name);
    }
    digest.add(b'k', key);
    hex::encode(digest.0.finalize())
}

/// Returns the digest of a request's route and arguments, without its credentials.
///
/// The key is a salt: it isn't stored, so the digest doesn't help to guess a password in the body.
pub(super) fn of_request(policy: &Policy, key: &str, parts: &Parts, body: &[u8]) -> String {
    let mut digest = Digest::default();
    digest.add(b'k', key);
    digest.add(b'm', parts.method.as_str());
    digest.add(b'p', parts.uri.path());
    digest.add_query(policy, parts.uri.query().unwrap_or_default());
    for name in sorted(policy.headers) {
        for value in parts.headers.get_all(name) {
            digest.add(b'h', name.to_ascii_lowercase());
            digest.add(b'=', value);
        }
    }
    for name in sorted(policy.cookies) {
        if let Ok(Some(value)) = codec::cookie_alike(&parts.headers, name) {
            digest.add(b'c', name);
            digest.add(b'=', &*value);
        }
    }
    digest.add_body(parts, body);
    BASE64_STANDARD_NO_PAD.encode(digest.0.finalize())
}

/// Whether the route reads an API key from this query parameter.
fn is_api_key_parameter(policy: &Policy, parameter: &str) -> bool {
    policy.route.security.iter().any(|scheme| {
        matches!(scheme, Scheme::ApiKey { place: KeyPlace::Query, name } if *name == parameter)
    })
}

/// Orders names, so that a new version may reorder its parameters.
fn sorted(names: &[&'static str]) -> Vec<&'static str> {
    let mut names = names.to_vec();
    names.sort_unstable();
    names
}
