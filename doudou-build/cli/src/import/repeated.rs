//! Finds the keys that a JSON object repeats. A parser keeps only the last value of each.

use std::collections::HashSet;
use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};

use super::model::Notes;

/// Adds a note for each repeated key. Other text than JSON has none: the YAML parser refuses them.
pub(super) fn note_repeated_keys(text: &str, notes: &mut Notes) {
    let mut parser = serde_json::Deserializer::from_str(text.trim_start_matches('\u{feff}'));
    _ = Walk { path: &mut Vec::new(), notes }.deserialize(&mut parser);
}

struct Walk<'a> {
    /// The keys around the current value.
    path: &'a mut Vec<String>,
    notes: &'a mut Notes,
}

impl Walk<'_> {
    fn inner(&mut self) -> Walk<'_> {
        Walk { path: self.path, notes: self.notes }
    }
}

impl<'de> DeserializeSeed<'de> for Walk<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<(), D::Error> {
        parser.deserialize_any(self)
    }
}

macro_rules! ignore {
    ($($method:ident($($ty:ty)?))*) => {$(
        fn $method<E>(self $(, _: $ty)?) -> Result<(), E> {
            Ok(())
        }
    )*};
}

impl<'de> Visitor<'de> for Walk<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    ignore!(visit_unit() visit_bool(bool) visit_i64(i64) visit_u64(u64) visit_f64(f64) visit_str(&str));

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(self.inner())?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut members: A) -> Result<(), A::Error> {
        let mut seen = HashSet::new();
        while let Some(key) = members.next_key::<String>()? {
            self.path.push(key.clone());
            if !seen.insert(key) {
                self.notes.add(
                    &self.path.join(" > "),
                    "left out: all but the last value of a repeated key",
                );
            }
            members.next_value_seed(self.inner())?;
            self.path.pop();
        }
        Ok(())
    }
}
