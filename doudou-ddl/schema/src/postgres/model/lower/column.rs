//! Converts columns.

use super::Lower;
use crate::declared::{self, Auto, DefaultValue, IndexKey};
use crate::postgres::expression::mentions;
use crate::postgres::model::{Column, Counter, Generated, Name, Sequence, Sql, Type, read};
use crate::postgres::names::clip;
use crate::postgres::types::{ColumnType, column_type, rust_type};

/// Whether a column is a part of a declared index, is included, or occurs in an expression.
fn index_uses(index: &declared::Index, name: &String) -> bool {
    let is_part = index.parts.iter().any(|part| match &part.key {
        IndexKey::Column(column) => column == name,
        IndexKey::Expression(sql) => mentions(sql, name),
    });
    is_part || index.include.contains(name) || index.condition.iter().any(|sql| mentions(sql, name))
}

impl Lower<'_> {
    pub(super) fn column(&mut self, declared: &declared::Column) -> Column {
        let name = &declared.name;
        self.report_unsupported_attributes(declared);

        let ty = column_type(self.table, declared);
        let counter = self.counter(declared, &ty);
        let collation = self.column_collation(declared, &ty);
        let default = declared.default.as_ref().map(|value| self.default(value, &declared.ty, &ty));
        let generated = declared.generated.as_ref().map(|generated| Generated {
            expression: Sql::new(self.expression(&generated.expression)),
            is_stored: generated.stored || !self.can_be_virtual(name, &ty, &generated.expression),
        });

        // The server makes these columns `NOT NULL`, even if their fields are optional.
        let is_key =
            self.table.primary_key.iter().any(|key| key.columns().any(|column| column == name));
        let is_identity = declared.auto.is_some_and(|auto| auto != Auto::Serial);

        Column {
            name: clip(name).to_owned(),
            stored: clip(declared.renamed_from.as_ref().unwrap_or(name)).to_owned(),
            ty: self.ty(ty),
            collation,
            is_required: !declared.nullable || is_key || is_identity,
            unvalidated: None,
            default,
            counter,
            generated,
            comment: declared.comment.clone(),
            is_inherited: false,
        }
    }

    /// Refuses or ignores each attribute of a column that PostgreSQL lacks.
    fn report_unsupported_attributes(&mut self, declared: &declared::Column) {
        let name = &declared.name;
        let refused = [
            ("invisible", declared.invisible),
            ("srid", declared.srid.is_some()),
            ("extra", declared.extra.is_some()),
        ];
        for (attribute, is_stated) in refused {
            if is_stated {
                self.refuse(format!("column `{name}`: PostgreSQL has no `{attribute}`: remove it"));
            }
        }

        let ignored = [("charset", declared.charset.is_some()), ("zerofill", declared.zerofill)];
        for (attribute, is_stated) in ignored {
            if is_stated {
                self.ignore(&format!("`{attribute}` of the column `{name}`"));
            }
        }
    }

    /// Returns the collation of a column, unless it is the default. A text without one of its own
    /// gets the table's.
    fn column_collation(&mut self, declared: &declared::Column, ty: &ColumnType) -> Option<String> {
        let table = self.table;
        let stated = match &declared.collation {
            Some(own) => own,
            None if rust_type(&ty.sql) == declared::Type::Text => table.collation.as_ref()?,
            None => return None,
        };
        self.collation(stated, &declared.name).filter(|collation| collation != "default")
    }

    /// Converts a type, and adds an enum to the wanted ones. Any other type has only its SQL as yet.
    fn ty(&mut self, ty: ColumnType) -> Type {
        let Some((name, labels)) = ty.enumeration else {
            return Type { sql: self.clause(&ty.sql).to_owned(), ..Type::default() };
        };
        let name = Name::of(&name, self.home);
        let first_labels = self.wanted.enums.entry(name.clone()).or_insert_with(|| labels.clone());
        if *first_labels != labels {
            let name = &name.name;
            self.refuse(format!("two different enums have the type `{name}`: rename one of them"));
        }
        Type::of_enum(name, ty.sql.ends_with("[]"))
    }

    /// Whether the server can compute the column when it is read. Such a column needs version 18,
    /// may use only built-in types and functions, and can't be in an index or a foreign key.
    fn can_be_virtual(&self, name: &String, ty: &ColumnType, sql: &str) -> bool {
        let mut indexes = self.table.indexes.iter().chain(&self.table.primary_key);
        self.version >= 18
            && rust_type(&ty.sql) != declared::Type::Native
            && !self.custom.is_used(self.table, sql)
            && !indexes.any(|index| index_uses(index, name))
            && !self.table.foreign_keys.iter().any(|key| key.columns.contains(name))
    }

    /// Returns the counter of an `auto` or serial column. One with an invalid sequence is refused.
    fn counter(&mut self, declared: &declared::Column, ty: &ColumnType) -> Option<Counter> {
        let kind = if ty.is_serial { Auto::Serial } else { declared.auto? };
        match self.sequence(declared, ty, kind) {
            Ok(sequence) => Some(Counter { kind, sequence }),
            Err(problem) => {
                self.refuse(format!("column `{}`: {problem}", declared.name));
                None
            }
        }
    }

    /// Reads the sequence of a counter. Only that of an identity is bound to its column's type.
    fn sequence(
        &self,
        declared: &declared::Column,
        ty: &ColumnType,
        kind: Auto,
    ) -> Result<Sequence, String> {
        let bits = match Sequence::bits_of(&ty.sql) {
            Some(bits) => bits,
            None if kind == Auto::Serial => 64,
            None => return Err(format!("`auto` needs an integer type, not `{}`", ty.sql)),
        };
        let options = declared.sequence.as_deref().unwrap_or_default();
        let sequence = Sequence::read(options, &self.name, bits)?;
        if kind != Auto::Serial && sequence.bits != bits {
            return Err("an identity has its column's type: remove `AS` from `sequence`".into());
        }
        Ok(sequence)
    }

    /// Converts a default to a value of the column's type `ty`. `field` is the type of its field.
    fn default(&mut self, default: &DefaultValue, field: &declared::Type, ty: &ColumnType) -> Sql {
        use declared::Type::{Bool, Bytes, Int, Json, List};
        let stored = rust_type(&ty.sql);
        // An array of an enum or of an extension's type has no Rust type.
        let default = match (field, &stored) {
            _ if matches!(stored, List(_)) || ty.sql.ends_with("[]") => default.for_array(),
            (List(_), Json) => default.for_json_list(),
            _ => default.clone(),
        };

        // PostgreSQL doesn't take booleans for integers or the reverse, nor hexadecimal literals for
        // bytes.
        Sql::new(match (&default, stored) {
            (DefaultValue::Bool(value), Int { .. }) => u8::from(*value).to_string(),
            (DefaultValue::Bool(value), _) => value.to_string(),
            (DefaultValue::Number(digit) | DefaultValue::Sql(digit), Bool)
                if matches!(&**digit, "0" | "1") =>
            {
                (digit == "1").to_string()
            }
            (DefaultValue::Sql(sql), Bytes)
                if let Some(digits) = sql.strip_prefix("0x").or(sql.strip_prefix("x'")) =>
            {
                self.expression(&format!("decode('{}', 'hex')", digits.trim_end_matches('\'')))
            }
            (DefaultValue::Number(sql) | DefaultValue::Sql(sql), _) => self.expression(sql),
        })
    }

    /// Converts a collation. MySQL's binary ones order by code point, as `C` does.
    pub(super) fn collation(&mut self, name: &str, column: &str) -> Option<String> {
        const CHARSETS: [&str; 6] =
            ["utf8mb4_", "utf8mb3_", "utf8_", "latin1_", "ascii_", "binary"];
        if name.starts_with('"') {
            return read::collation(name);
        }
        if !CHARSETS.iter().any(|charset| name.starts_with(charset)) {
            return Some(name.to_owned());
        }
        if name.ends_with("_bin") || name == "binary" {
            return Some("C".to_owned());
        }
        self.ignore(&format!("`{column}` tells upper from lower case, because `{name}`"));
        None
    }
}
