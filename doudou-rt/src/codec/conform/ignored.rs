//! Finds the keys of a JSON request that no field takes, for the warnings about them.

use super::object::{Entry, Field, Object};
use super::tokens::Tokens;
use super::walk::accepts;
use crate::body::shape::Shape;
use crate::codec::warnings;

/// Maximum number of values that are examined in a request.
const MOST_VALUES: u32 = 2_000;

/// Maximum number of untagged enums on the way to a value. Each reads its content again.
const MOST_UNTAGGED: u32 = 2;

/// Reports the ignored keys of a document that has this shape.
#[inline(never)]
pub(super) fn report(tokens: &Tokens<'_>, shape: &Shape) {
    Search { tokens, steps: MOST_VALUES }.visit(shape, 0, 0);
}

struct Search<'t> {
    tokens: &'t Tokens<'t>,
    /// The remaining work. The methods return `None` when it is spent.
    steps: u32,
}

impl Search<'_> {
    /// Examines the value `at`. `untagged` is the number of untagged enums on the way to it.
    fn visit(&mut self, shape: &Shape, at: usize, untagged: u32) -> Option<()> {
        self.steps = self.steps.checked_sub(1)?;
        let tokens = self.tokens;
        match (shape.unrestricted(), tokens.raw(at)) {
            (Shape::Optional(inner) | Shape::Newtype(inner), _) => self.visit(inner, at, untagged),
            (Shape::Untagged(variants), b"[" | b"{") if untagged < MOST_UNTAGGED => {
                self.matching_variant(variants, at, untagged + 1)
            }
            (Shape::List(item), b"[") => {
                tokens.children(at).try_for_each(|at| self.visit(item, at, untagged))
            }
            (Shape::Tuple(items), b"[") => {
                let mut pairs = items.iter().zip(tokens.children(at));
                pairs.try_for_each(|(item, at)| self.visit(item, at, untagged))
            }
            (Shape::Any | Shape::Scalar | Shape::Untagged(_), _) => Some(()),
            (_, b"{") => self.object(shape, at, untagged, &[]),
            _ => Some(()),
        }
    }

    /// Examines a value as the first variant of an untagged enum that accepts it.
    fn matching_variant(&mut self, variants: &[&Shape], at: usize, untagged: u32) -> Option<()> {
        let Some(variant) = variants.iter().find(|shape| accepts(self.tokens, shape, at)) else {
            return Some(());
        };
        let is_struct = matches!(variant.unrestricted(), Shape::Struct(..) | Shape::ObjectOnly(_));
        if is_struct && self.tokens.raw(at) == b"{" {
            self.object(variant, at, untagged, variants)
        } else {
            self.visit(variant, at, untagged)
        }
    }

    /// Reports the keys of an object that no field takes, and examines the values of the others.
    ///
    /// If `shape` is a variant of an untagged enum, `rivals` are all variants of that enum. A
    /// misspelled key may have ruled one of them out, so it is compared with their fields too.
    fn object(&mut self, shape: &Shape, at: usize, untagged: u32, rivals: &[&Shape]) -> Option<()> {
        let entries: Vec<_> = self.tokens.entries(at).take(self.steps as usize + 1).collect();
        self.steps = self.steps.checked_sub(entries.len() as u32)?;

        let object = Object::of(shape, self.tokens, &entries);
        let rivals = rivals.iter().map(|rival| Object::of(rival, self.tokens, &entries));
        let rival_fields: Vec<_> = rivals.flat_map(|rival| rival.fields).collect();
        for (key, value) in &entries {
            match (object.position(key), object.others) {
                (Some(field), _) => self.visit(object.fields[field].1, *value, untagged)?,
                (None, Some(Shape::Map(item))) => self.visit(item, *value, untagged)?,
                (None, None) if self.tokens.raw(*value) != b"null" && !object.is_unfit => {
                    let key = String::from_utf8_lossy(key);
                    let meant = intended_name(&key, &object.fields, &rival_fields, &entries);
                    warnings::ignored(&key, meant);
                }
                _ => {}
            }
        }
        Some(())
    }
}

/// Returns the name of the first field that `key` may be a misspelling of, and that isn't among the
/// `entries` itself.
fn intended_name<'s>(
    key: &str,
    fields: &[Field<'s>],
    rival_fields: &[Field<'s>],
    entries: &[Entry<'_>],
) -> Option<&'static str> {
    let is_sent = |name: &&str| entries.iter().any(|(sent, _)| **sent == *name.as_bytes());
    for (names, _) in fields.iter().chain(rival_fields) {
        if let Some(&name) = names.first()
            && warnings::is_typo(key, name)
            && !names.iter().any(is_sent)
        {
            return Some(name);
        }
    }
    None
}
