//! Detection of misspelled `GDD_*` variables.

use std::env;
use std::fmt;

use doudou_text::dotenv::Files;

use super::VARIABLES;

/// A `GDD_*` variable that the runtime does not know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownVariable {
    /// The name as it was set.
    pub name: String,
    /// The variable that was probably meant.
    pub meant: Option<&'static str>,
}

impl fmt::Display for UnknownVariable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is not a known variable", self.name)?;
        match self.meant {
            Some(meant) => write!(f, "; did you mean {meant}?"),
            None => Ok(()),
        }
    }
}

/// Returns the unknown `GDD_*` variables of the environment and the `.env` files, sorted by name.
/// [`Server::run`](crate::Server::run) logs a warning for each.
///
/// A file that can't be read counts as empty.
#[must_use]
pub fn unknown_variables() -> Vec<UnknownVariable> {
    let files = Files::find().entries;
    let process = env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    unknown(process.chain(files.into_keys()))
}

fn unknown(names: impl Iterator<Item = String>) -> Vec<UnknownVariable> {
    let is_known = |name: &str| VARIABLES.iter().any(|variable| variable.name == name);
    let mut names: Vec<String> = names
        .filter(|name| name.to_ascii_uppercase().starts_with("GDD_") && !is_known(name))
        .collect();
    names.sort_unstable();
    names.dedup();
    names.into_iter().map(|name| UnknownVariable { meant: nearest(&name), name }).collect()
}

/// Returns the most similar known name: one that extends or shortens `name`, or one that
/// differs in at most a third of its characters.
fn nearest(name: &str) -> Option<&'static str> {
    let name = name.to_ascii_uppercase().replace("PWD", "PASS");
    let distance = |known: &&str| strsim::damerau_levenshtein(&name, known);
    let known = || VARIABLES.iter().map(|variable| variable.name);
    let overlaps = |known: &&str| name.starts_with(known) || known.starts_with(&name);
    let is_close = |known: &&str| distance(known) * 3 <= known.len() - "GDD_".len();
    known().filter(|it| overlaps(it) || is_close(it)).min_by_key(distance)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspelled_variables_get_a_suggestion() {
        let names = ["GDD_PROT", "PATH", "GDD_PORT", "GDD_NACOS_ADDR", "GDD_LOGLEVEL", "GDD_PROT"];
        let shown: Vec<String> =
            unknown(names.map(str::to_owned).into_iter()).iter().map(ToString::to_string).collect();
        assert_eq!(
            shown,
            [
                "GDD_LOGLEVEL is not a known variable; did you mean GDD_LOG_LEVEL?",
                "GDD_NACOS_ADDR is not a known variable",
                "GDD_PROT is not a known variable; did you mean GDD_PORT?",
            ]
        );
    }

    #[test]
    fn longer_and_shorter_spellings_get_a_suggestion() {
        for (name, meant) in [
            ("GDD_MANAGE_PASSWORD", "GDD_MANAGE_PASS"),
            ("GDD_MANAGE_PWD", "GDD_MANAGE_PASS"),
            ("GDD_MANAGE_USERNAME", "GDD_MANAGE_USER"),
            ("GDD_ETCD_PASSWORD", "GDD_ETCD_PASS"),
            ("GDD_MEM_SECRET", "GDD_MEM_SECRET_KEY"),
            ("GDD_TLS_KEY_FILE", "GDD_TLS_KEY"),
        ] {
            assert_eq!(nearest(name), Some(meant), "{name}");
        }
    }
}
