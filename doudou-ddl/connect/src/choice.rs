//! Chooses the database, and finds the signs that another one was meant.
//!
//! The precedence of the sources always gives an answer. It is in doubt if it overrules a source that
//! was written for this run: the selected profile, or variables that rank no lower than the URL.

use std::path::Path;

use doudou_text::dotenv::{Entry, Profile, Selection};

use crate::{Chosen, Error, Lookup, Target, Variable, settings};

const URL: &str = "DATABASE_URL";
/// The variables that name a database, as opposed to an account.
const NAMING: [&str; 4] = [URL, "DB_HOST", "DB_SCHEMA", "DB_PORT"];

/// Returns the first doubt.
fn doubt(chosen: &Chosen, lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
    let of_profile = (profile.selection != Selection::None).then(|| {
        overruled_profile(chosen, lookup, profile)
            .or_else(|| silent_profile(chosen, lookup, profile))
    });
    of_profile.flatten().or_else(|| overruled_part(chosen, lookup))
}

/// Returns what a profile says about its database. Its URL replaces the parts in its later files.
fn statements(profile: &Profile) -> impl Iterator<Item = (&'static str, &Entry)> {
    let get = |name| profile.entries.get(name).filter(|entry| !entry.value.is_empty());
    let rank = |entry: &Entry| profile.paths.iter().position(|path| *path == entry.file);
    let all = NAMING.into_iter().filter_map(move |name| Some((name, get(name)?)));
    all.filter(move |(_, entry)| get(URL).is_none_or(|url| rank(entry) <= rank(url)))
}

impl Target {
    /// Chooses the database of a service or a command. `profile` is that of the files in `lookup`.
    ///
    /// # Errors
    /// Fails if the variables are incomplete or invalid, or if neither of two databases wins.
    pub fn choose(lookup: Lookup<'_>, profile: &Profile) -> Result<Chosen, Error> {
        let is_own = |variable: &Variable| {
            variable.file.as_ref().is_none_or(|file| profile.paths.contains(file))
        };
        // `doudou deploy` takes no URL from `.env` either.
        let hides_url = profile.selection == Selection::Name
            && statements(profile).any(|(name, _)| matches!(name, "DB_HOST" | "DB_SCHEMA"));
        let lookup = |name: &str| {
            Ok(lookup(name)?.filter(|variable| !(hides_url && name == URL) || is_own(variable)))
        };
        let mut chosen = Self::from_variables(&lookup).map_err(|error| {
            let hidden = [URL, "DB_HOST", "DB_SCHEMA", "DB_USER"];
            match (error, emptied(&hidden, &lookup, profile)) {
                (Error::Options(text), Some(cause)) => Error::Options(format!("{cause}: {text}")),
                (error, _) => error,
            }
        })?;
        chosen.doubt = doubt(&chosen, &lookup, profile);
        chosen.warnings.extend(chosen.target.read_zone_of(&lookup, profile)?);
        Ok(chosen)
    }

    /// Like [`read_zone`](Self::read_zone), and warns if the zone may not be that of the profile.
    ///
    /// # Errors
    /// Also fails if the profile takes its zone from a variable that isn't set.
    pub fn read_zone_of(
        &mut self,
        lookup: Lookup<'_>,
        profile: &Profile,
    ) -> Result<Vec<String>, Error> {
        let warning = self.read_zone(lookup)?;
        if let Some(cause) = emptied(&[settings::TIME_ZONE.about.name], lookup, profile)
            && self.zone().is_none()
        {
            return Err(Error::Options(format!("{cause}: set that variable, or remove the line")));
        }
        let personal = personal_zone(lookup, profile).or_else(|| self.local_url(profile));
        Ok(warning.into_iter().chain(personal).collect())
    }

    /// Finds a URL that gives a deployed profile the time zone of this machine.
    fn local_url(&self, profile: &Profile) -> Option<String> {
        let is_flag = matches!(profile.selection, Selection::Name | Selection::Path);
        (is_flag && !profile.is_development() && self.declaration()?.is_local()).then(|| {
            "the URL asks for the zone of this machine; set DB_TIME_ZONE to the service's zone"
                .to_owned()
        })
    }

    /// Applies `DB_TIME_ZONE` and its confirmation. Returns a warning if the database has no zone.
    ///
    /// # Errors
    /// Fails if a value is invalid, or if the URL declares another zone.
    pub fn read_zone(&mut self, lookup: Lookup<'_>) -> Result<Option<String>, Error> {
        let confirmed =
            lookup(settings::TIME_ZONE_CONFIRMED.about.name)?.map(|variable| variable.value);
        let confirmed = settings::TIME_ZONE_CONFIRMED.read(&|_| confirmed.clone())?;
        let name = settings::TIME_ZONE.about.name;
        let variable = lookup(name)?;
        let zone = settings::TIME_ZONE.read(&|_| Some(variable.as_ref()?.value.clone()))?;
        let variable =
            variable.map(|variable| (variable.origin(name), settings::is_local(&variable.value)));
        let is_local = matches!(variable, Some((_, true)));
        if let Some(declaration) = self.declaration_mut() {
            declaration.variable = variable.or(declaration.variable.take());
            declaration.confirmed = confirmed;
        }
        let Some(zone) = zone else { return Ok(None) };
        if is_local {
            self.prefer_client_zone(&zone);
        }
        self.declare_zone(&zone)
    }

    /// Describes the first statement of a profile that names another database.
    pub fn contradiction(&self, lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
        statements(profile).find_map(|(name, entry)| {
            let named = self.other(name, &entry.value, lookup)?;
            Some(format!("{name} in {} is {named}", entry.file.display()))
        })
    }

    /// Returns a variable's value in a form without secrets, if it doesn't describe this database.
    fn other(&self, name: &str, value: &str, lookup: Lookup<'_>) -> Option<String> {
        let (hosts, port, database) = self.parts();
        let fits = match name {
            URL => {
                let parsed = Self::parse_with(value, &|name| Some(lookup(name).ok()??.value));
                let place = parsed.map_or("another URL".to_owned(), |(named, _)| named.place());
                return Some(place).filter(|place| *place != self.place());
            }
            "DB_HOST" => {
                let mut all = hosts.iter().flat_map(|list| list.split(',').chain([*list]));
                all.any(|host| is_same_host(host, value))
            }
            "DB_SCHEMA" => database == value || self.has_namespace(value),
            // Kubernetes sets it to a URL for any service named `db`.
            _ => port
                .zip(value.trim().parse().ok())
                .is_none_or(|(own, other): (_, u16)| own == other),
        };
        (!fits).then(|| format!("`{value}`"))
    }
}

/// Describes the variables that a profile leaves empty because it refers to one that isn't set.
fn emptied(names: &[&str], lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
    let empty = names.iter().filter(|name| lookup(name).is_ok_and(|found| found.is_none()));
    let all: Vec<_> = empty
        .filter_map(|name| {
            let entry = profile.entries.get(*name).filter(|entry| entry.is_truncated)?;
            Some(format!("{name} ({})", entry.location()))
        })
        .collect();
    let all = Some(all.join(", ")).filter(|all| !all.is_empty())?;
    Some(format!("an unset variable empties {all}, whatever .env says"))
}

/// Finds a time zone that a deployed profile gets from this shell, this checkout or this machine.
fn personal_zone(lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
    let name = settings::TIME_ZONE.about.name;
    let is_flag = matches!(profile.selection, Selection::Name | Selection::Path);
    let is_named = is_flag || profile.selection == Selection::Environment;
    let used = lookup(name).ok()?.filter(|_| is_named && !profile.is_development())?;
    let is_personal = used
        .file
        .as_ref()
        .is_some_and(|file| file.ends_with(".env.local") && !profile.paths.contains(file));
    let problem = match profile.entries.get(name).filter(|own| !own.value.is_empty()) {
        Some(own) if own.value != used.value => {
            format!("overrides {} in {}; remove one of them", own.value, own.file.display())
        }
        None if is_personal => "doesn't reach a deployed service; move it to .env".to_owned(),
        _ if is_flag && settings::is_local(&used.value) => {
            "means the zone of this machine; name the service's zone in its profile".to_owned()
        }
        _ => return None,
    };
    Some(format!("{} is {}, which {problem}", used.source(name), used.value))
}

fn is_same_host(one: &str, other: &str) -> bool {
    let is_loopback = |host| ["localhost", "127.0.0.1", "::1", "[::1]"].contains(&host);
    one.eq_ignore_ascii_case(other) || is_loopback(one) && is_loopback(other)
}

fn two_databases(loser: &str, chosen: &Chosen, cure: &str) -> String {
    let Chosen { origin, target, .. } = chosen;
    let place = target.place();
    format!("two databases are configured: {loser}, but {place} is used, from {origin}; {cure}")
}

/// Finds a `DB_*` variable that loses to the URL of the same source, or of a later one.
fn overruled_part(chosen: &Chosen, lookup: Lookup<'_>) -> Option<String> {
    NAMING[1..].iter().filter(|_| chosen.has_url && chosen.other_port.is_none()).find_map(|name| {
        let part = lookup(name).ok()?.filter(|part| part.rank <= chosen.winner.rank)?;
        let value = chosen.target.other(name, &part.value, lookup)?;
        let loser = format!("{} is {value}", part.source(name));
        Some(two_databases(&loser, chosen, "remove one of them"))
    })
}

fn overruled_profile(chosen: &Chosen, lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
    let loser = chosen.target.contradiction(lookup, profile)?;
    let cure = match (&chosen.winner.file, &profile.selection) {
        // Developers override their own profile, and a file that selects one is meant for it.
        (Some(_), Selection::Environment) | (_, Selection::File(_)) if profile.is_development() => {
            return None;
        }
        (Some(file), Selection::File(selecting)) if file == selecting => return None,
        (Some(file), _) if profile.paths.contains(file) => "remove one of them".to_owned(),
        (Some(_), Selection::Environment | Selection::File(_) | Selection::Name) => {
            format!("set {URL} in .env.{}.local", profile.name)
        }
        _ => "unset the variables in the environment, or give them the same database".to_owned(),
    };
    Some(two_databases(&loser, chosen, &cure))
}

/// Finds the reason why a profile that names no database was probably expected to.
fn silent_profile(chosen: &Chosen, lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
    // A port or a name alone counts only if it moves the profile away from development.
    let is_decisive = |name: &str| {
        matches!(name, URL | "DB_HOST")
            || !chosen.has_url && profile.repeated.iter().all(|repeated| repeated != name)
    };
    if statements(profile).any(|(name, _)| is_decisive(name)) {
        return None;
    }
    let mut source = chosen.winner.file.clone();
    if source.as_ref().is_some_and(|file| profile.paths.contains(file)) {
        source = lookup("DB_HOST").ok()??.file;
    }
    let Profile { name, selection, others, .. } = profile;
    let subject = match selection {
        Selection::Path => name.clone(),
        _ => format!("the profile `{name}`"),
    };
    // The file that selects a profile is meant for it, and so is `.env.local` beside such a `.env`.
    let is_borrowed = |file| match selection {
        Selection::File(selecting) => selecting != file && !selecting.ends_with(".env"),
        _ => true,
    };
    // A server whose only settings are in `.env` needs no file for its profile.
    let is_only_file = |file: &Path| profile.paths.is_empty() && file.ends_with(".env");
    let falls_back = !profile.is_development()
        && source.as_ref().is_some_and(|file| is_borrowed(file) && !is_only_file(file));
    // A profile that passes on the environment's database may list variables that aren't needed.
    let is_passed_on = |name| {
        profile.entries.get(name).is_some_and(|entry| !entry.is_truncated)
            && lookup(name)
                .is_ok_and(|variable| variable.is_some_and(|variable| variable.file.is_none()))
    };
    let needed = NAMING.iter().filter(|_| !is_passed_on(URL) && !is_passed_on("DB_HOST"));
    let mut unresolved = needed.filter_map(|name| Some((name, profile.entries.get(*name)?)));
    let (problem, cure) = if let Some((name, entry)) =
        unresolved.find(|variable| variable.1.is_truncated)
    {
        let problem = format!("names no database ({}: {name} is empty)", entry.location());
        (problem, "set the variable that it refers to".to_owned())
    } else if let Some((wrong, entry, meant)) = misspelling(profile) {
        (format!("names no database ({} has {wrong})", entry.location()), format!("write {meant}"))
    } else if *selection == Selection::Path && statements(profile).next().is_none() {
        ("names no database".to_owned(), format!("set {URL} there, or leave out `--env`"))
    } else if !others.is_empty() {
        let cure = if !profile.is_development() && source.as_ref().is_some_and(is_borrowed) {
            format!("correct the name, or set {URL} in .env.{name}.local")
        } else {
            format!("correct the name, or create .env.{name}, which may be empty")
        };
        (format!("has no file (there is {})", others.join(", ")), cure)
    } else if falls_back {
        let cure = format!("set {URL} in .env.{name}.local or in the environment");
        ("names no database".to_owned(), cure)
    } else {
        return None;
    };
    let place = chosen.target.place();
    let origin = &chosen.origin;
    Some(format!("{subject} {problem}, so {place} is used, from {origin}; {cure}"))
}

/// Finds a variable of a profile that nearly has the name of one that names a database.
fn misspelling(profile: &Profile) -> Option<(&str, &Entry, &'static str)> {
    let mut unknown =
        profile.entries.iter().filter(|(name, _)| settings::names().all(|n| n != *name));
    unknown.find_map(|(name, entry)| {
        // `LB_HOST` and `DB2_HOST` name other things.
        let start = name
            .get(..2)
            .filter(|_| !name.contains(|character: char| character.is_ascii_digit()))?;
        let mut alike = NAMING.into_iter().filter(|meant| meant[..2].eq_ignore_ascii_case(start));
        let meant = alike.find(|meant| doudou_text::is_slip(name, meant))?;
        Some((&**name, entry, meant))
    })
}
