//! The types and attributes of fields and parameters.

use serde_json::Value;

use super::Writer;
use crate::import::document::spelled;
use crate::import::model::{ANY, Base, Field, Kind, Place, STRING, Type, UPLOAD};
use crate::import::names::snake;

/// A field or parameter as text.
#[derive(Default)]
pub(super) struct Written {
    pub(super) ty: String,
    pub(super) docs: String,
    pub(super) attributes: Vec<String>,
    /// The function that returns the field's default.
    pub(super) function: Option<String>,
}

/// The type around the value of a field or parameter.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Wrapper {
    /// The value has no wrapper.
    Bare,
    Option,
    /// `doudou_rt::Maybe`, which tells an absent value from `null`.
    Maybe,
}

/// Returns a field's name on the wire under one of serde's `rename_all` rules, or under none.
pub(super) fn renamed(field: &Field, rule: &str) -> String {
    let name = field.name.trim_start_matches("r#");
    if rule.is_empty() {
        return name.to_owned();
    }
    let mut wire = String::new();
    for (index, word) in name.split('_').enumerate() {
        let mut word = word.to_owned();
        let is_capitalised = index > 0 || rule == "PascalCase";
        if is_capitalised && let Some(first) = word.get_mut(..1) {
            first.make_ascii_uppercase();
        }
        wire += &word;
    }
    wire
}

/// Returns an attribute with arguments, or `None` if there are none.
pub(super) fn attribute(name: &str, arguments: &[String]) -> Option<String> {
    if arguments.is_empty() { None } else { Some(format!("{name}({})", arguments.join(", "))) }
}

impl Writer<'_> {
    pub(super) fn rust(&self, ty: &Type) -> String {
        let base = self.base(ty);
        if ty.nullable { format!("Option<{base}>") } else { base }
    }

    fn base(&self, ty: &Type) -> String {
        match &ty.base {
            Base::Plain(name) => (*name).to_owned(),
            Base::List(item) => format!("Vec<{}>", self.rust(item)),
            Base::Map(value) => format!("BTreeMap<String, {}>", self.rust(value)),
            Base::Events(event) => format!("doudou_rt::EventStream<{}>", self.rust(event)),
            Base::Named(id) => self.api.types[*id].name.clone(),
        }
    }

    /// Returns the wrapper of a field of the type `owner`, or of a parameter.
    pub(super) fn wrapper(&self, field: &Field, owner: Option<usize>) -> Wrapper {
        let is_optional = !field.required && self.default(field, owner).is_none();
        let in_request = owner.is_some_and(|id| self.usage.in_requests.contains(&id));
        match field.place {
            Place::Json if is_optional && self.writes_null(field) => Wrapper::Option,
            Place::Json if is_optional && in_request && (field.ty.nullable || field.ty.is(ANY)) => {
                Wrapper::Maybe
            }
            // An absent list is read as empty.
            Place::Text(..) | Place::QueryField | Place::Part
                if field.ty.is_list() && !field.ty.nullable =>
            {
                Wrapper::Bare
            }
            _ if is_optional || field.ty.nullable => Wrapper::Option,
            _ => Wrapper::Bare,
        }
    }

    /// Whether a field is written as `null` when it has no value.
    fn writes_null(&self, field: &Field) -> bool {
        self.api.writes_null
            && field.place == Place::Json
            && (field.ty.nullable || field.ty.is(ANY))
    }

    /// Whether the type of a field or parameter implements `Default`.
    pub(in crate::import) fn has_default(&self, field: &Field, owner: Option<usize>) -> bool {
        let is_plain = match field.ty.base {
            Base::Plain(name) => !name.contains("::net::") && name != UPLOAD,
            Base::Named(_) => false,
            _ => true,
        };
        is_plain || self.wrapper(field, owner) != Wrapper::Bare
    }

    /// Returns the lines of a parameter's doc comment.
    pub(in crate::import) fn parameter_docs(&self, parameter: &Field) -> Vec<String> {
        let lines = super::docs::lines(&self.field(parameter, None, "", "").docs);
        lines.iter().map(|line| format!(" {line}")).collect()
    }

    /// Returns a field's default as an expression, if the server applies it.
    fn default(&self, field: &Field, owner: Option<usize>) -> Option<String> {
        if !self.is_service() || field.required || field.ty.nullable || field.boxed {
            return None;
        }
        let default = field.default.as_ref()?;
        if let Some(id) = owner {
            let is_applied = field.place == Place::QueryField
                || self.usage.in_requests.contains(&id) && !self.usage.in_patches.contains(&id);
            // The generator checks a default against the rules only on a parameter.
            if !is_applied || !satisfies(default, &field.ty) {
                return None;
            }
        }
        self.expression(default, &field.ty)
    }

    /// Returns a value as a Rust expression, if it is a scalar that fits the type.
    fn expression(&self, value: &Value, ty: &Type) -> Option<String> {
        match (&ty.base, value) {
            (Base::Plain("bool"), Value::Bool(value)) => Some(value.to_string()),
            (Base::Plain(STRING), Value::String(text)) => Some(format!("{text:?}.to_owned()")),
            (Base::Plain("f32" | "f64"), _) => value
                .as_f64()
                .filter(|number| number.abs() < 1e38)
                .map(|number| format!("{number:?}")),
            (Base::Plain(name), Value::Number(number)) => {
                let bits: u32 = name.strip_prefix(['i', 'u'])?.parse().ok()?;
                let start = if name.starts_with('i') { -1_i128 << (bits - 1) } else { 0 };
                let fits = (start..start + (1 << bits)).contains(&number.as_i128()?);
                if fits { Some(number.to_string()) } else { None }
            }
            (Base::Named(id), _) => {
                let ty = &self.api.types[*id];
                if !matches!(ty.kind, Kind::Strings | Kind::Numbers) {
                    return None;
                }
                let variant = ty.variants.iter().find(|variant| variant.wire == spelled(value))?;
                Some(format!("{}::{}", ty.name, variant.name))
            }
            _ => None,
        }
    }

    /// Writes a field of the type `owner`, or a parameter. `rule` is the type's `rename_all`, and
    /// `variant` the name of the field's variant.
    pub(super) fn field(
        &self,
        field: &Field,
        owner: Option<usize>,
        variant: &str,
        rule: &str,
    ) -> Written {
        let wrapper = self.wrapper(field, owner);
        let ty = self.field_type(field, wrapper);
        let mut written = Written { ty, docs: field.docs.clone(), ..Written::default() };

        let mut serde = Vec::new();
        match &field.place {
            Place::Whole(attribute) => written.attributes.push(attribute.clone()),
            Place::Text(place, separator) => {
                let is_snake = self.api.spelling.is_snake;
                written.attributes.extend(location(field, place, *separator, is_snake));
            }
            Place::Part => written.attributes.push(format!("form({:?}, multipart)", field.wire)),
            Place::Flattened => {
                serde.push("flatten".to_owned());
                if self.is_tolerant {
                    serde.push("skip_serializing_if = \"imported::is_counting_typed\"".to_owned());
                }
            }
            Place::Json | Place::QueryField => {
                if renamed(field, rule) != field.wire {
                    serde.push(format!("rename = {:?}", field.wire));
                }
                if !self.writes_null(field) {
                    serde.extend(absence(field, wrapper).map(str::to_owned));
                }
                if field.place == Place::Json
                    && let Some(format) = field.ty.item_format()
                {
                    serde.push(with_format(format, field, wrapper));
                } else {
                    serde.extend(self.tolerance(field, owner, wrapper));
                }
                if let Some(only) = field.constant
                    && owner.is_some_and(|id| self.usage.untagged.contains(&id))
                {
                    serde.push(format!(
                        "deserialize_with = \"doudou_rt::imported::constant::<{only}, _>\""
                    ));
                    written.attributes.push("schema(as = \"bool\")".to_owned());
                }
            }
        }
        self.add_default(field, owner, variant, &mut written, &mut serde);
        if !field.schema.is_empty() {
            // The generator takes these keywords only beside a custom deserializer.
            serde.push("deserialize_with = \"Deserialize::deserialize\"".to_owned());
        }

        written.attributes.extend(attribute("serde", &serde));
        written.attributes.extend(attribute("schema", &field.schema));
        if self.is_service() {
            self.add_checks(field, owner, &mut written.attributes);
        }
        written
    }

    fn field_type(&self, field: &Field, wrapper: Wrapper) -> String {
        let mut ty = self.base(&field.ty);
        if field.boxed {
            ty = format!("Box<{ty}>");
        }
        match wrapper {
            Wrapper::Bare => ty,
            Wrapper::Option => format!("Option<{ty}>"),
            Wrapper::Maybe => format!("Maybe<{ty}>"),
        }
    }

    /// Writes a field's default: as an attribute of a parameter, as one of the `serde` options of a
    /// field, or in the doc comment if the server doesn't apply it.
    fn add_default(
        &self,
        field: &Field,
        owner: Option<usize>,
        variant: &str,
        written: &mut Written,
        serde: &mut Vec<String>,
    ) {
        let Some(value) = &field.default else { return };
        let Some(expression) = self.default(field, owner) else {
            if !field.required {
                written.docs += &format!("\n\nDefault: `{value}`.");
            }
            return;
        };
        let Some(id) = owner else {
            written.attributes.push(format!("default({})", literal(value)));
            return;
        };
        let is_default_of_type = ["false", "0", "0.0", "\"\".to_owned()"].contains(&&*expression);
        if is_default_of_type {
            serde.push("default".to_owned());
            return;
        }

        // serde takes any other default from a function.
        let mut prefix = snake(&self.api.types[id].name);
        if !variant.is_empty() {
            prefix += &format!("_{}", snake(variant));
        }
        let name = format!("{prefix}_default_{}", renamed(field, ""));
        serde.push(format!("default = {name:?}"));
        written.function =
            Some(format!("\nfn {name}() -> {} {{\n    {expression}\n}}", written.ty));
    }

    /// Adds the attributes that only a service has: `schema`, `garde` and `example`.
    fn add_checks(&self, field: &Field, owner: Option<usize>, attributes: &mut Vec<String>) {
        let wrapper = self.wrapper(field, owner);
        if field.place == Place::Json && wrapper == Wrapper::Option && !field.name.is_empty() {
            if field.required {
                attributes.push("schema(required)".to_owned());
            } else if !field.ty.nullable && !field.ty.is(ANY) {
                attributes.push("schema(nullable = false)".to_owned());
            }
        }

        let mut rules = rules(&field.ty, wrapper);
        let has_rules =
            |id: Option<usize>| id.is_some_and(|id| self.usage.with_rules.contains(&id));
        if has_rules(owner) && has_rules(field.ty.declared()) {
            rules.push("dive".to_owned());
        }
        attributes.extend(attribute("garde", &rules));

        if let Some(example) = &field.example
            && self.expression(example, &field.ty).is_some()
            && satisfies(example, &field.ty)
        {
            attributes.push(format!("example({})", literal(example)));
        }
    }
}

/// Whether a value certainly satisfies the rules of a type. Only bounds are evaluated.
fn satisfies(value: &Value, ty: &Type) -> bool {
    let size = match value {
        Value::String(text) => Some(text.chars().count() as f64),
        _ => value.as_f64(),
    };
    ty.rules.iter().all(|rule| {
        // `None` is less than any number, so a rule without a minimum accepts every size.
        (rule.starts_with("range") || rule.starts_with("length"))
            && size >= bound(rule, "min = ")
            && bound(rule, "max = ").is_none_or(|max| size <= Some(max))
    })
}

/// Reads the number after `prefix` in a rule such as `range(min = 1, max = 5)`.
fn bound(rule: &str, prefix: &str) -> Option<f64> {
    let (_, rest) = rule.split_once(prefix)?;
    rest.split([',', ')']).next()?.parse().ok()
}

/// Returns the serde options for an optional field.
fn absence(field: &Field, wrapper: Wrapper) -> Option<&'static str> {
    if field.required {
        return None;
    }
    match wrapper {
        Wrapper::Maybe => Some(r#"default, skip_serializing_if = "Maybe::is_absent""#),
        Wrapper::Option => Some(r#"skip_serializing_if = "Option::is_none""#),
        Wrapper::Bare if field.ty.is_list() => Some("default"),
        Wrapper::Bare => None,
    }
}

/// Returns the serde options of a field that a module of `doudou_rt::jackson` writes.
fn with_format(format: &str, field: &Field, wrapper: Wrapper) -> String {
    // serde requires a field with a module, even if it is an `Option`.
    let default = if wrapper == Wrapper::Option && !field.required { "default, " } else { "" };
    format!("{default}with = \"doudou_rt::jackson::{format}\"")
}

/// Returns the attribute of a value that is sent as text. It omits a name that the generator derives.
fn location(field: &Field, place: &str, separator: Option<char>, is_snake: bool) -> Option<String> {
    let name = renamed(field, "");
    let is_derived = field.wire == name
        && name.split('_').all(|word| !word.is_empty())
        && (is_snake && place != "header" || !name.contains('_'));
    let mut arguments = Vec::new();
    if !is_derived {
        arguments.push(format!("{:?}", field.wire));
    }
    if let Some(separator) = separator {
        arguments.push(format!("separator = \"{separator}\""));
    }

    if !arguments.is_empty() {
        attribute(place, &arguments)
    } else if place == "path" {
        None
    } else {
        Some(place.to_owned())
    }
}

/// Lists the rules of a type inside `wrapper`, including those of its items.
fn rules(ty: &Type, wrapper: Wrapper) -> Vec<String> {
    // The `inner` rules go into `inner(…)`, which applies them to the value in the wrapper.
    let is_inner = |rule: &String| wrapper == Wrapper::Maybe && ["email", "url"].contains(&&**rule);
    let (mut inner, mut outer): (Vec<_>, Vec<_>) = ty.rules.iter().cloned().partition(is_inner);
    if let Base::List(item) = &ty.base {
        let item_wrapper = if item.nullable { Wrapper::Option } else { Wrapper::Bare };
        let of_items = attribute("inner", &rules(item, item_wrapper));
        if wrapper == Wrapper::Bare {
            outer.extend(of_items);
        } else {
            inner.extend(of_items);
        }
    }
    outer.extend(attribute("inner", &inner));
    outer
}

fn literal(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), |text| format!("{text:?}"))
}
