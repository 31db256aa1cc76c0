//! Finds a field in the current request, for an error that knows only the field's name in Rust.

use serde::Serialize;
use serde_json::Value;

use super::input::{self, Fields};

/// The size in bytes above which a body isn't searched.
const LARGEST: usize = 1 << 20;

/// The place of a value, as an item of a problem's `errors` has it.
#[derive(Debug, Serialize)]
pub(crate) struct SentField {
    /// Its key, as the caller has spelled it.
    #[serde(skip)]
    pub(crate) name: String,
    #[serde(flatten)]
    place: Place,
}

#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Place {
    Body {
        pointer: String,
    },
    Parameter {
        parameter: String,
        #[serde(rename = "in")]
        place: &'static str,
    },
}

impl SentField {
    /// Returns the value whose key is `field` in any naming style, if the request has exactly one.
    pub(crate) fn find(field: &str) -> Option<Self> {
        let mut search = Search { field, found: Vec::new() };
        input::with_fields(|query, bodies| {
            search.pairs(query.as_bytes(), "query");
            for body in bodies {
                match body {
                    Fields::Json(json) if json.len() <= LARGEST => {
                        search.json(
                            &serde_json::from_slice(json).unwrap_or_default(),
                            &mut Vec::new(),
                        );
                    }
                    Fields::Form(form) if form.len() <= LARGEST => search.pairs(form, "form"),
                    _ => {}
                }
            }
        });
        let [only] = <[Self; 1]>::try_from(search.found).ok()?;
        Some(only)
    }
}

struct Search<'a> {
    field: &'a str,
    /// At most two matches.
    found: Vec<SentField>,
}

impl Search<'_> {
    /// Adds the value with the key `name` if that is the field. `place` is called only then.
    fn consider(&mut self, name: &str, place: impl FnOnce() -> Place) {
        if self.found.len() < 2 && letters(name).eq(letters(self.field)) {
            self.found.push(SentField { name: name.to_owned(), place: place() });
        }
    }

    fn pairs(&mut self, text: &[u8], place: &'static str) {
        for (name, _) in form_urlencoded::parse(text) {
            self.consider(&name, || Place::Parameter { parameter: name.to_string(), place });
        }
    }

    /// Searches a value, to which the keys and indexes of `path` lead.
    fn json(&mut self, value: &Value, path: &mut Vec<String>) {
        let items = value.as_array().into_iter().flatten().enumerate();
        let items = items.map(|(index, item)| (index.to_string(), item));
        let members = value.as_object().into_iter().flatten();
        for (key, part) in items.chain(members.map(|(key, member)| (key.clone(), member))) {
            self.consider(&key, || {
                let keys = path.iter().chain([&key]);
                let steps =
                    keys.map(|key| "/".to_owned() + &key.replace('~', "~0").replace('/', "~1"));
                Place::Body { pointer: steps.collect() }
            });
            path.push(key);
            self.json(part, path);
            path.pop();
        }
    }
}

/// Returns the letters of a name in lower case, without the separators of its words.
fn letters(name: &str) -> impl Iterator<Item = char> {
    name.chars().filter(|letter| !matches!(letter, '_' | '-')).flat_map(char::to_lowercase)
}
