//! The databases that a service has drivers for, and the one that a profile gives it.

use doudou_connect::{Chosen, Target, Variable};
use doudou_schema::Kind;
use doudou_text::dotenv::Profile;

use super::settings::Settings;
use crate::outcome::{Result, failure};
use crate::project::Package;
use crate::{files, output};

/// The features of doudou-rt that link each driver. The best database for production comes first.
const DRIVERS: [(Kind, &[&str]); 3] = [
    (Kind::Postgres, &["db-postgres"]),
    (Kind::MySql, &["db-mysql", "db", "db-bigdecimal", "db-time"]),
    (Kind::Sqlite, &["db-sqlite", "db", "db-bigdecimal", "db-time"]),
];

fn links(package: &Package, features: &[&str]) -> bool {
    let crates = package.doudou_crates().filter(|it| it.kind.is_none());
    crates.flat_map(|it| &it.features).any(|name| features.contains(&&**name))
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

/// Returns the database that a container will choose, unless the profile's files don't name it
/// completely. The variables of all files reach it as equals.
fn chosen(package: &Package, settings: &Settings) -> Option<Chosen> {
    let lookup = |name: &str| {
        Ok(settings.entry(name).map(|entry| Variable {
            file: Some(files::shown(&entry.file).into()),
            ..Variable::exported(entry.value.clone())
        }))
    };
    preferred(package).and(Target::choose(&lookup, &Profile::default()).ok())
}

/// Prints the database of a profile, and any doubt about it.
///
/// # Errors
/// There is a doubt, and the service has the edition, so it wouldn't start.
pub(super) fn announce(package: &Package, settings: &Settings) -> Result<()> {
    let Some(Chosen { target, origin, doubt, .. }) = chosen(package, settings) else {
        return Ok(());
    };
    match doubt {
        Some(doubt) if doudou_build::syntax::has_edition(package.folder()) => {
            return Err(failure!("{}: {doubt}", package.name));
        }
        doubt => doubt.iter().for_each(output::warning),
    }
    output::line(format_args!("  the database is {target}, from {origin}"));
    Ok(())
}
