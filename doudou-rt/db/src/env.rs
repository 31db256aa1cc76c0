//! Looks up variables in the process environment, then in the `.env` files that the server reads.

use doudou_connect::Variable;
use doudou_text::dotenv::{Files, is_of_database, process};

use crate::error::{Error, Result};

/// Reads the files, and logs their warnings.
pub(crate) fn load() -> Result<Files> {
    let files = Files::find().checked().map_err(|error| Error::Config(error.to_string()))?;
    for warning in files.warnings(&process, is_of_database) {
        doudou_text::log!(WARN, "{warning}");
    }
    Ok(files)
}

/// Returns a lookup function. Empty variables count as unset.
pub(crate) fn lookup(files: &Files) -> impl Fn(&str) -> Option<Variable> {
    |name| Variable::find(name, &process, files)
}
