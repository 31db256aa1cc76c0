//! An index of the values and keys in a JSON text.
//!
//! Unlike a tree from `serde_json`, it needs no allocation per value and keeps the position of each
//! number. The scan doesn't validate the syntax.

use std::borrow::Cow;

use serde::de::IgnoredAny;

/// The index of a token, and the JSON that replaces it.
pub(super) type Edit = (usize, String);

/// The replacement that removes a value, with its key and its comma.
pub(super) const REMOVED: &str = "";

/// The nesting depth that `serde_json` refuses to decode. Deeper values aren't indexed.
pub(super) const MAX_DEPTH: usize = 128;

/// The values and keys of a text, in order. The first is the whole document.
pub(super) struct Tokens<'j> {
    json: &'j [u8],
    all: Vec<Token>,
}

struct Token {
    start: u32,
    /// The end of a scalar, or of the opening bracket of a container.
    end: u32,
    /// The index of the first token after this value and its children.
    next: u32,
}

impl<'j> Tokens<'j> {
    /// Indexes a text. Returns `None` if it is empty, unbalanced or larger than 4 GiB.
    pub(super) fn scan(json: &'j [u8]) -> Option<Self> {
        // A token stores its positions as `u32`.
        u32::try_from(json.len()).ok()?;
        let mut all: Vec<Token> = Vec::with_capacity(json.len().min(4096) / 4);
        // The index of the latest token at each depth. Below `depth`, these are open containers.
        let mut open = [0; MAX_DEPTH];
        let mut depth = 0_usize;
        let mut end = 0;
        while let Some(byte) = json.get(end) {
            let start = end;
            end += 1;
            match byte {
                0..=b' ' | b',' | b':' => continue,
                b']' | b'}' => {
                    depth = depth.checked_sub(1)?;
                    if let Some(&index) = open.get(depth) {
                        all[index as usize].next = all.len() as u32;
                    }
                    continue;
                }
                b'[' | b'{' => {}
                b'"' => end = string_end(json, end)?,
                _ => {
                    let is_inside = |byte: &&u8| !matches!(byte, 0..=b' ' | b',' | b']' | b'}');
                    end += json[end..].iter().take_while(is_inside).count();
                }
            }
            if let Some(index) = open.get_mut(depth) {
                *index = all.len() as u32;
                all.push(Token { start: start as u32, end: end as u32, next: *index + 1 });
            }
            depth += usize::from(matches!(byte, b'[' | b'{'));
        }
        if depth != 0 || all.is_empty() {
            return None;
        }
        Some(Self { json, all })
    }

    /// Returns the text of a scalar, or the opening bracket of a container. It is never empty.
    pub(super) fn raw(&self, at: usize) -> &'j [u8] {
        &self.json[self.all[at].start as usize..self.all[at].end as usize]
    }

    /// Returns the unescaped content of a string.
    pub(super) fn text(&self, at: usize) -> Option<Cow<'j, [u8]>> {
        let raw @ [b'"', content @ .., _] = self.raw(at) else { return None };
        if !content.contains(&b'\\') {
            return Some(content.into());
        }
        serde_json::from_slice(raw).ok().map(|text: String| text.into_bytes().into())
    }

    /// Lists the items of an array, or alternately the keys and values of an object.
    pub(super) fn children(&self, at: usize) -> impl Iterator<Item = usize> {
        let end = self.all[at].next as usize;
        let inside = move |index: usize| if index < end { Some(index) } else { None };
        std::iter::successors(inside(at + 1), move |index| inside(self.all[*index].next as usize))
    }

    /// Lists the keys of an object with their values.
    pub(super) fn entries(&self, at: usize) -> impl Iterator<Item = (Cow<'j, [u8]>, usize)> {
        let mut children = self.children(at);
        std::iter::from_fn(move || {
            let key = self.text(children.next()?).unwrap_or_default();
            let value = children.next()?;
            Some((key, value))
        })
    }

    /// Returns the keys and indexes that lead to a value.
    pub(super) fn path(&self, target: usize) -> Vec<String> {
        let mut path = Vec::new();
        let mut at = 0;
        // Tokens are in the order of the text, so the target is in the last child that doesn't
        // start after it.
        while let Some((index, child)) =
            self.children(at).take_while(|child| *child <= target).enumerate().last()
        {
            let key = if self.raw(at) == b"{" { self.text(child - 1) } else { None };
            path.push(match key {
                Some(key) => String::from_utf8_lossy(&key).into_owned(),
                None => index.to_string(),
            });
            at = child;
        }
        path
    }

    /// Returns the value that a JSON pointer leads to.
    pub(super) fn find(&self, pointer: &str) -> Option<usize> {
        let mut at = 0;
        for segment in pointer.split('/').skip(1) {
            let name = segment.replace("~1", "/").replace("~0", "~");
            if self.raw(at) == b"[" {
                at = self.children(at).nth(name.parse().ok()?)?;
            } else {
                let (_, value) = self.entries(at).find(|(key, _)| **key == *name.as_bytes())?;
                at = value;
            }
        }
        Some(at)
    }

    /// Whether a token is the value `outer` or a part of it.
    pub(super) fn holds(&self, outer: usize, at: usize) -> bool {
        (outer..self.all[outer].next as usize).contains(&at)
    }

    /// Returns the text with some scalars, keys or arrays of numbers replaced, and some values
    /// [`REMOVED`].
    pub(super) fn respell(&self, mut edits: Vec<Edit>) -> Vec<u8> {
        edits.sort_unstable();
        let mut json = Vec::with_capacity(self.json.len());
        // The position up to which the original text has been copied or replaced.
        let mut copied = 0;
        for (index, (at, text)) in edits.iter().enumerate() {
            let at = *at;
            let is_removal = text == REMOVED;
            let start = if is_removal { self.start_with_key(at) } else { self.start(at) };

            // An edit within a removed member has no effect. That includes an edit of its key,
            // which comes just before the removal.
            let is_removed_key =
                self.is_key(at) && edits.get(index + 1) == Some(&(at + 1, REMOVED.into()));
            if start < copied || is_removed_key {
                continue;
            }

            json.extend(&self.json[copied..start]);
            json.extend(text.bytes());
            copied = if is_removal { self.skip(at, &mut json) } else { self.replaced_end(at) };
            // The padding keeps the positions that later errors report.
            let gap = self.json[start..copied].iter().skip(text.len());
            json.extend(gap.map(|&byte| if byte == b'\n' { byte } else { b' ' }));
        }
        json.extend(&self.json[copied..]);
        json
    }

    fn start(&self, at: usize) -> usize {
        self.all[at].start as usize
    }

    /// Returns the position of a value's key, or of the value itself if it has no key.
    fn start_with_key(&self, at: usize) -> usize {
        let has_key = self.json[..self.start(at)].trim_ascii_end().ends_with(b":");
        if has_key { self.start(at - 1) } else { self.start(at) }
    }

    fn is_key(&self, at: usize) -> bool {
        self.json[self.all[at].end as usize..].trim_ascii_start().starts_with(b":")
    }

    /// Returns the position after a scalar, a key or an array of numbers.
    fn replaced_end(&self, at: usize) -> usize {
        let end = self.all[at].end as usize;
        if self.raw(at) == b"["
            && let Some(bracket) = memchr::memchr(b']', &self.json[end..])
        {
            return end + bracket + 1;
        }
        end
    }

    /// Returns the position after a value and its comma. The last value of a container has none, so
    /// the comma at the end of `before` is blanked instead.
    fn skip(&self, at: usize, before: &mut [u8]) -> usize {
        let rest = &self.json[self.start(at)..];
        let mut values = serde_json::Deserializer::from_slice(rest).into_iter::<IgnoredAny>();
        // Malformed text is skipped to its end, so that it isn't scanned again.
        let Some(Ok(_)) = values.next() else { return self.json.len() };
        let rest = rest[values.byte_offset()..].trim_ascii_start();
        if let Some(after_comma) = rest.strip_prefix(b",") {
            return self.json.len() - after_comma.len();
        }

        if let Some(last) = before.iter_mut().rfind(|byte| !byte.is_ascii_whitespace())
            && *last == b','
        {
            *last = b' ';
        }
        self.json.len() - rest.len()
    }
}

/// Returns the position after the closing quote of the string whose content begins at `at`.
fn string_end(json: &[u8], mut at: usize) -> Option<usize> {
    loop {
        at += memchr::memchr2(b'"', b'\\', json.get(at..)?)?;
        if json[at] == b'"' {
            return Some(at + 1);
        }
        at += 2;
    }
}
