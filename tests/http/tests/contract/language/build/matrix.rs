//! Generates a service, an implementation and calls for the accepted cells of the matrix.

use super::table::{Row, rows};

/// Returns the service with its implementation, and a block that calls it.
pub(super) fn generate() -> (String, String) {
    let mut code = GeneratedCode::default();
    for (number, row) in rows().iter().enumerate() {
        // Locations that fit into one request share a method, which saves compile time.
        let (bodies, shared): (Vec<_>, Vec<_>) =
            row.locations(true).into_iter().partition(|name| ["part", "body"].contains(name));
        for locations in
            bodies.chunks(1).chain([&shared[..]]).filter(|locations| !locations.is_empty())
        {
            code.push(&format!("{}_{number}", locations[0]), row, locations);
        }
    }
    let GeneratedCode { declarations, definitions, calls } = code;
    let service = format!(
        "#[doudou_rt::service]\npub trait Matrix {{\n{declarations}}}\n\
         pub struct Echo;\nimpl Matrix for Echo {{\n{definitions}}}\n"
    );
    (service, format!("{{\n{calls}}}"))
}

#[derive(Default)]
struct GeneratedCode {
    declarations: String,
    definitions: String,
    calls: String,
}

impl GeneratedCode {
    /// Adds a method that checks that all its arguments are equal and returns the value.
    fn push(&mut self, name: &str, row: &Row, locations: &[&str]) {
        let ty = &row.ty;
        let [mut declared, mut defined, mut values, mut arguments] = [const { String::new() }; 4];
        for &location in locations.iter().filter(|location| **location != "reply") {
            declared += &format!(", {}", row.parameter(location));
            let (parameter, argument) = match location {
                "field" => {
                    (format!("Field {{ field }}: Field<{ty}>"), "Field { field: parse(json) }")
                }
                "part" => {
                    (format!("_: Option<doudou_rt::Upload>, part: {ty}"), "None, parse(json)")
                }
                _ => (format!("{location}: {ty}"), "parse(json)"),
            };
            defined += &format!(", {parameter}");
            values += &format!("&{location}, ");
            arguments += &format!("{argument}, ");
        }
        let value = match locations[0] {
            "reply" => format!("crate::language::matrix::parse({:?})", row.valid[0]),
            first => first.to_owned(),
        };
        let (output, result) = if locations.contains(&"reply") {
            (format!("Reply<{ty}>"), format!("Reply {{ value: {value} }}"))
        } else {
            (ty.clone(), value)
        };
        let path = if locations.contains(&"path") { "/{in_path}" } else { "" };
        self.declarations += &format!(
            "#[post(\"/{name}{path}\")] async fn {name}(&self{declared}) -> Result<{output}>;\n"
        );
        self.definitions += &format!(
            "async fn {name}(&self{defined}) -> Result<{output}> {{ \
             crate::language::matrix::assert_all_equal(&[{values}]); Ok({result}) }}\n"
        );
        self.calls += &format!(
            "Cell {{ ty: {ty:?}, locations: &{locations:?}, valid: &{:?}, invalid: {:?}, \
             scalar_parts: {} }}.check(show::<{ty}>, &|json| run(client.{name}({arguments})));\n",
            row.valid,
            row.invalid,
            row.locations(true).contains(&"form"),
        );
    }
}
