//! The service on other frameworks. The benchmark builds these programs in a separate package,
//! which keeps their dependencies out of this workspace.

use std::path::Path;
use std::time::Duration;

use crate::Error;
use crate::package::{Package, ours};
use crate::process::Program;
use crate::routes::RELEASE;

/// Display name, file name and source of each program.
const PROGRAMS: [(&str, &str, &str); 5] = [
    ("axum 0.8", "axum", include_str!("../peers/axum.rs")),
    ("actix-web 4", "actix", include_str!("../peers/actix.rs")),
    ("xitca-web 0.8", "xitca", include_str!("../peers/xitca.rs")),
    ("ntex 3", "ntex", include_str!("../peers/ntex.rs")),
    ("volo-http 0.5", "volo", include_str!("../peers/volo.rs")),
];

const DEPENDENCIES: &str = r#"
actix-web = { version = "4", default-features = false }
axum = { version = "0.8", default-features = false, features = ["http1", "json", "query", "tokio"] }
ntex = { version = "3", default-features = false, features = ["tokio"] }
tokio = { version = "1", features = ["rt-multi-thread", "net"] }
volo-http = { version = "0.5", default-features = false, features = ["server", "http1", "json", "query"] }
xitca-web = { version = "0.8", default-features = false, features = ["http1", "json", "urlencoded"] }
"#;

/// Keeps idle connections open during the memory measurement, as doudou's default does.
pub const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The query of `GET /user`.
#[derive(Debug, serde::Deserialize)]
pub struct UserQuery {
    /// The user's id.
    pub id: u64,
}

/// Returns the paths of as many extra routes as the second command-line argument asks for.
///
/// # Errors
/// Fails if the argument isn't a number.
pub fn extra_paths() -> Result<Vec<&'static str>, Error> {
    let count = std::env::args().nth(2).map_or(Ok(0), |number| number.parse())?;
    Ok((0..count).map(|number| &*format!("/extra{number}").leak()).collect())
}

/// Builds the programs under `folder`. Each takes the number of extra routes as an argument.
///
/// # Errors
/// Fails if the programs do not compile.
pub fn programs(folder: &Path) -> Result<Vec<Program>, Error> {
    let target = folder.join("target");
    package(&folder.join("peers"), &target)?.cargo(&["build", "--release"])?;
    let program = |(name, file, _): (&str, &str, _)| Program {
        name: name.to_owned(),
        path: target.join("release").join(file),
        arguments: Vec::new(),
        under: &[],
    };
    Ok(PROGRAMS.map(program).into())
}

/// Creates the package that contains the programs.
///
/// # Errors
/// The files can't be written.
pub fn package(folder: &Path, target: &Path) -> Result<Package, Error> {
    let rig = ours("doudou-bench-rig", "tests/benches/rig");
    let manifest = format!("[dependencies]{DEPENDENCIES}{rig}{RELEASE}");
    let package = Package::new("peers", folder, target, &manifest)?;
    std::fs::create_dir_all(folder.join("src/bin"))?;
    for (_, file, source) in PROGRAMS {
        package.write(&format!("src/bin/{file}.rs"), source)?;
    }
    Ok(package)
}
