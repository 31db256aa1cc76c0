//! Services that grow in one respect, for finding superlinear work in the generator.

/// A service in which each part between `«` and `»` is repeated. There, `§` is the number of the
/// repetition and `¶` the next number. Outside, `§` is the count. `@` stands for serde's derives.
#[derive(Debug)]
pub struct Dimension {
    /// The things that the service has many of.
    pub name: &'static str,
    /// A part of the error that the service must cause. Empty for a valid service.
    pub error: &'static str,
    methods: &'static str,
    items: &'static str,
}

/// Describes a service without errors by the body of its trait and the items after it.
#[must_use]
pub const fn valid(name: &'static str, methods: &'static str, items: &'static str) -> Dimension {
    Dimension { name, error: "", methods, items }
}

const ONE_TYPE: &str = "async fn post_a(&self, a: T0) -> Result<T0>;";
const EACH_TYPE: &str = "«async fn post_a§(&self, a: T§) -> Result<()>;»";

/// The ways in which a service can grow.
pub const DIMENSIONS: &[Dimension] = &[
    valid(
        "methods",
        r#"«#[get("/a/{id}/b§")] #[tag("t§")] #[security(api_key(header = "k§"))]
            async fn a§(&self, id: u8) -> Result<Reply>;»"#,
        "pub struct Reply { #[header] pub age: u8 }",
    ),
    valid(
        "parameters",
        r#"#[post("/a")] async fn a(&self, file: doudou_rt::Upload,
            «#[query] q§: u8, #[header] h§: u8, p§: T,») -> Result<()>;"#,
        "@ pub struct T {}",
    ),
    valid(
        "response headers",
        "async fn a(&self) -> Result<T>;",
        "pub struct T { «#[header] pub h§: u8,» }",
    ),
    valid(
        "fields",
        ONE_TYPE,
        r#"@ #[derive(garde::Validate)] #[serde(deny_unknown_fields)] #[example({«"f§": 1,» "z": 1})]
            pub struct T0 { «#[garde(range(min = 1))] pub f§: u8,» #[garde(skip)] pub z: u8 }"#,
    ),
    valid(
        "variants",
        ONE_TYPE,
        r#"@ pub enum T0 { A(Tagged), B(Untagged), «U§, V§(u8),» }
            @ #[serde(tag = "t")] pub enum Tagged { «V§ { f: u8 },» }
            @ #[serde(untagged)] pub enum Untagged { «V§ { f§: u8 },» }"#,
    ),
    valid(
        "nested types",
        "«async fn get_a§(&self) -> Result<T§>;»",
        "@ pub struct T0 {} «@ pub struct T¶ { pub f: T§ }»",
    ),
    valid(
        "generic types",
        ONE_TYPE,
        "@ pub struct Page<T> { pub f: T } «@ pub struct T§ { pub f: Page<T¶> }» @ pub struct T§ {}",
    ),
    valid(
        "error enums",
        "«async fn a§(&self) -> Result<(), E§>;»",
        "«#[derive(Debug)] pub enum E§ { #[status(404)] A } impl std::fmt::Display for E§ {}»",
    ),
    valid(
        "error variants",
        "async fn a(&self) -> Result<(), E>;",
        "#[derive(thiserror::Error)] pub enum E { «#[status(404)] V§ { f§: u8 },» }",
    ),
    valid(
        "error bodies",
        "async fn a(&self) -> Result<(), E>;",
        "#[derive(thiserror::Error)] pub enum E { «#[status(409)] V§(#[body] T§),» }
            «@ pub struct T§ { pub f§: u8 }»",
    ),
    valid(
        "modules",
        "«async fn post_a§(&self, a: m§::T) -> Result<()>;»",
        "«pub mod m§ { @ pub struct T {} }»",
    ),
    valid(
        "glob imports",
        EACH_TYPE,
        "«pub use m§::*; mod m§ { use super::*; pub use inner::*; mod inner { @ pub struct T§ {} } }»",
    ),
    valid(
        "glob-exported modules",
        EACH_TYPE,
        "«pub use m§::*; mod m§ { pub use inner::*; pub mod inner { @ pub struct T§ {} } }»",
    ),
    valid(
        "re-exporting modules",
        "«async fn post_a§(&self, a: p§::T) -> Result<()>;»",
        "«pub mod p§ { pub use super::m§::*; } mod m§ { @ pub struct T {} }»",
    ),
    valid(
        "re-exports by name",
        "«async fn post_a§(&self, a: p§::T) -> Result<()>;»",
        "«pub mod p§ { pub use super::m§::T; } mod m§ { @ pub struct T {} }»",
    ),
    valid("renamed imports", EACH_TYPE, "«pub use m§::T as T§; mod m§ { @ pub struct T {} }»"),
    valid("chained aliases", EACH_TYPE, "«pub type T§ = T¶;» @ pub struct T§ {}"),
    valid(
        "chained error aliases",
        "«async fn a§(&self) -> Result<(), E§>;»",
        "#[derive(thiserror::Error)] pub enum E0 { #[status(404)] A } «pub type E¶ = E§;»",
    ),
    valid(
        "uses of a large enum",
        r#"async fn post_b(&self, b: T) -> Result<()>;
            «#[post("/a§/{p}")] async fn a§(&self, p: E, #[query] q: Vec<E>,
                #[header] h: Option<E>, #[body] b: E) -> Result<E>;»"#,
        r#"@ #[derive(Default)] pub enum E { «V§,» #[default] Z }
            @ pub struct T { «#[serde(default)] #[example("Z")] pub f§: E, pub o§: Option<E>,» }"#,
    ),
    valid(
        "uses of a large union",
        "«async fn post_a§(&self, a: Option<Tagged>) -> Result<Option<Untagged>>;»",
        r#"@ #[serde(tag = "t")] pub enum Tagged { «V§ { f: u8 },» }
            @ #[serde(untagged)] pub enum Untagged { «V§ { f§: u8 },» }"#,
    ),
    valid(
        "unions around a large union",
        EACH_TYPE,
        r"@ #[serde(untagged)] pub enum Inner { «V§ { f§: u8 },» }
            «@ #[serde(untagged)] pub enum T§ { A(Inner), B(u8) }»",
    ),
    valid(
        "uses of a large struct",
        "«async fn post_a§(&self, a: T) -> Result<Option<T>>;»",
        "@ pub struct T { «pub f§: u8,» }",
    ),
    Dimension { error: "unknown type", ..valid("unknown names", EACH_TYPE, "«pub struct U§;»") },
    Dimension {
        error: "is private",
        ..valid(
            "private types",
            "«async fn get_a§(&self) -> Result<m§::T§>;»",
            "«mod m§ { @ struct T§ {} }»",
        )
    },
    Dimension {
        error: "no finite value",
        ..valid(
            "endless types",
            EACH_TYPE,
            "«@ pub struct T§ { pub f: T¶ }» @ pub struct T§ { pub f: Box<T0>, pub g: std::rc::Rc<u8> }",
        )
    },
];

impl Dimension {
    /// Returns the text of `svc.rs` with `count` repetitions.
    #[must_use]
    pub fn service(&self, count: usize) -> String {
        let Self { methods, items, .. } = self;
        expand(&format!("#[doudou_rt::service] pub trait Many {{\n{methods}}}\n{items}"), 0..count)
    }

    /// Writes the service into `folder` and generates all outputs there.
    ///
    /// # Errors
    /// A file can't be written, or the generator's diagnostics aren't the expected ones.
    pub fn generate(&self, count: usize, folder: &std::path::Path) -> std::io::Result<()> {
        let out = folder.join("out");
        std::fs::create_dir_all(&out)?;
        std::fs::write(folder.join("svc.rs"), self.service(count))?;
        let builder =
            doudou_build::configure().root(folder).out_dir(out).mock(true).typescript("out/api.ts");
        let found = builder
            .try_compile("svc.rs")
            .map_or_else(|error| error.to_string(), |output| output.diagnostics.to_string());
        if found.contains(self.error) && found.is_empty() == self.error.is_empty() {
            Ok(())
        } else {
            Err(std::io::Error::other(format!("{}: {found:.600}", self.name)))
        }
    }
}

/// Repeats the parts of a template for each of the numbers, as described for [`Dimension`].
#[must_use]
pub fn expand(template: &str, numbers: std::ops::Range<usize>) -> String {
    let fill = |part: &str, n: usize| {
        part.replace('§', &n.to_string()).replace('¶', &(n + 1).to_string()) + "\n"
    };
    let parts = template.split(['«', '»']).enumerate().flat_map(|(at, part)| {
        if at % 2 == 1 { numbers.clone() } else { numbers.end..numbers.end + 1 }
            .map(move |n| fill(part, n))
    });
    parts.collect::<String>().replace('@', "#[derive(serde::Serialize, serde::Deserialize)]")
}
