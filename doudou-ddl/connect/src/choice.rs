//! Chooses the database, and fails on a sign that another one was meant.
//!
//! The precedence of the sources always gives an answer. There is a conflict if it overrules a
//! source that was written for this run: the selected profile, or variables that rank no lower than
//! the URL. A profile that was probably meant to name a database, but names none, is one too.
//!
//! A lookup may refuse a value. The searches for conflicts and warnings never fail for that reason.

use std::path::Path;

use doudou_text::dotenv::{Entry, Profile, Selection};

use crate::declaration::ZoneVariable;
use crate::settings::{self, Setting};
use crate::{Chosen, Error, Lookup, Target, Variable};

const URL: &str = "DATABASE_URL";
/// The variables that name a database, as opposed to an account.
const NAMING_VARIABLES: [&str; 4] = [URL, "DB_HOST", "DB_SCHEMA", "DB_PORT"];

impl Target {
    /// Chooses the database of a service or a command. `profile` is that of the files in `lookup`.
    ///
    /// # Errors
    /// Fails if the variables are incomplete or invalid, and with [`Error::Conflict`] on a sign that
    /// another database is meant.
    pub fn choose(lookup: Lookup<'_>, profile: &Profile) -> Result<Chosen, Error> {
        // If the profile of `--env NAME` has `DB_HOST` or `DB_SCHEMA`, the URL of a shared file
        // must not overrule it. `doudou deploy` takes no URL from `.env` either.
        let ignores_shared_url = profile.selection == Selection::Name
            && database_entries(profile)
                .into_iter()
                .any(|(name, _)| matches!(name, "DB_HOST" | "DB_SCHEMA"));
        let visible = |name: &str| -> Result<Option<Variable>, Error> {
            let Some(variable) = lookup(name)? else { return Ok(None) };
            if ignores_shared_url && name == URL && is_from_shared_file(&variable, profile) {
                return Ok(None);
            }
            Ok(Some(variable))
        };

        let mut chosen = Self::from_variables(&visible)
            .map_err(|error| with_unset_references(error, &visible, profile))?;
        if let Some(conflict) = find_conflict(&chosen, &visible, profile) {
            return Err(Error::Conflict(conflict));
        }

        let zone_warnings = chosen.target.read_zone_of(&visible, profile)?;
        chosen.warnings.extend(zone_warnings);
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
        let mut warnings = Vec::new();
        if let Some(warning) = self.read_zone(lookup)? {
            warnings.push(warning);
        }

        if let Some(cause) = unset_references(&[settings::TIME_ZONE.about.name], lookup, profile)
            && self.zone().is_none()
        {
            return Err(Error::Options(format!("{cause}: set that variable, or remove the line")));
        }

        let profile_warning =
            zone_variable_warning(lookup, profile).or_else(|| self.local_zone_warning(profile));
        if let Some(warning) = profile_warning {
            warnings.push(warning);
        }
        Ok(warnings)
    }

    /// Returns a warning if the URL gives a deployed profile the time zone of this machine.
    fn local_zone_warning(&self, profile: &Profile) -> Option<String> {
        // With `--env`, a command may run on another machine than the service.
        if !is_selected_by_flag(profile) || profile.is_development() {
            return None;
        }
        if !self.declaration()?.is_local() {
            return None;
        }
        Some(
            "the URL asks for the zone of this machine; set DB_TIME_ZONE to the service's zone"
                .to_owned(),
        )
    }

    /// Applies `DB_TIME_ZONE` and its confirmation. Returns a warning if the database has no zone.
    ///
    /// # Errors
    /// Fails if a value is invalid, or if the URL declares another zone.
    pub fn read_zone(&mut self, lookup: Lookup<'_>) -> Result<Option<String>, Error> {
        let confirmation = lookup(settings::TIME_ZONE_CONFIRMED.about.name)?;
        let confirmed = parse_setting(&settings::TIME_ZONE_CONFIRMED, confirmation.as_ref())?;

        let name = settings::TIME_ZONE.about.name;
        let variable = lookup(name)?;
        let zone = parse_setting(&settings::TIME_ZONE, variable.as_ref())?;
        let is_local =
            variable.as_ref().is_some_and(|variable| settings::is_local(&variable.value));

        if let Some(declaration) = self.declaration_mut() {
            if let Some(variable) = &variable {
                declaration.variable =
                    Some(ZoneVariable { origin: variable.origin(name), is_local });
            }
            declaration.confirmed = confirmed;
        }

        let Some(zone) = zone else { return Ok(None) };
        if is_local {
            self.prefer_client_zone(&zone);
        }
        self.declare_zone(&zone)
    }

    /// Describes the first entry of a profile that names another database.
    pub fn contradiction(&self, lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
        for (name, entry) in database_entries(profile) {
            if let Some(value) = self.contradicting_value(name, &entry.value, lookup) {
                return Some(format!("{name} in {} is {value}", entry.file.display()));
            }
        }
        None
    }

    /// Returns the value of one of [`NAMING_VARIABLES`] in a form without secrets, if it doesn't
    /// describe this database.
    fn contradicting_value(&self, name: &str, value: &str, lookup: Lookup<'_>) -> Option<String> {
        let own = self.location();
        let agrees = match name {
            URL => return self.contradicting_url(value, lookup),
            "DB_HOST" => own.hosts.iter().any(|hosts| includes_host(hosts, value)),
            "DB_SCHEMA" => own.database == value || self.has_namespace(value),
            // This is `DB_PORT`. A value that is no number contradicts nothing, because Kubernetes
            // sets it to a URL for any service named `db`.
            _ => match (own.port, value.trim().parse::<u16>()) {
                (Some(own_port), Ok(port)) => own_port == port,
                _ => true,
            },
        };
        if agrees { None } else { Some(format!("`{value}`")) }
    }

    /// Returns the [`place`](Self::place) that a URL names, if that isn't this database.
    fn contradicting_url(&self, url: &str, lookup: Lookup<'_>) -> Option<String> {
        let value_of = |name: &str| Some(find(name, lookup)?.value);
        let place = match Self::parse_with(url, &value_of) {
            Ok((target, _)) => target.place(),
            // The URL itself can't be shown, because it may have a password.
            Err(_) => "another URL".to_owned(),
        };
        if place == self.place() { None } else { Some(place) }
    }
}

/// Looks a variable up, and treats a refused value as unset.
fn find(name: &str, lookup: Lookup<'_>) -> Option<Variable> {
    lookup(name).ok().flatten()
}

/// Parses the variable of a setting, or the setting's default if the variable is unset.
fn parse_setting<T>(setting: &Setting<T>, variable: Option<&Variable>) -> Result<T, Error> {
    setting.read(&|_| variable.map(|variable| variable.value.clone()))
}

/// Whether `--env` has selected the profile, as opposed to `GDD_ENV`.
fn is_selected_by_flag(profile: &Profile) -> bool {
    matches!(profile.selection, Selection::Name | Selection::Path)
}

/// Whether a variable comes from a file that isn't the profile's own, such as `.env`.
fn is_from_shared_file(variable: &Variable, profile: &Profile) -> bool {
    variable.file.as_ref().is_some_and(|file| !profile.paths.contains(file))
}

/// Returns a profile's assignment of a variable, unless its value is empty.
fn non_empty_entry<'a>(profile: &'a Profile, name: &str) -> Option<&'a Entry> {
    profile.entries.get(name).filter(|entry| !entry.value.is_empty())
}

/// Returns a profile's assignments of [`NAMING_VARIABLES`], each with the variable's name.
///
/// The profile's URL replaces the `DB_*` variables in its files of lower precedence, so those are
/// left out.
fn database_entries(profile: &Profile) -> Vec<(&'static str, &Entry)> {
    let rank = |entry: &Entry| profile.paths.iter().position(|path| *path == entry.file);
    let url = non_empty_entry(profile, URL);

    let mut entries = Vec::new();
    for name in NAMING_VARIABLES {
        let Some(entry) = non_empty_entry(profile, name) else { continue };
        let is_replaced = url.is_some_and(|url| rank(entry) > rank(url));
        if !is_replaced {
            entries.push((name, entry));
        }
    }
    entries
}

/// Adds the likely cause to an error, if the profile leaves a needed variable empty.
fn with_unset_references(error: Error, lookup: Lookup<'_>, profile: &Profile) -> Error {
    let Error::Options(text) = error else { return error };
    match unset_references(&[URL, "DB_HOST", "DB_SCHEMA", "DB_USER"], lookup, profile) {
        Some(cause) => Error::Options(format!("{cause}: {text}")),
        None => Error::Options(text),
    }
}

/// Describes the variables among `names` that a profile leaves empty because their values refer to
/// a variable that isn't set, as in `DB_HOST=${PROD_HOST}`. Returns `None` if there are none.
fn unset_references(names: &[&str], lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
    let mut empty = Vec::new();
    for &name in names {
        if matches!(lookup(name), Ok(None))
            && let Some(entry) = profile.entries.get(name)
            && entry.is_truncated
        {
            empty.push(format!("{name} ({})", entry.location()));
        }
    }

    if empty.is_empty() {
        return None;
    }
    Some(format!("an unset variable empties {}, whatever .env says", empty.join(", ")))
}

/// Returns a warning if a deployed profile gets its `DB_TIME_ZONE` from this shell, this checkout
/// or this machine. The deployed service may then have another zone.
fn zone_variable_warning(lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
    let is_selected_for_this_run =
        is_selected_by_flag(profile) || profile.selection == Selection::Environment;
    if !is_selected_for_this_run || profile.is_development() {
        return None;
    }

    let name = settings::TIME_ZONE.about.name;
    let used = find(name, lookup)?;
    let is_from_env_local = is_from_shared_file(&used, profile)
        && used.file.as_ref().is_some_and(|file| file.ends_with(".env.local"));
    let problem = match non_empty_entry(profile, name) {
        Some(own) if own.value != used.value => {
            format!("overrides {} in {}; remove one of them", own.value, own.file.display())
        }
        None if is_from_env_local => "doesn't reach a deployed service; move it to .env".to_owned(),
        _ if is_selected_by_flag(profile) && settings::is_local(&used.value) => {
            "means the zone of this machine; name the service's zone in its profile".to_owned()
        }
        _ => return None,
    };
    Some(format!("{} is {}, which {problem}", used.source(name), used.value))
}

/// Whether `value` names one host of a comma-separated list, or the whole list.
fn includes_host(hosts: &str, value: &str) -> bool {
    hosts.split(',').any(|host| is_same_host(host, value)) || is_same_host(hosts, value)
}

/// Compares two hosts as they are written, except that all names of the loopback address are equal.
fn is_same_host(one: &str, other: &str) -> bool {
    let is_loopback = |host| ["localhost", "127.0.0.1", "::1", "[::1]"].contains(&host);
    one.eq_ignore_ascii_case(other) || (is_loopback(one) && is_loopback(other))
}

/// Returns the message for the first sign that another database than the chosen one is meant.
fn find_conflict(chosen: &Chosen, lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
    if profile.selection != Selection::None {
        if let Some(conflict) = overruled_profile(chosen, lookup, profile) {
            return Some(conflict);
        }
        if let Some(conflict) = profile_without_database(chosen, lookup, profile) {
            return Some(conflict);
        }
    }
    overruled_variable(chosen, lookup)
}

/// Formats a conflict. `loser` describes the setting that names the database which isn't used.
fn two_databases(loser: &str, chosen: &Chosen, cure: &str) -> String {
    let Chosen { origin, target, .. } = chosen;
    let place = target.place();
    format!("two databases are configured: {loser}, but {place} is used, from {origin}; {cure}")
}

/// Describes a `DB_*` variable that names another database, but loses to the URL of the same source
/// or of one with lower precedence.
fn overruled_variable(chosen: &Chosen, lookup: Lookup<'_>) -> Option<String> {
    // A contradicting port in the environment has a message of its own.
    if !chosen.has_url || chosen.other_port.is_some() {
        return None;
    }

    for name in NAMING_VARIABLES.into_iter().filter(|name| *name != URL) {
        if let Some(variable) = find(name, lookup)
            && variable.rank <= chosen.winner.rank
            && let Some(value) = chosen.target.contradicting_value(name, &variable.value, lookup)
        {
            let loser = format!("{} is {value}", variable.source(name));
            return Some(two_databases(&loser, chosen, "remove one of them"));
        }
    }
    None
}

/// Describes a profile that names another database than the chosen one, unless it is overridden on
/// purpose.
fn overruled_profile(chosen: &Chosen, lookup: Lookup<'_>, profile: &Profile) -> Option<String> {
    let loser = chosen.target.contradiction(lookup, profile)?;
    // This is `None` if the environment names the database.
    let winning_file = chosen.winner.file.as_ref();

    // Developers override their own profile, and a file that selects a profile is meant for it.
    let is_on_purpose = match &profile.selection {
        Selection::Environment => profile.is_development() && winning_file.is_some(),
        Selection::File(selecting_file) => {
            profile.is_development() || winning_file == Some(selecting_file)
        }
        Selection::None | Selection::Name | Selection::Path => false,
    };
    if is_on_purpose {
        return None;
    }

    let cure = match (winning_file, &profile.selection) {
        (Some(file), _) if profile.paths.contains(file) => "remove one of them".to_owned(),
        (Some(_), Selection::Environment | Selection::File(_) | Selection::Name) => {
            format!("set {URL} in .env.{}.local", profile.name)
        }
        _ => "unset the variables in the environment, or give them the same database".to_owned(),
    };
    Some(two_databases(&loser, chosen, &cure))
}

/// Describes a profile that names no database, if it was probably meant to name one.
fn profile_without_database(
    chosen: &Chosen,
    lookup: Lookup<'_>,
    profile: &Profile,
) -> Option<String> {
    if names_database(profile, chosen) {
        return None;
    }

    // The profile may supply only `DB_SCHEMA`. The file that names the server counts then.
    let database_file = match &chosen.winner.file {
        Some(file) if profile.paths.contains(file) => find("DB_HOST", lookup)?.file,
        file => file.clone(),
    };
    let Mistake { problem, cure } = find_mistake(profile, database_file.as_deref(), lookup)?;

    let subject = match profile.selection {
        Selection::Path => profile.name.clone(),
        _ => format!("the profile `{}`", profile.name),
    };
    let place = chosen.target.place();
    let origin = &chosen.origin;
    Some(format!("{subject} {problem}, so {place} is used, from {origin}; {cure}"))
}

/// Whether a profile names a database of its own.
fn names_database(profile: &Profile, chosen: &Chosen) -> bool {
    for (name, _) in database_entries(profile) {
        if matches!(name, URL | "DB_HOST") {
            return true;
        }
        // A port or a name alone counts only if it moves the profile away from development. It
        // doesn't if a URL overrules it, or if it repeats the value of a shared file.
        let is_repeated = profile.repeated.iter().any(|repeated| repeated == name);
        if !chosen.has_url && !is_repeated {
            return true;
        }
    }
    false
}

/// The likely reason why a profile names no database.
struct Mistake {
    /// The rest of a sentence that begins with the profile.
    problem: String,
    cure: String,
}

/// Looks for the reason why a profile names no database. Returns `None` if that seems intended.
///
/// `database_file` is the file that names the database instead, or `None` for the environment.
fn find_mistake(
    profile: &Profile,
    database_file: Option<&Path>,
    lookup: Lookup<'_>,
) -> Option<Mistake> {
    if let Some((variable, entry)) = unresolved_entry(profile, lookup) {
        return Some(Mistake {
            problem: format!("names no database ({}: {variable} is empty)", entry.location()),
            cure: "set the variable that it refers to".to_owned(),
        });
    }

    if let Some(Misspelling { written, meant, entry }) = find_misspelling(profile) {
        return Some(Mistake {
            problem: format!("names no database ({} has {written})", entry.location()),
            cure: format!("write {meant}"),
        });
    }

    if profile.selection == Selection::Path && database_entries(profile).is_empty() {
        return Some(Mistake {
            problem: "names no database".to_owned(),
            cure: format!("set {URL} there, or leave out `--env`"),
        });
    }

    let name = &profile.name;
    // A development profile needs no database of its own.
    let borrows_database = !profile.is_development()
        && database_file.is_some_and(|file| !is_meant_for_profile(file, profile));

    // The profile has no file, but other profiles have one, so its name may be wrong.
    if !profile.others.is_empty() {
        let problem = format!("has no file (there is {})", profile.others.join(", "));
        let cure = if borrows_database {
            format!("correct the name, or set {URL} in .env.{name}.local")
        } else {
            format!("correct the name, or create .env.{name}, which may be empty")
        };
        return Some(Mistake { problem, cure });
    }

    // A server whose only settings are in `.env` needs no file for its profile.
    let has_only_dotenv =
        profile.paths.is_empty() && database_file.is_some_and(|file| file.ends_with(".env"));
    if borrows_database && !has_only_dotenv {
        return Some(Mistake {
            problem: "names no database".to_owned(),
            cure: format!("set {URL} in .env.{name}.local or in the environment"),
        });
    }
    None
}

/// Whether a shared file is meant for the profile. The file that selects a profile is, and so is
/// `.env.local` beside such a `.env`.
fn is_meant_for_profile(file: &Path, profile: &Profile) -> bool {
    let Selection::File(selecting_file) = &profile.selection else { return false };
    selecting_file.as_path() == file || selecting_file.ends_with(".env")
}

/// Returns the first of [`NAMING_VARIABLES`] that a profile leaves empty because its value refers
/// to a variable that isn't set, with its assignment.
fn unresolved_entry<'a>(
    profile: &'a Profile,
    lookup: Lookup<'_>,
) -> Option<(&'static str, &'a Entry)> {
    // A profile that passes on the environment's database may list variables that aren't needed.
    if is_passed_on(URL, profile, lookup) || is_passed_on("DB_HOST", profile, lookup) {
        return None;
    }

    for name in NAMING_VARIABLES {
        if let Some(entry) = profile.entries.get(name)
            && entry.is_truncated
        {
            return Some((name, entry));
        }
    }
    None
}

/// Whether a profile lists a variable whose value comes from the environment, as in
/// `DB_HOST=${DB_HOST}`.
fn is_passed_on(name: &str, profile: &Profile, lookup: Lookup<'_>) -> bool {
    let is_listed = profile.entries.get(name).is_some_and(|entry| !entry.is_truncated);
    is_listed && find(name, lookup).is_some_and(|variable| variable.file.is_none())
}

/// A variable of a profile that nearly has the name of one of [`NAMING_VARIABLES`].
struct Misspelling<'a> {
    written: &'a str,
    meant: &'static str,
    entry: &'a Entry,
}

fn find_misspelling(profile: &Profile) -> Option<Misspelling<'_>> {
    for (written, entry) in &profile.entries {
        if settings::names().any(|known| known == written.as_str()) {
            continue;
        }
        // `DB2_HOST` and `LB_HOST` name other things. So a misspelling has no digit, and its first
        // two letters are right.
        if written.contains(|character: char| character.is_ascii_digit()) {
            continue;
        }
        let Some(start) = written.get(..2) else { continue };

        for meant in NAMING_VARIABLES {
            if meant[..2].eq_ignore_ascii_case(start) && doudou_text::is_slip(written, meant) {
                return Some(Misspelling { written, meant, entry });
            }
        }
    }
    None
}
