//! Sets of JSON types.

/// A bit set of JSON types, excluding `null`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::compat) struct Types(u8);

const NAMES: [(&str, Types); 6] = [
    ("boolean", Types::BOOLEAN),
    ("integer", Types::INTEGER),
    ("number", Types::NUMBER),
    ("string", Types::STRING),
    ("array", Types::ARRAY),
    ("object", Types::OBJECT),
];

impl Default for Types {
    fn default() -> Self {
        Self::ALL
    }
}

impl Types {
    pub(in crate::compat) const ALL: Self = Self(63);
    pub(in crate::compat) const NONE: Self = Self(0);
    pub(super) const BOOLEAN: Self = Self(1);
    pub(in crate::compat) const INTEGER: Self = Self(2);
    pub(in crate::compat) const FRACTION: Self = Self(4);
    pub(in crate::compat) const NUMBER: Self = Self(2 | 4);
    pub(in crate::compat) const STRING: Self = Self(8);
    pub(in crate::compat) const ARRAY: Self = Self(16);
    pub(in crate::compat) const OBJECT: Self = Self(32);

    /// Parses a type name. An unknown name allows every type.
    pub(in crate::compat) fn named(name: &str) -> Self {
        let other = if name == "null" { Self::NONE } else { Self::ALL };
        NAMES.iter().find(|(known, _)| *known == name).map_or(other, |(_, types)| *types)
    }

    /// Whether the sets have a type in common.
    pub(in crate::compat) fn has(self, other: Self) -> bool {
        self.and(other) != Self::NONE
    }

    pub(in crate::compat) fn or(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(in crate::compat) fn and(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }

    /// Whether `other` has a type that `self` lacks.
    pub(in crate::compat) fn lacks(self, other: Self) -> bool {
        other.0 & !self.0 != 0
    }

    pub(in crate::compat) fn words(self) -> String {
        if self == Self::ALL {
            return "any value".to_owned();
        }
        let mut left = self.0;
        let mut names = Vec::new();
        // Widest first, because `number` includes `integer`.
        for (name, Self(bits)) in NAMES.iter().rev() {
            if left & bits == *bits {
                left &= !bits;
                names.push(*name);
            }
        }
        names.reverse();
        if names.is_empty() { "nothing".to_owned() } else { names.join(" or ") }
    }
}
