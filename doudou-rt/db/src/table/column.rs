//! A column as the ORM sees it: its type, and the type of its field.

use doudou_model::declared::{self, Auto};

use super::Shape;
use crate::value::{FieldKind, FieldType};

/// The values that a column holds, in terms of no particular database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Type {
    Bool,
    Integer {
        min: i128,
        max: i128,
    },
    Decimal {
        precision: u8,
        scale: u8,
    },
    /// An exact number that keeps all its digits.
    Numeric,
    Float {
        is_single: bool,
    },
    /// `length` is in characters. A fixed column is padded to it.
    Text {
        length: Option<u32>,
        is_fixed: bool,
    },
    /// `length` is in bytes. A fixed column is padded to it.
    Binary {
        length: Option<u32>,
        is_fixed: bool,
    },
    Enum(Vec<String>),
    Set(Vec<String>),
    Json,
    Uuid,
    Date,
    /// A time of day or a duration, with this many fractional digits.
    Time(u8),
    DateTime {
        digits: u8,
        is_utc: bool,
    },
    /// A type of one server, which converts the values itself.
    Native,
}

impl Type {
    pub(crate) const TEXT: Self = Self::Text { length: None, is_fixed: false };
    pub(crate) const BYTES: Self = Self::Binary { length: None, is_fixed: false };
    pub(crate) const INTEGER: Self = Self::Integer { min: i64::MIN as i128, max: i64::MAX as i128 };
    pub(crate) const YEAR: Self = Self::Integer { min: 0, max: 2155 };
    pub(crate) const DOUBLE: Self = Self::Float { is_single: false };
    /// A time with every digit that the ORM keeps.
    pub(crate) const MICROSECONDS: Self = Self::DateTime { digits: 6, is_utc: false };
    /// A decimal whose arguments keep their own digits.
    pub(crate) const DIGITS: Self = Self::Decimal { precision: 65, scale: 0 };

    /// Returns the type in which a database computes the values of a field.
    pub(crate) fn of(kind: FieldKind) -> Self {
        match kind {
            FieldKind::Bool => Self::Bool,
            FieldKind::Integer { .. } => Self::INTEGER,
            FieldKind::Single | FieldKind::Double => Self::DOUBLE,
            FieldKind::Decimal(_) => Self::Numeric,
            FieldKind::Char | FieldKind::Text | FieldKind::Enum(_) => Self::TEXT,
            FieldKind::Bytes => Self::BYTES,
            FieldKind::Date => Self::Date,
            FieldKind::DateTime => Self::DateTime { digits: 6, is_utc: true },
            FieldKind::Time => Self::Time(6),
            FieldKind::Uuid => Self::Uuid,
            // A list may be an array of the server.
            FieldKind::Json | FieldKind::Other => Self::Native,
        }
    }

    /// Whether the column holds characters or bytes, whatever they mean.
    pub(crate) fn is_string(&self) -> bool {
        use Type::*;
        matches!(self, Text { .. } | Binary { .. } | Enum(_) | Set(_) | Json)
    }
}

/// The default of a column.
#[derive(Debug, Clone)]
pub(crate) enum Initial {
    Literal(String),
    Computed,
    /// The current time, which an insert must set because the database's clock is in another zone.
    Now,
}

/// A column as one database defines it. [`Column`] describes the fields of the same names.
pub(crate) struct Definition {
    pub(crate) ty: Type,
    pub(crate) is_nullable: bool,
    pub(crate) is_auto: bool,
    pub(crate) is_generated: bool,
    pub(crate) is_touched: bool,
    pub(crate) is_bits: bool,
    /// Whether the database may not enforce the range of `ty`.
    pub(crate) is_unchecked: bool,
    pub(crate) default: Option<Initial>,
}

#[derive(Debug, Clone)]
pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) ty: Type,
    pub(crate) field: FieldType,
    /// See [`Shape::field_name`].
    pub(crate) field_name: Option<&'static str>,
    /// Whether the program has chosen its type, and with it the digits that a decimal keeps.
    pub(crate) may_round: bool,
    pub(crate) is_nullable: bool,
    pub(crate) is_auto: bool,
    /// Whether it is an `auto` column that no write may set.
    pub(crate) is_assigned: bool,
    pub(crate) is_generated: bool,
    /// Whether it stands for a raw SQL expression, and so has no stored values.
    pub(crate) is_raw_sql: bool,
    /// Whether it is a `bit` column, whose integers a server may treat as bytes.
    pub(crate) is_bits: bool,
    /// Whether it is set to the current time when its row changes.
    pub(crate) is_touched: bool,
    /// Whether it is a part of a declared index.
    pub(crate) is_indexed: bool,
    /// Whether the field can read every value that the column can hold.
    pub(crate) is_always_readable: bool,
    pub(crate) default: Option<Initial>,
}

impl Column {
    /// Describes the column at a position of a table.
    pub(super) fn new(
        shape: &'static Shape,
        at: usize,
        definition: Definition,
        is_indexed: bool,
    ) -> Self {
        let declared = &shape.columns()[at];
        let field = *shape.field(at);
        let is_exact = !field.is_converted && !definition.is_unchecked;
        Self {
            name: declared.name.clone(),
            is_always_readable: is_exact && reads_all(field.kind, &definition.ty),
            ty: definition.ty,
            field,
            field_name: shape.field_name(at),
            may_round: declared.sql_type.is_some() || !shape.table().has_wide_columns(),
            is_nullable: definition.is_nullable,
            is_auto: definition.is_auto,
            is_assigned: declared.auto == Some(Auto::Always),
            is_generated: definition.is_generated,
            is_raw_sql: false,
            is_bits: definition.is_bits,
            is_touched: definition.is_touched,
            is_indexed,
            default: definition.default,
        }
    }

    /// Describes a computed value as a column.
    pub(crate) fn computed(field: FieldType, ty: Type) -> Self {
        Self {
            name: "computed".to_owned(),
            ty,
            field,
            field_name: None,
            may_round: true,
            is_nullable: true,
            is_auto: false,
            is_assigned: false,
            is_generated: true,
            is_raw_sql: false,
            is_bits: false,
            is_touched: false,
            is_indexed: false,
            is_always_readable: false,
            default: None,
        }
    }

    /// Whether the update of a whole row leaves the column to the database.
    pub(crate) fn is_maintained(&self) -> bool {
        self.is_touched || self.is_generated || self.is_assigned
    }

    /// Whether the database gives it its values: it is generated, an id, or an automatic timestamp.
    pub(crate) fn is_automatic(&self) -> bool {
        let is_timestamp = matches!(self.ty, Type::Date | Type::DateTime { .. })
            && matches!(self.default, Some(Initial::Computed | Initial::Now));
        self.is_maintained() || self.is_auto || is_timestamp
    }

    /// Returns the texts of an enum in declaration order.
    pub(crate) fn members(&self) -> Option<Vec<&str>> {
        match (&self.ty, self.field.kind) {
            (
                Type::Enum(members),
                FieldKind::Enum(_) | FieldKind::Char | FieldKind::Text | FieldKind::Other,
            ) => Some(members.iter().map(String::as_str).collect()),
            (_, FieldKind::Enum(members)) => Some(members.to_vec()),
            _ => None,
        }
    }

    /// Whether the values are JSON documents, which are equal regardless of their spelling.
    pub(crate) fn is_json(&self) -> bool {
        matches!((self.field.kind, &self.ty), (FieldKind::Json, _) | (FieldKind::Other, Type::Json))
    }

    /// Whether the ids of an `auto` column can outgrow its field.
    pub(crate) fn outgrows_field(&self) -> bool {
        let (FieldKind::Integer { max: field, .. }, Type::Integer { max, .. }) =
            (self.field.kind, &self.ty)
        else {
            return false;
        };
        self.is_auto && field < Ord::min(*max, i64::MAX.into())
    }

    /// Whether the database can compute a value for it that the field cannot read.
    pub(crate) fn may_compute_unreadable(&self) -> bool {
        let is_computed = self.is_generated || self.default.is_some();
        is_computed && !self.is_always_readable || self.outgrows_field()
    }
}

/// Returns the charset that a column or its table states for MySQL, and the collation or charset
/// from which that follows.
#[cfg(any(feature = "mysql", feature = "pipeline"))]
pub(crate) fn stated_charset<'a>(
    table: &'a declared::Table,
    column: &'a declared::Column,
) -> (&'a str, &'a str) {
    let by_precedence = [&column.collation, &column.charset, &table.collation, &table.charset];
    let stated = by_precedence.into_iter().flatten().next().map_or("utf8mb4", String::as_str);
    // The name of a collation begins with its charset, as in `utf8mb4_bin`.
    let charset = stated.split('_').next().unwrap_or(stated);
    (charset, stated)
}

/// Whether a field of this kind can read every value of a column of this type.
fn reads_all(kind: FieldKind, ty: &Type) -> bool {
    match (kind, ty) {
        (FieldKind::Integer { min, max }, Type::Integer { min: low, max: high }) => {
            min <= *low && *high <= max
        }
        (FieldKind::Decimal(digits), Type::Decimal { precision, .. }) => *precision <= digits,
        (FieldKind::Enum(texts), Type::Enum(members)) => {
            members.iter().all(|member| texts.contains(&&**member))
        }
        (FieldKind::Uuid, Type::Binary { length: Some(16), is_fixed: true } | Type::Uuid)
        | (FieldKind::Bool, Type::Integer { .. } | Type::Bool)
        | (FieldKind::Single | FieldKind::Double, Type::Float { .. })
        | (FieldKind::Date | FieldKind::DateTime, Type::Date | Type::DateTime { .. }) => true,
        (FieldKind::Text, _) => !matches!(ty, Type::Binary { .. }),
        (FieldKind::Bytes, _) => ty.is_string(),
        _ => false,
    }
}
