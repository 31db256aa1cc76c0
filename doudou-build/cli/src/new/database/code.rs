//! Writes the code of a service for tables.
//!
//! The service calls `Db::release` only if its structs match the tables exactly. They don't where
//! SQLite's column types or zero dates are approximated.

use doudou_ddl::emit::File;

use super::resource::{Field, Resource, base64_attribute};
use crate::new::contents::{Application, Files, sync_statement};
use crate::new::names::Names;
use crate::output::list;
use crate::template::{fill, template};

const CHECK_TABLES: &str = "
# Startup compares your tables with src/domain/, and changes none of them.
DB_SYNC=check
";

/// The crates that column types may need.
const CRATES: &[(&str, &str)] = &[
    ("bigdecimal", r#"{ version = "0.4", features = ["serde"] }"#),
    ("chrono", r#"{ version = "0.4", default-features = false, features = ["serde"] }"#),
    ("rust_decimal", r#"{ version = "1", default-features = false, features = ["serde"] }"#),
    ("serde_json", r#""1""#),
    ("uuid", r#"{ version = "1", features = ["serde"] }"#),
];

/// The column types that the generator doesn't know, with their schemas.
const EXTERN_TYPES: &[(&str, &str)] = &[
    ("bigdecimal::BigDecimal", r#"string().with_format("decimal")"#),
    (
        "chrono::TimeDelta",
        r##"schema(r#"{"description": "Seconds and nanoseconds", "type": "array",
                    "items": {"type": "integer"}, "minItems": 2, "maxItems": 2}"#)"##,
    ),
];

/// Generates the application that serves the tables. `difference` says how the structs differ from
/// the tables, if they do.
pub(super) fn application(
    resources: &[Resource],
    structs: &[File],
    url: &str,
    mut features: Vec<&'static str>,
    difference: Option<&str>,
    names: &Names,
) -> Application {
    let mut files: Files = structs
        .iter()
        .map(|it| (format!("src/domain/{}", it.name), with_serde(it, resources)))
        .collect();
    let [mut modules, mut declarations, mut methods, mut tests] = [const { String::new() }; 4];
    // `Page<Tag>` has the schema name `PageTag`, and so would the struct of a table `page_tag`.
    let mut page = "Page".to_owned();
    while resources.iter().any(|it| it.row.starts_with(&page)) {
        page += "Of";
    }
    for resource in resources {
        let write = |template| for_table(template, resource, &page);
        files.insert(
            format!("src/svc/{}.rs", resource.module),
            write(template!("tables/types.rs.in")),
        );
        modules += &format!("pub mod {};\n", resource.module);
        declarations += &write(template!("tables/declarations.rs.in"));
        methods += &write(template!("tables/methods.rs.in"));
        tests += &write(template!("tables/test.rs.in"));
    }
    let has_type =
        |ty: &str| resources.iter().flat_map(|it| &it.fields).any(|field| field.ty.contains(ty));
    let externs: String = EXTERN_TYPES
        .iter()
        .filter(|(ty, _)| has_type(ty))
        .map(|(ty, schema)| {
            format!("\n        .extern_type({ty:?}, doudou_build::ExternType::{schema})")
        })
        .collect();
    let values = [
        ("module", &*names.module),
        ("Service", &names.service),
        ("Page", &page),
        ("modules", &modules),
        ("declarations", &declarations),
        ("methods", &methods),
        ("tests", &tests),
        ("externs", &externs),
    ];
    for (path, text) in [
        ("build.rs", template!("tables/build.rs.in")),
        ("src/svc.rs", template!("tables/svc.rs.in")),
        ("src/@module@.rs", template!("tables/app.rs.in")),
        ("tests/api.rs", template!("tables/tests.rs.in")),
    ] {
        files.insert(fill(path, &values), fill(text, &values));
    }
    if difference.is_none() {
        files.insert(".env.prod".into(), CHECK_TABLES.to_owned());
    }
    // Single quotes prevent the expansion of `$`.
    files.insert(".env.local".into(), format!("DATABASE_URL='{}'\n", url.replace('\'', "%27")));

    let imports = |name: &str| {
        structs
            .iter()
            .any(|it| it.text.lines().any(|line| line.starts_with(&format!("use {name}::"))))
    };
    let needed = CRATES.iter().filter(|(name, _)| imports(name));
    features.extend(imports("bigdecimal").then_some("bigdecimal"));
    Application {
        files,
        dependencies: needed.map(|(name, source)| format!("{name} = {source}\n")).collect(),
        features,
        settings: [template!("tables/env"), difference.map_or(CHECK_TABLES, |_| "")].concat(),
        sync: difference.map_or_else(
            || sync_statement(names),
            |difference| format!("// No `db.release`: the structs {difference}."),
        ),
    }
}

/// Replaces the sqlx derives of an emitted file, so that its types can be sent to callers.
fn with_serde(file: &File, resources: &[Resource]) -> String {
    const SERDE: &str = "serde::Serialize, serde::Deserialize";
    let (mut result, mut in_enum) = (String::new(), false);
    let served = resources.iter().filter(|resource| resource.file == file.name);
    let secrets = Vec::from_iter(
        served.flat_map(Resource::secrets).map(|field| format!("    pub {}:", field.ident)),
    );
    for line in file.text.split_inclusive('\n').filter(|line| !line.starts_with("use sqlx::")) {
        if line.starts_with("#[derive(") {
            in_enum = line.contains("sqlx::Type");
            result += &line
                .replace("FromRow", SERDE)
                .replace("sqlx::Type", &format!("{SERDE}, doudou_rt::db::Value"));
            continue;
        }
        // Callers see the labels of an enum as the database spells them.
        if in_enum && line.starts_with("    #[sqlx(rename") {
            result += &line.replacen("sqlx", "serde", 1);
        }
        if secrets.iter().any(|start| line.starts_with(start)) {
            result += "    #[serde(skip)]\n";
        } else if line.starts_with("    pub ")
            && line.contains("Vec<u8>")
            && !line.contains("Vec<Vec<")
        {
            result += &base64_attribute(line.contains("Option<"));
        }
        result += line;
    }
    result
}

/// Fills a template for one table. The part after `@update@` needs a column that can change.
fn for_table(template: &str, resource: &Resource, page: &str) -> String {
    let (always, update) = template.split_once("@update@").unwrap_or((template, ""));
    let update = if resource.changeable().next().is_some() { update } else { "" };
    let searchable = || resource.fields.iter().filter(|field| field.searchable);
    let has_default = |field: &Field| field.column.nullable || field.column.default.is_some();
    let call =
        |field: &Field, method| format!("{}.{method}(self.{})", field.constant(), field.ident);

    // Numbered names avoid keys that aren't valid in a route, or that collide with the body.
    let key = resource.key.iter().zip(1..).map(|(field, number)| {
        let is_plain = field.ident.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if is_plain && field.ident != "row" { field.ident.clone() } else { format!("key{number}") }
    });
    let key: Vec<String> = key.collect();
    let of_row = |it: &Field| match &*it.ty {
        "String" => format!("row.{}.clone()", it.ident),
        _ if it.is_binary() => format!("row.{}.clone().into()", it.ident),
        _ => format!("row.{}", it.ident),
    };
    let values = list(
        key.iter()
            .zip(&resource.key)
            .map(|(name, it)| format!("{name}{}", if it.is_binary() { ".to_vec()" } else { "" })),
    );
    let filter_field =
        |it: &Field| format!("    pub {}: Option<{}>,\n", it.ident, it.parameter_type());
    let filter = |it: &Field| {
        let borrow = if it.is_binary() { ".as_deref()" } else { "" };
        format!(".and({}.eq_some(self.{}{borrow}))", it.constant(), it.ident)
    };
    let assignment = |it: &Field| call(it, if it.may_stay() { "set_some" } else { "set" });
    fill(
        &[always, update].concat(),
        &[
            ("name", &resource.name),
            ("module", &resource.module),
            ("Page", page),
            ("dao", &resource.dao),
            ("Row", &resource.row),
            ("path", &key.iter().map(|name| format!("/{{{name}}}")).collect::<String>()),
            (
                "parameters",
                &list(
                    key.iter()
                        .zip(&resource.key)
                        .map(|(name, it)| format!("{name}: {}", it.parameter_type())),
                ),
            ),
            ("key", &if key.len() == 1 { values } else { format!("({values})") }),
            ("key_of_row", &list(resource.key.iter().map(of_row))),
            ("filter_fields", &searchable().map(filter_field).collect::<String>()),
            ("filters", &searchable().map(filter).collect::<String>()),
            ("order_names", &list(searchable().map(|it| format!("`{}`", it.wire_name())))),
            (
                "orders",
                &list(
                    searchable()
                        .map(|it| format!("({:?}, {}.asc())", it.wire_name(), it.constant())),
                ),
            ),
            (
                "new_fields",
                &resource
                    .insertable()
                    .map(|it| it.declaration(has_default(it)))
                    .collect::<String>(),
            ),
            (
                "inserts",
                &list(
                    resource
                        .insertable()
                        .map(|it| call(it, if has_default(it) { "set_some" } else { "set" })),
                ),
            ),
            (
                "update_fields",
                &resource.changeable().map(Field::update_declaration).collect::<String>(),
            ),
            ("updates", &list(resource.changeable().map(assignment))),
        ],
    )
}
