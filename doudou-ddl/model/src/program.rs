//! The name of the migration command, for advice.

use std::fmt;
use std::sync::OnceLock;

static NAME: OnceLock<String> = OnceLock::new();

/// Displays the name under which the command was run. In a service, that is `doudou ddl`.
#[derive(Debug, Clone, Copy)]
pub struct Program;

impl Program {
    /// Sets the name for this process. Only the first call has an effect.
    pub fn set(name: &str) {
        NAME.get_or_init(|| name.to_owned());
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(NAME.get().map_or("doudou ddl", String::as_str))
    }
}
