//! Parameters that share a segment or span several, and lists with a separator.

use doudou_text::is_first;
use doudou_text::keep::KEEP;
use percent_encoding::utf8_percent_encode;
use serde::Serialize;

use super::{RESERVED, Request, push_pair};
use crate::client::payload::Payload;
use crate::codec::{Lookup, Place, text};
use crate::path::template::{check_rest, last_separator};

impl Request {
    /// Appends a separator and a further value to the current segment of the path. The call fails
    /// if the server would find the separator inside the value.
    pub fn path_after<T: Serialize + ?Sized>(
        mut self,
        separator: &str,
        name: &str,
        value: &T,
    ) -> Self {
        let start = self.inner.url.len();
        self = self.literal(separator).path(name, value);
        if last_separator(&self.inner.url[start..], separator) != Some(0) {
            let reason = "the value would be split at the separator";
            self.refuse(&format_args!("{} `{name}`: {reason} `{separator}`", Place::Path));
        }
        self
    }

    /// Appends a value to the path, percent-encoded except for its slashes. The call fails if the
    /// value is empty, starts with a slash, contains NUL or has a `.` or `..` segment.
    pub fn path_rest<T: Serialize + ?Sized>(mut self, name: &str, value: &T) -> Self {
        const ENCODED: &percent_encoding::AsciiSet = &RESERVED.remove(b'/');
        let start = self.inner.url.len();
        let mut is_list = false;
        let result = text::write(value, &mut |text, in_list| {
            is_list |= in_list;
            match check_rest(text) {
                Ok(()) => self.inner.url.extend(utf8_percent_encode(text, ENCODED)),
                Err(reason) => self.refuse(&format_args!("{} `{name}`: {reason}", Place::Path)),
            }
        });
        self.refuse_on_error(Place::Path, name, result);
        self.check_segment(name, start, is_list);
        self
    }

    /// Makes a write fail if its path leads to another of the `routes` than `own`. A read is sent with
    /// a warning, because a caller may rely on `me` for `/users/{name}`. For generated code.
    #[doc(hidden)]
    pub fn check_route(self, routes: &'static Lookup, own: &str) -> Self {
        self.check_route_keeping(routes, own, &[])
    }

    /// Like [`check_route`](Self::check_route), without the warning for the methods `kept`.
    #[doc(hidden)]
    pub fn check_route_keeping(
        mut self,
        routes: &'static Lookup,
        own: &str,
        kept: &[&str],
    ) -> Self {
        let path = &self.inner.url[self.inner.path_at..];
        let Some(other) = routes.name(&self.inner.method, path) else { return self };
        if other == own {
            return self;
        }

        if !self.inner.method.is_safe() {
            self.refuse(&format_args!(
                "with these path parameters, the server would run `{other}` instead of `{own}`"
            ));
        } else if !kept.contains(&other) && is_first(&format!("route {own}"), other, usize::MAX) {
            tracing::warn!(
                "with these path parameters, the server runs `{other}` instead of `{own}`. \
                 If it is right as it is, write `{KEEP} {other}` above `{own}`"
            );
        }
        self
    }

    /// Appends a list to the query as one value; nothing for an empty list. The call fails if an
    /// item contains the separator, or if the only item is empty.
    pub fn query_separated<T: Serialize + ?Sized>(
        mut self,
        name: &str,
        separator: char,
        list: &T,
    ) -> Self {
        if let Some(joined) = self.joined(Place::Query, name, separator, list) {
            self.push_query(name, "");
            self.inner.url.push_str(&joined);
        }
        self
    }

    /// Like [`query_separated`](Self::query_separated), for a field of a urlencoded form.
    pub fn form_separated<T: Serialize + ?Sized>(
        mut self,
        name: &str,
        separator: char,
        list: &T,
    ) -> Self {
        let mut form = self.take_form();
        if let Some(joined) = self.joined(Place::Form, name, separator, list) {
            if !form.is_empty() {
                form.push('&');
            }
            push_pair(&mut form, name, "");
            form.push_str(&joined);
        }
        self.inner.body = Some(Payload::Form(form));
        self
    }

    /// Returns the percent-encoded items of a list, or `None` if it has none.
    fn joined<T: Serialize + ?Sized>(
        &mut self,
        place: Place,
        name: &str,
        separator: char,
        list: &T,
    ) -> Option<String> {
        // Some servers split at commas before they decode.
        const ENCODED: &percent_encoding::AsciiSet = &RESERVED.remove(b',');
        let mut joined: Option<String> = None;
        let result = text::write(list, &mut |item, _| {
            if item.contains(separator) {
                self.refuse(&format_args!("{place} `{name}`: an item contains `{separator}`"));
            }
            if let Some(joined) = &mut joined {
                joined.push(separator);
            }
            joined.get_or_insert_default().push_str(item);
        });
        self.refuse_on_error(place, name, result);
        let joined = joined?;
        if joined.is_empty() {
            self.refuse(&format_args!("{place} `{name}`: the only item can't be empty"));
        }
        Some(utf8_percent_encode(&joined, ENCODED).collect())
    }
}
