//! The keys by which the services of a workspace recognise each other.
//!
//! A service has three: the previous, the current and the next. It signs with the current one, and
//! all three are trusted. So processes from before and after a [`shift`] accept each other, in
//! whatever order they are replaced.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::path::Path;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use ring::signature::{ED25519_PUBLIC_KEY_LEN, Ed25519KeyPair, KeyPair};

use crate::outcome::{Context, Result, failure};
use crate::project::{Package, Workspace};
use crate::{files, random};

pub(crate) const OWN_KEY: &str = "JWT_SERVICE_KEY";
pub(crate) const PUBLIC_KEYS: &str = "JWT_SERVICE_PUBLIC_KEYS";
/// The name under which the three keys are stored. No process gets them.
pub(crate) const RING: &str = "PREVIOUS_CURRENT_NEXT";

/// The bytes before an Ed25519 key in DER (RFC 8410, sections 4 and 7).
const PRIVATE_START: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
const PUBLIC_START: &[u8] = b"\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00";

/// The three private keys of each package, separated by commas.
#[derive(Default)]
pub(crate) struct Rings(pub(crate) BTreeMap<String, String>);

/// Whether a package has the feature `identity`.
pub(crate) fn are_used_by(package: &Package) -> bool {
    package.has_feature("identity")
}

pub(crate) fn are_used(workspace: &Workspace) -> bool {
    workspace.packages.iter().any(are_used_by)
}

/// Whether the command provides the keys. It takes each service's name, and whether that has a key
/// of its own. A mix is refused, because the two groups wouldn't know each other.
pub(crate) fn are_generated<'a>(services: impl Iterator<Item = (&'a str, bool)>) -> Result<bool> {
    let (with_key, without_key): (Vec<_>, Vec<_>) = services.partition(|(_, has_key)| *has_key);
    if let Some((one, _)) = with_key.first()
        && let Some((other, _)) = without_key.first()
    {
        return Err(failure!("{one} has a {OWN_KEY} of its own, but {other} has none")
            .help("give each service one, or remove it to get generated keys"));
    }
    Ok(with_key.is_empty())
}

fn private_key() -> Result<String> {
    Ok(BASE64_STANDARD.encode([PRIVATE_START, &random::bytes()?].concat()))
}

fn public_key(private: &str) -> Option<String> {
    let der = BASE64_STANDARD.decode(private).ok()?;
    let pair = Ed25519KeyPair::from_pkcs8_maybe_unchecked(&der).ok()?;
    Some(BASE64_STANDARD.encode([PUBLIC_START, pair.public_key().as_ref()].concat()))
}

/// Refuses an entry of [`PUBLIC_KEYS`] with which no process would start. It may be a private key,
/// so it isn't shown.
fn checked(package: &str, entry: &str) -> Result<String> {
    if let Some((_name, key)) = entry.split_once(':')
        && let Ok(der) = BASE64_STANDARD.decode(key.trim())
        && let Some(bytes) = der.strip_prefix(PUBLIC_START)
        && bytes.len() == ED25519_PUBLIC_KEY_LEN
    {
        return Ok(entry.to_owned());
    }
    Err(failure!("{PUBLIC_KEYS} of {package} has an entry that is no public Ed25519 key")
        .help("write NAME:KEY, with the middle line from `openssl pkey -pubout`"))
}

pub(crate) fn new_ring() -> Result<String> {
    Ok([private_key()?, private_key()?, private_key()?].join(","))
}

/// Drops the previous key, and adds a new next one.
pub(crate) fn shift(ring: &str) -> Result<String> {
    let (_previous, current_and_next) = ring.split_once(',').unwrap_or_default();
    Ok(format!("{current_and_next},{}", private_key()?))
}

/// Writes `ring` to `path` in `folder`, unless that file exists. Returns the ring in the file.
fn store_if_absent(folder: &Path, path: &Path, ring: &str) -> io::Result<String> {
    fs::create_dir_all(folder)?;
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(ring.as_bytes())?;
    // An earlier file wins. Any other failure shows when it is read.
    let _ = file.persist_noclobber(path);
    fs::read_to_string(path)
}

impl Rings {
    /// Returns the keys for development. They are kept in the target folder, so that a login
    /// outlives `doudou run`, and so that two terminals agree.
    pub(crate) fn of_development(workspace: &Workspace) -> Result<Self> {
        let folder = workspace.target_directory.join("doudou-keys");
        let mut rings = Self::default();
        if !are_used(workspace) {
            return Ok(rings);
        }
        for Package { name, .. } in workspace.services() {
            let path = folder.join(name);
            let ring = store_if_absent(&folder, &path, &new_ring()?)
                .context(format_args!("can't keep a key in {}", files::shown(&path)))?;
            rings.0.insert(name.clone(), ring);
        }
        Ok(rings)
    }

    /// Returns the variables of a package, if it has keys. `listed` are further public keys.
    pub(crate) fn variables(
        &self,
        package: &str,
        listed: Option<&str>,
    ) -> Result<Vec<(String, String)>> {
        let mut signing_key = None;
        let mut public_keys = Vec::new();
        for (name, ring) in &self.0 {
            let damaged = || {
                failure!("the stored keys of {name} are damaged")
                    .help("delete them to get new ones")
            };
            let keys: Vec<_> = ring.trim().split(',').collect();
            let [previous, current, next] = keys[..] else { return Err(damaged()) };
            if name == package {
                signing_key = Some(format!("{name}:{current}"));
            }
            // A callee tries them in this order.
            for key in [current, next, previous] {
                public_keys.push(format!("{name}:{}", public_key(key).ok_or_else(damaged)?));
            }
        }

        for entry in listed.unwrap_or_default().split(',').map(str::trim) {
            if !entry.is_empty() {
                public_keys.push(checked(package, entry)?);
            }
        }

        let Some(signing_key) = signing_key else { return Ok(Vec::new()) };
        Ok(vec![(OWN_KEY.to_owned(), signing_key), (PUBLIC_KEYS.to_owned(), public_keys.join(","))])
    }
}
