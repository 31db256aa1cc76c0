//! A column as its field declares it.

/// A column.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Column {
    /// The column's name.
    pub name: String,
    /// `rename_from`.
    pub renamed_from: Option<String>,
    /// The further names in `rename_from`, latest first. Only the module `release` reads them.
    pub earlier_names: Vec<String>,
    /// The old and the new label of each variant of its enum that has `rename_from`.
    pub renamed_labels: Vec<(String, String)>,
    /// The values of the field's Rust type.
    pub ty: Type,
    /// `type = "…"`. Without it, the database chooses a type for `ty`.
    pub sql_type: Option<String>,
    /// Whether the column accepts `NULL`.
    pub nullable: bool,
    /// `default`.
    pub default: Option<DefaultValue>,
    /// `fill`: the SQL for the value of existing rows, and of those that older versions write.
    pub fill: Option<String>,
    /// `down`: removed columns that `fill` reads, each with the SQL for its value in the rows that
    /// this version writes.
    pub down: Vec<(String, String)>,
    /// `tenant`: the column names the tenant that owns the row.
    pub is_tenant: bool,
    /// `on_update`, as SQL: the column is set to the current time when its row changes.
    pub on_update: Option<String>,
    /// `auto`.
    pub auto: Option<Auto>,
    /// `sequence`: the options of an `auto` column's sequence, as SQL, such as `INCREMENT BY 2`.
    pub sequence: Option<String>,
    /// `generated` and `stored`.
    pub generated: Option<Generated>,
    /// The comment; empty if there is none.
    pub comment: String,
    /// Whether `comment` is from the attribute, and not from the doc comment.
    pub is_comment_stated: bool,
    /// `charset`.
    pub charset: Option<String>,
    /// `collation`.
    pub collation: Option<String>,
    /// `unsigned`.
    pub unsigned: bool,
    /// `zerofill`.
    pub zerofill: bool,
    /// `invisible`.
    pub invisible: bool,
    /// `srid`.
    pub srid: Option<u32>,
    /// `extra`: further clauses, as SQL.
    pub extra: Option<String>,
}

impl Column {
    /// Whether it has a default other than `NULL`.
    #[must_use]
    pub fn has_default(&self) -> bool {
        self.default.as_ref().is_some_and(|default| match default {
            DefaultValue::Sql(sql) => {
                !sql.trim_matches([' ', '(', ')']).eq_ignore_ascii_case("null")
            }
            DefaultValue::Bool(_) | DefaultValue::Number(_) => true,
        })
    }

    /// Returns the [renames](Self::renamed_labels) whose old label is among the stored ones.
    pub fn pending_labels(&self, stored: &[String]) -> Vec<&(String, String)> {
        self.renamed_labels.iter().filter(|(old, _)| stored.contains(old)).collect()
    }

    /// Returns the stored labels as they are after those renames.
    pub fn relabel(&self, stored: &[String]) -> Vec<String> {
        let mut labels = Vec::new();
        for label in stored {
            let rename = self.renamed_labels.iter().find(|(old, _)| old == label);
            let label = rename.map_or(label, |(_, new)| new);
            if !labels.contains(label) {
                labels.push(label.clone());
            }
        }
        labels
    }

    /// Whether its field holds characters.
    #[must_use]
    pub fn is_text(&self) -> bool {
        matches!(self.ty, Type::Char | Type::Text | Type::Enum { .. })
    }

    /// Whether its default is the current time.
    #[must_use]
    pub fn defaults_to_now(&self) -> bool {
        let Some(DefaultValue::Sql(sql)) = &self.default else { return false };
        // Remove the precision, as in `now(6)`.
        let name = sql.trim_end_matches(|character: char| {
            character.is_ascii_digit() || "() ".contains(character)
        });
        ["current_timestamp", "now"].iter().any(|now| name.trim().eq_ignore_ascii_case(now))
    }

    /// Returns its default as the text of a value, if that is a literal which every database reads
    /// in the same way. A `bool` is `0` or `1`.
    #[must_use]
    pub fn literal_default(&self) -> Option<String> {
        use Type::{Bool, Bytes, Duration, Instant, List, Native};
        let sql = match self.default.as_ref()? {
            DefaultValue::Bool(flag) => return Some(u8::from(*flag).to_string()),
            DefaultValue::Number(sql) | DefaultValue::Sql(sql) => sql,
        };
        if sql.parse::<f64>().is_ok() {
            return Some(sql.clone());
        }

        let text = sql.strip_prefix('\'')?.strip_suffix('\'')?;
        // A quote that isn't doubled ends a literal, as in `'a' || 'b'`. Databases differ on whether
        // a backslash escapes.
        if text.replace("''", "").contains(['\'', '\\']) {
            return None;
        }
        if matches!(self.ty, Bool | Bytes | Duration | Instant | List(_) | Native) {
            return None;
        }
        Some(text.replace("''", "'"))
    }

    /// Whether it has no default, or one that the ORM can write: a literal or the current time.
    #[must_use]
    pub fn has_plain_default(&self) -> bool {
        match &self.default {
            Some(DefaultValue::Sql(sql)) if self.has_default() => {
                let is_text = sql.starts_with('\'') && sql.ends_with('\'');
                is_text || sql.parse::<f64>().is_ok() || self.defaults_to_now()
            }
            _ => true,
        }
    }

    /// Whether it is set to the current time when its row changes.
    #[must_use]
    pub fn is_touched(&self) -> bool {
        let extra = self.extra.as_deref().unwrap_or_default();
        self.on_update.is_some() || extra.to_lowercase().contains("on update")
    }
}

/// The values of a Rust type.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Type {
    /// `bool`.
    Bool,
    /// `i8` to `u64`, or an enum with such a `repr`.
    Int {
        /// 8, 16, 32 or 64.
        bits: u8,
        /// Whether the least value is 0.
        unsigned: bool,
    },
    /// `f32`.
    Float,
    /// `f64`.
    Double,
    /// `Decimal`, with up to 28 digits.
    Decimal,
    /// `BigDecimal`.
    BigDecimal,
    /// `char`.
    Char,
    /// `String`.
    Text,
    /// `Vec<u8>`.
    Bytes,
    /// `Uuid`.
    Uuid,
    /// A day.
    Date,
    /// A time of day.
    Time,
    /// A length of time.
    Duration,
    /// A date and time without a zone.
    DateTime,
    /// A point in time.
    Instant,
    /// A JSON document.
    Json,
    /// `IpAddr`.
    Address,
    /// An enum without fields.
    Enum {
        /// The name of its type, for a database that has named types. It is empty for a type that
        /// belongs to one described column.
        name: super::TableName,
        /// The texts of the variants, in order.
        labels: Vec<String>,
    },
    /// `Vec<T>` or `Vec<Option<T>>`, for any `T` but `u8`.
    List(Box<Self>),
    /// Any other type. The column has an `sql_type`.
    #[default]
    Native,
}

/// The value of `default`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DefaultValue {
    /// `true` or `false`.
    Bool(bool),
    /// A number in decimal digits: `-1.5`.
    Number(String),
    /// SQL: `'jack'`, `CURRENT_TIMESTAMP`.
    Sql(String),
}

/// The source of the values of an `auto` column. Only a database with sequences distinguishes them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Auto {
    /// `auto`: an identity that an insert may set.
    ByDefault,
    /// `auto = "always"`: an identity that an insert may not set.
    Always,
    /// `auto = "serial"`: a default from a sequence that the column owns.
    Serial,
}

/// The definition of a generated column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Generated {
    /// The expression, as SQL.
    pub expression: String,
    /// Whether the value is stored with the row.
    pub stored: bool,
}

impl DefaultValue {
    /// Returns `'[]'` for `'{}'`, which is an empty list only in an SQL array. Returns any other
    /// default unchanged.
    #[must_use]
    pub fn for_json_list(&self) -> Self {
        self.respelled("'{}'", "'[]'")
    }

    /// Returns `'{}'` for `'[]'`, which is an empty list only in JSON. Returns any other default
    /// unchanged.
    pub fn for_array(&self) -> Self {
        self.respelled("'[]'", "'{}'")
    }

    fn respelled(&self, from: &str, to: &str) -> Self {
        match self {
            Self::Sql(sql) if sql.replace(' ', "").trim_matches(['(', ')']) == from => {
                Self::Sql(to.to_owned())
            }
            other => other.clone(),
        }
    }
}
