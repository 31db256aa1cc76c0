//! Writes the code of a service for tables.

use doudou_build::syntax::identifier;
use doudou_ddl::parse::snake_case;
use doudou_schema::declared::Type;

use doudou_build::model::Service;
use doudou_build::tooling;

use super::handlers::{self, Handlers, Imports, Layout};
use super::resource::{Field, Resource, Role};
use crate::new::application::Files;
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

/// The second paragraph of the documentation of an implementation that forwards.
const FORWARDS: &str = "//!\n//! Each method calls a function in the module of its table. That keeps rebuilds short.\n\n";

/// Returns the crates that some code uses, each with its entry for Cargo.toml.
pub(super) fn crates(code: &str) -> Vec<(&'static str, String)> {
    // The ORM's code for a field with `local_time` reads the clock too.
    let uses_clock = ["Utc::now()", "Local::now()", ", local_time)"]
        .iter()
        .any(|snippet| code.contains(snippet));

    let mut used = Vec::new();
    for &(name, entry) in CRATES {
        if name == "chrono" && uses_clock {
            // This puts `clock` at the start of the list of features.
            used.push((name, entry.replace('[', "[\"clock\", ")));
        } else if code.contains(&format!(" {name}::")) || code.contains(&format!("<{name}::")) {
            used.push((name, entry.to_owned()));
        }
    }
    used
}

/// Returns the calls for the build script that declare the [`EXTERN_TYPES`] which the resources use,
/// except those that `script` has already.
pub(super) fn externs(resources: &[Resource], script: &str) -> String {
    let mut calls = String::new();
    for (ty, schema) in EXTERN_TYPES {
        let mut fields = resources.iter().flat_map(|resource| &resource.fields);
        if fields.any(|field| field.ty.contains(ty)) && !script.contains(ty) {
            calls += &format!("\n        .extern_type({ty:?}, doudou_build::ExternType::{schema})");
        }
    }
    calls
}

/// Generates the module with the requests of a table. `dao` is the path of the ORM's module, and
/// `visibility` that of the functions which the handlers call.
pub(super) fn requests(resource: &Resource, dao: &str, visibility: &str) -> String {
    let dao = format!("{dao}::{}", identifier(&snake_case(resource.ident())));
    let values = [("dao", &*dao), ("visibility", visibility)];
    let text = for_table(template!("tables/types.rs.in"), resource, &values);
    // Under this condition, the template imports `crate::domain`.
    if resource.has("domain") { text.replace("crate::domain::", "domain::") } else { text }
}

/// Generates the files of a new service for the tables.
pub(super) fn service(resources: &mut [Resource], names: &Names, layout: Layout) -> Files {
    if layout == Layout::FilePerTable {
        rename_taken_modules(resources, &names.module);
    }
    let resources = &*resources;

    // `Page<Tag>` has the schema name `PageTag`, and so would the struct of a table `page_tag`.
    let mut page = "Page".to_owned();
    while resources.iter().any(|resource| resource.ident().starts_with(&page)) {
        page += "Of";
    }

    // `doudou crud` fills the same templates with the names of an existing project.
    let has_versions = resources.iter().any(Resource::can_be_outdated);
    let outdated = if has_versions { outdated_variant(None) } else { String::new() };
    let shared = [
        ("App", "App"),
        ("Error", "ApiError"),
        ("Page", &page),
        ("Result", "Result"),
        ("case", ""),
        ("db", "db"),
        ("ignore", ""),
        ("outdated", &outdated),
        ("page", "page"),
        ("svc", "crate::svc"),
    ];
    let for_all_tables = |template| {
        resources.iter().map(|resource| for_table(template, resource, &shared)).collect::<String>()
    };

    // The declarations go into the module `svc` itself, so they need no path to it.
    let declarations =
        for_all_tables(template!("tables/declarations.rs.in")).replace(" crate::svc::", " ");
    let mut files = Files::new();
    let mut methods = String::new();
    let mut handler_modules = String::new();
    let page_path = format!("crate::svc::{page}");
    let imports = Imports {
        state: "super::App",
        svc: "crate::svc",
        page: &page_path,
        error: "crate::svc::ApiError",
    };
    for resource in resources {
        let module = &resource.module;
        let handlers = |values: &[(&str, &str)]| {
            Handlers(for_table(template!("tables/methods.rs.in"), resource, values))
        };
        let visibility = match layout {
            Layout::OneFile => {
                methods += &handlers(&shared).methods();
                "pub(crate)"
            }
            Layout::FilePerTable => {
                methods += &handlers(&shared).forwarders(module);
                handler_modules += &format!("mod {module};\n");
                // The first of two values for a key wins.
                let paths = [("Page", imports.page), ("Error", imports.error)];
                let file = handlers(&[&paths[..], &shared].concat()).file(&resource.name, &imports);
                files.insert(format!("src/{}/{module}.rs", names.module), file);
                // The requests can then move into a package of declarations as they are.
                "pub"
            }
        };
        files.insert(format!("src/svc/{module}.rs"), requests(resource, "crate::dao", visibility));
    }
    if layout == Layout::FilePerTable {
        handler_modules.insert_str(0, FORWARDS);
    }

    let values = [
        ("module", &*names.module),
        ("Service", &names.service),
        ("Page", &page),
        ("modules", &for_all_tables("pub mod @module@;\n")),
        ("declarations", &with_short_paths(&declarations)),
        ("shared", &shared_types(&shared, None)),
        ("paging", &fill(template!("tables/page.rs.in"), &shared)),
        ("handlers", &handler_modules),
        ("methods", &with_short_paths(&methods)),
        ("tests", &for_all_tables(template!("tables/test.rs.in"))),
        ("auth", ""),
        ("externs", &externs(resources, "")),
    ];

    let templates = [
        ("build.rs", template!("tables/build.rs.in")),
        ("src/svc.rs", template!("tables/svc.rs.in")),
        ("src/@module@.rs", template!("tables/app.rs.in")),
        ("tests/api.rs", template!("tables/tests.rs.in")),
    ];
    for (path, text) in templates {
        files.insert(fill(path, &values), fill(text, &values));
    }
    files
}

/// Renames the modules whose names the implementation needs for something else. `parent` is its own
/// module, whose name clippy refuses for a child.
fn rename_taken_modules(resources: &mut [Resource], parent: &str) {
    for index in 0..resources.len() {
        let mut module = resources[index].module.clone();
        if module != parent && !handlers::RESERVED.contains(&&*module) {
            continue;
        }
        while module == parent || resources.iter().any(|other| other.module == module) {
            module += "_table";
        }
        resources[index].module = module;
    }
}

/// Removes `crate::` before `domain` and `svc`, for a file that has these modules in scope.
fn with_short_paths(code: &str) -> String {
    code.replace("crate::domain::", "domain::").replace("crate::svc::", "svc::")
}

/// Fills a template for one table. A line such as `#if list !get` states the conditions for the
/// lines up to the next such line. `shared` has the values that don't depend on the table.
pub(super) fn for_table(template: &str, resource: &Resource, shared: &[(&str, &str)]) -> String {
    let text = fill(&select_sections(template, resource), shared);

    let rename = match &resource.case {
        Some(case) => format!(", rename_all = {case:?}"),
        None => String::new(),
    };
    let sample =
        list(resource.insertable().map(|field| format!("{}: Default::default()", field.ident)));
    let key = KeyCode::new(resource);
    let query = QueryCode::new(resource);
    fill(
        &text,
        &[
            // Unless `shared` has it, the methods inherit their access from the trait.
            ("access", ""),
            ("name", &resource.name),
            ("module", &resource.module),
            ("row", &resource.row),
            ("Row", resource.ident()),
            ("rename", &rename),
            ("sample", &sample),
            ("path", &key.path),
            ("parameters", &key.parameters),
            ("key", &key.of_parameters),
            ("key_of_row", &key.of_row),
            ("key_copies", &key.copies),
            ("unchanged", &unchanged(resource, &key)),
            ("filter_fields", &query.fields),
            ("filters", &query.filters),
            ("order_names", &query.order_names),
            ("orders", &query.orders),
            ("new_fields", &insert_fields(resource)),
            ("inserts", &insert_assignments(resource)),
            ("update_fields", &update_fields(resource)),
            ("updates", &update_assignments(resource)),
        ],
    )
}

/// Returns the start of a template, and each `#if` section whose conditions all hold for `resource`.
fn select_sections(template: &str, resource: &Resource) -> String {
    let mut sections = template.split("#if ");
    let mut text = sections.next().unwrap_or_default().to_owned();
    for section in sections {
        let Some((conditions, lines)) = section.split_once('\n') else { continue };
        if conditions.split(' ').all(|condition| resource.has(condition)) {
            text += lines;
        }
    }
    text
}

/// The code by which the methods name a row by its primary key.
struct KeyCode {
    /// The end of the route, such as `/{id}`.
    path: String,
    /// The declarations of the parameters, such as `id: u64`.
    parameters: String,
    /// The key for the ORM, built from these parameters. A key of several columns is a tuple.
    of_parameters: String,
    /// The arguments for these parameters, taken from a variable `row`.
    of_row: String,
    /// The arguments for these parameters, which leave them usable.
    copies: String,
    /// A condition for each column, built from these parameters.
    conditions: Vec<String>,
}

impl KeyCode {
    fn new(resource: &Resource) -> Self {
        let mut path = String::new();
        let mut parameters = Vec::new();
        let mut values = Vec::new();
        let mut copies = Vec::new();
        let mut conditions = Vec::new();
        for (index, field) in resource.key.iter().enumerate() {
            let name = key_parameter_name(field, index);
            path += &format!("/{{{name}}}");
            parameters.push(format!("{name}: {}", field.parameter_type()));
            let is_owned =
                field.is_binary() || matches!(field.column.ty, Type::Text | Type::Native);
            copies.push(if is_owned { format!("{name}.clone()") } else { name.clone() });
            let value = if field.is_binary() { format!("{name}.to_vec()") } else { name };
            conditions.push(format!("{}.eq({value})", field.constant()));
            values.push(value);
        }

        let of_parameters = match &values[..] {
            [only] => only.clone(),
            all => format!("({})", list(all)),
        };
        let of_row = list(resource.key.iter().map(key_argument));
        Self {
            path,
            parameters: list(parameters),
            of_parameters,
            of_row,
            copies: list(copies),
            conditions,
        }
    }
}

/// Returns the name of the parameter for the field at `index` in the primary key.
fn key_parameter_name(field: &Field, index: usize) -> String {
    // Numbered names avoid keys that aren't valid in a route, or that the handlers use otherwise.
    let is_taken = ["changed", "db", "row", "unchanged"].contains(&&*field.ident);
    let is_plain = field.ident.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if is_plain && !is_taken { field.ident.clone() } else { format!("key{}", index + 1) }
}

/// Returns the code that passes a key field of the variable `row` without moving it.
fn key_argument(field: &Field) -> String {
    match field.column.ty {
        Type::Text | Type::Native => format!("row.{}.clone()", field.access),
        _ if field.is_binary() => format!("row.{}.clone().into()", field.access),
        _ => format!("row.{}", field.access),
    }
}

/// The code by which a list request filters and sorts.
struct QueryCode {
    /// The request's field for each filter.
    fields: String,
    /// The calls that add these filters to a query.
    filters: String,
    /// The names that `order_by` accepts, for its doc comment.
    order_names: String,
    /// Each of these names with the order of its column.
    orders: String,
}

impl QueryCode {
    fn new(resource: &Resource) -> Self {
        let mut fields = String::new();
        let mut filters = String::new();
        let mut order_names = Vec::new();
        let mut orders = Vec::new();
        for field in &resource.fields {
            if !field.searchable || field.role == Role::Deleted {
                continue;
            }
            let ident = &field.ident;
            let constant = field.constant();

            fields += &format!("    pub {ident}: Option<{}>,\n", field.parameter_type());
            let borrow = if field.is_binary() { ".as_deref()" } else { "" };
            filters += &format!(".and({constant}.eq_some(self.{ident}{borrow}))");

            let order_name = resource.order_name(field);
            order_names.push(format!("`{order_name}`"));
            orders.push(format!("({order_name:?}, {constant}.asc())"));
        }
        Self { fields, filters, order_names: list(order_names), orders: list(orders) }
    }
}

/// Declares the fields of the request that adds a row.
fn insert_fields(resource: &Resource) -> String {
    resource.insertable().map(|field| field.declaration(field.in_insert())).collect()
}

/// Returns the values that an insert sets: the timestamps, and then the fields of the request.
fn insert_assignments(resource: &Resource) -> String {
    let mut assignments = Vec::new();
    // The later of two values for a column wins, so a caller can override a default.
    for field in &resource.fields {
        if field.role != Role::Ordinary || field.column.defaults_to_now() {
            assignments.extend(set_to_now(field));
        }
    }
    for field in resource.insertable() {
        assignments.push(field.assignment(field.in_insert()));
    }
    list(assignments)
}

/// Declares the fields of the request that updates a row.
fn update_fields(resource: &Resource) -> String {
    let mut declarations = String::new();
    for field in resource.changeable() {
        let presence = field.in_update();
        if presence.may_be_omitted() {
            declarations += "    /// If this is omitted, the stored value stays.\n";
        }
        declarations += &field.declaration(presence);
    }
    if let Some(version) = resource.version() {
        declarations +=
            "    /// The version that you have read. If the row has another, the update fails.\n";
        declarations += &version.declaration(version.in_update());
    }
    declarations
}

/// Returns the values that an update sets: the fields of the request, the version, and the timestamps.
fn update_assignments(resource: &Resource) -> String {
    let mut assignments = Vec::new();
    for field in resource.changeable() {
        assignments.push(field.assignment(field.in_update()));
    }
    if let Some(version @ Field { ident, column, .. }) = resource.version() {
        // NULL would stay NULL if it were increased.
        let next = format!("set(self.{ident}.unwrap_or(0).saturating_add(1))");
        let raise = if column.nullable { &next } else { "increase(1)" };
        assignments.push(format!("{}.{raise}", version.constant()));
    }
    for field in &resource.fields {
        if field.role == Role::Updated || field.column.is_touched() {
            assignments.extend(set_to_now(field));
        }
    }
    list(assignments)
}

/// Returns the condition that the row with a key still has the version of the request.
fn unchanged(resource: &Resource, key: &KeyCode) -> String {
    let Some(version) = resource.version() else { return String::new() };
    let comparison = if version.column.nullable { "is" } else { "eq" };
    let mut condition = format!("{}.{comparison}(self.{})", version.constant(), version.ident);
    for part in &key.conditions {
        condition += &format!(".and({part})");
    }
    condition
}

/// Returns the code that sets a column to the current time, or `None` if the methods don't do that.
fn set_to_now(field: &Field) -> Option<String> {
    let now = field.now.as_ref()?;
    Some(format!("{}.set({now})", field.constant()))
}

/// Returns the page and the error enum that all tables share. In a `service` with an envelope, the
/// variants get codes that it doesn't use yet.
pub(super) fn shared_types(values: &[(&str, &str)], service: Option<&Service>) -> String {
    const VARIANTS: [(&str, u16); 4] =
        [("NotFound", 404), ("Duplicate", 409), ("ForeignKey", 409), ("Invalid", 422)];

    let statuses = VARIANTS.map(|(_, status)| status);
    let arguments = match service.and_then(|service| tooling::unused_codes(service, statuses)) {
        Some(codes) => codes.map(|code| format!(", code = {code}")),
        None => Default::default(),
    };
    let mut values = values.to_vec();
    for ((name, _), argument) in VARIANTS.iter().zip(&arguments) {
        values.push((name, argument));
    }
    fill(template!("tables/shared.rs.in"), &values)
}

/// Returns the variant for an outdated version, to insert before another variant.
pub(super) fn outdated_variant(service: Option<&Service>) -> String {
    // The same run may have given the first codes of this status to the shared variants.
    let codes =
        service.and_then(|service| tooling::unused_codes(service, [404, 409, 409, 422, 409]));
    let argument = codes.map_or_default(|[.., code]| format!(", code = {code}"));
    format!(
        "#[error(\"the row has changed since it was read\")]\n    #[status(409{argument})]\n    \
         Outdated,\n\n    "
    )
}
