//! The databases that a service has drivers for, and the one that a profile gives it.

use std::path::Path;

use doudou_connect::settings::{TIME_ZONE, is_local};
use doudou_connect::{Chosen, Declaration, Target, Variable};
use doudou_schema::Kind;
use doudou_text::dotenv::Profile;

use super::settings::Settings;
use crate::outcome::{Result, failure};
use crate::project::{Package, Workspace};
use crate::{files, output};

/// The features of doudou-rt that link each driver. The best database for production comes first.
const DRIVERS: [(Kind, &[&str]); 3] = [
    (Kind::Postgres, &["db-postgres"]),
    (Kind::MySql, &["db-mysql", "db", "db-bigdecimal", "db-time"]),
    (Kind::Sqlite, &["db-sqlite", "db", "db-bigdecimal", "db-time"]),
];

/// Whether a package enables one of `features` in a doudou crate that is a normal dependency.
fn links(package: &Package, features: &[&str]) -> bool {
    let crates = package.doudou_crates().filter(|dependency| dependency.kind.is_none());
    crates.flat_map(|dependency| &dependency.features).any(|name| features.contains(&name.as_str()))
}

/// Returns the database that suits production best among those that a package links.
pub(crate) fn preferred(package: &Package) -> Option<Kind> {
    DRIVERS.iter().find(|(_, features)| links(package, features)).map(|(kind, _)| *kind)
}

/// Warns if a profile names a database whose driver the package lacks. It is no error, because
/// another crate may enable the feature.
pub(super) fn warn_of_missing_driver(package: &Package, settings: &Settings) {
    let named = match settings.value("DATABASE_URL") {
        Some(url) => Target::kind_of(url),
        None => settings.value("DB_HOST").map(|_| Kind::MySql),
    };
    if let Some((_, features)) = DRIVERS.iter().find(|(kind, _)| Some(*kind) == named)
        && preferred(package).is_some()
        && !links(package, features)
    {
        output::warning(format_args!(
            "{name} has no driver for the database of this profile, so it won't start. Before you \
             build its image, run `cargo add -p {name} doudou-rt --features {}`",
            features[0],
            name = package.name,
        ));
    }
}

/// Warns if a profile takes its time zone from the process, which is UTC in a container without `TZ`.
pub(super) fn warn_of_local_zone(workspace: &Workspace, package: &Package, settings: &Settings) {
    let is_local = match chosen(package, settings) {
        Some(Ok(Chosen { target, .. })) => target.declaration().is_some_and(Declaration::is_local),
        _ => settings.value(TIME_ZONE.about.name).is_some_and(is_local),
    };
    let folders = [package.folder(), &workspace.root];
    if is_local && settings.value("TZ").is_none() && !folders.into_iter().any(dockerfile_sets_zone)
    {
        output::warning(format_args!(
            "{} takes the database's time zone from its process (`Local`), which is UTC in a \
             container without TZ; set DB_TIME_ZONE to the zone's name, such as \
             Asia/Shanghai",
            package.name
        ));
    }
}

/// Whether the Dockerfile in a folder has the word `TZ` in a line that is no comment.
fn dockerfile_sets_zone(folder: &Path) -> bool {
    let text = std::fs::read_to_string(folder.join("Dockerfile")).unwrap_or_default();
    let mut code = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    code.any(|line| line.split([' ', '\t', '=']).any(|word| word == "TZ"))
}

/// Chooses the database as a container will, or returns `None` if the package has no driver. A
/// container gets the variables of all files through its environment, so they have the same
/// precedence.
fn chosen(package: &Package, settings: &Settings) -> Option<Result<Chosen, doudou_connect::Error>> {
    preferred(package)?;
    let lookup = |name: &str| {
        Ok(settings.entry(name).map(|entry| Variable {
            file: Some(files::shown(&entry.file).into()),
            ..Variable::exported(entry.value.clone())
        }))
    };
    Some(Target::choose(&lookup, &Profile::default()))
}

/// Prints the database of a profile.
///
/// # Errors
/// Its settings conflict, so the service wouldn't start.
pub(super) fn announce(package: &Package, settings: &Settings) -> Result<()> {
    let Chosen { target, origin, .. } = match chosen(package, settings) {
        Some(Ok(chosen)) => chosen,
        Some(Err(doudou_connect::Error::Conflict(conflict))) => {
            return Err(failure!("{}: {conflict}", package.name));
        }
        // The profile's files needn't name a database completely.
        Some(Err(_)) | None => return Ok(()),
    };
    output::line(format_args!("  the database is {target}, from {origin}"));
    Ok(())
}
