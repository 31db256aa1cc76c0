//! Generates JSON values from schemas.

use std::collections::HashSet;

use serde_json::{Map, Number, Value};

use super::random::Random;
use super::schema::Schema;
use super::{pattern, sample_text, text};

/// Width of the range of generated numbers.
const SPREAD: u16 = 999;

/// Maximum number of values in one sample.
const MAX_SAMPLE_VALUES: usize = 2000;

/// The use of a generated value.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Varied data for a mock.
    Mock,
    /// A short sample of a request: defaults, first variants and small numbers.
    Request,
    /// A short sample of a response: defaults, first variants and small numbers.
    Response,
}

/// Content types that carry JSON, and the location of their schemas.
const JSON: [(&str, &str); 2] = [
    ("application/json", "/schema"),
    ("text/event-stream", "/schema/properties/data/x-contentSchema"),
];

/// Generates the body of an operation's success response.
pub(super) fn answer(document: &Value, operation: &str, seed: u64) -> Result<Value, String> {
    let schema = body_schema(document, operation)
        .ok_or("the OpenAPI document describes no JSON response for it")?;
    make(document, schema, operation, Random::new(seed).at(operation), Purpose::Mock)
}

/// Generates a header of an operation's success response.
pub(super) fn header(
    document: &Value,
    operation: &str,
    name: &str,
    seed: u64,
) -> Result<Value, String> {
    let schema = success(document, operation)
        .and_then(|success| success.get("headers")?.get(name)?.get("schema"))
        .ok_or_else(|| format!("the OpenAPI document describes no header `{name}`"))?;
    make(document, schema, name, Random::new(seed).at(operation).at(name), Purpose::Mock)
}

/// Generates a value of a schema. `name` selects the kind of a string.
pub(super) fn make(
    document: &Value,
    schema: &Value,
    name: &str,
    random: Random,
    purpose: Purpose,
) -> Result<Value, String> {
    let mut maker = Maker { document, around: Vec::new(), purpose, count: 0 };
    maker.make(maker.schema(&[schema]), Place { name, random, index: 0 })
}

/// Returns the responses of an operation by status.
pub(super) fn responses<'a>(
    document: &'a Value,
    operation: &str,
) -> Option<&'a Map<String, Value>> {
    let paths = document.get("paths")?.as_object()?;
    let mut operations = paths.values().filter_map(Value::as_object).flat_map(Map::values);
    let definition = operations.find(|definition| definition["operationId"] == operation)?;
    definition["responses"].as_object()
}

/// Returns the schema of the JSON in an operation's success response.
fn body_schema<'a>(document: &'a Value, operation: &str) -> Option<&'a Value> {
    let content = success(document, operation)?.get("content")?;
    JSON.iter().find_map(|(media_type, pointer)| content.get(media_type)?.pointer(pointer))
}

/// Returns the first response of an operation that has a 2xx or 3xx status.
fn success<'a>(document: &'a Value, operation: &str) -> Option<&'a Value> {
    let mut responses = responses(document, operation)?.iter();
    responses.find(|(status, _)| status.starts_with(['2', '3'])).map(|(_, success)| success)
}

/// The position of a value in a response.
#[derive(Clone, Copy)]
struct Place<'p> {
    /// The property's name, or the operation's name outside a property.
    name: &'p str,
    /// The random generator of this position.
    random: Random,
    /// The index in the enclosing list. It keeps the sample items of a set distinct.
    index: u64,
}

impl Place<'_> {
    /// Returns the position of an item in the list at this position.
    fn item(self, index: u64) -> Self {
        Self { random: self.random.at(&index.to_string()), index, ..self }
    }
}

struct Maker<'a> {
    document: &'a Value,
    /// The enclosing references, outermost first.
    around: Vec<&'a str>,
    purpose: Purpose,
    /// The number of values generated so far.
    count: usize,
}

impl<'a> Maker<'a> {
    fn is_sample(&self) -> bool {
        self.purpose != Purpose::Mock
    }

    /// Picks an index below `count`: at random for a mock, and in order for a sample.
    fn pick(&self, count: usize, mut random: Random, index: u64) -> usize {
        let count = count.max(1) as u64;
        (if self.is_sample() { index % count } else { random.below(count) }) as usize
    }

    fn schema(&self, parts: &[&'a Value]) -> Schema<'a> {
        let mut schema = Schema::default();
        for part in parts {
            schema.add(self.document, &self.around, part);
        }
        schema
    }

    fn make(&mut self, mut schema: Schema<'a>, place: Place<'_>) -> Result<Value, String> {
        self.count += 1;
        if self.is_sample() && self.count > MAX_SAMPLE_VALUES {
            return Err("the sample is too large".to_owned());
        }

        if let Some(example) = schema.example() {
            return Ok(example.clone());
        }
        if self.is_sample()
            && let Some(default) = schema.useful_default()
        {
            return Ok(default.clone());
        }
        if schema.is_nullable() && schema.is_deep(&self.around) {
            return Ok(Value::Null);
        }
        if let Some(reason) = schema.impossible {
            return Err(reason);
        }

        let outer_depth = self.around.len();
        self.around.append(&mut schema.references);
        let value = match schema.choices.pop() {
            Some(choice) => self.one_of(choice, &schema, place),
            None => self.of_type(&schema, place),
        };
        self.around.truncate(outer_depth);
        value
    }

    /// Picks an alternative at random, skipping those without a finite value.
    fn one_of(
        &mut self,
        choice: &'a [Value],
        schema: &Schema<'a>,
        place: Place<'_>,
    ) -> Result<Value, String> {
        let start = self.pick(choice.len(), place.random.at("oneOf"), place.index);
        let has_null = choice
            .iter()
            .any(|part| part["type"] == "null" || part["enum"].get(0) == Some(&Value::Null));
        let mut made = Err("the schema has no alternatives".to_owned());
        for part in choice.iter().cycle().skip(start).take(choice.len()) {
            let mut chosen = schema.clone();
            chosen.add(self.document, &self.around, part);
            if self.is_sample() && has_null && chosen.is_deep(&self.around) {
                return Ok(Value::Null);
            }
            made = self.make(chosen, place);
            if made.is_ok() {
                break;
            }
        }
        made
    }

    fn of_type(&mut self, schema: &Schema<'a>, mut place: Place<'_>) -> Result<Value, String> {
        let random = &mut place.random;
        if let Some(values) = schema.values() {
            let value = values.get(self.pick(values.len(), *random, place.index));
            return value.copied().cloned().ok_or_else(|| "no value fits every `enum`".to_owned());
        }
        match schema.kind() {
            Some("null") => Ok(Value::Null),
            Some("integer") if self.is_sample() => Ok(small_integer(schema, place.index)),
            Some("number") if self.is_sample() => Ok(schema.clamp(1.5).into()),
            Some("string") if self.is_sample() => {
                Ok(sample_text::text(schema, place.name, random).into())
            }
            Some("boolean") => Ok(Value::from(random.below(2) == 1)),
            Some("integer") => Ok(integer(schema, random)),
            Some("number") => Ok(number(schema, random)),
            Some("string") => Ok(Value::from(string(schema, place))),
            Some("array") => self.list(schema, place),
            Some("object") => self.object(schema, place),
            _ if schema.get("properties").is_some() => self.object(schema, place),
            _ => Ok(any_value(random)),
        }
    }

    /// Generates an object. A response sample omits `writeOnly` properties; other values omit
    /// `readOnly` ones. A map gets its minimum size, because the document doesn't describe its
    /// keys.
    fn object(&mut self, schema: &Schema<'a>, place: Place<'_>) -> Result<Value, String> {
        let mut members = Map::new();
        let omit_if = if self.purpose == Purpose::Response { "writeOnly" } else { "readOnly" };
        let most = schema.smallest("maxProperties", Value::as_u64).unwrap_or(u64::MAX);
        let least = schema.largest("minProperties", Value::as_u64).unwrap_or(0);
        for (name, parts) in schema.properties() {
            if members.len() as u64 >= most {
                break;
            }
            if parts.iter().any(|part| part[omit_if] == true) {
                continue;
            }
            let property = self.schema(&parts);
            let may_be_null = property.is_nullable();
            let is_needed = schema.requires(name) || (members.len() as u64) < least;
            if !is_needed && !may_be_null && property.is_deep(&self.around) {
                continue;
            }
            let place = Place { name, random: place.random.at(name), ..place };
            let value = self.make(property, place)?;
            // Swagger UI would turn a `null` object into `{}`.
            if self.is_sample() && value.is_null() && !is_needed {
                continue;
            }
            members.insert(name.to_owned(), value);
        }

        // Add entries of a map until the object has its minimum size.
        let value_schema = schema.get("additionalProperties");
        for number in (1..=least).skip(members.len()) {
            // A number is valid both as a string key and as an integer key.
            let name = if self.is_sample() { number.to_string() } else { format!("key{number}") };
            let place = Place { name: &name, random: place.random.at(&name), ..place };
            let value = self.make(self.schema(value_schema.as_slice()), place)?;
            members.insert(name, value);
        }
        Ok(members.into())
    }

    fn list(&mut self, schema: &Schema<'a>, mut place: Place<'_>) -> Result<Value, String> {
        if let Some(Value::Array(tuple)) = schema.get("prefixItems").or(schema.get("x-prefixItems"))
        {
            return self.tuple(tuple, place);
        }

        let item_schema = self.schema(schema.get("items").as_slice());
        let least = schema.largest("minItems", Value::as_u64).unwrap_or(0);
        let most = schema.smallest("maxItems", Value::as_u64).unwrap_or(u64::MAX);
        let length = if item_schema.is_deep(&self.around) {
            least
        } else if self.is_sample() {
            least.max(1).min(most)
        } else {
            (1 + place.random.below(3)).max(least).min(most)
        };

        if schema.get("uniqueItems").is_some_and(|unique| *unique == true) {
            return self.set(&item_schema, length, place);
        }
        let mut items = Vec::new();
        for index in 0..length {
            items.push(self.make(item_schema.clone(), place.item(index))?);
        }
        Ok(Value::Array(items))
    }

    /// Generates a list with one item for each schema.
    fn tuple(&mut self, schemas: &'a [Value], place: Place<'_>) -> Result<Value, String> {
        let mut items = Vec::new();
        for (index, schema) in schemas.iter().enumerate() {
            let place = Place { random: place.random.at(&index.to_string()), ..place };
            items.push(self.make(self.schema(&[schema]), place)?);
        }
        Ok(Value::Array(items))
    }

    /// Generates a list of up to `length` distinct items.
    fn set(
        &mut self,
        item_schema: &Schema<'a>,
        length: u64,
        place: Place<'_>,
    ) -> Result<Value, String> {
        let mut seen = HashSet::new();
        let mut items = Vec::new();
        // The items may have fewer values than `length`, so the number of attempts is limited.
        for attempt in 0..length.saturating_mul(16) {
            let item = self.make(item_schema.clone(), place.item(attempt))?;
            if seen.insert(item.clone()) {
                items.push(item);
            }
            if items.len() as u64 == length {
                break;
            }
        }
        Ok(Value::Array(items))
    }
}

/// Generates a string or a small object, for a schema that allows any value.
fn any_value(random: &mut Random) -> Value {
    let is_string = random.below(2) == 0;
    let words = Value::from(text::words(0, usize::MAX, random));
    if is_string { words } else { Map::from_iter([("text".to_owned(), words)]).into() }
}

/// Reads a number as an integer, without its fraction.
fn whole(value: &Value) -> Option<i128> {
    value.as_number()?.as_i128().or_else(|| value.as_f64().map(|number| number as i128))
}

/// Returns the sample integer at `index`, counting from 1 or from the schema's nearest bound. Zero
/// is avoided, because `NonZero` excludes it.
fn small_integer(schema: &Schema<'_>, index: u64) -> Value {
    let minimum = schema.largest("minimum", whole).unwrap_or(i128::MIN);
    let maximum = schema.smallest("maximum", whole).unwrap_or(i128::MAX);
    let number = if maximum >= 1 {
        minimum.max(1).saturating_add(index.into()).min(maximum)
    } else {
        // No positive number is allowed, so count downwards.
        maximum.min(-1).saturating_sub(index.into()).max(minimum)
    };
    Number::from_i128(number).map_or(Value::Null, Value::Number)
}

/// Returns a small integer within the bounds, positive if they allow it.
fn integer(schema: &Schema<'_>, random: &mut Random) -> Value {
    let minimum = schema.largest("minimum", whole);
    let maximum = schema.smallest("maximum", whole);
    let maximum = maximum.unwrap_or_else(|| minimum.unwrap_or(0).max(i64::MAX.into()));
    let spread = i128::from(SPREAD);
    let least = match minimum {
        Some(minimum) if minimum > 1 || maximum < 2 => minimum,
        None if maximum < 2 => maximum.saturating_sub(spread),
        _ => 1,
    };
    let most = maximum.min(least.saturating_add(spread));
    let choices = u64::try_from(most.saturating_sub(least).saturating_add(1)).unwrap_or(0);
    let number = least.saturating_add(i128::from(random.below(choices)));
    // Bounds are JSON numbers, so the result fits in 64 bits.
    Number::from_i128(number).map_or(Value::Null, Value::Number)
}

/// Generates a multiple of 0.25, which floats represent exactly. If the schema's bounds are too
/// close for that, generates any number between them.
fn number(schema: &Schema<'_>, random: &mut Random) -> Value {
    let minimum = schema.largest("minimum", Value::as_f64);
    let maximum = schema.smallest("maximum", Value::as_f64).unwrap_or(f64::MAX);
    let spread = f64::from(SPREAD);
    let least = match minimum {
        Some(minimum) if minimum > 0.0 || maximum <= 0.0 => minimum,
        None if maximum <= 0.0 => maximum - spread,
        _ => 0.0,
    };
    let range = (maximum - least).clamp(0.0, spread);
    let quarters = random.below((range * 4.0) as u64 + 1);
    Value::from(if range < 0.25 { least + range / 2.0 } else { least + quarters as f64 / 4.0 })
}

fn string(schema: &Schema<'_>, place: Place<'_>) -> String {
    let Place { name, mut random, .. } = place;
    if let Some(format) = schema.text("format")
        && let Some(text) = text::of_format(format, &mut random)
    {
        return text;
    }
    if sample_text::is_alphanumeric(schema) {
        return sample_text::text(schema, name, &mut random);
    }
    if let Some(pattern) = schema.text("pattern")
        && let Some(text) = pattern::text(pattern, &mut random)
    {
        return text;
    }

    let to_usize = |length: u64| usize::try_from(length).ok();
    let least = schema.largest("minLength", Value::as_u64).and_then(to_usize).unwrap_or(0);
    let most = schema.smallest("maxLength", Value::as_u64).and_then(to_usize).unwrap_or(usize::MAX);
    if let Some(text) = text::of_name(name, &mut random)
        && (least..=most).contains(&text.chars().count())
    {
        return text;
    }
    text::words(least, most, &mut random)
}
