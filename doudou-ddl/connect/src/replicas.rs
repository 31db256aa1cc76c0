//! The list of read replicas in a variable.

use std::fmt;
use std::str::FromStr;

use crate::{Error, Target};

/// The read replicas listed in a variable. `Display` omits their passwords.
#[derive(Debug, Clone, Default)]
pub struct Replicas(Vec<Target>);

impl FromStr for Replicas {
    type Err = Error;

    /// Parses the value of `DB_BACKFILL_REPLICAS`.
    fn from_str(text: &str) -> Result<Self, Error> {
        Self::parse(text).map_err(Self::backfill_error)
    }
}

impl Replicas {
    /// Blames `DB_BACKFILL_REPLICAS` for an error.
    pub fn backfill_error(error: impl fmt::Display) -> Error {
        Error::Options(format!("DB_BACKFILL_REPLICAS: {error}"))
    }

    /// Returns the parsed URLs.
    pub fn targets(&self) -> &[Target] {
        &self.0
    }

    /// Parses URLs that are separated by spaces or commas.
    ///
    /// # Errors
    /// As [`Target::parse`].
    pub fn parse(text: &str) -> Result<Self, Error> {
        // Split only at a comma that precedes a URL scheme, because a password may contain commas
        // too.
        let text = ["mysql://", "mariadb://", "postgres://", "postgresql://"]
            .iter()
            .fold(text.to_owned(), |text, scheme| {
                text.replace(&format!(",{scheme}"), &format!(" {scheme}"))
            });
        let parse = |url: &str| Ok(Target::parse(url.trim_end_matches(','))?.0);
        text.split_whitespace().map(parse).collect::<Result<_, _>>().map(Self)
    }
}

impl fmt::Display for Replicas {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.0.iter().map(Target::to_string)).join(" "))
    }
}
