//! Resolves and merges JSON schemas.

use serde_json::{Map, Value};

/// Reference depth below which only required values are generated. It allows a page of nested
/// objects but keeps densely linked types small.
pub(super) const DEEPEST: usize = 4;

/// A schema with its `$ref`s resolved and its `allOf`s merged. Every part's constraints apply.
#[derive(Debug, Clone, Default)]
pub(super) struct Schema<'a> {
    parts: Vec<&'a Map<String, Value>>,
    /// The references that were followed.
    pub(super) references: Vec<&'a str>,
    /// Lists of alternatives. A value must match one schema of each list.
    pub(super) choices: Vec<&'a [Value]>,
    /// The reason why no value other than `null` can be generated; `None` if one can.
    pub(super) impossible: Option<String>,
}

impl<'a> Schema<'a> {
    /// Adds a part and resolves its references. `around` lists the enclosing references, outermost
    /// first.
    pub(super) fn add(&mut self, document: &'a Value, around: &[&'a str], part: &'a Value) {
        if let Err(reason) = self.follow(document, around, part, &mut Vec::new()) {
            self.impossible.get_or_insert(reason);
        }
    }

    /// Adds a part with its `$ref` and its `allOf`. `path` lists the references that led to it.
    fn follow(
        &mut self,
        document: &'a Value,
        around: &[&'a str],
        part: &'a Value,
        path: &mut Vec<&'a str>,
    ) -> Result<(), String> {
        let Some(members) = part.as_object() else { return Ok(()) };
        // A schema that was simplified for client generators keeps its original.
        if let Some(exact) = part.pointer("/not/not")
            && !has_example(members)
        {
            return self.follow(document, around, exact, path);
        }
        self.parts.push(members);
        if let Some(reference) = members.get("$ref").and_then(Value::as_str) {
            // Up to `DEEPEST`, an enclosing reference may repeat.
            let is_endless =
                around.iter().skip(DEEPEST).chain(&*path).any(|known| *known == reference);
            if is_endless {
                let name = reference.rsplit('/').next().unwrap_or(reference);
                return Err(format!(
                    "`{name}` contains itself without an end: an `Option` or a `Vec` would be one"
                ));
            }
            let target = reference.strip_prefix('#').and_then(|path| document.pointer(path));
            let target = target.ok_or_else(|| format!("`{reference}` leads nowhere"))?;
            self.references.push(reference);
            path.push(reference);
            self.follow(document, around, target, path)?;
            path.pop();
            return Ok(());
        }
        if members.get("enum").and_then(Value::as_array).is_some_and(Vec::is_empty) {
            return Err("an enum without variants has no value".to_owned());
        }
        for key in ["oneOf", "anyOf"] {
            self.choices.extend(members.get(key).and_then(Value::as_array).map(Vec::as_slice));
        }
        for part in members.get("allOf").and_then(Value::as_array).into_iter().flatten() {
            self.follow(document, around, part, path)?;
        }
        Ok(())
    }

    /// Returns the values of a keyword in all parts.
    pub(super) fn all(&self, key: &str) -> impl Iterator<Item = &'a Value> {
        self.parts.iter().filter_map(move |part| part.get(key))
    }

    /// Returns the first value of a keyword.
    pub(super) fn get(&self, key: &str) -> Option<&'a Value> {
        self.all(key).next()
    }

    pub(super) fn text(&self, key: &str) -> Option<&'a str> {
        self.all(key).find_map(Value::as_str)
    }

    /// Returns a keyword's largest value across the merged schemas, as `minimum` needs.
    pub(super) fn largest<N: PartialOrd>(
        &self,
        key: &str,
        read: fn(&Value) -> Option<N>,
    ) -> Option<N> {
        self.all(key).filter_map(read).reduce(|a, b| if b > a { b } else { a })
    }

    /// Returns a keyword's smallest value across the merged schemas, as `maximum` needs.
    pub(super) fn smallest<N: PartialOrd>(
        &self,
        key: &str,
        read: fn(&Value) -> Option<N>,
    ) -> Option<N> {
        self.all(key).filter_map(read).reduce(|a, b| if b < a { b } else { a })
    }

    pub(super) fn is_nullable(&self) -> bool {
        self.all("nullable").any(|yes| *yes == true)
    }

    /// Returns the JSON type. Of a list of types, it is the first other than `null`.
    pub(super) fn kind(&self) -> Option<&'a str> {
        let listed = self.all("type").filter_map(Value::as_array).flatten();
        self.text("type").or_else(|| listed.filter_map(Value::as_str).find(|ty| *ty != "null"))
    }

    /// Returns the example or the constant, in either version of OpenAPI.
    pub(super) fn example(&self) -> Option<&'a Value> {
        let example = self.get("example").or_else(|| self.get("examples")?.get(0));
        match example {
            Some(example) if self.covers_all_parts(example) => Some(example),
            _ => self.get("const"),
        }
    }

    /// Whether an example has the required properties of all parts. An example of one part of an
    /// `allOf` lacks the properties of the other parts.
    fn covers_all_parts(&self, example: &Value) -> bool {
        if self.all("properties").count() < 2 {
            return true;
        }
        let required = self.all("required").filter_map(Value::as_array).flatten();
        required.filter_map(Value::as_str).all(|name| example.get(name).is_some())
    }

    /// Returns the default, unless it is empty or out of range.
    pub(super) fn useful_default(&self) -> Option<&'a Value> {
        self.get("default").filter(|default| match default {
            Value::Null => false,
            Value::Bool(_) => true,
            Value::Number(number) => {
                number.as_f64().is_some_and(|number| self.clamp(number) == number)
            }
            Value::String(text) => !text.is_empty(),
            Value::Array(items) => !items.is_empty(),
            Value::Object(members) => !members.is_empty(),
        })
    }

    /// Returns the closest number within `minimum` and `maximum`.
    pub(super) fn clamp(&self, number: f64) -> f64 {
        let number = number.max(self.largest("minimum", Value::as_f64).unwrap_or(f64::MIN));
        number.min(self.smallest("maximum", Value::as_f64).unwrap_or(f64::MAX))
    }

    /// Returns the values that the `enum` keywords of all parts allow; `None` without an `enum`.
    pub(super) fn values(&self) -> Option<Vec<&'a Value>> {
        let mut lists = self.all("enum").filter_map(Value::as_array);
        let mut values: Vec<&Value> = lists.next()?.iter().collect();
        for list in lists {
            values.retain(|value| list.contains(value));
        }
        Some(values)
    }

    /// Returns each property with its schemas from all parts.
    pub(super) fn properties(&self) -> Vec<(&'a str, Vec<&'a Value>)> {
        let mut properties: Vec<(&str, Vec<&Value>)> = Vec::new();
        let all = self.all("properties").filter_map(Value::as_object);
        for (name, schema) in all.flatten() {
            match properties.iter_mut().find(|(known, _)| known == name) {
                Some((_, schemas)) => schemas.push(schema),
                None => properties.push((name, vec![schema])),
            }
        }
        properties
    }

    pub(super) fn requires(&self, property: &str) -> bool {
        self.all("required").filter_map(Value::as_array).flatten().any(|name| name == property)
    }

    /// Returns whether optional values are omitted at this depth.
    pub(super) fn is_deep(&self, around: &[&'a str]) -> bool {
        if self.impossible.is_some() {
            return true;
        }
        if self.references.is_empty() {
            return false;
        }
        let is_recursive = self.references.iter().any(|reference| around.contains(reference));
        is_recursive || around.len() >= DEEPEST
    }
}

fn has_example(schema: &Map<String, Value>) -> bool {
    schema.contains_key("example") || schema.contains_key("examples")
}
