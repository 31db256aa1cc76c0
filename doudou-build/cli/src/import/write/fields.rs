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

/// Returns a field's name on the wire under one of serde's `rename_all` rules, or under none.
pub(super) fn renamed(field: &Field, rule: &str) -> String {
    let name = field.name.trim_start_matches("r#");
    let word = |(index, word): (usize, &str)| {
        let mut word = word.to_owned();
        let first = word.get_mut(..1).filter(|_| index > 0 || rule == "PascalCase");
        first.into_iter().for_each(str::make_ascii_uppercase);
        word
    };
    if rule.is_empty() { name.to_owned() } else { name.split('_').enumerate().map(word).collect() }
}

/// Returns an attribute with arguments, or `None` if there are none.
pub(super) fn attribute(name: &str, arguments: &[String]) -> Option<String> {
    (!arguments.is_empty()).then(|| format!("{name}({})", arguments.join(", ")))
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

    /// Returns `Option`, `Maybe` or an empty text.
    pub(super) fn wrapper(&self, field: &Field, owner: Option<usize>) -> &'static str {
        let is_optional = !field.required && self.default(field, owner).is_none();
        let in_request = owner.is_some_and(|id| self.usage.in_requests.contains(&id));
        match field.place {
            Place::Json if is_optional && self.writes_null(field) => "Option",
            Place::Json if is_optional && in_request && (field.ty.nullable || field.ty.is(ANY)) => {
                "Maybe"
            }
            Place::Text(..) | Place::QueryField | Place::Part
                if field.ty.is_list() && !field.ty.nullable =>
            {
                ""
            }
            _ if is_optional || field.ty.nullable => "Option",
            _ => "",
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
        is_plain || !self.wrapper(field, owner).is_empty()
    }

    /// Returns the lines of a parameter's doc comment.
    pub(in crate::import) fn parameter_docs(&self, parameter: &Field) -> Vec<String> {
        let lines = super::docs::lines(&self.field(parameter, None, "", "").docs);
        lines.iter().map(|line| format!(" {line}")).collect()
    }

    /// Returns a field's default as an expression, if the server applies it.
    fn default(&self, field: &Field, owner: Option<usize>) -> Option<String> {
        let is_applied = owner.filter(|_| field.place != Place::QueryField).is_none_or(|id| {
            self.usage.in_requests.contains(&id) && !self.usage.in_patches.contains(&id)
        });
        if !(is_applied && self.is_service()) || field.required || field.ty.nullable || field.boxed
        {
            return None;
        }
        // The generator checks a default against the rules only on a parameter.
        let default = field.default.as_ref();
        self.expression(
            default.filter(|default| owner.is_none() || satisfies(default, &field.ty))?,
            &field.ty,
        )
    }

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
                (start..start + (1 << bits))
                    .contains(&number.as_i128()?)
                    .then(|| number.to_string())
            }
            (Base::Named(id), _) => {
                let ty = Some(&self.api.types[*id])
                    .filter(|declared| matches!(declared.kind, Kind::Strings | Kind::Numbers))?;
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
        let mut written =
            Written { ty: self.base(&field.ty), docs: field.docs.clone(), ..Written::default() };
        for outer in
            [if field.boxed { "Box" } else { "" }, wrapper].iter().filter(|outer| !outer.is_empty())
        {
            written.ty = format!("{outer}<{}>", written.ty);
        }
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
                serde.extend(
                    self.is_tolerant.then(|| {
                        "skip_serializing_if = \"imported::is_counting_typed\"".to_owned()
                    }),
                );
            }
            Place::Json | Place::QueryField => {
                serde.extend(
                    (renamed(field, rule) != field.wire)
                        .then(|| format!("rename = {:?}", field.wire)),
                );
                if !self.writes_null(field) {
                    serde.extend(absence(field, wrapper).map(str::to_owned));
                }
                match field.ty.item_format().filter(|_| field.place == Place::Json) {
                    Some(format) => serde.push(with_format(format, field, wrapper)),
                    None => serde.extend(self.tolerance(field, owner, wrapper)),
                }
                if let Some(only) = field
                    .constant
                    .filter(|_| owner.is_some_and(|id| self.usage.untagged.contains(&id)))
                {
                    serde.push(format!(
                        "deserialize_with = \"doudou_rt::imported::constant::<{only}, _>\""
                    ));
                    written.attributes.push("schema(as = \"bool\")".to_owned());
                }
            }
        }
        match (self.default(field, owner), owner, &field.default) {
            (Some(_), None, Some(value)) => {
                written.attributes.push(format!("default({})", literal(value)));
            }
            (Some(zero), ..) if ["false", "0", "0.0", "\"\".to_owned()"].contains(&&*zero) => {
                serde.push("default".to_owned());
            }
            (Some(expression), Some(id), _) => {
                let prefix = if variant.is_empty() {
                    "default".to_owned()
                } else {
                    snake(variant) + "_default"
                };
                let name = format!("{prefix}_{}", renamed(field, ""));
                let name = format!("{}_{name}", snake(&self.api.types[id].name));
                serde.push(format!("default = {name:?}"));
                written.function =
                    Some(format!("\nfn {name}() -> {} {{\n    {expression}\n}}", written.ty));
            }
            (_, _, Some(value)) if !field.required => {
                written.docs += &format!("\n\nDefault: `{value}`.");
            }
            _ => {}
        }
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

    fn add_checks(&self, field: &Field, owner: Option<usize>, attributes: &mut Vec<String>) {
        let wrapper = self.wrapper(field, owner);
        if field.place == Place::Json && wrapper == "Option" && !field.name.is_empty() {
            if field.required {
                attributes.push("schema(required)".to_owned());
            } else if !field.ty.nullable && !field.ty.is(ANY) {
                attributes.push("schema(nullable = false)".to_owned());
            }
        }
        let mut rules = rules(&field.ty, wrapper);
        let has_rules =
            |id: Option<usize>| id.is_some_and(|id| self.usage.with_rules.contains(&id));
        rules.extend(
            (has_rules(owner) && has_rules(field.ty.declared())).then(|| "dive".to_owned()),
        );
        attributes.extend(attribute("garde", &rules));
        let fits = |example: &&Value| {
            self.expression(example, &field.ty).is_some() && satisfies(example, &field.ty)
        };
        attributes.extend(
            field
                .example
                .as_ref()
                .filter(fits)
                .map(|example| format!("example({})", literal(example))),
        );
    }
}

/// Whether a value certainly satisfies the rules of a type. Only bounds are evaluated.
fn satisfies(value: &Value, ty: &Type) -> bool {
    let size = value.as_f64().or_else(|| Some(value.as_str()?.chars().count() as f64));
    ty.rules.iter().all(|rule| {
        let bound = |name| rule.split_once(name)?.1.split([',', ')']).next()?.parse::<f64>().ok();
        (rule.starts_with("range") || rule.starts_with("length"))
            && size >= bound("min = ")
            && bound("max = ").is_none_or(|max| size <= Some(max))
    })
}

/// Returns the serde options for an optional field.
fn absence(field: &Field, wrapper: &str) -> Option<&'static str> {
    match wrapper {
        _ if field.required => None,
        "Maybe" => Some(r#"default, skip_serializing_if = "Maybe::is_absent""#),
        "Option" => Some(r#"skip_serializing_if = "Option::is_none""#),
        _ => field.ty.is_list().then_some("default"),
    }
}

/// Returns the serde options of a field that a module of `doudou_rt::jackson` writes.
fn with_format(format: &str, field: &Field, wrapper: &str) -> String {
    // serde requires a field with a module, even if it is an `Option`.
    let default = if wrapper == "Option" && !field.required { "default, " } else { "" };
    format!("{default}with = \"doudou_rt::jackson::{format}\"")
}

/// Returns the attribute of a value that is sent as text. It omits a name that the generator derives.
fn location(field: &Field, place: &str, separator: Option<char>, is_snake: bool) -> Option<String> {
    let name = renamed(field, "");
    let is_derived = field.wire == name
        && name.split('_').all(|word| !word.is_empty())
        && (is_snake && place != "header" || !name.contains('_'));
    let mut arguments: Vec<_> =
        (!is_derived).then(|| format!("{:?}", field.wire)).into_iter().collect();
    arguments.extend(separator.map(|separator| format!("separator = \"{separator}\"")));
    attribute(place, &arguments).or_else(|| (place != "path").then(|| place.to_owned()))
}

/// Lists the rules of a type inside `wrapper`, including those of its items.
fn rules(ty: &Type, wrapper: &str) -> Vec<String> {
    let is_inner = |rule: &String| wrapper == "Maybe" && ["email", "url"].contains(&&**rule);
    let (mut inner, mut own): (Vec<_>, Vec<_>) = ty.rules.iter().cloned().partition(is_inner);
    if let Base::List(item) = &ty.base {
        let of_items = attribute("inner", &rules(item, if item.nullable { "Option" } else { "" }));
        if wrapper.is_empty() { &mut own } else { &mut inner }.extend(of_items);
    }
    own.extend(attribute("inner", &inner));
    own
}

fn literal(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), |text| format!("{text:?}"))
}
