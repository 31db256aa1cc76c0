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

/// The characters that only YAML 1.1 reads as line breaks, each with a noncharacter that stands in
/// for it during the parse.
const BREAKS: [(&str, &str); 3] =
    [("\u{85}", "\u{fdd0}"), ("\u{2028}", "\u{fdd1}"), ("\u{2029}", "\u{fdd2}")];

/// The keywords that hold values of a schema's type.
const VALUES: [&str; 5] = ["const", "default", "enum", "example", "examples"];

/// Parses all documents of a YAML text. Empty documents are `null`.
///
/// # Errors
/// The syntax is invalid, a key has two values, or the nesting or the aliases exceed their limits.
pub fn yaml_documents(text: &str) -> Result<Vec<Value>, String> {
    // JSON writes a character beyond U+FFFF as two escapes, which libyaml refuses.
    guarded(text, load).or_else(|error| guarded(&join_surrogates(text), load).map_err(|_| error))
}

fn join_surrogates(text: &str) -> String {
    let unit = |text: &str| u16::from_str_radix(text.strip_prefix("\\u")?.get(..4)?, 16).ok();
    let pair = |text: &str| {
        let decoded = char::decode_utf16([unit(text)?, unit(text.get(6..)?)?]).next()?.ok();
        decoded.filter(|character| character.len_utf16() == 2)
    };
    let mut joined = String::new();
    let mut rest = text;
    while let Some(at) = rest.find("\\u") {
        let found = pair(&rest[at..]);
        joined.push_str(&rest[..if found.is_some() { at } else { at + 2 }]);
        joined.extend(found);
        rest = &rest[at + if found.is_some() { 12 } else { 2 }..];
    }
    joined + rest
}

/// Parses a YAML text into its events, whose marks have byte offsets.
///
/// # Errors
/// The syntax is invalid.
pub fn yaml_events(text: &str) -> Result<Vec<Event>, String> {
    guarded(text, |text| {
        let mut parser = Parser::new();
        parser.set_input(text.as_bytes());
        let next = || match next_event(&mut parser) {
            Ok(Event { data: EventData::StreamEnd, .. }) => None,
            event => Some(event),
        };
        std::iter::from_fn(next).collect()
    })
}

/// Runs a parser, which panics on a block scalar without a final line break, and on `[!tag, …]`.
fn guarded<T>(text: &str, parse: fn(&str) -> Result<T, String>) -> Result<T, String> {
    let text = format!("{}\n", text.strip_suffix('\n').unwrap_or(text));
    std::panic::catch_unwind(|| parse(&text))
        .unwrap_or_else(|_| Err("the parser failed; quote the values that start with `!`".into()))
}

fn next_event(parser: &mut Parser<&[u8]>) -> Result<Event, String> {
    parser.parse().map_err(|error| {
        error.to_string().trim_start_matches(&format!("{} error: ", error.kind())).to_owned()
    })
}

fn load(text: &str) -> Result<Vec<Value>, String> {
    let hidden: Vec<_> = BREAKS
        .into_iter()
        .filter(|substitution| text.contains(substitution.0) && !text.contains(substitution.1))
        .collect();
    let text = hidden
        .iter()
        .fold(text.to_owned(), |text, substitution| text.replace(substitution.0, substitution.1));
    let mut loader = Loader {
        parser: Parser::new(),
        anchors: HashMap::new(),
        hidden,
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

struct Loader<'a> {
    parser: Parser<&'a [u8]>,
    /// The value of each anchor, and its spelling.
    anchors: HashMap<String, (Value, Value)>,
    /// The entries of [`BREAKS`] that were replaced in the text.
    hidden: Vec<(&'static str, &'static str)>,
    /// The last value with its numbers and booleans as they were written, if it is a scalar or a list
    /// and has any. Otherwise `null`.
    spelled: Value,
    /// Number of bytes that may still be copied.
    budget: usize,
}

impl Loader<'_> {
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
                let is_typed = tag.map_or(style == ScalarStyle::Plain, |tag| {
                    matches!(tag.rsplit(':').next(), Some("int" | "float" | "bool" | "null"))
                });
                let text = self
                    .hidden
                    .iter()
                    .fold(value, |text, substitution| text.replace(substitution.1, substitution.0));
                let typed = is_typed.then(|| typed(&text)).flatten();
                let is_converted = typed.as_ref().is_some_and(|value| !value.is_null());
                self.spelled = is_converted.then_some(&*text).into();
                (typed.unwrap_or(text.into()), anchor)
            }
            EventData::SequenceStart { anchor, .. } => {
                let mut items = Vec::new();
                let mut spellings = Vec::new();
                while let Some(item) = self.next_value(depth + 1)? {
                    items.push(item);
                    spellings.push(self.spelled.take());
                }
                if spellings.iter().any(Value::is_string) {
                    let spelled = spellings.iter().zip(&items);
                    self.spelled = spelled
                        .map(|(text, item)| if text.is_string() { text } else { item })
                        .cloned()
                        .collect();
                }
                (items.into(), anchor)
            }
            EventData::MappingStart { anchor, .. } => (self.mapping(depth + 1)?, anchor),
            EventData::Alias { anchor } => {
                let unknown = || format!("{at}: `*{anchor}` is an unknown or recursive alias");
                let (value, spelled) = self.anchors.get(&anchor).ok_or_else(unknown)?;
                self.spelled = spelled.clone();
                charge(&mut self.budget, value, depth, at)?;
                return Ok(Some(value.clone()));
            }
            _ => return Ok(None),
        };
        if let Some(anchor) = anchor {
            charge(&mut self.budget, &value, depth, at)?;
            self.anchors.insert(anchor, (value.clone(), self.spelled.clone()));
        }
        Ok(Some(value))
    }

    fn mapping(&mut self, depth: usize) -> Result<Value, String> {
        let mut members = Map::new();
        let mut merged = Vec::new();
        let mut spellings = Vec::new();
        loop {
            let event = next_event(&mut self.parser)?;
            let at = event.start_mark;
            // A key such as `200` or `1.10` keeps its spelling.
            let plain = match &event.data {
                EventData::Scalar { value, style: ScalarStyle::Plain, .. } => Some(value.clone()),
                _ => None,
            };
            let Some(key) = self.value(event, depth)? else { break };
            let value = self.next_value(depth)?.unwrap_or_default();
            let spelled = self.spelled.take();
            let key = match (plain, key) {
                (Some(text), _) if text == "<<" => {
                    let sources = if let Value::Array(all) = value { all } else { vec![value] };
                    for source in sources {
                        let Value::Object(source) = source else {
                            return Err(format!("{at}: `<<` needs mappings to merge"));
                        };
                        merged.extend(source);
                    }
                    continue;
                }
                (_, Value::String(text)) | (Some(text), _) => text,
                (_, Value::Array(_) | Value::Object(_)) => {
                    return Err(format!("{at}: a key must be a scalar; quote the text"));
                }
                (_, other) => other.to_string(),
            };
            if members.get(&key).is_some_and(|known| *known != value) {
                return Err(format!("{at}: the key `{key}` has a second value; remove one"));
            }
            spellings.extend((!spelled.is_null()).then(|| (key.clone(), spelled)));
            members.insert(key, value);
        }
        for (key, value) in merged {
            members.entry(key).or_insert(value);
        }
        // The values of a string schema, and the version of an API, are text: `1.10` isn't `1.1`.
        let types = members
            .get("type")
            .map(|types| types.as_array().map_or(std::slice::from_ref(types), Vec::as_slice));
        let is_text = types.is_some_and(|all| {
            all.iter().any(|ty| ty == "string")
                && all.iter().all(|ty| ty == "string" || ty == "null" || ty.is_null())
        });
        let is_info = members.contains_key("title");
        spellings
            .retain(|(key, _)| is_text && VALUES.contains(&&**key) || is_info && key == "version");
        members.extend(spellings);
        self.spelled = Value::Null;
        Ok(members.into())
    }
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

fn check_depth(depth: usize, at: Mark) -> Result<(), String> {
    if depth > MAX_DEPTH {
        Err(format!("{at}: more than {MAX_DEPTH} levels of nesting"))
    } else {
        Ok(())
    }
}

/// Subtracts the size of a value that is copied to `depth` from the budget.
fn charge(budget: &mut usize, value: &Value, depth: usize, at: Mark) -> Result<(), String> {
    check_depth(depth, at)?;
    let members = || value.as_object().into_iter().flatten();
    let keys: usize = members().map(|(key, _)| size_of::<String>() + key.len()).sum();
    let size = size_of::<Value>() + keys + value.as_str().map_or(0, str::len);
    let too_large = || format!("{at}: aliases expand too far; use `$ref` instead");
    *budget = budget.checked_sub(size).ok_or_else(too_large)?;
    let mut children =
        members().map(|member| member.1).chain(value.as_array().into_iter().flatten());
    children.try_for_each(|child| charge(budget, child, depth + 1, at))
}
