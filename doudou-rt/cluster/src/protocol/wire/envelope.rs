//! Encrypts and authenticates datagrams and frames.
//!
//! ```text
//! sealed:  version  flags  key id  nonce (24)      ciphertext  tag (16)
//! plain:   version  flags  label (8)  checksum (4)  content
//! ```
//!
//! With a key, the content is encrypted with XChaCha20-Poly1305. The associated data covers the
//! header, the cluster label, the message kind and, for a response, the nonce of its request.
//! Without a key, the label hash and checksum only prevent clusters from merging by accident.

use chacha20poly1305::aead::AeadInOut;
use chacha20poly1305::{KeyInit, Tag, XChaCha20Poly1305, XNonce};
use rand::Rng;

use crate::hash::hash;
use crate::{Plaintext, Settings};

/// First byte of every envelope: a magic nibble and a version nibble. It differs from the first
/// byte of memberlist, TLS and HTTP messages.
const VERSION: u8 = 0xd1;
/// Selects the magic nibble of the first byte.
const MAGIC_MASK: u8 = 0xf0;

const PLAIN: u8 = 0;
const SEALED: u8 = 1;

const NONCE: usize = 24;
const TAG: usize = 16;
const SEALED_HEAD: usize = 3 + NONCE;
const PLAIN_HEAD: usize = 2 + 8 + 4;

/// Maximum bytes that an envelope adds to its content.
pub(crate) const OVERHEAD: usize = SEALED_HEAD + TAG;

/// The message kind. It is authenticated, so one kind cannot be replayed as another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Datagram,
    Request,
    /// A TCP response. It is bound to the nonce of its request to prevent replay.
    Answer,
}

/// The reason an incoming message was rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rejected {
    /// The message belongs to a different protocol.
    Protocol,
    /// The message has an unknown version or flag.
    Version,
    /// Authentication failed: wrong key, wrong cluster label or modified content.
    Auth,
    /// An unencrypted message with a different cluster label.
    Label,
    /// The content cannot be decoded.
    Decode,
    /// The message is too long or too short.
    Size,
    /// The sender or a mentioned address is not allowed.
    Cidr,
    /// The member limit is reached.
    Full,
}

impl Rejected {
    pub(crate) const ALL: [Self; 8] = [
        Self::Protocol,
        Self::Version,
        Self::Auth,
        Self::Label,
        Self::Decode,
        Self::Size,
        Self::Cidr,
        Self::Full,
    ];

    /// Returns the metric label.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Protocol => "protocol",
            Self::Version => "version",
            Self::Auth => "auth",
            Self::Label => "label",
            Self::Decode => "decode",
            Self::Size => "size",
            Self::Cidr => "cidr",
            Self::Full => "full",
        }
    }
}

/// Seals and opens the messages of one cluster.
pub(crate) struct Envelope {
    /// The first key encrypts, all keys decrypt.
    keys: Vec<Key>,
    /// Always `Sent` without keys.
    plaintext: Plaintext,
    label: Box<[u8]>,
    label_hash: [u8; 8],
}

struct Key {
    /// A one-byte fingerprint that does not reveal the key.
    id: u8,
    cipher: XChaCha20Poly1305,
}

impl Key {
    fn new(bytes: &[u8; 32]) -> Self {
        let cipher = XChaCha20Poly1305::new(bytes.into());
        // The tag is a pseudorandom function of the key. A random nonce is practically never zero.
        let tag = cipher.encrypt_inout_detached(
            &XNonce::default(),
            b"id of the key",
            (&mut [][..]).into(),
        );
        Self { id: tag.map_or(0, |tag| tag[0]), cipher }
    }

    /// Returns a fingerprint of the cluster that has this key and this label.
    fn cluster_fingerprint(&self, label_hash: [u8; 8]) -> [u8; 8] {
        // The key stream reveals nothing. This nonce has no other use, and the tag is dropped.
        let mut bytes = label_hash;
        let nonce = XNonce::from([0xff; NONCE]);
        let _ = self.cipher.encrypt_inout_detached(&nonce, &[], (&mut bytes[..]).into());
        bytes
    }
}

impl Envelope {
    pub(crate) fn new(keys: &[[u8; 32]], label: &str) -> Self {
        Self {
            keys: keys.iter().map(Key::new).collect(),
            plaintext: if keys.is_empty() { Plaintext::Sent } else { Plaintext::Rejected },
            label: label.as_bytes().into(),
            label_hash: hash(label.as_bytes()).to_be_bytes(),
        }
    }

    pub(crate) fn of(settings: &Settings) -> Self {
        let mut envelope = Self::new(&settings.keys, &settings.cluster);
        if envelope.has_key() {
            envelope.plaintext = settings.plaintext;
        }
        envelope
    }

    /// Returns a fingerprint of the cluster for each key, and one for unencrypted messages. A node
    /// accepts the gossip of a peer if and only if it has the peer's first fingerprint.
    pub(crate) fn fingerprints(&self) -> Vec<u64> {
        let mut fingerprints: Vec<_> =
            self.keys.iter().map(|key| key.cluster_fingerprint(self.label_hash)).collect();
        match self.plaintext {
            Plaintext::Sent => fingerprints.insert(0, self.label_hash),
            Plaintext::Accepted => fingerprints.push(self.label_hash),
            Plaintext::Rejected => {}
        }
        fingerprints.into_iter().map(u64::from_be_bytes).collect()
    }

    /// Whether an encryption key is configured.
    pub(crate) fn has_key(&self) -> bool {
        !self.keys.is_empty()
    }

    /// Seals `content`. `bound_to` is the request's nonce for a response, and empty otherwise.
    ///
    /// Nonces come from `rng`. Reusing one breaks the encryption, so outside tests `rng` must be a
    /// cryptographic generator freshly seeded by the system.
    pub(crate) fn seal(
        &self,
        kind: Kind,
        bound_to: &[u8],
        content: &[u8],
        rng: &mut impl Rng,
    ) -> Vec<u8> {
        // The response to an encrypted request may hold what only the owners of a key may read.
        let is_encrypted = self.plaintext != Plaintext::Sent || !bound_to.is_empty();
        let key = match self.keys.first() {
            Some(key) if is_encrypted => key,
            _ => return self.seal_plain(kind, content),
        };

        let mut sealed = Vec::with_capacity(OVERHEAD + content.len());
        sealed.extend([VERSION, SEALED, key.id]);
        let mut nonce = [0; NONCE];
        rng.fill_bytes(&mut nonce);
        sealed.extend(nonce);
        sealed.extend(content);

        let associated_data = self.associated_data(key.id, kind, bound_to);
        let (_, text) = sealed.split_at_mut(SEALED_HEAD);
        match key.cipher.encrypt_inout_detached(&nonce.into(), &associated_data, text.into()) {
            Ok(tag) => sealed.extend(tag),
            // Fails only above 256 GiB. Never send the plaintext.
            Err(_) => sealed.clear(),
        }
        sealed
    }

    /// Wraps `content` in an unencrypted envelope.
    fn seal_plain(&self, kind: Kind, content: &[u8]) -> Vec<u8> {
        let mut plain = Vec::with_capacity(PLAIN_HEAD + content.len());
        plain.extend([VERSION, PLAIN]);
        plain.extend(self.label_hash);
        plain.extend(checksum(kind, content));
        plain.extend(content);
        plain
    }

    /// Verifies an envelope and returns its content.
    pub(crate) fn open(
        &self,
        kind: Kind,
        bound_to: &[u8],
        envelope: &[u8],
    ) -> Result<Vec<u8>, Rejected> {
        let [version, flags, rest @ ..] = envelope else { return Err(Rejected::Protocol) };
        if version & MAGIC_MASK != VERSION & MAGIC_MASK {
            return Err(Rejected::Protocol);
        }
        match (*version, *flags) {
            (VERSION, SEALED) => self.open_sealed(kind, bound_to, rest),
            (VERSION, PLAIN) => self.open_plain(kind, rest),
            _ => Err(Rejected::Version),
        }
    }

    fn open_sealed(&self, kind: Kind, bound_to: &[u8], rest: &[u8]) -> Result<Vec<u8>, Rejected> {
        let (key_id, rest) = rest.split_first().ok_or(Rejected::Size)?;
        let (nonce, rest) = rest.split_first_chunk::<NONCE>().ok_or(Rejected::Size)?;
        let (text, tag) = rest.split_last_chunk::<TAG>().ok_or(Rejected::Size)?;
        let nonce = XNonce::from(*nonce);
        let tag = Tag::from(*tag);
        let associated_data = self.associated_data(*key_id, kind, bound_to);

        // An id has only one byte, so several keys may share it.
        for key in self.keys.iter().filter(|key| key.id == *key_id) {
            let mut content = text.to_vec();
            let opened = key.cipher.decrypt_inout_detached(
                &nonce,
                &associated_data,
                (&mut content[..]).into(),
                &tag,
            );
            if opened.is_ok() {
                return Ok(content);
            }
        }
        Err(Rejected::Auth)
    }

    fn open_plain(&self, kind: Kind, rest: &[u8]) -> Result<Vec<u8>, Rejected> {
        if self.plaintext == Plaintext::Rejected {
            return Err(Rejected::Auth);
        }
        let (label, rest) = rest.split_first_chunk::<8>().ok_or(Rejected::Size)?;
        let (sum, content) = rest.split_first_chunk::<4>().ok_or(Rejected::Size)?;
        if *sum != checksum(kind, content) {
            return Err(Rejected::Decode);
        }
        if *label != self.label_hash {
            return Err(Rejected::Label);
        }
        Ok(content.to_vec())
    }

    /// Builds the data that is authenticated together with the content.
    fn associated_data(&self, key_id: u8, kind: Kind, bound_to: &[u8]) -> Vec<u8> {
        let mut data = vec![VERSION, SEALED, key_id, kind as u8, bound_to.len() as u8];
        data.extend(bound_to);
        data.extend(&self.label);
        data
    }
}

/// Returns the nonce of an envelope, or an empty slice if it is unencrypted.
pub(crate) fn nonce_of(envelope: &[u8]) -> &[u8] {
    match envelope {
        [VERSION, SEALED, _, rest @ ..] => rest.get(..NONCE).unwrap_or_default(),
        _ => &[],
    }
}

fn checksum(kind: Kind, content: &[u8]) -> [u8; 4] {
    let sum = hash(content) ^ crate::hash::mix(kind as u64 + 1);
    (sum as u32).to_be_bytes()
}
