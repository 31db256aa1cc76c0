//! Fields that distinguish an absent key from `null`.

pub mod patch;
#[cfg(feature = "garde")]
mod rules;

use serde::{Deserialize, Deserializer, Serialize, Serializer, ser::Error};

/// A field that is absent, `null` or a value, as in a JSON merge patch (RFC 7396).
///
/// The field needs both serde options shown below; the build script checks them. garde's rules
/// apply to the value. A rule that needs a Cargo feature of garde, except for `pattern`, must be
/// wrapped, as in `inner(email)`. `Maybe` is allowed only as the type of a named field in JSON.
///
/// ```
/// use doudou_rt::Maybe;
///
/// #[derive(serde::Serialize, serde::Deserialize)]
/// struct Change {
///     #[serde(default, skip_serializing_if = "Maybe::is_absent")]
///     topic: Maybe<String>,
/// }
///
/// let mut topic = Some("old".to_owned());
/// let change: Change = serde_json::from_str(r#"{"topic": null}"#).unwrap();
/// change.topic.apply_to(&mut topic);
/// assert_eq!(topic, None);
/// ```
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Maybe<T> {
    /// The key is missing.
    #[default]
    Absent,
    /// The value is `null`.
    Null,
    /// A value other than `null`.
    Value(T),
}

impl<T> Maybe<T> {
    /// Whether the key is missing.
    pub const fn is_absent(&self) -> bool {
        matches!(self, Self::Absent)
    }

    /// Returns the value, or `None` if it is absent or `null`.
    pub const fn value(&self) -> Option<&T> {
        match self {
            Self::Value(value) => Some(value),
            Self::Absent | Self::Null => None,
        }
    }

    /// Returns `None` if the key is missing, and `Some(None)` for `null`.
    pub fn into_option(self) -> Option<Option<T>> {
        match self {
            Self::Absent => None,
            Self::Null => Some(None),
            Self::Value(value) => Some(Some(value)),
        }
    }

    /// Converts the value, if there is one.
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Maybe<U> {
        match self {
            Self::Absent => Maybe::Absent,
            Self::Null => Maybe::Null,
            Self::Value(value) => Maybe::Value(convert(value)),
        }
    }

    /// Sets or clears `target`. An absent field leaves it unchanged.
    pub fn apply_to(self, target: &mut Option<T>) {
        if let Some(value) = self.into_option() {
            *target = value;
        }
    }
}

/// Yields the new value of a patch: nothing if the key is missing, and `None` for `null`.
impl<T> IntoIterator for Maybe<T> {
    type Item = Option<T>;
    type IntoIter = std::option::IntoIter<Option<T>>;

    fn into_iter(self) -> Self::IntoIter {
        self.into_option().into_iter()
    }
}

/// Yields a clone of the new value of a patch.
impl<T: Clone> IntoIterator for &Maybe<T> {
    type Item = Option<T>;
    type IntoIter = std::option::IntoIter<Option<T>>;

    fn into_iter(self) -> Self::IntoIter {
        self.clone().into_iter()
    }
}

#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
impl<T> doudou_db::Maybe for Maybe<T> {}

#[cfg(any(feature = "db-mysql", feature = "db-postgres", feature = "db-sqlite"))]
impl<T: Clone> doudou_db::Maybe for &Maybe<T> {}

impl<T> From<Option<T>> for Maybe<T> {
    /// Converts `None` to [`Maybe::Null`].
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Self::Value)
    }
}

impl<T: Serialize> Serialize for Maybe<T> {
    /// Fails for [`Maybe::Absent`], which the receiver would read as `null`.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.is_absent() {
            return Err(not_skipped("Maybe::is_absent"));
        }
        self.value().serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Maybe<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Option::deserialize(deserializer).map(Self::from)
    }
}

fn not_skipped<E: Error>(predicate: &str) -> E {
    E::custom(format_args!(
        "an absent field can't be serialized; add `#[serde(skip_serializing_if = \"{predicate}\")]`"
    ))
}
