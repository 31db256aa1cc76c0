//! Writes the code of a service for tables.

use doudou_build::syntax::identifier;
use doudou_ddl::parse::snake_case;
use doudou_schema::declared::Type;

use super::resource::{Field, Resource, Role};
use crate::new::contents::Files;
use crate::new::names::Names;
use crate::output::list;
use crate::template::{fill, template};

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

/// Returns the crates that some code uses, each with its entry for Cargo.toml.
pub(super) fn crates(code: &str) -> Vec<(&'static str, String)> {
    let uses_clock = ["Utc::now()", "Local::now()", ", local_time)"]
        .iter()
        .any(|snippet| code.contains(snippet));
    let entry = |&(name, entry): &(&'static str, &str)| match name {
        "chrono" if uses_clock => Some((name, entry.replace('[', "[\"clock\", "))),
        _ => [" ", "<"]
            .iter()
            .any(|before| code.contains(&format!("{before}{name}::")))
            .then(|| (name, entry.to_owned())),
    };
    CRATES.iter().filter_map(entry).collect()
}

/// Returns the calls that declare the unknown column types, except those that `script` has.
pub(super) fn externs(resources: &[Resource], script: &str) -> String {
    let has_type = |ty: &str| {
        resources.iter().flat_map(|resource| &resource.fields).any(|field| field.ty.contains(ty))
    };
    EXTERN_TYPES
        .iter()
        .filter(|(ty, _)| has_type(ty) && !script.contains(ty))
        .map(|(ty, schema)| {
            format!("\n        .extern_type({ty:?}, doudou_build::ExternType::{schema})")
        })
        .collect()
}

/// Generates the module with the requests of a table. `dao` is the path of the ORM's module.
pub(super) fn requests(resource: &Resource, dao: &str) -> String {
    let dao = format!("{dao}::{}", identifier(&snake_case(resource.ident())));
    let text = for_table(template!("tables/types.rs.in"), resource, &[("dao", &dao)]);
    if resource.has("domain") { text.replace("crate::domain::", "domain::") } else { text }
}

/// Generates the files of a new service for the tables.
pub(super) fn service(resources: &[Resource], names: &Names) -> Files {
    // `Page<Tag>` has the schema name `PageTag`, and so would the struct of a table `page_tag`.
    let mut page = "Page".to_owned();
    while resources.iter().any(|resource| resource.ident().starts_with(&page)) {
        page += "Of";
    }
    let shared = [
        ("App", "App"),
        ("Error", "ApiError"),
        ("Page", &page),
        ("Result", "Result"),
        ("case", ""),
        ("db", "db"),
        ("ignore", ""),
        ("page", "page"),
        ("svc", "crate::svc"),
    ];
    let all = |template| {
        resources.iter().map(|resource| for_table(template, resource, &shared)).collect::<String>()
    };
    let declarations = all(template!("tables/declarations.rs.in")).replace(" crate::svc::", " ");
    let imported =
        |code: String| code.replace("crate::domain::", "domain::").replace("crate::svc::", "svc::");
    let values = [
        ("module", &*names.module),
        ("Service", &names.service),
        ("Page", &page),
        ("modules", &all("pub mod @module@;\n")),
        ("declarations", &imported(declarations)),
        ("shared", &fill(template!("tables/shared.rs.in"), &shared)),
        ("paging", &fill(template!("tables/page.rs.in"), &shared)),
        ("methods", &imported(all(template!("tables/methods.rs.in")))),
        ("tests", &all(template!("tables/test.rs.in"))),
        ("auth", ""),
        ("externs", &externs(resources, "")),
    ];
    let files = [
        ("build.rs", template!("tables/build.rs.in")),
        ("src/svc.rs", template!("tables/svc.rs.in")),
        ("src/@module@.rs", template!("tables/app.rs.in")),
        ("tests/api.rs", template!("tables/tests.rs.in")),
    ];
    let modules = resources.iter().map(|resource| {
        (format!("src/svc/{}.rs", resource.module), requests(resource, "crate::dao"))
    });
    modules.chain(files.map(|(path, text)| (fill(path, &values), fill(text, &values)))).collect()
}

/// Fills a template for one table. A line such as `#if list !get` states the conditions for the
/// lines up to the next such line.
pub(super) fn for_table(template: &str, resource: &Resource, shared: &[(&str, &str)]) -> String {
    let mut sections = template.split("#if ");
    let mut text = sections.next().unwrap_or_default().to_owned();
    for (conditions, lines) in sections.filter_map(|section| section.split_once('\n')) {
        text.extend(conditions.split(' ').all(|part| resource.has(part)).then_some(lines));
    }
    let searchable =
        || resource.fields.iter().filter(|field| field.searchable && field.role != Role::Deleted);
    let stamp = |field: &Field| Some(format!("{}.set({})", field.constant(), field.now.as_ref()?));
    // The later of two values for a column wins, so a caller can override a default.
    let initial = resource.fields.iter().filter_map(|field| match field.role {
        Role::Ordinary if !field.column.defaults_to_now() => None,
        _ => stamp(field),
    });
    let touched = resource
        .fields
        .iter()
        .filter(|field| field.role == Role::Updated || field.column.is_touched());
    let inserted = resource.insertable().map(|field| field.assignment(field.in_insert()));

    // Numbered names avoid keys that aren't valid in a route, or that collide with the body.
    let key = resource.key.iter().zip(1..).map(|(field, number)| {
        let is_plain = field.ident.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if is_plain && field.ident != "row" { field.ident.clone() } else { format!("key{number}") }
    });
    let key: Vec<String> = key.collect();
    let of_row = |field: &Field| match field.column.ty {
        Type::Text | Type::Native => format!("row.{}.clone()", field.access),
        _ if field.is_binary() => format!("row.{}.clone().into()", field.access),
        _ => format!("row.{}", field.access),
    };
    let values = list(key.iter().zip(&resource.key).map(|(name, field)| {
        format!("{name}{}", if field.is_binary() { ".to_vec()" } else { "" })
    }));
    let filter_field =
        |field: &Field| format!("    pub {}: Option<{}>,\n", field.ident, field.parameter_type());
    let filter = |field: &Field| {
        let borrow = if field.is_binary() { ".as_deref()" } else { "" };
        format!(".and({}.eq_some(self.{}{borrow}))", field.constant(), field.ident)
    };
    let assignment = |field: &Field| field.assignment(field.in_update());
    let update_field = |field: &Field| {
        const STAYS: &str = "    /// If this is omitted, the stored value stays.\n";
        let docs = if field.in_update().may_be_omitted() { STAYS } else { "" };
        format!("{docs}{}", field.declaration(field.in_update()))
    };
    fill(
        &fill(&text, shared),
        &[
            ("name", &resource.name),
            ("module", &resource.module),
            ("row", &resource.row),
            ("Row", resource.ident()),
            (
                "rename",
                &resource
                    .case
                    .iter()
                    .map(|case| format!(", rename_all = {case:?}"))
                    .collect::<String>(),
            ),
            (
                "sample",
                &list(
                    resource
                        .insertable()
                        .map(|field| format!("{}: Default::default()", field.ident)),
                ),
            ),
            ("path", &key.iter().map(|name| format!("/{{{name}}}")).collect::<String>()),
            (
                "parameters",
                &list(
                    key.iter()
                        .zip(&resource.key)
                        .map(|(name, field)| format!("{name}: {}", field.parameter_type())),
                ),
            ),
            ("key", &if key.len() == 1 { values } else { format!("({values})") }),
            ("key_of_row", &list(resource.key.iter().map(of_row))),
            ("filter_fields", &searchable().map(filter_field).collect::<String>()),
            ("filters", &searchable().map(filter).collect::<String>()),
            (
                "order_names",
                &list(searchable().map(|field| format!("`{}`", resource.order_name(field)))),
            ),
            (
                "orders",
                &list(searchable().map(|field| {
                    format!("({:?}, {}.asc())", resource.order_name(field), field.constant())
                })),
            ),
            (
                "new_fields",
                &resource
                    .insertable()
                    .map(|field| field.declaration(field.in_insert()))
                    .collect::<String>(),
            ),
            ("inserts", &list(initial.chain(inserted))),
            ("update_fields", &resource.changeable().map(update_field).collect::<String>()),
            (
                "updates",
                &list(resource.changeable().map(assignment).chain(touched.filter_map(stamp))),
            ),
        ],
    )
}
