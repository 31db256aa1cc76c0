//! Finds the unknown names of a query or form that deserve a warning.

use std::borrow::Cow;

use super::{Fields, Slot};
use crate::codec::{Place, urlencoded, warnings};

/// Maximum number of fields that are examined in a query, and in a form.
const MOST_EXAMINED: usize = 64;

impl Fields {
    /// Reports the names that resemble an absent parameter. In a request with an idempotency key,
    /// reports all unknown names.
    #[inline(never)]
    pub(super) fn report_ignored(&self, texts: [&[u8]; 2], slots: &[Slot<Cow<'_, str>>]) {
        let is_keyed = warnings::is_keyed();
        let declared = || self.members.iter().map(|(names, _)| names[0]);
        let fields = texts.into_iter().flat_map(|text| urlencoded::split(text).take(MOST_EXAMINED));
        for (name, _) in fields.filter(|(_, value)| !value.is_empty()) {
            let meant =
                declared().zip(slots).find(|(own, slot)| slot.is_absent() && is_typo(name, own));
            if (is_keyed || meant.is_some())
                && let Some(name) = urlencoded::decode(name)
                && !name.starts_with('_')
                && !self.reserved.contains(&&*name)
                && matches!(self.resolve(Place::Query, &name), Ok(None))
            {
                match meant {
                    Some((meant, _)) if !is_keyed => {
                        warnings::misspelled(
                            &name,
                            meant,
                            &Vec::from_iter(declared()).join("`, `"),
                        );
                    }
                    _ => warnings::unknown_field(&name),
                }
            }
        }
    }
}

/// Whether a name has the initial of a declared one, and is one edit away, or two if that is long.
pub(in crate::codec) fn is_typo(sent: &[u8], declared: &str) -> bool {
    let most = if declared.len() < 8 { 1 } else { 2 };
    sent.len() > 2
        && sent.len().abs_diff(declared.len()) <= most
        && declared.bytes().next().is_some_and(|initial| initial.eq_ignore_ascii_case(&sent[0]))
        && str::from_utf8(sent).is_ok_and(|sent| {
            strsim::osa_distance(&sent.to_lowercase(), &declared.to_lowercase()) <= most
        })
}
