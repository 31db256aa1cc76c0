//! Quoting and layout of TypeScript. All of the user's text passes through these functions.

use serde_json::Value;

/// Maximum length of a list on one line. It leaves room for indentation and a name.
const INLINE: usize = 72;

/// Returns a string literal.
pub(super) fn string(text: &str) -> String {
    Value::from(text).to_string().replace('\u{2028}', "\\u2028").replace('\u{2029}', "\\u2029")
}

/// Returns comma-separated string literals.
pub(super) fn strings(texts: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    texts.into_iter().map(|text| string(text.as_ref())).collect::<Vec<_>>().join(", ")
}

/// Returns a JSON scalar as the client parses it. The text is valid as a value and as a type.
pub(super) fn literal(value: &Value) -> String {
    let is_large = |number: i128| number.unsigned_abs() >= 1 << 53;
    match value {
        Value::String(text) => string(text),
        Value::Number(number) if number.as_i128().is_some_and(is_large) => format!("{number}n"),
        value => value.to_string(),
    }
}

fn is_identifier(name: &str) -> bool {
    name.starts_with(|c: char| !c.is_ascii_digit())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '$')
}

/// Returns the name of a property, as it is written in a type or an object literal.
pub(super) fn key(name: &str) -> String {
    match name {
        // Without the brackets, an object literal would set its prototype.
        "__proto__" => format!("[{}]", string(name)),
        _ if is_identifier(name) => name.to_owned(),
        _ => string(name),
    }
}

/// Returns an expression that reads a property.
pub(super) fn access(object: &str, name: &str) -> String {
    if is_identifier(name) {
        format!("{object}.{name}")
    } else {
        format!("{object}[{}]", string(name))
    }
}

/// A doc comment under construction.
#[derive(Debug, Default)]
pub(super) struct Docs(Vec<String>);

impl Docs {
    pub(super) fn of(text: &str) -> Self {
        Self::default().text(text)
    }

    /// Adds a paragraph, unless it is empty.
    pub(super) fn text(mut self, text: &str) -> Self {
        if !text.is_empty() {
            self.0.push(escape(text));
        }
        self
    }

    pub(super) fn default_value(mut self, value: Option<&Value>) -> Self {
        if let Some(value) = value
            && !value.is_null()
        {
            self.0.push(format!("@default {}", escape(&value.to_string())));
        }
        self
    }

    pub(super) fn deprecated(mut self, is_deprecated: bool) -> Self {
        if is_deprecated {
            self.0.push("@deprecated".to_owned());
        }
        self
    }

    /// Returns the comment followed by `code`.
    pub(super) fn on(&self, code: &str) -> String {
        let text = self.0.join("\n\n");
        if text.is_empty() {
            return code.to_owned();
        }
        if !text.contains('\n') {
            return format!("/** {text} */\n{code}");
        }
        let lines = text.lines().map(|line| format!(" * {line}").trim_end().to_owned() + "\n");
        format!("/**\n{} */\n{code}", lines.collect::<String>())
    }
}

/// Keeps a text from ending its comment, or from being a tag or a directive such as `@ts-ignore`.
fn escape(text: &str) -> String {
    let text = text.replace("\r\n", "\n").replace(['\r', '\u{2028}', '\u{2029}'], "\n");
    let mut escaped = String::new();
    let mut previous = ' ';
    for c in text.chars() {
        let is_tag = c == '@' && (previous.is_whitespace() || "*/{".contains(previous));
        if is_tag || (previous, c) == ('*', '/') {
            escaped.push('\\');
        }
        escaped.push(c);
        previous = c;
    }
    escaped
}

/// Returns a member of an object type.
pub(super) fn member(docs: &Docs, name: &str, is_required: bool, ty: &str) -> String {
    docs.on(&format!("{}{}: {ty}", key(name), if is_required { "" } else { "?" }))
}

pub(super) fn indent(text: &str) -> String {
    let line = |line: &str| if line.is_empty() { String::new() } else { format!("  {line}") };
    text.lines().map(line).collect::<Vec<_>>().join("\n")
}

/// Returns one indented line per item, for use between brackets.
pub(super) fn lines(items: &[String], terminator: &str) -> String {
    let text: String = items.iter().map(|item| indent(item) + terminator + "\n").collect();
    if text.is_empty() { text } else { format!("\n{text}") }
}

/// Joins the items, if they fit on one line.
fn inline(items: &[String], separator: &str) -> Option<String> {
    let line = items.join(separator);
    if line.len() <= INLINE && !line.contains('\n') { Some(line) } else { None }
}

/// Puts items between braces: on one line if they fit, and otherwise each on its own.
fn braces(items: &[String], separator: &str) -> String {
    match inline(items, &format!("{separator} ")) {
        Some(line) if !line.is_empty() => format!("{{ {line} }}"),
        _ => format!("{{{}}}", lines(items, separator)),
    }
}

pub(super) fn object_type(members: &[String]) -> String {
    braces(members, ";")
}

pub(super) fn object(properties: &[String]) -> String {
    braces(properties, ",")
}

pub(super) fn array_of(item: &str) -> String {
    if item.contains(['|', '&']) { format!("({item})[]") } else { format!("{item}[]") }
}

pub(super) fn interface(name: &str, members: &[String]) -> String {
    format!("export interface {name} {{{}}}", lines(members, ";"))
}

/// Declares a union of documented alternatives.
pub(super) fn union(name: &str, alternatives: &[(Docs, String)]) -> String {
    let plain: Vec<_> = alternatives.iter().map(|(docs, ty)| docs.on(ty)).collect();
    if let Some(line) = inline(&plain, " | ") {
        return format!("export type {name} = {};", if line.is_empty() { "never" } else { &line });
    }
    let line = |(docs, ty): &(Docs, String)| docs.on(&format!("| {}", indent(ty).trim_start()));
    let all: Vec<_> = alternatives.iter().map(line).collect();
    format!("export type {name} ={};", lines(&all, "").trim_end())
}
