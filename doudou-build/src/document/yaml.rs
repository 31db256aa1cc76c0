//! Reads YAML as JSON values, with aliases, merge keys and the scalars of YAML 1.2.
//!
//! The parser is a port of libyaml, like those of Go and Python. Real documents rely on its lenient
//! indentation rules.
//! yaml-rust2 isn't used, because it refuses Docker's document.

use std::collections::HashMap;

use libyaml_safer::{Event, EventData, Mark, Parser, ScalarStyle};
use serde_json::{Map, Value};

/// Maximum nesting depth, the same as for JSON.
const MAX_DEPTH: usize = 128;
/// Anchors and aliases may copy this multiple of the text's size, plus `FREE_COPIES`.
const MAX_EXPANSION: usize = 32;
/// Number of bytes that anchors and aliases may copy in a text of any size.
const FREE_COPIES: usize = 8 << 20;

/// A character that only YAML 1.1, and so the parser, reads as a line break.
#[derive(Clone, Copy)]
struct LegacyBreak {
    character: &'static str,
    /// The noncharacter that stands in for it during the parse.
    stand_in: &'static str,
}

const LEGACY_BREAKS: [LegacyBreak; 3] = [
    LegacyBreak { character: "\u{85}", stand_in: "\u{fdd0}" },
    LegacyBreak { character: "\u{2028}", stand_in: "\u{fdd1}" },
    LegacyBreak { character: "\u{2029}", stand_in: "\u{fdd2}" },
];

/// The keywords that hold values of a schema's type.
const VALUE_KEYWORDS: [&str; 5] = ["const", "default", "enum", "example", "examples"];

/// Parses all documents of a YAML text. Empty documents are `null`.
///
/// # Errors
/// The syntax is invalid, a key has two values, or the nesting or the aliases exceed their limits.
pub fn yaml_documents(text: &str) -> Result<Vec<Value>, String> {
    guarded(text, load).or_else(|first_error| {
        // JSON writes a character beyond U+FFFF as two escapes, which libyaml refuses.
        guarded(&join_surrogates(text), load).map_err(|_| first_error)
    })
}

/// The length of an escape such as `\ud83d`, in bytes.
const ESCAPE_LENGTH: usize = 6;

/// Replaces each surrogate pair of escapes, such as `\ud83d\ude00`, with its character.
fn join_surrogates(text: &str) -> String {
    let mut joined = String::new();
    let mut rest = text;
    while let Some(start) = rest.find("\\u") {
        let (before, escape) = rest.split_at(start);
        joined.push_str(before);
        if let Some(character) = leading_surrogate_pair(escape) {
            joined.push(character);
            rest = &escape[2 * ESCAPE_LENGTH..];
        } else {
            joined.push_str("\\u");
            rest = &escape["\\u".len()..];
        }
    }
    joined + rest
}

/// Decodes the two escapes at the start of a text, if they are a surrogate pair.
fn leading_surrogate_pair(text: &str) -> Option<char> {
    let high = leading_code_unit(text)?;
    let low = leading_code_unit(text.get(ESCAPE_LENGTH..)?)?;
    let character = char::decode_utf16([high, low]).next()?.ok()?;
    if character.len_utf16() == 2 { Some(character) } else { None }
}

/// Decodes the escape `\uXXXX` at the start of a text.
fn leading_code_unit(text: &str) -> Option<u16> {
    let digits = text.strip_prefix("\\u")?.get(..4)?;
    u16::from_str_radix(digits, 16).ok()
}

/// Parses a YAML text into its events, whose marks have byte offsets.
///
/// # Errors
/// The syntax is invalid.
pub fn yaml_events(text: &str) -> Result<Vec<Event>, String> {
    guarded(text, |text| {
        let mut parser = Parser::new();
        parser.set_input(text.as_bytes());

        let mut events = Vec::new();
        loop {
            let event = next_event(&mut parser)?;
            if matches!(event.data, EventData::StreamEnd) {
                return Ok(events);
            }
            events.push(event);
        }
    })
}

/// Runs a parser, which panics on a block scalar without a final line break, and on `[!tag, …]`.
/// So the text gets a final line break, and a panic becomes an error.
fn guarded<T>(text: &str, parse: fn(&str) -> Result<T, String>) -> Result<T, String> {
    let text = format!("{}\n", text.strip_suffix('\n').unwrap_or(text));
    std::panic::catch_unwind(|| parse(&text))
        .unwrap_or_else(|_| Err("the parser failed; quote the values that start with `!`".into()))
}

/// Returns the next event, or the parser's message without its prefix for the kind of error.
fn next_event(parser: &mut Parser<&[u8]>) -> Result<Event, String> {
    parser.parse().map_err(|error| {
        error.to_string().trim_start_matches(&format!("{} error: ", error.kind())).to_owned()
    })
}

/// Parses all documents of a text. It may panic; see [`guarded`].
fn load(original: &str) -> Result<Vec<Value>, String> {
    let mut text = original.to_owned();
    let mut replaced_breaks = Vec::new();
    for legacy in LEGACY_BREAKS {
        // If the text has the stand-in itself, the replacement couldn't be undone.
        if original.contains(legacy.character) && !original.contains(legacy.stand_in) {
            text = text.replace(legacy.character, legacy.stand_in);
            replaced_breaks.push(legacy);
        }
    }

    let mut loader = Loader {
        parser: Parser::new(),
        anchors: HashMap::new(),
        replaced_breaks,
        spelled: Value::Null,
        budget: text.len().saturating_mul(MAX_EXPANSION).saturating_add(FREE_COPIES),
    };
    loader.parser.set_input(text.as_bytes());

    let mut documents = Vec::new();
    loop {
        match next_event(&mut loader.parser)?.data {
            EventData::StreamEnd => return Ok(documents),
            EventData::DocumentStart { .. } => documents.extend(loader.next_value(0)?),
            _ => {}
        }
    }
}

/// Builds values from the events of the parser.
struct Loader<'a> {
    parser: Parser<&'a [u8]>,
    /// The values that aliases can refer to, by the names of their anchors.
    anchors: HashMap<String, Anchored>,
    /// The entries of [`LEGACY_BREAKS`] that were replaced in the text.
    replaced_breaks: Vec<LegacyBreak>,
    /// The last value with its numbers and booleans as they were written, if it is a scalar or a list
    /// and has any. Otherwise `null`. The enclosing mapping uses it where the value must be text.
    spelled: Value,
    /// Number of bytes that may still be copied.
    budget: usize,
}

/// A value that has an anchor.
struct Anchored {
    value: Value,
    /// See [`Loader::spelled`].
    spelled: Value,
}

impl Loader<'_> {
    /// Reads the next value. Returns `None` at the end of a collection.
    fn next_value(&mut self, depth: usize) -> Result<Option<Value>, String> {
        let event = next_event(&mut self.parser)?;
        self.value(event, depth)
    }

    /// Reads the value that starts with `event`. Returns `None` at the end of a collection.
    fn value(&mut self, event: Event, depth: usize) -> Result<Option<Value>, String> {
        let at = event.start_mark;
        check_depth(depth, at)?;

        let (value, anchor) = match event.data {
            EventData::Scalar { value, style, anchor, tag, .. } => {
                (self.scalar(value, style, tag.as_deref()), anchor)
            }
            EventData::SequenceStart { anchor, .. } => (self.sequence(depth + 1)?, anchor),
            EventData::MappingStart { anchor, .. } => (self.mapping(depth + 1)?, anchor),
            EventData::Alias { anchor } => return self.alias(&anchor, depth, at).map(Some),
            _ => return Ok(None),
        };

        if let Some(anchor) = anchor {
            charge(&mut self.budget, &value, depth, at)?;
            let anchored = Anchored { value: value.clone(), spelled: self.spelled.clone() };
            self.anchors.insert(anchor, anchored);
        }
        Ok(Some(value))
    }

    /// Converts the text of a scalar. Its tag decides whether it may become a number, a boolean or
    /// `null`. Without a tag, only a plain scalar may.
    fn scalar(&mut self, mut text: String, style: ScalarStyle, tag: Option<&str>) -> Value {
        for legacy in &self.replaced_breaks {
            text = text.replace(legacy.stand_in, legacy.character);
        }

        let may_be_typed = match tag {
            Some(tag) => matches!(tag.rsplit(':').next(), Some("int" | "float" | "bool" | "null")),
            None => style == ScalarStyle::Plain,
        };
        if may_be_typed && let Some(value) = typed(&text) {
            self.spelled = if value.is_null() { Value::Null } else { Value::String(text) };
            return value;
        }
        self.spelled = Value::Null;
        Value::String(text)
    }

    /// Reads the items of a list, which are at `depth`, up to its end.
    fn sequence(&mut self, depth: usize) -> Result<Value, String> {
        let mut items = Vec::new();
        let mut spellings = Vec::new();
        while let Some(item) = self.next_value(depth)? {
            items.push(item);
            spellings.push(self.spelled.take());
        }

        // The spelling of the list has that of each number or boolean, and the other items as they are.
        if spellings.iter().any(Value::is_string) {
            for (spelling, item) in spellings.iter_mut().zip(&items) {
                if !spelling.is_string() {
                    spelling.clone_from(item);
                }
            }
            self.spelled = Value::Array(spellings);
        }
        Ok(Value::Array(items))
    }

    /// Returns a copy of the value that the alias `*name` refers to.
    fn alias(&mut self, name: &str, depth: usize, at: Mark) -> Result<Value, String> {
        // An anchor is recorded only at the end of its value, so an alias inside that finds none.
        let Some(anchored) = self.anchors.get(name) else {
            return Err(format!("{at}: `*{name}` is an unknown or recursive alias"));
        };
        self.spelled = anchored.spelled.clone();
        charge(&mut self.budget, &anchored.value, depth, at)?;
        Ok(anchored.value.clone())
    }

    /// Reads the members of a mapping, which are at `depth`, up to its end. A key may be repeated
    /// only with the same value.
    fn mapping(&mut self, depth: usize) -> Result<Value, String> {
        let mut members = Map::new();
        let mut merged = Vec::new();
        let mut spellings = Vec::new();
        loop {
            let key_event = next_event(&mut self.parser)?;
            let at = key_event.start_mark;
            let unquoted_key = match &key_event.data {
                EventData::Scalar { value, style: ScalarStyle::Plain, .. } => Some(value.clone()),
                _ => None,
            };
            let Some(key_value) = self.value(key_event, depth)? else { break };
            let value = self.next_value(depth)?.unwrap_or_default();
            let spelled = self.spelled.take();

            if unquoted_key.as_deref() == Some("<<") {
                merged.extend(members_to_merge(value, at)?);
                continue;
            }
            let key = key_text(key_value, unquoted_key, at)?;
            if members.get(&key).is_some_and(|known| *known != value) {
                return Err(format!("{at}: the key `{key}` has a second value; remove one"));
            }
            if !spelled.is_null() {
                spellings.push((key.clone(), spelled));
            }
            members.insert(key, value);
        }

        // The mapping's own members win over merged ones, and an earlier merged one over a later one.
        for (key, value) in merged {
            members.entry(key).or_insert(value);
        }
        restore_spellings(&mut members, spellings);
        self.spelled = Value::Null;
        Ok(Value::Object(members))
    }
}

/// Returns the members that the merge key `<<` adds. Its value is a mapping or a list of mappings.
fn members_to_merge(value: Value, at: Mark) -> Result<Vec<(String, Value)>, String> {
    let sources = match value {
        Value::Array(all) => all,
        single => vec![single],
    };
    let mut members = Vec::new();
    for source in sources {
        let Value::Object(source) = source else {
            return Err(format!("{at}: `<<` needs mappings to merge"));
        };
        members.extend(source);
    }
    Ok(members)
}

/// Converts a key to the string that JSON needs. `unquoted` is its text, if it is a plain scalar.
fn key_text(key: Value, unquoted: Option<String>, at: Mark) -> Result<String, String> {
    match key {
        Value::String(text) => Ok(text),
        Value::Array(_) | Value::Object(_) => {
            Err(format!("{at}: a key must be a scalar; quote the text"))
        }
        // A key such as `200` or `1.10` keeps its spelling.
        other => Ok(unquoted.unwrap_or_else(|| other.to_string())),
    }
}

/// Turns the numbers and booleans of a mapping back into text where OpenAPI expects text.
/// `spellings` has the keys of such members, each with its [`Loader::spelled`].
///
/// The values of a string schema, and the version of an API, are text: `1.10` isn't `1.1`.
fn restore_spellings(members: &mut Map<String, Value>, spellings: Vec<(String, Value)>) {
    let is_string_schema = members.get("type").is_some_and(is_string_type);
    // The `info` of a document is recognised by its title.
    let is_info = members.contains_key("title");
    for (key, spelled) in spellings {
        let is_string_value = is_string_schema && VALUE_KEYWORDS.contains(&key.as_str());
        if is_string_value || (is_info && key == "version") {
            members.insert(key, spelled);
        }
    }
}

/// Whether the `type` of a schema, a name or a list of names, allows only strings and perhaps `null`.
fn is_string_type(declared: &Value) -> bool {
    let names = match declared {
        Value::Array(names) => names.as_slice(),
        name => std::slice::from_ref(name),
    };
    names.iter().any(|name| name == "string")
        && names.iter().all(|name| name == "string" || name == "null" || name.is_null())
}

/// Reads a plain scalar by YAML's core schema. Returns `None` for a string.
fn typed(text: &str) -> Option<Value> {
    let radix = |prefix, radix| u64::from_str_radix(text.strip_prefix(prefix)?, radix).ok();
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Some(Value::Null),
        "true" | "True" | "TRUE" => Some(true.into()),
        "false" | "False" | "FALSE" => Some(false.into()),
        // JSON's parser is first, so that both syntaxes round a number in the same way.
        _ if let Ok(number) = text.parse() => Some(Value::Number(number)),
        _ if let Ok(number) = text.parse::<i64>() => Some(number.into()),
        _ if let Some(number) = radix("0x", 16).or_else(|| radix("0o", 8)) => Some(number.into()),
        _ => text.parse().ok().and_then(serde_json::Number::from_f64).map(Value::Number),
    }
}

/// Fails if `depth` exceeds [`MAX_DEPTH`].
fn check_depth(depth: usize, at: Mark) -> Result<(), String> {
    if depth > MAX_DEPTH {
        Err(format!("{at}: more than {MAX_DEPTH} levels of nesting"))
    } else {
        Ok(())
    }
}

/// Subtracts the size of a value that is copied to `depth` from the budget. Fails if the budget
/// doesn't cover it, or if the copy would be nested too deeply.
fn charge(budget: &mut usize, value: &Value, depth: usize, at: Mark) -> Result<(), String> {
    check_depth(depth, at)?;

    let text_size: usize = match value {
        Value::String(text) => text.len(),
        Value::Object(members) => members.keys().map(|key| size_of::<String>() + key.len()).sum(),
        _ => 0,
    };
    let Some(left) = budget.checked_sub(size_of::<Value>() + text_size) else {
        return Err(format!("{at}: aliases expand too far; use `$ref` instead"));
    };
    *budget = left;

    let charge_child = |child: &Value| charge(budget, child, depth + 1, at);
    match value {
        Value::Object(members) => members.values().try_for_each(charge_child),
        Value::Array(items) => items.iter().try_for_each(charge_child),
        _ => Ok(()),
    }
}
