//! Encodes the frontend messages of PostgreSQL's extended query protocol.

use super::types::Type;

/// The encoding of an empty argument list in a `Bind` message: a 16-bit count of zero.
const NO_ARGUMENTS: &[u8] = &[0, 0];

/// The protocol's format code for values: text or binary.
#[derive(Clone, Copy)]
pub(super) enum Format {
    Text = 0,
    Binary = 1,
}

/// A buffer of encoded messages to send to the server. An empty statement name means the unnamed
/// prepared statement, which the next unnamed `Parse` replaces.
pub(super) struct Messages(pub(super) Vec<u8>);

impl Messages {
    #[inline(always)] // Most parts have a constant length, so inlining avoids calls of `memcpy`.
    fn add(&mut self, kind: u8, parts: &[&[u8]]) {
        let length = 4 + parts.iter().map(|part| part.len()).sum::<usize>();
        let mut head = [kind; 5];
        head[1..].copy_from_slice(&u32::try_from(length).unwrap_or(u32::MAX).to_be_bytes());
        self.0.extend_from_slice(&head);
        for part in parts {
            self.0.extend_from_slice(part);
        }
    }

    /// Appends `Parse`, which prepares a statement. If `types` is empty, the server infers the
    /// parameter types.
    pub(super) fn parse(&mut self, name: &str, sql: &str, types: &[Type]) {
        // Close the name first. A pooler may have registered it for an earlier `Parse` that the
        // server skipped after an error.
        if !name.is_empty() {
            self.close(name);
        }
        let count = (types.len() as u16).to_be_bytes();
        let oids: Vec<_> = types.iter().flat_map(|ty| ty.oid.to_be_bytes()).collect();
        self.add(b'P', &[name.as_bytes(), &[0], sql.as_bytes(), &[0], &count, &oids]);
    }

    pub(super) fn describe(&mut self, name: &str) {
        self.add(b'D', &[b"S", name.as_bytes(), &[0]]);
    }

    /// Appends `Bind` and `Execute`, which run a prepared statement. `arguments` must be encoded by
    /// [`super::wire::bind`].
    pub(super) fn run_with(&mut self, name: &str, arguments: &[u8], results: Format) {
        let all = |format: Format| [0, 1, 0, format as u8];
        self.add(
            b'B',
            &[&[0], name.as_bytes(), &[0], &all(Format::Binary), arguments, &all(results)],
        );
        // `Execute` on the unnamed portal, without a row limit.
        self.add(b'E', &[&[0; 5]]);
    }

    pub(super) fn run(&mut self, name: &str, results: Format) {
        self.run_with(name, NO_ARGUMENTS, results);
    }

    pub(super) fn run_once(&mut self, sql: &str, results: Format) {
        self.parse("", sql, &[]);
        self.run("", results);
    }

    pub(super) fn close(&mut self, name: &str) {
        self.add(b'C', &[b"S", name.as_bytes(), &[0]]);
    }

    /// Appends `Flush`, which makes the server send the responses that it has buffered so far.
    pub(super) fn flush(&mut self) {
        self.add(b'H', &[]);
    }

    /// Appends `Sync`, which ends a round trip. After an error, the server skips all messages up to
    /// the `Sync`.
    pub(super) fn sync(&mut self) {
        self.add(b'S', &[]);
    }

    /// Appends a `Query` of the simple query protocol. It is a complete round trip, and needs no
    /// `Sync`.
    pub(super) fn query(&mut self, sql: &str) {
        self.add(b'Q', &[sql.as_bytes(), &[0]]);
    }

    pub(super) fn terminate(&mut self) {
        self.add(b'X', &[]);
    }
}
