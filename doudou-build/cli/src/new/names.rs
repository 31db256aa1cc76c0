//! The names of a new project.

use std::path::Path;

use doudou_build::syntax::is_identifier;
use doudou_text::windows::is_reserved_here;
use heck::{ToSnakeCase, ToUpperCamelCase};

use crate::files::TextFile;
use crate::outcome::{Failure, Result, failure};

/// Modules and dependencies of the project, and names that cargo or rustc reserves.
#[rustfmt::skip]
const RESERVED: &[&str] = &[
    "api", "dao", "domain", "svc", "lib", "main", "serde", "thiserror", "tokio", "doudou_rt",
    "doudou_build", "doudou_ddl", "doudou_link", "alloc", "core", "std", "test", "proc_macro", "build",
    "deps", "examples", "incremental", "bigdecimal", "chrono", "rust_decimal", "serde_json",
    "uuid",
];

/// Types that the sample code uses. A trait of such a name gets the suffix `Service`.
#[rustfmt::skip]
const TYPES: &[&str] = &[
    "App", "Book", "BookError", "NewBook", "Db", "Page", "PageOf", "ApiError", "Serialize", "Deserialize",
    "From", "Option", "Result", "String", "Vec",
];

/// The longest name for which a stateful set can label its pods.
const MAX_LENGTH: usize = 52;

pub(super) struct Names {
    /// The package name, such as `book-shop`.
    pub(super) package: String,
    /// The name of the library and of the implementation's module, such as `book_shop`.
    pub(super) module: String,
    /// The name of the service trait, such as `BookShop`.
    pub(super) service: String,
}

impl Names {
    /// Derives the names from an existing Cargo.toml, else from the folder's name.
    pub(super) fn of(folder: &Path) -> Result<Self> {
        let manifest = folder.join("Cargo.toml");
        let package = if manifest.exists() {
            package_name(&manifest)?
        } else {
            validate(&folder.file_name().unwrap_or_default().to_string_lossy())?
        };
        let mut service = package.to_upper_camel_case();
        if TYPES.contains(&&*service) {
            service += "Service";
        }
        Ok(Self { module: package.replace('-', "_"), service, package })
    }

    /// Rejects the names of modules and dependencies that only an imported project has.
    pub(super) fn check_for_import(&self) -> Result<()> {
        let is_reserved =
            ["auth", "garde", "regex", "serde_repr", "types", "uuid"].contains(&&*self.module);
        if is_reserved { Err(reserved(&self.package)) } else { Ok(()) }
    }
}

fn reserved(name: &str) -> Failure {
    failure!("the name `{name}` is reserved by Rust or by the project's own code")
        .help(format!("choose another, such as `{name}-service`"))
}

fn package_name(manifest: &Path) -> Result<String> {
    let document = TextFile::read(manifest)?.parse_toml()?;
    let name = document.get("package").and_then(|package| package.get("name")?.as_str());
    name.map(str::to_owned)
        .ok_or_else(|| failure!("Cargo.toml has no `package.name`").help("add it, then try again"))
}

/// Returns the package name for a folder name: `BookShop` becomes `book_shop`.
fn validate(name: &str) -> Result<String> {
    let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric());
    let starts_with_letter = name.starts_with(|c: char| c.is_ascii_alphabetic());
    if !starts_with_letter || !name.split(['-', '_']).all(is_word) || name.len() > MAX_LENGTH {
        return Err(failure!("`{name}` is not a valid name for a service").help(format!(
            "start with a letter, and use up to {MAX_LENGTH} ASCII letters and digits, with `-` or \
             `_` between words"
        )));
    }
    let module = name.to_snake_case();
    if RESERVED.contains(&&*module) || !is_identifier(&module) || is_reserved_here(&module) {
        return Err(reserved(name));
    }
    Ok(if name.contains(char::is_uppercase) { module } else { name.to_owned() })
}
