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
            let Some(name) = urlencoded::decode(name) else { continue };
            let meant = declared()
                .zip(slots)
                .find(|(own, slot)| slot.is_absent() && warnings::is_typo(&name, own));
            if (is_keyed || meant.is_some())
                && !name.starts_with('_')
                && !self.reserved.contains(&&*name)
                && matches!(self.resolve(Place::Query, &name), Ok(None))
            {
                warnings::ignored(&name, meant.map(|(own, _)| own));
            }
        }
    }
}
