//! The list of read replicas in a variable.

use std::fmt;

use crate::{Error, Target};

/// The read replicas listed in a variable. `Display` omits their passwords.
#[derive(Debug, Clone, Default)]
pub struct Replicas(Vec<Target>);

impl Replicas {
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
        let mut spaced = text.to_owned();
        for scheme in ["mysql://", "mariadb://", "jdbc:mysql://", "postgres://", "postgresql://"] {
            spaced = spaced.replace(&format!(",{scheme}"), &format!(" {scheme}"));
        }

        let mut targets = Vec::new();
        for url in spaced.split_whitespace() {
            let (target, _warnings) = Target::parse(url.trim_end_matches(','))?;
            targets.push(target);
        }
        Ok(Self(targets))
    }
}

impl fmt::Display for Replicas {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.iter().map(Target::to_string).collect::<Vec<_>>().join(" "))
    }
}
