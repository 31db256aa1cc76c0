//! The types of columns.

/// The type of a column.
///
/// `Display` writes it as SQL and `FromStr` reads every spelling that the servers take, such as
/// `integer`, `dec(5,2)`, `double precision` or `bool`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "snake_case"))]
pub enum ColumnType {
    /// `TINYINT` to `BIGINT`. `BOOL` is `TINYINT(1)`.
    Integer {
        /// The storage size.
        kind: IntegerKind,
        /// The display width, when one was given.
        width: Option<u8>,
        /// Whether the type is `UNSIGNED`.
        unsigned: bool,
        /// Whether the type has `ZEROFILL`, which implies `UNSIGNED`.
        zerofill: bool,
    },
    /// `DECIMAL(precision, scale)`.
    Decimal {
        /// Total number of digits. Default: 10.
        precision: u8,
        /// Digits after the decimal point. Default: 0.
        scale: u8,
        /// Whether the type is `UNSIGNED`.
        unsigned: bool,
        /// Whether the type has `ZEROFILL`.
        zerofill: bool,
    },
    /// `FLOAT` and `DOUBLE`.
    Float {
        /// Whether the type is `DOUBLE` instead of `FLOAT`.
        double: bool,
        /// `(precision, scale)`, if specified.
        digits: Option<(u8, u8)>,
        /// Whether the type is `UNSIGNED`.
        unsigned: bool,
        /// Whether the type has `ZEROFILL`.
        zerofill: bool,
    },
    /// `BIT(n)`, from 1 to 64.
    Bit(u8),
    /// `CHAR(n)`, in characters.
    Char(u32),
    /// `VARCHAR(n)`, in characters.
    Varchar(u32),
    /// `BINARY(n)`, in bytes.
    Binary(u32),
    /// `VARBINARY(n)`, in bytes.
    Varbinary(u32),
    /// `TINYTEXT` to `LONGTEXT`.
    Text(Size),
    /// `TINYBLOB` to `LONGBLOB`.
    Blob(Size),
    /// `DATE`.
    Date,
    /// `TIME(n)`, with `n` fractional digits.
    Time(u8),
    /// `DATETIME(n)`, with `n` fractional digits.
    DateTime(u8),
    /// `TIMESTAMP(n)`, with `n` fractional digits.
    Timestamp(u8),
    /// `YEAR`.
    Year,
    /// `ENUM`: its members, unescaped.
    Enum(Vec<String>),
    /// `SET`: its members, unescaped.
    Set(Vec<String>),
    /// `JSON`. MariaDB stores it as `LONGTEXT` with a check, which is read back as `Json`.
    Json,
    /// A spatial type in lower case, such as `point` or `geometry`.
    Geometry(String),
    /// A server-specific type in lower case: `uuid`, `inet6`, `vector(3)`.
    Other(String),
}

/// The storage size of an integer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "lowercase"))]
pub enum IntegerKind {
    /// `TINYINT`, 1 byte.
    Tiny,
    /// `SMALLINT`, 2 bytes.
    Small,
    /// `MEDIUMINT`, 3 bytes.
    Medium,
    /// `INT`, 4 bytes.
    Int,
    /// `BIGINT`, 8 bytes.
    Big,
}

impl IntegerKind {
    /// Returns the size in bits.
    #[must_use]
    pub fn bits(self) -> u32 {
        match self {
            Self::Tiny => 8,
            Self::Small => 16,
            Self::Medium => 24,
            Self::Int => 32,
            Self::Big => 64,
        }
    }

    /// Returns the minimum and maximum value.
    #[must_use]
    pub fn range(self, unsigned: bool) -> (i128, i128) {
        let bits = self.bits();
        if unsigned { (0, (1 << bits) - 1) } else { (-(1 << (bits - 1)), (1 << (bits - 1)) - 1) }
    }
}

/// The size class of a `TEXT` or `BLOB`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "serde", derive(serde::Serialize), serde(rename_all = "lowercase"))]
pub enum Size {
    /// Up to 255 bytes.
    Tiny,
    /// Up to 64 KiB.
    Normal,
    /// Up to 16 MiB.
    Medium,
    /// Up to 4 GiB.
    Long,
}

impl Size {
    /// Returns the maximum length in bytes.
    #[must_use]
    pub fn max_bytes(self) -> u64 {
        match self {
            Self::Tiny => 0xff,
            Self::Normal => 0xffff,
            Self::Medium => 0xff_ffff,
            Self::Long => 0xffff_ffff,
        }
    }
}

impl ColumnType {
    /// `BOOL`, which is `TINYINT(1)`.
    pub const BOOL: Self =
        Self::Integer { kind: IntegerKind::Tiny, width: Some(1), unsigned: false, zerofill: false };

    /// Creates an integer type without display width or `ZEROFILL`.
    #[must_use]
    pub fn integer(kind: IntegerKind, unsigned: bool) -> Self {
        Self::Integer { kind, width: None, unsigned, zerofill: false }
    }

    /// Whether values of this type are text with a charset.
    #[must_use]
    pub fn has_charset(&self) -> bool {
        matches!(
            self,
            Self::Char(_) | Self::Varchar(_) | Self::Text(_) | Self::Enum(_) | Self::Set(_)
        )
    }
}
