//! The keys by which the services of a workspace recognise each other.
//!
//! A service has three: the previous, the current and the next. It signs with the current one, and
//! all three are trusted. So processes from before and after a [`shift`] accept each other, in
//! whatever order they are replaced.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write;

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
    let (with, without): (Vec<_>, Vec<_>) = services.partition(|(_, has_own)| *has_own);
    match with.first().zip(without.first()) {
        Some(((one, _), (other, _))) => {
            Err(failure!("{one} has a {OWN_KEY} of its own, but {other} has none")
                .help("give each service one, or remove it to get generated keys"))
        }
        None => Ok(with.is_empty()),
    }
}

fn private_key() -> Result<String> {
    Ok(BASE64_STANDARD.encode([PRIVATE_START, &random::bytes()?].concat()))
}

fn public_key(private: &str) -> Option<String> {
    let pair =
        Ed25519KeyPair::from_pkcs8_maybe_unchecked(&BASE64_STANDARD.decode(private).ok()?).ok()?;
    Some(BASE64_STANDARD.encode([PUBLIC_START, pair.public_key().as_ref()].concat()))
}

/// Refuses an entry of [`PUBLIC_KEYS`] with which no process would start. It may be a private key,
/// so it isn't shown.
fn checked(package: &str, entry: &str) -> Result<String> {
    let key = entry.split_once(':').and_then(|(_, key)| BASE64_STANDARD.decode(key.trim()).ok());
    match key.as_ref().and_then(|key| key.strip_prefix(PUBLIC_START)).map(<[u8]>::len) {
        Some(ED25519_PUBLIC_KEY_LEN) => Ok(entry.to_owned()),
        _ => Err(failure!("{PUBLIC_KEYS} of {package} has an entry that is no public Ed25519 key")
            .help("write NAME:KEY, with the middle line from `openssl pkey -pubout`")),
    }
}

pub(crate) fn new_ring() -> Result<String> {
    Ok([private_key()?, private_key()?, private_key()?].join(","))
}

/// Drops the previous key, and adds a new next one.
pub(crate) fn shift(ring: &str) -> Result<String> {
    Ok(format!("{},{}", ring.split_once(',').unwrap_or_default().1, private_key()?))
}

impl Rings {
    /// Returns the keys for development. They are kept in the target folder, so that a login
    /// outlives `doudou run`, and so that two terminals agree.
    pub(crate) fn of_development(workspace: &Workspace) -> Result<Self> {
        let folder = workspace.target_directory.join("doudou-keys");
        let mut rings = Self::default();
        let packages = are_used(workspace).then(|| workspace.services());
        for Package { name, .. } in packages.into_iter().flatten() {
            let path = folder.join(name);
            let ring = new_ring()?;
            let keep = || {
                fs::create_dir_all(&folder)?;
                let mut file = tempfile::NamedTempFile::new_in(&folder)?;
                file.write_all(ring.as_bytes())?;
                // An earlier file wins. Any other failure shows when it is read.
                let _ = file.persist_noclobber(&path);
                fs::read_to_string(&path)
            };
            let kept =
                keep().context(format_args!("can't keep a key in {}", files::shown(&path)))?;
            rings.0.insert(name.clone(), kept);
        }
        Ok(rings)
    }

    /// Returns the variables of a package, if it has keys. `listed` are further public keys.
    pub(crate) fn variables(
        &self,
        package: &str,
        listed: Option<&str>,
    ) -> Result<Vec<(String, String)>> {
        let mut own = None;
        let mut public = Vec::new();
        for (name, ring) in &self.0 {
            let damaged = || {
                failure!("the stored keys of {name} are damaged")
                    .help("delete them to get new ones")
            };
            let keys @ [_, current, _] = &ring.trim().split(',').collect::<Vec<_>>()[..] else {
                return Err(damaged());
            };
            own = own.or((name == package).then(|| format!("{name}:{current}")));
            // A callee tries them in this order.
            for key in keys.iter().cycle().skip(1).take(keys.len()) {
                public.push(format!("{name}:{}", public_key(key).ok_or_else(damaged)?));
            }
        }
        for entry in listed.unwrap_or_default().split(',').filter(|entry| !entry.trim().is_empty())
        {
            public.push(checked(package, entry.trim())?);
        }
        let both =
            |own| vec![(OWN_KEY.to_owned(), own), (PUBLIC_KEYS.to_owned(), public.join(","))];
        Ok(own.map(both).unwrap_or_default())
    }
}
