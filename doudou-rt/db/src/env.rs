//! Looks up variables in the process environment, then in the `.env` files that the server reads.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use crate::error::{Error, Result};

type Variables = HashMap<String, String>;

/// Returns a lookup function. Empty variables count as unset.
pub(crate) fn load() -> Result<impl Fn(&str) -> Option<String>> {
    let package = env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
    let mut files = Vec::new();
    for folder in [Some(PathBuf::new()), package, Some("..".into())].into_iter().flatten() {
        let base = read(&folder.join(".env"))?;
        let profile = env::var("GDD_ENV").ok().or_else(|| base.as_ref()?.get("GDD_ENV").cloned());
        let own =
            profile.as_ref().filter(|name| !name.is_empty()).map(|name| format!(".env.{name}"));
        let local = (profile.as_deref() != Some("test")).then(|| ".env.local".to_owned());
        for name in [own.clone().map(|name| name + ".local"), local, own].into_iter().flatten() {
            files.extend(read(&folder.join(name))?);
        }
        files.extend(base);
        if !files.is_empty() {
            break;
        }
    }
    Ok(move |name: &str| {
        let in_files = || files.iter().find_map(|file| file.get(name).cloned());
        env::var(name).ok().or_else(in_files).filter(|value| !value.is_empty())
    })
}

fn read(file: &Path) -> Result<Option<Variables>> {
    let text = match fs::read_to_string(file) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => {
            return Err(Error::Config(format!("cannot read {}: {error}", file.display())));
        }
    };
    let mut variables = Variables::new();
    for item in dotenvy::from_read_iter(text.trim_start_matches('\u{feff}').as_bytes()) {
        let (name, value) = item.map_err(|error| {
            // The line itself is not shown: it may hold a password.
            let start = match error {
                dotenvy::Error::LineParse(line, _) => text.find(&line).unwrap_or_default(),
                _ => 0,
            };
            let line = text[..start].matches('\n').count() + 1;
            Error::Config(format!(
                "{}:{line}: expected NAME=value; quote values with spaces",
                file.display()
            ))
        })?;
        variables.entry(name).or_insert(value);
    }
    Ok(Some(variables))
}
