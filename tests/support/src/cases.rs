//! The builder of each golden case in `tests/http/cases`, for build scripts and tests.

/// Returns the builder with the options of a case.
pub fn builder(cases: &std::path::Path, name: &str) -> doudou_build::Builder {
    let builder =
        doudou_build::configure().root(cases).module(format!("crate::cases::{name}::svc"));
    let mocked = [
        "docs",
        "envelope",
        "kitchen_sink",
        "modules",
        "names",
        "ordinary",
        "places",
        "readme",
        "requests",
        "responses",
        "results",
        "scalars",
        "taken_names",
        "types",
    ];
    let builder = builder.mock(mocked.contains(&name));
    match name {
        "snake_case" => builder
            .case(doudou_build::Case::Snake)
            .route_style(doudou_build::RouteStyle::Method)
            .type_attribute("SnakesClient", "#[doc(alias = \"snakes\")]"),
        "external" => builder.extern_type(
            "crate::cases::external::svc::Color",
            doudou_build::ExternType::string().with_pattern("^#[0-9a-f]{2}$"),
        ),
        "ordinary" => builder
            .extern_type("id!", doudou_build::ExternType::string().with_format("uuid"))
            .extern_type(
                "crate::cases::ordinary::ids::RoomNumber",
                doudou_build::ExternType::schema(
                    r#"{"type": "integer", "format": "int32", "minimum": 0, "maximum": 65535}"#,
                ),
            ),
        "bad_examples" => {
            builder.extern_type("elsewhere::Told", doudou_build::ExternType::schema("{\"type\": "))
        }
        "bad_silent" => builder.extern_type(
            "crate::cases::bad_silent::svc::Word",
            doudou_build::ExternType::string().with_pattern("*.txt"),
        ),
        "types" => builder.extern_type(
            "std::net::Ipv4Addr",
            doudou_build::ExternType::string().with_format("ipv4"),
        ),
        // These have one-way fields, which a generated client could not use.
        "names" | "one_way" | "serde_names" => builder.client(false),
        "yaml" => builder.yaml(true),
        "bad_changes" => builder.compatible_with("bad_changes/before.json"),
        _ => builder,
    }
}
