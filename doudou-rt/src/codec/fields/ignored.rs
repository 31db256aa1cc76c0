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
    pub(super) fn report_ignored(&self, query: &str, form: &[u8], slots: &[Slot<Cow<'_, str>>]) {
        let is_keyed = warnings::is_keyed();
        let in_query = urlencoded::split(query.as_bytes()).take(MOST_EXAMINED);
        let in_form = urlencoded::split(form).take(MOST_EXAMINED);
        for (name, value) in in_query.chain(in_form) {
            if value.is_empty() {
                continue;
            }
            let Some(name) = urlencoded::decode(name) else { continue };
            let meant = self.intended_name(&name, slots);
            if (is_keyed || meant.is_some())
                && !name.starts_with('_')
                && !self.reserved.contains(&&*name)
                && matches!(self.resolve(Place::Query, &name), Ok(None))
            {
                warnings::ignored(&name, meant);
            }
        }
    }

    /// Returns the name of the first absent parameter that `sent` may be a misspelling of.
    fn intended_name(&self, sent: &str, slots: &[Slot<Cow<'_, str>>]) -> Option<&'static str> {
        for ((names, _), slot) in self.members.iter().zip(slots) {
            if slot.is_absent() && warnings::is_typo(sent, names[0]) {
                return Some(names[0]);
            }
        }
        None
    }
}
